//! Reads `classroom.json` as GitHub Classroom's reporter does. The reporter decodes the base64, and
//! takes `max_score` and each test's `name`, `status`, `score` and `message`.

use base64::{Engine, engine::general_purpose::STANDARD};

use super::*;

/// Returns a pair for each part in `classroom.json`: its decoded `result`, and the part itself.
fn decoded_results_with_parts(grade: &Grade) -> Vec<(Value, Value)> {
    let file: Value = serde_json::from_str(&render_report(grade, CLASSROOM_JSON)).expect("JSON");
    let parts = file["parts"].as_array().expect("parts").clone();
    let decode =
        |part: &Value| STANDARD.decode(part["result"].as_str().expect("text")).expect("base64");
    parts
        .into_iter()
        .map(|part| (serde_json::from_slice(&decode(&part)).expect("JSON"), part))
        .collect()
}

#[test]
fn results_have_the_fields_that_the_reporter_reads() {
    let results = decoded_results_with_parts(&grade_with_mixed_results());
    let (a, b) = (&results[0], &results[1]);
    assert_eq!(
        (&a.1["part"], &a.0["status"], &a.0["max_score"]),
        (&"2A".into(), &"pass".into(), &3.5.into())
    );
    assert_eq!(
        (&b.1["part"], &b.0["status"], &b.0["max_score"]),
        (&"2B".into(), &"error".into(), &7.0.into())
    );
    let words: Vec<_> =
        b.0["tests"].as_array().expect("tests").iter().map(|test| &test["status"]).collect();
    assert_eq!(words, ["fail", "fail", "error"]);
    for (result, _) in results {
        for test in result["tests"].as_array().expect("tests") {
            assert!(
                test["name"].is_string()
                    && test["score"].is_number()
                    && test["message"].is_string()
            );
        }
    }
}

/// The results of a CI job are small enough for its environment variables, even if every graded
/// test has a very long failure message.
#[test]
fn the_results_fit_in_environment_variables() {
    let mut grade = grade_with_mixed_results();
    let long = "word ".repeat(100_000);
    grade.tests = (0..13)
        .map(|number| {
            example_test_grade(
                "2B",
                &format!("Test{number}"),
                0.0,
                1.0,
                vec![example_run(1, Some(&long)), example_run(2, Some(&long))],
            )
        })
        .collect();
    for (_, part) in decoded_results_with_parts(&grade) {
        let bytes = part["result"].as_str().expect("text").len();
        assert!(bytes < 64 << 10, "{bytes}");
    }
}
