//! Pipelined Redis commands for one key keep their order through stalls, late messages and changes
//! of leader.
//!
//! Clients append unique texts to a few keys, and read the keys' lengths. The final values show
//! where each append took effect, and a length shows where its read did. For each client and key,
//! these positions must follow the order in which the commands were sent.

use std::{cell::Cell, collections::BTreeMap};

use futures::future::{join, join_all};
use kv_cluster::{AnyClerk, Command, KvClerk, KvFrontEnd, Store};
use rand::{RngExt, SeedableRng, rngs::SmallRng};

use crate::{
    clusters::{SERVERS, Wiring, names, run, sleep_ms},
    redis::{RedisClient, lab_4_front_end},
};

const KEYS: [&str; 3] = ["a", "b", "c"];
const CLIENTS_PER_SERVER: usize = 2;
const FAULTS: usize = 8;

/// A command that a client has sent, with its reply.
#[derive(Debug)]
struct Call {
    key: &'static str,
    /// The text of an `APPEND`, or `None` for a `STRLEN`.
    appended: Option<String>,
    reply: String,
}

/// Sends pipelines until `is_over` is set. A pipeline consists of runs of reads or writes.
async fn run_client(
    mut client: RedisClient,
    (me, seed): (usize, u64),
    is_over: &Cell<bool>,
) -> Vec<Call> {
    let (mut random, mut calls) = (SmallRng::seed_from_u64(seed << 8 | me as u64), Vec::new());
    while !is_over.get() {
        let first = calls.len();
        for _ in 0..random.random_range(1..=2) {
            let (key, is_write) = (KEYS[random.random_range(0..KEYS.len())], random.random());
            for _ in 0..random.random_range(1..=5) {
                let appended = bool::then(is_write, || format!("[{me}.{}]", calls.len()));
                match &appended {
                    Some(text) => client.send(&format!("APPEND {key} {text}")).await,
                    None => client.send(&format!("STRLEN {key}")).await,
                }
                calls.push(Call { key, appended, reply: String::new() });
            }
        }
        for call in &mut calls[first..] {
            call.reply = client.reply().await;
        }
        sleep_ms(random.random_range(0..400)).await;
    }
    calls
}

/// Causes one fault after another, with time to recover after each.
async fn cause_faults(wiring: &Wiring, seed: u64) {
    let mut random = SmallRng::seed_from_u64(seed);
    wiring.net.late_requests(true);
    for _ in 0..FAULTS {
        sleep_ms(random.random_range(500..1500)).await;
        let duration_ms = random.random_range(400..2000);
        match random.random_range(0..3) {
            0 => wiring.stall_ms(duration_ms).await,
            1 => {
                let cut_off = random.random_range(0..SERVERS);
                wiring.connect_only(&Vec::from_iter((0..SERVERS).filter(|&id| id != cut_off)));
                sleep_ms(duration_ms).await;
                wiring.connect_only(&Vec::from_iter(0..SERVERS));
            }
            _ => {
                wiring.net.reliable(false);
                wiring.net.long_reordering(random.random());
                sleep_ms(duration_ms).await;
                wiring.net.reliable(true);
                wiring.net.long_reordering(false);
            }
        }
    }
}

/// Checks the calls of one client for one key, whose final value is `value`.
fn assert_in_order<'a>(calls: impl Iterator<Item = &'a Call>, value: &str, seed: u64) {
    let mut previous = None;
    for call in calls {
        let length = call.reply.strip_prefix(':').map(|length| length.parse().expect("a length"));
        let mut position = length;
        if let Some(text) = &call.appended {
            position = value.find(text).map(|start| start + text.len());
            assert!(value.matches(text).count() <= 1, "seed {seed}: {call:?} was executed twice");
            if !call.reply.starts_with("-UNCERTAIN ") {
                assert_eq!(position, length, "seed {seed}: the value contradicts {call:?}");
            }
        }
        let Some(position) = position else { continue };
        if let Some((before, earlier)) = previous.replace((position, call)) {
            assert!(
                before + call.appended.as_ref().map_or(0, String::len) <= position,
                "seed {seed}: {call:?} at {position} has overtaken {earlier:?} at {before}"
            );
        }
    }
}

/// Runs clients at every front end during the faults, and checks their calls with `clerk`.
async fn check_pipelines(
    (wiring, seed): (&Wiring, u64),
    front_ends: &[KvFrontEnd<impl Store>],
    mut clerk: AnyClerk,
) {
    let is_over = Cell::new(false);
    let clients = (0..front_ends.len() * CLIENTS_PER_SERVER).map(|me| {
        run_client(RedisClient::connect(&front_ends[me / CLIENTS_PER_SERVER]), (me, seed), &is_over)
    });
    let faults = async {
        cause_faults(wiring, seed).await;
        sleep_ms(1000).await;
        is_over.set(true);
    };
    let (histories, ()) = join(join_all(clients), faults).await;
    for key in KEYS {
        let value = clerk.submit(Command::Get { key: key.into() }).await;
        assert!(!value.is_empty(), "seed {seed}: nothing was appended to {key}");
        for calls in &histories {
            assert_in_order(calls.iter().filter(|call| call.key == key), &value, seed);
        }
    }
}

#[test]
fn pipelines_keep_their_order_in_lab_3() {
    for seed in 0..6 {
        run(async {
            let wiring = Wiring::new(seed);
            let servers = wiring.start_real_kv();
            let front_ends = servers.map(|server| KvFrontEnd::new(&server, wiring.ends("s")));
            let clerk = AnyClerk::Lab3(KvClerk::new(&wiring.ends("s")));
            check_pipelines((&wiring, seed), &front_ends, clerk).await;
        });
    }
}

/// The clients use the servers of one group. A second group joins meanwhile, and takes some keys.
#[test]
fn pipelines_keep_their_order_in_lab_4() {
    for seed in 0..2 {
        run(async {
            let wiring = Wiring::new(seed);
            let mut controller = wiring.start_shardctrler();
            let servers = wiring.start_real_group(1, "a");
            wiring.start_real_group(2, "b");
            controller.join(BTreeMap::from([(1, names("a"))])).await.expect("the gid is new");
            let front_ends = servers.iter().map(|server| {
                lab_4_front_end(server, wiring.ends("controller"), wiring.make_end())
            });
            let front_ends = Vec::from_iter(front_ends);
            let clerk = AnyClerk::Lab4(Box::new(wiring.real_shard_clerk()));
            let second_join = async {
                sleep_ms(5000).await;
                controller.join(BTreeMap::from([(2, names("b"))])).await.expect("the gid is new");
            };
            join(check_pipelines((&wiring, seed), &front_ends, clerk), second_join).await;
        });
    }
}
