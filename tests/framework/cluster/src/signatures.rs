//! Calls each required method of `Raft` once, with its documented signature.
//!
//! Every suite that uses Raft depends on this crate, so a wrong signature stops the build here,
//! with one error that names the method. `raft/README.md` describes the methods.

#![allow(dead_code, reason = "most of these functions are only type-checked")]

use bytes::Bytes;
use labrpc::Service;
use raft::{ApplySender, Index, Persister, Raft, RaftEnd, ServerId, Term};

fn make(peers: Vec<RaftEnd>, me: ServerId, persister: Persister, apply: ApplySender) -> Raft {
    Raft::make(peers, me, persister, apply)
}

pub(crate) fn get_state(raft: &Raft) -> (Term, bool) {
    Raft::get_state(raft)
}

fn start(raft: &Raft, command: Bytes) -> (Index, Term, bool) {
    Raft::start(raft, command)
}

fn snapshot(raft: &Raft, index: Index, snapshot: Bytes) {
    Raft::snapshot(raft, index, snapshot);
}

fn kill(raft: &Raft) {
    Raft::kill(raft);
}

pub(crate) fn service(raft: &Raft) -> Service {
    Raft::service(raft)
}
