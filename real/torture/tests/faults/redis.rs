//! The Redis front ends of Labs 3 and 4, and a client for them.

use std::sync::Arc;

use kvraft::{
    KvServer,
    real_server::{KvFrontEnd, KvStore, Store},
};
use labrpc::End;
use raft::Persister;
use shardkv::{
    MakeEnd, ShardKvServer,
    real_server::{Directory, ShardStore},
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, DuplexStream, duplex};

/// Returns the front end of a server of Lab 3, which forwards commands to `group`.
pub(crate) fn lab_3_front_end(server: &KvServer, group: Vec<End>) -> KvFrontEnd {
    let store = KvStore::new(server.raft().clone(), &Arc::new(server.services()), group);
    KvFrontEnd::new(store, Persister::new())
}

/// Returns the front end of a server of Lab 4.
pub(crate) fn lab_4_front_end(
    server: &ShardKvServer,
    controller: Vec<End>,
    make_end: MakeEnd,
) -> KvFrontEnd<ShardStore> {
    let store = ShardStore::new(server.clone(), Directory::with(make_end), controller);
    KvFrontEnd::with_store(store, server.raft().clone(), Persister::new())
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
