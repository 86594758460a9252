//! Lab 3 behind the door for Redis clients: one group keeps all keys.

use std::{io, slice, sync::Arc, time::Duration};

use labrpc::{End, Server, tcp::Wire};
use raft::{Persister, Raft, Term};

use super::{
    resp::{Answering, Door, Manners, Part, SLOTS, Store},
    settings::ANSWER_MS_MAX,
    status::{Informant, Members},
};
use crate::{KvClerk, kv::Command};

/// One server of Lab 3, and the way to the others.
pub struct KvStore {
    raft: Raft,
    here: End,
    group: Vec<End>,
    members: Members,
}

impl KvStore {
    /// `services` are this server's; `group` leads to all servers of its group.
    pub fn new(raft: Raft, services: &Arc<Server>, group: Vec<End>) -> KvStore {
        KvStore { raft, here: End::local(services.clone()), group, members: Members::default() }
    }
}

impl Store for KvStore {
    type Clerk = KvClerk;

    const ASKS_HERE_FIRST: bool = true;
    const IS_DIVIDED: bool = false;

    fn clerk(&self) -> KvClerk {
        KvClerk::new(&[slice::from_ref(&self.here), &self.group].concat())
    }

    async fn submit(clerk: &mut KvClerk, command: Command) -> String {
        clerk.carry_out(command).await
    }

    async fn submit_in_turn(
        clerk: &mut KvClerk,
        command: Command,
        turn: impl Future<Output = ()> + Send,
    ) -> String {
        clerk.carry_out_in_turn(command, turn).await
    }

    fn keeps(&self, _: u16) -> Option<Term> {
        let (term, is_leader) = self.raft.get_state();
        is_leader.then_some(term)
    }

    async fn parts(&self) -> Vec<Part> {
        let group = self.group.iter().enumerate().map(|(id, end)| (id.to_string(), end.clone()));
        vec![Part { slots: vec![0..=SLOTS - 1], servers: self.members.ask(group.collect()).await }]
    }
}

/// The door of a server of Lab 3 without a port: for clients in the same process. Clones are the same door.
#[derive(Clone)]
pub struct KvDoor(Arc<Door<KvStore>>);

impl KvDoor {
    /// `persister` has this server's storage.
    pub fn new(store: KvStore, persister: Persister) -> KvDoor {
        let informant =
            Informant { name: String::new(), raft: store.raft.clone(), persister, redis: None };
        let manners = Manners { redirect: false, answer_max: Duration::from_millis(ANSWER_MS_MAX) };
        KvDoor(Arc::new(Door::new(store, informant, manners, Answering::default())))
    }

    /// Answers a Redis client until it goes.
    ///
    /// # Errors
    /// If the client cannot be reached, or does not speak Redis's protocol.
    pub async fn converse(self, wire: Box<dyn Wire>) -> io::Result<()> {
        self.0.converse(wire).await
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labrpc::{Latency, Network};
    use raft::apply_channel;

    use super::*;

    /// Goal: commands that come together keep their order at every server: only one that leads may put them all into
    /// the log at once. Method: a server alone, and one that reaches no other.
    #[tokio::test(start_paused = true)]
    async fn only_a_leader_keeps_keys() {
        for (servers, leads) in [(1, true), (3, false)] {
            let net = Network::new(1, Latency::None);
            let peers = (0..servers).map(|id: usize| net.make_end(id).client()).collect();
            let raft = Raft::make(peers, 0, Persister::new(), apply_channel().0);
            let store = KvStore::new(raft.clone(), &Arc::default(), Vec::new());
            tokio::time::sleep(Duration::from_secs(5)).await;
            assert_eq!(store.keeps(0), leads.then(|| raft.get_state().0), "one of {servers}");
            raft.kill();
        }
    }
}
