//! The steps from which the checks of the milestones are built.

use std::time::Duration;

use clients::{Story, wait_until};
use simulator::{Reliability::Reliable, Sim};
use tokio::{task::JoinHandle, time::sleep};

use crate::{
    harness::{Client, Config, Settings},
    official::generic::RECOVERY_TIMEOUT,
};

/// The key that the checks write and read.
pub(super) const KEY: &str = "k";
/// The labs' `maxraftstate` in the checks with snapshots.
pub(super) const RAFT_STATE_BYTES_MAX: usize = 1000;
/// How long a call is watched that must not return.
pub(super) const WATCH_TIME: Duration = Duration::from_secs(1);
/// The same, if the call's timeouts must fire meanwhile.
pub(super) const LONG_WATCH_TIME: Duration = Duration::from_secs(10);
/// The IDs of the servers.
pub(super) const ALL: [usize; 3] = [0, 1, 2];

/// The key that [`Stage::fill_log`] writes.
pub(super) const FILLER_KEY: &str = "filler";

/// Three servers, and the story of what a check has done to them.
pub(super) struct Stage {
    pub(super) cfg: Config,
    pub(super) story: Story,
}

/// Returns the two servers other than `server`.
pub(super) fn others(server: usize) -> [usize; 2] {
    [(server + 1) % ALL.len(), (server + 2) % ALL.len()]
}

impl Stage {
    /// Starts the servers, and waits until one of them has led for a second. The first milestones
    /// cannot handle a change of leader.
    pub(super) async fn start(sim: &Sim, raft_state_bytes_max: Option<usize>) -> Stage {
        let settings = Settings::new(ALL.len(), Reliable).with_maxraftstate(raft_state_bytes_max);
        let cfg = Config::new(sim, settings);
        let stage = Stage { cfg: cfg.begin_with_test_title(), story: Story::new(sim) };
        for _ in 0..10 {
            let leader = stage.leader().await;
            sleep(Duration::from_secs(1)).await;
            if stage.cfg.leader() == Some(leader) {
                break;
            }
        }
        stage
    }

    /// Returns a server that believes it is the leader, and waits for one if necessary.
    pub(super) async fn leader(&self) -> usize {
        wait_until(RECOVERY_TIMEOUT, &|| self.cfg.leader().is_some()).await;
        let leader = self.cfg.leader();
        self.story.check(leader.is_some(), format!("No server led within {RECOVERY_TIMEOUT:?}."));
        leader.unwrap_or_default()
    }

    /// Returns the term of `server`, if it believes that it is the leader.
    pub(super) fn term_led_by(&self, server: usize) -> Option<raft_storage::Term> {
        let (term, is_leader) = self.cfg.server(server).get_state();
        is_leader.then_some(term)
    }

    /// Returns how many requests `server` has received. While it is cut off, all come from clerks.
    pub(super) fn request_count(&self, server: usize) -> u64 {
        self.cfg.net().count(self.cfg.cluster().name(server))
    }

    /// Lets `client` start to set [`KEY`] at the cut-off `leader` alone. Skips the test unless the
    /// request arrives while that server still believes that it leads.
    pub(super) async fn start_put_at(
        &self,
        leader: usize,
        mut client: Client,
        value: &'static str,
    ) -> PendingWrite {
        let (number, before) = (client.number(), self.request_count(leader));
        self.cfg.disconnect_client(number, &others(leader));
        let call = tokio::spawn(async move { client.put(KEY, value).await });
        let has_arrived =
            wait_until(RECOVERY_TIMEOUT, &|| self.request_count(leader) > before).await;
        self.story.check(
            has_arrived,
            format!("A Put did not reach server {leader} within {RECOVERY_TIMEOUT:?}."),
        );
        if self.term_led_by(leader).is_none() {
            self.cfg.sim().skip("the leader that was cut off stepped down before a Put reached it");
        }
        self.story.add(format!("Put({KEY}, {value:?}) reached only server {leader}."));
        PendingWrite { number, call }
    }

    /// Reconnects all servers and the client of `put`, and waits for its call.
    pub(super) async fn heal(&self, put: PendingWrite) {
        self.cfg.connect_all();
        self.cfg.connect_client(put.number, &ALL);
        self.story.add("The partition healed.");
        self.story.complete("The waiting Put", put.call).await.expect("the clerk does not panic");
        self.story.add("The waiting Put returned.");
    }

    /// Returns a value that cannot be stored in much fewer than `bytes` bytes.
    pub(super) fn random_value(&self, bytes: usize) -> String {
        (0..bytes).map(|_| char::from(b'!' + self.cfg.random(93) as u8)).collect()
    }

    /// Cuts the leader off from the other servers, but not from clients, and returns its ID.
    pub(super) async fn cut_off_leader(&self) -> usize {
        let leader = self.leader().await;
        self.cfg.partition(&others(leader), &[leader]);
        self.story.add(format!("The leader, server {leader}, was cut off from the other servers."));
        leader
    }

    /// Sets [`KEY`] to `value` with a new client of these servers, and returns that client.
    pub(super) async fn put(&self, servers: &[usize], value: &str) -> Client {
        let (mut client, call) = (self.cfg.make_client(servers), format!("Put({KEY}, {value:?})"));
        self.story.complete(&call, client.put(KEY, value)).await;
        self.story.add(format!("{call} returned."));
        client
    }

    /// Reads [`KEY`] with a new client of these servers.
    pub(super) async fn get(&self, servers: &[usize]) -> String {
        self.story.complete("A Get", self.cfg.make_client(servers).get(KEY)).await
    }

    /// Fails if `key` has no value. A clerk that does nothing would otherwise pass a test that only
    /// waits for its Puts.
    pub(super) async fn check_has_value(&self, servers: &[usize], key: &str) {
        let got = self.story.complete("A Get", self.cfg.make_client(servers).get(key)).await;
        self.story.check(!got.is_empty(), format!("Get({key}) found no value after those Puts."));
    }

    /// Fails unless [`KEY`] has the value `wanted`. Only the value `stale` breaks the test's rule.
    pub(super) async fn judge_value(&self, servers: &[usize], wanted: &str, stale: &str) {
        let got = self.get(servers).await;
        self.story.judge_value(KEY, &got, wanted, got == stale);
    }

    /// Fails unless [`KEY`] has the value `+`. Only a repeated `+` breaks the test's rule.
    pub(super) async fn judge_single_append(&self, servers: &[usize]) {
        let got = self.get(servers).await;
        self.story.judge_value(KEY, &got, "+", got.starts_with("++"));
    }

    /// Lets a new client set [`KEY`] to `value`, or append to it, and loses the leader's reply. The
    /// client stays disconnected until [`Stage::resend`].
    pub(super) async fn lose_reply(&self, is_append: bool, value: &'static str) -> PendingWrite {
        let mut client = self.cfg.make_client(&ALL);
        self.story.complete("A Put of another key", client.put("other", "x")).await;
        let number = client.number();
        let end = self.cfg.name_of_clerk_endpoint(number, self.leader().await);
        self.cfg.net().hold_replies(&end);
        let call = tokio::spawn(async move {
            if is_append { client.append(KEY, value).await } else { client.put(KEY, value).await }
        });
        let mut reader = self.cfg.make_client(&ALL);
        let executed = async {
            while !reader.get(KEY).await.ends_with(value) {
                sleep(Duration::from_millis(50)).await;
            }
        };
        self.story.complete(&format!("A client that waited to read {value:?}"), executed).await;
        if call.is_finished() {
            self.cfg.sim().skip("the leader changed before the test could lose its reply");
        }
        self.cfg.disconnect_client(number, &ALL);
        self.cfg.net().lose_held(&end);
        let operation = if is_append { "Append" } else { "Put" };
        self.story
            .add(format!("{operation}({KEY}, {value:?}) took effect, but its reply was lost."));
        PendingWrite { number, call }
    }

    /// Reconnects the client whose reply was lost to these servers, and waits for its call.
    pub(super) async fn resend(&self, write: PendingWrite, servers: &[usize]) {
        self.cfg.connect_client(write.number, servers);
        let ended = self.story.complete("The call whose reply was lost", write.call).await;
        ended.expect("the clerk does not panic");
        self.story.add("The clerk whose reply was lost was reconnected, and its call returned.");
    }

    /// Makes these servers replace all earlier entries with a snapshot.
    pub(super) async fn force_snapshot(&self, servers: &[usize]) {
        self.fill_log(servers).await;
        let _judging = self.cfg.sim().judge_other_rule("kv-log-stays-short");
        self.check_logs_are_short();
    }

    /// Writes more than the log may hold to these servers, and waits for a second.
    pub(super) async fn fill_log(&self, servers: &[usize]) {
        let mut client = self.cfg.make_client(servers);
        let value = "x".repeat(RAFT_STATE_BYTES_MAX / 2);
        for _ in 0..20 {
            self.story.complete("A Put that fills the log", client.put(FILLER_KEY, &value)).await;
            // A follower that keeps up needs no snapshot from the leader, and must take its own.
            sleep(Duration::from_millis(20)).await;
        }
        self.story.add(format!("Twenty Puts of {} bytes filled the log.", value.len()));
        // A server may check the size of its log only from time to time.
        sleep(Duration::from_secs(1)).await;
    }

    /// Fails unless all servers have trimmed their logs after [`Stage::fill_log`].
    pub(super) fn check_logs_are_short(&self) {
        for (server, size) in self.cfg.log_sizes().into_iter().enumerate() {
            let outcome = format!(
                "A second later, the Raft state of server {server} had {size} bytes, more than \
                 eight times `maxraftstate`, which is {RAFT_STATE_BYTES_MAX}."
            );
            self.story.check(size <= 8 * RAFT_STATE_BYTES_MAX, outcome);
        }
    }

    /// Cuts a follower off from the other servers, and returns its ID.
    pub(super) async fn cut_off_follower(&self) -> usize {
        let follower = self.cfg.cluster().cut_off_follower().await;
        self.story.add(format!("Server {follower} was cut off."));
        follower
    }

    /// Lets the cut-off server `lagging` catch up, and makes it the leader.
    pub(super) async fn catch_up_and_promote(&self, lagging: usize) {
        self.cfg.cluster().catch_up_and_promote(lagging).await;
        self.story.add(format!("Server {lagging} caught up, and was elected."));
    }

    /// Crashes and restarts all servers.
    pub(super) fn restart_all(&self) {
        ALL.into_iter().for_each(|i| self.cfg.start_server(i));
        self.cfg.connect_all();
        self.story.add("All servers restarted.");
    }
}

/// A write whose client is still waiting.
pub(super) struct PendingWrite {
    number: u64,
    pub(super) call: JoinHandle<()>,
}
