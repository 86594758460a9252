//! The type tags of the real stores. **Never change a tag in this list**, because users' data
//! contains these bytes. The tags that the labs define are in `tests/stored-data`.

use kv_cluster::{Command, Kv, KvClerk, KvServer, group::GroupMachine};
use kvraft::{StateMachine, session::ExactlyOnce};
use labgob::Tag;
use labrpc::{Latency, Network};
use labrpc_tcp::local_end;
use raft::log::Entry;
use raft_disk::Storage;
use shardkv::ShardKv;
use stored_data::leading_tag;

const KV_ENTRY_TAG: u32 = 0xa929_e68f;
const KV_SESSIONS_TAG: u32 = 0xe853_dda9;
const KV_VALUES_TAG: u32 = 0x8c37_c9e8;

#[tokio::test(start_paused = true)]
async fn the_tags_of_lab_3_are_unchanged() {
    let (net, persister) = (Network::new(6, Latency::None), Storage::in_memory());
    let peers = vec![net.make_end("alone").client()];
    let server = KvServer::on_storage(peers, 0, persister.clone(), None);
    let put = Command::Put { key: "k".into(), value: "v".into() };
    KvClerk::new(&[local_end(server.services().into())]).submit(put).await;
    let record = &persister.raft_state().records[0];
    let entry: Entry = Tag::new("raft::log::Entry").decode(record).expect("an entry");
    assert_eq!(leading_tag(&entry.command), KV_ENTRY_TAG);

    let mut snapshot = Vec::new();
    ExactlyOnce::new(Kv::default()).snapshot(&mut snapshot);
    // The first tag is followed by one byte, the length of the empty session table.
    let tags = [leading_tag(&snapshot), leading_tag(&snapshot[5..])];
    assert_eq!(tags, [KV_SESSIONS_TAG, KV_VALUES_TAG]);
}

#[test]
fn a_real_group_has_the_tags_of_lab_4() {
    assert_eq!(GroupMachine::ENTRY.map(Tag::bytes), <ShardKv>::ENTRY.map(Tag::bytes));
    let (mut real, mut lab) = (Vec::new(), Vec::new());
    GroupMachine::new(1).snapshot(&mut real);
    ShardKv::new(1).snapshot(&mut lab);
    assert_eq!(leading_tag(&real), leading_tag(&lab));
}
