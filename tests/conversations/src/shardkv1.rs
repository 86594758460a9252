//! Lab 5 of Spring 2026.

use std::{collections::BTreeMap, pin::pin, sync::Arc};

use kvsrv1::{KvClerk, KvServer};
use raft::Persister;
use shardkv1::{
    Clerk, MakeEnd, ShardCtrler, ShardServer,
    shardcfg::{CONFIG_SERVER, FIRST_GID, Gid, SHARDS, ShardConfig, key_to_shard},
};
use tokio::time::sleep;

use crate::recorder::{LONG_TIME, Recorder, link};

const KEY: &str = "k";
const GROUPS: [&str; 3] = ["group 1", "group 2", "group 3"];

/// Returns the only shard that these scripts move.
pub(crate) fn moving_shard() -> usize {
    key_to_shard(KEY)
}

/// Returns configuration `num`, in which `owner` has the moving shard and group 1 all others.
fn config(num: u64, owner: Gid) -> ShardConfig {
    let mut shards = [FIRST_GID; SHARDS];
    shards[moving_shard()] = owner;
    ShardConfig { num, shards, groups: (1..).zip(GROUPS.map(|name| vec![name.into()])).collect() }
}

fn make_end(run: &Recorder, from: &str) -> MakeEnd {
    let mut ends = BTreeMap::from(GROUPS.map(|name| (name, run.end(from, name))));
    ends.insert(CONFIG_SERVER, run.end(from, "storage"));
    Arc::new(move |name| ends[name].clone())
}

/// Starts three groups, two controllers, and a clerk that has written the key.
async fn start() -> (Recorder, [ShardCtrler; 2], Clerk) {
    let run = Recorder::new();
    run.network.add_server("storage", KvServer::start().services());
    for (gid, name) in (1..).zip(GROUPS) {
        let peers = run.peers_of_lone_server(name);
        let server = ShardServer::start(gid, peers, 0, Persister::new(), None);
        run.network.add_server(name, server.services());
    }
    sleep(LONG_TIME).await;
    let mut controllers = ["A", "B"].map(|name| ShardCtrler::new(make_end(&run, name)));
    controllers[0].init_config(config(1, FIRST_GID)).await;
    let ends = make_end(&run, "clerk");
    let mut clerk = Clerk::new(ends.clone(), ShardCtrler::new(ends));
    clerk.put(KEY, "old", 0).await.expect("the key is new");
    run.begin(
        "A and B are controllers, `storage` is the server of Lab 2, and each group has one server.
         Only the shard of the key k moves. <current #1: group 1> abbreviates a stored record whose
         current configuration has the number 1 and gives that shard to group 1. The number after
         a value is its version.",
    );
    (run, controllers, clerk)
}

#[tokio::test(start_paused = true)]
async fn shard_move() {
    let (run, [mut a, _], mut clerk) = start().await;
    run.comment("A stores its plan, then freezes, installs and deletes, and then publishes it.");
    run.call("A moves the shard to group 2", a.change_config_to(config(2, 2))).await;
    run.comment("The clerk learns of the change only when the old group refuses its request.");
    run.call("the clerk reads the key", clerk.get(KEY)).await;
    run.check("shardkv1/shard-move.txt");
}

#[tokio::test(start_paused = true)]
async fn replaced_controller() {
    let (run, [mut a, mut b], mut clerk) = start().await;
    run.comment("A is cut off in the middle of a move, while no group serves the shard.");
    run.event("A moves the shard to group 2");
    let mut change = pin!(a.change_config_to(config(2, 2)));
    run.delay_request(&link("A", "group 2"), 0, change.as_mut()).await;
    run.comment("B finds the stored plan and repeats every step. Group 1 still has the keys.");
    run.call("B starts", b.init_controller()).await;
    run.call("the clerk writes", clerk.put(KEY, "new", 1)).await;
    run.comment("Group 2 has already seen number 2 for this shard, so it ignores A's old keys.");
    run.deliver_delayed(&link("A", "group 2")).await;
    run.call("the clerk reads the key", clerk.get(KEY)).await;
    run.comment("The record has a new version, so A knows that the change is complete, and stops.");
    run.call("A is back", change).await;
    run.check("shardkv1/replaced-controller.txt");
}

#[tokio::test(start_paused = true)]
async fn competing_controllers() {
    let (run, [mut a, mut b], _) = start().await;
    run.comment("Both controllers read version 1, and each proposes its own configuration 2.");
    run.event("A moves the shard to group 2");
    let mut change_of_a = pin!(a.change_config_to(config(2, 2)));
    run.delay_request(&link("A", "storage"), 1, change_of_a.as_mut()).await;
    run.event("B moves the shard to group 3");
    let mut change_of_b = pin!(b.change_config_to(config(2, 3)));
    run.delay_request(&link("B", "group 1"), 0, change_of_b.as_mut()).await;
    run.comment(
        "Only one Put with version 1 can succeed. A need not know whose it was: it reads the
         record again, and carries out the plan that it finds there, which is B's.",
    );
    run.call("A retries", change_of_a).await;
    run.comment("B's freeze finds the shard gone, and changes nothing.");
    run.deliver_delayed(&link("B", "group 1")).await;
    run.call("B continues", change_of_b).await;
    run.check("shardkv1/competing-controllers.txt");
}
