//! Submissions and options that cannot be graded, and the reasons that the grader gives.

use crate::fixture::{
    DEFAULT_POLICY, GradingFixture, assert_all_passed, grade_notes_text, graded_tests, points,
    stdout_and_stderr,
};

#[test]
fn an_empty_folder_still_gets_a_report() {
    let rig = GradingFixture::empty();
    let grade = rig.grade();
    let reason = grade["build"]["refused"].as_str().unwrap_or_else(|| panic!("{grade:#}"));
    assert!(reason.contains("none of the folders") && reason.contains("raft/src"), "{reason}");
    assert_eq!((points(&grade), graded_tests(&grade).len()), (0.0, 2));
    assert!(graded_tests(&grade).iter().all(|test| test["status"] == "not_run"));
    assert_eq!(grade["finished"], true);
}

#[test]
fn an_extra_crate_costs_nothing_unless_compiled_code_uses_it() {
    let rig = GradingFixture::with_reference_raft();
    rig.patch("raft/Cargo.toml", "[dependencies]\n", "[dependencies]\nrayon = \"1\"\n");
    let grade = rig.grade();
    assert_all_passed(&grade);
    assert!(
        grade_notes_text(&grade).contains("asks for rayon, which no source uses"),
        "{}",
        grade_notes_text(&grade)
    );
    // No module declaration leads to this file.
    rig.write_submission_file("raft/src/fast.rs", "use rayon::prelude::*;\n");
    assert_all_passed(&rig.grade());
}

#[test]
fn compiler_errors_reach_the_student() {
    let rig =
        GradingFixture::with_compile_error("let number: u32 = \"seven\"; rand::thread_rng();");
    rig.patch("mapreduce/Cargo.toml", "rand.workspace = true", "rand = \"0.8\"");
    let grade = rig.grade();
    let errors = grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("{grade:#}"));
    assert!(errors.contains("E0308") && errors.contains("mapreduce/src/broken.rs"), "{errors}");
    let note = "note: mapreduce/Cargo.toml asks for rand 0.8, but grading uses rand 0.10\n";
    assert!(errors.starts_with(note), "{errors}");
    assert!(!errors.contains("warning:"), "{errors}");
    // Three hundred errors are truncated.
    let many = (0..300).map(|n| format!("let number{n}: u32 = \"seven\";\n")).collect::<String>();
    let grade = GradingFixture::with_compile_error(&many).grade();
    let errors = grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("{grade:#}"));
    assert_eq!(errors.lines().count(), 200, "{errors}");
    assert_eq!(points(&grade), 0.0);
}

/// The XML report stays valid if the compiler quotes a character that XML forbids.
#[test]
fn forbidden_characters_do_not_reach_the_xml() {
    let rig = GradingFixture::with_compile_error("\u{fffe}");
    assert!(rig.grade()["build"]["failed"].is_string());
    let report = std::fs::read_to_string(rig.reports_folder().join("junit.xml")).expect("a report");
    assert!(report.contains('\u{fffd}') && !report.contains('\u{fffe}'), "{report}");
}

#[test]
fn a_build_is_stopped_at_its_time_limit() {
    let rig = GradingFixture::with_reference_raft()
        .with_policy(&DEFAULT_POLICY.replace("build_seconds = 3600", "build_seconds = 0.01"));
    let output = rig.command().output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(5), "{}", stdout_and_stderr(&output));
    assert!(
        stdout_and_stderr(&output).contains("the build did not finish within 0.01 s"),
        "{}",
        stdout_and_stderr(&output)
    );
    assert!(
        graded_tests(&rig.read_grade_json()).iter().all(|test| test["status"] == "ungraded"),
        "a busy machine costs no points"
    );
}

#[test]
fn an_invalid_policy_is_reported_with_a_line_number() {
    for (policy, parts) in [
        (
            "[defaults]\nruns = 2\n[test.TestIntialElection2A]\npoints = 1\n",
            &[":3:", "no test TestIntialElection2A; did you mean TestInitialElection2A?"][..],
        ),
        ("[part.2A]\npoints = -5\n", &[":2:", "0 or more", "-5"]),
        ("[defaults]\nruns = -3\n", &["line 2", "`-3`, expected a whole number, 0 or more"]),
        ("[part.2A]\npoints = \"many\"\n", &["line 2", "\"many\", expected a number"]),
        ("[part.2E]\npoints = 5\n", &[":1:", "no part 2E"]),
        ("[defaults]\nrun = 2\n", &["unknown field `run`", "line 2"]),
        ("[defaults]\nruns = 2\nrule = \"3 of 4\"\n", &[":3:", "has 2"]),
        ("[defaults]\nhidden_runs = 3\n", &[":2:", "0 hidden seeds"]),
        ("[seeds]\nhidden_file = \"nowhere\"\n", &[":2:", "nowhere"]),
        // Runs may read /usr, because it has their libraries.
        (
            "[seeds]\nhidden_file = \"/usr/share/seeds\"\n",
            &[":2:", "every submission may read /usr; move"],
        ),
        ("labs = [\"5\"]\n", &[":1:", "no lab 5"]),
        ("not toml", &["policy.toml"]),
    ] {
        let rig = GradingFixture::empty().with_policy(policy);
        let output = rig.command().output().expect("lab can be started");
        assert_eq!(output.status.code(), Some(2), "{policy}{}", stdout_and_stderr(&output));
        for part in parts {
            assert!(
                stdout_and_stderr(&output).contains(part),
                "`{part}` is missing in\n{}",
                stdout_and_stderr(&output)
            );
        }
        assert!(!rig.reports_folder().join("grade.json").exists());
    }
}

#[test]
fn a_folder_that_is_not_there_is_a_usage_error() {
    let rig = GradingFixture::empty();
    let output = rig
        .command_with_default_options()
        .arg("--workspace")
        .arg(rig.root())
        .output()
        .expect("lab can be started");
    assert_eq!(output.status.code(), Some(2), "{}", stdout_and_stderr(&output));
    std::fs::remove_dir(rig.submission_folder()).expect("it is empty");
    let output = rig.command().output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(2), "{}", stdout_and_stderr(&output));
    assert!(stdout_and_stderr(&output).contains("--submission"), "{}", stdout_and_stderr(&output));
    // A file without a known extension.
    std::fs::write(rig.submission_folder(), "PK").expect("a file can be written");
    let output = rig.command().output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(2), "{}", stdout_and_stderr(&output));
    assert!(
        stdout_and_stderr(&output).contains("neither a folder nor a zip"),
        "{}",
        stdout_and_stderr(&output)
    );
    // Put a file at the path of the report folder, so that the folder cannot be created.
    let rig = GradingFixture::empty();
    std::fs::write(rig.reports_folder(), "").expect("a file can be written");
    let output = rig.command().output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(2), "{}", stdout_and_stderr(&output));
    assert!(
        stdout_and_stderr(&output).contains("this is a file, but a folder is needed"),
        "{}",
        stdout_and_stderr(&output)
    );
}

#[test]
fn the_default_policy_can_be_printed_and_read() {
    let rig = GradingFixture::empty();
    let lab = test_support::lab_program_path();
    let output = std::process::Command::new(lab)
        .args(["grade", "--print-policy"])
        .output()
        .expect("lab can be started");
    assert_eq!(output.status.code(), Some(0));
    let rig = rig.with_policy(&String::from_utf8(output.stdout).expect("it is text"));
    let grade = rig.grade();
    assert_eq!(
        graded_tests(&grade).len(),
        73,
        "the default policy must contain all official tests and three threaded tests"
    );
    let takes_real_time = |test: &serde_json::Value| {
        test["part"] == "1"
            || test["name"].as_str().is_some_and(|name| name.starts_with("TestThreaded"))
    };
    let is_wrong =
        |test: &&serde_json::Value| test["planned"] != if takes_real_time(test) { 1 } else { 20 };
    let wrong: Vec<_> = graded_tests(&grade).iter().filter(is_wrong).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}
