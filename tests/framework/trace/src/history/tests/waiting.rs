//! Who waits for an answer, and whose fault that is.

use std::slice;

use super::*;

/// What is said after these events if client 3 then asks for key 0 and has no answer until the test is over.
fn waiting(events: &[Value]) -> String {
    let end =
        json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "test took longer than 120 seconds"});
    verdict(&[events, &[call(80, "client 3", "Get", ""), end]].concat())
}

/// How that begins.
const WAITS: &str =
    "client 3 waits for get('0') since 0.080 s; nobody has answered for shard 8 since 0.020 s\n";

fn crash(t: u64, server: &str) -> Value {
    json!({"t": t, "topic": "CRASH", "event": "crash", "server": server})
}

/// Goal: a failure is about who waits longest, and a call that has just begun waits for nothing. Method: two clients that wait, for different keys and for one.
#[test]
fn who_waits_longest_is_named() {
    let end = |t: u64| json!({"t": t, "topic": "TEST", "event": "failure", "why": "too long"});
    let mut other_key = call(10, "client 1", "Get", "");
    other_key["key"] = json!("9");
    let answered = answer(9_000, "client 3", "Get", "a");
    let events = trace(&[
        other_key,
        call(20, "client 2", "Get", ""),
        call(30, "client 3", "Get", ""),
        answered,
        end(9_000),
    ]);
    assert_eq!(concerned::by(&events, 4), Some(Subject::Key("9".to_owned())));
    let said = |t: u64| verdict(&[call(10, "client 1", "Get", ""), call(20, "client 2", "Get", ""), end(t)]);
    assert_eq!(said(9_000), "client 1 waits for get('0') since 0.010 s\n");
    assert_eq!(said(900), "");
    let second = [call(25, "client 4", "Put", "b"), answer(26, "client 4", "Put", "")];
    let since = "nobody has answered for shard 8 since 0.026 s";
    contains(&waiting(&[&moved()[..6], &second].concat()), &[since]);
}

/// Goal: a shard that is nobody's for a while goes from its last group to the next one. Method: it is given to nobody, and then to another group, or not.
#[test]
fn nobody_has_to_send_or_serve_a_shard() {
    let nobodys = [moved()[..6].to_vec(), vec![configuration(30, 2, 0)]].concat();
    assert_eq!(
        waiting(&nobodys),
        format!("{WAITS}configuration 2 gives shard 8 to nobody, and is the newest\n")
    );
    let given = [&nobodys[..], &[configuration(40, 3, 101)]].concat();
    let moves = "configuration 3 moves it from group 100 to group 101, and no message has brought its contents there\n";
    assert!(waiting(&given).ends_with(moves), "{}", waiting(&given));
    let crashed = [&nobodys[..], &[crash(35, "server-100-0"), configuration(40, 3, 101)]].concat();
    assert!(waiting(&crashed).ends_with(moves), "the crash came before: {}", waiting(&crashed));
}

/// Goal: contents are missing only where groups take part: the controller alone has none. Method: configurations of which no group has heard.
#[test]
fn without_groups_no_contents_are_missing() {
    let said = waiting(&[configuration(1, 1, 100), configuration(30, 2, 101)]);
    assert!(said.ends_with("configuration 2 gives shard 8 to group 101, and is the newest\n"), "{said}");
}

/// Goal: each way of a shard needs its own message, and its own service. Method: it goes to another group and back, and is to go there once more; or stays, and is not
/// served again.
#[test]
fn a_way_that_is_gone_twice_needs_two_messages() {
    let mut events = moved();
    events.extend([configuration(32, 3, 100), configuration(34, 4, 101)]);
    events.extend([carried(40, "server-100-1", "server-101-0"), carried(50, "server-101-0", "server-100-0")]);
    contains(&waiting(&events), &["configuration 4 moves it from group 100 to group 101, and no message"]);
    events.remove(9);
    let unserved = "group 100 was sent its contents at 0.050 s, and has never served it";
    contains(&waiting(&events), &["configuration 3 gives shard 8 to group 100, and is the newest", unserved]);
}

/// Goal: a group that has served a shard is not said to have never done so, if it does not send it on. Method: all its servers crash before that.
#[test]
fn who_has_served_a_shard_may_have_forgotten_to_send_it() {
    let mut events = moved();
    events.extend([carried(40, "server-100-1", "server-101-0"), call(50, "client 3", "Append", "b")]);
    events.extend(asks(51, 2, "client 3", "server-101-0", true));
    events.extend([
        answer(60, "client 3", "Append", ""),
        configuration(62, 3, 102),
        crash(65, "server-101-0"),
    ]);
    let crashed = "all servers of group 101 have crashed by 0.065 s: is what it still has to send in the log";
    contains(&waiting(&events), &["configuration 3 moves it from group 101 to group 102", crashed]);
}

/// Goal: a group waits only for its own shards. Method: another shard, in which something is written, is missing at a third group.
#[test]
fn a_shard_of_another_group_holds_up_nobody() {
    let mut events = moved();
    let mut written = [call(25, "client 4", "Put", "c"), answer(26, "client 4", "Put", "")];
    written.iter_mut().for_each(|event| event["key"] = json!("1"));
    events.splice(6..6, written);
    let owners: Vec<u64> = (0..10).map(|shard| if shard == 9 { 102 } else { 101 }).collect();
    events[8]["shards"] = json!(format!("{owners:?}"));
    events.push(carried(40, "server-100-1", "server-101-0"));
    contains(&waiting(&events), &["group 101 was sent its contents at 0.040 s, and has never served it"]);
}

/// Goal: a group is not blamed for what nobody has asked of it. Method: its shard has come, and the client goes on asking the group before.
#[test]
fn who_is_not_asked_is_not_blamed() {
    let mut events = moved();
    events.extend([carried(40, "server-100-1", "server-101-0"), call(80, "client 3", "Get", "")]);
    events.extend(asks(81, 2, "client 3", "server-100-0", true));
    let end = json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "too long"});
    let asked = asks(91, 3, "client 3", "server-101-0", true);
    let again = [&events[..], &asked, slice::from_ref(&end)].concat();
    assert!(!verdict(&again).contains("still asks"), "it has found the next group: {}", verdict(&again));
    events.push(end);
    let astray = "client 3 still asks group 100, and by configuration 2 the shard is group 101's: who is refused must ask the controller again\n";
    let newest = "configuration 2 gives shard 8 to group 101, and is the newest\n";
    assert_eq!(verdict(&events), [WAITS, astray, newest].concat());
}
