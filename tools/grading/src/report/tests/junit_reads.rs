//! Checks `junit.xml` against the dialect's schema, and reads it with nextest's parser.

use std::process::Command;

use quick_junit::{Report, TestCaseStatus};

use super::*;

#[test]
fn the_file_matches_the_junit_schema() {
    let folder = tempfile::tempdir().expect("a folder");
    let (schema, file) = (folder.path().join("schema.xsd"), folder.path().join("junit.xml"));
    fs::write(&schema, include_str!("../junit/schema.xsd")).expect("written");
    for grade in example_grades() {
        fs::write(&file, render_report(&grade, "junit.xml")).expect("written");
        match Command::new("xmllint").args(["--noout", "--schema"]).args([&schema, &file]).output()
        {
            Ok(output) => {
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            }
            Err(_) => {
                return test_support::skip("there is no xmllint to check the schema with");
            }
        }
    }
}

/// A JUnit reader gets the right counts. The test reads the file back with nextest's crate.
#[test]
fn a_junit_reader_gets_the_right_counts() {
    let report =
        Report::deserialize_from_str(&render_report(&grade_with_mixed_results(), "junit.xml"))
            .expect("JUnit");
    assert_eq!((report.tests, report.failures, report.errors), (6, 2, 0));
    let suites: Vec<_> = report.test_suites.iter().map(|suite| suite.name.as_str()).collect();
    assert_eq!(suites, ["build", "2A", "2B"]);
    let case = |suite: usize, case: usize| &report.test_suites[suite].test_cases[case].status;
    assert!(matches!(case(1, 0), TestCaseStatus::Success { flaky_runs } if flaky_runs.is_empty()));
    assert!(matches!(case(1, 1), TestCaseStatus::Success { flaky_runs } if flaky_runs.len() == 1));
    assert!(
        matches!(case(2, 0), TestCaseStatus::NonSuccess { reruns, .. } if reruns.runs.len() == 1)
    );
    assert!(matches!(case(2, 2), TestCaseStatus::Skipped { .. }));
    let uncompilable = Report::deserialize_from_str(&super::render_report(
        &grade_with_compile_errors(),
        "junit.xml",
    ))
    .expect("JUnit");
    assert_eq!((uncompilable.errors, uncompilable.failures), (1, 0));
}
