//! `lab grade-compare`: shows the differences between two gradings of a submission or a class.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use anyhow::{Result, bail};
use clap::Args;
use itertools::Itertools;
use runner::exit::{FAILED, PASSED};

use super::{
    files::read_report,
    report::GRADE_JSON,
    report_usage_error,
    result::{Grade, Status, TestGrade},
    text::{first_line, strip_control_characters},
};

/// Help text shown below the options.
pub const HELP: &str = "\
  lab grade-compare before after

OLD and NEW are output folders of `lab grade` or `lab grade-all`. Lists each submission whose points,
build or verdicts differ, with the tests that differ and why they fail now. The output is for staff,
because it shows hidden seeds.

Exit codes:
  0  the points and verdicts are the same
  1  they differ, or a submission is in only one of the folders
  2  usage error: a folder contains no grades";

/// The options of `lab grade-compare`.
#[derive(Args)]
pub struct Options {
    /// The output folder of the earlier grading
    #[arg(value_name = "OLD")]
    old: PathBuf,
    /// The output folder of the later grading
    #[arg(value_name = "NEW")]
    new: PathBuf,
}

/// Grades by the name of their submission.
type Grades = BTreeMap<String, Grade>;

/// Prints what differs, and returns the exit code.
///
/// # Errors
/// If standard output is closed.
pub fn compare(options: &Options) -> io::Result<u8> {
    read_grades(&options.old).and_then(|old| Ok((old, read_grades(&options.new)?))).map_or_else(
        report_usage_error,
        |(old, new)| {
            let (text, differ) = describe_differences(&old, &new);
            io::stdout().write_all(text.as_bytes())?;
            Ok(if differ == 0 { PASSED } else { FAILED })
        },
    )
}

/// Reads the grades in an output folder, which holds either one submission or a class.
fn read_grades(folder: &Path) -> Result<Grades> {
    let graded = fs::read_dir(folder.join("graded")).into_iter().flatten().flatten();
    let mut files = graded
        .map(|one| {
            (
                strip_control_characters(&one.file_name().to_string_lossy()),
                one.path().join(GRADE_JSON),
            )
        })
        .collect_vec();
    if folder.join(GRADE_JSON).is_file() {
        // Use an empty name, so that two single grades are compared whatever their folders' names.
        files = vec![(String::new(), folder.join(GRADE_JSON))];
    }
    files.retain(|(_, file)| file.is_file());
    if files.is_empty() {
        let shown = folder.display();
        bail!("{shown} has no {GRADE_JSON} from `lab grade`, and no results from `lab grade-all`");
    }
    files.into_iter().map(|(name, file)| Ok((name, read_report(&file, "")?))).collect()
}

/// Returns a description of the differences, and the number of submissions that differ.
fn describe_differences(old: &Grades, new: &Grades) -> (String, usize) {
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let difference = |name: &&String| {
        let difference = match (old.get(*name), new.get(*name)) {
            (Some(old), Some(new)) => describe_grade_change(old, new)?,
            (Some(_), None) => "this submission is not in the later grading\n".to_owned(),
            _ => "this submission is not in the earlier grading\n".to_owned(),
        };
        Some(if name.is_empty() { difference } else { format!("{name}: {difference}") })
    };
    let all = names.iter().filter_map(difference).collect_vec();
    // A change of the tests or the policy may be the reason for the difference.
    let [old, new] = [old, new].map(|grades| {
        let versions = grades
            .values()
            .map(|grade| (&grade.version.tests, &grade.version.policy))
            .sorted()
            .dedup();
        strip_control_characters(
            &versions.map(|(tests, policy)| format!("tests {tests}, policy {policy}")).join("; "),
        )
    });
    let rules = if old == new {
        String::new()
    } else {
        format!("the tests or the policy changed: {old} -> {new}\n")
    };
    (
        format!("{rules}{}{} of {} submissions differ\n", all.concat(), all.len(), names.len()),
        all.len(),
    )
}

/// Describes how two grades of a submission differ, or returns `None` if they do not.
fn describe_grade_change(old: &Grade, new: &Grade) -> Option<String> {
    let tests = new.tests.iter().chain(&old.tests).unique_by(|test| test.key());
    let tests: String = tests.filter_map(|test| describe_test_change(test, [old, new])).collect();
    let why = new.build.error().map_or_else(String::new, |why| {
        format!(": {}", first_line(&strip_control_characters(why)))
    });
    let build = match (old.build.state_name(), new.build.state_name()) {
        (old, new) if old == new => String::new(),
        (old, new) => format!("; build {old} -> {new}{why}"),
    };
    let (old, new, most) = (old.totals().points, new.totals().points, new.totals().points_max);
    (!tests.is_empty() || !build.is_empty())
        .then(|| format!("{old:.2} -> {new:.2} of {most:.2} points{build}\n{tests}"))
}

/// Describes a test whose result has changed, with the reason if it now fails.
fn describe_test_change(test: &TestGrade, grades: [&Grade; 2]) -> Option<String> {
    let [old, new] = grades.map(|grade| grade.tests.iter().find(|one| one.key() == test.key()));
    let why =
        new.and_then(|test| test.failures().next()).map_or_else(String::new, |(run, failure)| {
            format!(
                "      seed {}: {}\n",
                run.seed,
                first_line(&strip_control_characters(&failure.message))
            )
        });
    let [old, new] = [old, new].map(|test| {
        test.map_or(("not in the policy", 0.0, 0.0), |test| {
            (status_label(test.status), test.points, test.points_max)
        })
    });
    let (part, name) = (strip_control_characters(&test.part), strip_control_characters(&test.name));
    (old != new).then(|| {
        format!("  {part:3} {name:40} {} -> {}, {:.2} -> {:.2}\n{why}", old.0, new.0, old.1, new.1)
    })
}

fn status_label(status: Status) -> &'static str {
    match status {
        Status::Passed => "passed",
        Status::Failed => "FAILED",
        Status::Skipped => "skipped",
        Status::NotRun => "not run",
        Status::Ungraded => "ungraded",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        report::{tests::grade_with_mixed_results, write_all},
        result::BuildOutcome,
    };

    /// Writes the reports of the example grade, modified by `change`, into a temporary folder.
    fn write_example_reports(change: impl FnOnce(&mut Grade)) -> tempfile::TempDir {
        let folder = tempfile::tempdir().expect("a folder");
        let mut grade = grade_with_mixed_results();
        change(&mut grade);
        write_all(&grade, folder.path()).expect("written");
        folder
    }

    /// Compares two report folders. Returns the printed text and the number of submissions that
    /// differ.
    fn compare_folders(old: &tempfile::TempDir, new: &tempfile::TempDir) -> (String, usize) {
        describe_differences(
            &read_grades(old.path()).expect("a grade"),
            &read_grades(new.path()).expect("a grade"),
        )
    }

    /// Staff who regrade see what changed and why, and a submission's raw output never reaches the
    /// terminal. Here, a graded test that had full points now fails with noisy output.
    #[test]
    fn a_lost_point_is_printed_with_its_reason() {
        let old = write_example_reports(|grade| {
            let test = &mut grade.tests[2];
            (test.status, test.points) = (Status::Passed, test.points_max);
            grade.version.policy = "another".to_owned();
        });
        let (text, differ) = compare_folders(&old, &write_example_reports(|_| ()));
        assert_eq!(differ, 1);
        let expected = "the tests or the policy changed: tests 0123456789ab, policy another -> tests 0123456789ab, policy a0b1c2d3e4f5\n\
                        4.50 -> 3.83 of 10.50 points\n  \
                        2B  TestBasicAgree2B                         passed -> FAILED, 1.00 -> 0.33\n      \
                        seed 5: no <leader> & \"term\" at seed 987654321\n\
                        1 of 1 submissions differ\n";
        assert_eq!(text, expected);
    }

    #[test]
    fn added_and_removed_tests_and_changed_builds_are_reported() {
        let old = write_example_reports(|grade| drop(grade.tests.remove(0)));
        let new = write_example_reports(|grade| {
            grade.tests.pop();
            grade.build = BuildOutcome::Failed("error: no\nmore".to_owned());
        });
        let (text, _) = compare_folders(&old, &new);
        assert!(text.contains("; build done -> failed: error: no\n"), "{text}");
        assert!(text.contains("not in the policy -> passed, 0.00 -> 1.00"), "{text}");
        assert!(text.contains("not run -> not in the policy"), "{text}");
    }
}
