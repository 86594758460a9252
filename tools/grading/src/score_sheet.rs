//! The grade in progress, which is written out after every step.

use std::{
    io,
    path::{Path, PathBuf},
    time::Instant,
};

use run_protocol::{Failure, FailureKind, RunRecord, TestCase, course::is_my_test};
use runner::words::repetition_label;

use super::{
    files, plausible,
    policy::{PlannedTest, Policy, Seed},
    report,
    result::{Grade, GradingVersion, LeaderboardEntry, RunGrade, Status, TestGrade, Visibility},
    skips::{OmittedTests, has_had_its_runs},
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
    omitted: OmittedTests,
    /// Whether a test that runs out of time fails, instead of staying ungraded.
    pub(super) fails_out_of_time: bool,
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
            omitted: OmittedTests::new(&policy.omitted_official_tests),
            fails_out_of_time: policy.fails_out_of_time,
            leaderboard: policy.leaderboard,
            out: out.to_owned(),
            started: Instant::now(),
        }
    }

    /// Returns the plans of all tests.
    pub(super) fn planned_tests(&self) -> &[PlannedTest] {
        &self.tests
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

    /// Records a run of the test at `index`. Returns whether the test needs no further runs.
    pub(super) fn record_run(&mut self, index: usize, run: RunGrade) -> bool {
        let run = self.judge_slowness(run);
        self.add_warning(index, &run);
        self.add_skipped_checks(index, &run);
        let test = &mut self.grade.tests[index];
        let is_fault = run.is_inconclusive();
        test.runs.push(run);
        if is_fault {
            test.status = Status::Ungraded;
            return true;
        }
        let (planned, rule) = (test.planned, self.tests[index].rule);
        let (passed, failed) = test.passed_and_failed_runs();
        let over = has_had_its_runs(test) || rule.is_settled(passed, failed, planned);
        if over && !test.has_only_skipped_runs() {
            award_points(test, rule.share_of_points(passed, failed, planned));
        }
        self.score_skipped_tests();
        over
    }

    /// If the run was too slow, makes that a failure or adds a fix, as the policy says.
    fn judge_slowness(&self, mut run: RunGrade) -> RunGrade {
        match run.failure.as_mut().filter(|failure| failure.kind == FailureKind::Slow) {
            Some(_) if self.fails_out_of_time => run.is_failed_for_time = true,
            Some(failure) => failure.message += INCREASE_TIME_LIMIT_HINT,
            None => {}
        }
        run
    }

    /// Returns an official test that the policy omits, if it must run to decide the points of the
    /// test at `index`. Each test is returned only once.
    pub(super) fn start_omitted_test(&mut self, index: usize) -> Option<TestCase> {
        self.omitted.start_next(&self.grade.tests[index], &self.grade.tests)
    }

    /// Records the run of a test that [`Self::start_omitted_test`] has returned.
    pub(super) fn record_omitted_run(&mut self, case: &TestCase, run: RunGrade) {
        self.omitted.record(case, self.judge_slowness(run));
        self.score_skipped_tests();
    }

    /// Scores each skipped test whose points the official tests have decided by now.
    fn score_skipped_tests(&mut self) {
        for index in 0..self.grade.tests.len() {
            let test = &self.grade.tests[index];
            if test.status == Status::NotRun
                && has_had_its_runs(test)
                && test.has_only_skipped_runs()
                && let Some(earns) = self.omitted.earns_points(test, &self.grade.tests)
            {
                let test = &mut self.grade.tests[index];
                test.points = if earns { test.points_max } else { 0.0 };
                test.status = Status::Skipped;
            }
        }
    }

    /// Scores each unfinished test by the runs that it has had, and notes how many those were.
    pub(super) fn score_unfinished_tests(&mut self) {
        for (test, planned) in self.grade.tests.iter_mut().zip(&self.tests) {
            if test.status != Status::NotRun || has_had_its_runs(test) {
                continue;
            }
            let (passed, failed) = test.passed_and_failed_runs();
            let share = planned.rule.share_after_fewer_runs(passed, failed, test.planned);
            test.is_cut_short = share.is_some() || test.has_only_skipped_runs();
            if let Some(share) = share {
                award_points(test, share);
            }
        }
        self.score_skipped_tests();
        if let Some(note) = self.grade.describe_missing_runs() {
            self.add_note_for_student_and_staff(note);
        }
    }

    /// Completes the grade. A test that still has no verdict has run out of time, which `why`
    /// describes.
    pub(super) fn finish_at_time_limit(&mut self, why: &str) -> io::Result<()> {
        if self.fails_out_of_time {
            let failed_run = |seed| RunGrade {
                is_failed_for_time: true,
                ..run_that_could_not_start(seed, FailureKind::Slow, why.to_owned())
            };
            for (test, planned) in self.grade.tests.iter_mut().zip(&self.tests) {
                if test.status == Status::NotRun && !has_had_its_runs(test) {
                    test.runs.push(failed_run(planned.seeds[test.runs.len()]));
                    award_points(test, 0.0);
                }
            }
            self.omitted.record_for_remaining_tests(&failed_run(Seed { value: 0, hidden: false }));
            self.score_skipped_tests();
        }
        self.abort_grading(&format!("{why}\nfix: increase total_seconds in the policy"))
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

    /// Records a finding for each check without which a run has passed. A text is recorded only
    /// once, and a test gets only one of the texts that differ in nothing but their numbers.
    fn add_skipped_checks(&mut self, index: usize, run: &RunGrade) {
        let Some(notes) = run.unchecked.as_ref().filter(|_| run.has_passed()) else { return };
        let without_numbers = |text: &str| text.replace(char::is_numeric, "");
        for note in notes.split("\n\n") {
            let TestGrade { name, visibility, .. } = &self.grade.tests[index];
            let finding = format!("{name}: a check was skipped, which costs no points: {note}");
            let is_similar = |known: &String| {
                known.starts_with(name) && without_numbers(known) == without_numbers(&finding)
            };
            if self.grade.findings.iter().any(|known| known.ends_with(note) || is_similar(known)) {
                continue;
            }
            if run.hidden || *visibility != Visibility::Visible {
                self.grade.findings.push(finding);
            } else {
                self.add_note_for_student_and_staff(finding);
            }
        }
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
        for (index, planned) in self.tests.iter().enumerate() {
            let test = &self.grade.tests[index];
            let seed = planned.seeds.get(test.runs.len()).or(planned.seeds.last());
            let Some(&seed) = seed.filter(|_| test.status == Status::NotRun) else { continue };
            let why = if test.has_only_skipped_runs() && has_had_its_runs(test) {
                let why = self.omitted.ungraded_reason(test, &self.grade.tests).unwrap_or(why);
                format!("it was skipped, and its part's official tests have no verdict: {why}")
            } else {
                why.to_owned()
            };
            let test = &mut self.grade.tests[index];
            test.runs.push(run_that_could_not_start(seed, FailureKind::Machine, why));
            (test.status, test.is_cut_short) = (Status::Ungraded, false);
        }
        self.finish()
    }

    /// Records that `what` has cost points for a `cause` that may be the machine's fault.
    pub(super) fn add_possible_machine_fault(&mut self, what: &str, cause: &str) {
        let finding = format!("{what}, but the machine may be at fault: {cause}");
        self.grade.possible_machine_faults.push(finding);
    }

    /// Records each test that has lost points in a run that the machine may have disturbed.
    fn add_possible_machine_faults_of_runs(&mut self) {
        let fault_of = |test: &TestGrade| {
            let judging = self.omitted.runs_for(test).filter(|_| test.status == Status::Skipped);
            let cause =
                test.runs.iter().chain(judging).find_map(|run| run.possible_machine_fault.clone());
            Some((format!("{} lost points", test.name), cause?))
        };
        let is_scored = |test: &&TestGrade| matches!(test.status, Status::Failed | Status::Skipped);
        let lost = self.grade.tests.iter().filter(is_scored).filter(|test| !test.has_all_points());
        for (what, cause) in lost.filter_map(fault_of).collect::<Vec<_>>() {
            self.add_possible_machine_fault(&what, &cause);
        }
    }

    /// Completes the grade and writes the reports. Ungraded tests must be run again.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        self.add_possible_machine_faults_of_runs();
        self.grade.finished = self.grade.ungraded_points_and_reason().is_none();
        self.grade.look_at = plausible::implausible_traffic_notes(&self.grade.tests);
        self.grade.look_at.extend(self.grade.possible_machine_faults.iter().cloned());
        self.grade.look_at.extend(self.grade.findings.iter().cloned());
        let complete = self.grade.tests.iter().all(TestGrade::has_all_points);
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
        official: test.case.kind == run_protocol::TestKind::Official,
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

/// Returns the result of a run that could not start or finish, and so has reported nothing.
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
    let short = |text: String| shorten(&text, PartToKeep::Start(MESSAGE_BYTES_MAX));
    let output = if failure.is_some() {
        shorten(output, PartToKeep::End(OUTPUT_BYTES_MAX))
    } else {
        String::new()
    };
    RunGrade {
        seed,
        hidden,
        isolated: false,
        has_threads: record.has_refused_thread,
        unsaved_state: record.unsaved_state.map(short),
        strict: false,
        warning: warning.map(short),
        unchecked: record.unchecked.map(short),
        failure: failure.map(truncate_failure),
        is_failed_for_time: false,
        possible_machine_fault: None,
        may_have_been_killed: false,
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
    Failure { message: short(&failure.message), servers, places, ..failure }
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
mod tests;
