//! What is stored and what is sent, down to the last number, compared with what was recorded when the format got its
//! number. `tests/real-servers/compatibility/data` has a file for each number.

use std::{fs, path::Path};

use kvraft::{
    Kv, StateMachine,
    kv::Command,
    real_server::{registration::RegistrationEnd, status::StatusEnd},
    service::ServiceEnd,
    session::{Request, Sessions},
};
use labgob::layout;
use labrpc::{ClientEnd, tcp::PROTOCOL};
use raft::{RaftEnd, persister::FORMAT};
use serde::de::DeserializeOwned;
use shardctrler::ShardCtrler;
use shardkv::{ServerEnd, Shard, ShardKv, real_server::TransferEnd};

/// What goes through an end: all requests of a service, and the replies to them.
trait Sent {
    fn layout() -> String;
}

impl<Req: DeserializeOwned, Resp: DeserializeOwned> Sent for ClientEnd<Req, Resp> {
    fn layout() -> String {
        format!("{}{}", layout::<Req>(), layout::<Resp>())
    }
}

#[track_caller]
fn is_recorded(name: &str, number: u32, parts: &[(&str, String)]) {
    let parts: Vec<String> =
        parts.iter().map(|(title, layout)| format!("# {title}\n{layout}")).collect();
    let (now, file) = (parts.join("\n"), format!("{name}-{number}.txt"));
    let recorded = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../tests/real-servers/compatibility/data")
        .join(&file);
    if fs::read_to_string(&recorded).is_ok_and(|before| before == now) {
        return;
    }
    let new = Path::new(env!("CARGO_TARGET_TMPDIR")).join(file);
    fs::write(&new, now).expect("room");
    panic!(
        "{} is not {}: an older program cannot read this. Give it the next number, with a file of its own; replace the file only if no release has this \
         number yet, or if just names have changed",
        recorded.display(),
        new.display()
    );
}

/// Goal: an older program never guesses what it finds in a folder. Method: whatever changes what may stand there has
/// to change the number, too.
#[test]
fn what_is_stored_has_this_number() {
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
    is_recorded("format", FORMAT.into(), &parts);
}

/// Goal: servers of two releases never misunderstand each other. Method: the same for what they send.
#[test]
fn what_is_sent_has_this_number() {
    let parts = [
        ("Raft", RaftEnd::layout()),
        ("Lab 3", ServiceEnd::<Kv>::layout()),
        ("controller", ServiceEnd::<ShardCtrler>::layout()),
        ("groups", ServerEnd::layout()),
        ("transfers", TransferEnd::layout()),
        ("status", StatusEnd::layout()),
        ("registration", RegistrationEnd::layout()),
        // What a leader has in its log, the others get.
        ("commands of a group", layout::<shardkv::Command>()),
    ];
    is_recorded("protocol", PROTOCOL, &parts);
}
