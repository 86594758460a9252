//! The grade in progress, which is written out after every step.

use std::{
    io,
    path::{Path, PathBuf},
    time::Instant,
};

use protocol::{Failure, FailureKind, RunRecord, course::is_my_test};
use runner::words::repetition_label;

use super::{
    files, plausible,
    policy::{PlannedTest, Policy, Seed},
    report,
    result::{
        Grade, GradingVersion, LeaderboardEntry, RunGrade, Status, TestGrade, Visibility,
        is_inconclusive,
    },
    text::{PartToKeep, shorten},
};

/// How many bytes are kept from the end of a failed run's output.
const OUTPUT_BYTES_MAX: usize = 8 << 10;
/// The length in bytes to which failure messages and warnings are truncated. Longer text would not
/// help the reader.
const MESSAGE_BYTES_MAX: usize = 4 << 10;
/// The maximum number of entries that are kept in each of a failure's `servers` and `places`.
const FAILURE_DETAILS_MAX: usize = 32;
/// The advice for a run that was still making progress when it timed out.
const INCREASE_TIME_LIMIT_HINT: &str =
    "\nfix: increase wall_seconds under [defaults] in the policy, and grade again";

/// A grade that is being filled in, with the plan of its tests and the folder for its reports.
pub(super) struct ScoreSheet {
    pub(super) grade: Grade,
    tests: Vec<PlannedTest>,
    leaderboard: bool,
    out: PathBuf,
    started: Instant,
}

impl ScoreSheet {
    /// Creates a sheet that lists every test as not run.
    pub(super) fn new(
        submission: String,
        version: GradingVersion,
        policy: &Policy,
        out: &Path,
    ) -> Self {
        let (tests, policy_warnings) = (policy.tests.clone(), policy.warnings.clone());
        let (all, visibility) = (tests.iter().map(initial_test_grade).collect(), policy.visibility);
        let grade = Grade {
            submission,
            version,
            tests: all,
            visibility,
            policy_warnings,
            ..Grade::default()
        };
        Self {
            grade,
            tests,
            leaderboard: policy.leaderboard,
            out: out.to_owned(),
            started: Instant::now(),
        }
    }

    /// Returns the plan of the test at `index`.
    pub(super) fn planned_test(&self, index: usize) -> PlannedTest {
        self.tests[index].clone()
    }

    /// Returns whether any of the staff's own tests must be run.
    pub(super) fn has_custom_tests(&self) -> bool {
        self.tests.iter().any(|test| is_my_test(test.case.name))
    }

    /// Writes all reports from the current state of the grade.
    pub(super) fn write_reports(&mut self) -> io::Result<()> {
        self.grade.wall_seconds = self.started.elapsed().as_secs_f64();
        report::write_all(&self.grade, &self.out)
    }

    /// Records a run of the test at `index`. Returns whether the test is finished.
    pub(super) fn record_run(&mut self, index: usize, run: RunGrade) -> bool {
        self.add_warning(index, &run);
        let test = &mut self.grade.tests[index];
        let is_fault = run.failure.as_ref().is_some_and(is_inconclusive);
        test.runs.push(run);
        if is_fault {
            test.status = Status::Ungraded;
            return true;
        }
        let (planned, rule) = (test.planned, self.tests[index].rule);
        let passed = test.runs.iter().filter(|run| run.failure.is_none()).count() as u64;
        let done = test.runs.len() as u64;
        let over = done == planned || rule.is_settled(passed, done - passed, planned);
        if over {
            award_points(test, rule.share_of_points(passed, planned));
        }
        over
    }

    /// Scores each unfinished test by the runs that it has had, and notes how many those were.
    pub(super) fn score_unfinished_tests(&mut self) {
        for (test, planned) in self.grade.tests.iter_mut().zip(&self.tests) {
            let done = test.runs.len() as u64;
            let passed = done - test.failures().count() as u64;
            if test.status == Status::NotRun
                && let Some(share) = planned.rule.share_after_fewer_runs(passed, done, test.planned)
            {
                award_points(test, share);
                test.is_cut_short = true;
            }
        }
        if let Some(note) = self.grade.describe_missing_runs() {
            self.add_note_for_student_and_staff(note);
        }
    }

    /// Records the run's warning as a finding, if it is the test's first warning from a run that
    /// the student may see and replay.
    fn add_warning(&mut self, index: usize, run: &RunGrade) {
        let test = &self.grade.tests[index];
        let is_shown = |run: &RunGrade| run.warning.is_some() && !run.hidden;
        if !is_shown(run)
            || test.runs.iter().any(is_shown)
            || test.visibility != Visibility::Visible
        {
            return;
        }
        let replay = report::replay_command(test, &RunGrade { strict: true, ..run.clone() });
        let warning = run.warning.as_deref().unwrap_or_default();
        self.add_note_for_student_and_staff(format!(
            "{}: a warning, which costs no points: {warning}; {}: {replay}",
            test.part,
            repetition_label(test.clock)
        ));
    }

    /// Records a note that costs no points, and that both the student and staff see.
    pub(super) fn add_note_for_student_and_staff(&mut self, finding: String) {
        self.grade.notes.push(finding.clone());
        self.grade.findings.push(finding);
    }

    /// Records the faults and events that remain after shrinking the failure of the test at
    /// `index`, and a page that shows them. Reports call them the smallest cause.
    pub(super) fn add_shrunk_failure(
        &mut self,
        index: usize,
        lines: Vec<String>,
        page: Option<String>,
    ) -> io::Result<()> {
        let test = &mut self.grade.tests[index];
        if let Some(page) = page.filter(|_| !lines.is_empty()) {
            test.picture = format!("cause-{}-{}.html", test.part, test.name.replace(' ', "-"));
            files::replace(&self.out.join(&test.picture), page.as_bytes())?;
        }
        test.cause = lines;
        Ok(())
    }

    /// Stops grading for a reason that is not the submission's fault. Tests without a verdict are
    /// marked as ungraded and must be run again.
    pub(super) fn abort_grading(&mut self, why: &str) -> io::Result<()> {
        for (test, planned) in self.grade.tests.iter_mut().zip(&self.tests) {
            let Some(seed) = planned.seeds.get(test.runs.len()) else { continue };
            if test.status == Status::NotRun {
                test.runs.push(run_that_could_not_start(
                    *seed,
                    FailureKind::Machine,
                    why.to_owned(),
                ));
                test.status = Status::Ungraded;
            }
        }
        self.finish()
    }

    /// Completes the grade and writes the reports. Ungraded tests must be run again.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        self.grade.finished = self.grade.ungraded_points_and_reason().is_none();
        self.grade.look_at = plausible::implausible_traffic_notes(&self.grade.tests);
        self.grade.look_at.extend(self.grade.findings.iter().cloned());
        let complete = self.grade.tests.iter().all(|test| test.status == Status::Passed);
        // Fewer runs send fewer messages, which must not improve a rank.
        let complete = complete && self.grade.describe_missing_runs().is_none();
        if self.leaderboard && complete && !self.grade.tests.is_empty() {
            self.grade.leaderboard = leaderboard_entries(&self.grade);
        }
        self.write_reports()
    }
}

/// Gives a test a share of its points, from 0 to 1, and its verdict.
fn award_points(test: &mut TestGrade, share: f64) {
    test.points = test.points_max * share;
    test.status = if share == 1.0 { Status::Passed } else { Status::Failed };
}

/// Returns the initial grade of a test, which has no runs and no points yet.
fn initial_test_grade(test: &PlannedTest) -> TestGrade {
    let planned = test.seeds.len() as u64;
    let title = test.case.title;
    TestGrade {
        part: test.case.part.to_owned(),
        name: test.case.name.to_owned(),
        title: title
            .strip_prefix(&format!("Test ({}): ", test.case.part))
            .unwrap_or(title)
            .to_owned(),
        official: test.case.kind == protocol::TestKind::Official,
        clock: test.clock,
        status: Status::NotRun,
        points: 0.0,
        points_max: test.points,
        rule: test.rule.to_policy_text(planned),
        planned,
        runs: Vec::new(),
        diagnosis: Vec::new(),
        is_cut_short: false,
        cause: Vec::new(),
        picture: String::new(),
        visibility: test.visibility,
    }
}

/// Returns the result of a run that could not start, through no fault of the submission.
pub(super) fn run_that_could_not_start(seed: Seed, kind: FailureKind, message: String) -> RunGrade {
    let failure = Failure {
        kind,
        message,
        file: String::new(),
        line: 0,
        step: String::new(),
        seconds: 0.0,
        servers: Vec::new(),
        places: Vec::new(),
    };
    RunGrade {
        seed: seed.value,
        hidden: seed.hidden,
        failure: Some(failure),
        ..RunGrade::default()
    }
}

/// Converts a run's record to its result, truncating the text, much of which the student controls.
pub(super) fn to_run_grade(record: RunRecord, hidden: bool, output: &str) -> RunGrade {
    let RunRecord { seed, failure, warning, sections, seconds, wall_seconds, .. } = record;
    let output = if failure.is_some() {
        shorten(output, PartToKeep::End(OUTPUT_BYTES_MAX))
    } else {
        String::new()
    };
    RunGrade {
        seed,
        hidden,
        isolated: false,
        strict: false,
        warning: warning.map(|warning| shorten(&warning, PartToKeep::Start(MESSAGE_BYTES_MAX))),
        failure: failure.map(truncate_failure),
        sections,
        seconds,
        wall_seconds,
        output,
    }
}

fn truncate_failure(failure: Failure) -> Failure {
    let short = |text: &String| shorten(text, PartToKeep::Start(MESSAGE_BYTES_MAX));
    let [servers, places] = [&failure.servers, &failure.places]
        .map(|all| all.iter().take(FAILURE_DETAILS_MAX).map(short).collect());
    let fix = if failure.kind == FailureKind::Slow { INCREASE_TIME_LIMIT_HINT } else { "" };
    let message = short(&failure.message) + fix;
    Failure { message, servers, places, ..failure }
}

/// Returns the leaderboard entries: the requests and the bytes of all runs.
fn leaderboard_entries(grade: &Grade) -> Vec<LeaderboardEntry> {
    let sections = || grade.runs().flat_map(|run| &run.sections);
    let leader = |name: &str, value: u64| LeaderboardEntry {
        name: name.to_owned(),
        value: value as f64,
        ascending: true,
    };
    vec![
        leader("RPCs", sections().map(|section| section.rpcs).sum()),
        leader("bytes", sections().map(|section| section.bytes).sum()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::PolicySource;

    /// The runs are given as text, in which `+` passes and `-` fails.
    #[test]
    fn a_test_that_is_cut_short_is_scored_on_its_runs() {
        let (folder, all) =
            (tempfile::tempdir().expect("a folder"), test_support::all_test_cases());
        for (rule, runs, points) in [
            ("all", "++", Some(1.0)),
            ("all", "", None),
            ("fraction", "+-++", Some(0.75)),
            ("18 of 20", "+++", Some(1.0)),
            ("18 of 20", "+-", None),
        ] {
            let file = folder.path().join("policy.toml");
            std::fs::write(&file, format!("labs = ['2A']\ndefaults.rule = '{rule}'"))
                .expect("written");
            let source = PolicySource::read(Some(&file), None).expect("it exists");
            let policy = source.plan(&all, &[], &[]).expect("it is good");
            let mut sheet =
                ScoreSheet::new("ada".into(), GradingVersion::default(), &policy, folder.path());
            for run in runs.chars() {
                let failure =
                    (run == '-').then(|| Failure::new(FailureKind::Check, "no".into(), 0.0));
                sheet.record_run(0, RunGrade { failure, ..RunGrade::default() });
            }
            sheet.score_unfinished_tests();
            sheet.abort_grading("no time is left").expect("the reports can be written");
            let test = &sheet.grade.tests[0];
            assert_eq!(
                (test.status != Status::Ungraded).then_some(test.points),
                points,
                "{rule} {runs}"
            );
            let note = format!("scored on {} of their 20 runs", runs.len());
            for notes in [&sheet.grade.notes, &sheet.grade.look_at] {
                assert_eq!(notes.concat().contains(&note), points.is_some(), "{notes:?}");
            }
        }
    }
}
