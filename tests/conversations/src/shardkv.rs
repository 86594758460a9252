//! Lab 4B of Spring 2022.

use std::{pin::pin, sync::Arc, time::Duration};

use raft::Persister;
use shardctrler::Gid;
use shardkv::{Clerk, MakeEnd, Place, ShardKvServer, key2shard};
use tokio::time::sleep;

use crate::{
    recorder::{LONG_TIME, Recorder, link},
    shardctrler::{join, start_controller},
};

/// A key in shard 0.
const KEY: &str = "d";
/// Long enough for every group to poll the controller, but shorter than the timeout of an RPC.
const POLLING_TIME: Duration = Duration::from_millis(250);

fn make_end(run: &Recorder, from: &str) -> MakeEnd {
    let (run, from) = (run.clone(), from.to_owned());
    Arc::new(move |to| run.end(&from, to))
}

fn start_group(run: &Recorder, gid: Gid) -> ShardKvServer {
    let name = format!("group {gid}");
    let server = ShardKvServer::start(Place {
        peers: run.peers_of_lone_server(&name),
        me: 0,
        persister: Persister::new(),
        raft_state_bytes_max: None,
        gid,
        controller: vec![run.silent_end(&name, "controller")],
        make_end: make_end(run, &name),
    });
    run.network.add_server(name, server.services());
    server
}

fn observe_groups(run: &Recorder, groups: &[ShardKvServer]) {
    for (gid, group) in (1..).zip(groups) {
        let has_copy = group.rsm().inspect(|state| !state.departures.is_empty());
        let serves = if group.serves(key2shard(KEY)) { "serves" } else { "does not serve" };
        let copy = if has_copy { ", but keeps a frozen copy" } else { "" };
        run.observe(format!("group {gid} {serves} the shard{copy}"));
    }
}

#[tokio::test(start_paused = true)]
async fn shard_move() {
    let run = Recorder::new();
    let mut admin = start_controller(&run).await;
    let groups = [1, 2].map(|gid| start_group(&run, gid));
    join(&mut admin, 1, "group 1").await;
    join(&mut admin, 2, "group 2").await;
    sleep(LONG_TIME).await;
    let mut clerk = Clerk::new(&[run.silent_end("clerk", "controller")], make_end(&run, "clerk"));
    clerk.get(KEY).await;
    run.begin(
        "The key is in shard 0, which group 1 owns. Each group has one server here. The queries
         with which the groups and the clerk poll the controller are not shown.",
    );
    {
        run.event("the clerk appends x");
        let mut append = pin!(clerk.append(KEY, "x"));
        run.lose_reply(&link("clerk", "group 1"), append.as_mut()).await;
        run.comment("Before the clerk retries, the shard moves. For a while no group serves it.");
        run.event("the administrator moves the shard to group 2");
        run.network.hold_requests(link("group 2", "group 1"));
        admin.move_shard(key2shard(KEY), 2).await.expect("the group has joined");
        sleep(POLLING_TIME).await;
        observe_groups(&run, &groups);
        run.comment("Group 2 commits the data to its log, and only then lets group 1 delete it.");
        run.event("the delayed request arrives");
        run.network.release(link("group 2", "group 1"));
        sleep(POLLING_TIME).await;
        observe_groups(&run, &groups);
        run.comment("The session table has moved with the keys, so group 2 recognises the retry.");
        run.call("the clerk retries", append).await;
    }
    run.call("the clerk reads the key", clerk.get(KEY)).await;
    run.check("shardkv/shard-move.txt");
}
