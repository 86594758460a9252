//! Checks that reports name the usual mistakes in Labs 2, 4 and 5 of Spring 2026.
//!
//! One patch adds all the mistakes to the classic solutions, so that they share a build. The
//! variable `MISTAKE` selects one.

use std::{fs, path::Path, process::Command};

use test_support::assert_contains_all;

use crate::{Solution, run_successfully, workspace};

/// Each line has a mistake, the part and the test that notice it, and words from its `cause:`.
const EXPECTED_CAUSES: &str = include_str!("mistakes-of-2026.txt");

/// Patches copies of the classic services, and returns the variables that select them.
fn patched_services() -> String {
    let scratch = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let folder = scratch.join("2026");
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("the previous copies can be removed");
    }
    fs::create_dir(&folder).expect("the folder can be made");
    let variables = ["kvsrv1", "kvraft1", "shardkv1"].map(|name| {
        let (original, copy) =
            (workspace().join(format!("tests/solutions/classic-{name}")), folder.join(name));
        run_successfully(Command::new("cp").arg("-RL").arg(original).arg(&copy));
        let copy = copy.strip_prefix(workspace()).unwrap_or(&copy);
        format!("{}={}", name.to_uppercase(), copy.display())
    });
    let patch = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/verdicts/mistakes-of-2026.patch");
    let mut git = Command::new("git");
    run_successfully(
        git.arg("apply").arg(patch).current_dir(&folder).env("GIT_CEILING_DIRECTORIES", scratch),
    );
    variables.join(" ")
}

#[test]
fn reports_name_the_usual_mistakes() {
    let (raft, services) = (Solution::named("classic"), patched_services());
    for line in EXPECTED_CAUSES.lines() {
        let [mistake, part, test, cause] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("`{line}` does not have four columns");
        };
        let output = raft.assert_make_fails(&format!(
            "test-{part} TEST={test} SEED=1 MISTAKE={mistake} {services}"
        ));
        let unwrapped = output.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_contains_all(&unwrapped, &["cause: ", cause]);
    }
}

/// The course leaves the change of a controller that is cut off to the next `init_controller`.
#[test]
fn a_controller_may_return_when_its_lease_expires() {
    let (raft, services) = (Solution::named("classic"), patched_services());
    for test in ["TestFrozenShard5A", "TestCompetingProposals5C"] {
        raft.assert_make_passes(&format!(
            "test-shardkv1 TEST={test} SEED=1 CONTROLLER_HAS_LEASE=1 {services}"
        ));
    }
}
