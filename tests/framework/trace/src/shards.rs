//! Determines which group owns each shard, and whether the trace shows that it has the data.

use std::{
    collections::{BTreeMap, HashSet},
    fmt,
};

use crate::{Event, EventKind, gid_of};

/// The owners of all shards in the newest configuration, as of one event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardTable {
    /// The index of the event from which the table holds.
    pub at: usize,
    /// The number of the configuration.
    pub num: u64,
    /// The state of each shard.
    pub shards: Vec<ShardState>,
}

/// The owner of a shard, and what the trace shows about its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardState {
    /// The group to which the configuration assigns the shard, or 0 for none.
    pub owner: u64,
    /// Whether that group has the data.
    pub holding: Holding,
}

/// What the trace shows about the data of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holding {
    /// No data has to move, because the shard has no owner, never had another one, or because the
    /// run has only a controller.
    NothingToMove,
    /// No event shows that the data has reached its owner.
    Unproven,
    /// A message has brought the data to a server of the owner, which may not have committed it.
    Carried,
    /// The owner has committed the data, or has served a request from it.
    Held,
}

impl fmt::Display for ShardState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let owner = self.owner;
        match self.holding {
            _ if owner == 0 => f.write_str("no group owns this shard"),
            Holding::NothingToMove => write!(f, "assigned to group {owner}"),
            Holding::Unproven => {
                write!(f, "assigned to group {owner}; no event shows that its data has arrived")
            }
            Holding::Carried => {
                write!(f, "assigned to group {owner}; a message has brought its data there")
            }
            Holding::Held => write!(f, "group {owner} has this shard"),
        }
    }
}

/// Returns the table after each event that changes it. `events` must be sorted by time.
pub fn shard_tables(events: &[&Event]) -> Vec<ShardTable> {
    let has_groups = events.iter().any(|event| gid_of(event.server()).is_some());
    let (mut known, mut tables) = (Evidence::default(), Vec::<ShardTable>::new());
    for (at, event) in events.iter().enumerate().filter(|(_, event)| event.topic() == "SHARD") {
        if !known.observe(event) {
            continue;
        }
        let Some((&num, owners)) = known.configurations.last_key_value() else { continue };
        let state = |(shard, &owner): (usize, &u64)| {
            let moves = has_groups && owner != 0;
            let holding =
                if moves { known.holding(shard, owner, num) } else { Holding::NothingToMove };
            ShardState { owner, holding }
        };
        let shards: Vec<ShardState> = owners.iter().enumerate().map(state).collect();
        if tables.last().is_none_or(|last| (last.num, &last.shards) != (num, &shards)) {
            tables.push(ShardTable { at, num, shards });
        }
    }
    tables
}

/// The facts about shards that the events so far have shown.
#[derive(Default)]
struct Evidence {
    /// The owners of the shards in each configuration.
    configurations: BTreeMap<u64, Vec<u64>>,
    /// The groups that had a shard in a configuration, as group, shard and configuration.
    held: HashSet<(u64, u64, u64)>,
    /// Likewise, the groups to which a message has brought a shard.
    carried: HashSet<(u64, u64, u64)>,
}

impl Evidence {
    /// Observes an event, and returns whether it shows something new.
    fn observe(&mut self, event: &Event) -> bool {
        match event.kind() {
            EventKind::Configuration { num, shards, .. } => {
                self.configurations.insert(num, shards).is_none()
            }
            EventKind::Moves { gid, num, shard } if event.name() == "pulled" => {
                self.carried.insert((gid, shard, num))
            }
            EventKind::Moves { gid, num, shard } | EventKind::Serves { gid, num, shard, .. } => {
                self.held.insert((gid, shard, num))
            }
            EventKind::Carries { to, shard, .. } => {
                // The event has no configuration, so it counts only if a single move can be meant.
                let Some(gid) = gid_of(to) else { return false };
                let arrivals = self.arrivals(shard as usize, gid);
                let is_open = |num: &u64| !self.carried.contains(&(gid, shard, *num));
                let open: Vec<u64> = arrivals.into_iter().filter(is_open).collect();
                open.len() == 1 && self.carried.insert((gid, shard, open[0]))
            }
            _ => false,
        }
    }

    /// Returns the owner of a shard in a configuration, if the trace has that configuration.
    fn owner(&self, shard: usize, num: u64) -> Option<u64> {
        if num == 0 { Some(0) } else { self.configurations.get(&num)?.get(shard).copied() }
    }

    /// Returns whether the trace shows that no group owned a shard before this configuration.
    fn was_never_owned_before(&self, shard: usize, num: u64) -> bool {
        (0..num).all(|earlier| self.owner(shard, earlier) == Some(0))
    }

    /// Returns the configurations in which a shard moves to `gid` from another group.
    fn arrivals(&self, shard: usize, gid: u64) -> Vec<u64> {
        let is_arrival = |&num: &u64| {
            self.owner(shard, num) == Some(gid)
                && !self.was_never_owned_before(shard, num)
                && self.owner(shard, num - 1) != Some(gid)
        };
        self.configurations.keys().copied().filter(is_arrival).collect()
    }

    /// Returns what is known about the data of a shard that `gid` owns in configuration `newest`.
    /// If the group has owned the shard before, events from that earlier time do not count.
    fn holding(&self, shard: usize, gid: u64, newest: u64) -> Holding {
        let is_owned = |num: &u64| self.owner(shard, *num) == Some(gid);
        let since = (1..=newest).rev().take_while(is_owned).last().unwrap_or(newest);
        let shows = |facts: &HashSet<_>| {
            (since..=newest).any(|num| facts.contains(&(gid, shard as u64, num)))
        };
        if shows(&self.held) {
            Holding::Held
        } else if self.was_never_owned_before(shard, since) {
            Holding::NothingToMove
        } else if shows(&self.carried) {
            Holding::Carried
        } else {
            Holding::Unproven
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Holding::*, *};

    fn configuration(num: u64, owner: u64) -> Value {
        json!({"topic": "SHARD", "event": "configuration", "num": num, "shards": format!("[{owner}]")})
    }

    fn step(name: &str, gid: u64, num: u64) -> Value {
        json!({"topic": "SHARD", "event": name, "gid": gid, "num": num, "shard": 0})
    }

    fn carried(to: &str) -> Value {
        json!({"topic": "SHARD", "event": "carried", "to": to, "shard": 0, "keys": "k", "bytes": 1})
    }

    /// Returns the last state of the only shard, in a run with groups.
    fn holding_after(events: &[Value]) -> Holding {
        let start = json!({"topic": "CRASH", "event": "start", "server": "server-100-0"});
        let event = |fields: &Value| Event {
            line: 1,
            fields: serde_json::from_value(fields.clone()).expect("an object"),
        };
        let events: Vec<Event> = [&start].into_iter().chain(events).map(event).collect();
        let tables = shard_tables(&events.iter().collect::<Vec<_>>());
        tables.last().expect("there is a configuration").shards[0].holding
    }

    #[test]
    fn a_group_has_a_shard_only_if_an_event_since_its_last_move_shows_it() {
        let moved = [configuration(1, 100), configuration(2, 101)];
        assert_eq!(holding_after(&moved[..1]), NothingToMove);
        assert_eq!(holding_after(&moved[1..]), Unproven, "the first owner is unknown");
        let back_and_forth = [configuration(3, 100), configuration(4, 101)];
        for (later, expected) in [
            (vec![configuration(3, 101)], Unproven),
            (vec![step("pulled", 101, 2)], Carried),
            (vec![carried("server-101-2")], Carried),
            (vec![carried("server-102-2")], Unproven),
            (vec![configuration(3, 101), step("installed", 101, 2)], Held),
            ([&back_and_forth[..], &[step("installed", 101, 2)]].concat(), Unproven),
            ([&back_and_forth[..], &[carried("server-101-2")]].concat(), Unproven),
        ] {
            assert_eq!(holding_after(&[&moved[..], &later].concat()), expected, "{later:?}");
        }
    }
}
