//! Who had a shard when, as the controller's configurations tell it.

use std::collections::BTreeMap;

use shardctrler::{Clerk, Config, ConfigNum, Gid, NO_GROUP};

/// A group had a shard.
#[derive(Clone, Copy)]
pub(crate) struct Held {
    pub(crate) by: Gid,
    /// The configuration that gave it the shard.
    pub(crate) since: ConfigNum,
}

/// The configurations that have been asked for.
pub(crate) struct History {
    clerk: Clerk,
    configs: BTreeMap<ConfigNum, Config>,
}

impl History {
    pub(crate) fn new(clerk: Clerk) -> History {
        History { clerk, configs: BTreeMap::new() }
    }

    pub(crate) async fn at(&mut self, num: ConfigNum) -> &Config {
        if !self.configs.contains_key(&num) {
            self.configs.insert(num, self.clerk.query(num).await);
        }
        &self.configs[&num]
    }

    /// The last group that had the shard before configuration `num`.
    pub(crate) async fn before(&mut self, shard: usize, num: ConfigNum) -> Option<Held> {
        let mut held: Option<Held> = None;
        for since in (1..num).rev() {
            let by = self.at(since).await.shards[shard];
            if by == NO_GROUP {
                continue;
            }
            if held.is_some_and(|held| held.by != by) {
                break;
            }
            held = Some(Held { by, since });
        }
        held
    }
}

#[cfg(test)]
impl History {
    /// As if these had been asked for.
    pub(crate) fn known(configs: impl IntoIterator<Item = Config>) -> History {
        let configs = configs.into_iter().map(|config| (config.num, config)).collect();
        History { clerk: Clerk::new(&[]), configs }
    }
}

#[cfg(test)]
mod tests {
    use shardctrler::N_SHARDS;

    use super::*;

    /// Goal: a shard comes back from those who had it last. Method: group 1 has it, then nobody, then group 1 again,
    /// and group 2 gets it.
    #[tokio::test]
    async fn a_shard_that_was_nobodys_has_a_holder() {
        let owners = [NO_GROUP, 1, 1, NO_GROUP, 1, 2, NO_GROUP].into_iter();
        let mut history = History::known(owners.zip(0..).map(|(gid, num)| Config {
            num,
            shards: [gid; N_SHARDS],
            ..Config::default()
        }));
        for (num, expected) in [(7, Some((2, 5))), (5, Some((1, 1))), (1, None)] {
            let held = history.before(0, num).await;
            assert_eq!(held.map(|held| (held.by, held.since)), expected, "before {num}");
        }
    }
}
