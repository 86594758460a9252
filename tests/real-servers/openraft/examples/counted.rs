//! Puts of ours alone, while time stands still: to be counted, by which a busy machine changes nothing. Arguments are the number of clients, and how often
//! each of them puts:
//!
//! ```text
//! cargo build --release --example counted
//! valgrind --tool=callgrind --zero-before='counted::put' target/release/examples/counted 256 40
//! ```

#[path = "../src/ours.rs"]
mod ours;

use tokio::runtime::Runtime;

fn main() {
    let mut numbers = std::env::args().skip(1).map(|word| word.parse().expect("a number"));
    let mut number = || numbers.next().expect("the number of clients, and how often each puts");
    let (clients, count) = (number(), number());
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime");
    let mut ours = runtime.block_on(ours::Group::start(clients));
    put(&runtime, &mut ours, count);
}

/// What is counted: a function of its own, so that it has a name.
#[inline(never)]
fn put(runtime: &Runtime, ours: &mut ours::Group, count: usize) {
    runtime.block_on(ours.put(count as u64));
}
