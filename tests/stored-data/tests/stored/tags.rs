//! The type tags in data directories. **Never change a tag in this list**, because users' data
//! contains these bytes. Add a new line for each new stored type. The tags of the real store's map
//! are in `real/torture/tests/programs/tags.rs`.

use kvraft::{KvServer, StateMachine, session::ExactlyOnce};
use labgob::Tag;
use labrpc::{Latency, Network};
use raft::Persister;
use shardctrler::ShardCtrler;
use shardkv::{SHARD, ShardKv};
use stored_data::leading_tag;

/// The tag of the part of Raft's saved state that is stored apart from the log entries.
const RAFT_HEAD_TAG: u32 = 0x1fd7_5963;
/// The tag of an entry of Raft's log.
const RAFT_ENTRY_TAG: u32 = 0xf7ba_bb56;
const CONTROLLER_ENTRY_TAG: u32 = 0x3d03_0e0a;
const CONTROLLER_SESSIONS_TAG: u32 = 0x66d5_27d5;
const CONTROLLER_CONFIGS_TAG: u32 = 0x2c5b_9342;
const GROUP_ENTRY_TAG: u32 = 0x5f13_96ef;
const GROUP_STATE_TAG: u32 = 0x3426_2f15;
const SHARD_CONTENTS_TAG: u32 = 0x6f08_2225;

/// Converts a tag to a number.
fn tag_as_number(tag: Option<Tag>) -> Option<u32> {
    tag.map(|tag| u32::from_le_bytes(tag.bytes()))
}

fn snapshot(machine: &impl StateMachine) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.snapshot(&mut bytes);
    bytes
}

/// A log must stay readable after its types have been moved or renamed.
#[tokio::test(start_paused = true)]
async fn the_tags_in_a_log_are_unchanged() {
    let (net, persister) = (Network::new(6, Latency::None), Persister::new());
    let peers = vec![net.make_end("alone").client()];
    let server = KvServer::start(peers, 0, persister.clone(), None);
    net.add_server("alone", server.services());
    let end = net.make_end("clerk");
    net.connect("clerk", "alone");
    net.enable("clerk", true);
    kvraft::KvClerk::new(&[end]).put("k", "v").await;
    let state = persister.raft_state();
    let record = &state.records[0];
    assert_eq!([leading_tag(&state.head), leading_tag(record)], [RAFT_HEAD_TAG, RAFT_ENTRY_TAG]);
    server.kill();
    net.cleanup();
    assert_eq!(tag_as_number(ExactlyOnce::<ShardCtrler>::ENTRY), Some(CONTROLLER_ENTRY_TAG));
    assert_eq!(tag_as_number(<ShardKv>::ENTRY), Some(GROUP_ENTRY_TAG));
    assert_eq!(tag_as_number(Some(SHARD)), Some(SHARD_CONTENTS_TAG));
}

/// Checks the type tags in the snapshots of services that have no keys or clients yet.
#[test]
fn the_tags_in_snapshots_are_unchanged() {
    // The first tag is followed by one byte, the length of the empty session table.
    let controller = snapshot(&ExactlyOnce::new(ShardCtrler::default()));
    assert_eq!(
        [leading_tag(&controller), leading_tag(&controller[5..])],
        [CONTROLLER_SESSIONS_TAG, CONTROLLER_CONFIGS_TAG]
    );
    assert_eq!(leading_tag(&snapshot(&ShardKv::new(1))), GROUP_STATE_TAG);
}
