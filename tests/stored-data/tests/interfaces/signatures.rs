//! Checks the signatures of released functions. A changed argument or result fails to compile here.

use bytes::Bytes;
use kvraft::{KvClerk, KvServer, NotLeader};
use labgob::{DecodeError, EncodeError};
use labrpc::{End, Latency, Network, Rough, Server};
use linearizability::{Budget, Operation, Report, kv::KvModel};
use raft::{ApplyReceiver, ApplySender, Index, Persister, Raft, RaftEnd, ServerId, Status, Term};
use shardctrler::{Gid, N_SHARDS, ShardCtrlerServer};
use shardkv::{MakeEnd, Place, ShardKvServer};

type History = [Operation<linearizability::kv::Input, String>];

/// Assigns each function to a variable of its released type.
#[test]
fn released_signatures_are_unchanged() {
    let _: fn(&u64) -> Result<Vec<u8>, EncodeError> = labgob::encode;
    let _: fn(&u64, &mut Vec<u8>) -> Result<(), EncodeError> = labgob::encode_into;
    let _: fn(&[u8]) -> Result<u64, DecodeError> = labgob::decode;
    let _: fn(&u64) -> Result<usize, EncodeError> = labgob::encoded_len;

    let _: fn(u64, Latency) -> Network = Network::new;
    let _: fn(&Network, &'static str) -> End = Network::make_end;
    let _: fn(&Network, &'static str, usize) = Network::connect;
    let _: fn(&Network, &'static str, bool) = Network::enable;
    let _: fn(&Network, usize, Server) = Network::add_server;
    let _: fn(&Network, usize) = Network::delete_server;
    let _: [fn(&Network, bool); 4] =
        [Network::reliable, Network::long_delays, Network::long_reordering, Network::late_requests];
    let _: fn(&Network, Option<Rough>) = Network::rough;
    let _: [fn(&Network) -> u64; 2] = [Network::total_count, Network::total_bytes];

    let _: fn(Vec<RaftEnd>, ServerId, Persister, ApplySender) -> Raft = Raft::make;
    let _: fn(&Raft, Vec<u8>) -> (Index, Term, bool) = Raft::start;
    let _: fn(&Raft) -> (Term, bool) = Raft::get_state;
    let _: fn(&Raft, Index, Bytes) = Raft::snapshot;
    let _: fn(&Raft, Term, Index, &[u8]) -> bool = Raft::cond_install_snapshot;
    let _: fn(&Raft) -> Option<Status> = Raft::status;
    let _: fn() -> (ApplySender, ApplyReceiver) = raft::apply_channel;
    let _: fn(&Persister, &[u8]) = Persister::save_raft_state;
    let _: fn(&Persister, &[u8], &[u8]) = Persister::save_state_and_snapshot;
    let _: fn(&Persister) -> Vec<u8> = Persister::read_raft_state;
    let _: [fn(&Persister) -> usize; 2] = [Persister::raft_state_size, Persister::snapshot_size];

    let _: fn(Vec<RaftEnd>, ServerId, Persister, Option<usize>) -> KvServer = KvServer::start;
    let _: fn(&KvServer) -> &Raft = KvServer::raft;
    let _: fn(&[End]) -> KvClerk = KvClerk::new;
    let _ = NotLeader;

    let _: fn(Vec<RaftEnd>, ServerId, Persister) -> ShardCtrlerServer = shardctrler::start_server;
    let _: fn(&[End]) -> shardctrler::Clerk = shardctrler::Clerk::new;
    let _: fn(&mut [Gid; N_SHARDS], &[Gid]) = shardctrler::rebalance;

    let _: fn(Place) -> ShardKvServer = ShardKvServer::start;
    let _: fn(&[End], MakeEnd) -> shardkv::Clerk = shardkv::Clerk::new;
    let _: fn(&str) -> usize = shardkv::key2shard;

    let _: fn(&KvModel, &History, &Budget) -> Report = linearizability::check;
    let _: fn(&KvModel, &History, &Report) -> Report = linearizability::explain;
}
