//! Compares our puts per second with openraft's. Run `make bench-peers`, or choose the numbers of
//! clients with `make bench-peers ARGS='1 64'`.
//!
//! Each system runs three servers on one thread, and every client has one put in flight. Ours is
//! the whole stack of Lab 3, which encodes every message, executes each put exactly once, and
//! tolerates lost calls. openraft keeps its log and map in memory, and is measured in two modes:
//!
//! * **Full**: requests, replies and log entries are encoded like ours, clients call over a
//!   channel, and no put is executed twice. A real service needs all of this.
//! * **Minimal**: nothing is encoded, and servers call each other's functions directly. This is not
//!   enough for a real service, but shows the cost of the library alone.
//!
//! The systems run alternately and are compared by CPU time, because the machine's speed and load
//! vary.

use std::{num::NonZeroUsize, time::Duration};

use others::{
    Store,
    openraft::{self, Work},
};
use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Runtime;

/// How many times each system is measured.
const ROUNDS: usize = 9;
/// The total number of puts in one measurement, unless `PUTS_PER_CLIENT_MAX` limits it.
const PUTS_PER_MEASUREMENT: usize = 100_000;
/// The maximum number of puts that one client makes in one measurement.
const PUTS_PER_CLIENT_MAX: usize = 10_000;
/// The numbers of concurrent clients that are measured by default.
const DEFAULT_CLIENT_COUNTS: [usize; 4] = [1, 64, 256, 1024];

fn main() {
    let chosen = std::env::args().skip(1).map(|word| word.parse().map(NonZeroUsize::get));
    let Ok(chosen) = chosen.collect::<Result<Vec<_>, _>>() else {
        eprintln!("error: each argument must be a number of clients, as in ARGS='1 64'");
        std::process::exit(2);
    };
    println!("puts per second of CPU time: ours, openraft's, and openraft's without encoding;");
    println!(
        "each openraft column is followed by the ratio of our rate to that rate, \
         shown as: median (lowest to highest)"
    );
    println!(
        "{:>8} {:>9} {:>9} {:>22} {:>9} {:>22}",
        "clients", "ours", "openraft", "", "unencoded", ""
    );
    for clients in if chosen.is_empty() { DEFAULT_CLIENT_COUNTS.to_vec() } else { chosen } {
        print_comparison_row(clients);
    }
}

/// Measures all systems with this number of clients, and prints one row of the table.
fn print_comparison_row(clients: usize) {
    // All systems share one runtime. With separate runtimes, a system's servers would be suspended
    // while another system is measured, and would then time out and hold elections.
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    let mut ours = runtime.block_on(openraft_bench::Group::start(clients));
    let mut full = runtime.block_on(openraft::Group::start(clients, Work::Full));
    let mut minimal = runtime.block_on(openraft::Group::start(clients, Work::Minimal));
    let mut stores: [&mut dyn Store; 3] = [&mut ours, &mut full, &mut minimal];
    let count = PUTS_PER_MEASUREMENT.div_ceil(clients).min(PUTS_PER_CLIENT_MAX);
    let per_second = |time: Duration| (count * clients) as f64 / time.as_secs_f64();
    let mut turn =
        || stores.each_mut().map(|store| per_second(cpu_time_of_puts(&runtime, *store, count)));
    // The first round is a warm-up.
    turn();
    let turns: Vec<[f64; 3]> = (0..ROUNDS).map(|_| turn()).collect();
    let speed = |which: usize| median(&sorted(turns.iter().map(|turn| turn[which])));
    let ratio = |which: usize| {
        let all = sorted(turns.iter().map(|turn| turn[0] / turn[which]));
        format!("{:.2} ({:.2} to {:.2})", median(&all), all[0], all[ROUNDS - 1])
    };
    let (ours, full, minimal) = (speed(0), speed(1), speed(2));
    println!(
        "{clients:>8} {ours:>9.0} {full:>9.0} {:>22} {minimal:>9.0} {:>22}",
        ratio(1),
        ratio(2)
    );
}

fn median(sorted: &[f64]) -> f64 {
    sorted[sorted.len() / 2]
}

/// Returns the CPU time that the puts take. Everything runs on this thread.
fn cpu_time_of_puts(runtime: &Runtime, store: &mut dyn Store, count: usize) -> Duration {
    let now = || {
        Duration::try_from(clock_gettime(ClockId::ThreadCPUTime))
            .expect("the clock is not negative")
    };
    let start = now();
    runtime.block_on(store.put(count));
    now() - start
}

fn sorted(values: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values
}
