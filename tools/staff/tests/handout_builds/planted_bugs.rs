//! Checks that the commands in a failure report lead to the cause, in a blank handout of Lab 4B.
//!
//! This must work even for a solution that writes no events. The test saves the classic shardkv
//! over the empty one, adds three typical bugs, and runs the commands that the report suggests.

use std::fs;

use test_support::output_to_string;

use crate::{
    play::{copy_solution_into_handout, read},
    workspace::Workspace,
};

/// Each edit has a file, a text that occurs once in it, and its replacement. All bugs are built
/// together, and the environment variable MISTAKE selects one at run time.
const BUG_PLANTING_EDITS: [[&str; 3]; 6] = [
    [
        "lib.rs",
        "mod state;\n",
        r#"mod state; fn has(mistake: &str) -> bool { std::env::var("MISTAKE").is_ok_and(|name| name == mistake) }"#,
    ],
    [
        "state.rs",
        "self.wanted.insert(shard);",
        r#"self.wanted.insert(shard); if crate::has("early") { self.shards.insert(shard, Shard::default()); }"#,
    ],
    [
        "state.rs",
        "self.leaving.insert(shard, contents);",
        r#"self.leaving.insert(shard, Shard { last: if crate::has("sessions") { HashMap::new() } else { contents.last }, ..contents });"#,
    ],
    [
        "changes.rs",
        "query(num + 1)",
        r#"query(if crate::has("skipped") { ConfigNum::MAX } else { num + 1 })"#,
    ],
    ["changes.rs", "next.num == num + 1", "next.num > num"],
    ["state.rs", "next.num != self.config.num + 1", "next.num <= self.config.num"],
];

/// Each bug has a name, a test that detects it, a sentence from that test's hint, and the possible
/// descriptions of the cause. There are several, because shrinking depends on the machine's speed.
const PLANTED_BUGS: [(&str, &str, &str, &[&str]); 3] = [
    (
        "early",
        "TestConcurrent1",
        "An append accepted between the change of configuration and the copying of the shard is lost",
        &["must wait for the data", "until it has installed the data", "before it is served"],
    ),
    (
        "sessions",
        "TestUnreliable2",
        "The session table does not move with the shard",
        &["The session table must move with the shard"],
    ),
    (
        "skipped",
        "TestMissChange",
        "jumps to the newest configuration",
        &["one at a time, in order"],
    ),
];

/// Plants the bugs, and follows the report of each to its cause.
pub(super) fn check_planted_bugs(workspace: &Workspace) {
    let solution = workspace.folder.join("shardkv/src");
    copy_solution_into_handout(
        &workspace.reference.join("tests/solutions/classic-shardkv/src"),
        &solution,
    );
    for [file, find, replace] in BUG_PLANTING_EDITS {
        let text = read(&solution.join(file));
        assert_eq!(text.matches(find).count(), 1, "{file}: {find}");
        fs::write(solution.join(file), text.replace(find, replace)).expect("it can be written");
    }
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
        let file = report.lines().find_map(|line| line.trim().strip_prefix("full report: "));
        let report = read(&workspace.folder.join(file.expect("the report names its file")));
        let named = |tool: &str| {
            let line =
                report.lines().find_map(|line| line.trim().strip_prefix(tool)?.strip_prefix(": "));
            line.unwrap_or_else(|| panic!("{mistake}: the report has no `{tool}:` line:\n{report}"))
        };
        says(named("look"), cause);
        says(&format!("{} LEVEL=2", named("hint")), &[hint]);
        // The slow commands are tried on one bug.
        if mistake == "early" {
            says(named("explore"), cause);
            says(&format!("{} SECONDS=5", named("shrink")), cause);
            let part = says("make test-4B SEED=1", &["cause: "]);
            assert!(part.lines().count() <= 120, "{part}");
        }
    }
}
