//! Decides whether something outside a run may have made it fail.
//!
//! The code under test can kill its own process or use up a resource, and the result looks like a
//! fault of the machine. Such a failure therefore stands, but the caller is told of the doubt.

use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

use nix::sys::signal::Signal;
use run_protocol::{Clock, Failure, FailureKind, FaultSelection, RunSpec};

use crate::{
    machine::{MachineResource, refuses_to_overcommit_memory},
    pauses::Pauses,
    verdict::ProcessExit,
};

/// The signals with which people and systems end a process. SIGBUS means that the program's file
/// can no longer be read.
const OUTSIDE_SIGNALS: [Signal; 6] = [
    Signal::SIGKILL,
    Signal::SIGTERM,
    Signal::SIGINT,
    Signal::SIGHUP,
    Signal::SIGQUIT,
    Signal::SIGBUS,
];

/// What the parent process has observed of a failed run, apart from its messages.
pub(crate) struct Circumstances<'a> {
    pub(crate) spec: &'a RunSpec,
    pub(crate) exit: &'a ProcessExit,
    /// The end of the run's standard error.
    pub(crate) printed: &'a str,
    pub(crate) pauses: Pauses,
    /// Whether the kernel has killed any process of the machine for lack of memory meanwhile.
    pub(crate) had_oom_kill: bool,
}

impl Circumstances<'_> {
    /// Returns the fault that replaces the run's failure if we may have kept the run waiting while
    /// its time went on.
    pub(crate) fn fault_of_pause(&self, failure: &Failure) -> Option<Failure> {
        (self.pauses.may_have_blocked_run && self.depends_on_real_time()).then(|| {
            let message = format!(
                "this run depends on real time, but nothing read its output for {:.0} s, for \
                 example after Ctrl-Z\nfix: run the command again",
                self.pauses.total.as_secs_f64()
            );
            Failure::new(FailureKind::Machine, message, failure.seconds)
        })
    }

    /// Describes the kill from outside that may have caused the failure.
    pub(crate) fn describe_kill(&self, failure: &Failure) -> Option<String> {
        if self.has_reached_own_limit() {
            return None;
        }
        let is_seed_enough = !self.depends_on_real_time() && failure.kind != FailureKind::Died;
        if self.had_oom_kill && !is_seed_enough {
            return Some("the machine ran out of memory during the run".to_owned());
        }
        // A test that starts processes of its own can only quote their exit status.
        let is_quoted = |signal: Signal| {
            failure.message.contains(&ExitStatus::from_raw(signal as i32).to_string())
        };
        let mut signals = OUTSIDE_SIGNALS.into_iter();
        let killer = signals.find(|&it| self.signal() == Some(it) || is_quoted(it))?;
        Some(format!("a process of the run was killed by {killer}"))
    }

    /// Describes a cause of the failure for which either the machine or the code may be to blame.
    pub(crate) fn possible_machine_fault(&self, failure: &Failure) -> Option<String> {
        if self.has_reached_own_limit() {
            None
        } else if let Some(kill) = self.describe_kill(failure) {
            Some(kill)
        } else if matches!(self.exit, ProcessExit::Killed) {
            Some("the run's whole process stopped responding".to_owned())
        } else if self.depends_on_real_time() && !self.pauses.total.is_zero() {
            let seconds = self.pauses.total.as_secs_f64();
            Some(format!(
                "the run depends on real time, and a pause of {seconds:.0} s fell into it"
            ))
        } else {
            let lack = MachineResource::from_error_message(&failure.message)
                .or_else(|| MachineResource::from_error_message(self.printed))?;
            // Usually only the run's own limit makes an allocation fail.
            (lack != MachineResource::Memory || refuses_to_overcommit_memory())
                .then(|| format!("the run reported a lack of {}", lack.name()))
        }
    }

    /// Returns the signal that has ended the run's process, if one has.
    fn signal(&self) -> Option<Signal> {
        let ProcessExit::Ended(Ok(status)) = self.exit else { return None };
        status.signal()?.try_into().ok()
    }

    /// Returns whether the run was ended by a signal that only its own limits send.
    fn has_reached_own_limit(&self) -> bool {
        matches!(self.signal(), Some(Signal::SIGXCPU | Signal::SIGXFSZ))
    }

    /// Returns whether the run has time limits that a pause uses up. A search of schedules has such
    /// limits although its clock is virtual.
    fn depends_on_real_time(&self) -> bool {
        self.spec.clock == Clock::Real || matches!(self.spec.play, FaultSelection::Search(_))
    }
}
