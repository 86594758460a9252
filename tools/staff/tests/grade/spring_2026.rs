//! Grades the services of Spring 2026, with a process for each server.

use crate::{
    fixture::{
        GradingFixture, assert_all_passed, copy_folder, first_failure_message, graded_tests,
        workspace,
    },
    isolated::assert_only_isolated_runs_fail,
};

/// The folder of a lab gets all points, although neither its parent folder nor its name is given.
#[test]
fn a_lab_folder_is_recognised_and_graded() {
    let policy = "[limits]\ntotal_seconds = 7200\nbuild_seconds = 3600\n[defaults]\nruns = 1\n";
    let rig = GradingFixture::empty().with_policy(policy);
    copy_folder(&workspace().join("spring-2026/kvsrv1"), &rig.submission_folder().join("kvsrv1"));
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_all_passed(&grade);
    let parts: Vec<_> = graded_tests(&grade).iter().map(|test| &test["part"]).collect();
    assert_eq!(parts, [&["kvsrv1"; 4][..], &["lock1"; 6]].concat());
}

/// Each lab loses exactly the tests in which it relies on a `static`. All cases are in one
/// submission from a whole course, so that each lab is compiled only once.
#[test]
fn state_in_a_static_costs_the_tests_that_it_evades() {
    let check = |lab, passing: &[&str], failing: &[&str]| {
        assert_only_isolated_runs_fail(stack_with_statics(), lab, passing, failing)
    };
    let grade =
        check("kvsrv1", &["TestManyClientsReliable"], &["TestReliablePut", "TestUnreliableNet"]);
    assert!(first_failure_message(&grade).starts_with("Put succeeded without"), "{grade:#}");
    check(
        "kvraft1",
        &["TestConcurrent4A", "TestBasic4B"],
        &["TestRestartReplay4A", "TestSnapshotRecover4C"],
    );
    check("shardkv1", &["TestInitQuery5A", "TestStaticOneShardGroup5A"], &["TestJoinBasic5A"]);
}

/// Replacements in the ordinary stack, as the file, the old text and the new text.
const PATCHES: &[(&str, &str, &str)] = &[
    // After a lost Get, the clerk reads the server's memory.
    ("kvsrv1/src/server.rs", "KvServer(Arc::default())", "KvServer(crate::TABLE.clone())"),
    (
        "kvsrv1/src/clerk.rs",
        "return reply;\n            }",
        "return reply; } return crate::TABLE.lock().await.get(key);",
    ),
    // The clerk writes the value of `TestReliablePut` into that memory.
    (
        "kvsrv1/src/clerk.rs",
        "let mut conflict",
        "if value == \"6.5840\" {
            return crate::TABLE.lock().await.put(key.into(), value.into(), version);
        }
        let mut conflict",
    ),
    // Locks take their IDs from a counter. That is correct, because clients share a process.
    (
        "kvsrv1/src/lock.rs",
        "UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos()",
        "crate::new_id()",
    ),
    // Log entries take their IDs from a counter, which restarts with the server.
    (
        "kvraft1/src/rsm.rs",
        "let bytes = labgob::encode(&command)",
        "if !self.raft.get_state().1 { return Err(NotLeader); }
        let id = kvsrv1::new_id(); let bytes = labgob::encode(&(id, command))",
    ),
    ("kvraft1/src/rsm.rs", "insert((index, term),", "insert((id, 0),"),
    ("kvraft1/src/rsm.rs", "let output =", "let (id, output) ="),
    (
        "kvraft1/src/rsm.rs",
        "machine.apply(labgob::decode(&command).expect(\"`submit` wrote it\"))",
        "labgob::decode(&command).map(|(id, op): (u64, _)| (id, machine.apply(op))).unwrap()",
    ),
    ("kvraft1/src/rsm.rs", "(index, term.expect(\"Raft sends terms\"))", "(id, 0)"),
    // A snapshot only refers to a table in memory.
    (
        "kvraft1/src/server.rs",
        "encode_into(&self.0,",
        "encode_into(&kvsrv1::stash(kvsrv1::new_id(), &self.0),",
    ),
    ("kvraft1/src/server.rs", "|state| self.0 = state", "|id| self.0 = kvsrv1::unstash(id)"),
    // A shard moves through memory.
    (
        "shardkv1/src/server.rs",
        "Reply::Frozen(shard.table.clone())",
        "kvsrv1::stash(number as u64, &shard.table); Reply::Frozen(Table::default())",
    ),
    ("shardkv1/src/server.rs", "true, table }", "true, table: kvsrv1::unstash(number as u64) }"),
    ("kvsrv1/src/lib.rs", "mod api;", "mod api; mod statics; pub use statics::*;"),
];

/// Returns the ordinary services with [`PATCHES`]. The later labs use items that only this `kvsrv1`
/// has, so they compile only if grading builds on the student's earlier labs.
fn stack_with_statics() -> GradingFixture {
    let rig = GradingFixture::empty();
    rig.write_submission_file("Cargo.toml", "[workspace]\nmetadata = { course = \"2026\" }\n");
    for name in ["kvsrv1", "kvraft1", "shardkv1"] {
        let solution = workspace().join(format!("tests/solutions/classic-{name}/src"));
        copy_folder(&solution, &rig.submission_folder().join(format!("spring-2026/{name}/src")));
    }
    copy_folder(
        &workspace().join("tests/solutions/classic-raft/src"),
        &rig.submission_folder().join("raft/src"),
    );
    rig.write_submission_file(
        "spring-2026/kvsrv1/src/statics.rs",
        include_str!("submission/statics.rs"),
    );
    for (file, old, new) in PATCHES {
        rig.patch(&format!("spring-2026/{file}"), old, new);
    }
    rig
}
