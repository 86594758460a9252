//! The diagram's lanes: one for all clients, one for each server and, in Lab 4, one for the shards
//! of each group.

use std::collections::{HashMap, HashSet};

use serde::Serialize;

use crate::{Event, Name, Trace, row};

/// One lane of the diagram.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Lane {
    /// The lane's label.
    pub(super) name: String,
    /// The lane's group, or an empty string if there is only one group. Lanes of the same group are
    /// adjacent.
    pub(super) group: String,
    /// `clients`, `server` or `shards`.
    pub(super) kind: &'static str,
}

/// All lanes from top to bottom, with the lane of each server, group and client.
pub(super) struct Lanes {
    pub(super) list: Vec<Lane>,
    servers: HashMap<String, usize>,
    shards: HashMap<u64, usize>,
    clients: Option<usize>,
}

impl Lanes {
    pub(super) fn new(trace: &Trace) -> Lanes {
        let servers = all_server_names(trace);
        let mut lanes = Lanes {
            list: Vec::new(),
            servers: HashMap::new(),
            shards: HashMap::new(),
            clients: None,
        };
        if trace.events.iter().any(|event| needs_clients_lane(event, &servers)) {
            lanes.clients = Some(lanes.add_lane("clients", "", "clients"));
        }
        let gids: HashSet<u64> = trace.events.iter().filter_map(gid_of_group_event).collect();
        for server in servers {
            let group = group_name_of_server(&server);
            if let Some(gid) = gid_in_group_name(&group)
                .filter(|gid| gids.contains(gid) && !lanes.shards.contains_key(gid))
            {
                let lane = lanes.add_lane("shards", &group, "shards");
                lanes.shards.insert(gid, lane);
            }
            let lane = lanes.add_lane(&server, &group, "server");
            lanes.servers.insert(server, lane);
        }
        lanes
    }

    fn add_lane(&mut self, name: &str, group: &str, kind: &'static str) -> usize {
        self.list.push(Lane { name: name.to_owned(), group: group.to_owned(), kind });
        self.list.len() - 1
    }

    /// Returns an event's lane. Returns `None` if the event concerns all lanes, or belongs to a
    /// message, which has two lanes.
    pub(super) fn lane_of_event(&self, event: &Event) -> Option<usize> {
        let of_group = gid_of_group_event(event).and_then(|gid| self.shards.get(&gid));
        if let Some(server) = event.text(Name::Server) {
            return of_group.or(self.servers.get(server)).copied();
        }
        let is_clients = event.presentation().lane == row::Lane::Clients;
        of_group.copied().or(self.clients.filter(|_| is_clients))
    }

    /// Returns the lane of a server.
    pub(super) fn lane_of_server(&self, name: &str) -> Option<usize> {
        self.servers.get(name).copied()
    }

    /// Returns each server's lane with its index, from top to bottom.
    pub(super) fn server_lanes(&self) -> impl Iterator<Item = (usize, &Lane)> {
        self.list.iter().enumerate().filter(|(_, lane)| lane.kind == "server")
    }

    /// Returns the lane of a message's sender or receiver. Any name that is not a server's belongs
    /// to a client, and an empty name has no lane.
    pub(super) fn lane_of_endpoint(&self, name: &str) -> Option<usize> {
        self.servers.get(name).copied().or(self.clients).filter(|_| !name.is_empty())
    }
}

/// Returns the servers that the test has created or that events name, followed by those that only
/// receive messages.
fn all_server_names(trace: &Trace) -> Vec<String> {
    let mut servers = trace.servers_and(&trace.created_servers);
    for name in trace.events.iter().filter_map(|event| event.text(Name::To)) {
        if !servers.iter().any(|known| known == name) {
            servers.push(name.to_owned());
        }
    }
    servers
}

/// Returns whether an event needs the clients' lane: it is a client's event, or a request whose
/// sender is not a server.
fn needs_clients_lane(event: &Event, servers: &[String]) -> bool {
    let sent_by_client = || {
        event.name() == "send"
            && event
                .text(Name::From)
                .is_some_and(|from| !servers.iter().any(|server| server == from))
    };
    event.topic() == "CLIENT" || sent_by_client()
}

/// Returns the group in whose lane of shards an event belongs. Every server reports the requests
/// that it serves, so those stay in the server's own lane.
fn gid_of_group_event(event: &Event) -> Option<u64> {
    let is_of_group = event.topic() == "SHARD" && event.name() != "served";
    is_of_group.then(|| event.number(Name::Gid))?
}

/// Returns a server's group: `group 100` for `server-100-1`, `controller` for `ctrler0`, and an
/// empty string for `0`.
fn group_name_of_server(server: &str) -> String {
    match server.trim_end_matches(|c: char| c.is_ascii_digit()) {
        "" => String::new(),
        "ctrler" => "controller".to_owned(),
        other => match other.strip_prefix("server-") {
            Some(gid) => format!("group {}", gid.trim_end_matches('-')),
            None => other.to_owned(),
        },
    }
}

/// Returns the ID in a group's name, such as 100 for `group 100`.
fn gid_in_group_name(group: &str) -> Option<u64> {
    group.strip_prefix("group ")?.parse().ok()
}
