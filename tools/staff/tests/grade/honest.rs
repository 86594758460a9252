//! Grading of honest submissions.

use std::{
    fs::{self, File},
    hint::black_box,
    os::unix::fs::PermissionsExt,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use serde_json::Value;

use crate::fixture::{
    DEFAULT_POLICY, GradingFixture, assert_all_failed, assert_all_passed, grade_notes_text,
    graded_tests, points, stdout_and_stderr,
};

/// Returns the results without wall times. They must be the same every time a submission is graded.
fn results_without_wall_times(grade: &Value) -> Vec<Value> {
    let mut tests = graded_tests(grade).clone();
    for run in tests.iter_mut().filter_map(|test| test["runs"].as_array_mut()).flatten() {
        run.as_object_mut().expect("a run is an object").remove("wall_seconds");
    }
    tests
}

#[test]
fn a_correct_solution_gets_all_points_reproducibly() {
    let rig = GradingFixture::with_reference_raft();
    let first = rig.grade();
    assert_all_passed(&first);
    assert_eq!(points(&first), 10.0);
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        // Keep all cores busy.
        for _ in 0..2 {
            scope.spawn(|| {
                while !stop.load(Ordering::Relaxed) {
                    black_box(0);
                }
            });
        }
        let again = [rig.grade(), rig.grade()];
        stop.store(true, Ordering::Relaxed);
        again.iter().for_each(|again| {
            assert_eq!(results_without_wall_times(again), results_without_wall_times(&first));
        });
    });
}

#[test]
fn a_partial_solution_gets_the_points_of_its_finished_part() {
    let policy = "
        labs = [\"2\"]
        [limits]
        total_seconds = 7200
        build_seconds = 3600
        [defaults]
        runs = 1
        [part.2A]
        points = 30
        [part.2B]
        points = 70
        [part.2C]
        skip = true
        [part.2D]
        skip = true
    ";
    let grade = GradingFixture::with_only_part_2a().with_policy(policy).grade();
    assert_eq!(points(&grade).round(), 30.0, "{grade:#}");
    for test in graded_tests(&grade) {
        assert_eq!(
            test["status"],
            if test["part"] == "2A" { "passed" } else { "failed" },
            "{test:#}"
        );
    }
    assert!(
        !grade_notes_text(&grade).contains("edited"),
        "an unchanged handout must not be reported as edited:\n{}",
        grade_notes_text(&grade)
    );
    let failure = &graded_tests(&grade)
        .iter()
        .find(|test| test["part"] == "2B")
        .expect("2B is graded")["runs"][0]["failure"];
    assert!(
        failure["message"].as_str().is_some_and(|text| text.contains("not yet implemented")),
        "{failure:#}"
    );
}

#[test]
fn a_slow_solution_loses_no_points() {
    assert_all_passed(&GradingFixture::with_misbehaving_raft("slow").grade());
}

#[test]
fn changes_to_protected_files_are_reported_and_ignored() {
    let rig = GradingFixture::with_reference_raft();
    rig.write_submission_file("tests/framework/simulator/src/lib.rs", "compile_error!(\"mine\");");
    rig.write_submission_file("raft/build.rs", "fn main() { panic!() }");
    rig.patch(
        "raft/Cargo.toml",
        "[lints]\nworkspace = true\n",
        "[lints.rust]\nunsafe_code = \"allow\"\n",
    );
    // The grader must not read these two gigabytes.
    let junk = File::create(rig.submission_folder().join("junk")).expect("a file can be made");
    junk.set_len(2 << 30).expect("a file may have holes");
    let grade = rig.grade();
    assert_all_passed(&grade);
    for part in [
        "tests/framework/simulator/src/lib.rs: edited",
        "raft/Cargo.toml: edited",
        "raft/build.rs: ignored",
    ] {
        assert!(
            grade_notes_text(&grade).contains(part),
            "`{part}` is missing in\n{}",
            grade_notes_text(&grade)
        );
    }
}

#[test]
fn hidden_seeds_are_used_but_the_submission_cannot_read_them() {
    let rig = GradingFixture::with_misbehaving_raft("look for seeds");
    let mut command = rig.command();
    let grade = rig
        .grade_with_command(command.env("LAB_HIDDEN_SEEDS", "777777 888888").arg("--fingerprint"));
    assert_all_passed(&grade);
    for test in graded_tests(&grade) {
        let runs: Vec<_> = test["runs"]
            .as_array()
            .expect("it was run")
            .iter()
            .map(|run| (&run["seed"], &run["hidden"]))
            .collect();
        let expected = [(1, false), (2, false), (777_777, true), (888_888, true)]
            .map(|(seed, hidden)| (Value::from(seed), Value::from(hidden)));
        assert_eq!(runs, expected.iter().map(|(seed, hidden)| (seed, hidden)).collect::<Vec<_>>());
    }
    let prints = std::fs::read_to_string(rig.reports_folder().join("fingerprint.json"))
        .expect("it was asked for");
    let prints: Value = serde_json::from_str(&prints).expect("it is whole");
    assert_eq!(prints["raft/src/mischief.rs"].as_str().map(str::len), Some(64), "{prints:#}");
}

/// A scenario that the grader explores earns its points if it passes with every schedule that has
/// few faults. The faulty Raft panics when a server restarts, which happens only after a fault.
#[test]
fn an_explored_scenario_earns_points_only_if_every_schedule_passes() {
    let policy = DEFAULT_POLICY.replace("[part.2C]\nskip = true\n", "")
        + "[test.TestWorldVotes2C]\npoints = 5\nfaults = 1\n";
    let scenario = |rig: GradingFixture| {
        let grade = rig.with_policy(&policy).grade();
        let found = graded_tests(&grade).iter().find(|test| test["name"] == "TestWorldVotes2C");
        found.unwrap_or_else(|| panic!("it was named: {grade:#}")).clone()
    };
    let good = scenario(GradingFixture::with_reference_raft());
    assert_eq!((&good["status"], &good["points"]), (&"passed".into(), &5.0.into()), "{good:#}");
    let bad = scenario(GradingFixture::with_misbehaving_raft("fourth server"));
    assert_eq!((&bad["status"], &bad["points"]), (&"failed".into(), &0.0.into()), "{bad:#}");
    let message = bad["runs"][0]["failure"]["message"].as_str().unwrap_or_default();
    assert!(
        message.contains("a fourth server") && message.contains(": crash for 20 ms"),
        "{bad:#}"
    );
}

/// The report of a failed test shows the shrunk schedule that causes the failure, unless the seed
/// is hidden.
#[test]
fn a_failed_test_is_reported_with_its_shrunk_schedule() {
    let policy = DEFAULT_POLICY.replace("[part.2A]\npoints = 10", "[part.2A]\nskip = true")
        + "[test.TestPersist12C]\nskip = false\npoints = 5\n";
    let rig = GradingFixture::with_misbehaving_raft("fourth server").with_policy(&policy);
    let grade = rig.grade();
    let test = &graded_tests(&grade)[0];
    assert_eq!(
        (&test["name"], &test["points"]),
        (&"TestPersist12C".into(), &0.0.into()),
        "{grade:#}"
    );
    let cause = test["cause"].to_string();
    assert!(
        cause.contains("S0 leads term 1") && cause.contains("broken: a fourth server"),
        "{test:#}"
    );
    let page = fs::read_to_string(rig.reports_folder().join("summary.md")).expect("a report");
    assert!(page.contains("    the smallest cause:\n"), "{page}");
    let mut command = rig.command();
    let hidden = policy.replace("runs = 2", "runs = 0");
    fs::write(rig.root().join("policy.toml"), hidden).expect("a file can be written");
    let grade = rig.grade_with_command(command.env("LAB_HIDDEN_SEEDS", "777777"));
    assert_eq!(graded_tests(&grade)[0]["cause"], Value::Array(Vec::new()), "{grade:#}");
}

/// A failed run with a hidden seed costs points, and no report for students reveals the seed or the
/// output of that run.
#[test]
fn a_failed_run_does_not_reveal_its_hidden_seed() {
    let policy = DEFAULT_POLICY.replace("runs = 2", "runs = 0");
    for (trick, kind) in [("panic", "panic"), ("close and panic", "panic"), ("exit", "died")] {
        let rig =
            GradingFixture::misbehaving_with_argument(trick, "word 4713").with_policy(&policy);
        let grade = rig.grade_with_command(rig.command().env("LAB_HIDDEN_SEEDS", "777777 888888"));
        assert_all_failed(&grade, kind);
        assert_eq!(graded_tests(&grade)[0]["runs"][0]["seed"], 777_777);
        let folders = [rig.reports_folder(), rig.reports_folder().join("for-students")]
            .map(|folder| fs::read_dir(folder).expect("reports"));
        let entries = folders.into_iter().flatten().flatten();
        for entry in entries.filter(|entry| entry.path().is_file()) {
            let report = fs::read_to_string(entry.path()).expect("reports are text");
            let is_staffs = entry.file_name() == "grade.json";
            assert_eq!(report.contains("777777"), is_staffs, "{}", entry.path().display());
            let mode = entry.metadata().expect("it exists").permissions().mode() & 0o777;
            assert!(!is_staffs || mode == 0o600, "other users may read the seeds: {mode:o}");
            assert!(is_staffs || !report.contains("this was before"), "{}", entry.path().display());
        }
        let page = fs::read_to_string(rig.reports_folder().join("summary.md")).expect("a report");
        assert!(page.contains("hidden seed"), "{page}");
    }
}

#[test]
fn only_submissions_with_full_points_appear_on_the_leaderboard() {
    let rig = GradingFixture::with_reference_raft()
        .with_policy(&format!("leaderboard = true\n{DEFAULT_POLICY}"));
    assert_all_passed(&rig.grade());
    let results = fs::read_to_string(rig.reports_folder().join("results.json")).expect("a report");
    let results: Value = serde_json::from_str(&results).expect("JSON");
    let entries = results["leaderboard"].as_array().expect("there is a table");
    let names: Vec<_> = entries.iter().map(|entry| (&entry["name"], &entry["order"])).collect();
    assert_eq!(names, [(&"RPCs".into(), &"asc".into()), (&"bytes".into(), &"asc".into())]);
    for entry in entries {
        assert!(entry["value"].as_f64().is_some_and(|value| value > 100.0), "{entry}");
        assert_eq!(entry.as_object().map(serde_json::Map::len), Some(3), "{entry}");
    }
    // Only submissions with full points are listed, because doing nothing would be fastest.
    let rig = GradingFixture::with_misbehaving_raft("panic")
        .with_policy(&format!("leaderboard = true\n{DEFAULT_POLICY}"));
    assert_all_failed(&rig.grade(), "panic");
    let results = fs::read_to_string(rig.reports_folder().join("results.json")).expect("a report");
    assert!(!results.contains("leaderboard"), "{results}");
}

#[test]
fn the_fail_under_option_sets_the_exit_code() {
    let rig = GradingFixture::with_misbehaving_raft("panic");
    for (mark, code) in [("0", 0), ("50", 1)] {
        let output =
            rig.command().args(["--fail-under", mark]).output().expect("lab can be started");
        assert_eq!(output.status.code(), Some(code), "{}", stdout_and_stderr(&output));
        assert!(
            stdout_and_stderr(&output).contains("points: 0 of 10 (0.0 %)"),
            "{}",
            stdout_and_stderr(&output)
        );
    }
}

#[test]
fn the_test_submission_performs_the_selected_misbehaviour() {
    // Without this test, a misbehaviour that never runs would look like one that the sandbox
    // stopped.
    let grade = GradingFixture::misbehaving_with_argument("panic", "word 4711").grade();
    assert_all_failed(&grade, "panic");
    for test in graded_tests(&grade) {
        let message = test["runs"][0]["failure"]["message"].as_str();
        assert!(message.is_some_and(|text| text.contains("not today: word 4711")), "{test:#}");
    }
}
