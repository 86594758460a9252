//! Checks that clippy warns about APIs that do not work with virtual time.
//!
//! Clippy must flag `std::thread::sleep`, the system clock and threads, and suggest a replacement,
//! but only in crates that run in the simulator. The tests run clippy with the workspace's
//! `clippy.toml` on a few lines that break the rules.

use std::{fs, process::Command};

use super::pages::{read, workspace};

/// Source code with one violation of each rule.
const SOURCE_WITH_VIOLATIONS: &str = "
use std::{sync::{Condvar, Mutex, mpsc}, thread, time::{Duration, Instant, SystemTime}};
const DELAY: Duration = Duration::from_millis(1);
pub fn sleep() { thread::sleep(DELAY); }
pub fn park() { thread::park_timeout(DELAY); }
pub fn now() -> Instant { Instant::now() }
pub fn date() -> SystemTime { SystemTime::now() }
pub fn spawn() { thread::spawn(|| ()); }
pub fn build() { drop(thread::Builder::new().spawn(|| ())); }
pub fn wait(source: &Condvar, lock: &Mutex<()>) { drop(source.wait_timeout(lock.lock().unwrap(), DELAY)); }
pub fn wait_while(source: &Condvar, lock: &Mutex<()>) { drop(source.wait_timeout_while(lock.lock().unwrap(), DELAY, |()| true)); }
pub fn receive(source: &mpsc::Receiver<()>) { source.recv_timeout(DELAY).ok(); }
";

/// The attribute with which a crate enables the rules.
const ENABLE_RULES_ATTRIBUTE: &str = "#![warn(clippy::disallowed_methods)]\n";

/// The crates that run in virtual time.
const VIRTUAL_TIME_CRATES: [&str; 19] = [
    "labrpc",
    "raft",
    "kvraft",
    "shardctrler",
    "shardkv",
    "tests/framework/cluster",
    "tests/framework/cluster-core",
    "tests/framework/clients",
    "tests/suites/raft-suite",
    "tests/suites/raft-tests",
    "tests/suites/kvraft-suite",
    "tests/suites/kvraft-tests",
    "tests/suites/shardctrler-suite",
    "tests/suites/shardctrler-tests",
    "tests/suites/shardkv-suite",
    "tests/suites/shardkv-tests",
    "tests/suites/my-tests",
    "tests/solutions/classic-raft",
    "tests/stand-in-raft",
];

/// Returns clippy's output for this source code.
fn clippy_output(text: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    fs::write(folder.path().join("lib.rs"), text).expect("the source can be written");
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
fn each_violation_gets_a_warning_and_a_suggestion() {
    let printed = clippy_output(&format!("{ENABLE_RULES_ATTRIBUTE}{SOURCE_WITH_VIOLATIONS}"));
    let rules = SOURCE_WITH_VIOLATIONS.matches("pub fn").count();
    assert_eq!(printed.matches("warning: use of a disallowed method").count(), rules, "{printed}");
    let suggestions = printed.lines().filter(|line| line.contains("tokio::")).count();
    assert_eq!(suggestions, rules, "each warning must suggest a replacement: {printed}");
}

/// Lab 1, the tools and the benchmarks run in real time, so the rules are off by default.
#[test]
fn rules_are_off_by_default() {
    let printed =
        clippy_output(&format!("#![allow(clippy::disallowed_methods)]\n{SOURCE_WITH_VIOLATIONS}"));
    assert_eq!(printed, "");
    let manifest = read("Cargo.toml");
    assert!(
        manifest.contains("\ndisallowed_methods = \"allow\"\n"),
        "the workspace must allow the lint by default"
    );
}

#[test]
fn virtual_time_crates_enable_the_rules() {
    for folder in VIRTUAL_TIME_CRATES {
        let is_enabled =
            read(format!("{folder}/src/lib.rs")).contains(&format!("\n{ENABLE_RULES_ATTRIBUTE}"));
        assert!(is_enabled, "{folder}/src/lib.rs lacks {ENABLE_RULES_ATTRIBUTE}");
    }
}
