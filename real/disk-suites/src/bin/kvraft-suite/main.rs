//! Runs the tests of Lab 3 on the real [`KvServer`], and tests its Redis front end.

#![warn(clippy::disallowed_methods)]

#[path = "../../../../../tests/suites/kvraft-suite/src/inside/mod.rs"]
mod inside;
mod redis;

use std::process::ExitCode;

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle};
use futures::FutureExt;
use kv_cluster::{Command, Kv, KvClerk, KvServer};
use kvraft_tests::{Adapter, Clerk, Client, Config, Settings, text_to_append};
use labrpc::End;
use raft::{Persister, ServerId};

fn main() -> ExitCode {
    disk_suites::use_simulated_disks();
    kvraft_tests::register(&Store);
    simulator::suite_main([&kvraft_tests::cases(), redis::CASES, &inside::cases()].concat())
}

struct Store;

impl Adapter for Store {
    fn start_server(
        &self,
        peers: &[End],
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ServerHandle {
        let peers = peers.iter().map(End::client).collect();
        let server = KvServer::on_storage(peers, me, persister, maxraftstate);
        disk_suites::link_server(server, KvServer::raft, KvServer::services, KvServer::kill)
    }

    fn new_clerk(&self, servers: &[End]) -> Box<dyn Clerk> {
        Box::new(LinkedClerk(Opaque::new(KvClerk::new(servers))))
    }
}

/// Returns server `i`, which must be running.
#[track_caller]
fn server(cfg: &Config, i: usize) -> KvServer {
    cfg.server(i).downcast::<KvServer>().clone()
}

struct LinkedClerk(Opaque<KvClerk>);

impl Clerk for LinkedClerk {
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String> {
        opaque_call(self.0.get_mut().submit(Command::Get { key: key.into() }))
    }

    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        let put = Command::Put { key: key.into(), value: value.into() };
        opaque_call(self.0.get_mut().submit(put).map(drop))
    }

    fn append<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        let append = Command::Append { key: key.into(), value: value.into() };
        opaque_call(self.0.get_mut().submit(append).map(drop))
    }
}
