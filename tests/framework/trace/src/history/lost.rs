//! Diagnoses a write that is missing from a read.

use super::{History, Read, calls::Call, shards::Passage, verdict::alternatives};
use crate::{Event, What, gid_of, seconds, table};

impl History<'_> {
    /// Describes a write that was confirmed to a client but is missing. If `why` is true, adds
    /// possible causes.
    pub(super) fn lost(&self, key: &str, read: Read<'_>, why: bool) -> Option<Vec<String>> {
        let get = self.reading(key, read.event)?;
        let lost = self.lost_write(key, &read, get.event)?;
        let answer = lost.answer.as_ref()?;
        let how = lost.answered_by().map_or("whose call has returned to".to_owned(), |server| {
            format!("which {server} has answered")
        });
        let missing = format!(
            "'{}' is missing, {how} {} at {}",
            lost.value,
            lost.client,
            seconds(answer.micros)
        );
        let between = |call| {
            self.uncommitted(call).or_else(|| self.deposed(call)).or_else(|| self.outdated(call))
        };
        let why = match between(lost).or_else(|| between(get)) {
            _ if !why => Vec::new(),
            Some(between) => vec![between],
            None => self.why_lost(lost, answer.event, read.event),
        };
        Some([vec![missing], alternatives(why)].concat())
    }

    /// Returns the first write that is missing from a read but must be in it. The read was called
    /// at the event `begin`.
    fn lost_write(&self, key: &str, read: &Read<'_>, begin: usize) -> Option<&Call<'_>> {
        let written = self.written(key, begin);
        let puts: Vec<_> =
            written.iter().filter(|call| call.op == "Put" && call.event < read.event).collect();
        // Any other Put may have come later and replaced the write.
        let stays = |call: &Call<'_>| {
            puts.iter().all(|put| put.event == call.event || put.has_ended(call.event))
        };
        let mut due = written.iter().copied().filter(|call| stays(call) && call.has_ended(begin));
        if let Some(missing) = read.missing.filter(|_| read.is_cut != [false; 2]) {
            return due
                .rfind(|call| missing.starts_with(call.value) || call.value.starts_with(missing));
        }
        // If only part of the value is known, the write must certainly belong in that part. It must
        // have come after the part's first write and before its last.
        let places =
            || written.iter().filter_map(|call| Some((read.text.find(call.value)?, *call)));
        let is_unique = |call: &&Call<'_>| {
            self.writes(key).filter(|other| other.value == call.value).count() == 1
        };
        let [first, last] =
            [places().min_by_key(|(at, _)| *at), places().max_by_key(|(at, _)| *at)]
                .map(|place| place.map(|(_, call)| call).filter(is_unique));
        due.find(|call| {
            !read.text.contains(call.value)
                && (!read.is_cut[0] || first.is_some_and(|first| first.has_ended(call.event)))
                && (!read.is_cut[1] || last.is_some_and(|last| call.has_ended(last.event)))
        })
    }

    /// Describes a server that answered without committing anything since the request. Does not
    /// apply if an earlier attempt may have taken effect.
    fn uncommitted(&self, call: &Call<'_>) -> Option<String> {
        let (server, (asked, since), (answered, until)) =
            (call.answered_by()?, call.asked_at(), call.answered_at()?);
        let commits = |events: &[Event]| {
            let mut own = events.iter().filter(|event| event.server() == server);
            own.any(|event| {
                matches!(event.what(), What::Commits { .. } | What::LearnsCommit { .. })
            })
        };
        let is_it = (call.op == "Get" || call.unanswered() == 0)
            && !commits(&self.trace.events[asked..answered])
            && self.trace.events.iter().any(|event| {
                matches!(event.what(), What::Commits { .. } | What::LearnsCommit { .. })
            });
        let operation = table::operation(call.op, call.key, call.value);
        let [since, until] = [since, until].map(seconds);
        is_it.then(|| format!(
            "{server} was asked for {operation} at {since}, has answered at {until}, and has committed nothing in between: does it wait until the entry is committed and applied?"
        ))
    }

    /// Describes a server that answered after it had lost its leadership.
    pub(super) fn deposed(&self, call: &Call<'_>) -> Option<String> {
        let (server, (asked, since), (answered, until)) =
            (call.answered_by()?, call.asked_at(), call.answered_at()?);
        let between = self.trace.events[asked..answered].iter();
        let is_it = |event: &&Event| {
            matches!(event.what(), What::SeesNewerTerm) && event.server() == server
        };
        let [since, lost, until] =
            [since, between.clone().find(is_it)?.micros(), until].map(seconds);
        Some(format!(
            "{server} was asked at {since}, has seen a newer term at {lost}, and has answered at {until}: what is applied at the index may be another entry"
        ))
    }

    /// Describes a group that learned, between the request and its answer, that it no longer owns
    /// the shard.
    fn outdated(&self, call: &Call<'_>) -> Option<String> {
        let (shard, gid) = (self.shards.of_key(call.key), gid_of(call.answered_by()?)?);
        let ((asked, since), (answered, until)) = (call.asked_at(), call.answered_at()?);
        let (num, heard) = self.shards.taken_away(shard, gid, asked..answered)?;
        let [since, heard, until] = [since, heard, until].map(seconds);
        Some(format!(
            "group {gid} was asked at {since}, has heard at {heard} of configuration {num}, which takes shard {shard} away, and has answered at {until}: whose it is must be looked at when the entry is applied"
        ))
    }

    /// Describes what happened to a lost write between its answer and the event `until`.
    fn why_lost(&self, lost: &Call<'_>, answer: usize, until: usize) -> Vec<String> {
        let shard = self.shards.of_key(lost.key);
        let gid = lost.answered_by().and_then(gid_of);
        if let Some(gid) = gid
            && let Some(Passage { micros, to, .. }) =
                self.shards.departure(shard, gid, lost.asked_at().0)
        {
            let time = seconds(micros);
            return vec![format!(
                "group {gid} had sent the contents of shard {shard} to group {to} at {time}: from then on it must not serve it"
            )];
        }
        let mut sentences = Vec::new();
        let seen = self.last_seen(lost, answer, until);
        if let (Some(gid), None) = (gid, seen) {
            let first = lost.first_asked(gid).unwrap_or(answer);
            let arrival =
                self.shards.arrival(shard, gid, first).filter(|(event, _)| *event < answer);
            sentences.extend(arrival.map(|(_, micros)| {
                let time = seconds(micros);
                format!("group {gid} was asked for that before it got shard {shard}, at {time}: a request that is refused must not count as done")
            }));
        }
        let (gid, since) = seen.unwrap_or((gid, answer));
        let departure = gid.and_then(|gid| self.shards.next_departure(shard, gid, since));
        // A write that was accepted before the configuration existed is part of the shard's data.
        let is_late =
            |gone: &Passage| gone.event < until && self.shards.cause_of(shard, gone) < Some(answer);
        sentences.extend(departure.filter(is_late).map(|Passage { micros, to, .. }| {
            let time = seconds(micros);
            format!("shard {shard} has gone to group {to} at {time}: what is accepted after its contents are copied is lost")
        }));
        if sentences.is_empty() {
            // The servers of one group may restart with different values.
            let since = if self.has_shards() { since } else { answer };
            let crashed = || {
                Some(format!(
                    "{}: is all of it in the log or in the snapshot, and are both read at the start?",
                    self.crashed(gid, since, until)?
                ))
            };
            sentences.extend(self.installed(lost.key, answer, until).into_iter().chain(crashed()));
        }
        sentences
    }

    /// Describes the server that answered the wrong read of this key, if it received a snapshot
    /// after the event `since`.
    fn installed(&self, key: &str, since: usize, until: usize) -> Option<String> {
        let server = self.reading(key, until)?.answered_by()?;
        let time =
            seconds(self.snapshots_got(since..until).iter().rfind(|(got, _)| got == server)?.1);
        Some(format!(
            "{server}, which has answered the read, has got a snapshot from the leader at {time}: does the service take it over? Did it contain its last entry?"
        ))
    }

    /// Returns the group and the event of the last answer that contained the lost write.
    fn last_seen(
        &self,
        lost: &Call<'_>,
        answer: usize,
        until: usize,
    ) -> Option<(Option<u64>, usize)> {
        let reads = self.calls.iter().filter(|call| call.key == lost.key && call.op == "Get");
        let mut seen = reads.filter_map(|call| {
            let read = call.answer.as_ref()?;
            let is_it = (answer..until).contains(&read.event) && read.output.contains(lost.value);
            is_it.then(|| (call.answered_by().and_then(gid_of), read.event))
        });
        seen.next_back()
    }
}
