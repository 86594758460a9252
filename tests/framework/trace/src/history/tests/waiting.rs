//! Tests the diagnosis of a client that waits for an answer.

use std::slice;

use super::*;

/// Returns the diagnosis if, after these events, client 3 asks for key 0 and gets no answer before
/// the test ends.
fn waiting(events: &[Value]) -> String {
    let end = json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "test took longer than 120 seconds"});
    verdict(&[events, &[call(80, "client 3", "Get", ""), end]].concat())
}

/// The start of that diagnosis.
const WAITS: &str =
    "client 3 waits for get('0') since 0.080 s; nobody has answered for shard 8 since 0.020 s\n";

fn crash(t: u64, server: &str) -> Value {
    json!({"t": t, "topic": "CRASH", "event": "crash", "server": server})
}

/// A failure concerns the client that has waited longest, and a call that has just begun does not
/// count as waiting. Two clients wait, first for different keys and then for the same key.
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
    let said = |t: u64| {
        verdict(&[call(10, "client 1", "Get", ""), call(20, "client 2", "Get", ""), end(t)])
    };
    assert_eq!(said(9_000), "client 1 waits for get('0') since 0.010 s\n");
    assert_eq!(said(900), "");
    let second = [call(25, "client 4", "Put", "b"), answer(26, "client 4", "Put", "")];
    let since = "nobody has answered for shard 8 since 0.026 s";
    contains(&waiting(&[&moved()[..6], &second].concat()), &[since]);
}

/// A shard that is unassigned for a while moves from its last owner to its next owner. Here it is
/// unassigned, and then either assigned to another group or not.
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

/// Shard data can be missing only if groups take part, because the controller alone has none. Here
/// no group has learned of the configurations.
#[test]
fn without_groups_no_contents_are_missing() {
    let said = waiting(&[configuration(1, 1, 100), configuration(30, 2, 101)]);
    assert!(
        said.ends_with("configuration 2 gives shard 8 to group 101, and is the newest\n"),
        "{said}"
    );
}

/// Each move of a shard needs its own message, and the shard must be served after each. Here it
/// moves to another group and back, and then is either due to move again or stays and is not
/// served.
#[test]
fn a_way_that_is_gone_twice_needs_two_messages() {
    let mut events = moved();
    events.extend([configuration(32, 3, 100), configuration(34, 4, 101)]);
    events.extend([
        carried(40, "server-100-1", "server-101-0"),
        carried(50, "server-101-0", "server-100-0"),
    ]);
    contains(
        &waiting(&events),
        &["configuration 4 moves it from group 100 to group 101, and no message"],
    );
    events.remove(9);
    let unserved = "group 100, which was sent the shard's contents at 0.050 s, has never served";
    contains(
        &waiting(&events),
        &["configuration 3 gives shard 8 to group 100, and is the newest", unserved],
    );
}

/// A group that has served a shard but does not send it on is not reported as never having served
/// it. Here all its servers crash before sending it.
#[test]
fn who_has_served_a_shard_may_have_forgotten_to_send_it() {
    let mut events = moved();
    events
        .extend([carried(40, "server-100-1", "server-101-0"), call(50, "client 3", "Append", "b")]);
    events.extend(asks(51, 2, "client 3", "server-101-0", true));
    events.extend([
        answer(60, "client 3", "Append", ""),
        configuration(62, 3, 102),
        crash(65, "server-101-0"),
    ]);
    let crashed =
        "all servers of group 101 have crashed by 0.065 s: is what it still has to send in the log";
    contains(&waiting(&events), &["configuration 3 moves it from group 101 to group 102", crashed]);
}

/// A group waits only for its own shards. Here another shard, which has been written to, is missing
/// at a third group.
#[test]
fn a_shard_of_another_group_holds_up_nobody() {
    let mut events = moved();
    let mut written = [call(25, "client 4", "Put", "c"), answer(26, "client 4", "Put", "")];
    written.iter_mut().for_each(|event| event["key"] = json!("1"));
    events.splice(6..6, written);
    let owners: Vec<u64> = (0..10).map(|shard| if shard == 9 { 102 } else { 101 }).collect();
    events[8]["shards"] = json!(format!("{owners:?}"));
    events.push(carried(40, "server-100-1", "server-101-0"));
    contains(
        &waiting(&events),
        &["group 101, which was sent the shard's contents at 0.040 s, has never served"],
    );
}

/// A group is not blamed for requests that it never received. Here its shard has arrived, but the
/// client keeps asking the previous owner.
#[test]
fn who_is_not_asked_is_not_blamed() {
    let mut events = moved();
    events.extend([carried(40, "server-100-1", "server-101-0"), call(80, "client 3", "Get", "")]);
    events.extend(asks(81, 2, "client 3", "server-100-0", true));
    let end = json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "too long"});
    let asked = asks(91, 3, "client 3", "server-101-0", true);
    let again = [&events[..], &asked, slice::from_ref(&end)].concat();
    assert!(
        !verdict(&again).contains("still asks"),
        "it has found the next group: {}",
        verdict(&again)
    );
    events.push(end);
    let astray = "client 3 still asks group 100, and by configuration 2 the shard is group 101's: who is refused must ask the controller again\n";
    let newest = "configuration 2 gives shard 8 to group 101, and is the newest\n";
    assert_eq!(verdict(&events), [WAITS, astray, newest].concat());
}

#[test]
fn a_group_that_lacks_the_configuration_is_named() {
    let start =
        |server: &str| json!({"t": 0, "topic": "CRASH", "event": "start", "server": server});
    let mut events = vec![start("server-100-0"), start("server-101-0"), configuration(1, 1, 100)];
    contains(&waiting(&events), &["group 100 has never taken configuration 1"]);
    events.extend(asks(2, 7, "server-100-0", "ctrler0", true));
    events.extend([hears(9, "server-100-0", 1), configuration(30, 2, 101)]);
    events.extend(asks(31, 8, "server-101-0", "ctrler0", true));
    events.push(hears(40, "server-101-0", 2));
    let said = waiting(&events);
    contains(
        &said,
        &["group 100 has received no configuration after 1", "it last asked at 0.002 s"],
    );
    assert!(!said.contains("group 101 has"), "{said}");
}
