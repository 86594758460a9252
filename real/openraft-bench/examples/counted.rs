//! Runs puts on our Lab 3 service alone, without openraft and with the clock paused, so that
//! callgrind's instruction count does not depend on the machine's load. The arguments are the
//! number of clients and the puts per client:
//!
//! ```text
//! cargo build --release --example counted
//! valgrind --tool=callgrind --zero-before='counted::put' target/release/examples/counted 256 40
//! ```

use openraft_bench::Group;
use others::Store;
use tokio::runtime::Runtime;

fn main() {
    let mut numbers = std::env::args().skip(1).map(|word| word.parse().expect("a number"));
    let mut number =
        || numbers.next().expect("two arguments: the number of clients, and the puts per client");
    let (clients, count) = (number(), number());
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime");
    let mut ours = runtime.block_on(Group::start(clients));
    put(&runtime, &mut ours, count);
}

/// The code to measure. It is a separate function so that callgrind can refer to it by name.
#[inline(never)]
fn put(runtime: &Runtime, ours: &mut Group, count: usize) {
    runtime.block_on(ours.put(count));
}
