//! Runs the commands of the manual's section about benchmarks, and scores solutions as it says.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;
use staff::handout::find_workspace_root;
use tempfile::TempDir;
use test_support::output_to_string;

use crate::play::{copy_solution_into_handout, read};

/// The start of the body of `Raft::make` in the classic solution.
const START_OF_MAKE: &str = ") -> Raft {\n";

pub(super) fn check_task_for_benchmark() {
    let reference = find_workspace_root().expect("the tests run in the workspace");
    let [policy, prepare, verify] = code_blocks_of_section(&reference);
    let folder = TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder can be made");
    let task = Task { folder: folder.path().to_owned(), verify };
    let write = |file: &Path, text: &str| fs::write(file, text).expect("it can be written");
    write(&task.folder.join("policy.toml"), &policy);
    let (_, printed) = task.run(&prepare, "".as_ref());
    assert!(printed.contains("hand in this file"), "{printed}");
    assert_eq!(task.score("blank"), Ok(0.0));

    let sources = task.folder.join("solver/raft/src");
    copy_solution_into_handout(&reference.join("tests/solutions/classic-raft/src"), &sources);
    assert_eq!(task.score("correct"), Ok(1.0));

    let (library, cache) = (sources.join("lib.rs"), task.folder.join("verifier/target/hand-in"));
    let correct = read(&library);
    write(&library, &format!("{correct}broken"));
    assert_eq!(task.score("broken"), Ok(0.0));

    let outside = r#"const _: &str = include_str!("../../labrpc/src/lib.rs");"#;
    write(&library, &format!("{correct}{outside}"));
    assert_eq!(task.score("outside file"), Ok(0.0));

    // Each test would need ten seconds to be stopped as a hang.
    assert!(correct.contains(START_OF_MAKE), "update START_OF_MAKE");
    let endless = format!("{START_OF_MAKE}while std::hint::black_box(true) {{}}\n");
    write(&library, &correct.replace(START_OF_MAKE, &endless));
    write(&task.folder.join("policy.toml"), &policy.replace("= 450", "= 25"));
    assert_eq!(task.score("endless"), Ok(0.0));

    // Permissions do not stop root, so `grade::faults` tries those as another user.
    fs::remove_file(cache.join("lock")).expect("the cache has this file");
    assert!(task.score("foreign cache").is_err_and(|printed| printed.contains("target/hand-in")));

    fs::remove_dir_all(sources).expect("the test owns it");
    assert_eq!(task.score("deleted"), Ok(0.0));
}

/// Returns the policy, the commands that prepare the task, and those that verify a solution.
fn code_blocks_of_section(reference: &Path) -> [String; 3] {
    let page = read(&reference.join("docs/src/grading.md"));
    let section = page.split("\n## ").find(|text| text.starts_with("A task for a benchmark"));
    let blocks = section.expect("the page has this section").split("```").skip(1).step_by(2);
    let blocks = blocks.filter_map(|block| Some(block.split_once('\n')?.1.to_owned()));
    blocks.collect::<Vec<_>>().try_into().expect("the section has three blocks")
}

/// The folder `TASK`, and the commands that verify the solution in it.
struct Task {
    folder: PathBuf,
    verify: String,
}

impl Task {
    /// Runs a script without a network, and returns its exit status and its output.
    fn run(&self, script: &str, result: &Path) -> (Option<i32>, String) {
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).current_dir(find_workspace_root().expect("it exists"));
        shell.env("TASK", &self.folder).env("RESULT", result).env("CARGO_NET_OFFLINE", "true");
        for name in ["CARGO_TARGET_DIR", "CARGO_BUILD_BUILD_DIR", "MAKEFLAGS", "PARTS"] {
            shell.env_remove(name);
        }
        let output = shell.output().expect("there is a shell");
        (output.status.code(), output_to_string(&[output.stdout, output.stderr].concat()))
    }

    /// Verifies the solver's code. Returns its share of the points, or the output after an error.
    fn score(&self, name: &str) -> Result<f64, String> {
        let result = self.folder.join(name);
        let (status, printed) = self.run(&self.verify, &result);
        if !matches!(status, Some(0 | 1)) {
            return Err(printed);
        }
        let Ok(report) = fs::read_to_string(result.join("reports/results.jsonl")) else {
            assert!(status == Some(1) && printed.contains("would refuse"), "{printed}");
            return Ok(0.0);
        };
        let last = report.lines().last().expect("the report has a summary");
        let summary: Value = serde_json::from_str(last).expect("each line is JSON");
        assert_eq!(summary["summary"], "finished", "{printed}");
        let number = |field: &str| summary[field].as_f64().expect("the field is a number");
        let share = number("points") / number("points_max");
        assert_eq!(status == Some(0), share == 1.0, "{printed}");
        Ok(share)
    }
}
