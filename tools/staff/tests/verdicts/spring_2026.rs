//! Checks that reports name the usual mistakes in Labs 2, 4 and 5 of Spring 2026, and nothing else.
//!
//! Each line of the two tables has a mistake, the part and the test that notice it, and the ID of
//! its cause. `none` means that the report must give only facts.

use std::{collections::BTreeMap, path::Path, process::Command};

use run_protocol::course::lab_of_part;
use serde_json::Value;
use test_support::assert_contains_all;
use xtask::copy::Replacement;

use crate::{
    Solution, actor_crates, build_lab_program, classic_crates, classic_stack,
    ordinary::assert_no_remarks, workspace,
};

/// Runs one test with a mistake, and returns the JSON line of that run.
fn run_with_mistake(program: &Path, [mistake, part, test]: [&str; 3]) -> Value {
    // A run that is traced from the start need not be repeated.
    let trace = tempfile::NamedTempFile::new().expect("a temporary file can be made");
    let mut lab = Command::new(program);
    lab.args(["test", "--seed=1", "--format=jsonl", "--trace"]).arg(trace.path());
    lab.arg(format!("{part}/{test}")).env("MISTAKE", mistake).current_dir(workspace());
    let output = lab.output().expect("lab can be started");
    let printed = String::from_utf8_lossy(&output.stdout);
    let run = printed.lines().find_map(|line| serde_json::from_str(line).ok());
    run.unwrap_or_else(|| panic!("{mistake}: {}", String::from_utf8_lossy(&output.stderr)))
}

/// Runs all mistakes of a table, and lists each that gets another cause than its own.
fn assert_causes(crates: &[Replacement], table: &str) {
    let (mut programs, mut mismatches) = (BTreeMap::new(), Vec::new());
    for line in table.lines() {
        let [mistake, part, test, expected] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("`{line}` does not have four columns");
        };
        let build = || build_lab_program(crates, lab_of_part(part));
        let run =
            run_with_mistake(programs.entry(part).or_insert_with(build), [mistake, part, test]);
        let found = match run["cause"]["id"].as_str() {
            Some(id) => id,
            None if run["symptom"].is_string() => "none",
            None => "no failure with a trace",
        };
        if found != expected {
            mismatches.push(format!("{line}: found {found}\n    {}", run["failure"]["message"]));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn mistakes_in_the_classic_stack_get_their_causes() {
    assert_causes(classic_crates(), include_str!("mistakes-of-2026.txt"));
}

/// The actor stack has one RPC per service, and does not use the names of Figure 2.
#[test]
fn mistakes_in_the_actor_stack_get_their_causes() {
    assert_causes(actor_crates(), include_str!("actor-mistakes.txt"));
}

/// The referee finds both bugs in messages that do not use the names of Figure 2.
#[test]
fn mistakes_in_the_actor_raft_are_traced_to_their_rules() {
    let program = build_lab_program(actor_crates(), lab_of_part("raft1"));
    for (mistake, test, rule) in [
        ("truncate-always", "TestLatePrefix3B", "Figure 2, AppendEntries 3 and 4"),
        ("apply-not-cancel-safe", "TestRPCBytes3B", "Figure 2, All Servers 1"),
    ] {
        let run = run_with_mistake(&program, [mistake, "raft1", test]);
        assert_contains_all(run["failure"]["message"].as_str().expect("the run fails"), &[rule]);
    }
}

/// A check that depends on the operating system's scheduler would miss a few of these runs.
#[test]
fn every_run_finds_a_put_that_unlocks_tokios_mutex() {
    let output = Solution::with_mistakes("kvsrv1-put-is-atomic/async-unlock")
        .assert_make_fails("test-kvsrv1 TEST=TestPreemptedPut SEED=1 RUNS=500");
    assert_contains_all(&output, &["runs: 0 passed, 500 failed"]);
}

/// Each server sends a Get to its neighbour, through the endpoint that it has for Raft.
#[test]
fn a_service_may_call_its_own_group() {
    let (raft, services) = classic_stack();
    let arguments =
        format!("test-kvraft1 TEST=TestOnePartition4B SEED=1 SERVICE_CALLS_PEER=1 {services}");
    assert_no_remarks(&arguments, &raft.assert_make_passes(&arguments));
}

/// The course leaves the change of a controller that is cut off to the next `init_controller`.
#[test]
fn a_controller_may_return_when_its_lease_expires() {
    let (raft, services) = classic_stack();
    for test in ["TestFrozenShard5A", "TestCompetingProposals5C"] {
        raft.assert_make_passes(&format!(
            "test-shardkv1 TEST={test} SEED=1 DESIGN=unusual-controller {services}"
        ));
    }
}
