//! A pipeline may be long, and a client may repeat all of it because of one reply.

use std::collections::BTreeMap;

use futures::future::join;
use kv_cluster::{KvFrontEnd, Store};

use crate::{
    clusters::{Wiring, names, run, sleep_ms},
    redis::{RedisClient, lab_4_front_end},
};

/// The error codes on which go-redis or Rust's `redis` sends a whole pipeline again.
const RETRIED_CODES: [&str; 7] =
    ["-CLUSTERDOWN", "-TRYAGAIN", "-LOADING", "-MASTERDOWN", "-READONLY", "-MOVED", "-ASK"];
/// The duration of an outage, which is longer than any command waits.
const OUTAGE_MS: u64 = 5000;

/// Starts a cluster of Lab 3 or 4, and connects a client to a server that forwards its commands.
async fn connect_to_new_cluster(wiring: &Wiring, lab: u32) -> RedisClient {
    async fn connect(front_end: KvFrontEnd<impl Store>) -> RedisClient {
        let mut client = RedisClient::connect(&front_end);
        while client.call("STRLEN k").await != ":0" {}
        // In Lab 4, this creates a second clerk, which could not query the controller in an outage.
        client.send("STRLEN k\r\nSTRLEN n").await;
        assert_eq!([client.reply().await, client.reply().await], [":0"; 2]);
        client
    }
    if lab == 3 {
        let servers = wiring.start_real_kv();
        sleep_ms(3000).await;
        let follower = servers.iter().find(|server| !server.raft().get_state().1);
        return connect(KvFrontEnd::new(follower.expect("one leads"), wiring.ends("s"))).await;
    }
    let (mut controller, servers) = (wiring.start_shardctrler(), wiring.start_real_group(1, "a"));
    controller.join(BTreeMap::from([(1, names("a"))])).await.expect("the gid is new");
    connect(lab_4_front_end(&servers[0], wiring.ends("controller"), wiring.make_end())).await
}

/// Sends the commands, and repeats all of them if any reply invites that. In the first attempt, the
/// last command is delayed by `delay_ms`.
async fn send_with_retries(client: &mut RedisClient, commands: &[&str], mut delay_ms: u64) {
    let (last, others) = commands.split_last().expect("there is a command");
    loop {
        for command in others {
            client.send(command).await;
        }
        if delay_ms > 0 {
            sleep_ms(std::mem::take(&mut delay_ms)).await;
        }
        client.send(last).await;
        let (mut lines, mut is_invited) = (commands.len(), false);
        while lines > 0 {
            let reply = client.reply().await;
            is_invited |= RETRIED_CODES.iter().any(|code| reply.starts_with(code));
            // The reply to `EXEC` has a further line for each command.
            lines += reply.strip_prefix('*').map_or(0, |count| count.parse().expect("a count"));
            lines -= 1;
        }
        if !is_invited {
            return;
        }
    }
}

/// Each pipeline has one write that takes effect although another command fails. In the last, the
/// write reaches the server only after the read has been answered.
#[test]
fn a_client_that_repeats_whole_pipelines_repeats_no_write() {
    let cases: [(&[&str], u64); 4] = [
        (&["STRLEN k", "APPEND n x"], 0),
        (&["APPEND n x", "STRLEN n", "DEL {n}other"], 0),
        (&["STRLEN k", "MULTI", "APPEND n x", "EXEC"], 0),
        (&["STRLEN k", "APPEND n x"], OUTAGE_MS + 1000),
    ];
    let mut lengths = Vec::new();
    for lab in [3, 4] {
        for (commands, delay_ms) in cases {
            lengths.push(run(async {
                let wiring = Wiring::new(1);
                let mut client = connect_to_new_cluster(&wiring, lab).await;
                join(
                    wiring.stall_ms(OUTAGE_MS),
                    send_with_retries(&mut client, commands, delay_ms),
                )
                .await;
                sleep_ms(1000).await;
                client.call("STRLEN n").await
            }));
        }
    }
    assert_eq!(lengths, [":1"; 8]);
}

/// Each request to the leader takes 0.2 s. Lab 3 needs one for each thousand commands, and Lab 4
/// one for each command.
#[test]
fn a_pipeline_may_take_longer_than_the_time_limit_of_a_write() {
    for (lab, count) in [(3, 8000), (4, 40)] {
        run(async {
            let wiring = Wiring::new(1).with_reply_delay_ms(200);
            let mut client = connect_to_new_cluster(&wiring, lab).await;
            client.send(&vec!["INCR n"; count].join("\r\n")).await;
            for number in 1..=count {
                assert_eq!(client.reply().await, format!(":{number}"), "Lab {lab}");
            }
        });
    }
}
