//! Replays a failed run. This file builds the commands that a user types, and repeats the run to
//! record its trace and to find its waiting tasks.

use std::fs;

use run_protocol::{
    Clock, Failure, FailureKind, TestCase, TestKind, TraceMode, course,
    shell::{self, variables_for_make_command},
};
use runner::{child::FinishedRun, failure::is_handout_todo_panic};

use crate::{
    hints,
    running::{
        determinism,
        plan::{Job, runs_programs},
        report::JobOutcome,
        session::JobContext,
    },
    view,
};

/// Returns the `make` command that replays the run, or on the real clock runs its test again. If
/// `twice` is true, the command also checks determinism.
pub(crate) fn replay_command(job: &Job, clock: Clock, twice: bool) -> String {
    let clock = if clock == Clock::Real && !job.case.real_clock { " CLOCK=real" } else { "" };
    let check = if twice { " CHECK=1" } else { "" };
    let (part, pattern, raft) =
        (job.case.part, hints::unique_pattern(&job.case), variables_for_make_command());
    let arguments = match job.schedule {
        Some(file) => format!(" ARGS='--schedule {}'", shell::quote_path(file)),
        None if job.strict && !job.case.kind.is_strict() => " ARGS=--strict".to_owned(),
        None => String::new(),
    };
    // The seed has no influence on real processes.
    let seed = if runs_programs(&job.case) { String::new() } else { format!(" SEED={}", job.seed) };
    format!("make test-{part} TEST={pattern}{seed}{clock}{check}{arguments}{raft}")
}

/// Returns the command that opens the run in a debugger. Returns `None` unless the failure is a
/// hang, a deadlock or a panic, and the run would be the same in the debugger.
pub(crate) fn debug_command(job: &Job, clock: Clock, failure: &Failure) -> Option<String> {
    let is_stuck =
        matches!(failure.kind, FailureKind::Hang | FailureKind::Deadlock | FailureKind::Panic);
    let same = clock == Clock::Virtual
        && job.schedule.is_none()
        && variables_for_make_command().is_empty();
    let (part, name) = (job.case.part, job.case.name);
    (is_stuck && same && !is_handout_todo_panic(failure))
        .then(|| format!("make debug TEST={part}/{name} SEED={}", job.seed))
}

/// Returns the command that opens the run in the browser, if `lab play` can show it.
pub(crate) fn play_command(job: &Job, clock: Clock, failure: &Failure) -> Option<String> {
    let lab = course::lab_of_part(job.case.part);
    let is_playable = lab.is_playable() || *lab == course::FOUNDATION;
    (is_playable && can_be_shrunk(job, clock, failure)).then(|| {
        format!(
            "make play TEST={} SEED={}{}",
            hints::unique_pattern(&job.case),
            job.seed,
            variables_for_make_command()
        )
    })
}

/// For a failure in Lab 4B, returns the `make explore-4B` command, which tries all faults during a
/// shard move. That finds most causes in seconds, and in fewer steps than shrinking the run of a
/// whole test would leave.
pub(crate) fn explore_command(job: &Job, failure: &Failure) -> Option<String> {
    let is_relevant = job.case.part == "4B"
        && !failure.kind.is_framework_or_machine_fault()
        && !is_handout_todo_panic(failure);
    (is_relevant && job.case.kind != TestKind::World)
        .then(|| format!("make explore-4B{}", variables_for_make_command()))
}

/// Returns the command that shrinks the run, if it can be shrunk.
pub(crate) fn shrink_command(job: &Job, clock: Clock, failure: &Failure) -> Option<String> {
    can_be_shrunk(job, clock, failure).then(|| {
        format!(
            "make shrink TEST={} SEED={}{}",
            hints::unique_pattern(&job.case),
            job.seed,
            variables_for_make_command()
        )
    })
}

/// Returns whether `lab shrink` can reduce this failed run to fewer faults. That requires a run
/// whose message and server faults were chosen at random, and that does not take minutes.
pub(crate) fn can_be_shrunk(job: &Job, clock: Clock, failure: &Failure) -> bool {
    let has_network = !runs_programs(&job.case) && !["labgob", "labrpc"].contains(&job.case.part);
    let has_random_faults = clock == Clock::Virtual && job.schedule.is_none();
    let is_quick = !failure.kind.is_framework_or_machine_fault()
        && !is_hang(failure)
        && !is_handout_todo_panic(failure);
    has_network && has_random_faults && is_quick
}

/// Returns the command that explains the test, if it has a hint.
pub(crate) fn hint_command(case: &TestCase) -> Option<String> {
    hints::pattern_of_hint(case).map(|pattern| format!("make hint TEST={pattern}"))
}

/// Repeats a failed run with tracing, which is too expensive to be always on.
pub(crate) async fn rerun_failure_with_tracing(
    session: &JobContext,
    job: &Job,
    outcome: &mut JobOutcome,
) {
    let Some(failure) = &outcome.record.failure else { return };
    // On the real clock, a second run would be different.
    if job.case.effective_clock(session.plan.clock) == Clock::Real
        || failure.kind.is_framework_or_machine_fault()
    {
        return;
    }
    // The repetition would take as long again, and the first run has already shown the line.
    if is_cut_short(failure) {
        return;
    }
    let file = match session.traces.create_trace_file(job, "") {
        Ok(Some(file)) => file,
        Ok(None) => return,
        // The trace file cannot be created. That is only a note, because the test's result does not
        // depend on it.
        Err(lost) => return outcome.notes.push(lost.to_string()),
    };
    // Only the report of a panic needs the senders' backtraces, which cost more than the requests.
    let mode =
        if failure.kind == FailureKind::Panic { TraceMode::File } else { TraceMode::Diagnosis };
    let FinishedRun { record, output, .. } = session.run(job, mode(file.clone()), None).await;
    let again = record.failure.clone();
    // If the traced run could not write its whole trace, it printed a note. Copy that note, because
    // only the first run's output is shown.
    let lost = output
        .text()
        .lines()
        .find_map(|line| line.strip_prefix(trace::INCOMPLETE_TRACE_PREFIX).map(str::to_owned));
    outcome.notes.extend(lost.map(|why| {
        format!("the trace is incomplete, because its last events could not be written: {why}")
    }));
    if let Some(again) = again.as_ref().filter(|again| ran_out_of_cpu_time_before(again, failure)) {
        outcome.notes.push(format!(
            "the trace ends at {:.3} s, because recording it exceeded the CPU time limit",
            again.seconds
        ));
    } else if let Some(difference) = describe_difference(failure, again.as_ref()) {
        // A panic is a bug whether or not it repeats. It may not if another thread is involved.
        if failure.kind == FailureKind::Panic {
            fs::remove_file(file).ok();
            return;
        }
        if again.as_ref().is_some_and(|again| again.kind == FailureKind::Panic) {
            (outcome.record, outcome.trace) = (record, Some(file));
            return;
        }
        // A difference is a fault of the framework, unless the traced run has reached a limit.
        outcome.fault = !again.as_ref().is_some_and(is_cut_short);
        outcome.notes.push(format!(
            "NOT DETERMINISTIC: when the run was repeated with the same seed, {difference}"
        ));
        outcome
            .notes
            .extend(outcome.fault.then(|| determinism::NONDETERMINISM_CAUSES_NOTE.to_owned()));
    } else if let (Some(failure), Some(again)) = (&mut outcome.record.failure, again) {
        // Use the source locations from the traced run, which records more of them.
        failure.places = again.places;
        outcome.record.tasks = record.tasks;
    }
    // If there is a page with the clients' history, also write the diagram that it links to.
    if let Some(Err(lost)) = view::write_diagram_if_history_page_exists(&file) {
        outcome.notes.push(lost.to_string());
    }
    outcome.trace = file.exists().then_some(file);
}

/// Finds where the tasks waited when one of the test's checks failed, for example because a call
/// had not returned in time. The failed run cannot tell, because failing drops its servers. So the
/// run is repeated, and stopped at the last tick of the clock before the failure.
pub(crate) async fn locate_tasks_before_failure(
    session: &JobContext,
    job: &Job,
    outcome: &mut JobOutcome,
) {
    /// The resolution of the virtual clock is a millisecond, and deadlines are rounded up.
    const SECONDS_BEFORE_FAILURE: f64 = 0.0015;
    let record = &mut outcome.record;
    let Some(failure) = record.failure.as_ref().filter(|it| it.kind == FailureKind::Check) else {
        return;
    };
    let seconds = failure.seconds - SECONDS_BEFORE_FAILURE;
    if record.clock == Clock::Virtual
        && record.broken_rule.is_none()
        && !outcome.fault
        && seconds > 0.0
    {
        record.tasks = session.run_until(job, seconds).await.record.tasks;
    }
}

/// Returns whether the run was stopped for taking too long.
pub(crate) fn is_hang(failure: &Failure) -> bool {
    failure.kind.is_detected_by_watchdog()
}

/// Returns whether the run was stopped for taking too long, or its process has died. The point at
/// which that happens may depend on the machine, and no event in a trace explains it.
pub(crate) fn is_cut_short(failure: &Failure) -> bool {
    is_hang(failure) || failure.kind == FailureKind::Died
}

/// Returns whether the traced run was stopped before it could reach the first run's failure.
/// Recording a trace costs CPU time, so this is no evidence of nondeterminism.
fn ran_out_of_cpu_time_before(traced: &Failure, first: &Failure) -> bool {
    traced.kind == FailureKind::Slow && traced.seconds <= first.seconds
}

/// Describes how the repeated run (`second`, which is `None` if it passed) differs from the first
/// failure. Returns `None` if both failed in the same way.
fn describe_difference(first: &Failure, second: Option<&Failure>) -> Option<String> {
    let Some(second) = second else { return Some("it passed".to_owned()) };
    let place = |failure: &Failure| (failure.file.clone(), failure.line, failure.seconds.to_bits());
    let same = first.kind == second.kind
        && first.message == second.message
        && place(first) == place(second);
    (!same).then(|| {
        let place = format!("{}:{}", second.file, second.line);
        format!(
            "it failed differently: {:?} at {place} after {:.3} s: {}",
            second.kind, second.seconds, second.message
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(kind: FailureKind, message: &str) -> Failure {
        let (file, step, message) = (String::new(), String::new(), message.to_owned());
        Failure {
            kind,
            message,
            file,
            line: 1,
            step,
            seconds: 1.5,
            servers: Vec::new(),
            places: Vec::new(),
        }
    }

    #[test]
    fn a_repeated_run_must_fail_in_the_same_way() {
        let first = failure(FailureKind::Check, "no leader");
        assert_eq!(describe_difference(&first, Some(&first.clone())), None);
        assert_eq!(describe_difference(&first, None).as_deref(), Some("it passed"));
        assert!(
            describe_difference(&first, Some(&failure(FailureKind::Check, "two leaders")))
                .is_some()
        );
        assert!(
            describe_difference(&first, Some(&failure(FailureKind::Panic, "no leader"))).is_some()
        );
        let later = Failure { seconds: 1.501, ..first.clone() };
        assert!(describe_difference(&first, Some(&later)).is_some());
    }

    #[test]
    fn only_a_slow_run_that_stops_before_the_failure_is_blamed_on_recording() {
        let first = failure(FailureKind::TimeLimit, "test took longer than 120 seconds");
        let is_blamed = |kind, seconds| {
            ran_out_of_cpu_time_before(&Failure { seconds, ..failure(kind, "") }, &first)
        };
        assert!(is_blamed(FailureKind::Slow, first.seconds - 1.0));
        assert!(!is_blamed(FailureKind::Slow, first.seconds + 1.0), "it ran past the failure");
        assert!(!is_blamed(FailureKind::Check, first.seconds - 1.0), "it failed another check");
    }
}
