//! Tests that the causes for a sharded service with versioned puts stay silent on similar runs with
//! another bug.

use super::{builder::*, *};

const CONTROLLER: &str = "controller 0";
const CONFIGURATION_SERVER: &str = "server-0-0";
const OLD_OWNER: &str = "server-1-0";
const NEW_OWNER: &str = "server-2-0";

impl TraceBuilder {
    /// Delivers a controller's request with these bytes, and returns its number.
    fn send_from_controller(&mut self, to: &str, says: &str, bytes: &[u8]) -> u64 {
        let call = self.send(CONTROLLER, to, says);
        self.add_payload("message", CONTROLLER, bytes, json!({"to": to}));
        // Remove the dummy event, so that the payload belongs to the delivery.
        self.events.remove(self.events.len() - 2);
        self.events.last_mut().expect("a payload was added")["t"] = json!(self.millis - 2);
        call
    }

    fn begin_change(&mut self) -> &mut Self {
        self.add_event(call_event(0, CONTROLLER, "change_config_to(2, [2])", ""))
    }

    fn end_change(&mut self) -> &mut Self {
        self.add_event(answer_event(0, CONTROLLER, "change_config_to(2, [2])", ""))
    }

    /// Ends the run with this failure message, and returns the diagnosis as one line.
    fn fail_versioned(&mut self, why: &str) -> String {
        self.fail(why);
        let mut trace = build_trace(&self.events);
        trace.header.part = "shardkv1".to_owned();
        let diagnosis = diagnose(&trace).expect("the failure is diagnosed").to_string();
        diagnosis.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

/// Diagnoses a run in which group 2 gets an install, and then keeps refusing a Get. `react` adds
/// what the group's log shows before the reply to the install.
fn diagnose_refused_get(react: impl FnOnce(&mut TraceBuilder, &[u8])) -> String {
    let (mut run, shard) = (TraceBuilder::default(), encode_state("first", false));
    run.start(OLD_OWNER).start(NEW_OWNER).add_event(configuration_event(0, 1, 1));
    run.begin_call("put('0', 'first', '0')", "first");
    run.add_committed_attempt(OLD_OWNER, Some("Ok")).complete_call("('OK')").begin_change();
    run.add_payload("message", OLD_OWNER, &shard, json!({"to": CONTROLLER}));
    let install = run.send_from_controller(NEW_OWNER, "", &shard);
    react(&mut run, &shard);
    run.add_reply(install, Some("")).end_change().add_event(configuration_event(0, 2, 2));
    let get = run.begin_call("get('0')", "").wait().send_current_request(NEW_OWNER);
    run.add_reply(get, Some("NotMine")).fail_versioned("test took longer than 120 seconds")
}

#[test]
fn a_group_is_blamed_only_for_an_install_that_it_has_committed() {
    let committed = diagnose_refused_get(|run, shard| _ = run.send_entry(NEW_OWNER, shard, true));
    assert_contains_all(&committed, &["cause: group 2 got the install"]);
    let pending = diagnose_refused_get(|run, shard| _ = run.send_entry(NEW_OWNER, shard, false));
    assert_contains_all(&pending, &["cause: not known"]);
    let refused =
        diagnose_refused_get(|run, _| _ = run.add_leader_log_state(NEW_OWNER, 1, 0, (0, 0)));
    assert_contains_all(&refused, &["only after all its installs have succeeded"]);
}

#[test]
fn a_reply_is_shown_even_if_the_leader_is_unknown() {
    let diagnosis = diagnose_refused_get(|_, _| {});
    assert_contains_all(&diagnosis, &["server-2-0 replies `NotMine`", "cause: not known"]);
}

#[test]
fn a_controller_is_told_to_read_its_proposal_only_if_it_has_not() {
    for (has_read, expected) in [
        (false, ["no reply arrives", "it must read the key"]),
        (true, ["then asks for `key=next`; the reply is `Ok`", "cause: not known"]),
    ] {
        let mut run = TraceBuilder::default();
        run.start(CONFIGURATION_SERVER).start(OLD_OWNER).begin_change();
        let put = run.send_from_controller(CONFIGURATION_SERVER, "", OLD_OWNER.as_bytes());
        run.add_reply(put, None);
        if has_read {
            let get = run.send_from_controller(CONFIGURATION_SERVER, "key=next", b"next");
            run.add_reply(get, Some("Ok"));
        }
        run.end_change().add_event(call_event(0, "tester", "query()", ""));
        run.add_event(answer_event(0, "tester", "query()", "configuration 1"));
        assert_contains_all(&run.fail_versioned("the configuration is wrong"), &expected);
    }
}
