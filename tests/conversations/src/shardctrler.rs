//! Lab 4A of Spring 2022.

use std::collections::BTreeMap;

use raft::Persister;
use shardctrler::{Clerk, Gid};
use tokio::time::sleep;

use crate::recorder::{LONG_TIME, Recorder, link};

/// Starts a controller of one server, and returns the clerk of its administrator.
pub(crate) async fn start_controller(run: &Recorder) -> Clerk {
    let peers = run.peers_of_lone_server("controller");
    let server = shardctrler::start_server(peers, 0, Persister::new());
    run.network.add_server("controller", server.services());
    sleep(LONG_TIME).await;
    Clerk::new(&[run.end("admin", "controller")])
}

/// Adds a group of one server to the configuration.
pub(crate) async fn join(admin: &mut Clerk, gid: Gid, server: &str) {
    admin.join(BTreeMap::from([(gid, vec![server.into()])])).await.expect("the group is new");
}

#[tokio::test(start_paused = true)]
async fn rebalance() {
    let run = Recorder::new();
    let mut admin = start_controller(&run).await;
    run.begin(
        "Each reply is the new configuration. Its list `shards` has the owner of each shard.",
    );
    run.call("group 1 joins", join(&mut admin, 1, "a")).await;
    run.call("group 2 joins", join(&mut admin, 2, "b")).await;
    run.comment(
        "A third group needs three shards, and no others move. The retried Join gets the stored
         reply: it is not refused, and it creates no further configuration.",
    );
    let to_controller = link("admin", "controller");
    run.call_with_lost_reply("group 3 joins", &to_controller, join(&mut admin, 3, "c")).await;
    run.comment("Only the shards of the group that leaves are moved.");
    run.call("group 1 leaves", async { admin.leave(&[1]).await.map(drop) }).await;
    run.check("shardctrler/rebalance.txt");
}
