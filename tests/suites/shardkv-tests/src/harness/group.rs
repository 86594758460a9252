//! One group of servers, and how one of them is started and crashed.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use cluster_core::{Cluster, ServerControls, ServerHandle, trace_link_change};
use labgob::fields::Contents;
use labrpc::{End, Listener, Network};
use shardctrler_tests::common::Gid;
use simulator::{Lock, Sim};

use super::solution::{MakeEnd, Place, adapter};

/// The number of servers in each group and in the controller.
pub const SERVERS_PER_GROUP: usize = 3;

/// A replica group: the servers that replicate the same shards with Raft.
pub struct Group {
    /// The group's ID at the controller.
    pub gid: Gid,
    /// Its servers, and the links between them.
    pub cluster: Cluster<ServerHandle>,
    ends: Arc<EndpointFactory>,
    raft_state_bytes_max: Option<usize>,
    /// The names of each running server's endpoints to the controller.
    controller_ends: Lock<Vec<Vec<String>>>,
}

/// Creates enabled endpoints with unique names.
pub(crate) struct EndpointFactory {
    net: Network,
    count: AtomicU64,
    /// The endpoints of each owner. This is an ordered map because creating one more hash map would
    /// change the seeds of the hash maps in the code under test.
    owners: Lock<BTreeMap<String, EndpointOwner>>,
    /// All endpoints, in the order of their creation.
    links: Lock<Vec<Link>>,
    /// The delays that are in force. They also apply to endpoints that are created later.
    delays: Lock<Vec<Delay>>,
    /// The counters of calls, which apply to later endpoints too.
    watches: Lock<Vec<Arc<Traffic>>>,
}

/// An endpoint, with the names of its owner and of the server that it leads to.
struct Link {
    end: String,
    from: String,
    to: String,
}

/// What the network does with the messages of a link, whatever they mean.
#[derive(Clone, Copy)]
pub(crate) enum Delayed {
    /// Calls fail, and [`EndpointFactory::deliver_delayed_requests`] delivers their requests later.
    Requests,
    /// Requests are executed, but their callers wait until [`EndpointFactory::end_delays`].
    Replies,
    /// Requests and their callers wait until [`EndpointFactory::release_delayed_calls`].
    Calls,
}

/// A delay on all links from one of the clients or servers `from` to one of the servers `to`.
struct Delay {
    from: Vec<String>,
    to: Vec<String>,
    messages: Delayed,
}

impl Delay {
    fn apply(&self, net: &Network, link: &Link) {
        if self.from.contains(&link.from) && self.to.contains(&link.to) {
            match self.messages {
                Delayed::Requests => net.keep_requests(&link.end, 0),
                Delayed::Replies => net.hold_replies(&link.end),
                Delayed::Calls => net.hold_requests(&link.end),
            }
        }
    }
}

/// Counts the calls from the clients or servers `from` to the servers `to`, whatever they mean.
#[derive(Default)]
pub(crate) struct Traffic {
    from: Vec<String>,
    to: Vec<String>,
    counts: Lock<CallCounts>,
}

/// How many calls have reached each stage.
#[derive(Clone, Copy, Default)]
pub(crate) struct CallCounts {
    pub(crate) sent: usize,
    pub(crate) arrived: usize,
    pub(crate) returned: usize,
}

impl Traffic {
    pub(crate) fn counts(&self) -> CallCounts {
        *self.counts.lock()
    }

    fn attach(self: &Arc<Self>, net: &Network, link: &Link) {
        if self.from.contains(&link.from) && self.to.contains(&link.to) {
            net.listen(&link.end, self.clone());
        }
    }
}

impl Listener for Traffic {
    fn sends(&self, _: u64) {
        self.counts.lock().sent += 1;
    }

    fn asks(&self, _: u64, _: &dyn Contents) {}

    fn arrives(&self, _: u64) {
        self.counts.lock().arrived += 1;
    }

    fn answers(&self, _: u64, _: &dyn Contents, _: bool) {}

    fn returns(&self, _: u64) {
        self.counts.lock().returned += 1;
    }
}

/// A server or client that owns network endpoints.
#[derive(Default)]
struct EndpointOwner {
    ends: Vec<String>,
    is_cut_off: bool,
}

impl EndpointFactory {
    pub(crate) fn new(net: Network) -> Arc<EndpointFactory> {
        let (owners, links, delays, watches) = Default::default();
        Arc::new(EndpointFactory { net, count: AtomicU64::new(0), owners, links, delays, watches })
    }

    /// Creates an endpoint from `owner` to `server`, which is enabled unless the owner is cut off.
    /// Returns the endpoint's name and the endpoint.
    fn make_named_endpoint(&self, owner: &str, server: &str) -> (String, End) {
        let name = format!("end {} to {server}", self.count.fetch_add(1, Ordering::Relaxed));
        let end = self.net.make_end(&name);
        self.net.connect(&name, server);
        self.net.set_owner(&name, owner);
        let link = Link { end: name.clone(), from: owner.to_owned(), to: server.to_owned() };
        self.delays.lock().iter().for_each(|delay| delay.apply(&self.net, &link));
        self.watches.lock().iter().for_each(|traffic| traffic.attach(&self.net, &link));
        self.links.lock().push(link);
        let mut owners = self.owners.lock();
        let owner = owners.entry(owner.to_owned()).or_default();
        owner.ends.push(name.clone());
        self.net.enable(&name, !owner.is_cut_off);
        (name, end)
    }

    /// Delays these messages of all calls from the clients or servers `from` to the servers `to`.
    pub(crate) fn delay(&self, messages: Delayed, from: Vec<String>, to: Vec<String>) {
        let delay = Delay { from, to, messages };
        self.links.lock().iter().for_each(|link| delay.apply(&self.net, link));
        self.delays.lock().push(delay);
    }

    /// Starts to count the calls from `from` to `to`. A link has only its newest counter.
    pub(crate) fn watch(&self, from: Vec<String>, to: Vec<String>) -> Arc<Traffic> {
        let traffic = Arc::new(Traffic { from, to, ..Traffic::default() });
        self.links.lock().iter().for_each(|link| traffic.attach(&self.net, link));
        self.watches.lock().push(traffic.clone());
        traffic
    }

    /// Returns whether a delayed request is waiting to be delivered.
    pub(crate) fn has_delayed_requests(&self) -> bool {
        self.links.lock().iter().any(|link| self.net.kept(&link.end) > 0)
    }

    /// Lets the calls that are waiting continue, and ends all delays.
    pub(crate) fn release_delayed_calls(&self) {
        self.links.lock().iter().for_each(|link| self.net.release(&link.end));
        self.end_delays();
    }

    /// Lets all later messages through. The delayed replies are lost, and the delayed requests can
    /// still be delivered.
    pub(crate) fn end_delays(&self) {
        self.delays.lock().clear();
        for link in self.links.lock().iter() {
            self.net.keep_no_requests(&link.end);
            self.net.lose_held(&link.end);
        }
    }

    /// Delivers one delayed request from each of the first `count` endpoints that have such a
    /// request, even if its receiver has restarted since.
    pub(crate) fn deliver_delayed_requests(&self, count: usize) {
        let links = self.links.lock();
        let waiting = links.iter().filter(|link| self.net.kept(&link.end) > 0);
        waiting.take(count).for_each(|link| self.net.deliver_kept_all_the_same(&link.end, 1));
    }

    /// Enables or disables all of an owner's endpoints, including those that it creates later.
    pub(crate) fn set_endpoints_enabled(&self, owner: &str, enabled: bool) {
        let servers = if enabled { "all servers" } else { "no server" };
        trace_link_change(format_args!("{owner} reaches {servers}"));
        let mut owners = self.owners.lock();
        let owner = owners.entry(owner.to_owned()).or_default();
        owner.is_cut_off = !enabled;
        owner.ends.iter().for_each(|name| self.net.enable(name, enabled));
    }

    /// Returns the labs' `make_end` function for `owner`. It turns a server's name into an endpoint
    /// that leads to that server.
    pub(crate) fn make_end(self: &Arc<Self>, owner: &str) -> MakeEnd {
        let (ends, owner) = (self.clone(), owner.to_owned());
        Arc::new(move |server| ends.make_named_endpoint(&owner, server).1)
    }

    /// Creates endpoints from `owner` to a controller's servers, in order. Returns their names and
    /// the endpoints.
    pub(crate) fn make_controller_endpoints(
        &self,
        owner: &str,
        prefix: &str,
    ) -> (Vec<String>, Vec<End>) {
        (0..SERVERS_PER_GROUP)
            .map(|j| self.make_named_endpoint(owner, &format!("{prefix}{j}")))
            .unzip()
    }
}

impl Group {
    pub(crate) fn new(
        sim: &Sim,
        ends: &Arc<EndpointFactory>,
        gid: Gid,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        let cluster = Cluster::with_name_prefix(
            sim,
            ends.net.clone(),
            &format!("server-{gid}-"),
            SERVERS_PER_GROUP,
        );
        let controller_ends = Lock::new(vec![Vec::new(); SERVERS_PER_GROUP]);
        Group { gid, cluster, ends: ends.clone(), raft_state_bytes_max, controller_ends }
    }

    /// Returns the names of the group's servers, as passed to Join.
    pub fn server_names(&self) -> Vec<String> {
        (0..SERVERS_PER_GROUP).map(|i| self.cluster.name(i)).collect()
    }

    /// Starts server `i` from its storage, crashing it first if it is running, and connects it. It
    /// queries the controller whose server names start with `controller`.
    pub(crate) fn start_server(&self, i: usize, controller: &str) {
        if self.cluster.is_alive(i) {
            self.shutdown_server(i);
        }
        let peers = self.cluster.create_server_endpoints(i);
        let me = self.cluster.name(i);
        let (names, controller) = self.ends.make_controller_endpoints(&me, controller);
        self.controller_ends.lock()[i] = names;
        let place = Place {
            peers,
            me: i,
            persister: self.cluster.prepare_persister_for_start(i),
            raft_state_bytes_max: self.raft_state_bytes_max,
            gid: self.gid,
            controller,
            make_end: self.ends.make_end(&me),
        };
        let server = self.cluster.on_behalf_of(i, || adapter().start_server(place));
        self.cluster.install_server(i, server.clone(), server_controls(server));
        self.cluster.connect(i);
    }

    /// Crashes server `i`, whether or not it is running. Its ends to other groups stay as they are.
    pub(crate) fn shutdown_server(&self, i: usize) {
        self.enable_controller_endpoints(i, false);
        self.cluster.crash(i);
    }

    /// Connects server `i` to the controller, or disconnects it.
    pub(crate) fn set_controller_reachable(&self, i: usize, enabled: bool) {
        let verb = if enabled { "reaches" } else { "cannot reach" };
        trace_link_change(format_args!("{} {verb} the controller", self.cluster.name(i)));
        self.enable_controller_endpoints(i, enabled);
    }

    fn enable_controller_endpoints(&self, i: usize, enabled: bool) {
        self.controller_ends.lock()[i].iter().for_each(|name| self.ends.net.enable(name, enabled));
    }
}

/// Returns the callbacks through which the cluster manages a server. The status that they report
/// includes the server's shards, if the solution reports them.
fn server_controls(server: ServerHandle) -> ServerControls {
    let controls = server.clone().controls();
    let of_raft = controls.status;
    let status = move || {
        let (raft, shards) = (of_raft()?, adapter().describe(&server));
        Some(shards.map_or_else(|| raft.clone(), |shards| format!("{raft}, {shards}")))
    };
    ServerControls { status: Box::new(status), ..controls }
}
