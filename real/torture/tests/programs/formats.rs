//! Compares the layout of all stored and transmitted types with the layout that was recorded for
//! the current version. `tests/stored-data/data` has one file per version.

use std::{fs, path::Path};

use kvraft::{
    Kv, StateMachine,
    kv::Command,
    real_server::{
        registration::{MembershipEnd, RegistrationEnd, RegistryEnd},
        status::StatusEnd,
    },
    service::ServiceEnd,
    session::{Request, Sessions},
};
use labgob::layout;
use labrpc::{ClientEnd, tcp::PROTOCOL};
use raft::{RaftEnd, persister::FORMAT};
use serde::de::DeserializeOwned;
use shardctrler::ShardCtrler;
use shardkv::{ServerEnd, Shard, ShardKv, real_server::TransferEnd};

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
    let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../stored-data/data").join(&file);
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
        ("command of a group", layout::<shardkv::Command>()),
        ("state of a group", layout::<ShardKv>()),
        ("shard on its way", layout::<Shard>()),
    ];
    let raft = [("raft", layout::<raft::ready::Head>()), ("entry", layout::<raft::log::Entry>())];
    let parts: Vec<_> = raft.into_iter().chain(kv).chain(controller).chain(groups).collect();
    assert_matches_recording("format", FORMAT.into(), &parts);
}

/// Servers of two releases must never misread each other's messages, so any change to them requires
/// a new protocol version.
#[test]
fn the_messages_match_the_protocol_version() {
    let parts = [
        ("Raft", RaftEnd::layout()),
        ("Lab 3", ServiceEnd::<Kv>::layout()),
        ("controller", ServiceEnd::<ShardCtrler>::layout()),
        ("groups", ServerEnd::layout()),
        ("transfers", TransferEnd::layout()),
        ("status", StatusEnd::layout()),
        ("registration", RegistrationEnd::layout()),
        ("registry", RegistryEnd::layout()),
        ("membership", MembershipEnd::layout()),
        // The leader sends its log entries to the followers.
        ("commands of a group", layout::<shardkv::Command>()),
    ];
    assert_matches_recording("protocol", PROTOCOL, &parts);
}
