//! The result of a diagnosis, and the choice of which diagnosis fits a failure.

use std::fmt;

use protocol::Failure;
use trace::{EventKind, Trace, format_micros_as_seconds, gid_of, invariants::suspect};

use crate::{
    HistorySubject, Line, Moment,
    calls::Call,
    evidence::{Evidence, Findings, server_name},
    wrong_read::{self, ReadFault},
};

/// The maximum number of lines of evidence.
const EVIDENCE_LINES_MAX: usize = 11;

/// What a trace shows about the failure of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// What went wrong, in one sentence.
    pub summary: String,
    /// The events that prove the summary, in time order.
    pub evidence: Vec<Line>,
    /// The cause and the rule that it breaks, if the evidence shows them.
    pub cause: Option<String>,
    /// The servers that a hanging call waits for. It is empty for other failures.
    pub blocked: Vec<String>,
    /// The key whose history shows the failure in more detail.
    pub subject: Option<HistorySubject>,
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}:", self.summary)?;
        for line in &self.evidence {
            writeln!(f, "{:>11}  {}", format_micros_as_seconds(line.micros), line.text)?;
        }
        writeln!(f, "cause: {}", self.cause.as_deref().unwrap_or(Self::UNKNOWN_CAUSE_TEXT))
    }
}

impl Diagnosis {
    /// The text that is printed as the cause if the cause is not known.
    pub const UNKNOWN_CAUSE_TEXT: &str = "not known; the events above do not prove one";

    pub(super) fn new(summary: String, findings: Findings, cause: Option<String>) -> Self {
        let Findings { mut lines, blocked } = findings;
        lines.sort_by_key(|line| (line.event, line.micros));
        lines.dedup();
        // If there are too many lines, drop some from the middle. The first line shows the client's
        // call, and the last lines are closest to the fault.
        if lines.len() > EVIDENCE_LINES_MAX {
            lines.drain(1..=lines.len() - EVIDENCE_LINES_MAX);
        }
        Diagnosis { summary, evidence: lines, cause, blocked, subject: None }
    }

    /// Sets the subject of the diagnosis to the call's key, if the call has a key.
    pub(super) fn with_subject_from_call(self, call: &Call<'_>) -> Self {
        Diagnosis {
            subject: (!call.key.is_empty()).then(|| HistorySubject::Key(call.key.into())),
            ..self
        }
    }
}

/// Diagnoses the failure of a run. Returns `None` unless it is a wrong read, a call that hangs, or
/// storage that has grown too large. A test that states the cause itself needs no diagnosis.
pub fn diagnose(trace: &Trace) -> Option<Diagnosis> {
    let (event, why, file) =
        trace.events.iter().enumerate().find_map(|(at, event)| match event.kind() {
            EventKind::Fails { why, file, .. } => Some((at, why, file)),
            _ => None,
        })?;
    if why.lines().any(|line| line.starts_with(Failure::CAUSE_PREFIX)) {
        return None;
    }
    let is_versioned = crate::has_versioned_puts(trace);
    let end = Moment { event, micros: trace.events[event].micros() };
    let evidence = Evidence::new(trace, end);
    let headline = why.lines().next().unwrap_or_default();
    let says = |parts: &[&str]| parts.iter().any(|part| headline.contains(part));
    let is_stuck = says(&["test took longer than", "no event is left"]);
    // Without configurations, the trace does not show what the groups are supposed to do.
    if !is_versioned
        && !evidence.has_shards()
        && trace.servers().iter().any(|server| gid_of(server).is_some())
    {
        return None;
    }
    // A failure located outside `tests/` is a panic in the solution, which needs no diagnosis.
    if evidence.calls.is_empty() || !(is_stuck || file.is_empty() || file.starts_with("tests/")) {
        return None;
    }
    if says(&["logs were not trimmed", "but maxraftstate"]) {
        return evidence.diagnose_untrimmed_log();
    }
    if says(&["snapshot too large"]) && !says(&["should not be used"]) {
        return evidence.diagnose_growing_snapshot();
    }
    if says(&["are too big"]) {
        return evidence.diagnose_undeleted_shards();
    }
    let mut diagnosis = if is_versioned {
        evidence.diagnose_versioned(headline)?
    } else {
        evidence.diagnose_reads_and_waits(headline, is_stuck, !file.is_empty())?
    };
    // The causes that a diagnosis gives assume a correct Raft, so omit the cause if the failure
    // also reports an earlier Raft violation.
    diagnosis
        .cause
        .take_if(|_| why.lines().any(|line| line.starts_with(Failure::EARLIER_WARNING_PREFIX)));
    Some(diagnosis)
}

impl Evidence<'_> {
    /// Diagnoses a wrong read or a hang of Spring 2022. `is_stuck` says that the run has reached its
    /// time limit, and `is_check` that one of the test's checks has failed.
    fn diagnose_reads_and_waits(
        &self,
        headline: &str,
        is_stuck: bool,
        is_check: bool,
    ) -> Option<Diagnosis> {
        if headline.contains("in minority completed") {
            return self.diagnose_answer_from_minority(if headline.contains("Get") {
                "Get"
            } else {
                "Put"
            });
        }
        let misfit = suspect::find_non_linearizable_answer(self.trace).map(|found| found.event);
        let reads = self.calls.iter().filter(|call| {
            let is_checked =
                |at: Moment| misfit.map_or(at.micros == self.end.micros, |bad| bad == at.event);
            call.op == "Get" && call.answer.as_ref().is_some_and(|answer| is_checked(answer.at))
        });
        let reads: Vec<&Call<'_>> = reads.collect();
        let wrong_read =
            reads.iter().rev().find_map(|read| self.diagnose_wrong_read(read)).or_else(|| {
                let read = reads.last().filter(|_| headline.contains("Get("))?;
                Some(self.diagnose_read_after_uncommitted_write(read)?.with_subject_from_call(read))
            });
        match wrong_read {
            None if !is_stuck && self.ends_with_reply_to_administrator() => None,
            None if is_stuck || (reads.is_empty() && is_check) => self.diagnose_hang(),
            found => found,
        }
    }

    /// Diagnoses a Get that returned a wrong value. Returns `None` if the clients' calls do not
    /// prove what is wrong with the value.
    fn diagnose_wrong_read(&self, read: &Call<'_>) -> Option<Diagnosis> {
        let diagnosis = match wrong_read::find_read_fault(&self.calls, read)? {
            ReadFault::Lost { write, base } => self.diagnose_lost_write(write, base, read),
            ReadFault::Doubled(write) => self.diagnose_duplicate_write(write, read),
            ReadFault::Foreign(write) => {
                let mut findings = Findings::default();
                self.describe_call(read, &mut findings);
                let cause = self.diagnose_unconfirmed_read(read, &mut findings);
                let summary = format!(
                    "{} returned text that only {} wrote",
                    read.format_operation(),
                    write.format_operation()
                );
                Diagnosis::new(summary, findings, cause)
            }
        };
        Some(diagnosis.with_subject_from_call(read))
    }

    /// Diagnoses the latest completed call of the operation `op`, which should not have completed
    /// because its client could reach only a minority of the servers.
    fn diagnose_answer_from_minority(&self, op: &str) -> Option<Diagnosis> {
        let call = self.calls.iter().rfind(|call| call.op == op && call.answer.is_some())?;
        let server = call.answering_server().map_or("no server".to_owned(), server_name);
        let mut findings = Findings::default();
        self.describe_call(call, &mut findings);
        let cause = if call.is_write() {
            self.diagnose_uncommitted_write(call, &mut findings)
        } else {
            self.diagnose_unconfirmed_read(call, &mut findings)
        };
        let summary = format!("{} returned after a reply from {server}", call.format_operation());
        Some(Diagnosis::new(summary, findings, cause).with_subject_from_call(call))
    }
}
