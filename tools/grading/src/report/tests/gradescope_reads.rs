//! Checks the fields, types and values of `results.json` against the specification.

use super::*;

/// The fields that Gradescope's specification allows at the top level of `results.json`.
const ALLOWED_TOP_LEVEL_FIELDS: [&str; 11] = [
    "score",
    "execution_time",
    "output",
    "output_format",
    "test_output_format",
    "test_name_format",
    "visibility",
    "stdout_visibility",
    "extra_data",
    "tests",
    "leaderboard",
];
/// The fields that Gradescope's specification allows in a test.
const ALLOWED_TEST_FIELDS: [&str; 11] = [
    "score",
    "max_score",
    "status",
    "name",
    "name_format",
    "number",
    "output",
    "output_format",
    "tags",
    "visibility",
    "extra_data",
];
const VISIBILITIES: [&str; 4] = ["visible", "hidden", "after_due_date", "after_published"];
/// The text formats that Gradescope accepts.
const ALLOWED_OUTPUT_FORMATS: [&str; 5] = ["text", "html", "simple_format", "md", "ansi"];

/// Asserts that `value` is an object whose keys are all in `fields`, and returns the object.
fn assert_only_known_fields<'a>(
    value: &'a Value,
    fields: &[&str],
) -> &'a serde_json::Map<String, Value> {
    let object = value.as_object().expect("an object");
    for key in object.keys() {
        assert!(fields.contains(&key.as_str()), "{key} is not a field in the specification");
    }
    object
}

/// Asserts that `value` is one of the strings in `words`.
fn assert_one_of(value: &Value, words: &[&str]) {
    let text = value.as_str().expect("a word");
    assert!(words.contains(&text), "{text} is not one of {words:?}");
}

/// Asserts that one test's entry in `results.json` follows Gradescope's specification.
fn assert_test_result_is_valid(test: &Value) {
    let fields = assert_only_known_fields(test, &ALLOWED_TEST_FIELDS);
    let max = fields["max_score"].as_f64().expect("a number");
    // An ungraded test has neither a score nor a status, and a skipped test has only a score.
    let is_skipped = fields["output"].as_str().is_some_and(|text| text.starts_with("skipped: "));
    assert_eq!(fields.contains_key("score") && !is_skipped, fields.contains_key("status"));
    if let Some(score) = fields.get("score") {
        let score = score.as_f64().expect("a number");
        assert!(score <= max, "{score} of {max}");
    }
    if let Some(status) = fields.get("status") {
        assert_one_of(status, &["passed", "failed"]);
    }
    assert_one_of(&fields["visibility"], &VISIBILITIES);
    for text in ["name", "number", "output"] {
        assert!(fields[text].is_string(), "{text}");
    }
    assert!(fields["tags"].as_array().expect("tags").iter().all(Value::is_string));
}

/// Gradescope accepts the file. The test checks the file strictly against the specification,
/// treating unknown fields as errors.
#[test]
fn the_file_follows_the_specification() {
    for grade in example_grades() {
        let results: Value =
            serde_json::from_str(&render_report(&grade, "results.json")).expect("JSON");
        let fields = assert_only_known_fields(&results, &ALLOWED_TOP_LEVEL_FIELDS);
        assert!(fields["execution_time"].is_u64() && fields["output"].is_string());
        for format in ["output_format", "test_output_format", "test_name_format"] {
            assert_one_of(&fields[format], &ALLOWED_OUTPUT_FORMATS);
        }
        let tests = fields["tests"].as_array().expect("tests");
        tests.iter().for_each(assert_test_result_is_valid);
        // An overall score would override the tests' scores, but is required if a test has none.
        let is_complete = !tests.is_empty() && tests.iter().all(|test| test["score"].is_number());
        assert_eq!(
            fields.get("score"),
            (!is_complete).then(|| grade.totals().points.into()).as_ref()
        );
        for entry in fields.get("leaderboard").and_then(Value::as_array).into_iter().flatten() {
            let entry = assert_only_known_fields(entry, &["name", "value", "order"]);
            assert!(entry["name"].is_string() && entry["value"].is_number());
            assert_one_of(&entry["order"], &["asc", "desc"]);
        }
    }
}

#[test]
fn tests_are_numbered_within_their_parts() {
    let results: Value =
        serde_json::from_str(&render_report(&grade_with_mixed_results(), "results.json"))
            .expect("JSON");
    let numbers: Vec<_> =
        results["tests"].as_array().expect("tests").iter().map(|test| &test["number"]).collect();
    assert_eq!(numbers, ["2A.1", "2A.2", "2B.1", "2B.2", "2B.3"]);
}

/// A test that has not run is reported as failed, with 0 points and an output that starts with `not
/// run`.
#[test]
fn a_test_without_runs_is_reported_as_failed() {
    let results: Value =
        serde_json::from_str(&render_report(&grade_before_any_run(), "results.json"))
            .expect("JSON");
    for test in results["tests"].as_array().expect("tests") {
        assert_eq!((&test["status"], &test["score"]), (&Value::from("failed"), &Value::from(0.0)));
        assert!(test["output"].as_str().expect("text").starts_with("not run"));
    }
}
