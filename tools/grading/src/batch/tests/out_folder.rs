//! Tests that nothing outdated looks current, and that no file is lost or exposed.

use std::os::unix::fs::PermissionsExt;

use super::{class::run_grade_all, *};

#[test]
fn results_of_a_submission_that_is_gone_are_moved_and_can_be_merged_back() {
    let stage = Fixture::new(&["ada", "bob"]);
    run_grade_all(&stage, &stage.options_with_class("name\nAda\nCyd\n"));
    fs::rename(stage.path("in/bob"), stage.path("bob")).expect("moved");
    assert_eq!(run_grade_all(&stage, &stage.options("1/1")), [""; 0]);
    for name in ["graded/bob/for-students/grade.html", "grades.xlsx", "grades.csv"] {
        let places = ["out", "out/outdated/1"].map(|folder| stage.path(folder).join(name).exists());
        assert_eq!(places, [false, true], "{name}");
    }
    assert!(!stage.path("out/student-pages/cyd.html").exists());
    fs::rename(stage.path("bob"), stage.path("in/bob")).expect("moved");
    let options = Options { merge: vec![stage.path("out/outdated/1")], ..stage.options("1/1") };
    assert_eq!(run_grade_all(&stage, &options), [""; 0]);
    assert!(stage.read_summary_csv().contains("bob,graded,"), "{}", stage.read_summary_csv());
}

/// Grading stops before it reaches Bob, because he is in another shard.
#[test]
fn a_changed_submission_has_no_points_until_it_is_graded_again() {
    let stage = Fixture::new(&["ada", "bob"]);
    stage.grade("1/1");
    for name in ["ada", "bob"] {
        stage.add_submission(name, 7.0);
    }
    stage.grade("1/2");
    let summary = stage.read_summary_csv();
    assert!(
        summary.contains("ada,graded,done,7,") && summary.contains("bob,not yet,,,"),
        "{summary}"
    );
    assert!(stage.read("out/outdated/1/graded/ada/for-students/grade.html").contains("<h1>3.83"));
}

#[test]
fn a_grade_by_other_tests_is_replaced() {
    let stage = Fixture::new(&["ada", "bob"]);
    run_grade_all(&stage, &stage.options("1/1"));
    let file = "out/graded/bob/grade.json";
    let older = stage.read(file).replace(&current_example_grade().version.tests, "older");
    fs::write(stage.path(file), &older).expect("written");
    assert_eq!(run_grade_all(&stage, &stage.options("1/1")), ["bob"]);
    assert_eq!(stage.read("out/outdated/1/graded/bob/grade.json"), older);
}

#[test]
fn a_file_of_somebody_else_is_not_overwritten() {
    let stage = Fixture::new(&["ada"]);
    let options = stage.options_with_class("name\nAda\nBob\n");
    run_grade_all(&stage, &options);
    fs::remove_file(stage.path("out").join(edits::TABLE_HASHES)).expect("removed");
    let others = ["summary.csv", "index.html", "student-pages/bob.html"];
    for name in others.into_iter().chain(super::super::out_folder::STUDENT_TABLES) {
        let (file, ours) = (stage.path("out").join(name), stage.path("ours"));
        fs::rename(&file, &ours).expect("moved");
        fs::write(&file, "mine").expect("written");
        let why = Fixture::error_for_options(&options);
        assert!(why.contains(&format!("{name} that `lab grade-all` did not write")), "{why}");
        fs::rename(ours, file).expect("moved");
    }
    fs::write(stage.path("out/grades.csv"), "mine").expect("written");
    run_grade_all(&stage, &stage.options("1/1"));
    assert_eq!(stage.read("out/grades.csv"), "mine");
}

#[test]
fn an_edited_table_or_page_is_kept() {
    let stage = Fixture::new(&["ada"]);
    let options = stage.options_with_class("name\nAda\nBob\n");
    run_grade_all(&stage, &options);
    let others = ["summary.csv", "index.html", "student-pages/bob.html"];
    let names = others.into_iter().chain(["graded/ada/for-students/grade.html"]);
    for (name, number) in names.chain(super::super::out_folder::STUDENT_TABLES).zip(1..) {
        let (file, kept) =
            (stage.path("out").join(name), stage.path(&format!("out/outdated/{number}")));
        run_grade_all(&stage, &options);
        assert!(!kept.exists(), "nothing has been edited");
        // A spreadsheet saves a table in its own way, so nothing of ours need remain in it.
        let page = fs::read(&file).ok().filter(|_| name.ends_with(".html"));
        let edited = [page.unwrap_or_default(), b"name;points".to_vec()].concat();
        fs::write(&file, &edited).expect("written");
        assert_eq!(run_grade_all(&stage, &options), [""; 0]);
        assert_eq!(fs::read(kept.join(name)).ok().as_ref(), Some(&edited), "{name}");
        assert_ne!(fs::read(&file).expect("it was written again"), edited, "{name}");
    }
}

#[test]
fn a_table_that_is_edited_during_grading_is_kept() {
    let stage = Fixture::new(&["ada"]);
    let script = stage.read("script") + "echo edited >> \"$HERE/out/grades.csv\"\n";
    fs::write(stage.path("script"), script).expect("written");
    run_grade_all(&stage, &stage.options_with_class("name\nAda\n"));
    assert!(stage.read("out/outdated/1/grades.csv").ends_with("edited\n"));
}

#[test]
fn files_that_may_reveal_hidden_seeds_are_private() {
    let stage = Fixture::new(&["ada"]);
    fs::write(stage.path("hidden"), "987654321").expect("written");
    fs::write(stage.path("policy.toml"), "seeds.hidden_file = 'hidden'").expect("written");
    run_grade_all(&stage, &stage.options("1/1"));
    assert!(stage.read_summary_csv().contains("987654321"), "a finding quotes the seed");
    for name in ["summary.csv", "index.html", "graded/ada/lab.log", "graded/ada/submission.sha256"]
    {
        let mode = fs::metadata(stage.path("out").join(name)).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }
}
