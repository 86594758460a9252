//! Finds the key that a failure is about.

use run_protocol::Symptom;
use trace::{EventKind, Trace};

use crate::{
    HistorySubject, TracedFailure,
    calls::{Call, calls_in_trace},
};

/// Returns the key, shard or client that the event at this index is about. For a failure, this is
/// the key of a result that the test has just rejected, or else the key for which a client has
/// waited longest.
pub fn subject_of_event(trace: &Trace, index: usize) -> Option<HistorySubject> {
    let event = trace.events.get(index)?;
    let calls = || calls_in_trace(trace).into_iter().filter(|call| !call.key.is_empty());
    let returned = |call: &Call<'_>| call.returned_at().map(|at| at.event);
    let call = match event.kind() {
        EventKind::Serves { shard, .. } | EventKind::Moves { shard, .. } => {
            return Some(HistorySubject::Shard(shard));
        }
        EventKind::Calls { key, .. } | EventKind::IsAnswered { key, .. } if !key.is_empty() => {
            return Some(HistorySubject::Key(key.to_owned()));
        }
        EventKind::Calls { .. } | EventKind::IsAnswered { .. } => {
            calls().find(|call| call.at.event == index || returned(call) == Some(index))
        }
        EventKind::Fails { .. } => {
            let is_about_result = TracedFailure::find(trace)?.symptom == Symptom::WrongResult;
            let (done, pending): (Vec<_>, Vec<_>) = calls()
                .filter(|call| call.at.event < index)
                .partition(|call| call.has_returned_before(index));
            let last = done.into_iter().max_by_key(returned).filter(|call| {
                is_about_result && call.returned_at().is_some_and(|at| at.micros == event.micros())
            });
            last.or(pending.into_iter().next())
        }
        _ => None,
    };
    call.map(|call| HistorySubject::Key(call.key.to_owned()))
}
