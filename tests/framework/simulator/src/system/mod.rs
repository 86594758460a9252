//! Code that affects the whole program, or that needs system features that no library provides.
//! Each file is small, and all of a run's unsafe code is here.
//!
//! | file | what it does | guarded by |
//! | --- | --- | --- |
//! | `entropy` | defines `getrandom`: the run's thread gets bytes from the seed | its unit tests; `lab test --check-determinism` |
//! | `clock` | defines `clock_gettime`: the run's threads read virtual time | `TestCarelessCode`; the unit tests of `run` |
//! | `futex` | defines `syscall`: a thread observes where it waits for a mutex and unlocks it, and virtual deadlines become timeouts | the unit tests of `preemption` and `run` |
//! | `sleep` | defines `nanosleep` and `clock_nanosleep`: a sleep of the test's thread is seen, and may be skipped | the unit tests of `run` |
//! | `threads` | defines `pthread_create`: threads are counted, so that a wait is skipped only if no thread can end it | the unit tests of `run` |
//! | `affinity` | keeps the threads that search for a mutex on one CPU | its unit test |
//! | `cpu` | reads CPU-time clocks | its unit test |
//! | `asleep` | distinguishes a thread that sleeps from one that waits for a CPU | its unit test |
//! | `pipes` | detects that the parent process is not reading the run's output | its unit test; `make check-grade`, `faults::a_pause_of_the_grader_costs_no_points` |
//! | `stuck` | takes the stack of the test's thread in a signal handler | `cargo test -p lab -- limits hangs` |
//! | `dying`, `memory` | hold a thread that is about to end the process, and measure memory | `cargo test -p lab -- slips` |
//! | `fork`, `board` | fork a run, and share counters between the forks | `cargo test -p search` |
//! | `sealed` | closes the run's memory to other processes | `make check-grade`, `cheats::child_processes_cannot_inspect_their_run` |

pub(crate) mod affinity;
pub(crate) mod asleep;
pub(crate) mod board;
pub mod clock;
pub(crate) mod cpu;
pub(crate) mod dying;
pub mod entropy;
pub(crate) mod fork;
pub(crate) mod futex;
pub(crate) mod memory;
pub(crate) mod pipes;
pub(crate) mod sealed;
pub(crate) mod sleep;
pub(crate) mod stuck;
pub(crate) mod threads;
