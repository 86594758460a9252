//! The steps from which the checks of the milestones are built.

use std::{sync::Arc, time::Duration};

use clients::{Story, wait_until};
use shardctrler_tests::common::Gid;
use simulator::{Reliability::Reliable, Sim};
use tokio::{
    task::JoinHandle,
    time::{sleep, timeout},
};

use crate::{
    harness::{Client, Config, Delayed, SERVERS_PER_GROUP, Settings, Traffic, key2shard},
    ms,
};

/// The index of the group that owns [`Stage::key`] at first.
pub(super) const A: usize = 0;
/// The index of the group to which that key usually moves.
pub(super) const B: usize = 1;
/// One key in each shard.
pub(super) const KEYS: [&str; 10] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"];
/// The value of each group's key at the start.
pub(super) const OLD: &str = "old";
/// The time in which a group polls the controller several times, and acts on the answer.
pub(super) const REACTION_TIME: Duration = ms(500);
/// How long a call is watched that must not return.
pub(super) const WATCH_TIME: Duration = ms(1000);
/// How long an election or a deletion may take.
pub(super) const PATIENCE: Duration = ms(10_000);

/// Some groups that have joined together, and the story of what a check has done to them.
pub(super) struct Stage {
    pub(super) cfg: Config,
    pub(super) story: Story,
    /// For each group, a key that it owns at first.
    pub(super) keys: Vec<&'static str>,
    /// The key that moves. It is the key of group [`A`].
    pub(super) key: &'static str,
}

/// A write in progress.
pub(super) type Call = JoinHandle<()>;

impl Stage {
    /// Joins the groups in one configuration, so that no shard has to move, and sets each group's
    /// key to [`OLD`]. Also returns the client that did so, which knows that configuration.
    pub(super) async fn start(sim: &Sim, groups: usize, limit: Option<usize>) -> (Stage, Client) {
        let settings = Settings::new(Reliable).with_groups(groups).with_maxraftstate(limit);
        let cfg = Config::new(sim, settings).begin_with_test_title();
        let story = Story::new(sim);
        let config = story.complete("The first Join", cfg.join(&cfg.all_group_indices())).await;
        let (mut client, mut keys) = (cfg.make_client(), Vec::new());
        for group in 0..groups {
            let gid = cfg.group(group).gid;
            let key = KEYS.into_iter().find(|key| config.shards[key2shard(key)] == gid);
            story.check(key.is_some(), format!("The controller gave group {gid} no shard."));
            let key = key.unwrap_or_default();
            story.complete(&format!("The first Put to group {gid}"), client.put(key, OLD)).await;
            keys.push(key);
        }
        let key = keys[A];
        story.add(format!("Key {key} had the value {OLD:?} in group {}.", cfg.group(A).gid));
        (Stage { cfg, story, keys, key }, client)
    }

    pub(super) fn gid(&self, group: usize) -> Gid {
        self.cfg.group(group).gid
    }

    /// Returns a server that believes it leads the group, and waits for one if necessary.
    pub(super) async fn leader(&self, group: usize) -> usize {
        wait_until(PATIENCE, &|| self.cfg.leader(group).is_some()).await;
        let (leader, gid) = (self.cfg.leader(group), self.gid(group));
        self.story.check(leader.is_some(), format!("Group {gid} had no leader for {PATIENCE:?}."));
        leader.unwrap_or_default()
    }

    /// Asks the controller to assign the shard of `key` to a group.
    pub(super) async fn assign(&self, key: &str, group: usize) {
        let num =
            self.story.complete("A Move", self.cfg.move_shard(key2shard(key), group)).await.num;
        let gid = self.gid(group);
        self.story.add(format!("Configuration {num} gave the shard of key {key} to group {gid}."));
    }

    /// Assigns the shard of [`Stage::key`] to a group, and gives the groups time to react.
    pub(super) async fn move_to(&self, group: usize) {
        self.assign(self.key, group).await;
        sleep(REACTION_TIME).await;
    }

    /// Skips the test for this reason, unless its situation has come about.
    pub(super) fn require(&self, is_arranged: bool, reason: &str) {
        if !is_arranged {
            self.cfg.sim().skip(reason);
        }
    }

    /// Assigns the shard of [`Stage::key`] to group [`B`]. Returns whether `client`, which knows
    /// only the old configuration, soon gets no answer. Group [`B`] must be unable to serve it.
    pub(super) async fn take_shard_away(&self, mut client: Client) -> bool {
        self.assign(self.key, B).await;
        for _ in 0..6 {
            sleep(REACTION_TIME).await;
            if timeout(WATCH_TIME, client.get(self.key)).await.is_err() {
                self.story.add(format!("Group {} stopped serving the shard.", self.gid(A)));
                return true;
            }
        }
        false
    }

    /// Like [`Stage::take_shard_away`], but skips the test if the shard is still served.
    pub(super) async fn freeze_shard(&self, client: Client) {
        let is_frozen = self.take_shard_away(client).await;
        self.require(is_frozen, "the old owner did not stop serving a shard that it had lost");
    }

    /// Assigns the shard of [`Stage::key`] to group [`B`] while the groups are separated, and waits
    /// until a call between them has been lost.
    pub(super) async fn block_transfer(&self) {
        self.separate_groups();
        self.move_to(B).await;
        let has_begun = wait_until(PATIENCE, &|| self.cfg.shared.ends.has_delayed_requests()).await;
        self.require(has_begun, "neither group called the other after a shard was reassigned");
    }

    /// Blocks a transfer, and then lets it go on for `time` while the servers of `group` are cut
    /// off from each other and so cannot commit. Returns the server that led that group.
    pub(super) async fn transfer_without_commits(&self, group: usize, time: Duration) -> usize {
        let servers = [A, B].map(|group| self.cfg.group(group).server_names()).concat();
        let calls = self.cfg.shared.ends.watch(servers.clone(), servers);
        self.block_transfer().await;
        let (leader, gid) = (self.leader(group).await, self.gid(group));
        (0..SERVERS_PER_GROUP).for_each(|i| self.cfg.group(group).cluster.disconnect(i));
        self.story.add(format!("The servers of group {gid} were cut off from each other."));
        self.reconnect_groups();
        let is_retried = wait_until(PATIENCE, &|| calls.counts().arrived > 0).await;
        self.require(is_retried, "the transfer was not retried while a group could not commit");
        sleep(time).await;
        leader
    }

    /// Starts to count the calls of `client` to a group.
    pub(super) fn watch(&self, client: &Client, group: usize) -> Arc<Traffic> {
        let servers = self.cfg.group(group).server_names();
        self.cfg.shared.ends.watch(vec![client.name().to_owned()], servers)
    }

    /// Starts to count the calls of `client` to the controller.
    pub(super) fn watch_queries(&self, client: &Client) -> Arc<Traffic> {
        let servers = (0..SERVERS_PER_GROUP).map(|i| self.cfg.shared.controller.name(i));
        self.cfg.shared.ends.watch(vec![client.name().to_owned()], servers.collect())
    }

    /// Reads `key` with a new client, which asks the key's newest owner.
    pub(super) async fn get(&self, key: &str) -> String {
        self.story.complete(&format!("Get({key})"), self.cfg.make_client().get(key)).await
    }

    /// Fails unless the newest owner of `key` returns the value `wanted`.
    pub(super) async fn expect(&self, key: &str, wanted: &str) {
        self.story.check_value(key, &self.get(key).await, wanted);
    }

    /// Like [`Stage::expect`]. The test's rule is broken if the key is unavailable or empty.
    pub(super) async fn judge_presence(&self, key: &str, wanted: &str) {
        let judging = self.cfg.sim().judge_rule();
        let got = self.get(key).await;
        drop(judging);
        self.story.judge_value(key, &got, wanted, got.is_empty());
    }

    /// Expects [`Stage::key`] to be `new`. The test's rule is broken if it is still [`OLD`].
    pub(super) async fn judge_new_value(&self) {
        let got = self.get(self.key).await;
        self.story.judge_value(self.key, &got, "new", got == OLD);
    }

    /// Expects one `+` at the end of `key`. The test's rule is broken if there are more.
    pub(super) async fn judge_single_append(&self, key: &str) {
        let got = self.get(key).await;
        self.story.judge_value(key, &got, "old+", got.starts_with("old++"));
    }

    /// Lets `client` read [`Stage::key`] from group [`B`], which lacks its data. The test's rule is
    /// broken if the Get returns a wrong value.
    pub(super) async fn judge_rejection(&self, mut client: Client) {
        let calls = self.watch(&client, B);
        let answer = timeout(WATCH_TIME, client.get(self.key)).await;
        let has_arrived = calls.counts().arrived > 0;
        // A clerk that finds the data in some other way may return the right value.
        self.story.judge_value(self.key, answer.as_deref().unwrap_or(OLD), OLD, has_arrived);
        self.require(has_arrived, "no Get reached the group that lacked the key within a second");
    }

    /// Sets [`Stage::key`] with a new client, which asks the key's newest owner.
    pub(super) async fn put(&self, value: &str) {
        self.finish_put(self.start_put(self.cfg.make_client(), value), value).await;
    }

    /// Lets `client` start to set [`Stage::key`].
    pub(super) fn start_put(&self, mut client: Client, value: &str) -> Call {
        let (key, value) = (self.key, value.to_owned());
        tokio::spawn(async move { client.put(key, &value).await })
    }

    /// Waits for a Put of `value` that [`Stage::start_put`] has started.
    pub(super) async fn finish_put(&self, call: Call, value: &str) {
        let subject = format!("Put({}, {value:?})", self.key);
        self.story.complete(&subject, call).await.expect("the clerk does not panic");
        self.story.add(format!("{subject} returned."));
    }

    /// Lets `client` append `+` to the key of a group, and loses that group's reply. The client
    /// stays disconnected until [`Stage::resend`].
    pub(super) async fn lose_reply(&self, mut client: Client, group: usize) -> (String, Call) {
        let (key, name, ends) = (self.keys[group], client.name().to_owned(), &self.cfg.shared.ends);
        let leader = self.cfg.group(group).cluster.name(self.leader(group).await);
        ends.delay(Delayed::Replies, vec![name.clone()], vec![leader]);
        let call = tokio::spawn(async move { client.append(key, "+").await });
        let mut reader = self.cfg.make_client();
        let executed = async {
            while !reader.get(key).await.ends_with('+') {
                sleep(ms(50)).await;
            }
        };
        self.story.complete("A client that waited to read an Append", executed).await;
        if call.is_finished() {
            self.cfg.sim().skip("the leader changed before the test could lose its reply");
        }
        self.cfg.disconnect_client(&name);
        ends.end_delays();
        let gid = self.gid(group);
        self.story
            .add(format!("Group {gid} executed Append({key}, \"+\"), but the reply was lost."));
        (name, call)
    }

    /// Reconnects the client whose reply was lost, and waits for its Append.
    pub(super) async fn resend(&self, (name, call): (String, Call)) {
        self.cfg.connect_client(&name);
        self.story.complete("The Append", call).await.expect("the clerk does not panic");
        self.story.add("The Append's clerk was reconnected, and the call returned.");
    }

    /// Makes the calls between the groups wait until both have had time to learn of `change`, so
    /// that its transfers need no retry.
    pub(super) async fn change_without_race<T>(&self, change: impl Future<Output = T>) {
        let ends = &self.cfg.shared.ends;
        let servers = [A, B].map(|group| self.cfg.group(group).server_names()).concat();
        ends.delay(Delayed::Calls, servers.clone(), servers);
        change.await;
        sleep(REACTION_TIME).await;
        ends.release_delayed_calls();
        sleep(REACTION_TIME).await;
    }

    /// Makes the calls from one group to another fail, and keeps their requests.
    pub(super) fn delay_requests(&self, from: usize, to: usize) {
        let [from, to] = [from, to].map(|group| self.cfg.group(group).server_names());
        self.cfg.shared.ends.delay(Delayed::Requests, from, to);
    }

    /// Makes all calls between groups [`A`] and [`B`] fail, and keeps their requests.
    pub(super) fn separate_groups(&self) {
        self.delay_requests(A, B);
        self.delay_requests(B, A);
        self.story.add(format!(
            "The link between groups {} and {} failed.",
            self.gid(A),
            self.gid(B)
        ));
    }

    /// Lets the groups call each other again. The requests that were kept stay undelivered.
    pub(super) fn reconnect_groups(&self) {
        self.cfg.shared.ends.end_delays();
        self.story.add("The link was repaired.");
    }

    /// Connects all servers of a group to the controller, or disconnects them.
    pub(super) fn set_controller_reachable(&self, group: usize, reachable: bool) {
        let group = self.cfg.group(group);
        (0..SERVERS_PER_GROUP).for_each(|i| group.set_controller_reachable(i, reachable));
        let change = if reachable { "reconnected to" } else { "cut off from" };
        self.story.add(format!("Group {} was {change} the controller.", group.gid));
    }

    /// Holds back or releases the followers' replies to a group's leader. While they are held, the
    /// leader can append entries, but cannot commit them.
    pub(super) fn set_commits_held(&self, group: usize, leader: usize, held: bool) {
        let (cluster, net) = (&self.cfg.group(group).cluster, self.cfg.net());
        for end in (0..SERVERS_PER_GROUP).filter_map(|i| cluster.endpoint_name(leader, i)) {
            if held { net.hold_replies(end) } else { net.release(end) }
        }
    }

    /// Returns the size of the Raft state and the snapshot of each server of a group.
    pub(super) fn stored_bytes(&self, group: usize) -> Vec<usize> {
        let persisters = self.cfg.group(group).cluster.persisters();
        persisters.iter().map(|stored| stored.raft_state_size() + stored.snapshot_size()).collect()
    }

    /// Waits until some server of a group stores `bytes` more than now. Skips the test if the
    /// `entry` that should cause this takes longer than `limit`.
    pub(super) async fn wait_for_growth(
        &self,
        group: usize,
        entry: &str,
        bytes: usize,
        limit: Duration,
    ) {
        let before = self.stored_bytes(group);
        let has_grown =
            || self.stored_bytes(group).iter().zip(&before).any(|(now, old)| *now >= old + bytes);
        let reason = format!("group {} did not store {entry} within {limit:?}", self.gid(group));
        self.require(wait_until(limit, &has_grown).await, &reason);
    }

    /// Crashes the leader of a group.
    pub(super) async fn crash_leader(&self, group: usize) {
        self.cfg.shutdown_server(group, self.leader(group).await);
        self.story.add(format!("The leader of group {} crashed.", self.gid(group)));
    }

    /// Crashes all servers of a group.
    pub(super) fn shut_down(&self, group: usize) {
        self.cfg.shutdown_group(group);
        self.story.add(format!("Group {} was shut down.", self.gid(group)));
    }

    /// Crashes and restarts all servers of a group.
    pub(super) fn restart(&self, group: usize) {
        self.cfg.shutdown_group(group);
        self.cfg.start_group(group);
        self.story.add(format!("Group {} restarted.", self.gid(group)));
    }
}
