//! Directed tests of controllers that lose a reply, are replaced, or compete.

use std::time::Duration;

use kvsrv1_tests::{CALL_TIME_LIMIT, StatedCause};
use simulator::{Case, Sim, cases, finding};
use tokio::time::{sleep, timeout};

use super::{
    fixture::{Change, Fixture},
    interceptor::{Fault, SentRequest, Step},
};
use crate::harness::SECOND;

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestLostControllerReplies5A" lost_controller_replies_5a "Test (5A): the reply to each step of a change is lost";
    "shardkv1" Extra "TestInterruptedChange5B" interrupted_change_5b "Test (5B): a controller stops before each step of a change";
    "shardkv1" Extra "TestLatePublication5C" late_publication_5c "Test (5C): a controller publishes after later changes";
    "shardkv1" Extra "TestSupersededController5C" superseded_controller_5c "Test (5C): a controller continues after later changes";
    "shardkv1" Extra "TestSecondProposal5C" second_proposal_5c "Test (5C): a proposal during an unfinished change";
    "shardkv1" Extra "TestOvertakenProposal5C" overtaken_proposal_5c "Test (5C): the Put of a proposal is overtaken";
    "shardkv1" Extra "TestCompetingProposals5C" competing_proposals_5c "Test (5C): two proposals have the same number";
    "shardkv1" Extra "TestOutdatedProposal5C" outdated_proposal_5c "Test (5C): a proposal whose configuration number is already used";
};

const EARLY_PUBLICATION_CAUSE: StatedCause<'_> = (
    "published_before_move",
    finding!(
        "the configuration was published before its shards had moved.",
        remedy: "Query may return a configuration only after all its shards are installed."
    ),
);

/// A change is completed although one of its steps takes effect and has to be sent again.
async fn lost_controller_replies_5a(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    for step in [Step::Announce, Step::Freeze, Step::Install, Step::Continue, Step::Publish] {
        let Change { config, call, interceptor } =
            fixture.begin_change(Some((step, Fault::LoseReply))).await;
        let event = format!("the reply to {} was lost", step.description());
        let cause = match step {
            Step::Announce | Step::Publish => (
                "uncertain_put_not_handled",
                finding!(
                    "the controller does not cope with a Put that took effect but returned \
                     ErrMaybe.",
                    remedy: "It must read the key to find out whether its configuration was \
                             stored."
                ),
            ),
            Step::Freeze => (
                "freeze_not_repeatable",
                finding!(
                    "the move fails if a freeze has to be repeated.",
                    remedy: "The controller must retry it, and the group must return the shard's \
                             data again for the same configuration number."
                ),
            ),
            _ => (
                "step_not_repeatable",
                finding!(
                    "the move fails if this step has to be repeated.",
                    remedy: "The controller must retry it, and a step that the group has already \
                             carried out must count as a success."
                ),
            ),
        };
        let has_returned = timeout(CALL_TIME_LIMIT, call).await.is_ok();
        let _judging = fixture.tester.judge_rule_if(interceptor.has_reached(step));
        if !has_returned {
            let symptom = format!("After {event}, change_config_to has not returned.");
            fixture.tester.fail_with_cause(symptom, cause);
        }
        if fixture.observer.query().await != config {
            let symptom =
                format!("After {event}, change_config_to returned without completing the change.");
            fixture.tester.fail_with_cause(symptom, cause);
        }
        fixture.check_keys_after(&event, cause).await;
    }
    fixture.tester.end_section();
}

/// Pauses a change before `step`, and checks that a new controller completes it. If `is_judged`,
/// that decides the test's rule.
pub(super) async fn replace_controller_before(
    fixture: &mut Fixture,
    step: Step,
    is_judged: bool,
) -> Change {
    let change = fixture.pause_change_before(step).await;
    let was_published = fixture.observer.query().await == change.config;
    let _judging = fixture.tester.judge_rule_if(is_judged);
    let (_, successor) = fixture.controller().await;
    let event =
        format!("a controller stopped before {} and a new one was initialized", step.description());
    let cause = if was_published {
        EARLY_PUBLICATION_CAUSE
    } else if fixture.is_unannounced(&change) {
        (
            "proposal_not_stored",
            finding!(
                "the first controller called a group, and its successor cannot know of the \
                 change.",
                remedy: "A controller must store the next configuration before it moves a shard."
            ),
        )
    } else if !successor.has_reached(Step::Freeze) {
        (
            "change_not_resumed",
            finding!(
                "init_controller called no group.",
                remedy: "Either the first controller's Put did not store the next configuration, \
                         or init_controller does not complete a stored change."
            ),
        )
    } else if step == Step::Freeze {
        (
            "change_not_completed",
            finding!(
                "init_controller called a group, but did not complete the change.",
                remedy: "It must move all shards and then publish the configuration."
            ),
        )
    } else if step == Step::Install {
        (
            "frozen_move_not_repeatable",
            finding!(
                "a move cannot be repeated once its shard is frozen.",
                remedy: "The old group must keep the shard until it is installed, and return it \
                         to every freeze with the same configuration number."
            ),
        )
    } else {
        (
            "installed_move_not_repeatable",
            finding!(
                "a move cannot be repeated once its shard is installed.",
                remedy: "Repeated steps must count as successes. If the old group has deleted the \
                         shard, a repeated freeze returns no keys, and installing that empty \
                         result must not overwrite the shard at the new group."
            ),
        )
    };
    if fixture.observer.query().await != change.config {
        let symptom = format!("After {event}, configuration {} is not current.", change.config.num);
        fixture.tester.fail_with_cause(symptom, cause);
    }
    fixture.check_keys_after(&event, cause).await;
    change
}

/// A new controller completes a change, at whichever step the first controller has stopped.
async fn interrupted_change_5b(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.initializes_controllers = true;
    for step in [Step::Freeze, Step::Install, Step::Continue, Step::Publish] {
        replace_controller_before(&mut fixture, step, true).await;
    }
    let change = fixture.begin_change(None).await;
    let publication = async {
        while fixture.observer.query().await != change.config {
            sleep(Duration::from_millis(2)).await;
        }
    };
    fixture.tester.expect_return("change_config_to", publication).await;
    change.interceptor.pause();
    let _judging = sim.judge_rule();
    fixture.controller().await;
    let event = "a controller was replaced as soon as Query returned its configuration";
    fixture.check_keys_after(event, EARLY_PUBLICATION_CAUSE).await;
    fixture.tester.end_section();
}

/// A controller stalls at the end or the start of a join. It continues after others have completed
/// that join and the group has left again, and must not change the configuration.
async fn late_publication_5c(sim: Sim) {
    wake_replaced_controllers(sim, &[Step::Publish, Step::Freeze], false).await;
}

/// A controller continues a join after others have completed it and the group has left again. In
/// the last round, that group has been shut down.
async fn superseded_controller_5c(sim: Sim) {
    wake_replaced_controllers(sim, &[Step::Publish, Step::Install], true).await;
}

/// Runs one round for each step at which a controller stalls. The test's own rule is about the
/// controller's return if `is_about_return`, and otherwise about the current configuration.
async fn wake_replaced_controllers(sim: Sim, steps: &[Step], is_about_return: bool) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.initializes_controllers = true;
    for &step in steps {
        let old = replace_controller_before(&mut fixture, step, false).await;
        fixture.change_and_write().await;
        let mut fate = "left again";
        if step == Step::Install {
            fixture.harness.group(2).shutdown();
            fate = "left and was shut down";
        }
        let story = format!(
            "A controller stalled before {} while group 2 joined. Others completed that join, \
             group 2 {fate}, and the controller continued.",
            step.description()
        );
        resume_replaced_controller(&mut fixture, old, &story, is_about_return).await;
    }
    fixture.tester.end_section();
}

/// Resumes a controller whose change others have completed. It must return, and must not take them
/// back to an older configuration. The test's own rule is the former if `is_about_return`.
pub(super) async fn resume_replaced_controller(
    fixture: &mut Fixture,
    old: Change,
    story: &str,
    is_about_return: bool,
) {
    let (sim, expected) = (fixture.tester.sim().clone(), fixture.observer.query().await);
    // A controller that has not called a group yet may make its change under a higher number.
    let may_renumber = !old.interceptor.has_reached(Step::Freeze);
    old.interceptor.resume();
    let judge = |is_own, id| if is_own { sim.judge_rule() } else { sim.judge_other_rule(id) };
    let judging = judge(is_about_return, "shardkv1-replaced-controller-returns");
    fixture.tester.expect_return(&format!("{story} Its call"), old.call).await;
    drop(judging);
    let found = fixture.observer.query().await;
    let judging = judge(!is_about_return, "shardkv1-old-change-not-published");
    sim.check(
        found == expected || (may_renumber && found.num > expected.num),
        format!(
            "{story} It has replaced configuration {} with one that has the number {}.",
            expected.num, found.num
        ),
    );
    drop(judging);
    fixture.check_keys_with_story(story).await;
}

/// One controller has stored its change, and has not moved a shard yet. A rival that begins only
/// now proposes instead that group 3 joins.
async fn second_proposal_5c(sim: Sim) {
    let_proposals_compete(sim, &[None]).await;
}

/// Two controllers find that no change is unfinished, and the Put of one overtakes the other's.
async fn overtaken_proposal_5c(sim: Sim) {
    let_proposals_compete(sim, &[Some(Fault::Pause)]).await;
}

/// One controller has stored its change, and has not moved a shard yet. A rival proposes instead
/// that group 3 joins. It begins later, or its Put is overtaken, or its Put is lost and retried.
async fn competing_proposals_5c(sim: Sim) {
    let_proposals_compete(sim, &[None, Some(Fault::Pause), Some(Fault::PauseAndLose)]).await;
}

/// Runs one round for each fault that the Put of the rival's proposal can have. Only the last round
/// decides the test's rule.
async fn let_proposals_compete(sim: Sim, faults: &[Option<Fault>]) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.initializes_controllers = true;
    fixture.harness.create_group(3).await;
    for &fault in faults {
        let (controller, config) =
            (fixture.controller().await, fixture.toggled_configuration(3).await);
        let (first, rival) = if let Some(fault) = fault {
            let rival = fixture.propose(controller, config, Some((Step::Announce, fault)));
            if !rival.interceptor.wait_for_pause().await {
                fixture.skip_without(Step::Announce);
            }
            (fixture.pause_change_before(Step::Freeze).await, rival)
        } else {
            (
                fixture.pause_change_before(Step::Freeze).await,
                fixture.propose(controller, config, None),
            )
        };
        rival.interceptor.resume();
        sleep(2 * SECOND).await;
        let rival_action = match fault {
            None => "A rival then proposed that group 3 joins.",
            Some(Fault::Pause) => "A rival's proposal that group 3 joins was delayed until then.",
            Some(_) => "The first Put of a rival's proposal that group 3 joins was lost meanwhile.",
        };
        let num = first.config.num;
        let story = format!("A controller began configuration {num}, and stalled. {rival_action}");
        let calls_group_3 = |sent: &SentRequest| sent.server.starts_with("server-3-");
        // The rival may complete the first change, and make its own under a higher number.
        let is_renumbered = fixture.observer.query().await.num > num;
        let is_unannounced = fixture.is_unannounced(&first);
        let judging =
            fixture.tester.judge_rule_if(faults.last() == Some(&fault) && !is_unannounced);
        if !is_renumbered && rival.interceptor.requests().iter().any(calls_group_3) {
            let symptom =
                format!("{story} The rival has called group 3, although its proposal has lost.");
            fixture.tester.fail_with_cause(symptom, cause_of_two_changes(fault, is_unannounced));
        }
        drop(judging);
        if is_renumbered {
            first.interceptor.resume();
            fixture.tester.expect_return(&format!("{story} The first call"), first.call).await;
        } else {
            fixture.finish(first).await;
        }
        fixture.tester.expect_return(&format!("{story} The rival's call"), rival.call).await;
        fixture.check_keys_with_story(&story).await;
        if fixture.observer.is_member(3).await {
            fixture.tester.expect_return("The leave of group 3", fixture.observer.leave(3)).await;
        }
    }
    fixture.tester.end_section();
}

/// Returns why a rival whose Put had this fault has carried out a proposal that had lost.
fn cause_of_two_changes(fault: Option<Fault>, is_unannounced: bool) -> StatedCause<'static> {
    match fault {
        _ if is_unannounced => (
            "proposal_not_stored",
            finding!(
                "a controller moves shards for a change of which no other controller can know.",
                remedy: "It must store the next configuration first."
            ),
        ),
        None => (
            "proposal_overwritten",
            finding!(
                "a controller carries out its proposal although another change with the same \
                 number has begun.",
                remedy: "It may move shards only if its own proposal is stored as the next \
                         configuration, and must never replace an unfinished one."
            ),
        ),
        Some(Fault::Pause) => (
            "rejected_proposal_carried_out",
            finding!(
                "a controller carries out its proposal although another one was stored just \
                 before its own Put.",
                remedy: "ErrVersion means that it has lost, and must stop."
            ),
        ),
        Some(_) => (
            "uncertain_proposal_carried_out",
            finding!(
                "a controller carries out its proposal after its Put returned ErrMaybe, although \
                 another proposal was stored.",
                remedy: "It must read the key and compare the whole configuration, not only the \
                         number."
            ),
        ),
    }
}

/// Another change with the number of a proposal has been completed since its controller queried the
/// configuration. The proposal must not be carried out under that number.
async fn outdated_proposal_5c(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.harness.create_group(3).await;
    let (loser, outdated) = (fixture.controller().await, fixture.toggled_configuration(3).await);
    fixture.change_and_write().await;
    let expected = fixture.observer.query().await;
    let Change { call, .. } = fixture.propose(loser, outdated, None);
    fixture.tester.expect_return("change_config_to", call).await;
    let event = format!("a second configuration {} was proposed", expected.num);
    let cause = (
        "outdated_proposal_carried_out",
        finding!(
            "a controller carries out a proposal whose number is already used.",
            remedy: "It must ignore a proposal unless its number follows that of the current \
                     configuration."
        ),
    );
    let found = fixture.observer.query().await;
    let _judging = sim.judge_rule();
    if found != expected && found.num <= expected.num {
        fixture
            .tester
            .fail_with_cause(format!("After {event}, Query returns another configuration."), cause);
    }
    fixture.check_keys_after(&event, cause).await;
    fixture.tester.end_section();
}
