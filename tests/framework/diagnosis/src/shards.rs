//! Tracks each shard's owner in every configuration, which groups have learned of each
//! configuration, and which messages carried the shard's data.

use std::{collections::BTreeMap, ops::Range};

use trace::{EventKind, Trace, gid_of};

use crate::{Line, Moment};

/// The course's number of shards, which is assumed if there is no configuration.
const DEFAULT_SHARD_COUNT: usize = 10;

/// A configuration, taken from the first event that mentions it.
struct Configuration {
    micros: u64,
    event: usize,
    owners: Vec<u64>,
}

/// A message that carries a shard's data.
struct ShardMessage<'a> {
    micros: u64,
    event: usize,
    from: &'a str,
    to: &'a str,
    shard: u64,
    keys: &'a str,
}

/// A reassignment of a shard from one group to another.
#[derive(Clone, Copy)]
pub(super) struct ShardMove {
    pub(super) num: u64,
    pub(super) from: u64,
    pub(super) to: u64,
}

/// What a trace shows about configurations and shard transfers.
pub(super) struct Shards<'a> {
    configurations: BTreeMap<u64, Configuration>,
    /// For each group and configuration, when the group first learned of it and on which server.
    heard: BTreeMap<(u64, u64), (u64, usize, &'a str)>,
    carried: Vec<ShardMessage<'a>>,
    /// Whether a key's shard follows from its FNV-1a hash, as in 2026, or from its first byte.
    hashes_keys: bool,
}

impl<'a> Shards<'a> {
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut shards = Shards {
            configurations: BTreeMap::new(),
            heard: BTreeMap::new(),
            carried: Vec::new(),
            hashes_keys: crate::has_versioned_puts(trace),
        };
        for (event, fields) in
            trace.events.iter().enumerate().filter(|(_, event)| event.topic() == "SHARD")
        {
            let (micros, server) = (fields.micros(), fields.server());
            match fields.kind() {
                EventKind::Configuration { num, shards: owners, .. } => {
                    shards.configurations.entry(num).or_insert(Configuration {
                        micros,
                        event,
                        owners,
                    });
                }
                EventKind::Hears { num } => {
                    let gid = gid_of(server).unwrap_or(0);
                    shards.heard.entry((gid, num)).or_insert((micros, event, server));
                }
                EventKind::Carries { to, shard, keys, .. } => {
                    shards.carried.push(ShardMessage {
                        micros,
                        event,
                        from: server,
                        to,
                        shard,
                        keys,
                    });
                }
                _ => {}
            }
        }
        shards
    }

    /// Returns the number of the newest configuration that a server of this group has received.
    pub(super) fn newest_received_configuration(&self, gid: u64) -> Option<u64> {
        self.heard.range((gid, 0)..=(gid, u64::MAX)).next_back().map(|((_, num), _)| *num)
    }

    /// Returns whether a server of this group has received configuration `num`.
    pub(super) fn has_received_configuration(&self, gid: u64, num: u64) -> bool {
        self.heard.contains_key(&(gid, num))
    }

    /// Returns whether, before `at`, the group received a configuration after `num` that gives it
    /// the shard. If so, configuration `num` does not prove that the group lacked the shard.
    pub(super) fn may_have_regained_shard(
        &self,
        gid: u64,
        shard: u64,
        num: u64,
        at: Moment,
    ) -> bool {
        self.heard.range((gid, num + 1)..=(gid, u64::MAX)).any(
            |(&(_, later), &(micros, event, _))| {
                Moment { event, micros } < at && self.owner(later, shard) == gid
            },
        )
    }

    /// Returns the number of the configuration since which the shard has had its present owner.
    pub(super) fn last_owner_change_configuration(&self, shard: u64) -> u64 {
        let owner = self.owner(u64::MAX, shard);
        let unchanged =
            self.configurations.keys().rev().take_while(|&&num| self.owner(num, shard) == owner);
        unchanged.last().copied().unwrap_or(0)
    }

    /// Returns whether the run has shards, which is the case if the trace has any configuration.
    pub(super) fn has_configurations(&self) -> bool {
        !self.configurations.is_empty()
    }

    /// Returns a key's shard, using the course's mapping.
    pub(super) fn shard_of_key(&self, key: &str) -> u64 {
        let count = self
            .configurations
            .values()
            .next()
            .map_or(DEFAULT_SHARD_COUNT, |config| config.owners.len());
        let step = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
        let number = if self.hashes_keys {
            key.bytes().fold(2_166_136_261, step)
        } else {
            key.bytes().next().map_or(0, u32::from)
        };
        u64::from(number) % count.max(1) as u64
    }

    /// Returns the group that owns the shard in configuration `num`, or 0 if none does.
    pub(super) fn owner(&self, num: u64, shard: u64) -> u64 {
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
                lines.push(Line {
                    micros,
                    event,
                    text: format_assignment(num, shard, owner),
                    is_step: true,
                });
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
        lines.extend(carried.map(|ShardMessage { micros, event, from, to, keys, .. }| {
            let text =
                format!("the contents of shard {shard} come from {from} to {to} (keys {keys})");
            Line { micros: *micros, event: *event, text, is_step: true }
        }));
        lines
    }

    /// Returns the shard's changes of owner, as the configurations require them. Configurations
    /// that assign the shard to no group are skipped, because its data then stays with the previous
    /// owner.
    pub(super) fn moves(&self, shard: u64) -> Vec<ShardMove> {
        let owners = self.configurations.keys().map(|&num| (num, self.owner(num, shard)));
        let owners: Vec<(u64, u64)> = owners.filter(|(_, owner)| *owner != 0).collect();
        let steps = owners.windows(2).filter(|pair| pair[0].1 != pair[1].1);
        steps.map(|pair| ShardMove { num: pair[1].0, from: pair[0].1, to: pair[1].1 }).collect()
    }

    /// Returns the first event that shows that the configuration exists.
    pub(super) fn configuration_first_seen_at(&self, num: u64) -> Option<Moment> {
        let config = self.configurations.get(&num)?;
        Some(Moment { event: config.event, micros: config.micros })
    }

    /// Returns the number and the shards' owners of each configuration.
    pub(super) fn configurations(&self) -> impl Iterator<Item = (u64, &[u64])> {
        self.configurations.iter().map(|(num, config)| (*num, &config.owners[..]))
    }

    /// Returns the numbers of all shards.
    pub(super) fn shard_numbers(&self) -> Range<u64> {
        0..self.configurations.values().next().map_or(0, |config| config.owners.len() as u64)
    }

    /// Finds the first configuration that changes the shards of group `gid`, but that the group
    /// never received although it received a later one. Returns the number of the skipped
    /// configuration, the number of the later one, and when the group received the later one.
    pub(super) fn first_skipped_configuration(&self, gid: u64) -> Option<(u64, u64, Moment)> {
        let owns = |num: u64, shard: u64| self.owner(num, shard) == gid;
        let changes = |num: &u64| {
            self.shard_numbers()
                .any(|shard| owns(*num, shard) != owns(num.saturating_sub(1), shard))
        };
        let own = self.configurations.keys().copied().filter(changes);
        let missed = own.filter(|num| !self.heard.contains_key(&(gid, *num))).min()?;
        let ((_, later), &(micros, event, _)) =
            self.heard.range((gid, missed)..=(gid, u64::MAX)).next()?;
        Some((missed, *later, Moment { event, micros }))
    }
}

/// Returns the history line that states which group a configuration assigns a shard to.
fn format_assignment(num: u64, shard: u64, owner: u64) -> String {
    match owner {
        0 => format!("configuration {num} gives shard {shard} to nobody"),
        _ => format!("configuration {num} gives shard {shard} to group {owner}"),
    }
}
