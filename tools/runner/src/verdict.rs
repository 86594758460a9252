//! Decides whether a run passed, by checking what it reported against how its process exited.

use std::{io, os::unix::process::ExitStatusExt, process::ExitStatus, time::Duration};

use run_protocol::{
    Failure, FailureKind, JsonLine, RunMessage, RunRecord, RunSpec, Section, SuddenEnd,
};

use crate::{
    machine::{self, KILLED_FOR_MEMORY, MEMORY_BYTES_MIN},
    sudden_end,
    words::title_line,
};

/// Longest line a run may send. Without a limit, a broken run could fill our memory.
const LINE_BYTES_MAX: usize = 16 << 20;

/// How the process of a run ended.
pub(crate) enum ProcessExit {
    /// It exited by itself, or was killed by a signal from another process.
    Ended(io::Result<ExitStatus>),
    /// The kernel's OOM killer killed the process. The value is the highest memory use, in bytes,
    /// of any run so far.
    OutOfMemory(u64),
    /// We killed it, because it did not exit in time.
    Killed,
}

impl ProcessExit {
    /// Returns whether another process or the kernel killed it with SIGKILL.
    pub(crate) fn is_sigkill(&self) -> bool {
        matches!(self, ProcessExit::Ended(Ok(status)) if status.signal() == Some(9))
    }
}

/// The messages that a run has sent so far.
#[derive(Default)]
pub(crate) struct ReceivedMessages {
    /// The bytes of the current line, whose line break has not arrived yet.
    line: Vec<u8>,
    begun: Option<String>,
    sections: Vec<Section>,
    record: Option<RunRecord>,
    /// Whether a result arrived with the wrong secret, test or seed.
    forged: bool,
    /// The number of heartbeats received from the watchdog thread, which enforces the time limit
    /// inside the run's process.
    heartbeats: u32,
    has_stalled: bool,
    blocking_call: Option<String>,
    has_reached_memory_limit: bool,
    sudden_end: Option<SuddenEnd>,
}

impl ReceivedMessages {
    /// Whether the result has arrived.
    pub(crate) fn has_result(&self) -> bool {
        self.record.is_some()
    }

    /// Returns whether the code under test may have started. A run sends its first heartbeat before
    /// that, and the code cannot take a message back.
    fn has_code_started(&self) -> bool {
        self.heartbeats > 0 || self.has_result()
    }

    /// Returns whether the suite has exited because it has no test of the requested name.
    pub(crate) fn is_test_unknown(&self, exit: &ProcessExit) -> bool {
        let code = Some(xtask::exit::NOTHING_MATCHED.into());
        !self.has_code_started() && matches!(exit, ProcessExit::Ended(Ok(it)) if it.code() == code)
    }

    /// Returns the number of heartbeats from the run's watchdog. They can be forged, because
    /// the code under test can write to any open file.
    pub(crate) fn heartbeat_count(&self) -> u32 {
        self.heartbeats
    }

    /// Returns whether the run has seemed to be in an endless loop.
    pub(crate) fn has_stalled(&self) -> bool {
        self.has_stalled
    }

    /// Returns the note on a blocking call, if one has arrived since this was last called.
    pub(crate) fn take_blocking_call(&mut self) -> Option<String> {
        self.blocking_call.take()
    }

    /// Consumes bytes from the socket. Returns the messages about the start or end of a section
    /// that have now arrived completely.
    pub(crate) fn receive(&mut self, bytes: &[u8], spec: &RunSpec) -> Vec<RunMessage> {
        let mut messages = Vec::new();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend_from_slice(piece);
            if piece.ends_with(b"\n") {
                // Ignore malformed lines, because the code under test can write to any open file.
                let message = RunMessage::from_line(&self.line).ok();
                messages.extend(message.and_then(|message| self.record_message(message, spec)));
            }
            if piece.ends_with(b"\n") || self.line.len() > LINE_BYTES_MAX {
                self.line.clear();
            }
        }
        messages
    }

    /// Records a message. Returns it if it marks the start or end of a section.
    fn record_message(&mut self, message: RunMessage, spec: &RunSpec) -> Option<RunMessage> {
        match &message {
            RunMessage::Begin(title) => self.begun = Some(title.clone()),
            RunMessage::Passed(section) => self.sections.push(section.clone()),
            RunMessage::Alive => self.heartbeats += 1,
            RunMessage::Done(record) => self.store_result_if_authentic(record, spec),
            // Only the code under test would send the other messages in a graded run.
            _ if spec.is_graded => {}
            RunMessage::Stalled => self.has_stalled = true,
            RunMessage::BlockingCall(note) => self.blocking_call = Some(note.clone()),
            RunMessage::MemoryLimitReached => self.has_reached_memory_limit = true,
            RunMessage::Ending(end) => self.sudden_end = Some(end.clone()),
        }
        matches!(message, RunMessage::Begin(_) | RunMessage::Passed(_)).then_some(message)
    }

    /// Stores the first result whose secret, test and seed match `spec`. A result that does not
    /// match is noted as forged.
    fn store_result_if_authentic(&mut self, record: &RunRecord, spec: &RunSpec) {
        let ours =
            record.nonce == spec.nonce && record.test == spec.test && record.seed == spec.seed;
        if !ours {
            self.forged = true;
        } else if self.record.is_none() {
            self.record = Some(record.clone());
        }
    }

    /// Builds the record of a failure that the parent process detected, such as a crash.
    fn into_failure_record(
        self,
        kind: FailureKind,
        message: String,
        spec: &RunSpec,
        wall: Duration,
    ) -> RunRecord {
        // Avoid `sum`, which returns -0 for an empty list.
        let seconds = self.sections.iter().fold(0.0, |sum, section| sum + section.seconds);
        let SuddenEnd { seconds, places } =
            self.sudden_end.unwrap_or(SuddenEnd { seconds, places: Vec::new() });
        let running =
            self.begun.filter(|title| self.sections.last().is_none_or(|last| last.title != *title));
        let message = if self.forged { message + "; it sent a forged result" } else { message };
        let step =
            running.map(|title| title_line(&title).trim_end().to_owned()).unwrap_or_default();
        let failure = Failure { step, places, ..Failure::new(kind, message, seconds) };
        RunRecord {
            failure: Some(failure),
            sections: self.sections,
            seconds,
            wall_seconds: wall.as_secs_f64(),
            ..RunRecord::empty(spec)
        }
    }
}

/// Returns the final result of a run. A lack of resources is blamed on the machine, not the code.
pub(crate) fn final_run_record(
    spec: &RunSpec,
    inbox: ReceivedMessages,
    exit: &ProcessExit,
    printed: &str,
    wall: Duration,
) -> RunRecord {
    if !inbox.has_code_started() {
        let message = describe_failure_before_start(exit, printed, wall);
        return inbox.into_failure_record(FailureKind::Machine, message, spec, wall);
    }
    let mut record = verified_record(spec, inbox, exit, wall);
    if let Some(failure) = &mut record.failure {
        // The Rust runtime aborts after it has printed a stack overflow or a failed allocation. The
        // code under test could print the same text, so use it only to explain a reported abort.
        if failure.kind == FailureKind::Died
            && let Some(error) = sudden_end::describe_runtime_error(printed)
        {
            failure.message = failure.message.replace(Failure::ABORT_TEXT, &error);
        }
        let before_test_started = failure.kind == FailureKind::Machine;
        let text = format!("{}\n{printed}", failure.message);
        if let Some(lack) = machine::describe_shortage_in_output(&text, before_test_started) {
            failure.message =
                if before_test_started { lack } else { format!("{lack}\n{}", failure.message) };
            failure.kind = FailureKind::Machine;
        } else if before_test_started {
            // No resource was lacking, so the fault must be the test framework's.
            failure.kind = FailureKind::Harness;
        }
    }
    record
}

/// Describes a run that ended before the code under test started. Everything that it has `printed`
/// comes from the sandbox, the loader or the test framework.
fn describe_failure_before_start(exit: &ProcessExit, printed: &str, wall: Duration) -> String {
    let (_, how) = failure_without_result(exit, wall);
    machine::describe_shortage_in_output(&format!("{how}\n{printed}"), true).unwrap_or_else(|| {
        let cause = printed.lines().rfind(|line| !line.trim().is_empty()).unwrap_or(&how);
        format!("the run ended before the code under test started: {cause}")
    })
}

/// Checks a run's record against its exit status. Neither proves success alone, so a run passes
/// only if it reported success and its process then exited cleanly.
fn verified_record(
    spec: &RunSpec,
    mut inbox: ReceivedMessages,
    exit: &ProcessExit,
    wall: Duration,
) -> RunRecord {
    let Some(record) = inbox.record.take() else {
        let (kind, message) = match exit {
            _ if inbox.has_reached_memory_limit => {
                (FailureKind::Died, sudden_end::describe_memory_limit())
            }
            ProcessExit::Ended(Ok(status)) => {
                (FailureKind::Died, sudden_end::describe_status(*status))
            }
            _ => failure_without_result(exit, wall),
        };
        return inbox.into_failure_record(kind, message, spec, wall);
    };
    let problem = match exit {
        ProcessExit::Ended(Ok(status)) if status.success() => None,
        ProcessExit::Ended(Ok(status)) if sudden_end::is_abort(*status) => {
            Some((FailureKind::Died, format!("its process failed: {}", Failure::ABORT_TEXT)))
        }
        ProcessExit::Ended(Ok(status)) => {
            Some((FailureKind::Died, format!("its process ended with {status}")))
        }
        ProcessExit::Ended(Err(error)) => {
            Some((FailureKind::Harness, format!("its exit status could not be read: {error}")))
        }
        ProcessExit::OutOfMemory(held) => Some(classify_oom_kill(*held)),
        ProcessExit::Killed => {
            Some((FailureKind::Hang, "its process did not end and was killed".to_owned()))
        }
    };
    match problem {
        Some((kind, problem)) if record.failure.is_none() => inbox.into_failure_record(
            kind,
            format!("the test passed, but afterwards {problem}"),
            spec,
            wall,
        ),
        _ => record,
    }
}

/// Classifies a run that ended without reporting a result.
fn failure_without_result(exit: &ProcessExit, wall: Duration) -> (FailureKind, String) {
    match exit {
        ProcessExit::Ended(Ok(status)) => (
            FailureKind::Died,
            format!("the process ended with {status} without reporting a result"),
        ),
        ProcessExit::Ended(Err(error)) => (
            FailureKind::Harness,
            format!("the exit status of the process could not be read: {error}"),
        ),
        ProcessExit::OutOfMemory(held) => classify_oom_kill(*held),
        ProcessExit::Killed => (
            FailureKind::Hang,
            format!("no result after {:.1} s of wall time, process killed", wall.as_secs_f64()),
        ),
    }
}

/// Classifies an OOM kill, given the peak memory use `held` in bytes. The run is at fault if it
/// used at least `MEMORY_BYTES_MIN`. Otherwise the machine has too little memory.
fn classify_oom_kill(held: u64) -> (FailureKind, String) {
    let kind = if held < MEMORY_BYTES_MIN { FailureKind::Machine } else { FailureKind::Died };
    (kind, format!("{KILLED_FOR_MEMORY}; the process was using up to {} MB", held >> 20))
}

/// Returns the record of a run that could not be started.
pub(crate) fn start_failure_record(spec: &RunSpec, error: &io::Error) -> RunRecord {
    let (kind, message) = match machine::describe_resource_shortage(error) {
        Some(lack) => (FailureKind::Machine, format!("the run could not be started; {lack}")),
        None => (FailureKind::Harness, format!("the run could not be started: {error}")),
    };
    ReceivedMessages::default().into_failure_record(kind, message, spec, Duration::ZERO)
}

#[cfg(test)]
mod tests {
    use super::*;
    use run_protocol::{Clock, FaultSelection, TraceMode};

    /// The wall time of every run in these tests.
    const WALL_TIME: Duration = Duration::from_secs(1);

    fn spec() -> RunSpec {
        RunSpec {
            nonce: "secret".into(),
            part: "2A".into(),
            test: "TestX".into(),
            seed: 7,
            clock: Clock::Virtual,
            trace: TraceMode::Off,
            wall_limit_seconds: 1.0,
            seconds_max: None,
            play: FaultSelection::Chance,
            strict: false,
            is_graded: false,
            has_blocking_note: false,
        }
    }

    /// Returns the `ProcessExit` of a process that ended with this raw wait status.
    fn exit_with_raw_status(raw: i32) -> ProcessExit {
        ProcessExit::Ended(Ok(ExitStatus::from_raw(raw)))
    }

    /// Judges a run that started, sent `messages` and ended with `exit`. Returns the kind of its
    /// failure, or `None` if it passed.
    fn failure_kind_of_run(messages: &[RunMessage], exit: &ProcessExit) -> Option<FailureKind> {
        let (spec, mut inbox) = (spec(), ReceivedMessages::default());
        for message in [RunMessage::Alive].iter().chain(messages) {
            inbox.receive(&message.to_line(), &spec);
        }
        final_run_record(&spec, inbox, exit, "", WALL_TIME).failure.map(|failure| failure.kind)
    }

    /// Returns the message that reports a passed run, after `change` has modified its record.
    fn result_message(change: impl FnOnce(&mut RunRecord)) -> RunMessage {
        let mut record = RunRecord::empty(&spec());
        change(&mut record);
        RunMessage::Done(Box::new(record))
    }

    #[test]
    fn a_run_passes_only_if_it_reports_success_and_exits_cleanly() {
        assert_eq!(failure_kind_of_run(&[result_message(|_| ())], &exit_with_raw_status(0)), None);
        assert_eq!(failure_kind_of_run(&[], &exit_with_raw_status(0)), Some(FailureKind::Died));
        assert_eq!(
            failure_kind_of_run(&[result_message(|_| ())], &exit_with_raw_status(6)),
            Some(FailureKind::Died)
        );
        assert_eq!(
            failure_kind_of_run(&[result_message(|_| ())], &ProcessExit::Killed),
            Some(FailureKind::Hang)
        );
        assert_eq!(failure_kind_of_run(&[], &ProcessExit::Killed), Some(FailureKind::Hang));
    }

    /// The code under test can imitate the sandbox's message and exit status, but only after the
    /// first heartbeat.
    #[test]
    fn only_a_run_that_ends_before_its_first_heartbeat_is_blamed_on_the_machine() {
        let printed = "lab: the sandbox could not be set up: Permission denied (os error 13)";
        for exit in [exit_with_raw_status(126 << 8), exit_with_raw_status(9), ProcessExit::Killed] {
            let judge = |inbox| {
                let record = final_run_record(&spec(), inbox, &exit, printed, WALL_TIME);
                record.failure.expect("there is no result")
            };
            let early = judge(ReceivedMessages::default());
            assert_eq!(early.kind, FailureKind::Machine);
            assert!(early.message.ends_with(printed), "{}", early.message);
            let mut started = ReceivedMessages::default();
            started.receive(&RunMessage::Alive.to_line(), &spec());
            let late = judge(started);
            assert!(!late.kind.is_framework_or_machine_fault(), "{late:?}");
        }
    }

    #[test]
    fn the_code_under_test_cannot_claim_that_its_test_is_unknown() {
        let (exit, mut inbox) = (exit_with_raw_status(4 << 8), ReceivedMessages::default());
        assert!(inbox.is_test_unknown(&exit));
        assert!(!inbox.is_test_unknown(&exit_with_raw_status(126 << 8)));
        inbox.receive(&RunMessage::Alive.to_line(), &spec());
        assert!(!inbox.is_test_unknown(&exit));
    }

    #[test]
    fn a_run_that_used_little_memory_is_not_blamed_for_an_oom_kill() {
        assert_eq!(
            failure_kind_of_run(&[], &ProcessExit::OutOfMemory(MEMORY_BYTES_MIN / 4)),
            Some(FailureKind::Machine)
        );
        assert_eq!(
            failure_kind_of_run(&[], &ProcessExit::OutOfMemory(MEMORY_BYTES_MIN * 4)),
            Some(FailureKind::Died)
        );
    }

    #[test]
    fn a_record_with_the_wrong_secret_test_or_seed_is_rejected() {
        for forgery in [
            result_message(|record| record.nonce = "guess".into()),
            result_message(|record| record.test = "TestY".into()),
            result_message(|record| record.seed = 8),
        ] {
            assert_eq!(
                failure_kind_of_run(&[forgery], &exit_with_raw_status(0)),
                Some(FailureKind::Died)
            );
        }
    }

    #[test]
    fn a_reported_failure_is_kept_whatever_the_exit_status() {
        let failure =
            start_failure_record(&spec(), &io::Error::other("x")).failure.map(|mut failure| {
                failure.kind = FailureKind::Check;
                failure
            });
        for exit in [
            exit_with_raw_status(0),
            exit_with_raw_status(256),
            exit_with_raw_status(9),
            ProcessExit::Killed,
        ] {
            let failed = result_message(|record| record.failure.clone_from(&failure));
            assert_eq!(failure_kind_of_run(&[failed], &exit), Some(FailureKind::Check));
        }
    }

    /// The code under test can send any message that has no secret.
    #[test]
    fn a_graded_run_cannot_add_to_the_report_of_its_end() {
        let failure_of = |is_graded| {
            let (spec, mut inbox) = (RunSpec { is_graded, ..spec() }, ReceivedMessages::default());
            let end = SuddenEnd { seconds: 2.0, places: vec!["a line".into()] };
            for sent in [RunMessage::Alive, RunMessage::MemoryLimitReached, RunMessage::Ending(end)]
            {
                inbox.receive(&sent.to_line(), &spec);
            }
            let record = final_run_record(&spec, inbox, &exit_with_raw_status(6), "", WALL_TIME);
            let failure = record.failure.expect("there is no result");
            (failure.message.contains("memory"), failure.places.len())
        };
        assert_eq!([failure_of(false), failure_of(true)], [(true, 1), (false, 0)]);
    }

    #[test]
    fn split_lines_are_joined_and_malformed_lines_are_ignored() {
        let (spec, mut inbox) = (spec(), ReceivedMessages::default());
        let begin = RunMessage::Begin("Test: x".into()).to_line();
        let (first, second) = begin.split_at(5);
        assert!(inbox.receive(&RunMessage::Alive.to_line(), &spec).is_empty());
        assert!(inbox.receive(b"rubbish\n", &spec).is_empty());
        assert!(inbox.receive(first, &spec).is_empty());
        assert_eq!(inbox.receive(second, &spec).len(), 1);
        let record = final_run_record(&spec, inbox, &exit_with_raw_status(6), "", WALL_TIME);
        assert_eq!(record.failure.map(|failure| failure.step).as_deref(), Some("Test: x ..."));
    }

    #[test]
    fn a_printed_stack_overflow_explains_only_an_abort() {
        let message_of = |sent: &[RunMessage], raw_status| {
            let (spec, mut inbox) = (spec(), ReceivedMessages::default());
            for message in [RunMessage::Alive].iter().chain(sent) {
                inbox.receive(&message.to_line(), &spec);
            }
            let printed = "thread 'test' (7) has overflowed its stack\n";
            let exit = exit_with_raw_status(raw_status);
            let record = final_run_record(&spec, inbox, &exit, printed, WALL_TIME);
            record.failure.expect("it has failed").message
        };
        assert!(message_of(&[], 6).starts_with("stack overflow"));
        for (raw_status, expected) in [(0, "exit(0)"), (134 << 8, "exit(134)"), (9, "SIGKILL")] {
            let message = message_of(&[], raw_status);
            assert!(message.contains(expected), "{message}");
        }
        assert!(message_of(&[result_message(|_| ())], 6).contains("stack overflow"));
        let forged = message_of(&[result_message(|record| record.seed = 8)], 6);
        assert!(forged.starts_with("stack overflow") && forged.ends_with("a forged result"));
        // In an isolated run or a search, the run reports the end of another process.
        for (how, is_overflow) in [(Failure::ABORT_TEXT, true), ("it exited", false)] {
            let reported = format!("a server is gone: {how}\nthe schedule");
            let failure = Failure::new(FailureKind::Died, reported, 0.0);
            let message = message_of(&[result_message(|it| it.failure = Some(failure))], 0);
            assert_eq!(message.contains("stack overflow"), is_overflow, "{message}");
            assert!(message.ends_with("\nthe schedule"), "{message}");
        }
    }
}
