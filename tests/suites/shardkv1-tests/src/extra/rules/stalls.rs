//! Checks that stall a controller, either at a group that is down, or before each of its requests
//! in turn while others replace it.

use std::time::Duration;

use kvsrv1_tests::SERVER_NAME;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::timeout;

use crate::extra::{
    controllers::resume_replaced_controller,
    fixture::{Change, Fixture},
    interceptor::Step,
};

pub(crate) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestLongOutage5B" long_outage_5b "Test (5B): a group is down for ten seconds during a change";
    "shardkv1" Extra "TestStalledController5C" stalled_controller_5c "Test (5C): a controller stalls before each request, and later changes follow";
    "shardkv1" Extra "TestStalledLeave5C" stalled_leave_5c "Test (5C): a controller stalls before each request of the last change";
};

/// The most requests at which a call is stalled. A controller that polls may send many more.
const STALLS_MAX: usize = 24;

/// What the other controllers do after they have completed the stalled change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sequel {
    AnotherChange,
    /// The change is a leave, and they shut its group down.
    Shutdown,
}

/// The old or the new group of a shard is down for ten seconds. `change_config_to`, or a
/// successor's `init_controller`, must wait that long, and then complete the change with all keys.
async fn long_outage_5b(sim: Sim) {
    const OUTAGE: Duration = Duration::from_secs(10);
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.initializes_controllers = true;
    fixture.move_only_one_shard();
    let (gid, is_successor) = ([1, 2][sim.variant(2)], sim.variant(4) >= 2);
    fixture.harness.group(gid).shutdown();
    let (mut change, _) = begin_stalling_call(&mut fixture, is_successor, usize::MAX).await;
    let method = if is_successor { "init_controller" } else { "change_config_to" };
    let story =
        format!("Group {gid} was down while {method} moved a shard from group 1 to group 2.");
    let _judging = sim.judge_rule();
    if timeout(OUTAGE, &mut change.call).await.is_ok() {
        let num = fixture.observer.query().await.num;
        let message = format!("{story} That call returned, and configuration {num} is current.");
        sim.fail_with_symptom(Symptom::EarlyReturn, message);
    }
    fixture.harness.start_group(gid).await;
    let story = format!("{story} That group restarted after {OUTAGE:?}.");
    // The pause between a controller's attempts may have kept growing.
    let has_returned = timeout(4 * OUTAGE, &mut change.call).await.is_ok();
    let message = format!("{story} The call did not return within a further {:?}.", 4 * OUTAGE);
    sim.check_with_symptom(Symptom::Waiting, has_returned, message);
    fixture.check_published(&change.config).await;
    fixture.check_keys_with_story(&story).await;
    fixture.tester.end_section();
}

/// A controller stalls before its first request, the next one before its second, and so on. Others
/// complete its change and make another, and the configuration must not go back when it continues.
/// The seed chooses a join or a leave, and `change_config_to` or a successor's `init_controller`.
async fn stalled_controller_5c(sim: Sim) {
    stall_before_each_request(sim, Sequel::AnotherChange).await;
}

/// A controller stalls before each request of a leave in turn. Others complete that leave, and the
/// group is shut down. The controller must return, although no further change follows. The seed
/// chooses `change_config_to` or a successor's `init_controller`.
async fn stalled_leave_5c(sim: Sim) {
    stall_before_each_request(sim, Sequel::Shutdown).await;
}

async fn stall_before_each_request(sim: Sim, sequel: Sequel) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.initializes_controllers = true;
    fixture.move_only_one_shard();
    let is_shut_down = sequel == Sequel::Shutdown;
    let (is_successor, is_leave) = (sim.variant(2) == 1, is_shut_down || sim.variant(4) >= 2);
    for count in 0..STALLS_MAX {
        if fixture.observer.is_member(2).await != is_leave {
            fixture.change_and_write().await;
        }
        let (mut stalled, predecessor) =
            begin_stalling_call(&mut fixture, is_successor, count).await;
        let has_stalled = tokio::select! {
            biased;
            is_paused = stalled.interceptor.wait_for_pause() => is_paused,
            () = &mut stalled.call => false,
        };
        if !has_stalled {
            break;
        }
        let method = if is_successor { "init_controller" } else { "change_config_to" };
        let request = describe_last_request(&stalled);
        let deeds = replace_controller(&mut fixture, stalled.config.num, sequel).await;
        let story = format!("A controller stalled in {method} before {request}. {deeds}");
        resume_replaced_controller(&mut fixture, stalled, &story, is_shut_down).await;
        if let Some(first) = predecessor {
            let story = format!("A controller stalled before the first freeze. {deeds}");
            resume_replaced_controller(&mut fixture, first, &story, is_shut_down).await;
        }
        if is_shut_down {
            fixture.harness.start_group(2).await;
        }
    }
    fixture.tester.end_section();
}

/// Begins a call that works on the join or the leave of group 2, and stalls after `count` requests.
/// A successor finds that change stored, and is returned together with its paused predecessor.
async fn begin_stalling_call(
    fixture: &mut Fixture,
    is_successor: bool,
    count: usize,
) -> (Change, Option<Change>) {
    if !is_successor {
        let (controller, interceptor) = fixture.controller().await;
        let config = fixture.toggled_configuration(2).await;
        interceptor.pause_after(count);
        return (fixture.propose((controller, interceptor), config, None), None);
    }
    let predecessor = fixture.pause_change_before(Step::Freeze).await;
    let (mut controller, interceptor) = fixture.uninitialized_controller();
    interceptor.pause_after(count);
    let call = Box::pin(fixture.tester.spawn(async move { controller.init().await }));
    (Change { config: predecessor.config.clone(), interceptor, call }, Some(predecessor))
}

fn describe_last_request(change: &Change) -> String {
    let requests = change.interceptor.requests();
    match requests.last().map(|request| request.step) {
        Some(Step::Read) | None => {
            let number = requests.iter().filter(|request| request.server == SERVER_NAME).count();
            format!("its request {number} to the key/value server")
        }
        Some(step) => step.description().into(),
    }
}

/// Lets other controllers complete the stalled change `num`, or make the same one if it is not
/// stored yet, and go on with `sequel`. Returns the end of the story for a failure message.
async fn replace_controller(fixture: &mut Fixture, num: u64, sequel: Sequel) -> String {
    fixture.controller().await;
    if fixture.observer.query().await.num < num {
        fixture.change_and_write().await;
    }
    let deeds = if sequel == Sequel::Shutdown {
        fixture.harness.group(2).shutdown();
        format!("configuration {num}, in which group 2 left. That group was shut down")
    } else {
        fixture.change_and_write().await;
        format!("configurations {num} and {}", num + 1)
    };
    format!("Others completed {deeds}, and the controller continued.")
}
