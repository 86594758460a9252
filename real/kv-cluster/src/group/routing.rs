//! Decides where a call to an address from a configuration goes.
//!
//! Such an address may be out of date, because the server has moved. It may also lead into another
//! cluster: a restored backup contains the addresses of the original, which may still be running.
//! A configuration does not tell the two clusters apart, but their controllers are different
//! processes. So a server is called only after it has confirmed that it uses the same controller as
//! the caller.

use std::{
    collections::{BTreeMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use kvraft::clerk::ROUND_PAUSE;
use labrpc::{End, Service};
use labrpc_tcp::{Party, routed_end};
use server_process::registration::{
    ControllerView, MembershipService, MembershipServiceClient, RegistryServiceClient,
};
use shardctrler::Gid;
use tarpc::{
    context::{self, Context},
    server::Serve,
};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use super::Directory;

/// How often a server asks the controller for changes of address.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long to wait for the servers of the controller. A later answer is still recorded.
const VIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// Routes calls to the groups of one controller. Clones share their state.
#[derive(Clone)]
pub struct Router {
    connections: Directory,
    controller: Arc<[End]>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The latest answer from each server of the controller.
    views: BTreeMap<usize, ControllerView>,
    /// The addresses whose servers have confirmed that they use this controller.
    confirmed: HashSet<String>,
}

impl Router {
    /// Creates a router that connects as `party`. `controller` holds one endpoint per server of the
    /// controller.
    pub fn new(party: Party, controller: &[End]) -> Router {
        Router {
            connections: Directory::new(party),
            controller: controller.into(),
            state: Arc::default(),
        }
    }

    /// Returns a directory whose endpoints go through this router.
    pub fn directory(&self) -> Directory {
        let router = self.clone();
        Directory::with(Arc::new(move |address| {
            let (router, address) = (router.clone(), Arc::<str>::from(address));
            routed_end(move || router.clone().route(address.clone()))
        }))
    }

    /// Returns the service with which a group's server answers the routers of other processes.
    pub fn service(&self) -> Service {
        let router = self.clone();
        Service::new("MembershipService", move |context, request| {
            router.clone().serve().serve(context, request)
        })
    }

    /// Keeps the changes of address up to date. Never returns.
    ///
    /// # Cancel safety
    /// Dropping the future only ends the updates.
    pub async fn follow_controller(self) {
        loop {
            self.refresh().await;
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Asks all servers of the controller for their state.
    ///
    /// # Cancel safety
    /// Answers are recorded even if the future is dropped.
    pub async fn refresh(&self) {
        self.refresh_until(|_| false).await;
    }

    /// Returns the current address of the server that has or had `address`.
    pub fn current_address(&self, address: &str) -> String {
        let state = self.lock();
        let newest =
            state.views.values().map(|view| &view.addresses).max_by_key(|changes| changes.count);
        newest.map_or(address, |changes| changes.current(address)).into()
    }

    /// Returns whether the controller has refused the directories on which a group last started.
    pub fn is_refused(&self, gid: Gid) -> bool {
        self.lock().views.values().any(|view| view.refused.contains(&gid))
    }

    /// Returns whether the server at `address` uses another controller. Returns false if that
    /// server or a controller does not answer.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn is_foreign(&self, address: &str) -> bool {
        self.confirm(address).await == Some(false)
    }

    /// Returns a message for the clients of group `gid` if its `addresses` lead only into another
    /// cluster. Sends no request once a server of the group has confirmed that it belongs here.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn refusal(&self, gid: Gid, addresses: &[String]) -> Option<String> {
        let current = || addresses.iter().map(|address| self.current_address(address));
        if current().any(|address| self.lock().confirmed.contains(&address)) {
            return None;
        }
        self.refresh_until(|state| !state.views.is_empty()).await;
        let (asked, mut calls) = (current().collect::<Vec<_>>(), JoinSet::new());
        for address in asked.clone() {
            let router = self.clone();
            calls.spawn(async move { router.confirm(&address).await });
        }
        let mut is_foreign = false;
        while let Some(call) = calls.join_next().await {
            match call {
                Ok(Some(true)) => return None,
                Ok(Some(false)) => is_foreign = true,
                Ok(None) | Err(_) => {}
            }
        }
        // `confirm` has asked the controller again, and may have learned of new addresses.
        (is_foreign && current().eq(asked)).then(|| {
            format!(
                "the addresses of group {gid} lead to another cluster, so nothing was done. If \
                 this cluster is a restored copy, run `kvctl readdress {gid} HOST:PORT,…`"
            )
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn route(self, address: Arc<str>) -> Option<End> {
        self.refresh_until(|state| !state.views.is_empty()).await;
        let address = self.current_address(&address);
        let is_confirmed = self.lock().confirmed.contains(&address);
        // On a slow network, confirming takes longer than a clerk waits for one attempt. A separate
        // task completes it, so that the clerk's next attempt gets through.
        let (router, asked) = (self.clone(), address.clone());
        if is_confirmed
            || tokio::spawn(async move { router.confirm(&asked).await }).await.ok()??
        {
            return Some(self.connections.end(&address));
        }
        // Like any failed call, this one takes time, so that the caller does not retry in a busy
        // loop.
        sleep(ROUND_PAUSE).await;
        None
    }

    /// Returns whether the server at `address` uses this controller, or `None` if that is unknown.
    async fn confirm(&self, address: &str) -> Option<bool> {
        if self.lock().confirmed.contains(address) {
            return Some(true);
        }
        self.refresh_until(|state| !state.views.is_empty()).await;
        if !self.ask_server(address).await? {
            // The controller may have restarted, or that server may reach only its other servers.
            self.refresh().await;
            if !self.ask_server(address).await? {
                return Some(false);
            }
        }
        self.lock().confirmed.insert(address.into());
        Some(true)
    }

    async fn ask_server(&self, address: &str) -> Option<bool> {
        let processes: Vec<u64> = self.lock().views.values().map(|view| view.process).collect();
        if processes.is_empty() {
            return None;
        }
        let server = MembershipServiceClient::from(self.connections.end(address).client());
        server.uses_controller(context::current(), processes).await.ok()?
    }

    /// Asks the servers of the controller for their state, and waits until `is_enough` holds, all
    /// calls have ended, or [`VIEW_TIMEOUT`] has passed.
    async fn refresh_until(&self, is_enough: impl Fn(&State) -> bool) {
        if is_enough(&self.lock()) {
            return;
        }
        let ask = |(number, end): (usize, &End)| {
            let (router, server) = (self.clone(), RegistryServiceClient::from(end.client()));
            tokio::spawn(async move {
                if let Ok(view) = server.view(context::current()).await {
                    router.lock().views.insert(number, view);
                }
            })
        };
        let mut calls: FuturesUnordered<_> = self.controller.iter().enumerate().map(ask).collect();
        let answers = async { while calls.next().await.is_some() && !is_enough(&self.lock()) {} };
        timeout(VIEW_TIMEOUT, answers).await.ok();
    }
}

impl MembershipService for Router {
    async fn uses_controller(self, _: Context, processes: Vec<u64>) -> Option<bool> {
        let is_shared =
            |state: &State| state.views.values().any(|view| processes.contains(&view.process));
        self.refresh_until(is_shared).await;
        let state = self.lock();
        (!state.views.is_empty()).then(|| is_shared(&state))
    }
}
