//! Follows `docs/src/term.md` through two assignments of Spring 2026 with one class list.

use std::{fs, os::unix::fs::symlink, path::Path, process::Command};

use crate::fixture::{GradingFixture, copy_folder, stdout_and_stderr, workspace};

/// The class list as Canvas exports it, with a column that staff have added for each assignment.
const CLASS_LIST_CSV: &str = "Student,ID,SIS User ID,late days (3A),late days (3B)\n\
    Ada Archer,501,U1,,\nBen Baker,502,U2,2,\nKim Vale,503,U3,,\n";

/// Runs `lab` in `folder`, asserts that it succeeds, and returns what it printed.
#[track_caller]
fn lab(folder: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(test_support::lab_program_path());
    command.args(arguments).current_dir(folder).env_remove("LAB_HIDDEN_SEEDS").env_remove("CORPUS");
    let output = command.output().expect("lab can be started");
    assert!(output.status.success(), "{arguments:?}: {}", stdout_and_stderr(&output));
    stdout_and_stderr(&output)
}

/// Returns each student's number, points and maximum in the gradebook of an assignment.
fn gradebook(root: &Path, part: &str) -> Vec<String> {
    let file = root.join(format!("grades-{part}/grades.csv"));
    let mut table = csv::Reader::from_path(file).expect("a gradebook");
    let rows = table.records().map(|row| row.expect("a whole row"));
    rows.map(|row| format!("{}: {} of {}", &row[1], &row[5], &row[6])).collect()
}

/// Hands in a part from the student's workspace, and files the archive under each of `names`.
fn hand_in(root: &Path, part: &str, names: [&str; 3]) {
    lab(&root.join("course"), &["hand-in", "--only-archive", "--lab", part]);
    fs::create_dir(root.join(part)).expect("a folder can be made");
    for name in names {
        let archive = root.join(format!("course/hand-in/lab-{part}.zip"));
        fs::copy(archive, root.join(part).join(name)).expect("it was made");
    }
}

fn grade_all(root: &Path, part: &str) -> String {
    let (out, chosen) = (format!("--out=grades-{part}"), format!("--lab={part}"));
    let usual = ["--policy=policy.toml", "--class=list.csv", "--cache=cache", "--jobs=1"];
    let command = ["grade-all", part, &out, &chosen, "--isolate=never", "--allow-missing-sandbox"];
    lab(root, &[&command[..], &usual[..]].concat())
}

#[test]
fn each_part_has_its_own_points_late_days_and_overrides() {
    let example = fs::read_to_string(workspace().join("docs/examples/spring-2026-policy.toml"));
    let policy = example.expect("it exists").replace("runs = 20", "runs = 1");
    let rig = GradingFixture::with_reference_raft().with_policy(&policy);
    let root = rig.root();
    fs::write(root.join("list.csv"), CLASS_LIST_CSV).expect("a file can be written");
    fs::create_dir(root.join("cache")).expect("a folder can be made");
    symlink(GradingFixture::shared_build_cache(), root.join("cache/slot-1")).expect("a link");
    let checked = lab(root, &["grade", "--check-policy=policy.toml"]);
    assert!(!checked.contains("warning"), "{checked}");

    lab(root, &["handout", "--lab=2026", "--policy=policy.toml", "course"]);
    let page = fs::read_to_string(root.join("course/docs/src/hand-in.md")).expect("a page");
    assert!(page.contains("| 3A | 20 |") && page.contains("| 3B | 30 |"), "{page}");
    fs::remove_dir_all(root.join("course/raft/src")).expect("the handout has it");
    copy_folder(&rig.submission_folder().join("raft/src"), &root.join("course/raft/src"));

    // Canvas has renamed Ada's archive, and both Ben and Kim were late.
    let (ada, ben) = ("archerada_501_9001_lab.tar-1.gz", "bakerben_LATE_502_9002_lab-3A.zip");
    hand_in(root, "3A", [ada, ben, "valekim_LATE_503_9003_lab-3A.zip"]);
    let printed = grade_all(root, "3A");
    assert!(printed.contains("but no late days in the list: Kim Vale\n"), "{printed}");
    lab(root, &["grade-accept", "--class=list.csv", "--lab=3A", "Kim Vale", "19", "was ill"]);
    assert!(grade_all(root, "3A").contains("from the tests: Kim Vale (19 instead of 20)"));
    let overview = fs::read_to_string(root.join("grades-3A/index.html")).expect("a page");
    let confirmation = overview.split("<pre>").nth(1).and_then(|rest| rest.split('<').next());
    let status = Command::new("sh").arg("-c").args(confirmation).current_dir("/").status();
    assert!(status.is_ok_and(|status| status.success()), "{confirmation:?}");
    let printed = grade_all(root, "3A");
    assert!(printed.contains("3 of them graded before") && !printed.contains("Kim"), "{printed}");
    assert_eq!(gradebook(root, "3A"), ["U1: 20 of 20", "U2: 16 of 20", "U3: 19 of 20"]);

    hand_in(root, "3B", [ada, "bakerben_502_9005_lab-3B.zip", "valekim_503_9006_lab-3B.zip"]);
    let printed = grade_all(root, "3B");
    assert!(printed.contains("not used: late days (3A), points (3A), reason (3A)"), "{printed}");
    assert_eq!(gradebook(root, "3B"), ["U1: 30 of 30", "U2: 30 of 30", "U3: 30 of 30"]);
}
