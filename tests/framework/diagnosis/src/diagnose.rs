//! The result of a diagnosis, and the choice of which diagnosis fits a failure.

use std::{collections::BTreeSet, fmt};

use run_protocol::Symptom;
use trace::{EventKind, Trace, format_micros_as_seconds, gid_of, invariants::suspect};

use crate::{
    HistorySubject, Line, Moment, TracedFailure,
    calls::Call,
    causes::{self, Cause},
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
    /// The ID of that cause in [`CAUSES`](crate::CAUSES).
    pub cause_id: Option<&'static str>,
    /// The servers and clients that a hanging call waits for. It is empty for other failures.
    pub blocked: Vec<String>,
    /// The key whose history shows the failure in more detail.
    pub subject: Option<HistorySubject>,
    /// If nobody reads a server's apply channel, the file and the line that have last read it, or
    /// else have created it.
    pub last_use_of_channel: Option<(String, u32)>,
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

    /// Returns whether a task that waits for a lock on a [blocked](Self::blocked) server explains
    /// the failure better than this diagnosis, whose suspects do not include a lock.
    pub fn assumes_no_lock(&self) -> bool {
        self.cause_id.is_none_or(|id| id == causes::result_not_delivered("").id)
    }

    /// Returns whether a task of Raft that is never woken could explain the failure.
    pub fn may_be_due_to_raft(&self) -> bool {
        let open = [
            causes::result_not_delivered(""),
            causes::committed_call_retried(0),
            causes::service_blocked(""),
            causes::leader_refuses_requests("", ""),
        ];
        self.cause_id.is_none_or(|id| open.iter().any(|cause| cause.id == id))
    }

    pub(super) fn new(summary: String, findings: Findings, cause: Option<Cause>) -> Self {
        let Findings { mut lines, blocked } = findings;
        lines.sort_by_key(|line| (line.event, line.micros));
        let mut seen = BTreeSet::new();
        lines.retain(|line| seen.insert(line.clone()));
        // If there are too many lines, drop some from the middle. The first line shows the client's
        // call, and the last lines are closest to the fault.
        if lines.len() > EVIDENCE_LINES_MAX {
            lines.drain(1..=lines.len() - EVIDENCE_LINES_MAX);
        }
        let (cause_id, cause) = cause.map(|cause| (cause.id, cause.text)).unzip();
        let (subject, last_use_of_channel) = (None, None);
        Diagnosis {
            summary,
            evidence: lines,
            cause,
            cause_id,
            blocked,
            subject,
            last_use_of_channel,
        }
    }

    /// Sets the subject of the diagnosis to the call's key, if the call has a key.
    pub(super) fn with_subject_from_call(self, call: &Call<'_>) -> Self {
        Diagnosis {
            subject: (!call.key.is_empty()).then(|| HistorySubject::Key(call.key.into())),
            ..self
        }
    }
}

/// Diagnoses the failure of a run. Returns `None` unless it is a wrong result, a call that hangs,
/// storage that has grown too large, or an apply channel that nobody reads. A test that states the
/// cause itself needs no diagnosis.
pub fn diagnose(trace: &Trace) -> Option<Diagnosis> {
    let TracedFailure { symptom, is_after_warning, at, .. } = TracedFailure::find(trace)?;
    if matches!(symptom, Symptom::Explained | Symptom::Panic) {
        return None;
    }
    let (is_versioned, evidence) = (crate::has_versioned_puts(trace), Evidence::new(trace, at));
    // Without configurations, the trace does not show what the groups are supposed to do.
    let lacks_configurations = !is_versioned
        && !evidence.has_shards()
        && trace.servers().iter().any(|server| gid_of(server).is_some());
    if evidence.calls.is_empty() || lacks_configurations {
        return None;
    }
    let diagnosis = match symptom {
        Symptom::LogTooLarge => evidence.diagnose_untrimmed_log(),
        Symptom::SnapshotTooLarge => evidence.diagnose_growing_snapshot(),
        Symptom::ShardsNotDeleted => evidence.diagnose_undeleted_shards(),
        _ if is_versioned => evidence.diagnose_versioned(symptom),
        Symptom::ReadInMinority => evidence.diagnose_answer_from_minority("Get"),
        Symptom::WriteInMinority => evidence.diagnose_answer_from_minority("Put"),
        Symptom::Waiting => {
            evidence.diagnose_last_reads(symptom).or_else(|| evidence.diagnose_hang())
        }
        _ => evidence.diagnose_last_reads(symptom),
    };
    let diagnosis = match diagnosis {
        Some(found) => evidence.blame_unread_channel(&found).unwrap_or(found),
        None => evidence.diagnose_unread_channel(symptom)?,
    };
    // A warning about Raft explains the failure better, so no cause is named after one.
    Some(if is_after_warning {
        Diagnosis { cause: None, cause_id: None, ..diagnosis }
    } else {
        diagnosis
    })
}

impl Evidence<'_> {
    /// Diagnoses a failure that no call explains, such as a server that falls behind, if nobody
    /// reads the apply channel of a running server.
    fn diagnose_unread_channel(&self, symptom: Symptom) -> Option<Diagnosis> {
        if !matches!(symptom, Symptom::Waiting | Symptom::Other) {
            return None;
        }
        self.trace.servers().into_iter().find_map(|server| {
            let summary = format!("{} has stopped applying entries", server_name(&server));
            let findings = Findings { blocked: vec![server], ..Findings::default() };
            self.blame_unread_channel(&Diagnosis::new(summary, findings, None))
        })
    }

    /// Returns a more precise diagnosis if a call waits for a server whose apply channel nobody
    /// reads. Such a server can never answer, whatever else its messages show.
    fn blame_unread_channel(&self, diagnosis: &Diagnosis) -> Option<Diagnosis> {
        let (server, at, index, last_use) = diagnosis.blocked.iter().find_map(|server| {
            let start = self.last_crash_event(server).map_or(0, |(at, _)| at.event);
            (start..self.end.event).find_map(|at| {
                let event = &self.trace.events[at];
                let EventKind::IsUnread { index, file, line } = event.kind() else { return None };
                let last_use = (file.to_owned(), u32::try_from(line).ok()?);
                (event.server() == server).then(|| (server_name(server), at, index, last_use))
            })
        })?;
        let mut findings =
            Findings { lines: diagnosis.evidence.clone(), blocked: diagnosis.blocked.clone() };
        let text = format!("Raft on {server} offers entry {index}, but no receiver is left");
        findings.add_line(self.moment_of_event(at), text);
        let cause = causes::apply_channel_not_read(server);
        Some(Diagnosis {
            subject: diagnosis.subject.clone(),
            last_use_of_channel: Some(last_use),
            ..Diagnosis::new(diagnosis.summary.clone(), findings, Some(cause))
        })
    }

    /// Diagnoses the read that is not linearizable, or else one that returned as the test failed.
    fn diagnose_last_reads(&self, symptom: Symptom) -> Option<Diagnosis> {
        let misfit = suspect::find_non_linearizable_answer(self.trace).map(|found| found.event);
        let reads = self.calls.iter().filter(|call| {
            let is_checked =
                |at: Moment| misfit.map_or(at.micros == self.end.micros, |bad| bad == at.event);
            call.op == "Get" && call.answer.as_ref().is_some_and(|answer| is_checked(answer.at))
        });
        let reads: Vec<&Call<'_>> = reads.collect();
        reads.iter().rev().find_map(|read| self.diagnose_wrong_read(read)).or_else(|| {
            let read = reads.last().filter(|_| symptom == Symptom::WrongResult)?;
            Some(self.diagnose_read_after_uncommitted_write(read)?.with_subject_from_call(read))
        })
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
