//! Starts a server and the task that reads its apply channel.

use std::time::Duration;

use raft_storage::apply::{ApplyReceiver, apply_channel};

use super::applier;
use crate::{Harness, RaftHandle, Solution};

/// How long the tester of 2026 takes to start the process of a server.
const PROCESS_START_DURATION: Duration = Duration::from_millis(100);

impl<S: Solution> Harness<S> {
    /// Restarts and connects these servers at the pace of the test's edition. In 2022 that takes no
    /// time. In 2026 they start one after the other, and are connected when all are running.
    pub(crate) async fn restart_servers(&self, servers: &[usize]) {
        if !self.is_spring_2026() {
            return servers.iter().for_each(|&i| self.restart(i));
        }
        for &i in servers {
            tokio::time::sleep(PROCESS_START_DURATION).await;
            self.start_server(i);
        }
        servers.iter().for_each(|&i| self.connect(i));
    }

    /// Crashes a server, whatever its state, and restarts it from its storage. This does not
    /// connect it.
    pub fn start_server(&self, i: usize) {
        let i = i % self.server_count();
        let cluster = &self.shared.cluster;
        cluster.crash(i);
        let ends = cluster.create_server_endpoints(i);
        self.lock_delivered_logs().record_server_start(i);
        let persister = cluster.prepare_persister_for_start(i);
        if persister.snapshot_size() > 0 {
            applier::restore_from_snapshot(&self.to_config(), i, &persister.read_snapshot());
        }
        let (sender, receiver) = apply_channel();
        let raft = cluster.on_behalf_of(i, || (self.shared.make_raft)(&ends, i, persister, sender));
        cluster.on_behalf_of(i, || self.start_applier(i, &raft, receiver));
        let controls = raft.controls();
        cluster.install_server(i, raft, controls);
    }

    /// Starts the task that reads the apply channel of server `i`. The task also takes snapshots if
    /// the test uses them.
    fn start_applier(&self, i: usize, raft: &RaftHandle, receiver: ApplyReceiver) {
        let (config, raft) = (self.to_config(), raft.clone());
        let incarnation = self.shared.cluster.incarnation(i);
        let channel = applier::InstanceChannel { server: i, incarnation, receiver };
        match self.shared.pace {
            Some(pace) => tokio::spawn(applier::apply_and_snapshot(config, raft, channel, pace(i))),
            None => tokio::spawn(applier::record_applied_commands(config, channel)),
        };
    }
}
