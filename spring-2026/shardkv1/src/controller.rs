//! The controller, which changes the configuration and moves shards accordingly.

use kvraft1::group::{RETRY_PAUSE, Request};
use kvsrv1::{KvClerk, Store, Version};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::{
    groups::{GroupClerks, MakeEnd, changes_servers_of_owner, has_owner},
    server::{Command, Output},
    shardcfg::{CONFIG_SERVER, SHARDS, ShardConfig},
};

/// The key under which the [`Record`] is stored.
const RECORD_KEY: &str = "configuration";

/// The state that all controllers share. It is a single value, so one versioned Put can both check
/// that nothing has changed and update it.
#[derive(Default, Serialize, Deserialize)]
struct Record {
    /// The configuration that clerks use. During a change, it still lists the old group of each
    /// shard that has moved.
    current: ShardConfig,
    /// The configuration to which shards are being moved, if a change is in progress.
    next: Option<ShardConfig>,
}

/// Another controller has completed the change that this controller was working on.
struct ChangeAlreadyCompleted;

/// A controller. It is a client with no state of its own, so any controller can replace any other.
pub struct ShardCtrler {
    storage: kvsrv1::Clerk,
    groups: GroupClerks,
}

impl ShardCtrler {
    /// Creates a controller that reaches [`CONFIG_SERVER`] and the groups through `make_end`.
    pub fn new(make_end: MakeEnd) -> ShardCtrler {
        let storage = kvsrv1::Clerk::new(make_end(CONFIG_SERVER));
        ShardCtrler { storage, groups: GroupClerks::new(make_end) }
    }

    /// Stores the first configuration, unless one is stored already. No shards are moved, so
    /// `config` must assign them all to [`FIRST_GID`](crate::shardcfg::FIRST_GID) or have no
    /// groups.
    ///
    /// # Cancel safety
    /// If the future is dropped, the configuration may still be stored.
    pub async fn init_config(&mut self, config: ShardConfig) {
        self.try_write(&Record { current: config, next: None }, 0).await;
    }

    /// Returns the latest configuration whose shards have all been moved.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn query(&mut self) -> ShardConfig {
        self.read_record().await.0.current
    }

    /// Completes the configuration change that is in progress, if there is one, because the
    /// controller that started it may have crashed. Call this on a controller that replaces
    /// another.
    ///
    /// # Cancel safety
    /// The same as for [`change_config_to`](Self::change_config_to).
    pub async fn init_controller(&mut self) {
        if let (Record { current, next: Some(next) }, version) = self.read_record().await {
            self.complete_config_change(&current, next, version).await;
        }
    }

    /// Proposes `new` as the successor of the current configuration, and returns when a successor
    /// has become current. That may be the proposal of another controller, so callers use
    /// [`query`](Self::query) to find out. If `new.num` is not the current number plus one, this
    /// ignores `new` and only completes any change in progress.
    ///
    /// A proposal that leaves a shard without a group is ignored, because the shard's keys would
    /// have nowhere to go. The last group therefore cannot leave. A proposal that gives a group
    /// other servers while it keeps a shard is ignored too, because the keys would stay on the old
    /// servers. Let the new servers join under another gid instead.
    ///
    /// # Cancel safety
    /// Dropping the future is like a crash of this controller. The proposal may still be stored, and
    /// shards may stay frozen until any controller completes this method or
    /// [`init_controller`](Self::init_controller).
    pub async fn change_config_to(&mut self, new: ShardConfig) {
        if !(0..SHARDS).all(|shard| has_owner(&new, shard)) {
            return;
        }
        let (record, version) = self.read_record().await;
        let strands_keys = |shard| changes_servers_of_owner(&record.current, &new, shard);
        if record.next.is_none()
            && record.current.num + 1 == new.num
            && !(0..SHARDS).any(strands_keys)
        {
            self.try_write(&Record { next: Some(new), ..record }, version).await;
        }
        // The Put in `try_write` may end with `Maybe`, but we need not know whose proposal was
        // stored. We complete the change that is in the record now, whichever controller proposed
        // it.
        self.init_controller().await;
    }

    /// Moves the shards and makes `next` the current configuration. `version` is the version of the
    /// record that announced this change.
    async fn complete_config_change(
        &mut self,
        current: &ShardConfig,
        next: ShardConfig,
        version: Version,
    ) {
        for shard in (0..SHARDS).filter(|&shard| current.shards[shard] != next.shards[shard]) {
            if let Err(ChangeAlreadyCompleted) =
                self.move_shard(shard, current, &next, version).await
            {
                return;
            }
        }
        // If the version has changed, another controller has already completed the change.
        self.try_write(&Record { current: next, next: None }, version).await;
    }

    /// Moves one shard. The old group deletes it only after the new group has installed it, so the
    /// move can be repeated from the start after a crash at any point.
    async fn move_shard(
        &mut self,
        shard: usize,
        from: &ShardConfig,
        to: &ShardConfig,
        version: Version,
    ) -> Result<(), ChangeAlreadyCompleted> {
        let num = to.num;
        if !has_owner(from, shard) {
            // The first configuration had no group, so the shard has no keys yet.
            let install = Command::Install { shard, num, store: Store::default() };
            return self.submit_to_shard_owner(to, shard, install, version).await.map(drop);
        }
        let frozen = self
            .submit_to_shard_owner(from, shard, Command::Freeze { shard, num }, version)
            .await?;
        // `Done` means that the old group has deleted the shard, so it was installed already.
        if let Output::Frozen(store) = frozen {
            self.submit_to_shard_owner(to, shard, Command::Install { shard, num, store }, version)
                .await?;
            self.submit_to_shard_owner(from, shard, Command::Delete { shard, num }, version)
                .await?;
        }
        Ok(())
    }

    /// Retries a command until the shard's group in `config` has executed it.
    ///
    /// A group that does not answer may be down for a while, or it may have left for good because
    /// another controller has completed the change. In the second case, the record has a new
    /// version.
    async fn submit_to_shard_owner(
        &mut self,
        config: &ShardConfig,
        shard: usize,
        command: Command,
        version: Version,
    ) -> Result<Output, ChangeAlreadyCompleted> {
        let mut request = Request::new(command);
        loop {
            let group =
                self.groups.clerk_for_shard(config, shard).expect("every shard has a group");
            if let Some(output) = group.try_submit(&mut request).await {
                return Ok(output);
            }
            if self.read_record().await.1 != version {
                return Err(ChangeAlreadyCompleted);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the record and its version. Before `init_config`, the record is empty.
    async fn read_record(&mut self) -> (Record, Version) {
        let Ok((text, version)) = self.storage.get(RECORD_KEY).await else {
            return (Record::default(), 0);
        };
        (serde_json::from_str(&text).expect("only controllers write this key"), version)
    }

    /// Replaces the shared record, unless another controller has changed it since it had version
    /// `version`. Either way, the record has a higher version afterwards.
    async fn try_write(&mut self, record: &Record, version: Version) {
        let text = serde_json::to_string(record).expect("numbers and strings can be encoded");
        self.storage.put(RECORD_KEY, &text, version).await.ok();
    }
}
