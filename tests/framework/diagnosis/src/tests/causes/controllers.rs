//! Controllers that fail to complete a change, and Puts that are lost when they move a shard.

use Outcome::{Done, Found, NoKey, Number};

use super::*;

families![
    unfinished_changes,
    early_returns,
    reverted_configurations,
    puts_lost_in_moves,
    refused_shards,
    outdated_targets
];

const CONTROLLER: &str = "controller 0";
const NEXT_CONTROLLER: &str = "controller 1";
const OLD_OWNER: &str = "server-1-0";
const NEW_OWNER: &str = "server-2-0";
const PROPOSAL: &[u8] = br#"{"num":2,"groups":["server-2-0"]}"#;

impl TraceBuilder {
    /// Begins a change that gives all shards to group 2.
    fn begin_change(&mut self) -> &mut Self {
        self.begin(CONTROLLER, &Operation::ChangeConfig { num: 2, shards: vec![2; 10] })
    }

    /// Delivers a controller's request with these bytes, and returns its number.
    fn send_from_controller(&mut self, to: &str, bytes: &[u8]) -> u64 {
        let call = self.send(CONTROLLER, to, "request");
        self.attach_message(CONTROLLER, to, bytes);
        call
    }

    fn store_proposal(&mut self, reply: Option<&str>) -> &mut Self {
        let put = self.send_from_controller(SERVER, PROPOSAL);
        self.add_reply(put, reply)
    }

    /// Adds a request of the controller whose reply has these bytes.
    fn fetch(&mut self, from: &str, bytes: &[u8]) -> &mut Self {
        self.exchange(CONTROLLER, from, "Ok").attach_message(from, CONTROLLER, bytes)
    }

    /// Adds an install that the new owner commits.
    fn install(&mut self, shard: &[u8]) -> &mut Self {
        let call = self.send_from_controller(NEW_OWNER, shard);
        self.send_entry(NEW_OWNER, shard, true).add_reply(call, Some("Ok"))
    }

    fn publish(&mut self) -> &mut Self {
        self.finish(CONTROLLER, Done).add_event(configuration_event(0, 2, 2))
    }

    fn query(&mut self, num: u64) -> &mut Self {
        self.begin("tester", &Operation::Query)
            .exchange("tester", SERVER, "Ok")
            .finish("tester", Number(num))
    }

    /// Ends the run after 100 s in which `server` refuses a Get.
    fn end_with_refused_get(&mut self, server: &str) -> Self {
        self.begin_get().wait().add_local_attempt(server, Some("NotMine")).fail(Symptom::Waiting)
    }
}

/// Returns a run in which group 1 owns all shards, and nothing has been written.
fn sharded_run() -> TraceBuilder {
    versioned_run("shardkv1")
        .start(OLD_OWNER)
        .start(NEW_OWNER)
        .add_event(configuration_event(0, 1, 1))
        .clone()
}

/// Returns a run in which a controller has got the shard with the value `first` from group 1.
fn frozen_run() -> TraceBuilder {
    sharded_run().put(OLD_OWNER, "first", 0).begin_change().fetch(OLD_OWNER, &first_copy()).clone()
}

fn first_copy() -> Vec<u8> {
    encode_state("first", false)
}

fn unfinished_changes() -> Runs {
    let changing = || sharded_run().begin_change().clone();
    let end = |run: &mut TraceBuilder| run.finish(CONTROLLER, Done).query(1).fail(Symptom::Other);
    let replace = |run: &mut TraceBuilder| {
        run.exchange(CONTROLLER, OLD_OWNER, "Ok")
            .begin(NEXT_CONTROLLER, &Operation::InitController);
        run.finish(NEXT_CONTROLLER, Done).query(1).fail(Symptom::Other)
    };
    let other = br#"{"num":2,"groups":["server-3-0"]}"#;
    vec![
        ("proposal_not_read", end(changing().store_proposal(None))),
        ("own_proposal_abandoned", end(changing().store_proposal(None).fetch(SERVER, PROPOSAL))),
        (NO_CAUSE, end(changing().store_proposal(None).fetch(SERVER, other))),
        ("change_not_resumed", replace(changing().store_proposal(Some("Ok")))),
        ("proposal_not_stored", replace(changing().fetch(SERVER, other))),
        // Configurations are stored in a form that is not recognized.
        (NO_CAUSE, replace(changing().fetch(SERVER, b"7b226e756d22"))),
    ]
}

fn early_returns() -> Runs {
    let run = |reply| {
        let mut run = sharded_run();
        let freeze = run.begin_change().send_from_controller(OLD_OWNER, b"freeze");
        run.add_reply(freeze, reply).finish(CONTROLLER, Done).query(1).fail(Symptom::EarlyReturn)
    };
    vec![("controller_gives_up", run(None)), (NO_CAUSE, run(Some("Ok")))]
}

fn reverted_configurations() -> Runs {
    let newer = || sharded_run().begin_change().query(3).clone();
    vec![
        (
            "old_configuration_published",
            newer().store_proposal(Some("Ok")).query(2).fail(Symptom::Other),
        ),
        (
            "query_without_request",
            newer()
                .begin("tester", &Operation::Query)
                .finish("tester", Number(2))
                .fail(Symptom::Other),
        ),
        (NO_CAUSE, newer().query(2).fail(Symptom::Other)),
    ]
}

fn puts_lost_in_moves() -> Runs {
    let (copy, stale) = (first_copy(), Found("first", 1));
    let moved = || frozen_run().install(&copy).publish().clone();
    let rewritten = || moved().put(NEW_OWNER, "second", 1).clone();
    let mut late_put = frozen_run();
    late_put.put(OLD_OWNER, "second", 1).install(&copy).publish();
    let mut compressed = sharded_run();
    compressed
        .put(OLD_OWNER, "first", 0)
        .begin_change()
        .fetch(OLD_OWNER, b"zip")
        .install(b"zip")
        .publish();
    vec![
        ("served_without_install", frozen_run().publish().end_with_get(NEW_OWNER, NoKey)),
        (NO_CAUSE, compressed.end_with_get(NEW_OWNER, NoKey)),
        (NO_CAUSE, moved().end_with_get(NEW_OWNER, NoKey)),
        ("frozen_shard_served", rewritten().end_with_get(OLD_OWNER, stale)),
        ("old_install_applied", rewritten().install(&copy).end_with_get(NEW_OWNER, stale)),
        ("put_after_freeze", late_put.end_with_get(NEW_OWNER, stale)),
        ("versions_not_moved", moved().end_with_get(NEW_OWNER, Found("first", 0))),
    ]
}

/// The new owner keeps refusing a Get. The runs differ in what its log shows of the install.
fn refused_shards() -> Runs {
    let run = |react: fn(&mut TraceBuilder) -> &mut TraceBuilder| {
        let mut run = frozen_run();
        let install = run.send_from_controller(NEW_OWNER, &first_copy());
        react(&mut run).add_reply(install, Some("")).publish().end_with_refused_get(NEW_OWNER)
    };
    let unmoved = |mut run: TraceBuilder| {
        run.add_leader_log_state(OLD_OWNER, 1, 0, (0, 0)).end_with_refused_get(OLD_OWNER)
    };
    let restarted = || sharded_run().put(OLD_OWNER, "first", 0).start(OLD_OWNER).clone();
    // The clerk ignores the new owner's correct reply.
    let mut served = frozen_run();
    served.install(&first_copy()).publish().begin_get().wait();
    served.add_local_attempt(NEW_OWNER, Some("Found(\"first\", 1)"));
    vec![
        ("installed_shard_not_served", run(|run| run.send_entry(NEW_OWNER, &first_copy(), true))),
        (NO_CAUSE, run(|run| run.send_entry(NEW_OWNER, &first_copy(), false))),
        ("published_before_install", run(|run| run.add_leader_log_state(NEW_OWNER, 1, 0, (0, 0)))),
        // Raft's messages are not recognized, so the leader is unknown.
        (NO_CAUSE, run(|run| run)),
        ("first_group_serves_nothing", unmoved(sharded_run())),
        (NO_CAUSE, unmoved(sharded_run().put(OLD_OWNER, "first", 0).clone())),
        (NO_CAUSE, served.fail(Symptom::Waiting)),
        ("first_shards_lost_in_restart", unmoved(restarted())),
        (NO_CAUSE, unmoved(restarted().put(OLD_OWNER, "second", 1).clone())),
    ]
}

fn outdated_targets() -> Runs {
    let keep_asking = |run: &mut TraceBuilder| {
        run.add_event(configuration_event(0, 2, 2))
            .wait()
            .exchange(CONTROLLER, OLD_OWNER, "Stale")
            .fail(Symptom::Waiting)
    };
    let mut superseded = frozen_run();
    superseded.begin(NEXT_CONTROLLER, &Operation::InitController).finish(NEXT_CONTROLLER, Done);
    vec![
        ("controller_ignores_completion", keep_asking(&mut superseded)),
        // The controller has published its configuration itself.
        (NO_CAUSE, keep_asking(&mut frozen_run())),
        (
            "clerk_keeps_configuration",
            frozen_run().install(&first_copy()).publish().end_with_refused_get(OLD_OWNER),
        ),
    ]
}
