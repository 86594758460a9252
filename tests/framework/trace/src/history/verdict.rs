//! What is wrong with a history, where that can be said in a sentence: something done twice or lost, a group that answers without the contents.

use std::ops::Range;

use crate::{
    Event, Messages, What, gid_of,
    history::{
        History, Subject,
        calls::Call,
        shards::{Move, Passage},
    },
    seconds, table,
};

/// What to ask of a server that has carried out a request twice.
const RECOGNISED: &str = "has each attempt the same number? Is it recognised when the entry is applied, also after a later number of that client?";

/// What a client has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read<'a> {
    /// The value.
    pub text: &'a str,
    /// The event that says so.
    pub event: usize,
    /// Whether something of it is missing before, and after: of long values, traces have the end only, and failures a piece.
    pub is_cut: [bool; 2],
    /// A change of which it is known that it was carried out more than once.
    pub repeated: Option<&'a str>,
    /// The beginning of what the value is known to lack.
    pub missing: Option<&'a str>,
}

impl History<'_> {
    /// All that can be said of a key or shard. `read`: what a client has read there, if that is wrong.
    pub fn verdict(&self, subject: &Subject, read: Option<Read<'_>>) -> String {
        let (shard, key) = match subject {
            Subject::Key(key) => (self.shards.of_key(key), Some(key)),
            Subject::Shard(shard) => (*shard, None),
            Subject::Client(_) => return String::new(),
        };
        let mut sentences = Vec::new();
        let early = if self.has_shards() { self.too_early(shard) } else { None };
        if let (Some(key), Some(read)) = (key, read) {
            if let Some(sentence) = self.of_another_key(key, &read) {
                return sentence;
            }
            let doubled = self.doubled(key, &read);
            // What is repeated stands out of its place, so a piece of the value does not show what came before it.
            let is_in_order = doubled.is_none() || read.is_cut == [false; 2];
            sentences.extend(doubled);
            sentences
                .extend(self.lost(key, read, early.is_none()).filter(|_| is_in_order).into_iter().flatten());
        }
        if self.has_shards() {
            sentences.extend(early);
            sentences.extend(self.too_late(shard));
        }
        sentences.extend(self.shards.skipped(shard));
        // Who reads something wrong has an answer: others may wait by chance.
        if read.is_none() {
            sentences.extend(self.silence(shard));
        }
        sentences.iter().map(|sentence| format!("{sentence}\n")).collect()
    }

    /// The value has nothing that was written to this key, and something of another one. Short texts are alike by chance.
    fn of_another_key(&self, key: &str, read: &Read<'_>) -> Option<String> {
        const BYTES_MIN: usize = 5;
        let is_there = |call: &&Call<'_>| !call.value.is_empty() && read.text.contains(call.value);
        if self.writes(key).any(|call| is_there(&call) || call.value.contains(read.text)) {
            return None;
        }
        let other = self
            .calls
            .iter()
            .filter(is_there)
            .find(|call| call.key != key && call.value.len() >= BYTES_MIN)?;
        Some(format!(
            "'{}' is in the value, and was written to key '{}': has a handler got the result of another command?\n",
            other.value, other.key
        ))
    }

    /// What is in a value more often than clients have asked for.
    fn doubled(&self, key: &str, read: &Read<'_>) -> Option<String> {
        let written = self.written(key, self.reading(key, read.event)?.event);
        written.iter().find_map(|call| {
            let (value, count) = (call.value, read.text.matches(call.value).count());
            let others: usize = written.iter().map(|other| other.value.matches(value).count()).sum();
            if count <= others && read.repeated != Some(value) {
                return None;
            }
            // Of several with the same value, the one that may have been repeated.
            let alike = written.iter().rev().filter(|other| other.value == value);
            let call =
                alike.max_by_key(|other| (other.unanswered(), other.attempts(), other.is_duplicated()))?;
            let (count, operation) = (count.max(2), table::operation(call.op, key, value));
            let how = match &call.groups()[..] {
                groups @ [_, _, ..] => format!(
                    ", which has asked group {}",
                    groups.iter().map(u64::to_string).collect::<Vec<_>>().join(" and then group ")
                ),
                _ if call.attempts() > 1 => format!(", which was sent {} times", call.attempts()),
                _ if call.is_duplicated() => ", whose request has arrived twice".to_owned(),
                _ => String::new(),
            };
            let fact = format!(
                "'{value}' is in the value {count} times: {operation} is call {} of {}{how}",
                call.number, call.client
            );
            Some([vec![fact], alternatives(self.why_doubled(call, read.event))].concat().join("\n"))
        })
    }

    /// What may have made a server carry out this call twice, before the event `until`.
    fn why_doubled(&self, call: &Call<'_>, until: usize) -> Vec<String> {
        let gid = call.answered_by().and_then(gid_of);
        if call.attempts() < 2 && !call.is_duplicated() {
            let crashed = self.crashed(gid, call.event, until);
            return Vec::from_iter(crashed.map(|crashed| {
                format!("{crashed}: is an entry applied again that is in the snapshot already?")
            }));
        }
        let mut causes = vec![RECOGNISED.to_owned()];
        if call.groups().len() > 1 {
            causes.insert(0, "does the session table move with the shard?".to_owned());
        }
        // The session table matters as long as a request may arrive. The network may deliver one long after the answer.
        let answered =
            call.answer.as_ref().filter(|_| !call.is_duplicated()).map_or(until, |answer| answer.event);
        causes.extend(self.snapshot_got(call.event..answered, None).map(|(server, micros)| {
            let time = seconds(micros);
            format!("{server} has got a snapshot from the leader at {time}, during that call: does the service take its session table, too?")
        }));
        // A server that starts from a snapshot between two entries of this call applies the second one again.
        let has_snapshots = self.trace.events[..until].iter().any(|event| event.topic() == "SNAP");
        let crashed = self.crashed(gid, call.event, if has_snapshots { until } else { answered });
        causes.extend(match crashed {
            Some(crashed) => {
                Some(format!("{crashed}: does the session table come back, from the log or the snapshot?"))
            }
            None => has_snapshots.then(|| "is the session table in the snapshot?".to_owned()),
        });
        causes
    }

    /// A change that was confirmed to a client and is missing; and what may have taken it away, if `why` is not known yet.
    fn lost(&self, key: &str, read: Read<'_>, why: bool) -> Option<Vec<String>> {
        let get = self.reading(key, read.event)?;
        let lost = self.lost_write(key, &read, get.event)?;
        let answer = lost.answer.as_ref()?;
        let how = lost
            .answered_by()
            .map_or("whose call has returned to".to_owned(), |server| format!("which {server} has answered"));
        let missing =
            format!("'{}' is missing, {how} {} at {}", lost.value, lost.client, seconds(answer.micros));
        let between =
            |call| self.uncommitted(call).or_else(|| self.deposed(call)).or_else(|| self.outdated(call));
        let empty = (read.text.is_empty() && get.attempts() > 1).then(|| {
            format!("the read was sent {} times, and its answer is empty: is a repeated Get answered with the value?", get.attempts())
        });
        let why = match between(lost).or_else(|| between(get)) {
            _ if !why => Vec::new(),
            Some(between) => vec![between],
            None => self.why_lost(lost, answer.event, read.event),
        };
        Some([vec![missing], alternatives(why.into_iter().chain(empty).collect())].concat())
    }

    /// The first write that a read, called at the event `begin`, must show and does not.
    fn lost_write(&self, key: &str, read: &Read<'_>, begin: usize) -> Option<&Call<'_>> {
        let written = self.written(key, begin);
        let puts: Vec<_> =
            written.iter().filter(|call| call.op == "Put" && call.event < read.event).collect();
        // Any other Put may have come later, and replaced it.
        let stays =
            |call: &Call<'_>| puts.iter().all(|put| put.event == call.event || put.has_ended(call.event));
        let mut due = written.iter().copied().filter(|call| stays(call) && call.has_ended(begin));
        if let Some(missing) = read.missing.filter(|_| read.is_cut != [false; 2]) {
            return due.rfind(|call| missing.starts_with(call.value) || call.value.starts_with(missing));
        }
        // Of a piece of a value it must be known that the write belongs into it: it came after the first write there, and before the last one.
        let places = || written.iter().filter_map(|call| Some((read.text.find(call.value)?, *call)));
        let is_unique =
            |call: &&Call<'_>| self.writes(key).filter(|other| other.value == call.value).count() == 1;
        let [first, last] = [places().min_by_key(|(at, _)| *at), places().max_by_key(|(at, _)| *at)]
            .map(|place| place.map(|(_, call)| call).filter(is_unique));
        due.find(|call| {
            !read.text.contains(call.value)
                && (!read.is_cut[0] || first.is_some_and(|first| first.has_ended(call.event)))
                && (!read.is_cut[1] || last.is_some_and(|last| call.has_ended(last.event)))
        })
    }

    /// The call that has read a key last.
    fn reading(&self, key: &str, event: usize) -> Option<&Call<'_>> {
        let is_it = |call: &&Call<'_>| {
            call.key == key
                && call.op == "Get"
                && call.answer.as_ref().is_some_and(|answer| answer.event <= event)
        };
        self.calls.iter().rfind(is_it)
    }

    /// What may be in a value that is read from the event `begin` on: all that was written since the last Put before it.
    fn written(&self, key: &str, begin: usize) -> Vec<&Call<'_>> {
        let puts =
            self.calls.iter().filter(|call| call.key == key && call.op == "Put" && call.has_ended(begin));
        let since = puts.map(|put| put.event).max().unwrap_or(0);
        self.writes(key).filter(|call| call.event >= since).collect()
    }

    /// The server has answered, and has committed nothing since it was asked. Not if an earlier attempt may have changed something.
    fn uncommitted(&self, call: &Call<'_>) -> Option<String> {
        let (server, (asked, since), (answered, until)) =
            (call.answered_by()?, call.asked_at(), call.answered_at()?);
        let commits = |events: &[Event]| {
            let mut own = events.iter().filter(|event| event.server() == server);
            own.any(|event| matches!(event.what(), What::Commits { .. } | What::LearnsCommit { .. }))
        };
        let is_it = (call.op == "Get" || call.unanswered() == 0)
            && !commits(&self.trace.events[asked..answered])
            && self
                .trace
                .events
                .iter()
                .any(|event| matches!(event.what(), What::Commits { .. } | What::LearnsCommit { .. }));
        let operation = table::operation(call.op, call.key, call.value);
        let [since, until] = [since, until].map(seconds);
        is_it.then(|| format!(
            "{server} was asked for {operation} at {since}, has answered at {until}, and has committed nothing in between: does it wait until the entry is committed and applied?"
        ))
    }

    /// The server that has answered did not lead any more.
    fn deposed(&self, call: &Call<'_>) -> Option<String> {
        let (server, (asked, since), (answered, until)) =
            (call.answered_by()?, call.asked_at(), call.answered_at()?);
        let between = self.trace.events[asked..answered].iter();
        let is_it = |event: &&Event| matches!(event.what(), What::SeesNewerTerm) && event.server() == server;
        let [since, lost, until] = [since, between.clone().find(is_it)?.micros(), until].map(seconds);
        Some(format!(
            "{server} was asked at {since}, has seen a newer term at {lost}, and has answered at {until}: what is applied at the index may be another entry"
        ))
    }

    /// A group has heard between request and answer that the shard is not its own any more.
    fn outdated(&self, call: &Call<'_>) -> Option<String> {
        let (shard, gid) = (self.shards.of_key(call.key), gid_of(call.answered_by()?)?);
        let ((asked, since), (answered, until)) = (call.asked_at(), call.answered_at()?);
        let (num, heard) = self.shards.taken_away(shard, gid, asked..answered)?;
        let [since, heard, until] = [since, heard, until].map(seconds);
        Some(format!(
            "group {gid} was asked at {since}, has heard at {heard} of configuration {num}, which takes shard {shard} away, and has answered at {until}: whose it is must be looked at when the entry is applied"
        ))
    }

    /// What has happened to a change that is lost, between its answer and the event `until`.
    fn why_lost(&self, lost: &Call<'_>, answer: usize, until: usize) -> Vec<String> {
        let shard = self.shards.of_key(lost.key);
        let gid = lost.answered_by().and_then(gid_of);
        if let Some(gid) = gid
            && let Some(Passage { micros, to, .. }) = self.shards.departure(shard, gid, lost.asked_at().0)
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
            let arrival = self.shards.arrival(shard, gid, first).filter(|(event, _)| *event < answer);
            sentences.extend(arrival.map(|(_, micros)| {
                let time = seconds(micros);
                format!("group {gid} was asked for that before it got shard {shard}, at {time}: a request that is refused must not count as done")
            }));
        }
        let (gid, since) = seen.unwrap_or((gid, answer));
        let departure = gid.and_then(|gid| self.shards.next_departure(shard, gid, since));
        // What was accepted before the configuration was there is among the contents.
        let is_late = |gone: &Passage| gone.event < until && self.shards.cause_of(shard, gone) < Some(answer);
        sentences.extend(departure.filter(is_late).map(|Passage { micros, to, .. }| {
            let time = seconds(micros);
            format!("shard {shard} has gone to group {to} at {time}: what is accepted after its contents are copied is lost")
        }));
        if sentences.is_empty() {
            // One group's servers may come back with different values.
            let since = if self.has_shards() { since } else { answer };
            let crashed = || {
                Some(format!(
                    "{}: is all of it in the log or in the snapshot, and are both read at the start?",
                    self.crashed(gid, since, until)?
                ))
            };
            sentences.extend(self.installed(answer, until).into_iter().chain(crashed()));
        }
        sentences
    }

    /// The server that has answered a wrong read last, if it has got a snapshot from another one after the event `since`.
    fn installed(&self, since: usize, until: usize) -> Option<String> {
        let answered = |call: &&Call<'_>| call.answer.as_ref().is_some_and(|answer| answer.event <= until);
        let reads = self.calls.iter().filter(|call| call.op == "Get").filter(answered);
        let server =
            reads.max_by_key(|call| call.answer.as_ref().map(|answer| answer.event))?.answered_by()?;
        let time = seconds(self.snapshot_got(since..until, Some(server))?.1);
        Some(format!(
            "{server}, which has answered the read, has got a snapshot from the leader at {time}: does the service take it over? Did it contain its last entry?"
        ))
    }

    /// The last server that has got a leader's snapshot among these events, and when; `only` this one.
    fn snapshot_got(&self, events: Range<usize>, only: Option<&str>) -> Option<(String, u64)> {
        let messages = Messages::new(&self.trace.events);
        let is_silent = !self.trace.events.iter().any(|event| matches!(event.what(), What::Appends { .. }));
        self.trace.events[events].iter().rev().find_map(|event| {
            let server = match event.what() {
                What::InstallsSnapshot { .. } => event.server(),
                // Of a Raft that writes no events. It may have refused the snapshot.
                What::Delivers { .. } if is_silent => {
                    messages
                        .of(event)
                        .filter(|message| message.method.to_lowercase().contains("snapshot"))?
                        .to
                }
                _ => return None,
            };
            only.is_none_or(|only| only == server).then(|| (server.to_owned(), event.micros()))
        })
    }

    /// Which group has answered last with a value in which that change is, and by which event.
    fn last_seen(&self, lost: &Call<'_>, answer: usize, until: usize) -> Option<(Option<u64>, usize)> {
        let reads = self.calls.iter().filter(|call| call.key == lost.key && call.op == "Get");
        let mut seen = reads.filter_map(|call| {
            let read = call.answer.as_ref()?;
            let is_it = (answer..until).contains(&read.event) && read.output.contains(lost.value);
            is_it.then(|| (call.answered_by().and_then(gid_of), read.event))
        });
        seen.next_back()
    }

    /// All servers of a group, or all that there are, have crashed between two events.
    pub(super) fn crashed(&self, gid: Option<u64>, since: usize, until: usize) -> Option<String> {
        if gid.is_none() && self.has_shards() {
            return None;
        }
        let is_of = |server: &str| gid_of(server) == gid;
        let mut left: Vec<String> = self.trace.servers().into_iter().filter(|server| is_of(server)).collect();
        let last = self.trace.events[since..until].iter().find(|event| {
            let is_crash = matches!(event.what(), What::Crashes);
            left.retain(|server| !is_crash || event.server() != server);
            is_crash && left.is_empty()
        })?;
        let whose = gid.map_or("all servers".to_owned(), |gid| format!("all servers of group {gid}"));
        Some(format!("{whose} have crashed by {}", seconds(last.micros())))
    }

    fn writes(&self, key: &str) -> impl DoubleEndedIterator<Item = &Call<'_>> {
        self.calls.iter().filter(move |call| call.key == key && call.op != "Get" && !call.value.is_empty())
    }

    /// All calls about this shard.
    pub(super) fn of(&self, shard: u64) -> impl Iterator<Item = &Call<'_>> {
        self.calls.iter().filter(move |call| self.shards.of_key(call.key) == shard)
    }

    /// A group that has answered for a shard before its contents were there.
    fn too_early(&self, shard: u64) -> Option<String> {
        self.shards.moves(shard).into_iter().find_map(|Move { num, to, .. }| {
            let made = self.shards.made(num)?;
            let is_written = |call: &Call<'_>| call.op != "Get" && call.has_ended(made);
            if !self.shards.sees_contents() || !self.of(shard).any(is_written) {
                return None;
            }
            let (arrival, when) = match self.shards.arrival(shard, to, made) {
                Some((event, micros)) => (event, format!("its contents have come at {}", seconds(micros))),
                None => (usize::MAX, "no message has brought it the contents".to_owned()),
            };
            let early = self.of(shard).find_map(|call| {
                let (event, micros) = call.answered_at()?;
                let by = call.answered_by().and_then(gid_of);
                let is_early = by == Some(to) && (made..arrival).contains(&event);
                // A group may be behind, and still have it from an earlier configuration.
                (is_early && !self.shards.has(shard, to, call.asked_at().0)).then_some(micros)
            })?;
            let time = seconds(early);
            Some(format!("group {to} has answered for shard {shard} at {time}, and {when}"))
        })
    }

    /// A group that was asked when another one had already answered in its place, and has answered all the same.
    fn too_late(&self, shard: u64) -> Option<String> {
        let moves = self.shards.moves(shard);
        moves.iter().enumerate().find_map(|(place, &Move { num, from, to })| {
            let made = self.shards.made(num)?;
            let returned = moves[place + 1..].iter().find(|later| later.to == from);
            let until = returned.and_then(|later| self.shards.made(later.num)).unwrap_or(usize::MAX);
            let answers = |gid: u64| {
                self.of(shard).filter_map(move |call| {
                    let answer = call.answer.as_ref()?;
                    (call.answered_by().and_then(gid_of) == Some(gid)).then_some((call, answer))
                })
            };
            let (_, first) = answers(to).find(|(_, answer)| (made..until).contains(&answer.event))?;
            let (_, late) =
                answers(from).find(|(call, answer)| call.event > first.event && answer.event < until)?;
            Some(format!(
                "group {from} has answered for shard {shard} at {}, though it is group {to}'s by configuration {num}, which has answered for it since {}",
                seconds(late.micros),
                seconds(first.micros)
            ))
        })
    }
}

/// Marks causes as such of which only one need be true.
fn alternatives(causes: Vec<String>) -> Vec<String> {
    let marked = |(place, cause)| if place == 0 { cause } else { format!("or: {cause}") };
    causes.into_iter().enumerate().map(marked).collect()
}
