//! Checks that the commands in a failure report lead to the cause, in a blank handout of Lab 4B.
//!
//! This must work even for a solution that writes no events. The test saves the classic shardkv
//! over the empty one, turns on three violations of rules, and runs the commands that the report
//! suggests.

use test_support::{output_to_string, report_file};

use crate::{
    play::{copy_solution_into_handout, read},
    workspace::{Workspace, run},
};

/// The patch with the violations. The environment variable MISTAKE selects one at run time.
const VIOLATIONS: &str = "tools/staff/tests/verdicts/violations/shardkv.patch";

/// Each bug has a name, a test that detects it, a sentence from that test's hint, and the possible
/// descriptions of the cause. There are several, because shrinking depends on the machine's speed.
const PLANTED_BUGS: [(&str, &str, &str, &[&str]); 3] = [
    (
        "shard-served-after-arrival/empty-shard",
        "TestConcurrent1",
        "An append accepted between the change of configuration and the copying of the shard is lost",
        &["must wait for the data", "until it has installed the data", "before it is served"],
    ),
    (
        "shard-sessions-move",
        "TestUnreliable2",
        "The session table does not move with the shard",
        &["The session table must move with the shard"],
    ),
    (
        "shard-configurations-in-order",
        "TestMissChange",
        "jumps to the newest configuration",
        &["one at a time, in order"],
    ),
];

/// Plants the bugs, and follows the report of each to its cause.
pub(super) fn check_planted_bugs(workspace: &Workspace) {
    let folder = workspace.folder.join("shardkv");
    let classic = workspace.reference.join("tests/solutions/classic-shardkv/src");
    copy_solution_into_handout(&classic, &folder.join("src"));
    let mut git = workspace.command("git");
    // Inside a repository, git would resolve the paths against that repository's root.
    git.current_dir(&folder).env("GIT_CEILING_DIRECTORIES", &workspace.folder);
    run(git.args(["apply", "-p4"]).arg(workspace.reference.join(VIOLATIONS)));
    for (mistake, test, hint, cause) in PLANTED_BUGS {
        let says = |line: &str, sentences: &[&str]| {
            let output =
                workspace.command("sh").args(["-c", line]).env("MISTAKE", mistake).output();
            let output = output.expect("there is a shell");
            let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
            let words = printed.split_whitespace().collect::<Vec<_>>().join(" ");
            let is_said = sentences.iter().any(|sentence| words.contains(sentence));
            assert!(is_said, "{mistake}: `{line}` printed none of {sentences:?}:\n{printed}");
            printed
        };
        let report = says(&format!("make test-4B TEST={test} SEED=1"), cause);
        let report = read(&workspace.folder.join(report_file(&report)));
        let named = |tool: &str| {
            let line =
                report.lines().find_map(|line| line.trim().strip_prefix(tool)?.strip_prefix(": "));
            line.unwrap_or_else(|| panic!("{mistake}: the report has no `{tool}:` line:\n{report}"))
        };
        says(named("look"), cause);
        says(&format!("{} LEVEL=2", named("hint")), &[hint]);
        // The slow commands are tried on one bug.
        if mistake == "shard-served-after-arrival/empty-shard" {
            says(named("explore"), cause);
            says(&format!("{} SECONDS=5", named("shrink")), cause);
            let part = says("make test-4B SEED=1", &["broken: A group serves a gained shard only"]);
            assert!(part.lines().count() <= 120, "{part}");
        }
    }
}
