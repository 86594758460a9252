//! Connects the Raft servers of a group, and lets a script choose their leader.

use labrpc::End;
use raft::{Raft, RaftEnd};
use tokio::time::sleep;

use crate::recorder::{LONG_TIME, Recorder, link};

/// The names of the servers in a group of three.
pub(crate) const SERVERS: [&str; 3] = ["server 0", "server 1", "server 2"];

impl Recorder {
    /// Returns the peers of a server that is a whole group by itself.
    pub(crate) fn peers_of_lone_server(&self, name: &str) -> Vec<RaftEnd> {
        vec![self.silent_end(name, name).client()]
    }

    /// Returns the peers of one of [`SERVERS`]. It cannot reach them until it is to be elected.
    pub(crate) fn peers(&self, me: usize) -> Vec<RaftEnd> {
        let disabled_end = |peer| {
            let end = self.silent_end(SERVERS[me], peer);
            self.network.enable(link(SERVERS[me], peer), false);
            end.client()
        };
        SERVERS.map(disabled_end).into()
    }

    /// Returns a clerk's ends to all [`SERVERS`].
    pub(crate) fn clerk_ends(&self, clerk: &str) -> [End; 3] {
        SERVERS.map(|server| self.end(clerk, server))
    }

    /// Makes `leader` win an election, by letting only its requests to `followers` through.
    pub(crate) async fn elect(&self, leader: usize, raft: &Raft, followers: &[usize]) {
        // A server that lacks an entry cannot win, so let the old leader finish replicating.
        sleep(LONG_TIME).await;
        for (from, sender) in SERVERS.iter().enumerate() {
            for (to, receiver) in SERVERS.iter().enumerate() {
                let is_enabled = from == leader && followers.contains(&to);
                self.network.enable(link(sender, receiver), is_enabled);
            }
        }
        // The other servers' own candidacies can defeat or depose it a few times.
        for _ in 0..100 {
            let (term, is_leader) = raft.get_state();
            sleep(LONG_TIME).await;
            if is_leader && raft.get_state() == (term, true) {
                return;
            }
        }
        panic!("server {leader} was not elected");
    }
}
