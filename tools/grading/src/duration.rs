//! Estimates how long grading a class takes, from the submissions last graded on this machine.

use std::{
    fs::{self, OpenOptions},
    io::Write,
    path::Path,
};

use handout::Lab;
use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::{cpu_core_count, policy::Policy, result::Grade};

/// The log of grading times, relative to the workspace. It has one line per submission.
const TIMING_LOG_FILE: &str = "target/gradings.jsonl";
/// The number of recent submissions on which the estimate is based.
const RECENT_SUBMISSIONS_MAX: usize = 50;
/// The class sizes for which an estimate is printed.
const EXAMPLE_CLASS_SIZES: [u32; 3] = [30, 100, 300];

/// The time that grading one submission took on this machine.
#[derive(Debug, Deserialize, Serialize)]
struct Timing {
    /// The graded labs, as [`join_lab_names`] formats them.
    labs: String,
    /// The total duration of all runs, in seconds.
    run_seconds: f64,
    runs: usize,
    /// CPU seconds for everything else, mostly the build.
    other_seconds: f64,
}

/// Returns the names of the labs, sorted and separated by commas.
fn join_lab_names(labs: &[Lab]) -> String {
    labs.iter().sorted().map(|lab| lab.name()).join(", ")
}

/// Records how long a submission took with `jobs` concurrent runs. Does nothing if the workspace is
/// not writable.
pub(super) fn record_grading_time(workspace: &Path, labs: &[Lab], jobs: usize, grade: &Grade) {
    let run_seconds: f64 = grade.runs().map(|run| run.wall_seconds).sum();
    let other_seconds = (grade.wall_seconds * jobs as f64 - run_seconds).max(0.0);
    let taken = Timing {
        labs: join_lab_names(labs),
        run_seconds,
        runs: grade.runs().count(),
        other_seconds,
    };
    let line = serde_json::to_string(&taken).expect("all JSON keys are strings") + "\n";
    let place = workspace.join(TIMING_LOG_FILE);
    let folder = place.parent().map_or(Ok(()), fs::create_dir_all);
    let file = folder.and_then(|()| OpenOptions::new().append(true).create(true).open(&place));
    // Append the line in one write, because other graders may be appending too.
    file.and_then(|mut file| file.write_all(line.as_bytes())).ok();
}

/// Returns a line for the policy's labs that estimates how long `lab grade-all` takes for several
/// class sizes, and says what the estimate is based on.
pub(super) fn format_time_estimates(workspace: &Path, policy: &Policy) -> String {
    let text = fs::read_to_string(workspace.join(TIMING_LOG_FILE)).unwrap_or_default();
    let taken: Vec<Timing> =
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let wanted = Some(join_lab_names(&policy.scope.labs())).filter(|labs| !labs.is_empty());
    let mut known = taken.iter().map(|one| one.labs.as_str()).sorted().dedup().collect_vec();
    known.retain(|labs| wanted.as_ref().is_none_or(|wanted| wanted == labs));
    if known.is_empty() {
        let labs = wanted.map_or_else(String::new, |labs| format!(" of Lab {labs}"));
        return format!(
            "there is no time estimate yet, because no submission{labs} was graded on this \
             machine, apart from any grading that included the first build of the tests\n"
        );
    }
    let rows = known.into_iter().map(|labs| {
        let last: Vec<&Timing> = taken
            .iter()
            .rev()
            .filter(|one| one.labs == labs)
            .take(RECENT_SUBMISSIONS_MAX)
            .collect();
        format_time_estimate(labs, &last, runs_per_submission(policy, labs), cpu_core_count())
    });
    rows.collect()
}

/// Returns the number of runs for one submission of these labs.
fn runs_per_submission(policy: &Policy, labs: &str) -> usize {
    let is_its = |lab: Lab| labs.split(", ").any(|name| name == lab.name());
    let tests = policy.tests.iter().filter(|test| Lab::of_part(test.case.part).is_some_and(is_its));
    tests.map(|test| test.seeds.len()).sum()
}

/// Formats one line of the table, for a policy with `runs` runs per submission.
fn format_time_estimate(labs: &str, last: &[&Timing], runs: usize, cores: usize) -> String {
    let run =
        median(last.iter().filter(|one| one.runs > 0).map(|one| one.run_seconds / one.runs as f64));
    let other = median(last.iter().map(|one| one.other_seconds));
    let seconds = (other + run * runs as f64) / cores as f64;
    let classes = EXAMPLE_CLASS_SIZES.map(|size| {
        format!("{size} submissions take {}", format_as_minutes_or_hours(seconds * f64::from(size)))
    });
    format!(
        "Lab {labs}: {} (estimated from the last {} submissions on this machine, with {cores} cores)\n",
        classes.join(", "),
        last.len()
    )
}

fn median(figures: impl Iterator<Item = f64>) -> f64 {
    let figures = figures.sorted_by(f64::total_cmp).collect_vec();
    figures.get(figures.len() / 2).copied().unwrap_or_default()
}

/// Rounds a duration up to minutes or hours, since an estimate is no more precise than that.
fn format_as_minutes_or_hours(seconds: f64) -> String {
    let minutes = (seconds / 60.0).ceil();
    if minutes < 100.0 {
        format!("{minutes} min")
    } else {
        format!("{} h", (minutes / 60.0).ceil())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::tests::grade_with_mixed_results;

    /// Staff who plan a deadline learn how long grading takes, and what the estimate is based on.
    /// The test records three submissions of Lab 2, one of which had nothing to build.
    #[test]
    fn the_estimate_for_a_class_is_based_on_recent_submissions() {
        let workspace = tempfile::tempdir().expect("a folder");
        let policy = |text: &str| {
            let file = workspace.path().join("policy.toml");
            fs::write(&file, text).expect("written");
            let source = crate::policy::PolicySource::read(Some(&file), None).expect("it exists");
            source.plan(&[], &[], &[]).expect("it is good")
        };
        let (lab_2, lab_3) = (policy("labs = [\"2\"]\n"), policy("labs = [\"3\"]\n"));
        assert!(
            format_time_estimates(workspace.path(), &lab_2)
                .contains("no submission of Lab 2 was graded")
        );
        let mut grade = grade_with_mixed_results();
        for seconds in [2.0, 40.0, 50.0] {
            grade.wall_seconds = seconds;
            record_grading_time(workspace.path(), &[Lab::RAFT], 2, &grade);
        }
        let printed = format_time_estimates(workspace.path(), &lab_2);
        assert!(printed.starts_with("Lab 2: 30 submissions take "), "{printed}");
        assert!(printed.contains("(estimated from the last 3 submissions"), "{printed}");
        assert!(
            format_time_estimates(workspace.path(), &lab_3)
                .contains("no submission of Lab 3 was graded")
        );
        assert!(
            format_time_estimates(workspace.path(), &policy("")).starts_with("Lab 2: "),
            "all that is known"
        );
    }

    #[test]
    fn the_estimate_grows_with_more_runs_and_fewer_cores() {
        let taken =
            Timing { labs: "2".to_owned(), run_seconds: 10.0, runs: 100, other_seconds: 30.0 };
        let row = |runs, cores| format_time_estimate("2", &[&taken], runs, cores);
        assert!(
            row(100, 2)
                .contains("take 10 min, 100 submissions take 34 min, 300 submissions take 2 h")
        );
        assert!(
            row(100, 20)
                .contains("take 1 min, 100 submissions take 4 min, 300 submissions take 10 min")
        );
        assert!(row(1000, 2).contains("30 submissions take 33 min"));
    }
}
