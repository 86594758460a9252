//! What may not be used on the test's clock is found by clippy, before a test finds it.
//!
//! Goal: `std::thread::sleep`, the machine's clock and threads are complained of where servers run, with what to use instead; and nowhere else.
//! Method: clippy itself, with the workspace's `clippy.toml`, on a few lines that break the rules. Which crates ask for it is read in their sources.

use std::{fs, process::Command};

use super::pages::{read, workspace};

/// One line for each rule.
const BROKEN: &str = "
use std::{sync::{Condvar, Mutex, mpsc}, thread, time::{Duration, Instant, SystemTime}};
const WHILE: Duration = Duration::from_millis(1);
pub fn sleep() { thread::sleep(WHILE); }
pub fn park() { thread::park_timeout(WHILE); }
pub fn now() -> Instant { Instant::now() }
pub fn date() -> SystemTime { SystemTime::now() }
pub fn spawn() { thread::spawn(|| ()); }
pub fn build() { drop(thread::Builder::new().spawn(|| ())); }
pub fn wait(door: &Condvar, lock: &Mutex<()>) { drop(door.wait_timeout(lock.lock().unwrap(), WHILE)); }
pub fn wait_while(door: &Condvar, lock: &Mutex<()>) { drop(door.wait_timeout_while(lock.lock().unwrap(), WHILE, |()| true)); }
pub fn receive(door: &mpsc::Receiver<()>) { door.recv_timeout(WHILE).ok(); }
";

/// The line with which a crate asks for the rules.
const ASKS: &str = "#![warn(clippy::disallowed_methods)]\n";

/// Crates with servers, and with tests that run next to them.
const ON_THE_CLOCK: [&str; 14] = [
    "labrpc",
    "raft",
    "kvraft",
    "shardctrler",
    "shardkv",
    "tests/framework/cluster",
    "tests/framework/clients",
    "tests/suites/raft-suite",
    "tests/suites/kvraft-suite",
    "tests/suites/shardctrler-suite",
    "tests/suites/shardkv-suite",
    "tests/suites/my-tests",
    "tests/solutions/classic-raft",
    "tests/solutions/stand-in-raft",
];

/// What clippy says of this text.
fn clippy(text: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    fs::write(folder.path().join("lib.rs"), text).expect("it can be written");
    let mut command = Command::new("clippy-driver");
    command.args(["--edition=2024", "--crate-type=lib", "--emit=metadata", "lib.rs"]);
    command.current_dir(folder.path()).env("CLIPPY_CONF_DIR", workspace());
    let output =
        command.output().expect("clippy is part of this toolchain, see rust-toolchain.toml");
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{printed}");
    printed
}

#[test]
fn every_broken_rule_is_found_with_what_to_do() {
    let printed = clippy(&format!("{ASKS}{BROKEN}"));
    let rules = BROKEN.matches("pub fn").count();
    assert_eq!(printed.matches("warning: use of a disallowed method").count(), rules, "{printed}");
    let instead = printed.lines().filter(|line| line.contains("tokio::")).count();
    assert_eq!(instead, rules, "each says what to use instead: {printed}");
}

/// Lab 1, the commands and the benches live in real time.
#[test]
fn elsewhere_nothing_is_said() {
    let printed = clippy(&format!("#![allow(clippy::disallowed_methods)]\n{BROKEN}"));
    assert_eq!(printed, "");
    let manifest = read("Cargo.toml");
    assert!(
        manifest.contains("\ndisallowed_methods = \"allow\"\n"),
        "what the line above stands for"
    );
}

#[test]
fn whatever_runs_on_the_clock_asks_for_it() {
    for folder in ON_THE_CLOCK {
        let is_asking = read(format!("{folder}/src/lib.rs")).contains(&format!("\n{ASKS}"));
        assert!(is_asking, "{folder}: no {ASKS}");
    }
}
