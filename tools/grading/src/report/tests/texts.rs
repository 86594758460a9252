//! Tests of the text reports, which are read by people and by scripts for the course's output.

use super::*;

#[test]
fn the_go_test_report_of_a_pass_matches_the_course_format() {
    let mut grade = grade_with_mixed_results();
    grade.tests.truncate(1);
    let expected = "\
Test (2A): initial election ...
  ... Passed --   3.5  3   58   16840    0
PASS
ok  \t6.824/raft\t3.500s
";
    assert_eq!(render_report(&grade, "official.txt"), expected);
}

#[test]
fn the_go_test_report_of_spring_2026_names_each_test() {
    let mut grade = grade_with_mixed_results();
    grade.tests.truncate(1);
    (grade.tests[0].part, grade.tests[0].name) = ("raft1".into(), "TestCount3B".into());
    let text = render_report(&grade, "official.txt");
    assert!(text.starts_with("=== RUN   TestCount3B\n"), "{text}");
    assert!(text.contains("\n--- PASS: TestCount3B (3.50s)\nPASS\n"), "{text}");
}

#[test]
fn the_go_test_report_of_a_failure_matches_the_course_format() {
    let text = render_report(&grade_with_mixed_results(), "official.txt");
    for line in [
        "--- FAIL: TestBasicAgree2B (1.25s)",
        "    tests/suites/raft-suite/src/basic_2b.rs:31: no <leader> & \"term\" at seed hidden seed",
        "--- SKIP: TestCount2B (0.00s)",
        "FAIL",
        "exit status 1",
    ] {
        assert!(text.lines().any(|shown| shown == line), "{line} is not in\n{text}");
    }
    assert!(text.ends_with("FAIL\t6.824/raft\t14.000s\n"), "{text}");
    let failed = render_report(&grade_with_compile_errors(), "official.txt");
    assert!(failed.starts_with("# 6.824/raft\nerror 1\n"), "{failed}");
    assert!(failed.ends_with("FAIL\t6.824/raft [build failed]\n"), "{failed}");
}

#[test]
fn the_summary_has_a_row_per_part() {
    let text = render_report(&grade_with_mixed_results(), "summary.md");
    assert!(text.starts_with("# ada \\& bob \\<2\\>: 3.83 of 10.5 points\n"), "{text}");
    for row in [
        "| 2A | 3.5 | 3.5 | 2 | 0 | 0 |",
        "| 2B | 0.33 | 7 | 0 | 2 | 1 |",
        "| all | 3.83 | 10.5 | 2 | 2 | 1 |",
    ] {
        assert!(text.contains(row), "{row} is not in\n{text}");
    }
    let failure = "\
## TestBasicAgree2B (2B): 0.33 of 1 point

````text
failed: 2 of 3 runs failed (rule: fraction)
";
    assert!(text.contains(failure), "{text}");
    assert!(render_report(&grade_before_any_run(), "summary.md").contains("Not finished"));
}

/// A problem with the machine is never reported as a failure of the submission.
#[test]
fn every_report_marks_ungraded_tests() {
    let (grade, says) =
        (grade_with_machine_failure(), "ungraded: the machine lacks open files: too many");
    for name in ["results.json", "junit.xml", "summary.md", "official.txt"] {
        assert!(
            render_report(&grade, name).contains("the machine lacks open files: too many"),
            "{name}"
        );
    }
    let official = render_report(&grade, "official.txt");
    assert!(
        official.contains(&format!("--- SKIP: TestInitialElection2A (0.00s)\n    {says}")),
        "{official}"
    );
    let results: Value =
        serde_json::from_str(&render_report(&grade, "results.json")).expect("JSON");
    assert_eq!(results["tests"][0].get("score"), None);
    assert!(results["output"].as_str().is_some_and(|text| text.contains("have to be run again")));
    assert!(
        render_report(&grade, "results.csv").contains(",ungraded,0"),
        "{}",
        render_report(&grade, "results.csv")
    );
    assert!(
        render_report(&grade, "junit.xml").contains("<error"),
        "{}",
        render_report(&grade, "junit.xml")
    );
    assert_eq!(grade.ungraded_points_and_reason().map(|(points, _)| points), Some(1.0));
}

#[test]
fn each_row_of_the_csv_names_the_submission() {
    let mut grade = grade_with_mixed_results();
    grade.submission = "=cmd".to_owned();
    let text = render_report(&grade, "results.csv");
    let mut lines = text.lines();
    assert!(
        lines.next().is_some_and(|header| header.starts_with("submission,build,part,test,")),
        "{text}"
    );
    assert!(lines.all(|row| row.starts_with("'=cmd,done,2")), "{text}");
}

#[test]
fn results_jsonl_omits_hidden_seeds() {
    let text = render_report(&grade_with_mixed_results(), "results.jsonl");
    let test: Value = serde_json::from_str(text.lines().nth(1).expect("a line")).expect("JSON");
    let seeds: Vec<_> =
        test["runs"].as_array().expect("runs").iter().map(|run| &run["seed"]).collect();
    assert_eq!(seeds, [&Value::from(1), &Value::from(2), &Value::Null]);
    assert!(
        render_report(&grade_before_any_run(), "results.jsonl")
            .contains("\"summary\":\"unfinished\"")
    );
}

/// The reports explain a failure as the terminal does, and no length of output hides the command.
#[test]
fn the_cause_and_the_replay_command_are_never_cut_off() {
    let mut run = example_run(7, Some("one\ntwo\nthree\ncause: the test has proved this"));
    run.output = "a printed line\n".repeat(100);
    let mut test = example_test_grade("raft1", "TestBackup3B", 0.0, 1.0, vec![run]);
    test.diagnosis = vec!["a call hangs:".to_owned(), "cause: the trace shows this".to_owned()];
    let grade = example_grade(vec![test]);
    let page =
        String::from_utf8(page::render(&grade, page::PageOwner::Submitter, Path::new("/nowhere")))
            .expect("text");
    let (above_details, _) = page.split_once("<details>").expect("it has the full report");
    for text in [above_details, &render_report(&grade, "summary.md")] {
        for part in ["cause: the test has proved this", "cause: the trace shows this", "SEED=7"] {
            assert!(text.contains(part), "`{part}` is missing in\n{text}");
        }
        assert!(text.contains("| 3B |") || text.contains("<th>3B</th>"), "{text}");
    }
    assert!(render_report(&grade, CLASSROOM_JSON).contains("\"part\": \"3B\""));
}
