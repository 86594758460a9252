//! Lab 3 of Spring 2022.

use std::{array, pin::pin};

use kvraft::{KvClerk, KvServer};
use raft::Persister;
use tokio::time::sleep;

use crate::{
    group::SERVERS,
    recorder::{LONG_TIME, Recorder, link},
};

/// Starts three servers, of which server 0 leads, and a clerk.
async fn start() -> (Recorder, [KvServer; 3], KvClerk) {
    let run = Recorder::new();
    let servers: [_; 3] = array::from_fn(|me| {
        let server = KvServer::start(run.peers(me), me, Persister::new(), None);
        run.network.add_server(SERVERS[me], server.services());
        server
    });
    run.elect(0, servers[0].raft(), &[1, 2]).await;
    let clerk = KvClerk::new(&run.clerk_ends("clerk"));
    (run, servers, clerk)
}

#[tokio::test(start_paused = true)]
async fn retried_append() {
    let (run, servers, mut clerk) = start().await;
    let to_leader = link("clerk", "server 0");
    run.begin(
        "Server 0 leads. Its reply is lost, so the clerk sends the same serial number again.
         Both copies enter the log, but only the first is executed (§8).",
    );
    run.call_with_lost_reply("the clerk appends x", &to_leader, clerk.append("k", "x")).await;
    run.comment(
        "Every server builds the session table from the log, so a new leader recognises a
         retry too.",
    );
    {
        run.event("the clerk appends y");
        let mut append = pin!(clerk.append("k", "y"));
        run.lose_reply(&to_leader, append.as_mut()).await;
        servers[0].kill();
        run.network.delete_server("server 0");
        run.elect(1, servers[1].raft(), &[2]).await;
        run.call("server 0 crashes, and server 1 is elected", append).await;
    }
    run.call("the clerk reads the key", clerk.get("k")).await;
    run.check("kvraft/retried-append.txt");
}

#[tokio::test(start_paused = true)]
async fn deposed_leader() {
    let (run, servers, mut clerk) = start().await;
    let mut writer = KvClerk::new(&[run.end("writer", "server 1")]);
    run.begin("Server 0 leads. Clerks can reach all servers throughout.");
    run.call("the clerk writes a value", clerk.put("k", "old")).await;
    run.event("server 0 is cut off from the other servers, which elect server 1");
    run.elect(1, servers[1].raft(), &[2]).await;
    run.call("another clerk writes a newer value", writer.put("k", "new")).await;
    run.comment(
        "Server 0 believes that it still leads, and has the old value. It does not return that
         value, because it cannot commit the Get. After half a second, the clerk moves on.",
    );
    run.call("the first clerk reads the key", clerk.get("k")).await;
    run.comment("The handler on server 0 waits until that server learns of the new term.");
    run.event("server 0 is back");
    run.network.enable(link("server 1", "server 0"), true);
    sleep(LONG_TIME).await;
    run.check("kvraft/deposed-leader.txt");
}

#[tokio::test(start_paused = true)]
async fn retry_after_snapshot() {
    let run = Recorder::new();
    let peers = run.peers_of_lone_server("server");
    let start = async |persister| {
        let server = KvServer::start(peers.clone(), 0, persister, Some(1));
        run.network.add_server("server", server.services());
        sleep(LONG_TIME).await;
        server
    };
    let persister = Persister::new();
    let server = start(persister.clone()).await;
    let mut clerk = KvClerk::new(&[run.end("clerk", "server")]);
    run.begin("This group has one server, whose maxraftstate is so small that it keeps no log.");
    let restarted = {
        run.event("the clerk appends x");
        let mut append = pin!(clerk.append("k", "x"));
        run.lose_reply(&link("clerk", "server"), append.as_mut()).await;
        run.observe(format!("the saved log has {} entries", persister.raft_state().records.len()));
        run.comment(
            "The first copy of the request is no longer in the log. The retry is recognised only
             because the snapshot contains the session table.",
        );
        server.kill();
        let restarted = start(persister.copy()).await;
        run.call("the server crashes, and restarts from its snapshot", append).await;
        restarted
    };
    run.call("the clerk reads the key", clerk.get("k")).await;
    restarted.kill();
    run.check("kvraft/retry-after-snapshot.txt");
}
