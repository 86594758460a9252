//! Diagnoses a write that was applied more than once.

use super::{History, Read, calls::Call, verdict::alternatives};
use crate::{gid_of, seconds, table};

/// The questions to ask when a server has applied a request twice.
const RECOGNISED: &str = "has each attempt the same number? Is it recognised when the entry is applied, also after a later number of that client?";

impl History<'_> {
    /// Describes text that appears in a value more often than clients wrote it, with possible
    /// causes.
    pub(super) fn doubled(&self, key: &str, read: &Read<'_>) -> Option<String> {
        let written = self.written(key, self.reading(key, read.event)?.event);
        written.iter().find_map(|call| {
            let (value, count) = (call.value, read.text.matches(call.value).count());
            let others: usize = written.iter().map(|other| other.value.matches(value).count()).sum();
            if count <= others && read.repeated != Some(value) {
                return None;
            }
            // Among writes of the same value, pick the one that is most likely to have been
            // repeated.
            let alike = written.iter().rev().filter(|other| other.value == value);
            let call =
                alike.max_by_key(|other| (other.unanswered(), other.attempts(), other.is_duplicated()))?;
            let (count, operation) = (count.max(2), table::operation(call.op, key, value));
            let how = repetition(call).unwrap_or_default();
            // Other writes may contain the same text, so the count alone says little.
            let written = if 1 < others && others < count {
                format!(" instead of at most {others}")
            } else {
                String::new()
            };
            let fact = format!(
                "'{value}' is in the value {count} times{written}: {operation} is call {} of {}{how}",
                call.number, call.client
            );
            Some([vec![fact], alternatives(self.why_doubled(call, read.event))].concat().join("\n"))
        })
    }

    /// Describes a read that returns a Put's value, although another write finished after that Put
    /// began.
    pub(super) fn put_again(&self, key: &str, read: &Read<'_>) -> Option<String> {
        let put = self.writes(key).rfind(|call| call.op == "Put" && call.value == read.text)?;
        let is_later = |call: &&Call<'_>| {
            call.event != put.event && call.has_ended(read.event) && !call.has_ended(put.event)
        };
        let later: Vec<_> = self.writes(key).filter(is_later).collect();
        let operation = |call: &Call<'_>| table::operation(call.op, key, call.value);
        // The other write may never have been applied. If it began after the Put had finished, it
        // is reported as missing instead.
        if let Some((call, why)) = later.iter().find_map(|call| Some((call, self.deposed(call)?))) {
            return (!put.has_ended(call.event))
                .then(|| format!("the value does not show {}: {why}", operation(call)));
        }
        let how = repetition(put).filter(|_| !later.is_empty())?;
        Some(format!(
            "the value is that of {}{how}: is the answer from an old state, or was the Put carried out again?",
            operation(put)
        ))
    }

    /// Returns possible reasons why a server applied this call twice before the event `until`.
    fn why_doubled(&self, call: &Call<'_>, until: usize) -> Vec<String> {
        let gid = call.answered_by().and_then(gid_of);
        if repetition(call).is_none() {
            let crashed = self.crashed(gid, call.event, until);
            return Vec::from_iter(crashed.map(|crashed| {
                format!("{crashed}: is an entry applied again that is in the snapshot already?")
            }));
        }
        let mut causes = vec![RECOGNISED.to_owned()];
        if call.groups().len() > 1 {
            causes.insert(0, "does the session table move with the shard?".to_owned());
        }
        // The session table matters for as long as a request may arrive, and the network may
        // deliver one long after the answer.
        let answered = call
            .answer
            .as_ref()
            .filter(|_| !call.is_duplicated())
            .map_or(until, |answer| answer.event);
        causes.extend(self.snapshots_got(call.event..until).into_iter().next().map(|(server, micros)| {
            let time = seconds(micros);
            format!("{server} has got a snapshot from the leader at {time}: does its session table replace that of the service?")
        }));
        // A server that restarts from a snapshot taken between two entries of this call applies the
        // second entry as well.
        let has_snapshots = self.trace.events[..until].iter().any(|event| event.topic() == "SNAP");
        let crashed = self.crashed(gid, call.event, if has_snapshots { until } else { answered });
        causes.extend(match crashed {
            Some(crashed) => Some(format!(
                "{crashed}: does the session table come back, from the log or the snapshot?"
            )),
            None => has_snapshots.then(|| "is the session table in the snapshot?".to_owned()),
        });
        causes
    }
}

/// Returns a clause, to follow the call's name, that says how it may have reached servers more than
/// once.
fn repetition(call: &Call<'_>) -> Option<String> {
    let groups: Vec<String> = call.groups().iter().map(|gid| format!("group {gid}")).collect();
    match call.attempts() {
        _ if groups.len() > 1 => Some(format!(", which has asked {}", groups.join(" and then "))),
        times @ 2.. if call.may_have_arrived() > 1 => {
            Some(format!(", which was sent {times} times"))
        }
        _ => call.is_duplicated().then(|| ", whose request has arrived twice".to_owned()),
    }
}
