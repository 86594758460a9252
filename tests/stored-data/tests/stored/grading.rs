//! Reads policies, a class list and the grades of a class.

use std::{collections::BTreeMap, fs, process::Command};

use test_support::{LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code};

use crate::argument;

/// Returns the output of `lab grade --check-policy`, with one space between its columns.
fn check_policy(file: &str) -> String {
    let table = run_lab_expecting_code(0, &["grade", "--check-policy", file]);
    table.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The columns are the part, its points, its tests and its runs.
#[test]
fn policies_give_the_same_points_and_runs() {
    let raft = ["2A 20 3 60", "2B 30 9 161", "2C 30 9 161", "2D 20 7 121", "all 100 28 503"];
    assert_contains_all(&check_policy(&argument("policy.toml")), &raft);
    let default = check_policy(&argument("4f94beab-default-policy.toml"));
    assert_contains_all(&default, &["1 7 7 7", "4B 13 13 260", "all 73 73 1270"]);
    let folder = stored_data::unpack("4f94beab-grades");
    let of_2026 = check_policy(&folder.path().join("policy.toml").to_string_lossy());
    assert_contains_all(&of_2026, &["kvsrv1 40 4 8", "late day costs 10 %"]);
}

/// Runs `lab` in the runner's folder, checks its exit code, and returns its standard output.
#[track_caller]
fn run(lab: &LabRunner, code: i32, arguments: &str) -> String {
    let output = lab.run(&arguments.split(' ').collect::<Vec<_>>());
    assert_eq!(output.status.code(), Some(code), "{}", output_to_string(&output.stderr));
    output_to_string(&output.stdout)
}

#[test]
fn grades_can_be_compared() {
    let lab = LabRunner { folder: stored_data::unpack("4f94beab-grades") };
    let both = "grade-compare grades/graded/student-1001 grades/graded/student-1002";
    let expected = [
        "40.00 -> 30.00 of 40.00 points",
        "TestUnreliableNet",
        "passed -> FAILED, 10.00 -> 0.00",
        "seed 1: Clerk.Put never returned ErrMaybe",
    ];
    assert_contains_all(&run(&lab, 1, both), &expected);
    assert_contains_all(&run(&lab, 0, "grade-compare grades grades"), &["0 of 2 submissions"]);
}

/// The submissions are empty, so nothing is built.
#[test]
fn grading_again_uses_the_class_list_and_keeps_the_earlier_grades() {
    let lab = LabRunner { folder: stored_data::unpack("4f94beab-grades") };
    let path = |name: &str| lab.folder.path().join(name);
    for student in ["student-1001", "student-1002"] {
        fs::create_dir_all(path("in").join(student)).expect("a folder");
    }
    run(
        &lab,
        0,
        "grade-all in --out=grades --lab=2026-kvsrv1 --policy=policy.toml --class=class.csv",
    );

    let mut table = csv::Reader::from_path(path("grades/grades.csv")).expect("a table");
    let cells = |row: csv::Result<BTreeMap<String, String>>| {
        let row = row.expect("a row");
        ["number", "submission", "points", "late_days", "extension"].map(|it| &*row[it]).join(",")
    };
    let rows: Vec<_> = table.deserialize().map(cells).collect();
    assert_eq!(rows, ["1001,student-1001,,3,1", "1002,student-1002,35,0,0", "1003,,,0,0"]);
    let changes = run(&lab, 1, "grade-compare grades/outdated/1 grades");
    assert_contains_all(&changes, &["student-1001: 40.00 -> ", "student-1002: 30.00 -> "]);
}

#[test]
fn a_whole_folder_of_results_gives_the_same_points() {
    // The earlier release recorded no hashes, so its tables may contain edits.
    assert_same_points("8f9fa17e-grades", true);
    assert_same_points("6c22908e-grades", false);
}

/// A release that changes the tests grades everything again. The test avoids that build by marking
/// the stored grades as those of the present tests.
fn assert_same_points(archive: &str, moves_tables: bool) {
    let lab = LabRunner { folder: stored_data::unpack(archive) };
    let path = |name: &str| lab.folder.path().join(name);
    let read = |name: &str| fs::read_to_string(path(name)).expect("it exists");
    let version_in = |file: &str| {
        let text = read(file);
        let (_, rest) = text.split_once("\"tests\": \"").expect("a version");
        rest.split('"').next().unwrap_or_default().to_owned()
    };
    fs::create_dir(path("empty")).expect("a folder");
    run(&lab, 0, "grade --submission=empty --out=trial --lab=2026-kvsrv1");
    for entry in fs::read_dir(path("grades/graded")).expect("a folder").flatten() {
        let file = format!("grades/graded/{}/grade.json", entry.file_name().display());
        let marked = read(&file).replace(&version_in(&file), &version_in("trial/grade.json"));
        fs::write(path(&file), marked).expect("written");
    }
    let imported = || {
        let mut table =
            csv::Reader::from_path(path("grades/grades-for-import.csv")).expect("a table");
        table.records().flatten().map(|row| format!("{} {}", &row[0], &row[5])).collect::<Vec<_>>()
    };
    let expected = ["Ada Archer 32", "Ben Baker 35", "Cy Clark 40", "Ed Eaton 30"];
    assert_eq!(imported(), expected);
    let (table, command) = (
        read("grades/grades.csv"),
        "grade-all in --out=grades --lab=2026-kvsrv1 --policy=policy.toml --class=class.csv",
    );
    // This shard has no submissions, so the upload that Cy's choice passes over is not built.
    let without_grading = format!("{command} --shard=9/9");
    run(&lab, 0, &without_grading);
    assert_eq!(imported(), [expected[0], expected[1], expected[3]]);
    let moved = fs::read_to_string(path("grades/outdated/1/grades.csv")).ok();
    assert_eq!(moved, moves_tables.then_some(table));
    let overview = read("grades/index.html");
    let (_, step) = overview.split_once("to leave it as it is").expect("a confirmation");
    let confirmation = step.split("<pre>").nth(1).and_then(|rest| rest.split('<').next());
    let status = Command::new("sh").arg("-c").args(confirmation).status();
    assert!(status.is_ok_and(|status| status.success()), "{confirmation:?}");
    assert_contains_all(&run(&lab, 0, command), &["4 of them graded before"]);
    assert_eq!(imported(), expected);

    fs::create_dir(path("in/clarkcy_503_9006_lab-2")).expect("a folder");
    run(&lab, 0, &without_grading);
    assert_eq!(imported(), [expected[0], expected[1], expected[3]]);
}
