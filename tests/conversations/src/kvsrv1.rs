//! Lab 2 of Spring 2026.

use std::pin::pin;

use kvsrv1::{Clerk, KvClerk, KvServer, Lock};

use crate::recorder::{Recorder, link};

/// Starts the server and two clerks.
fn start() -> (Recorder, [Clerk; 2]) {
    let run = Recorder::new();
    run.network.add_server("server", KvServer::start().services());
    let clerks = ["A", "B"].map(|name| Clerk::new(run.end(name, "server")));
    (run, clerks)
}

#[tokio::test(start_paused = true)]
async fn maybe() {
    let (run, [mut a, mut b]) = start();
    let to_server = link("A", "server");
    run.begin("A's Put takes effect, but its reply is lost. The retry finds a newer version.");
    run.call_with_lost_reply("A writes", &to_server, a.put("k", "a1", 0)).await;
    run.call("A reads the key", a.get("k")).await;
    run.comment(
        "This time the request is lost, and B writes first. A receives the same answer as before,
         although its Put has not taken effect. That is why the clerk can only say Maybe.",
    );
    {
        run.event("A writes");
        let mut put = pin!(a.put("k", "a2", 1));
        run.delay_request(&to_server, 0, put.as_mut()).await;
        run.call("B writes", b.put("k", "b", 1)).await;
        run.call("A retries", put).await;
    }
    run.call("A reads the key", a.get("k")).await;
    run.comment("If the first attempt is refused, the Put has certainly not taken effect.");
    run.call("A writes with an old version", a.put("k", "a3", 1)).await;
    run.check("kvsrv1/maybe.txt");
}

#[tokio::test(start_paused = true)]
async fn lock() {
    let (run, [mut a, mut b]) = start();
    let (mut lock_of_a, mut lock_of_b) = (Lock::new("lock"), Lock::new("lock"));
    let to_server = link("A", "server");
    run.begin("A sees that the lock is free, and writes its own ID. It gets no reply.");
    {
        run.event("A acquires the lock");
        let mut acquire = pin!(lock_of_a.acquire(&mut a));
        run.delay_request(&to_server, 1, acquire.as_mut()).await;
        run.deliver_delayed(&to_server).await;
        run.comment("The Put ends with Maybe, so A reads the key to learn who holds the lock.");
        run.call("A retries", acquire).await;
    }
    run.comment("The version keeps growing, so no late copy of A's Put could take the lock again.");
    run.call("A releases the lock", lock_of_a.release(&mut a)).await;
    run.call("B acquires the lock", lock_of_b.acquire(&mut b)).await;
    run.check("kvsrv1/lock.txt");
}
