//! The real servers of Labs 3 and 4 on a simulated network, their Redis front ends, and a client.

use kv_cluster::{
    KvFrontEnd, KvServer, ShardClerk, ShardStore, Store,
    group::{Directory, GroupServer},
};
use labrpc::End;
use raft::Persister;
use shardctrler::Gid;
use shardkv::MakeEnd;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, DuplexStream, duplex};

use crate::clusters::{SERVERS, Wiring};

impl Wiring {
    /// Starts the real servers of Lab 3, which form the group `s`.
    pub(crate) fn start_real_kv(&self) -> [KvServer; SERVERS] {
        std::array::from_fn(|me| {
            let server = KvServer::on_storage(self.peers("s", me), me, Persister::new(), None);
            self.net.add_server(format!("s{me}"), server.services());
            server
        })
    }

    /// Starts a group of real servers of Lab 4.
    pub(crate) fn start_real_group(&self, gid: Gid, group: &str) -> [GroupServer; SERVERS] {
        std::array::from_fn(|me| {
            let server = GroupServer::on_storage(self.place(gid, group, me, Persister::new()));
            self.net.add_server(format!("{group}{me}"), server.services());
            server
        })
    }

    pub(crate) fn real_shard_clerk(&self) -> ShardClerk {
        ShardClerk::new(&self.ends("controller"), self.make_end())
    }
}

/// Returns the front end of a server of Lab 4.
pub(crate) fn lab_4_front_end(
    server: &GroupServer,
    controller: Vec<End>,
    make_end: MakeEnd,
) -> KvFrontEnd<ShardStore> {
    let store = ShardStore::new(server.clone(), Directory::with(make_end), controller);
    KvFrontEnd::with_store(store, server.raft().clone())
}

/// A connection to a front end, for commands whose replies have one line.
pub(crate) struct RedisClient(BufReader<DuplexStream>);

impl RedisClient {
    pub(crate) fn connect(front_end: &KvFrontEnd<impl Store>) -> Self {
        let (near, far) = duplex(1 << 16);
        tokio::spawn(front_end.clone().converse(Box::new(far)));
        RedisClient(BufReader::new(near))
    }

    pub(crate) async fn send(&mut self, command: &str) {
        self.0.write_all(format!("{command}\r\n").as_bytes()).await.expect("the server reads");
    }

    pub(crate) async fn reply(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).await.expect("the reply is text");
        assert!(line.ends_with("\r\n"), "the server has closed the connection");
        line.trim_end().to_owned()
    }

    pub(crate) async fn call(&mut self, command: &str) -> String {
        self.send(command).await;
        self.reply().await
    }
}
