//! Compares the layout of all stored and transmitted types with the layout that was recorded for
//! the current version. `tests/stored-data/data` has one file per version.

#[path = "../../../kv-cluster/src/bin/ctrlerd/stored.rs"]
mod ctrlerd;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use kv_cluster::{
    Command, Kv,
    group::{self, Chunk, ChunkedTransport, ServerEnd, Shard, ShardKv, ShardPieceEnd, TransferEnd},
};
use kvraft::{
    StateMachine,
    service::ServiceEnd,
    session::{Request, Sessions},
};
use labgob_layout::layout;
use labrpc::ClientEnd;
use labrpc_tcp::PROTOCOL;
use raft::RaftEnd;
use raft_disk::FORMAT;
use serde::de::DeserializeOwned;
use server_process::{
    one_group::{StrangerServiceRequest, StrangerServiceResponse},
    registration::{MembershipEnd, RegistryEnd},
    status::StatusEnd,
};
use shardctrler::{Gid, ShardCtrler};

/// Describes the layout of all requests and replies that pass through an endpoint.
trait MessageLayout {
    fn layout() -> String;
}

impl<Req: DeserializeOwned, Resp: DeserializeOwned> MessageLayout for ClientEnd<Req, Resp> {
    fn layout() -> String {
        format!("{}{}", layout::<Req>(), layout::<Resp>())
    }
}

#[track_caller]
fn assert_matches_recording(name: &str, number: u32, parts: &[(&str, String)]) {
    let parts: Vec<String> =
        parts.iter().map(|(title, layout)| format!("# {title}\n{layout}")).collect();
    let (now, file) = (parts.join("\n"), format!("{name}-{number}.txt"));
    let recorded = stored_data::path(&file);
    if fs::read_to_string(&recorded).is_ok_and(|before| before == now) {
        return;
    }
    let new = Path::new(env!("CARGO_TARGET_TMPDIR")).join(file);
    fs::write(&new, now).expect("the write succeeds");
    panic!(
        "{} differs from {}, so an older program cannot read this format. Increase the \
             version and add a file for it. Replace the existing file only if no release has \
             this version, or if only names have changed",
        recorded.display(),
        new.display()
    );
}

/// An older program must never misread a data directory, so any change to the stored types requires
/// a new format version.
#[test]
fn the_stored_types_match_the_format_version() {
    let kv = [
        ("command of Lab 3", layout::<Request<Command>>()),
        ("clients of Lab 3", layout::<Sessions<<Kv as StateMachine>::Output>>()),
        ("keys of Lab 3", layout::<Kv>()),
    ];
    let controller = [
        ("command of the controller", layout::<Request<shardctrler::Command>>()),
        ("clients of the controller", layout::<Sessions<<ShardCtrler as StateMachine>::Output>>()),
        ("configurations", layout::<Vec<shardctrler::Config>>()),
    ];
    let groups = [
        ("command of a group", layout::<group::Command>()),
        ("state of a group", layout::<ShardKv>()),
        ("shard on its way", layout::<Shard>()),
    ];
    let raft = [("raft", layout::<raft::ready::Head>()), ("entry", layout::<raft::log::Entry>())];
    let [note, _] = raft_durable::rejoin_layouts();
    let real_servers = [
        ("note", note),
        ("command of ctrlerd", layout::<Request<ctrlerd::Command>>()),
        ("group IDs of ctrlerd", layout::<BTreeMap<Gid, u64>>()),
        ("group records of ctrlerd", layout::<ctrlerd::GroupRecords>()),
        ("former group IDs of ctrlerd", layout::<BTreeMap<Gid, BTreeSet<u64>>>()),
        ("chunk of a shard", layout::<Chunk>()),
        ("incomplete shards", layout::<ChunkedTransport>()),
    ];
    let parts = [&raft[..], &kv, &controller, &groups, &real_servers].concat();
    assert_matches_recording("format", FORMAT.into(), &parts);
}

/// Servers of two releases must never misread each other's messages, so any change to them requires
/// a new protocol version.
#[test]
fn the_messages_match_the_protocol_version() {
    let [_, rejoining] = raft_durable::rejoin_layouts();
    let parts = [
        ("Raft", RaftEnd::layout()),
        ("Lab 3", ServiceEnd::<Kv>::layout()),
        ("controller", ServiceEnd::<ShardCtrler>::layout()),
        ("groups", ServerEnd::layout()),
        ("transfers", TransferEnd::layout()),
        ("status", StatusEnd::layout()),
        ("registry", RegistryEnd::layout()),
        ("membership", MembershipEnd::layout()),
        // The leader sends its log entries to the followers.
        ("commands of a group", layout::<group::Command>()),
        ("commands of ctrlerd", layout::<Request<ctrlerd::Command>>()),
        ("rejoining", rejoining),
        ("chunks of a shard", ShardPieceEnd::layout()),
        ("contents of a chunk", layout::<Chunk>()),
        ("strangers", ClientEnd::<StrangerServiceRequest, StrangerServiceResponse>::layout()),
    ];
    assert_matches_recording("protocol", PROTOCOL, &parts);
}
