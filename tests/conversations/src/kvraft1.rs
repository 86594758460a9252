//! Lab 4 of Spring 2026.

use std::{array, pin::pin};

use kvraft1::{Clerk, KvServer};
use kvsrv1::KvClerk;
use raft::{
    Persister,
    timing::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL},
};
use tokio::time::sleep;

use crate::{
    group::SERVERS,
    recorder::{Recorder, link, run_until_blocked},
};

#[tokio::test(start_paused = true)]
async fn deposed_leader() {
    let run = Recorder::new();
    let servers: [_; 3] = array::from_fn(|me| {
        let server = KvServer::start(run.peers(me), me, Persister::new(), None);
        run.network.add_server(SERVERS[me], server.services());
        server
    });
    run.elect(0, servers[0].raft(), &[1]).await;
    // Give server 2 the time for as many elections as server 0 has held, and one more.
    let term = u32::try_from(servers[0].raft().get_state().0).expect("the term is small");
    sleep((term + 1) * ELECTION_TIMEOUT.end).await;
    let mut clerk = Clerk::new(&run.clerk_ends("clerk"));
    run.begin(
        "Server 0 leads. Server 2 is cut off, and its failed elections have raised its term.
         Server 1 stores the following Put, but server 0 never learns that.",
    );
    {
        run.event("the replies of server 1 stop reaching server 0");
        run.network.hold_replies(link("server 0", "server 1"));
        run.event("the clerk writes");
        let mut put = pin!(clerk.put("k", "x", 0));
        run_until_blocked(put.as_mut()).await;
        // If a heartbeat is still unanswered, the entry is sent only with the next one.
        sleep(HEARTBEAT_INTERVAL).await;
        run.comment(
            "Server 0 sees the higher term and steps down. None stands for ErrWrongLeader.",
        );
        run.event("server 2 is back");
        run.network.enable(link("server 0", "server 2"), true);
        sleep(2 * HEARTBEAT_INTERVAL).await;
        run_until_blocked(put.as_mut()).await;
        run.comment(
            "The next leader commits the entry, so the retry finds a newer version. The clerk must
             return Maybe, although every earlier attempt was refused.",
        );
        run.event("server 1 is elected");
        run.network.enable(link("server 0", "server 2"), false);
        run.elect(1, servers[1].raft(), &[0, 2]).await;
        run.call("the clerk retries", put).await;
    }
    run.call("the clerk reads the key", clerk.get("k")).await;
    run.check("kvraft1/deposed-leader.txt");
}
