//! A controller, groups and clerks in one process, in real time. Each benchmark uses only part of
//! this module.

#![allow(dead_code)]

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use labrpc::{End, Latency, Network};
use raft::Persister;
use shardctrler::{Config, Gid, ShardCtrlerServer};
use shardkv::{Clerk, MakeEnd, Place, ShardKvServer, Status};

const SERVERS_PER_GROUP: usize = 3;

pub(crate) struct Cluster {
    ends: Arc<EndpointFactory>,
    groups: Vec<Vec<ShardKvServer>>,
    controller: Vec<ShardCtrlerServer>,
}

/// Creates connected endpoints with unique names.
struct EndpointFactory {
    net: Network,
    count: AtomicU64,
}

impl EndpointFactory {
    /// Returns a new endpoint for the server with this name.
    fn endpoint_for(&self, server: &str) -> End {
        let name = self.count.fetch_add(1, Ordering::Relaxed);
        let end = self.net.make_end(name);
        self.net.connect(name, server);
        self.net.enable(name, true);
        end
    }

    /// Returns a new endpoint for each server of the group whose names start with `prefix`.
    fn endpoints_for_group(&self, prefix: &str) -> Vec<End> {
        (0..SERVERS_PER_GROUP).map(|i| self.endpoint_for(&format!("{prefix}{i}"))).collect()
    }

    /// Returns the lab's `make_end` function, which creates an endpoint for a server's name.
    fn make_end(self: &Arc<Self>) -> MakeEnd {
        let ends = self.clone();
        Arc::new(move |server| ends.endpoint_for(server))
    }

    fn start_controller(&self, me: usize) -> ShardCtrlerServer {
        let peers = self.endpoints_for_group("controller").iter().map(End::client).collect();
        let server = shardctrler::start_server(peers, me, Persister::new());
        self.net.add_server(format!("controller{me}"), server.services());
        server
    }

    fn start_server(self: &Arc<Self>, gid: Gid, me: usize) -> ShardKvServer {
        let server = ShardKvServer::start(Place {
            peers: self.endpoints_for_group(&format!("{gid}-")).iter().map(End::client).collect(),
            me,
            persister: Persister::new(),
            raft_state_bytes_max: None,
            gid,
            controller: self.endpoints_for_group("controller"),
            make_end: self.make_end(),
        });
        self.net.add_server(format!("{gid}-{me}"), server.services());
        server
    }
}

impl Cluster {
    /// Starts the controller and the groups, whose gids are 1, 2 and so on. No group has joined
    /// yet.
    pub(crate) fn start(groups: usize, latency: Latency) -> Cluster {
        let ends =
            Arc::new(EndpointFactory { net: Network::new(1, latency), count: AtomicU64::new(0) });
        let controller = (0..SERVERS_PER_GROUP).map(|me| ends.start_controller(me)).collect();
        let group = |gid: usize| {
            (0..SERVERS_PER_GROUP).map(|me| ends.start_server(gid as Gid, me)).collect()
        };
        Cluster { groups: (1..=groups).map(group).collect(), ends: ends.clone(), controller }
    }

    /// Creates a clerk of the controller.
    pub(crate) fn controller_clerk(&self) -> shardctrler::Clerk {
        shardctrler::Clerk::new(&self.ends.endpoints_for_group("controller"))
    }

    /// Creates a clerk of the key/value service.
    pub(crate) fn clerk(&self) -> Clerk {
        Clerk::new(&self.ends.endpoints_for_group("controller"), self.ends.make_end())
    }

    /// Adds a group through the controller, and returns the new configuration.
    pub(crate) async fn join(&self, gid: Gid) -> Config {
        let servers = (0..SERVERS_PER_GROUP).map(|i| format!("{gid}-{i}")).collect();
        self.controller_clerk()
            .join([(gid, servers)].into())
            .await
            .expect("the group has not joined yet")
    }

    /// Removes a group through the controller, and returns the new configuration.
    pub(crate) async fn leave(&self, gid: Gid) -> Config {
        self.controller_clerk().leave(&[gid]).await.expect("the group has joined")
    }

    /// Waits until the leader of each group serves all the shards that `config` assigns to it.
    pub(crate) async fn wait_until_served(&self, config: &Config) {
        while !self.are_all_shards_served(config) {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
        }
    }

    /// Returns whether the leader of each group serves all the shards that `config` assigns to that
    /// group.
    fn are_all_shards_served(&self, config: &Config) -> bool {
        config.shards.iter().enumerate().all(|(shard, &gid)| {
            let servers = &self.groups[gid as usize - 1];
            let leader = servers.iter().find(|server| server.raft().get_state().1);
            leader.is_some_and(|leader| {
                leader.rsm().inspect(|group| matches!(group.shards[shard], Status::Serving(_)))
            })
        })
    }

    /// Stops all servers.
    pub(crate) fn stop(&self) {
        self.groups.iter().flatten().for_each(ShardKvServer::kill);
        self.controller.iter().for_each(ShardCtrlerServer::kill);
        self.ends.net.cleanup();
    }
}
