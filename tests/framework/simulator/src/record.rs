//! Sends a run's final record.

use run_protocol::{
    Failure, FailureKind, RunMessage, RunRecord, RunSpec, THREADS_FORBIDDEN_MESSAGE, TraceMode,
};

use crate::{
    blocking, context::Sim, processes, recorder::Recorder, system::dying, wire::RunOutput,
};

/// Sends this run's record, which is its last message. Both the test's thread and the watchdog
/// thread may call this. The first caller sends the record and the other waits until it is sent,
/// because both exit the process afterwards.
pub(crate) fn report_run_once(sim: &Sim, recorder: Option<&Recorder>) {
    sim.shared.reported.call_once(|| send_run_record(sim, recorder));
    dying::release();
}

fn send_run_record(sim: &Sim, recorder: Option<&Recorder>) {
    sim.note_violation();
    let failure = sim.failure();
    let mut failure = match &sim.shared.scheduler {
        Some(scheduler) => scheduler.finish_run(failure),
        None => failure,
    };
    let has_refused_thread = processes::has_refused_thread();
    if let Some(failure) = failure.as_mut().filter(|_| has_refused_thread) {
        failure.message += &format!(
            "\n{THREADS_FORBIDDEN_MESSAGE} (ISOLATE=1), but the code has tried to; use \
             tokio::spawn to start a task instead"
        );
    }
    // The report of a hang names the call itself.
    if failure.as_ref().is_none_or(|failure| failure.kind != FailureKind::Hang) {
        blocking::report_first_call(sim);
    }
    let spec = &sim.shared.spec;
    sim.trace_event_sources_at_end();
    let (trace_hash, trace_events) = recorder.and_then(Recorder::finish).unzip();
    let record = RunRecord {
        nonce: spec.nonce.clone(),
        part: spec.part.clone(),
        test: spec.test.clone(),
        seed: spec.seed,
        clock: spec.clock,
        warning: sim.checks().warning().filter(|_| failure.is_none()).map(str::to_owned),
        unsaved_state: sim.checks().unsaved_state().map(str::to_owned),
        has_refused_thread,
        unchecked: sim.checks().skipped_checks_note(),
        broken_rule: sim
            .checks()
            .rule_of_first_warning()
            .filter(|_| failure.is_some())
            .map(str::to_owned),
        judgement: sim.judgement(failure.is_some()),
        tasks: sim.shared.stalled_tasks.lock().clone(),
        outcomes: sim
            .followed_schedule()
            .filter(|_| matches!(spec.trace, TraceMode::Picture(_)))
            .map_or_else(Vec::new, |played| played.outcomes_at_end(sim.now())),
        failure,
        sections: sim.sections(),
        seconds: sim.now().as_secs_f64(),
        wall_seconds: sim.wall_seconds(),
        trace_hash,
        trace_events: trace_events.unwrap_or(0),
        sentences: sim.checks().obeyed_rule_counts(),
    };
    sim.run_output().send(&RunMessage::Done(Box::new(record)));
}

/// Creates a failure that has only a kind and a message, without a location, a time or the servers'
/// state.
pub(crate) fn failure_without_location(kind: FailureKind, message: String) -> Failure {
    let (file, step) = (String::new(), String::new());
    Failure {
        kind,
        message,
        file,
        line: 0,
        step,
        seconds: 0.0,
        servers: Vec::new(),
        places: Vec::new(),
    }
}

/// Sends the record of a run that could not start because the machine lacks a resource.
pub(crate) fn report_start_failure(wire: &RunOutput, spec: &RunSpec, why: &str) {
    let failure =
        failure_without_location(FailureKind::Machine, format!("the run could not begin: {why}"));
    let record = RunRecord { failure: Some(failure), ..RunRecord::empty(spec) };
    wire.send(&RunMessage::Done(Box::new(record)));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::{Checks, MessageStorm};

    /// A failure is reported even if it occurs just before the run ends, and the first of several
    /// failures is the one reported. The test uses runs whose body has already succeeded.
    #[test]
    fn a_failure_at_the_end_of_a_run_is_reported() {
        let leaders: fn(&Sim) = |sim| {
            ["0", "1"]
                .iter()
                .for_each(|server| sim.checks().check_get_state_result(server, 7, true));
        };
        let storm: fn(&Sim) = |sim| {
            sim.checks()
                .record_storm(MessageStorm { whose: "9 requests".into(), places: Vec::new() });
        };
        let panic: fn(&Sim) =
            |sim| sim.note_failure(FailureKind::Panic, "late".into(), "raft/src/log.rs", 1);
        let ways = [
            (vec![leaders], "Election Safety"),
            (vec![storm], "a storm of messages: 9 requests"),
            (vec![panic], "late"),
            (vec![leaders, panic], "Election Safety"),
            (vec![panic, leaders], "late"),
        ];
        for (fails, expected) in ways {
            let sim = Sim::new_without_watchdog(1);
            fails.iter().for_each(|fail| fail(&sim));
            report_run_once(&sim, None);
            assert!(
                sim.run_output().has_failed(),
                "{expected}: the run must be reported as failed"
            );
            let failure = sim.failure().expect("it was reported");
            assert!(failure.message.starts_with(expected), "{expected}: {}", failure.message);
        }
        let sim = Sim::new_without_watchdog(1);
        report_run_once(&sim, None);
        assert!(!sim.run_output().has_failed(), "nothing has gone wrong");
    }

    /// `watch_state` and `get_state` both show two leaders, but in a different order.
    #[test]
    fn a_violation_quotes_only_the_warning_of_another_rule() {
        let message = |warn: fn(&Checks)| {
            let (spec, checks) =
                (Sim::new_without_watchdog(1).shared.spec.clone(), Checks::new(false));
            warn(&checks);
            for server in ["1", "0"] {
                checks.check_get_state_result(server, 7, true);
            }
            let sim = Sim::new(spec, None, RunOutput::terminal(), checks, None);
            sim.note_violation();
            sim.failure().expect("there are two leaders").message
        };
        let same = message(|checks| {
            for server in ["0", "1"] {
                checks.check_watch_state_update(server, 7, true);
            }
        });
        assert_eq!(same.matches("Election Safety").count(), 1, "{same}");
        let other = message(|checks| checks.report_warning("RequestVote 2", "two votes".into()));
        assert!(other.ends_with("earlier in this run: two votes"), "{other}");
    }
}
