//! Whose a shard is by each configuration, which group has heard of it, and which messages have brought its contents.

use std::{collections::BTreeMap, ops::Range};

use super::Line;
use crate::{Trace, What, gid_of};

/// As many as the course has, where no configuration says it.
const USUAL: usize = 10;

/// A configuration, from the first event that names it.
struct Configuration {
    micros: u64,
    event: usize,
    owners: Vec<u64>,
}

/// A message with a shard's contents.
struct Carried<'a> {
    micros: u64,
    event: usize,
    from: &'a str,
    to: &'a str,
    shard: u64,
    keys: &'a str,
}

/// The contents of a shard leave a group.
pub(super) struct Passage {
    pub(super) event: usize,
    pub(super) micros: u64,
    /// The group that gets them.
    pub(super) to: u64,
}

impl Carried<'_> {
    fn passage(&self) -> Passage {
        Passage { event: self.event, micros: self.micros, to: gid_of(self.to).unwrap_or(0) }
    }
}

/// A shard goes from one group to another.
#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) num: u64,
    pub(super) from: u64,
    pub(super) to: u64,
}

pub(super) struct Shards<'a> {
    configurations: BTreeMap<u64, Configuration>,
    /// By group and configuration: the first of its servers that has heard of it, and when.
    heard: BTreeMap<(u64, u64), (u64, usize, &'a str)>,
    carried: Vec<Carried<'a>>,
}

impl<'a> Shards<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut shards =
            Shards { configurations: BTreeMap::new(), heard: BTreeMap::new(), carried: Vec::new() };
        for (event, fields) in trace.events.iter().enumerate().filter(|(_, event)| event.topic() == "SHARD") {
            let (micros, server) = (fields.micros(), fields.server());
            match fields.what() {
                What::Configuration { num, shards: owners, .. } => {
                    shards.configurations.entry(num).or_insert(Configuration { micros, event, owners });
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

    pub(super) fn are_there(&self) -> bool {
        !self.configurations.is_empty()
    }

    /// The shard of a key, as the course divides them.
    pub(super) fn of_key(&self, key: &str) -> u64 {
        let count = self.configurations.values().next().map_or(USUAL, |config| config.owners.len());
        (key.bytes().next().map_or(0, usize::from) % count.max(1)) as u64
    }

    fn owner(&self, num: u64, shard: u64) -> u64 {
        let config = self.configurations.range(..=num).next_back();
        config.and_then(|(_, config)| config.owners.get(shard as usize).copied()).unwrap_or(0)
    }

    /// What happens to a shard, as the messages show it.
    pub(super) fn lines(&self, shard: u64) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut before = 0;
        for (&num, config) in &self.configurations {
            let owner = self.owner(num, shard);
            if owner != before {
                let (micros, event) = (config.micros, config.event);
                lines.push(Line { micros, event, text: given(num, shard, owner), is_step: true });
                let concerned = [before, owner].into_iter().filter_map(|gid| self.heard.get(&(gid, num)));
                lines.extend(concerned.map(|&(micros, event, server)| Line {
                    micros,
                    event,
                    text: format!("{server} is the first of its group to hear of configuration {num}"),
                    is_step: false,
                }));
            }
            before = owner;
        }
        let carried = self.carried.iter().filter(|carried| carried.shard == shard);
        lines.extend(carried.map(|Carried { micros, event, from, to, keys, .. }| {
            let text = format!("the contents of shard {shard} come from {from} to {to} (keys {keys})");
            Line { micros: *micros, event: *event, text, is_step: true }
        }));
        lines
    }

    /// From whom to whom a shard should have gone so far. While it is nobody's, it stays where it was.
    pub(super) fn moves(&self, shard: u64) -> Vec<Move> {
        let owners = self.configurations.keys().map(|&num| (num, self.owner(num, shard)));
        let owners: Vec<(u64, u64)> = owners.filter(|(_, owner)| *owner != 0).collect();
        let steps = owners.windows(2).filter(|pair| pair[0].1 != pair[1].1);
        steps.map(|pair| Move { num: pair[1].0, from: pair[0].1, to: pair[1].1 }).collect()
    }

    /// The event by which a configuration is known to be there.
    pub(super) fn made(&self, num: u64) -> Option<usize> {
        self.configurations.get(&num).map(|config| config.event)
    }

    /// Whether the contents of shards are known where they pass: if not once in a run, their absence says nothing.
    pub(super) fn sees_contents(&self) -> bool {
        !self.carried.is_empty()
    }

    /// When a shard has come to a group, after the event `since`: the event, and the time.
    pub(super) fn arrival(&self, shard: u64, gid: u64, since: usize) -> Option<(usize, u64)> {
        self.arrivals(shard, gid, since).next().map(|carried| (carried.event, carried.micros))
    }

    /// By which message a group has given a shard away that it had, if it had not got it back at that event.
    pub(super) fn departure(&self, shard: u64, gid: u64, at: usize) -> Option<Passage> {
        let last = self.last_passage(shard, gid, at)?;
        (gid_of(last.from) == Some(gid)).then(|| last.passage())
    }

    /// Whether a group had the contents of a shard at that event: it was the first to have it, or has got it, and has not given it away.
    pub(super) fn has(&self, shard: u64, gid: u64, at: usize) -> bool {
        match self.last_passage(shard, gid, at) {
            Some(carried) => gid_of(carried.to) == Some(gid),
            None => self.moves(shard).first().is_some_and(|first| first.from == gid),
        }
    }

    /// The message that has brought a group a shard, if it has not given it away since.
    pub(super) fn received(&self, shard: u64, gid: u64) -> Option<Passage> {
        let last = self.last_passage(shard, gid, usize::MAX)?;
        (gid_of(last.to) == Some(gid)).then(|| last.passage())
    }

    /// The next message after that event with which a group gives a shard away.
    pub(super) fn next_departure(&self, shard: u64, gid: u64, since: usize) -> Option<Passage> {
        let is_it = |carried: &&Carried<'_>| {
            carried.shard == shard && carried.event > since && gid_of(carried.from) == Some(gid)
        };
        self.carried.iter().find(is_it).map(Carried::passage)
    }

    /// The event by which the configuration is there that has sent a shard away; `None`: it is not known.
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

    /// The messages that have brought a shard to a group after that event.
    fn arrivals(&self, shard: u64, gid: u64, since: usize) -> impl Iterator<Item = &Carried<'a>> {
        let is_it = move |carried: &&Carried<'_>| {
            carried.shard == shard && carried.event > since && gid_of(carried.to) == Some(gid)
        };
        self.carried.iter().filter(is_it)
    }

    /// Whose a shard is by the newest configuration.
    pub(super) fn newest(&self, shard: u64) -> Option<String> {
        let num = *self.configurations.keys().next_back()?;
        Some(format!("{}, and is the newest", given(num, shard, self.owner(num, shard))))
    }

    /// The first step that the contents of a shard have not taken, in words too.
    pub(super) fn missing(&self, shard: u64) -> Option<(String, Move)> {
        let step = self.journey(shard).err().filter(|_| !self.heard.is_empty())?;
        let Move { num, from, to } = step;
        let missing = format!(
            "configuration {num} moves it from group {from} to group {to}, and no message has brought its contents there"
        );
        Some((missing, step))
    }

    /// The group that a shard has reached, and how it got there; none if it is on its way.
    pub(super) fn holder(&self, shard: u64) -> Option<(u64, Option<Passage>)> {
        let last = self.journey(shard).ok()?;
        let owner = self.owner(*self.configurations.keys().next_back()?, shard);
        (owner != 0).then_some((owner, last))
    }

    /// Shards that a group should have, and from whom, that have not come.
    pub(super) fn awaited(&self, gid: u64) -> Vec<(u64, u64)> {
        let count = self.configurations.values().next().map_or(0, |config| config.owners.len() as u64);
        let missing = (0..count).filter_map(|shard| Some((shard, self.journey(shard).err()?)));
        missing.filter(|(_, step)| step.to == gid).map(|(shard, step)| (shard, step.from)).collect()
    }

    /// By which message the contents of a shard have come to where they are; or the first step that they have not taken.
    fn journey(&self, shard: u64) -> Result<Option<Passage>, Move> {
        self.moves(shard).into_iter().try_fold(None, |last: Option<Passage>, step| {
            let begin = last.map_or(0, |last| last.event).max(self.made(step.num).unwrap_or(0));
            // What another group has sent there belongs to a later move.
            let is_it = |carried: &&Carried<'_>| gid_of(carried.from) == Some(step.from);
            self.arrivals(shard, step.to, begin)
                .find(is_it)
                .map(|carried| Some(carried.passage()))
                .ok_or(step)
        })
    }

    /// A configuration that takes a shard away from a group, if that has heard of it during these events; and when.
    pub(super) fn taken_away(&self, shard: u64, gid: u64, during: Range<usize>) -> Option<(u64, u64)> {
        let mut steps = self.moves(shard).into_iter().filter(|step| step.from == gid);
        steps.find_map(|Move { num, .. }| {
            let (micros, event, _) = self.heard.get(&(gid, num))?;
            during.contains(event).then_some((num, *micros))
        })
    }

    /// Groups that have heard of a later configuration, and never of one that moves this shard: they do not know where it is.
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
