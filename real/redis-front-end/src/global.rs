//! Executes the commands that concern the servers, or all keys of this server's group.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures::future::try_join_all;

use crate::{
    Batch, Dispatcher, Frame, GlobalCommand, Step, Store,
    client::REDIS_VERSION,
    cluster,
    deadline::{Arrival, Deadline},
    glob,
    limits::{REPLY_BYTES_MAX, TOO_MANY_KEYS},
    text,
};

/// The low bits of a `SCAN` cursor hold a position in a shard, and the other bits hold the shard.
const SLOT_BITS: u32 = 16;

/// Why a server that forwards commands for other groups' keys does not list its own group's.
const ONE_GROUP_ONLY: &str = "ERR this server forwards commands to all groups, but KEYS, SCAN and DBSIZE would cover only its \
    own. To watch shards move, use CLUSTER NODES or `kvctl query`. To list one group's keys, start \
    its servers with --elsewhere moved";

impl<S: Store> Dispatcher<S> {
    pub(crate) async fn execute_global_command(
        &self,
        global_command: GlobalCommand,
        arrival: Arrival<'_>,
    ) -> Frame {
        arrival.record_start();
        let deadline = self.read_deadline(arrival);
        let answer = match global_command {
            GlobalCommand::Info(sections) => Ok(self.info_reply(&sections).await),
            GlobalCommand::Cluster(name) => {
                Ok(self.cluster_reply(&name, self.write_deadline(arrival, 0)).await)
            }
            GlobalCommand::Size | GlobalCommand::Keys(_) | GlobalCommand::Scan(..)
                if S::IS_SHARDED && !self.options.redirect =>
            {
                Err(Frame::Error(ONE_GROUP_ONLY.into()))
            }
            GlobalCommand::Size => {
                self.sum_over_shards(Step::Size, deadline).await.map(Frame::Integer)
            }
            GlobalCommand::Keys(pattern) => self.keys_reply(&pattern, deadline).await,
            GlobalCommand::Scan(cursor, pattern) => {
                self.scan_shards(cursor, &pattern, deadline).await
            }
        };
        answer.unwrap_or_else(|error_reply| error_reply)
    }

    /// Answers `INFO` with the requested sections. A server that forwards commands to the leader
    /// accepts writes, so it calls itself a master.
    async fn info_reply(&self, wanted: &[String]) -> Frame {
        let status = self.local.status().await;
        let role = if status.is_leader() || !self.options.redirect { "master" } else { "slave" };
        let sections = [
            ("Server", format!("redis_version:{REDIS_VERSION}\r\nserver_name:{}\r\n", status.name)),
            (
                "Replication",
                format!(
                    "role:{role}\r\nconnected_slaves:0\r\nmaster_repl_offset:{}\r\n",
                    status.last_applied
                ),
            ),
            ("Cluster", "cluster_enabled:1\r\n".into()),
            (
                "Raft",
                format!(
                    "raft_role:{}\r\nraft_term:{}\r\nraft_commit_index:{}\r\nraft_last_applied:{}\r\n",
                    status.role, status.term, status.commit_index, status.last_applied
                ),
            ),
        ];
        let is_wanted = |section: &str| {
            let selects_it = |word: &String| {
                word.eq_ignore_ascii_case(section)
                    || ["all", "default", "everything"].contains(&word.as_str())
            };
            wanted.is_empty() || wanted.iter().any(selects_it)
        };
        let answer = sections.iter().filter(|(name, _)| is_wanted(name));
        let answer: Vec<String> =
            answer.map(|(name, fields)| format!("# {name}\r\n{fields}")).collect();
        Frame::Bulk(answer.join("\r\n"))
    }

    async fn cluster_reply(&self, subcommand: &str, deadline: Deadline<'_>) -> Frame {
        let groups = || {
            cluster::groups_with_leaders(
                &self.store,
                |group| !group.slots.is_empty(),
                deadline.instant(),
            )
        };
        match subcommand {
            "info" => cluster::cluster_info_reply(&self.store.groups().await),
            "myid" => Frame::bulk(self.local.status().await.name),
            "nodes" => cluster::cluster_nodes_reply(&groups().await, &self.local.status().await),
            "shards" => cluster::cluster_shards_reply(&groups().await),
            "slots" => cluster::cluster_slots_reply(&groups().await),
            _ => Frame::Error(
                "ERR CLUSTER supports only INFO, KEYSLOT, MYID, NODES, SHARDS and SLOTS".into(),
            ),
        }
    }

    /// Executes a read on every shard of this server's group.
    async fn read_all_shards(
        &self,
        step: Step,
        deadline: Deadline<'_>,
    ) -> Result<Vec<Frame>, Frame> {
        let shard_key_prefixes = self.store.shard_key_prefixes().into_iter().enumerate();
        let shard_key_prefixes =
            shard_key_prefixes.filter_map(|(shard, routing_key)| Some((shard, routing_key?)));
        try_join_all(
            shard_key_prefixes
                .map(|routing_key| self.read_shard(routing_key, step.clone(), deadline)),
        )
        .await
    }

    /// Executes a read-only step on one shard, and returns its result.
    async fn read_shard(
        &self,
        (shard, routing_key): (usize, String),
        step: Step,
        deadline: Deadline<'_>,
    ) -> Result<Frame, Frame> {
        let batch = Batch { routing_key, steps: vec![step] };
        let answers = self.clerks.execute(&self.store, (shard, None), batch, deadline).await;
        let answers = answers.inspect_err(|_| deadline.record_failure(shard))?;
        Ok(answers.into_iter().next().unwrap_or(Frame::Null))
    }

    /// Returns whether the group that owns `routing_key` lacks space for `new_bytes`. This asks the
    /// group, because the local state may miss recent writes and deletions. The limits of other
    /// groups are unknown, so they never count as full. Returns `None` if the group does not
    /// answer.
    pub(crate) async fn is_full(
        &self,
        routing_key: &str,
        new_bytes: usize,
        deadline: Deadline<'_>,
    ) -> Option<bool> {
        let written = self.recently_written.swap(new_bytes, Ordering::Relaxed);
        let Some(limit) = self.local.size_limit() else { return Some(false) };
        if !self
            .store
            .shard_key_prefixes()
            .iter()
            .flatten()
            .any(|ours| routing_key.starts_with(ours))
        {
            return Some(false);
        }
        let stored = self.sum_over_shards(Step::Bytes, deadline).await.ok()?;
        let is_full = stored + new_bytes as i64 > limit as i64;
        if is_full {
            // The local state may still show room, so the next write must ask too.
            self.recently_written.fetch_add(written, Ordering::Relaxed);
        }
        Some(is_full)
    }

    /// Returns the sum of a step's results over all shards of this server's group.
    async fn sum_over_shards(&self, step: Step, deadline: Deadline<'_>) -> Result<i64, Frame> {
        let shards = self.read_all_shards(step, deadline).await?;
        Ok(shards
            .iter()
            .map(|shard| if let Frame::Integer(shard) = shard { *shard } else { 0 })
            .sum())
    }

    async fn keys_reply(&self, pattern: &Bytes, deadline: Deadline<'_>) -> Result<Frame, Frame> {
        let shards = self.read_all_shards(Step::Keys, deadline).await?;
        if shards.iter().any(|shard| matches!(shard, Frame::Error(_))) {
            return Err(Frame::Error(TOO_MANY_KEYS.into()));
        }
        let keys: Vec<_> =
            shards.into_iter().flat_map(|shard| matching_keys::<S>(shard, pattern)).collect();
        let length = |key: &Frame| if let Frame::Bulk(key) = key { key.len() } else { 0 };
        if keys.iter().map(length).sum::<usize>() > REPLY_BYTES_MAX {
            return Err(Frame::Error(TOO_MANY_KEYS.into()));
        }
        Ok(Frame::Array(keys))
    }

    async fn scan_shards(
        &self,
        cursor: u64,
        pattern: &Bytes,
        deadline: Deadline<'_>,
    ) -> Result<Frame, Frame> {
        let shard_key_prefixes = self.store.shard_key_prefixes();
        let (first, slot) = ((cursor >> SLOT_BITS) as usize, cursor as u16);
        // Skip a shard that has moved to another group since the scan began.
        let next_owned = shard_key_prefixes
            .into_iter()
            .enumerate()
            .skip(first)
            .find_map(|(number, routing_key)| Some((number, routing_key?)));
        let Some((number, routing_key)) = next_owned else { return Ok(scan_reply(0, Vec::new())) };
        let step = Step::Scan(if number == first { slot } else { 0 });
        let mut keys = match self.read_shard((number, routing_key), step, deadline).await? {
            Frame::Array(keys) if !keys.is_empty() => keys,
            error_reply => return Err(error_reply),
        };
        let next = match keys.remove(0) {
            Frame::Integer(next) if next > 0 => ((number as u64) << SLOT_BITS) + next as u64,
            _ if self.store.shard_key_prefixes().iter().skip(number + 1).any(Option::is_some) => {
                (number as u64 + 1) << SLOT_BITS
            }
            _ => 0,
        };
        Ok(scan_reply(next, matching_keys::<S>(Frame::Array(keys), pattern)))
    }
}

/// Returns a reply to `SCAN`, which holds the next cursor and some keys.
pub(crate) fn scan_reply(next: u64, keys: Vec<Frame>) -> Frame {
    Frame::Array(vec![Frame::Bulk(next.to_string()), Frame::Array(keys)])
}

/// Converts stored keys to the clients' names, and returns those that match the pattern.
fn matching_keys<S: Store>(keys: Frame, pattern: &Bytes) -> Vec<Frame> {
    let Frame::Array(keys) = keys else { return Vec::new() };
    let keys = keys.into_iter().filter_map(|key| {
        let Frame::Bulk(key) = key else { return None };
        let client_key = S::client_key(&key);
        glob::matches(pattern, &text::to_bytes(client_key)).then(|| Frame::bulk(client_key))
    });
    keys.collect()
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        time::Instant,
    };

    use super::*;
    use crate::{
        ClientOptions, Group, NodeStatus, Term, deadline::ConnectionClock, store::FixedServer,
    };

    /// A store with four shards of 10 bytes each. Another group owns the second shard, and a scan
    /// of the first takes two steps.
    #[derive(Clone, Default)]
    struct ShardedStore {
        received: Arc<Mutex<Vec<(String, Step)>>>,
        is_silent: bool,
    }

    impl Store for ShardedStore {
        type Clerk = ShardedStore;
        const TRIES_LOCAL_FIRST: bool = true;

        fn clerk(&self) -> ShardedStore {
            self.clone()
        }

        async fn submit(
            ShardedStore { received, is_silent, .. }: &mut ShardedStore,
            batch: Batch,
        ) -> String {
            if *is_silent {
                std::future::pending::<()>().await;
            }
            let Batch { routing_key, steps } = batch;
            let answer = match (&*routing_key, &steps[0]) {
                ("a", Step::Scan(0)) => {
                    Frame::Array(vec![Frame::Integer(5), Frame::bulk("ak"), Frame::bulk("ax")])
                }
                (_, Step::Scan(_)) => Frame::Array(vec![Frame::Integer(0)]),
                _ => Frame::Integer(10),
            };
            received.lock().expect("not poisoned").push((routing_key, steps[0].clone()));
            let mut text = String::new();
            answer.write(&mut text);
            text
        }

        fn client_key(kept: &str) -> &str {
            &kept[1..]
        }

        fn shard_key_prefixes(&self) -> Vec<Option<String>> {
            [Some("a"), None, Some("c"), Some("d")]
                .map(|routing_key| routing_key.map(str::to_owned))
                .into()
        }

        fn leader_term(&self, _: u16) -> Option<Term> {
            None
        }

        async fn groups(&self) -> Vec<Group> {
            Vec::new()
        }
    }

    fn dispatcher(bytes_max: usize) -> Dispatcher<ShardedStore> {
        let options =
            ClientOptions { redirect: false, write_timeout: std::time::Duration::from_secs(1) };
        Dispatcher::new(
            ShardedStore::default(),
            FixedServer {
                status: NodeStatus::for_test("me", "follower", ""),
                size_limit: Some(bytes_max),
            },
            options,
            crate::ShutdownLock::default(),
        )
    }

    /// Returns the arrival of a command that arrives now.
    fn arrival(clock: &ConnectionClock) -> Arrival<'_> {
        Arrival { clock, time: Instant::now() }
    }

    /// Returns a deadline one second from now.
    fn deadline_in_one_second(clock: &ConnectionClock) -> Deadline<'_> {
        arrival(clock).deadline(std::time::Duration::from_secs(1))
    }

    /// A scan visits each shard once and then ends. Its pattern is matched against the keys as
    /// clients name them, not as they are stored.
    #[tokio::test(start_paused = true)]
    async fn a_scan_visits_all_shards() {
        let clock = &ConnectionClock::default();
        let (dispatcher, mut cursor) = (dispatcher(0), 0);
        for keys in [vec![Frame::bulk("k")], Vec::new(), Vec::new(), Vec::new()] {
            let Frame::Array(answer) = dispatcher
                .execute_global_command(GlobalCommand::Scan(cursor, "k*".into()), arrival(clock))
                .await
            else {
                panic!("expected an array")
            };
            assert_eq!(answer[1], Frame::Array(keys));
            let Frame::Bulk(next) = &answer[0] else { panic!("expected a cursor") };
            cursor = next.parse().expect("a number");
        }
        assert_eq!(cursor, 0, "the scan must end with cursor 0");
        // This cursor points into a shard that another group owns.
        dispatcher
            .execute_global_command(
                GlobalCommand::Scan((1 << SLOT_BITS) + 7, "*".into()),
                arrival(clock),
            )
            .await;
        let received = dispatcher.store.received.lock().expect("not poisoned").clone();
        let expected = [("a", 0), ("a", 5), ("c", 0), ("d", 0), ("c", 0)]
            .map(|(routing_key, slot)| (routing_key.to_owned(), Step::Scan(slot)));
        assert_eq!(received, expected);
    }

    /// Some clients use `INFO` to find a server that accepts writes.
    #[tokio::test(start_paused = true)]
    async fn info_reports_master_only_if_the_server_accepts_writes() {
        let clock = &ConnectionClock::default();
        let mut dispatcher = dispatcher(0);
        let info = async |dispatcher: &Dispatcher<ShardedStore>, section: &str| {
            let answer = dispatcher
                .execute_global_command(GlobalCommand::Info(vec![section.into()]), arrival(clock))
                .await;
            let Frame::Bulk(answer) = answer else { panic!("expected a bulk string") };
            answer
        };
        assert!(info(&dispatcher, "all").await.contains("\r\nrole:master\r\n"));
        dispatcher.options.redirect = true;
        for role in ["slave", "master"] {
            let answer = info(&dispatcher, "replication").await;
            assert!(answer.starts_with(&format!("# Replication\r\nrole:{role}\r\n")), "{answer}");
            let status = NodeStatus::for_test("me", "leader", "");
            dispatcher.local = Box::new(FixedServer { status, size_limit: None });
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_store_is_full_when_the_new_value_does_not_fit() {
        let clock = &ConnectionClock::default();
        let [dispatcher, mut silent] = [40, 40].map(dispatcher);
        assert_eq!(
            dispatcher.is_full("a", 10, deadline_in_one_second(clock)).await,
            Some(false),
            "30 of 40 bytes are taken"
        );
        assert_eq!(dispatcher.is_full("a", 11, deadline_in_one_second(clock)).await, Some(true));
        assert_eq!(
            dispatcher.is_full("b", 11, deadline_in_one_second(clock)).await,
            Some(false),
            "another group owns that key"
        );
        silent.store.is_silent = true;
        assert_eq!(
            silent.is_full("a", 10, deadline_in_one_second(clock)).await,
            None,
            "the group does not answer"
        );
    }

    /// A store that holds 30 bytes with a limit of 20 still allows deletions.
    #[tokio::test(start_paused = true)]
    async fn a_full_store_allows_deletions() {
        let dispatcher = Arc::new(dispatcher(20));
        dispatcher.recently_written.store(100, Ordering::Relaxed);
        let (mut client, server) = tokio::io::duplex(1 << 10);
        tokio::spawn(dispatcher.serve(server));
        client.write_all(b"DEL a\r\nSET a 1\r\nQUIT\r\n").await.expect("the buffer has room");
        let mut answers = String::new();
        client.read_to_string(&mut answers).await.expect("the server replies and disconnects");
        assert!(answers.starts_with(":10\r\n-OOM "), "{answers}");
    }

    /// A server that forwards writes sees them late in its own state, and must still enforce the
    /// size limit. Here the local state never changes, and the group reports 30 bytes.
    #[tokio::test(start_paused = true)]
    async fn forwarded_writes_count_towards_the_size_limit() {
        let dispatcher = Arc::new(dispatcher(100));
        let (mut client, server) = tokio::io::duplex(1 << 10);
        tokio::spawn(dispatcher.clone().serve(server));
        for (key, received) in [("a", 0), ("b", 0), ("c", 3), ("d", 3), ("a", 6)] {
            let input = format!("SET {} {}\r\n", key.repeat(20), "v".repeat(20));
            client.write_all(input.as_bytes()).await.expect("the buffer has room");
            client.read_u8().await.expect("an answer");
            while client.read_u8().await.expect("an answer") != b'\n' {}
            let steps = dispatcher.store.received.lock().expect("not poisoned");
            assert_eq!(
                steps.iter().filter(|(_, step)| *step == Step::Bytes).count(),
                received,
                "{key}"
            );
        }
    }
}
