//! Diagnoses a call that gets no answer, by finding where the shard is and what happened to the
//! group that should serve it.

use crate::{
    Event, What, gid_of,
    history::{
        History,
        calls::Call,
        shards::{Move, Passage},
    },
    seconds, table,
};

/// A call that has been pending for this many microseconds counts as stuck.
const LONG: u64 = 1_000_000;

impl History<'_> {
    /// Describes which client is waiting for this shard, since when and, if the trace shows it,
    /// why. Returns nothing if no client is waiting.
    pub(super) fn silence(&self, shard: u64) -> Vec<String> {
        let Some(call) = self.open(shard) else { return Vec::new() };
        let Call { since, client, op, key, value, .. } = call;
        let waits = format!(
            "{client} waits for {} since {}",
            table::operation(op, key, value),
            seconds(*since)
        );
        if !self.has_shards() {
            return [Some(waits), self.forgotten(call)].into_iter().flatten().collect();
        }
        let last = self.of(shard).filter_map(Call::answered_at).max();
        let since = last.map_or("ever".to_owned(), |(_, last)| format!("since {}", seconds(last)));
        let mut sentences = vec![format!("{waits}; nobody has answered for shard {shard} {since}")];
        let astray = self.astray(call, shard);
        let is_asked = astray.is_none();
        sentences.extend(astray);
        sentences.extend(self.shards.newest(shard));
        if let Some((missing, step)) = self.shards.missing(shard) {
            sentences.push(missing);
            let behind: Vec<_> = [step.from, step.to]
                .into_iter()
                .filter_map(|gid| self.behind(gid, step.num))
                .collect();
            if behind.is_empty() {
                sentences.extend(self.kept_back(shard, step));
            }
            sentences.extend(behind);
        } else if let Some((owner, since)) = self.shards.holder(shard).filter(|_| is_asked) {
            let behind = self.behind(owner, self.shards.owned_since(shard));
            sentences.push(behind.unwrap_or_else(|| self.refused(shard, owner, since.as_ref())));
        }
        sentences
    }

    /// Returns the call for this shard that has been pending longest.
    fn open(&self, shard: u64) -> Option<&Call<'_>> {
        let end = self.trace.events.last()?.micros();
        let open = self
            .of(shard)
            .filter(|call| call.answer.is_none() && end.saturating_sub(call.since) >= LONG);
        open.min_by_key(|call| call.since)
    }

    /// Describes a server that has lost its leadership but still keeps the client waiting.
    fn forgotten(&self, call: &Call<'_>) -> Option<String> {
        let (server, asked, since) = call.still_asks()?;
        let mut later = self.trace.events[asked..].iter().filter(|event| event.server() == server);
        let newer = later.find(|event| matches!(event.what(), What::SeesNewerTerm))?.micros();
        let [since, newer] = [since, newer].map(seconds);
        Some(format!(
            "{server} was asked at {since}, has seen a newer term at {newer}, and never replies: the entry may be lost, so nobody may wait for it for ever"
        ))
    }

    /// Describes a client that keeps asking a group that no longer owns the shard.
    fn astray(&self, call: &Call<'_>, shard: u64) -> Option<String> {
        let (asked, moves) = (*call.groups().last()?, self.shards.moves(shard));
        let Move { num, to, .. } = moves.last().filter(|step| step.to != asked)?;
        Some(format!(
            "{} still asks group {asked}, and by configuration {num} the shard is group {to}'s: who is refused must ask the controller again",
            call.client
        ))
    }

    /// Reports a group that has not received configuration `num` from the controller, and when it
    /// last asked. Returns `None` if it has received it, or if the trace does not show that.
    fn behind(&self, gid: u64, num: u64) -> Option<String> {
        let events = &self.trace.events;
        events
            .iter()
            .find(|event| event.what() == What::Starts && gid_of(event.server()) == Some(gid))?;
        // A server that belongs to no group is one of the controller's.
        let is_controller = |server: &str| server != "nobody" && gid_of(server).is_none();
        let asks = |event: &&Event| match event.what() {
            What::Sends { from, to, .. } => gid_of(from) == Some(gid) && is_controller(to),
            _ => false,
        };
        let Some(last) = events.iter().rfind(asks) else {
            return Some(format!(
                "group {gid} has never taken configuration {num}: none of its requests has reached the controller"
            ));
        };
        let newest = self.shards.newest_heard(gid).filter(|newest| *newest < num)?;
        Some(format!(
            "group {gid} has received no configuration after {newest} from the controller, and needs {num}; it last asked at {}",
            seconds(last.micros())
        ))
    }

    /// Suggests why a group has not sent a shard: it never fully received the shard, or it has
    /// forgotten it.
    fn kept_back(&self, shard: u64, Move { num, from, .. }: Move) -> Option<String> {
        let arrival = self.shards.received(shard, from);
        if let Some(arrival) =
            arrival.filter(|arrival| self.served(shard, from, arrival.event).is_none())
        {
            return Some(format!("{} has never served the shard", receiver(from, Some(&arrival))));
        }
        let crashed = self.crashed(Some(from), self.shards.made(num)?, self.trace.events.len())?;
        Some(format!("{crashed}: is what it still has to send in the log or the snapshot?"))
    }

    /// Suggests why a group that has the shard's data does not serve it.
    fn refused(&self, shard: u64, owner: u64, arrival: Option<&Passage>) -> String {
        let group = receiver(owner, arrival);
        let written = |other: u64| {
            other != shard && self.of(other).any(|call| call.op != "Get" && call.answer.is_some())
        };
        if let Some((other, from)) =
            self.shards.awaited(owner).into_iter().find(|(other, _)| written(*other))
        {
            return format!(
                "{group} is still waiting for shard {other} from group {from}; it must serve each shard as soon as it has it, even if others are missing"
            );
        }
        let begin = arrival.map_or(0, |arrival| arrival.event);
        let Some(((last, micros), server)) = self.served(shard, owner, begin) else {
            return format!("{group} has never served the shard");
        };
        let until = format!("group {owner} has served it until {}", seconds(micros));
        if let Some(crashed) = self.crashed(Some(owner), last, self.trace.events.len()) {
            return format!(
                "{until}; {crashed}: is all that it knows of its shards in the log or the snapshot?"
            );
        }
        let leads = |(name, micros): (&str, u64)| {
            format!(
                "{until} by {server}, and {name} leads since {}: is every change of configuration in the log?",
                seconds(micros)
            )
        };
        self.next_leader(owner, server, last).map_or_else(|| until.clone(), leads)
    }

    /// Returns when the group last answered for the shard after the event `since`, and which server
    /// answered.
    fn served(&self, shard: u64, gid: u64, since: usize) -> Option<((usize, u64), &str)> {
        let by_group =
            self.of(shard).filter(|call| call.answered_by().and_then(gid_of) == Some(gid));
        let answers = by_group.filter_map(|call| Some((call.answered_at()?, call.answered_by()?)));
        answers.max().filter(|((last, _), _)| *last > since)
    }

    /// Returns a different server that became the group's leader after the event `since`, with the
    /// time.
    fn next_leader(&self, gid: u64, server: &str, since: usize) -> Option<(&str, u64)> {
        self.trace.events[since..].iter().find_map(|event| {
            let name =
                Some(event.server()).filter(|name| gid_of(name) == Some(gid) && *name != server)?;
            matches!(event.what(), What::Leads { .. }).then(|| (name, event.micros()))
        })
    }
}

/// Names a group as the subject of a sentence, with the time at which it was sent the shard.
fn receiver(gid: u64, arrival: Option<&Passage>) -> String {
    match arrival {
        Some(arrival) => {
            format!(
                "group {gid}, which was sent the shard's contents at {},",
                seconds(arrival.micros)
            )
        }
        None => format!("group {gid}"),
    }
}
