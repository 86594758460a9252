//! Finds the past owners of a shard in the controller's configurations.

use std::collections::BTreeMap;

use shardctrler::{Clerk, Config, ConfigNum, Gid, NO_GROUP};

/// A period during which one group owned a shard.
#[derive(Clone, Copy)]
pub(crate) struct OwnershipPeriod {
    pub(crate) gid: Gid,
    /// The configuration that assigned the shard to the group.
    pub(crate) since: ConfigNum,
}

/// A cache of the controller's configurations.
pub(crate) struct ConfigCache {
    clerk: Clerk,
    configs: BTreeMap<ConfigNum, Config>,
}

impl ConfigCache {
    pub(crate) fn new(clerk: Clerk) -> ConfigCache {
        ConfigCache { clerk, configs: BTreeMap::new() }
    }

    /// Returns configuration `num`, and fetches it from the controller if it is not cached.
    pub(crate) async fn fetch_config(&mut self, num: ConfigNum) -> &Config {
        if !self.configs.contains_key(&num) {
            self.configs.insert(num, self.clerk.query(num).await);
        }
        &self.configs[&num]
    }

    /// Returns the last owner of the shard before configuration `num`.
    pub(crate) async fn last_owner_before(
        &mut self,
        shard: usize,
        num: ConfigNum,
    ) -> Option<OwnershipPeriod> {
        let mut ownership: Option<OwnershipPeriod> = None;
        for since in (1..num).rev() {
            let gid = self.fetch_config(since).await.shards[shard];
            if gid == NO_GROUP {
                continue;
            }
            if ownership.is_some_and(|ownership| ownership.gid != gid) {
                break;
            }
            ownership = Some(OwnershipPeriod { gid, since });
        }
        ownership
    }
}

#[cfg(test)]
impl ConfigCache {
    /// Creates a cache that contains these configurations and has no controller.
    pub(crate) fn from_configs(configs: impl IntoIterator<Item = Config>) -> ConfigCache {
        let configs = configs.into_iter().map(|config| (config.num, config)).collect();
        ConfigCache { clerk: Clerk::new(&[]), configs }
    }
}

#[cfg(test)]
mod tests {
    use shardctrler::N_SHARDS;

    use super::*;

    /// The shard belongs to group 1, then to no group, then to group 1 again, and then to group 2.
    #[tokio::test]
    async fn a_period_without_an_owner_is_skipped() {
        let owners = [NO_GROUP, 1, 1, NO_GROUP, 1, 2, NO_GROUP].into_iter();
        let mut history = ConfigCache::from_configs(owners.zip(0..).map(|(gid, num)| Config {
            num,
            shards: [gid; N_SHARDS],
            ..Config::default()
        }));
        for (num, expected) in [(7, Some((2, 5))), (5, Some((1, 1))), (1, None)] {
            let ownership = history.last_owner_before(0, num).await;
            assert_eq!(
                ownership.map(|ownership| (ownership.gid, ownership.since)),
                expected,
                "before {num}"
            );
        }
    }
}
