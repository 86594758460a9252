//! Lets a test say what kind of failure it has observed, for the diagnosis of its trace.

use std::{fmt::Display, panic::Location};

use run_protocol::{Failure, FailureKind, Symptom};

use super::Sim;

/// What the test has said about its failure.
#[derive(Clone, Copy)]
pub(super) struct DeclaredSymptom {
    symptom: Symptom,
    /// The ID of the cause that a directed test has stated.
    cause: Option<&'static str>,
}

impl Sim {
    /// Like [`Sim::fail`], and records the symptom in the trace.
    #[track_caller]
    pub fn fail_with_symptom(&self, symptom: Symptom, message: impl Display) -> ! {
        self.fail_with_symptom_at(symptom, message, Location::caller())
    }

    /// Like [`Sim::fail_with_symptom`], for a helper that passes on its caller's location.
    pub fn fail_with_symptom_at(
        &self,
        symptom: Symptom,
        message: impl Display,
        at: &Location<'_>,
    ) -> ! {
        self.declare_symptom(DeclaredSymptom { symptom, cause: None });
        self.fail_at(FailureKind::Check, message, at)
    }

    /// Like [`Sim::check`], and records the symptom in the trace if the check fails.
    #[track_caller]
    pub fn check_with_symptom(&self, symptom: Symptom, holds: bool, message: impl Display) {
        if !holds {
            self.fail_with_symptom(symptom, message);
        }
    }

    /// Fails a directed test whose steps prove the cause, which has the stable ID `id`. The report
    /// shows `cause` instead of a diagnosis of the trace.
    #[track_caller]
    pub fn fail_with_stated_cause(
        &self,
        message: impl Display,
        id: &'static str,
        cause: &str,
    ) -> ! {
        self.declare_symptom(DeclaredSymptom { symptom: Symptom::Explained, cause: Some(id) });
        self.fail(format!("{message}\n{}{cause}", Failure::CAUSE_PREFIX))
    }

    /// Stores the symptom, unless a violated invariant is about to take the failure's place.
    fn declare_symptom(&self, declared: DeclaredSymptom) {
        if !self.checks().has_violation() {
            self.shared.notes.lock().symptom = Some(declared);
        }
    }

    /// Writes the run's failure to the trace. `why` is its message.
    pub(super) fn trace_failure(
        &self,
        kind: FailureKind,
        declared: Option<DeclaredSymptom>,
        why: &str,
        (file, line): (&str, u32),
    ) {
        // A panic on another thread may have overtaken the failure that the test has declared.
        let declared = declared.filter(|_| kind != FailureKind::Panic);
        let symptom = declared.map_or(Symptom::from_failure_kind(kind), |it| it.symptom).name();
        let cause = declared.and_then(|it| it.cause);
        let after_warning = self.checks().warning().is_some();
        let accusation = self.checks().accusation();
        // A panic is reported by the task that has panicked.
        let panicked = labrpc::tasks::current().filter(|_| kind == FailureKind::Panic);
        let suspect = accusation.map(|it| it.server.as_str()).or(panicked.as_deref());
        let accused_at = accusation.map(|it| it.at.as_micros() as u64);
        let accusation = accusation.map(|it| it.message.as_str());
        tracing::trace!(
            target: "tests", topic = "TEST", why, file, line, symptom, cause, after_warning,
            suspect, accusation, accused_at, "failure"
        );
    }
}
