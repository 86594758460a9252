//! Puts per second compared with openraft, in the same run: `make bench-peers`, or with numbers of clients of one's own,
//! `make bench-peers ARGS='1 64'`.
//!
//! Each is three servers in one process, on one thread, and every client has one put on its way at a time. Ours is the whole stack: each
//! message is encoded and decoded, each put carried out exactly once, each call may be lost. The peer has a map for a state machine and a log in
//! memory, and takes part twice:
//!
//! * **whole**: calls, answers and saved entries are encoded as ours are, clients call over a channel, and no put is carried out twice. This is what a
//!   service needs;
//! * **least**: nothing is encoded, and servers call each other's functions. No service could do with that; it shows what the rest costs.
//!
//! They take turns, and what counts is the ratio of their processor times: the machine's speed drifts, and others work on it too.

mod ours;

use std::time::Duration;

use others::{
    Store,
    openraft::{self, Work},
};
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Runtime;

/// How often the two take turns.
const ROUNDS: usize = 9;
/// How many puts a turn has, in all, and at most for a client.
const PUTS: usize = 100_000;
const PUTS_EACH: usize = 10_000;
const CLIENTS: [usize; 4] = [1, 64, 256, 1024];

fn main() {
    let chosen: Vec<usize> =
        std::env::args().skip(1).map(|word| word.parse().expect("a number")).collect();
    println!(
        "puts per second of processor time: ours, openraft's, and openraft's if it encodes nothing;"
    );
    println!("ours divided by each of the others: median (lowest to highest)");
    println!(
        "{:>8} {:>9} {:>9} {:>22} {:>9} {:>22}",
        "clients", "ours", "openraft", "", "unencoded", ""
    );
    for clients in if chosen.is_empty() { CLIENTS.to_vec() } else { chosen } {
        compare(clients);
    }
}

fn compare(clients: usize) {
    // One for all: servers whose clocks stand still would hold elections afterwards.
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    let mut ours = runtime.block_on(ours::Group::start(clients));
    let mut whole = runtime.block_on(openraft::Group::start(clients, Work::Whole));
    let mut least = runtime.block_on(openraft::Group::start(clients, Work::Least));
    let mut stores: [&mut dyn Store; 3] = [&mut ours, &mut whole, &mut least];
    let count = PUTS.div_ceil(clients).min(PUTS_EACH);
    let per_second = |time: Duration| (count * clients) as f64 / time.as_secs_f64();
    let mut turn = || stores.each_mut().map(|store| per_second(time(&runtime, *store, count)));
    // The first turn warms up.
    turn();
    let turns: Vec<[f64; 3]> = (0..ROUNDS).map(|_| turn()).collect();
    let speed = |which: usize| median(&sorted(turns.iter().map(|turn| turn[which])));
    let ratio = |which: usize| {
        let all = sorted(turns.iter().map(|turn| turn[0] / turn[which]));
        format!("{:.2} ({:.2} to {:.2})", median(&all), all[0], all[ROUNDS - 1])
    };
    let (ours, whole, least) = (speed(0), speed(1), speed(2));
    println!(
        "{clients:>8} {ours:>9.0} {whole:>9.0} {:>22} {least:>9.0} {:>22}",
        ratio(1),
        ratio(2)
    );
}

fn median(sorted: &[f64]) -> f64 {
    sorted[sorted.len() / 2]
}

/// The processor time that all of it takes: there is no other thread.
fn time(runtime: &Runtime, store: &mut dyn Store, count: usize) -> Duration {
    let now =
        || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).expect("it only goes forward");
    let start = now();
    runtime.block_on(store.put(count));
    now() - start
}

fn sorted(values: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values
}
