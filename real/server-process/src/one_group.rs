//! Keeps a wrong address in a list of servers from leading into another group. Two clusters may
//! have the same name, so only the groups' random ids tell them apart.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use labrpc::{End, Service};
use labrpc_tcp::{Party, guarded_end};
use raft_durable::GroupReport;
use tarpc::{context, server::Serve};
use tokio::{task::JoinHandle, time::Instant};

use crate::founding;

/// After this time a server is asked again, because another one may have taken its address.
const ANSWER_LIFETIME: Duration = Duration::from_secs(10);

/// The RPC with which `kvctl status` finds wrong addresses in a server's settings.
#[tarpc::service]
pub trait StrangerService {
    /// Returns the addresses in the server's settings at which a server of another group answers.
    async fn strangers() -> Vec<String>;
}

#[derive(Clone)]
struct Strangers(Arc<dyn Fn() -> Vec<String> + Send + Sync>);

impl StrangerService for Strangers {
    async fn strangers(self, _: context::Context) -> Vec<String> {
        self.0()
    }
}

/// Returns a [`StrangerService`] that answers with the result of `list`.
pub(crate) fn stranger_service(list: impl Fn() -> Vec<String> + Send + Sync + 'static) -> Service {
    let strangers = Strangers(Arc::new(list));
    Service::new("StrangerService", move |context, request| {
        strangers.clone().serve().serve(context, request)
    })
}

/// A caller's list of the servers of a group. It stands for the group to which most of its
/// addresses lead. Clones share their state.
#[derive(Clone)]
pub struct OneGroup {
    addresses: Arc<[String]>,
    connections: Arc<[End]>,
    state: Arc<Mutex<State>>,
}

/// What is known about the server at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Found {
    /// No call has ended yet.
    Nothing,
    /// The server has not answered, or has no data.
    NoGroup,
    /// The server belongs to a group, but knows no id that could be compared.
    GroupWithoutId,
    /// The server belongs to the group with this id.
    Group(u64),
}

struct State {
    found: Vec<Found>,
    /// When each address was last checked.
    checked: Vec<Instant>,
    /// The id of the group for which the list stands, once that is known.
    id: Option<u64>,
}

impl State {
    fn new(count: usize) -> State {
        State { found: vec![Found::Nothing; count], checked: vec![Instant::now(); count], id: None }
    }

    /// Records what was found at an address. Half of the addresses decide only if the others lead
    /// to no group, so that one of two listed servers may be down.
    fn record(&mut self, server: usize, found: Found) {
        (self.found[server], self.checked[server]) = (found, Instant::now());
        let count = |wanted| self.found.iter().filter(|found| **found == wanted).count();
        let decides = |id: &u64| {
            let agreeing = count(Found::Group(*id));
            2 * agreeing > self.found.len()
                || 2 * agreeing == self.found.len() && count(Found::NoGroup) == agreeing
        };
        self.id = self.id.or((0..self.found.len()).filter_map(|it| self.id_at(it)).find(decides));
    }

    fn id_at(&self, server: usize) -> Option<u64> {
        if let Found::Group(id) = self.found[server] { Some(id) } else { None }
    }

    fn is_member(&self, server: usize) -> bool {
        self.id.is_some() && self.id_at(server) == self.id
    }

    fn strangers(&self) -> Vec<usize> {
        let is_stranger =
            |server: &usize| self.id_at(*server).is_some() && !self.is_member(*server);
        (0..self.found.len()).filter(is_stranger).filter(|_| self.id.is_some()).collect()
    }
}

impl OneGroup {
    /// Creates the list, whose endpoints connect as `party`.
    pub fn new(party: &Party, addresses: &[String]) -> OneGroup {
        let state = State::new(addresses.len());
        OneGroup {
            addresses: addresses.into(),
            connections: addresses.iter().map(|address| party.end(address)).collect(),
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Returns an endpoint for each address. Its calls fail unless that address leads to the group.
    pub fn ends(&self) -> Vec<End> {
        let guard = |(server, end): (usize, &End)| {
            let group = self.clone();
            guarded_end(end, move || group.clone().verify(server))
        };
        self.connections.iter().enumerate().map(guard).collect()
    }

    /// Returns the addresses at which a server of another group has answered.
    pub fn strangers(&self) -> Vec<String> {
        let strangers = self.lock().strangers();
        strangers.into_iter().map(|server| self.addresses[server].clone()).collect()
    }

    /// Returns whether the group waits for `kvctl init`.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn is_unfounded(&self) -> bool {
        let is_known = self.lock().id.is_some();
        !is_known && founding::are_unfounded(&founding::ask_all(&self.connections).await)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether commands may be sent to `server`.
    async fn verify(self, server: usize) -> bool {
        let (is_member, is_decided) = {
            let state = self.lock();
            let is_recent = state.checked[server].elapsed() < ANSWER_LIFETIME;
            (is_recent && state.is_member(server), state.id.is_some())
        };
        if is_member {
            return true;
        }
        let others = (0..self.addresses.len()).filter(|other| !is_decided && *other != server);
        let mut others: FuturesUnordered<_> = others.map(|other| self.ask(other)).collect();
        match self.ask(server).await {
            Ok(Found::Group(_)) => {
                while self.lock().id.is_none() && others.next().await.is_some() {}
                self.lock().is_member(server)
            }
            found => matches!(found, Ok(Found::GroupWithoutId)),
        }
    }

    /// Asks a server about its group. On a slow network that takes longer than a clerk waits for
    /// one attempt, so a separate task completes it for the clerk's next attempt.
    fn ask(&self, server: usize) -> JoinHandle<Found> {
        let group = self.clone();
        tokio::spawn(async move {
            let found = match GroupReport::ask(&group.connections[server]).await {
                Some(GroupReport { id: Some(id), .. }) => Found::Group(id),
                Some(GroupReport { is_founded: true, .. }) => Found::GroupWithoutId,
                _ => Found::NoGroup,
            };
            let mut state = group.lock();
            let known = state.strangers();
            state.record(server, found);
            for stranger in state.strangers().into_iter().filter(|it| !known.contains(it)) {
                let address = &group.addresses[stranger];
                tracing::warn!(
                    "the server at {address} belongs to another group, so it is ignored"
                );
            }
            found
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Found::*, *};

    #[test]
    fn a_list_stands_for_the_group_of_most_of_its_addresses() {
        for (found, id, strangers) in [
            (&[Group(8), Group(7), Group(7)][..], Some(7), &[0][..]),
            (&[Nothing, Group(7), Group(7)], Some(7), &[]),
            (&[Group(8), NoGroup, NoGroup], None, &[]),
            (&[Group(8), Group(7), NoGroup], None, &[]),
            (&[Group(7), NoGroup], Some(7), &[]),
            (&[Group(7), Nothing], None, &[]),
            (&[Group(7), Group(8)], None, &[]),
            (&[Group(7)], Some(7), &[]),
        ] {
            let mut state = State::new(found.len());
            found.iter().enumerate().for_each(|(server, found)| state.record(server, *found));
            assert_eq!((state.id, &*state.strangers()), (id, strangers), "{found:?}");
        }
    }
}
