//! The simulator: runs one async test body from a seed, on one of two clocks.
//!
//! On the **virtual clock** the body runs on one thread under tokio's paused clock: when no task can go on, time
//! jumps to the next timer. Together with the seeded network, the seeded system randomness ([`entropy`]) and a process
//! per run, the run is a pure function of its seed. On the **real clock** the same body runs on a multi-threaded runtime.
//!
//! Two limits end a run that would never end: 120 seconds on its own clock, and the guard, a thread that detects when nothing gets on (an
//! endless loop, or a blocking call that never returns) and when the processor time of a run is used up.
//!
//! # What happens to one run
//!
//! A suite's program hands its tests to [`program`]. Started for a run, it reads the order from its socket (`wire`), builds a runtime on the
//! wanted clock (`run`), gives the test body a [`Sim`] (`context`), and lets it run, while a guard watches the wall clock (`guard`). What
//! the run's crates report of themselves is heard by `recorder`, event by event (`row`): it feeds the checks (`checks`), and writes a trace if one is wanted. What
//! the body finds goes back over the socket, in the words of the crate `protocol`.
//!
//! # Where the randomness comes from
//!
//! From one number. [`Sim::seed`] derives a stream from it for each user: the network, the names of the ends, the
//! choices of the test. What the code under test asks of the operating system is served from the seed too
//! ([`entropy`]), so even code that iterates a `HashMap` runs the same way twice. `--check-determinism` compares all
//! events of two runs instead of believing it.
//!
//! # Schedules and searches
//!
//! The order for a run can say that not chance decides what happens to messages and servers, but a schedule, or a search that tries every schedule
//! with so many faults (`scheduler`): it splits the process wherever a fault is possible, so a test's body is written as if there were one run.
//!
//! # How a test fails
//!
//! A check that is always on proves a safety violation, or warns in a strict run (`checks`). Or the test calls
//! [`Sim::check`] or [`Sim::fail`], or code under test panics in any task, or 120 seconds
//! pass on the run's own clock, or no event is left, or nothing gets on, or it is too slow. The first of these is the run's failure. Its
//! report names the file and line of the tester, the step that was under way, and what every server was doing.
//!
//! # How to write one
//!
//! The page *A test of your own* has an example for each lab. In short: an async function that takes a [`Sim`], and a row of a table
//! made by [`cases!`].
//!
//! This crate must not know any lab but the network, nor what shows results, nor how. Start reading at [`Sim`], then `run`.

mod careless;
mod case;
mod checks;
mod context;
mod filter;
mod guard;
mod idle;
mod lock;
mod naming;
mod places;
mod preemption;
pub mod processes;
mod program;
mod progress;
mod record;
mod recorder;
mod row;
mod run;
mod scheduler;
mod steering;
mod system;
mod waits;
mod wire;

pub use case::{Body, Case};
pub use checks::Checks;
pub use context::{OwnWork, Sim, Step};
pub use filter::Filter;
pub use lock::Lock;
pub use preemption::{Preempted, Preemption};
pub use program::program;
/// The released name of [`AllowedFaults`].
#[doc(hidden)]
pub use scheduler::AllowedFaults as Perils;
pub use scheduler::{Act, AllowedFaults, Due, Fault};
pub use system::entropy;
pub use trace::invariants::Seen;
// For the macro `case!`.
pub use protocol::{Kind, TestCase};
