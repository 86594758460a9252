//! Checks that every report format gives the same points.

use std::collections::BTreeMap;

use quick_junit::Report;

use super::*;

/// The points earned and the maximum points of each test, by its name.
type Points = BTreeMap<String, (f64, f64)>;

fn expected_points(grade: &Grade) -> Points {
    grade.tests.iter().map(|test| (test.name.clone(), (test.points, test.points_max))).collect()
}

fn number(value: &Value) -> f64 {
    value.as_f64().expect("a number")
}

/// Reads each test's points back from Gradescope's `results.json`.
fn points_in_gradescope_report(grade: &Grade) -> Points {
    let results: Value = serde_json::from_str(&render_report(grade, "results.json")).expect("JSON");
    let tests =
        results["tests"].as_array().expect("tests").iter().filter(|test| test["name"] != "build");
    let name =
        |test: &Value| test["name"].as_str().expect("a name").split(':').next().map(str::to_owned);
    tests
        // An ungraded test has no score in this format.
        .map(|test| (test, test.get("score").map_or(0.0, number)))
        .map(|(test, score)| (name(test).expect("a name"), (score, number(&test["max_score"]))))
        .collect()
}

/// Reads each test's points back from `junit.xml`.
fn points_in_junit_report(grade: &Grade) -> Points {
    let report = Report::deserialize_from_str(&render_report(grade, "junit.xml")).expect("JUnit");
    let cases = report.test_suites.iter().flat_map(|suite| &suite.test_cases);
    let property = |case: &quick_junit::TestCase, name: &str| {
        let found = case.properties.iter().find(|property| property.name.as_str() == name);
        found.map(|property| property.value.as_str().parse::<f64>().expect("a number"))
    };
    let points = |case| Some((property(case, "points")?, property(case, "points_max")?));
    cases.filter_map(|case| Some((case.name.as_str().to_owned(), points(case)?))).collect()
}

/// Reads each test's points back from `results.csv`.
fn points_in_csv_report(grade: &Grade) -> Points {
    let text = render_report(grade, "results.csv");
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    let rows = reader.deserialize::<BTreeMap<String, String>>().map(|row| row.expect("a row"));
    let number = |text: &str| text.parse::<f64>().expect("a number");
    rows.map(|row| (row["test"].clone(), (number(&row["points"]), number(&row["points_max"]))))
        .collect()
}

/// Reads each test's points back from `results.jsonl`.
fn points_in_jsonl_report(grade: &Grade) -> Points {
    let text = render_report(grade, "results.jsonl");
    let lines: Vec<Value> =
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let (header, summary) = (&lines[0], &lines[lines.len() - 1]);
    assert_eq!(header["tests"], lines.len() - 2);
    assert_eq!(
        (number(&summary["points"]), number(&summary["points_max"])),
        (grade.totals().points, grade.totals().points_max)
    );
    let of = |test: &Value| (number(&test["points"]), number(&test["points_max"]));
    let tests = lines[1..lines.len() - 1].iter();
    tests.map(|test| (test["test"].as_str().expect("a name").to_owned(), of(test))).collect()
}

/// Every format reports the same points. The test parses each file as its consumers do, and
/// compares the results.
#[test]
fn every_format_has_the_same_points() {
    for grade in example_grades() {
        let expected = expected_points(&grade);
        for (format, points) in [
            ("Gradescope", points_in_gradescope_report(&grade)),
            ("JUnit", points_in_junit_report(&grade)),
            ("CSV", points_in_csv_report(&grade)),
            ("JSON lines", points_in_jsonl_report(&grade)),
        ] {
            assert_eq!(points, expected, "{format}");
        }
    }
}

/// The totals shown to people and to Classroom equal the sum of the tests' points.
#[test]
fn reported_totals_equal_the_sum_of_test_points() {
    for grade in example_grades() {
        let read: classroom::ClassroomReport =
            serde_json::from_str(&render_report(&grade, CLASSROOM_JSON)).expect("JSON");
        let score = read.parts.iter().fold(0.0, |sum, part| sum + part.score);
        let tests = read.parts.iter().flat_map(|part| part.decode_tests().expect("a result"));
        assert_eq!(
            crate::summary::round_points(tests.map(|test| test.score).sum()),
            grade.totals().points
        );
        // Each part's sum is rounded to a millionth, and so is the total.
        let margin = 0.5e-6 * (read.parts.len() + 1) as f64 + 1e-9;
        assert!((score - grade.totals().points).abs() < margin, "{score}");
        let (points, of) = (
            crate::text::format_points(grade.totals().points),
            crate::text::format_points(grade.totals().points_max),
        );
        let summary = render_report(&grade, "summary.md");
        let noun = if of == "1" { "point" } else { "points" };
        assert!(summary.contains(&format!(": {points} of {of} {noun}\n")), "{summary}");
        assert!(summary.contains(&format!("| all | {points} | {of} |")), "{summary}");
    }
}

#[test]
fn points_divided_among_tests_add_up_to_the_total() {
    let grade =
        example_grade(vec![example_test_grade("2A", "Test", 0.1, 20.0 / 6.0, Vec::new()); 6]);
    let part = grade.parts().next().expect("a part").totals;
    assert_eq!((part.points, part.points_max), (0.6, 20.0));
}

#[test]
fn every_format_says_that_a_test_was_skipped() {
    for (points, result) in [(1.0, "this costs no points"), (0.0, "it earns no points")] {
        let grade = grade_with_skip(points);
        let line = format!("skipped: nobody asked for a vote; {result}");
        let classroom: classroom::ClassroomReport =
            serde_json::from_str(&render_report(&grade, CLASSROOM_JSON)).expect("JSON");
        let step = classroom.parts[0].decode_tests().expect("a result").remove(0);
        assert!(step.skipped && step.message.starts_with(&line), "{}", step.message);
        let page =
            String::from_utf8(page::render(&grade, page::PageOwner::Submitter, Path::new("")))
                .expect("text");
        assert!(page.contains(&line), "{page}");
        for (name, expected) in [
            ("results.json", &*line),
            ("junit.xml", &format!("<skipped message=\"{line}")),
            ("results.csv", ",skipped,"),
            ("results.jsonl", "\"status\":\"skipped\""),
            ("summary.md", &line),
            ("official.txt", &format!("--- SKIP: TestRefusedVotes2A (0.00s)\n    {line}")),
        ] {
            let report = render_report(&grade, name);
            assert!(report.contains(expected), "{name}: {report}");
            assert!(!report.contains(": \"passed\"") && !report.contains("PASS:"), "{report}");
        }
    }
}
