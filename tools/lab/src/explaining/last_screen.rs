//! Chooses the most useful of a command's failures, and explains it at the end of the output.
//!
//! Explaining a failure takes a traced repetition and a diagnosis, which cost several times as much
//! as the run. So only the few failures that might be chosen are repeated.

use std::{cmp::Reverse, io, time::Duration};

use run_protocol::{FailureKind, course::lab_of_part};
use runner::{failure::is_todo_panic, output::indented, signals::TerminationSignals};

use crate::{
    explaining::{
        explanation::Part,
        failure::{Findings, Report, replay_command_for_outcome},
    },
    next::{
        self,
        requirements::{breaks_unneeded_rule, is_official, position_of_rule},
    },
    running::{
        plan::{Job, Plan},
        replay,
        report::JobOutcome,
        session::JobContext,
        smallest,
    },
};

/// In search of a cause, this many failures after the first are repeated unless they are costly.
const FURTHER_RUNS_MIN: usize = 2;
/// More failures are repeated while their first runs have together taken at most this many seconds.
const FURTHER_RUNS_SECONDS_MAX: f64 = 1.0;

/// How useful a failure promises to be before it is repeated. The most useful come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Promise {
    /// The framework or the machine is at fault, so the other failures may mean nothing.
    Fault,
    /// The run has reached a `todo!`.
    Unwritten,
    /// The code has stopped the whole run, at a known line. The checks of rules would only repeat
    /// that, which takes long.
    CutShort,
    /// A server has broken a rule. The causes that tests state assume that none has.
    BrokenRule,
    /// The test has stated the cause, or the failure is at a line of the solution.
    Evident,
    /// The referee suspects Raft of something, and Raft is the tested lab.
    Suspected,
    /// Only a diagnosis can show the cause.
    Unknown,
    /// The same, and the run is long.
    Costly,
}

impl Promise {
    fn of(outcome: &JobOutcome) -> Self {
        let failure = outcome.record.failure.as_ref();
        let Some(failure) = failure.filter(|_| !outcome.is_framework_or_machine_fault()) else {
            return Self::Fault;
        };
        match failure.kind {
            _ if is_todo_panic(failure) => Self::Unwritten,
            FailureKind::Hang => Self::CutShort,
            FailureKind::Died if !failure.places.is_empty() => Self::CutShort,
            _ if outcome.record.broken_rule.is_some() => Self::BrokenRule,
            _ if failure.stated_cause().is_some() => Self::Evident,
            FailureKind::Panic | FailureKind::Storm => Self::Evident,
            FailureKind::TimeLimit | FailureKind::Slow => Self::Costly,
            _ if is_raft(&outcome.record.part) && failure.explanation().is_some() => {
                Self::Suspected
            }
            _ => Self::Unknown,
        }
    }
}

/// The first failed run of each test, whether or not the test was requested.
#[derive(Default)]
pub(crate) struct FailedRuns(Vec<(Job, JobOutcome)>);

/// The end of a failed command's output.
#[derive(Default)]
pub(crate) struct LastScreen {
    pub(crate) text: String,
    /// Whether a requested run has turned out not to be deterministic when it was repeated.
    pub(crate) has_found_fault: bool,
}

impl FailedRuns {
    /// Keeps the run if it is its test's first failure.
    pub(crate) fn add(&mut self, job: &Job, outcome: &JobOutcome) {
        if !outcome.passed() && self.0.iter().all(|(other, _)| other.case != job.case) {
            self.0.push((*job, outcome.without_output()));
        }
    }

    /// Returns whether the failure of a requested run shows its cause without a diagnosis.
    pub(crate) fn has_evident_cause(&self, plan: &Plan) -> bool {
        self.0
            .iter()
            .any(|(job, run)| plan.is_requested(job) && Promise::of(run) <= Promise::Evident)
    }

    /// Explains the most useful failure, if there is one. The lines in `totals` will follow.
    pub(crate) async fn into_last_screen(
        mut self,
        totals: &str,
        session: &JobContext,
        signals: &mut TerminationSignals,
    ) -> io::Result<LastScreen> {
        self.0.sort_by_key(|(job, _)| job.index);
        let replay =
            |(job, run): &(Job, JobOutcome)| (job.index, replay_command_for_outcome(job, run));
        let commands: Vec<_> = self.0.iter().take(2).map(replay).collect();
        let chosen = tokio::select! {
            _ = signals.next() => None,
            chosen = self.choose(session) => chosen,
        };
        let Some((job, outcome, findings)) = chosen else { return Ok(LastScreen::default()) };
        let mut report = Report::new(&job, &outcome, findings);
        let faults = if report.is_worth_shrinking {
            smallest::find_needed_faults(&job, session.plan.jobs.get(), signals).await?
        } else {
            String::new()
        };
        let other = commands.iter().find(|(index, _)| *index != job.index);
        let other =
            other.map(|(_, line)| format!("to explain another failure, run it alone: {line}\n"));
        let is_requested = session.plan.is_requested(&job);
        let test = if is_requested { "" } else { "the extra test " };
        report.screen.title = format!("look at this failure first: {test}{}", job.case.name);
        report.omit_lines_of_course();
        report.explanation.add(Part::Notes, &indented(&faults, 4));
        Ok(LastScreen {
            text: other.unwrap_or_default() + &report.draw(totals),
            has_found_fault: outcome.fault && is_requested,
        })
    }

    /// If an official test of a whole part has failed, returns the failed run of the first rule
    /// whose check fails. Such a check arranges one race, so it explains more than a diagnosis.
    async fn failed_rule(&self, plan: &Plan) -> Option<(Job, JobOutcome)> {
        let is_settled = self.0.iter().any(|(_, run)| Promise::of(run) <= Promise::CutShort);
        let (failed, _) = self.0.iter().find(|(job, _)| is_official(&job.case))?;
        if is_settled || plan.beyond.is_empty() {
            return None;
        }
        if lab_of_part(failed.case.part).simulated {
            let (job, run) = next::first_failed_rule(plan, &failed.case).await?;
            // The run is not one of this plan's, so it counts as unrequested.
            return Some((Job { index: u64::MAX, ..job }, run));
        }
        // Further runs in real time would take minutes, so choose among those that have failed.
        let extra = self.0.iter().filter(|(job, _)| !is_official(&job.case));
        let of_rules = extra.filter_map(|run| Some((position_of_rule(&run.0.case)?, run)));
        let (_, (job, run)) = of_rules.min_by_key(|(position, _)| *position)?;
        Some((*job, run.without_output()))
    }

    /// Returns the failure of a rule, or else the most promising failure. If that needs a
    /// diagnosis, returns a failure whose diagnosis names a cause instead, or else the first that
    /// has a diagnosis.
    async fn choose(mut self, session: &JobContext) -> Option<(Job, JobOutcome, Findings)> {
        if !self.0.iter().all(|(job, run)| breaks_unneeded_rule(&job.case, run)) {
            self.0.retain(|(job, run)| !breaks_unneeded_rule(&job.case, run));
        }
        if let Some(run) = self.failed_rule(&session.plan).await {
            self.0 = vec![run];
        }
        self.0.sort_by_key(|(job, outcome)| {
            let promise = Promise::of(outcome);
            // The course's tests get harder, so the first is best. Among extra tests, and for a
            // diagnosis, the shortest run is the cheapest to trace and the easiest to follow.
            let needs_diagnosis = promise > Promise::Evident && !is_raft(job.case.part);
            let is_by_length = needs_diagnosis || !session.plan.is_requested(job);
            let length =
                is_by_length.then(|| Duration::try_from_secs_f64(outcome.record.seconds).ok());
            (promise, length, job.index)
        });
        let mut runs = self.0.into_iter();
        let mut best = trace_and_diagnose(session, runs.next()?).await;
        let mut seconds_left = FURTHER_RUNS_SECONDS_MAX;
        let rank = |(job, _, found): &(Job, JobOutcome, Findings)| {
            (found.has_diagnosed_cause(), found.has_diagnosis(), Reverse(job.index))
        };
        // Only services have diagnoses.
        for (tried, (job, outcome)) in runs.filter(|(job, _)| !is_raft(job.case.part)).enumerate() {
            if Promise::of(&best.1) <= Promise::Evident || best.2.has_diagnosed_cause() {
                break;
            }
            let is_certain = tried < FURTHER_RUNS_MIN && Promise::of(&outcome) < Promise::Costly;
            if is_certain || outcome.record.wall_seconds <= seconds_left {
                seconds_left -= outcome.record.wall_seconds;
                let next = trace_and_diagnose(session, (job, outcome)).await;
                if rank(&next) > rank(&best) || Promise::of(&next.1) == Promise::Fault {
                    best = next;
                }
            }
        }
        replay::locate_tasks_before_failure(session, &best.0, &mut best.1).await;
        Some(best)
    }
}

fn is_raft(part: &str) -> bool {
    lab_of_part(part).solution == "raft"
}

async fn trace_and_diagnose(
    session: &JobContext,
    (job, mut outcome): (Job, JobOutcome),
) -> (Job, JobOutcome, Findings) {
    if outcome.trace.is_none() {
        replay::rerun_failure_with_tracing(session, &job, &mut outcome).await;
    }
    let findings = Findings::read(&outcome);
    (job, outcome, findings)
}
