//! Tracks each shard's owner in every configuration, which groups have learned of each
//! configuration, and which messages carried the shard's data.

use std::{collections::BTreeMap, ops::Range};

use super::Line;
use crate::{Trace, What, gid_of};

/// The course's number of shards, which is assumed if there is no configuration.
const USUAL: usize = 10;

/// A configuration, taken from the first event that mentions it.
struct Configuration {
    micros: u64,
    event: usize,
    owners: Vec<u64>,
}

/// A message that carries a shard's data.
struct Carried<'a> {
    micros: u64,
    event: usize,
    from: &'a str,
    to: &'a str,
    shard: u64,
    keys: &'a str,
}

/// A transfer of a shard's data out of a group.
pub(super) struct Passage {
    pub(super) event: usize,
    pub(super) micros: u64,
    /// The group that receives the data.
    pub(super) to: u64,
}

impl Carried<'_> {
    fn passage(&self) -> Passage {
        Passage { event: self.event, micros: self.micros, to: gid_of(self.to).unwrap_or(0) }
    }
}

/// A reassignment of a shard from one group to another.
#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) num: u64,
    pub(super) from: u64,
    pub(super) to: u64,
}

pub(super) struct Shards<'a> {
    configurations: BTreeMap<u64, Configuration>,
    /// For each group and configuration, when the group first learned of it and on which server.
    heard: BTreeMap<(u64, u64), (u64, usize, &'a str)>,
    carried: Vec<Carried<'a>>,
}

impl<'a> Shards<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut shards =
            Shards { configurations: BTreeMap::new(), heard: BTreeMap::new(), carried: Vec::new() };
        for (event, fields) in
            trace.events.iter().enumerate().filter(|(_, event)| event.topic() == "SHARD")
        {
            let (micros, server) = (fields.micros(), fields.server());
            match fields.what() {
                What::Configuration { num, shards: owners, .. } => {
                    shards.configurations.entry(num).or_insert(Configuration {
                        micros,
                        event,
                        owners,
                    });
                }
                What::Hears { num } => {
                    let gid = gid_of(server).unwrap_or(0);
                    shards.heard.entry((gid, num)).or_insert((micros, event, server));
                }
                What::Carries { to, shard, keys, .. } => {
                    shards.carried.push(Carried { micros, event, from: server, to, shard, keys });
                }
                _ => {}
            }
        }
        shards
    }

    /// Returns the number of the newest configuration that a server of this group has received.
    pub(super) fn newest_heard(&self, gid: u64) -> Option<u64> {
        self.heard.range((gid, 0)..=(gid, u64::MAX)).next_back().map(|((_, num), _)| *num)
    }

    /// Returns the number of the configuration since which the shard has had its present owner.
    pub(super) fn owned_since(&self, shard: u64) -> u64 {
        let owner = self.owner(u64::MAX, shard);
        let unchanged =
            self.configurations.keys().rev().take_while(|&&num| self.owner(num, shard) == owner);
        unchanged.last().copied().unwrap_or(0)
    }

    pub(super) fn are_there(&self) -> bool {
        !self.configurations.is_empty()
    }

    /// Returns a key's shard, using the course's mapping.
    pub(super) fn of_key(&self, key: &str) -> u64 {
        let count = self.configurations.values().next().map_or(USUAL, |config| config.owners.len());
        (key.bytes().next().map_or(0, usize::from) % count.max(1)) as u64
    }

    fn owner(&self, num: u64, shard: u64) -> u64 {
        let config = self.configurations.range(..=num).next_back();
        config.and_then(|(_, config)| config.owners.get(shard as usize).copied()).unwrap_or(0)
    }

    /// Returns the lines of a shard's history, as the messages show it.
    pub(super) fn lines(&self, shard: u64) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut before = 0;
        for (&num, config) in &self.configurations {
            let owner = self.owner(num, shard);
            if owner != before {
                let (micros, event) = (config.micros, config.event);
                lines.push(Line { micros, event, text: given(num, shard, owner), is_step: true });
                let concerned =
                    [before, owner].into_iter().filter_map(|gid| self.heard.get(&(gid, num)));
                lines.extend(concerned.map(|&(micros, event, server)| Line {
                    micros,
                    event,
                    text: format!(
                        "{server} is the first of its group to hear of configuration {num}"
                    ),
                    is_step: false,
                }));
            }
            before = owner;
        }
        let carried = self.carried.iter().filter(|carried| carried.shard == shard);
        lines.extend(carried.map(|Carried { micros, event, from, to, keys, .. }| {
            let text =
                format!("the contents of shard {shard} come from {from} to {to} (keys {keys})");
            Line { micros: *micros, event: *event, text, is_step: true }
        }));
        lines
    }

    /// Returns the moves that the shard should have made so far. While it is unassigned, it stays
    /// where it was.
    pub(super) fn moves(&self, shard: u64) -> Vec<Move> {
        let owners = self.configurations.keys().map(|&num| (num, self.owner(num, shard)));
        let owners: Vec<(u64, u64)> = owners.filter(|(_, owner)| *owner != 0).collect();
        let steps = owners.windows(2).filter(|pair| pair[0].1 != pair[1].1);
        steps.map(|pair| Move { num: pair[1].0, from: pair[0].1, to: pair[1].1 }).collect()
    }

    /// Returns the first event that shows that the configuration exists.
    pub(super) fn made(&self, num: u64) -> Option<usize> {
        self.configurations.get(&num).map(|config| config.event)
    }

    /// Returns whether shard data was recognized in any message. If it never was, a missing
    /// transfer proves nothing.
    pub(super) fn sees_contents(&self) -> bool {
        !self.carried.is_empty()
    }

    /// Returns the event index and the time of the shard's first arrival at the group after the
    /// event `since`.
    pub(super) fn arrival(&self, shard: u64, gid: u64, since: usize) -> Option<(usize, u64)> {
        self.arrivals(shard, gid, since).next().map(|carried| (carried.event, carried.micros))
    }

    /// Returns the transfer in which the group gave the shard away, unless it had got the shard
    /// back by the event `at`.
    pub(super) fn departure(&self, shard: u64, gid: u64, at: usize) -> Option<Passage> {
        let last = self.last_passage(shard, gid, at)?;
        (gid_of(last.from) == Some(gid)).then(|| last.passage())
    }

    /// Returns whether the group held the shard's data at the event `at`. It did if it was the
    /// first owner or received the data, and had not given it away.
    pub(super) fn has(&self, shard: u64, gid: u64, at: usize) -> bool {
        match self.last_passage(shard, gid, at) {
            Some(carried) => gid_of(carried.to) == Some(gid),
            None => self.moves(shard).first().is_some_and(|first| first.from == gid),
        }
    }

    /// Returns the transfer that brought the shard to the group, unless the group has since given
    /// it away.
    pub(super) fn received(&self, shard: u64, gid: u64) -> Option<Passage> {
        let last = self.last_passage(shard, gid, usize::MAX)?;
        (gid_of(last.to) == Some(gid)).then(|| last.passage())
    }

    /// Returns the first transfer after the event `since` in which the group gives the shard away.
    pub(super) fn next_departure(&self, shard: u64, gid: u64, since: usize) -> Option<Passage> {
        let is_it = |carried: &&Carried<'_>| {
            carried.shard == shard && carried.event > since && gid_of(carried.from) == Some(gid)
        };
        self.carried.iter().find(is_it).map(Carried::passage)
    }

    /// Returns the first event of the configuration that caused this transfer, if it is known.
    pub(super) fn cause_of(&self, shard: u64, passage: &Passage) -> Option<usize> {
        let mut made = self
            .moves(shard)
            .into_iter()
            .filter(|step| step.to == passage.to)
            .filter_map(|step| self.made(step.num));
        made.rfind(|made| *made < passage.event)
    }

    fn last_passage(&self, shard: u64, gid: u64, at: usize) -> Option<&Carried<'a>> {
        let is_of = |server: &str| gid_of(server) == Some(gid);
        let before = self.carried.partition_point(|carried| carried.event < at);
        self.carried[..before]
            .iter()
            .rfind(|carried| carried.shard == shard && (is_of(carried.from) || is_of(carried.to)))
    }

    /// Returns the messages that brought the shard to the group after the event `since`.
    fn arrivals(&self, shard: u64, gid: u64, since: usize) -> impl Iterator<Item = &Carried<'a>> {
        let is_it = move |carried: &&Carried<'_>| {
            carried.shard == shard && carried.event > since && gid_of(carried.to) == Some(gid)
        };
        self.carried.iter().filter(is_it)
    }

    /// Describes the shard's owner in the newest configuration.
    pub(super) fn newest(&self, shard: u64) -> Option<String> {
        let num = *self.configurations.keys().next_back()?;
        Some(format!("{}, and is the newest", given(num, shard, self.owner(num, shard))))
    }

    /// Returns the first move that the shard's data has not made, with a description.
    pub(super) fn missing(&self, shard: u64) -> Option<(String, Move)> {
        let step = self.journey(shard).err().filter(|_| !self.heard.is_empty())?;
        let Move { num, from, to } = step;
        let missing = format!(
            "configuration {num} moves it from group {from} to group {to}, and no message has brought its contents there"
        );
        Some((missing, step))
    }

    /// Returns the group that the shard has reached and the transfer that brought it there. Returns
    /// `None` if the shard is still in transit.
    pub(super) fn holder(&self, shard: u64) -> Option<(u64, Option<Passage>)> {
        let last = self.journey(shard).ok()?;
        let owner = self.owner(*self.configurations.keys().next_back()?, shard);
        (owner != 0).then_some((owner, last))
    }

    /// Returns the shards that the group is still waiting for, each with the group that should send
    /// it.
    pub(super) fn awaited(&self, gid: u64) -> Vec<(u64, u64)> {
        let count =
            self.configurations.values().next().map_or(0, |config| config.owners.len() as u64);
        let missing = (0..count).filter_map(|shard| Some((shard, self.journey(shard).err()?)));
        missing.filter(|(_, step)| step.to == gid).map(|(shard, step)| (shard, step.from)).collect()
    }

    /// Returns the transfer that brought the shard's data to its current group, or else the first
    /// move that the data has not made.
    fn journey(&self, shard: u64) -> Result<Option<Passage>, Move> {
        self.moves(shard).into_iter().try_fold(None, |last: Option<Passage>, step| {
            let begin = last.map_or(0, |last| last.event).max(self.made(step.num).unwrap_or(0));
            // Data from any other group belongs to a later move.
            let is_it = |carried: &&Carried<'_>| gid_of(carried.from) == Some(step.from);
            self.arrivals(shard, step.to, begin)
                .find(is_it)
                .map(|carried| Some(carried.passage()))
                .ok_or(step)
        })
    }

    /// Returns a configuration that takes the shard away from the group, and when the group learned
    /// of it, if that was during these events.
    pub(super) fn taken_away(
        &self,
        shard: u64,
        gid: u64,
        during: Range<usize>,
    ) -> Option<(u64, u64)> {
        let mut steps = self.moves(shard).into_iter().filter(|step| step.from == gid);
        steps.find_map(|Move { num, .. }| {
            let (micros, event, _) = self.heard.get(&(gid, num))?;
            during.contains(event).then_some((num, *micros))
        })
    }

    /// Describes the groups that learned of a later configuration but skipped one that moves this
    /// shard. They do not know where the shard is.
    pub(super) fn skipped(&self, shard: u64) -> Vec<String> {
        let moves = self.moves(shard);
        let mut groups: Vec<u64> = moves.iter().flat_map(|step| [step.from, step.to]).collect();
        groups.sort_unstable();
        groups.dedup();
        let skipped = groups.into_iter().filter_map(|gid| {
            let heard = |num: u64| self.heard.contains_key(&(gid, num));
            let newest = *self.configurations.keys().rfind(|&&num| heard(num))?;
            let missed = moves.iter().find(|step| step.num < newest && !heard(step.num))?;
            Some(format!(
                "group {gid} has heard of configuration {newest} and never of {}, which moves shard {shard}: none may be skipped",
                missed.num
            ))
        });
        skipped.collect()
    }
}

fn given(num: u64, shard: u64, owner: u64) -> String {
    match owner {
        0 => format!("configuration {num} gives shard {shard} to nobody"),
        _ => format!("configuration {num} gives shard {shard} to group {owner}"),
    }
}
