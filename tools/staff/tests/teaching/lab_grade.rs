//! End-to-end tests of `lab grade-all`, `lab grade-accept`, `lab grade-compare` and `lab
//! grade-step`.

use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

use serde_json::Value;
use test_support::load_page_in_browser;

fn run_lab_in_temporary_folder(arguments: &[&str]) -> Output {
    let folder = tempfile::tempdir().expect("a folder");
    fs::create_dir_all(folder.path().join("in/ada")).expect("made");
    fs::create_dir(folder.path().join("empty")).expect("made");
    let mut command = Command::new(test_support::lab_program_path());
    command.args(arguments).current_dir(folder.path()).output().expect("lab can be started")
}

/// Asserts that `lab` exits with status 2 and prints `complaint`, without a panic.
#[track_caller]
fn assert_refused(arguments: &[&str], complaint: &str) {
    let output = run_lab_in_temporary_folder(arguments);
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert!(text.contains(complaint), "{text}");
    assert!(!text.contains("panicked"), "{text}");
}

#[test]
fn grade_all_refuses_invalid_arguments() {
    assert_refused(&["grade-all", "nowhere", "--out", "out"], "nowhere is not a folder");
    assert_refused(&["grade-all", "empty", "--out", "out"], "has no folders and no archives");
    assert_refused(&["grade-all", "in", "--out", "in/out"], "is inside the submissions");
    assert_refused(&["grade-all", "in", "--out", "out", "--shard", "1/0"], "no shard 1 of 0");
    assert_refused(&["grade-all", "in", "--out", "out", "--shard", "5/4"], "no shard 5 of 4");
    assert_refused(&["grade-all", "in", "--out", "out", "--jobs", "0"], "--jobs");
    assert_refused(&["grade-all", "in", "--out", "out", "--policy", "none.toml"], "none.toml");
    assert_refused(&["grade-all", "in"], "--out");
}

#[test]
fn grade_accept_needs_the_assignment_and_a_decision() {
    assert_refused(&["grade-accept", "--class=list.csv", "--lab=2", "Ada"], "<POINTS>");
    assert_refused(&["grade-accept", "--class", "list.csv", "Ada", "18", "ill"], "--lab <LAB>");
}

#[test]
fn grade_refuses_private_paths_that_submissions_can_read() {
    for (arguments, refused) in [
        (["--submission=in/ada", "--out=/usr/missing/out", "--cache=cache"], "--out"),
        (["--submission=in/ada", "--out=out", "--cache=/usr/missing/cache"], "--cache"),
        (["--submission=/usr/bin", "--out=out", "--cache=cache"], "--submission"),
    ] {
        let output = run_lab_in_temporary_folder(&[&["grade"], &arguments[..]].concat());
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{text}");
        assert!(text.contains(refused) && text.contains("submission may read /usr;"), "{text}");
    }
}

/// A student's upload of the wrong kind is a question for staff, and not a fault of the machine.
#[test]
fn an_upload_that_cannot_be_opened_has_a_notice_and_does_not_fail_the_batch() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("in")).expect("made");
    for (name, text) in [("in/ada_1_5_lab.rar", "Rar!"), ("in/bob_2_6_lib.rs", "fn main() {}")] {
        fs::write(path(name), text).expect("written");
    }
    fs::write(path("list.csv"), "name\nAda\nBob\n").expect("written");
    let mut command = Command::new(test_support::lab_program_path());
    command.args(["grade-all", "in", "--out=out", "--lab=2026-3A", "--class=list.csv"]);
    let output = command.args(options_for_no_build(folder.path())).current_dir(path("")).output();
    let output = output.expect("lab can be started");
    let text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{text}");
    test_support::assert_contains_all(
        &text,
        &[
            "nothing to grade: Ada (this archive format is not supported",
            "Bob (neither a folder nor a zip or tar archive)\n  fix: repack",
            "index.html has the steps that",
            "left out of grades-for-import.csv until their questions are closed: Ada; Bob\n",
        ],
    );
}

#[test]
fn grade_step_refuses_invalid_arguments() {
    assert_refused(&["grade-step", "--out", "empty", "--part", "2A"], "lab grade");
    assert_refused(&["grade-step", "--part", "2A"], "--out");
}

#[test]
fn grade_compare_refuses_invalid_arguments() {
    assert_refused(&["grade-compare", "empty", "nowhere"], "empty has no grade.json");
    assert_refused(&["grade-compare", "empty"], "<NEW>");
}

/// If there is no compiler, as in many cluster jobs, commands say so instead of giving zero points.
#[test]
fn a_missing_compiler_is_reported() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = tempfile::tempdir().expect("a folder");
    let out = folder.path().join("out");
    let grade = ["grade", "--lab=2", "--out", out.to_str().expect("a name in ASCII")];
    for (arguments, complaint) in [
        (&grade[..], "there is no compiler: `rustc` is neither on PATH nor"),
        (&["debug", "TestBackup2B"], "`cargo`, which builds everything, cannot be started"),
    ] {
        let mut lab = Command::new(test_support::lab_program_path());
        lab.args(arguments).env_remove("CARGO").env_remove("CARGO_HOME");
        let lab = lab.env("PATH", folder.path()).env("HOME", folder.path()).current_dir(&root);
        let output = lab.output().expect("lab can be started");
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(complaint), "{arguments:?}: {text}");
        assert_eq!(output.status.code(), Some(5), "{arguments:?}: {text}");
    }
}

/// `lab grade-compare` names the submissions whose points differ, and exits with status 1 if there
/// are any.
#[test]
fn grade_compare_lists_submissions_whose_points_differ() {
    let folder = tempfile::tempdir().expect("a folder");
    let lab = |arguments: &[&str]| run_lab_in(folder.path(), arguments);
    for name in ["ada", "bob"] {
        fs::create_dir_all(folder.path().join("in").join(name)).expect("made");
    }
    for out in ["old", "new"] {
        assert_eq!(lab(&["grade-all", "in", "--out", out]).0, Some(0));
    }
    assert_eq!(
        lab(&["grade-compare", "old", "new"]),
        (Some(0), "0 of 2 submissions differ\n".to_owned())
    );
    change_points(&folder.path().join("new/graded/bob/grade.json"), 1.0);
    let (code, text) = lab(&["grade-compare", "old", "new"]);
    assert_eq!(code, Some(1), "{text}");
    assert!(
        text.starts_with("bob: 0.00 -> 1.00 of ") && text.ends_with("1 of 2 submissions differ\n"),
        "{text}"
    );
    assert_eq!(lab(&["grade-compare", "old/graded/bob", "new/graded/bob"]).0, Some(1));
}

/// Creates a dummy build cache in `folder`, and returns the options that make `lab grade-all` use it.
/// With an empty cache, the command would first copy gigabytes of compiled crates, which the empty
/// submissions of these tests do not need.
fn options_for_no_build(folder: &Path) -> [&'static str; 3] {
    let target = folder.join("cache/slot-1/target");
    fs::create_dir_all(&target).expect("made");
    fs::write(target.join("built"), "").expect("written");
    ["--cache=cache", "--jobs=1", "--allow-missing-sandbox"]
}

/// Runs `lab` in a folder, and returns its exit code and standard output.
fn run_lab_in(folder: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(test_support::lab_program_path());
    command.args(arguments).current_dir(folder);
    if arguments[0] == "grade-all" {
        command.args(options_for_no_build(folder));
    }
    let output = command.output().expect("lab can be started");
    (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Points from `lab grade-accept` reach the class list and then the student's page, without
/// regrading.
#[test]
fn points_from_grade_accept_appear_on_the_student_page() {
    let folder = tempfile::tempdir().expect("a folder");
    let lab = |arguments: &[&str]| run_lab_in(folder.path(), arguments);
    let grade_all = || lab(&["grade-all", "in", "--out", "out", "--lab=2", "--class", "list.csv"]);
    let accept = |student: &str| {
        lab(&["grade-accept", "--class=list.csv", "--lab=2", student, "28", "2C at home"])
    };
    fs::create_dir_all(folder.path().join("in/Ada Lovelace_7")).expect("made");
    let list = folder.path().join("list.csv");
    fs::write(&list, "name,number\r\nAda Lovelace,1\r\nBob Brown,2\r\n").expect("written");
    assert_eq!(grade_all().0, Some(0));
    let grades = fs::read_to_string(folder.path().join("out/grades.csv")).expect("a table");
    assert!(grades.contains("Ada Lovelace_7,nothing to grade,,"), "{grades}");
    assert_eq!(accept("Ada Brown").0, Some(2));
    assert_eq!(accept("ada lovelace").0, Some(0));
    let (code, printed) = grade_all();
    assert!(code == Some(0) && printed.contains("1 of them graded before"), "{printed}");
    let accepted =
        "name,number,points (2),reason (2)\r\nAda Lovelace,1,28,2C at home\r\nBob Brown,2,,\r\n";
    assert_eq!(fs::read_to_string(&list).expect("it is there"), accepted);
    let page = folder.path().join("out/graded/Ada Lovelace_7/for-students/grade.html");
    let page = fs::read_to_string(page).expect("a page");
    assert!(page.contains("<h1>28 <small>") && page.contains("2C at home"), "{page}");
}

/// Changes the points in a submission's report, as if the submission had been graded.
fn change_points(report: &Path, points: f64) {
    let mut grade: Value =
        serde_json::from_slice(&fs::read(report).expect("it was graded")).expect("JSON");
    grade["has_sources"] = true.into();
    grade["tests"][0]["points"] = points.into();
    fs::write(report, grade.to_string()).expect("it can be written");
}

/// A click on a heading in `index.html` sorts the table numerically, and a second click reverses
/// the order.
#[test]
fn clicking_a_column_heading_sorts_the_table() {
    let folder = tempfile::tempdir().expect("a folder");
    let grade_all = |shard: &str| {
        let mut command = Command::new(test_support::lab_program_path());
        command
            .args(["grade-all", "in", "--out", "out", "--shard", shard])
            .args(options_for_no_build(folder.path()))
            .current_dir(folder.path());
        let output = command.output().expect("lab can be started");
        assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    };
    for name in ["ada", "bob", "cleo"] {
        fs::create_dir_all(folder.path().join("in").join(name)).expect("made");
    }
    grade_all("1/1");
    for (name, points) in [("ada", 10.0), ("bob", 100.0), ("cleo", 9.0)] {
        change_points(&folder.path().join(format!("out/graded/{name}/grade.json")), points);
    }
    // This shard has no submissions, so only the summary is written again.
    grade_all("4/4");
    let page = fs::read_to_string(folder.path().join("out/index.html")).expect("a page");
    for section in
        ["<h2>Distribution of points</h2>", "<h2>Tests</h2>", "<h2>Submissions to review</h2>"]
    {
        assert!(page.contains(section), "{section} is not in\n{page}");
    }
    let clicks = "<script>
        const names = () => [...document.querySelectorAll('tbody a')].map(name => name.textContent).join(' ');
        const heads = document.querySelectorAll('th'), seen = [names()];
        for (const head of [heads[1], heads[1], heads[0]]) { head.click(); seen.push(names()); }
        document.title = seen.join(', ');
    </script></body>";
    let clicked = folder.path().join("clicked.html");
    fs::write(&clicked, page.replace("</body>", clicks)).expect("it can be written");
    let Some((dom, log)) = load_page_in_browser(&clicked, folder.path(), &[]) else { return };
    let expected = "<title>ada bob cleo, cleo ada bob, bob ada cleo, ada bob cleo</title>";
    assert!(dom.contains(expected), "{dom}\n{log}");
}

/// The policies that releases have shipped still give the points that they gave then.
#[test]
fn released_policies_keep_their_points() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = tempfile::tempdir().expect("a folder");
    // In each of these releases, a policy or its folder changed.
    for commit in ["d9b76f1", "1494174", "8f2d8de3", "c17eba5b", "696315ef", "4f94beab"] {
        let default_folder = match commit {
            "d9b76f1" => "tests/policy",
            "1494174" => "tests/teaching/policy",
            _ => "tools/grading/policy",
        };
        let default = format!("{default_folder}/default.toml");
        for (file, points) in [(&*default, "73"), ("docs/examples/gradescope/policy.toml", "100")] {
            let mut git = Command::new("git");
            let shown = git.args(["show", &format!("{commit}:{file}")]).current_dir(&root).output();
            let Some(shown) = shown.ok().filter(|shown| shown.status.success()) else {
                return test_support::skip("this copy lacks the history of the releases");
            };
            fs::write(folder.path().join("policy.toml"), shown.stdout).expect("written");
            let (_, table) = run_lab_in(folder.path(), &["grade", "--check-policy=policy.toml"]);
            let total = table.lines().find_map(|line| line.strip_prefix("all "));
            let total = total.and_then(|cells| cells.split_whitespace().next());
            assert_eq!(total, Some(points), "{commit}:{file}\n{table}");
        }
    }
}
