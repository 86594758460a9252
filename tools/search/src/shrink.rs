//! `lab shrink`: removes every fault and message delay of a run that is not needed to reproduce its
//! failure.

use std::{
    io,
    path::Path,
    time::{Duration, Instant},
};

use futures::future::join_all;
use run_protocol::{
    Failure, FailureKind, FaultSelection, TestCase, TraceMode,
    schedule::{Decision, ListShrinker, Schedule, ScheduleAction},
};
use runner::{
    exit::{FAILED, HARNESS_FAULT, NOTHING_MATCHED, PASSED, USAGE_ERROR},
    output::print_note,
    select::select,
    suites,
};
use search::{FailingSchedule, TimeLimitOverrides};

use crate::{
    answer::CommandResult,
    cli,
    found::{print_faults_if_few, replay_and_save, run, write_creating_folder},
    shape::failure_signature,
};

/// Returns the test to shrink, or prints why there is none and returns the exit code.
fn select_one_test(args: &cli::ShrinkArgs) -> Result<TestCase, u8> {
    let cases = match select(&suites::cases(), std::slice::from_ref(&args.test), true) {
        Ok(cases) => cases,
        Err(unmatched) => {
            print_note(&format!("error: {unmatched}"));
            return Err(NOTHING_MATCHED);
        }
    };
    let [case] = cases[..] else {
        // Two labs may have a test of the same name.
        let names: Vec<String> =
            cases.iter().map(|case| format!("{}/{}", case.part, case.name)).collect();
        print_note(&format!(
            "error: only one test can be shrunk at a time, but `{}` matches {}",
            args.test,
            names.join(", ")
        ));
        return Err(USAGE_ERROR);
    };
    if case.real_clock {
        print_note(&format!(
            "error: {} runs in real time, so its runs cannot be replayed",
            case.name
        ));
        return Err(USAGE_ERROR);
    }
    Ok(case)
}

/// Shrinks, reports, and returns the exit code.
pub(crate) async fn shrink(args: &cli::ShrinkArgs) -> io::Result<u8> {
    let case = match select_one_test(args) {
        Ok(case) => case,
        Err(code) => return Ok(code),
    };
    runner::usage::exit_if_dry_run();
    let (folder, started) = (tempfile::tempdir()?, Instant::now());
    let (recorded, events) = (folder.path().join("noted"), folder.path().join("events"));
    let recording = FaultSelection::Noted(recorded.clone());
    let mode = if args.brief { TraceMode::Off } else { TraceMode::File(events.clone()) };
    let first = run(&case, args.seed, recording, mode, TimeLimitOverrides::default()).await;
    let Some(failure) = first.record.failure else {
        print_note(&format!(
            "{} passes with SEED={}: there is nothing to shrink",
            case.name, args.seed
        ));
        return Ok(PASSED);
    };
    if failure.kind.is_framework_or_machine_fault() {
        print_note(&format!("error: {}", failure.message));
        return Ok(HARNESS_FAULT);
    }
    let recorded = Schedule::read_from_file(&recorded)?;
    let deadline = started + args.seconds;
    let shrinker = Shrinker::new(
        args,
        case,
        folder.path(),
        (&recorded, failure),
        (deadline, first.record.wall_seconds),
    );
    let smallest = shrinker.smallest_failing_schedule(recorded.decisions()).await?;
    if args.brief {
        return smallest.as_ref().map_or(Ok(()), print_faults_if_few).map(|()| FAILED);
    }
    if smallest.is_none() && !shrinker.is_out_of_time() {
        print_note(
            "error: a replay with the same faults does not fail like the original run, so the code under test is not deterministic",
        );
        return Ok(HARNESS_FAULT);
    }
    // If there was no time for even one replay, report the original run and its trace.
    let (schedule, traced) =
        smallest.map_or((recorded.clone(), Some(&*events)), |smallest| (smallest, None));
    let found = FailingSchedule {
        schedule: schedule.to_string(),
        failure: shrinker.smallest_failure.borrow().clone(),
    };
    let mut report = replay_and_save(&case, args.seed, &found, traced).await?;
    report.is_unfinished = shrinker.is_unfinished.get();
    CommandResult::new(Some(report), shrinker.runs.get(), started.elapsed(), String::new())
        .print(args.json)?;
    Ok(FAILED)
}

/// Runs the candidate schedules.
struct Shrinker<'a> {
    case: TestCase,
    seed: u64,
    jobs: usize,
    deadline: Instant,
    /// The wall time of the original run.
    wall_seconds: f64,
    folder: &'a Path,
    /// All decisions of the original run.
    recorded: &'a Schedule,
    /// The failure of the original run.
    failure: Failure,
    /// The failure of the smallest schedule so far. Its numbers may differ from the original's.
    smallest_failure: std::cell::RefCell<Failure>,
    /// Whether the crashes and disconnections that the test itself injects may be removed too.
    with_test_faults: bool,
    runs: std::cell::Cell<u64>,
    /// Whether time ran out before every fault had been tried.
    is_unfinished: std::cell::Cell<bool>,
}

impl<'a> Shrinker<'a> {
    fn new(
        args: &cli::ShrinkArgs,
        case: TestCase,
        folder: &'a Path,
        (recorded, failure): (&'a Schedule, Failure),
        (deadline, wall_seconds): (Instant, f64),
    ) -> Self {
        Shrinker {
            case,
            seed: args.seed,
            jobs: args.jobs(),
            deadline,
            wall_seconds,
            folder,
            recorded,
            with_test_faults: is_independent_of_test(&failure) || recorded.has_only_listed_faults(),
            smallest_failure: failure.clone().into(),
            failure,
            runs: std::cell::Cell::new(1),
            // This stays true until every fault has been tried.
            is_unfinished: std::cell::Cell::new(true),
        }
    }

    fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.deadline
    }

    /// Returns the original run's schedule with its decisions replaced by `decisions`.
    fn schedule_with_decisions(&self, decisions: &[Decision]) -> Schedule {
        self.recorded
            .with_decisions(decisions.to_vec())
            .with_only_listed_faults(self.with_test_faults)
    }

    /// Returns the smallest schedule found in time, or `None` if not even the full schedule fails
    /// in the same way.
    async fn smallest_failing_schedule(&self, all: &[Decision]) -> io::Result<Option<Schedule>> {
        let is_relevant = |decision: &&Decision| {
            self.with_test_faults || decision.verb != ScheduleAction::Happens
        };
        let all: Vec<Decision> = all.iter().filter(is_relevant).cloned().collect();
        if self.is_out_of_time()
            || self.first_equivalent_failure(std::slice::from_ref(&all)).await?.is_none()
        {
            return Ok(None);
        }
        // Shrink the faults first, because they are few and interesting, while normal delays are
        // many.
        let is_delay = |decision: &Decision| decision.verb == ScheduleAction::Takes;
        let (delays, faults) =
            self.remove_unneeded_decision_kinds(all).await?.into_iter().partition(is_delay);
        let (faults, is_whole) = self.minimize(faults, &delays).await?;
        self.is_unfinished.set(!is_whole);
        let (delays, _) = self.minimize(delays, &faults).await?;
        Ok(Some(self.schedule_with_decisions(&[faults, delays].concat())))
    }

    /// Removes as many decisions from `all` as time allows, while every run also includes `others`.
    /// Returns the remaining decisions, and whether there was time to try every removal.
    async fn minimize(
        &self,
        all: Vec<Decision>,
        others: &[Decision],
    ) -> io::Result<(Vec<Decision>, bool)> {
        let mut shrinking = ListShrinker::new(all);
        loop {
            let candidates = shrinking.candidates(self.jobs);
            if candidates.is_empty() || self.is_out_of_time() {
                return Ok((shrinking.shortest_list().to_vec(), candidates.is_empty()));
            }
            let whole: Vec<_> = candidates.iter().map(|few| [&few[..], others].concat()).collect();
            let first = self.first_equivalent_failure(&whole).await?;
            shrinking.record_outcome(candidates.len(), first);
        }
    }

    /// Removes whole kinds of decisions at once. Most decisions are message delays, which rarely
    /// matter.
    async fn remove_unneeded_decision_kinds(
        &self,
        mut kept: Vec<Decision>,
    ) -> io::Result<Vec<Decision>> {
        let kinds: [&[ScheduleAction]; 5] = [
            &[
                ScheduleAction::Takes,
                ScheduleAction::Fails,
                ScheduleAction::Waits,
                ScheduleAction::Again,
                ScheduleAction::Lost,
            ],
            &[ScheduleAction::Takes, ScheduleAction::Fails, ScheduleAction::Waits],
            &[ScheduleAction::Takes],
            &[ScheduleAction::Fails],
            &[ScheduleAction::Waits],
        ];
        let without = |kept: &[Decision], kinds: &[ScheduleAction]| -> Vec<Decision> {
            kept.iter().filter(|decision| !kinds.contains(&decision.verb)).cloned().collect()
        };
        for kinds in kinds {
            let fewer = without(&kept, kinds);
            if !self.is_out_of_time()
                && fewer.len() < kept.len()
                && self.first_equivalent_failure(std::slice::from_ref(&fewer)).await?.is_some()
            {
                kept = fewer;
            }
        }
        Ok(kept)
    }

    /// Returns the time limits for running a candidate schedule. A candidate that is still running
    /// well after the time of the original failure will not fail in the same way, because a run
    /// with fewer faults takes at most slightly longer. If the original ran out of time, the
    /// candidate gets the same limit. A candidate is also stopped when the time for shrinking is
    /// up, or when it takes far more wall time than the original. For example, many clients on a
    /// fault-free network do ten times as much work, and such a run is not a simpler example of the
    /// failure.
    fn candidate_time_limits(&self) -> TimeLimitOverrides {
        const TIME_LIMIT_MULTIPLIER: f64 = 1.5;
        const EXTRA_SECONDS: f64 = 5.0;
        let is_timeout =
            matches!(self.failure.kind, FailureKind::TimeLimit | FailureKind::Deadlock);
        let seconds =
            (!is_timeout).then_some(self.failure.seconds * TIME_LIMIT_MULTIPLIER + EXTRA_SECONDS);
        let left = self.deadline.saturating_duration_since(Instant::now());
        // The first replay repeats the original run, and shows whether there is anything to shrink,
        // so it may use all of the remaining time.
        let is_same = self.runs.get() == 1;
        let most =
            if is_same { left } else { left.min(Duration::from_secs_f64(2.0 * self.wall_seconds)) };
        TimeLimitOverrides { seconds, wall: Some(most.max(Duration::from_secs(1))) }
    }

    /// Runs these schedules in parallel. Returns the index of the first one that fails like the
    /// original run, which the caller must continue with.
    async fn first_equivalent_failure(
        &self,
        candidates: &[Vec<Decision>],
    ) -> io::Result<Option<usize>> {
        let mut plays = Vec::new();
        for (place, candidate) in candidates.iter().enumerate() {
            let file = self.folder.join(format!("candidate-{place}"));
            write_creating_folder(&file, &self.schedule_with_decisions(candidate).to_string())?;
            plays.push(run(
                &self.case,
                self.seed,
                FaultSelection::Schedule(file),
                TraceMode::Off,
                self.candidate_time_limits(),
            ));
        }
        self.runs.set(self.runs.get() + plays.len() as u64);
        let wanted = failure_signature(&self.failure);
        let ended = join_all(plays).await;
        for (index, run) in ended.into_iter().enumerate() {
            if let Some(failure) = run.record.failure.filter(|it| failure_signature(it) == wanted) {
                self.smallest_failure.replace(failure);
                return Ok(Some(index));
            }
        }
        Ok(None)
    }
}

/// Returns whether the failure is a bug whatever the test does, such as a violated invariant, a
/// panic, or differing commands. Other failures reflect what the test expects after its own faults,
/// and mean nothing without those faults.
fn is_independent_of_test(failure: &Failure) -> bool {
    failure.message.contains('§') || matches!(failure.kind, FailureKind::Panic | FailureKind::Apply)
}
