//! Checks that no report for students contains hidden information.

use base64::{Engine, engine::general_purpose::STANDARD};

use super::*;

/// Returns all reports for students, with base64 decoded.
fn all_student_reports(grade: &Grade) -> Vec<(&'static str, String)> {
    let mut all: Vec<_> = render_student_reports(grade)
        .into_iter()
        .map(|(name, _)| (name, render_report(grade, name)))
        .collect();
    let page = page::render(grade, page::PageOwner::Submitter, Path::new("/nowhere"));
    let page = String::from_utf8(page).expect("text");
    all.push(("the student's page", html_escape::decode_html_entities(&page).into_owned()));
    let read: classroom::ClassroomReport =
        serde_json::from_str(&render_report(grade, CLASSROOM_JSON)).expect("JSON");
    for part in read.parts {
        let json = STANDARD.decode(part.result).expect("base64");
        all.push(("a result", String::from_utf8(json).expect("text")));
    }
    all
}

#[test]
fn no_report_has_a_hidden_seed() {
    let secret = SECRET_SEED.to_string();
    for grade in example_grades() {
        for (name, text) in all_student_reports(&grade) {
            assert!(!text.contains(&secret), "{name}: {text}");
            assert!(!text.contains("spelled"), "{name}: what a hidden run printed: {text}");
        }
    }
    assert!(
        render_report(&grade_with_mixed_results(), "results.json").contains("replay: hidden seed")
    );
    assert!(
        render_report(&grade_with_mixed_results(), "results.json")
            .contains("replay: make test-2B TEST=TestBasicAgree2B SEED=5")
    );
    // The report for staff does contain the seed.
    assert!(
        String::from_utf8(to_indented_json(&grade_with_mixed_results()))
            .expect("text")
            .contains(&secret)
    );
}

#[test]
fn no_report_has_control_characters() {
    for grade in example_grades() {
        for (name, text) in all_student_reports(&grade) {
            let control =
                text.chars().find(|letter| letter.is_control() && !matches!(letter, '\n' | '\t'));
            assert_eq!(control, None, "{name}: {text}");
            assert!(!text.contains("[31m") && !text.contains("\\u001b"), "{name}: {text}");
        }
    }
}

/// The output of a test that the policy hides appears only in the report for Gradescope, because
/// Gradescope itself hides it from students.
#[test]
fn output_that_the_policy_hides_appears_only_in_the_gradescope_report() {
    let mut grade = grade_with_mixed_results();
    for test in &mut grade.tests {
        test.visibility = Visibility::Hidden;
        let failures = test.runs.iter_mut().filter_map(|run| run.failure.as_mut());
        failures.for_each(|failure| failure.places.push("called from hidden_test.rs:7".to_owned()));
    }
    grade.visibility = Visibility::AfterDueDate;
    for (name, text) in all_student_reports(&grade) {
        let knows = name == "results.json";
        assert_eq!(text.contains("no <leader>"), knows, "{name}: {text}");
        assert!(knows || !text.contains("hidden_test.rs"), "{name}: {text}");
        assert_eq!(text.contains("was edited"), knows, "{name}: {text}");
    }
    let results: Value =
        serde_json::from_str(&render_report(&grade, "results.json")).expect("JSON");
    assert!(!results["output"].as_str().expect("text").contains("was edited"));
    assert_eq!(results["tests"][0]["visibility"], "after_due_date");
}

/// The student sees the first 200 lines of the compiler's errors.
#[test]
fn compiler_errors_are_shown() {
    let readers = [
        "results.json",
        "junit.xml",
        "results.jsonl",
        "summary.md",
        "official.txt",
        "the student's page",
    ];
    let all_reports = all_student_reports(&grade_with_compile_errors());
    for (name, text) in all_reports.iter().filter(|(name, _)| readers.contains(name)) {
        assert!(text.contains("error 200") && !text.contains("error 201"), "{name}: {text}");
        assert!(text.contains("[100 further lines not shown]"), "{name}: {text}");
    }
    assert!(
        all_student_reports(&grade_with_compile_errors())
            .iter()
            .any(|(name, text)| *name == "a result" && text.contains("error 5"))
    );
}
