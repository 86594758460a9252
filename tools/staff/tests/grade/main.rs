//! Runs `lab grade` on submissions of every kind: correct, half done, slow, hanging, cheating and
//! broken. Each must get the right score, and none may do any harm.
//!
//! The submissions are the reference with a small patch, so that they cannot become outdated. They
//! all compile to the same program, which reads at run time how to behave
//! (`submission/mischief.rs`), so the shared scratch workspace is built only once. Submissions that
//! must not compile differ in Lab 1, on which Lab 2 does not depend.
//!
//! The tests in `class`, `isolated`, `reasons` and `spring_2026` grade other solutions, and run one
//! at a time in alphabetical order. Their names keep tests with the same solution or the same lab
//! next to each other, which saves rebuilding it.

mod batch;
#[cfg(target_os = "linux")]
mod cargo_home;
mod cheats;
mod class;
#[cfg(target_os = "linux")]
mod environments;
#[cfg(target_os = "linux")]
mod faults;
mod fixture;
mod greedy;
mod honest;
mod interrupted;
#[cfg(target_os = "linux")]
mod isolated;
#[cfg(target_os = "linux")]
mod machine;
#[cfg(target_os = "linux")]
mod machines;
mod reasons;
mod refused;
#[cfg(target_os = "linux")]
mod sandbox;
mod skips;
#[cfg(target_os = "linux")]
mod spring_2026;
mod term;
