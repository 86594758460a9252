//! Configurations, which assign shards to groups. The course provides this module.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};

/// The number of a group of servers. Groups are numbered from 1, and 0 means no group.
pub type Gid = u64;

/// The number of a configuration. Each change increments it.
pub type ConfigNum = u64;

/// The number of shards.
pub const SHARDS: usize = 12;

/// The group that serves all shards in the first configuration.
pub const FIRST_GID: Gid = 1;

/// The network name of the Lab 2 server in which controllers store configurations.
pub const CONFIG_SERVER: &str = "server-0-0";

/// Returns the shard that a key belongs to, which is its FNV-1a hash modulo [`SHARDS`].
pub fn key_to_shard(key: &str) -> usize {
    let step = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
    key.bytes().fold(2_166_136_261, step) as usize % SHARDS
}

/// An assignment of shards to groups. The default has number 0 and no groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ShardConfig {
    /// The number of this configuration.
    pub num: ConfigNum,
    /// The group that serves each shard.
    pub shards: [Gid; SHARDS],
    /// The network names of each group's servers, in the order of their indices.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

impl ShardConfig {
    /// Returns the next configuration, in which a new group has its share of the shards. Returns
    /// `None` if the group is already present.
    pub fn join(&self, gid: Gid, servers: Vec<String>) -> Option<ShardConfig> {
        let mut next = ShardConfig { num: self.num + 1, ..self.clone() };
        next.groups.insert(gid, servers).is_none().then(|| next.rebalanced())
    }

    /// Returns the next configuration, in which the other groups have taken over a group's shards.
    /// Returns `None` if the group is not present.
    pub fn leave(&self, gid: Gid) -> Option<ShardConfig> {
        let mut next = ShardConfig { num: self.num + 1, ..self.clone() };
        next.groups.remove(&gid).is_some().then(|| next.rebalanced())
    }

    /// Returns whether a group serves at least one shard.
    pub fn is_member(&self, gid: Gid) -> bool {
        self.shards.contains(&gid)
    }

    /// Converts the configuration to JSON, so that it can be stored as the value of a key.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("numbers and strings can be encoded")
    }

    /// Parses the result of [`ShardConfig::to_json`].
    ///
    /// # Errors
    /// Returns an error if the text is not such a result.
    pub fn from_json(text: &str) -> serde_json::Result<ShardConfig> {
        serde_json::from_str(text)
    }

    /// Assigns every shard to a group in the configuration, and evens out the groups' shard counts
    /// with as few moves as possible. Ties are broken in favour of the lowest group number and the
    /// lowest shard number.
    fn rebalanced(mut self) -> ShardConfig {
        for shard in 0..SHARDS {
            if !self.groups.contains_key(&self.shards[shard]) {
                self.shards[shard] = self.group_with_fewest_shards().unwrap_or(0);
            }
        }
        while let (Some(lightest), Some(heaviest)) =
            (self.group_with_fewest_shards(), self.group_with_most_shards())
            && self.shard_count(heaviest) > self.shard_count(lightest) + 1
            && let Some(owner) = self.shards.iter_mut().find(|owner| **owner == heaviest)
        {
            *owner = lightest;
        }
        self
    }

    /// Returns the number of shards that a group owns.
    fn shard_count(&self, gid: Gid) -> usize {
        self.shards.iter().filter(|&&owner| owner == gid).count()
    }

    /// Returns the group with the fewest shards.
    fn group_with_fewest_shards(&self) -> Option<Gid> {
        self.groups.keys().copied().min_by_key(|&gid| self.shard_count(gid))
    }

    /// Returns the group with the most shards.
    fn group_with_most_shards(&self) -> Option<Gid> {
        self.groups.keys().copied().min_by_key(|&gid| Reverse(self.shard_count(gid)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_the_same_shards_as_in_the_course() {
        let keys = ["", "a", "k0", "k1", "k2", "k3", "k4", "k5", "k6", "k7", "k8", "k9"];
        assert_eq!(keys.map(key_to_shard), [1, 4, 10, 9, 0, 11, 6, 5, 8, 7, 6, 5]);
    }

    #[test]
    fn shards_move_as_in_the_course() {
        let mut config = ShardConfig::default();
        let mut history = vec![config.shards];
        for step in 1..=17 {
            let next =
                if step <= 9 { config.join(step, Vec::new()) } else { config.leave(step - 8) };
            config = next.expect("each group joins once and leaves once");
            assert_eq!(config.num, step);
            history.push(config.shards);
        }
        assert_eq!(history[2], [2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1]);
        assert_eq!(history[5], [4, 3, 4, 5, 2, 2, 3, 3, 4, 5, 1, 1]);
        assert_eq!(history[9], [6, 6, 4, 5, 8, 2, 9, 3, 4, 5, 7, 1]);
        assert_eq!(history[13], [6, 6, 8, 1, 8, 1, 9, 7, 9, 6, 7, 1]);
        assert_eq!(history[16], [1, 1, 9, 1, 1, 1, 9, 9, 9, 9, 9, 1]);
        assert_eq!(history[17], [1; SHARDS]);
    }

    #[test]
    fn a_group_joins_and_leaves_only_once() {
        let first = ShardConfig::default().join(1, vec!["s1".into()]).expect("it is new");
        assert_eq!((first.join(1, Vec::new()), first.leave(2)), (None, None));
        assert_eq!(first.leave(1), Some(ShardConfig { num: 2, ..ShardConfig::default() }));
    }

    #[test]
    fn json_has_the_format_of_the_course() {
        let json = r#"{"Num":1,"Shards":[1,1,1,1,1,1,1,1,1,1,1,1],"Groups":{"1":["s1"]}}"#;
        let first = ShardConfig::default().join(1, vec!["s1".into()]).expect("it is new");
        assert_eq!(first.to_json(), json);
        assert_eq!(ShardConfig::from_json(json).expect("it is valid"), first);
    }
}
