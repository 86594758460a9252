//! The result of grading a submission, from which every report is written.
//!
//! A [`Grade`] is complete from the start, because it lists every test of the policy as
//! [`Status::NotRun`] before the first one runs. Intermediate reports are therefore as valid as the
//! final ones.

use run_protocol::{Clock, Failure, FailureKind, Section};
use serde::{Deserialize, Serialize};

use crate::summary::{self, Part, ScoredTest, Step, Totals};

/// A submission with its points.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Grade {
    /// The name of the submission, which is the name of its folder.
    pub(super) submission: String,
    /// Identifies the tests and the policy. The same version and submission give the same points.
    #[serde(default)]
    pub(super) version: GradingVersion,
    /// The outcome of the build.
    pub(super) build: BuildOutcome,
    /// Whether the sources to grade, and the earlier labs that they need, were found and read.
    /// Earlier versions did not record this.
    #[serde(default)]
    pub(super) has_sources: Option<bool>,
    /// Notes for the reader, for example about ignored edits to protected files, or links that were
    /// not followed.
    pub(super) notes: Vec<String>,
    /// Suspicious results and other findings that staff should review. Students do not see this
    /// list, and it costs no points.
    #[serde(default)]
    pub(super) look_at: Vec<String>,
    /// Findings that cost no points, such as invariants broken in extra tests, servers that use
    /// threads, and copied work.
    #[serde(default, rename = "additional")]
    pub(super) findings: Vec<String>,
    /// The losses of points that either the machine or the submission may have caused. Staff must
    /// review them, and `lab grade-all` grades the submission again when it is repeated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) possible_machine_faults: Vec<String>,
    /// A note for each archive beside the graded code that cannot be opened, and for each source
    /// file beside the graded archive. They may contain the code that the student meant to hand in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) unopened_archives: Vec<String>,
    /// Messages for staff about settings of the policy that have no effect.
    #[serde(default)]
    pub(super) policy_warnings: Vec<String>,
    /// A hash of each line that the student wrote, which lets staff look for copied work.
    #[serde(default)]
    pub(super) own_lines: Vec<u64>,
    /// The tests, in the course's order.
    pub(super) tests: Vec<TestGrade>,
    /// Seconds of wall time so far, build included.
    pub(super) wall_seconds: f64,
    /// CPU seconds of the build and all runs, excluding a machine's first build.
    #[serde(default)]
    pub(super) processor_seconds: f64,
    /// Whether grading is complete, with no test left to run.
    pub(super) finished: bool,
    /// The names and values for Gradescope's leaderboard. Empty unless the policy enables it.
    pub(super) leaderboard: Vec<LeaderboardEntry>,
    /// The visibility of the build's output and the notes.
    pub(super) visibility: Visibility,
}

/// Short hashes of everything besides the submission that determines the points.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct GradingVersion {
    /// The hash of all files that are not the student's: tests, framework, manifests, earlier labs.
    pub(super) tests: String,
    /// The hash of the policy's text and the `--isolate` setting.
    pub(super) policy: String,
    /// Whether `lab hand-in` did the grading. A handout has only part of the staff's files and of
    /// their policy, so its hashes always differ from theirs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_preview: bool,
}

impl GradingVersion {
    /// Returns the sentence about the versions for a report, or `None` for a preview, whose
    /// versions cannot be compared with the staff's.
    pub(super) fn describe(&self) -> Option<String> {
        let Self { tests, policy, is_preview } = self;
        (!is_preview).then(|| {
            format!("Graded with version {tests} of the tests and version {policy} of the policy.")
        })
    }
}

/// The outcome of building the submission.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum BuildOutcome {
    /// The submission is still being built, or grading was interrupted during the build.
    #[default]
    Unfinished,
    /// The submission was built.
    Done,
    /// No build was attempted, for example because of a missing folder or a forbidden dependency.
    /// The text says what to do.
    Refused(String),
    /// The submission does not compile. The text is the compiler's output, truncated.
    Failed(String),
}

/// A test with its points.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct TestGrade {
    /// Part of the course, e.g. `2A`.
    pub(super) part: String,
    /// Official name, e.g. `TestInitialElection2A`.
    pub(super) name: String,
    /// The official title, without a prefix such as `Test (2A): `. Empty if the course's test
    /// prints no title.
    pub(super) title: String,
    /// True for one of the course's tests, and false for an extra test.
    pub(super) official: bool,
    /// The clock on which the test ran.
    pub(super) clock: Clock,
    /// Whether the test passed, failed, or has no verdict yet.
    pub(super) status: Status,
    /// The points earned.
    pub(super) points: f64,
    /// The maximum number of points.
    pub(super) points_max: f64,
    /// The rule that converts runs into points, as text: `all`, `4 of 5` or `fraction`.
    pub(super) rule: String,
    /// The number of runs that the policy requires.
    pub(super) planned: u64,
    /// The completed runs, in the order of their seeds.
    pub(super) runs: Vec<RunGrade>,
    /// What the trace of the first failed run that students may see shows, as the terminal prints
    /// it. Empty if there is no diagnosis.
    #[serde(default)]
    pub(super) diagnosis: Vec<String>,
    /// Whether the test was scored on too few runs, because the time limit was reached.
    #[serde(default)]
    pub(super) is_cut_short: bool,
    /// The faults that remain after shrinking the first failed run that students may see, and the
    /// events that follow them. Empty if no cause is known.
    #[serde(default)]
    pub(super) cause: Vec<String>,
    /// The report file that shows the cause as a diagram. Empty if there is none.
    #[serde(default)]
    pub(super) picture: String,
    /// Who may see the test.
    pub(super) visibility: Visibility,
}

/// The state of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    /// The test has not been run yet.
    NotRun,
    /// The test earned all its points.
    Passed,
    /// The test earned some of its points, or none.
    Failed,
    /// All of the test's runs skipped themselves. It earned all its points or none, depending on
    /// [the official tests of its part](crate::skips).
    Skipped,
    /// One of the test's runs [is inconclusive](RunGrade::is_inconclusive). The test has no score, which is
    /// different from zero points, and must be run again.
    Ungraded,
}

/// One run of a test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct RunGrade {
    /// The seed. Reports for students omit it if the run is hidden.
    pub(super) seed: u64,
    /// Whether the seed is hidden from students.
    pub(super) hidden: bool,
    /// Whether every server had its own process.
    #[serde(default)]
    pub(super) isolated: bool,
    /// Whether the code has tried to start a thread in an isolated run. If this run is not
    /// isolated, it takes the place of such a run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_threads: bool,
    /// The evidence that a server has answered before it had saved its state, if there is any.
    #[serde(skip)]
    pub(super) unsaved_state: Option<String>,
    /// Whether warnings counted as failures in this run, although the test is an official one.
    #[serde(default)]
    pub(super) strict: bool,
    /// The warning from a run that passed, if there was one. The reports show it as a finding that
    /// costs no points.
    #[serde(skip)]
    pub(super) warning: Option<String>,
    /// Which checks could not be made in this run, if any. The reports show each paragraph as a
    /// finding that costs no points.
    #[serde(skip)]
    pub(super) unchecked: Option<String>,
    /// Why the run failed, or `None` if it passed or was skipped.
    pub(super) failure: Option<Failure>,
    /// Whether the run has exceeded a time limit, and the policy counts that as a failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_failed_for_time: bool,
    /// A cause of the failure for which either the machine or the submission may be to blame.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) possible_machine_fault: Option<String>,
    /// Whether the failure may have been caused by a kill from outside.
    #[serde(skip)]
    pub(super) may_have_been_killed: bool,
    /// The titles and statistics of the sections that passed.
    pub(super) sections: Vec<Section>,
    /// The duration of the run in seconds, on the test's own clock, which may be virtual.
    pub(super) seconds: f64,
    /// Seconds of wall time.
    pub(super) wall_seconds: f64,
    /// The truncated output of a failed run. Empty if the run passed.
    pub(super) output: String,
}

/// Whether and when students may see a test's result or the build's output. The values are those of
/// Gradescope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Visibility {
    /// Visible to students immediately.
    #[default]
    Visible,
    /// Visible to staff only.
    Hidden,
    /// Visible to students after the due date.
    AfterDueDate,
    /// Visible to students once grades are published.
    AfterPublished,
}

/// An entry of a leaderboard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct LeaderboardEntry {
    /// What is measured.
    pub(super) name: String,
    /// The measured value.
    pub(super) value: f64,
    /// Whether smaller values rank first.
    pub(super) ascending: bool,
}

impl Grade {
    /// Returns whether there was nothing to grade, which is different from a score of zero.
    pub(super) fn lacks_sources(&self) -> bool {
        self.has_sources == Some(false)
    }

    /// Returns the total points and the counts of passed and failed tests so far.
    pub(super) fn totals(&self) -> Totals {
        Totals::sum_tests(&self.tests)
    }

    /// Returns the parts of the course, each with its tests and their totals.
    pub(super) fn parts(&self) -> impl Iterator<Item = Part<'_, TestGrade>> {
        summary::parts(&self.tests)
    }

    /// Returns the steps of the course, each with its tests and their totals.
    pub(super) fn steps(&self) -> impl Iterator<Item = Step<'_, TestGrade>> {
        summary::steps(&self.tests)
    }

    /// Says how many runs were made, if the time limit has cut some tests short.
    pub(super) fn describe_missing_runs(&self) -> Option<String> {
        let tests = || self.tests.iter().filter(|test| test.is_cut_short);
        let made: usize = tests().map(|test| test.runs.len()).sum();
        let planned: u64 = tests().map(|test| test.planned).sum();
        (made > 0).then(|| {
            format!(
                "the time limit was reached, so {} of the tests were scored on {made} of their \
                 {planned} runs",
                tests().count()
            )
        })
    }

    /// Returns the maximum points of the tests that are ungraded because of a problem with the
    /// grader or the machine, and the message of the first problem. Returns `None` if no test is
    /// ungraded.
    pub(super) fn ungraded_points_and_reason(&self) -> Option<(f64, &str)> {
        let tests = || self.tests.iter().filter(|test| test.status == Status::Ungraded);
        Some((Totals::sum_tests(tests()).points_max, tests().find_map(TestGrade::ungraded_reason)?))
    }

    /// Returns the runs of all tests.
    pub(super) fn runs(&self) -> impl Iterator<Item = &RunGrade> {
        self.tests.iter().flat_map(|test| &test.runs)
    }
}

impl BuildOutcome {
    /// Returns the state as one word, for tables.
    pub(super) fn state_name(&self) -> &'static str {
        match self {
            Self::Unfinished => "unfinished",
            Self::Done => "done",
            Self::Refused(_) => "refused",
            Self::Failed(_) => "failed",
        }
    }

    /// Returns the reason why the submission was refused, or the compiler's errors. Returns `None`
    /// if there are neither.
    pub(super) fn error(&self) -> Option<&str> {
        match self {
            Self::Refused(text) | Self::Failed(text) => Some(text),
            Self::Unfinished | Self::Done => None,
        }
    }
}

impl ScoredTest for TestGrade {
    fn part(&self) -> &str {
        &self.part
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn score(&self) -> (Status, f64, f64) {
        (self.status, self.points, self.points_max)
    }
}

impl TestGrade {
    /// Returns the test's part and name. Both are needed, because two parts may have a test of the
    /// same name.
    pub(super) fn key(&self) -> (&str, &str) {
        (&self.part, &self.name)
    }

    /// Returns the failed runs with their failures, in the order of their seeds.
    pub(super) fn failures(&self) -> impl Iterator<Item = (&RunGrade, &Failure)> {
        self.runs.iter().filter_map(|run| Some((run, run.failure.as_ref()?)))
    }

    /// Returns the number of runs that passed, and the number of those that failed.
    pub(super) fn passed_and_failed_runs(&self) -> (u64, u64) {
        let passed = self.runs.iter().filter(|run| run.has_passed()).count();
        (passed as u64, self.failures().count() as u64)
    }

    /// Returns whether the test has runs, and all of them were skipped.
    pub(super) fn has_only_skipped_runs(&self) -> bool {
        !self.runs.is_empty() && self.passed_and_failed_runs() == (0, 0)
    }

    /// Returns whether the test has passed, or has earned its points by a skip.
    pub(super) fn has_all_points(&self) -> bool {
        self.status == Status::Passed
            || self.status == Status::Skipped && self.points == self.points_max
    }

    /// Returns the message of the problem that left this test ungraded, if there was one.
    pub(super) fn ungraded_reason(&self) -> Option<&str> {
        self.failures().find(|(run, _)| run.is_inconclusive()).map(|(_, failure)| &*failure.message)
    }

    /// Returns the total seconds of the test's runs. `of` selects a run's wall time or its time on
    /// the test's own clock.
    pub(super) fn total_run_seconds(&self, of: fn(&RunGrade) -> f64) -> f64 {
        self.runs.iter().fold(0.0, |sum, run| sum + of(run))
    }
}

impl RunGrade {
    /// Returns why the test skipped itself in this run, or `None` if the run passed or failed.
    pub(super) fn skip_reason(&self) -> Option<&str> {
        self.sections.iter().find_map(Section::why_skipped).filter(|_| self.failure.is_none())
    }

    /// Returns whether the run neither failed nor was skipped.
    pub(super) fn has_passed(&self) -> bool {
        self.failure.is_none() && self.skip_reason().is_none()
    }

    /// Returns whether the run leaves its test without a verdict. That is the case if the machine or
    /// the framework failed. By default it is also the case if the run was still making progress
    /// when it timed out, since its speed depends on the machine.
    pub(super) fn is_inconclusive(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| {
            failure.kind.is_framework_or_machine_fault()
                || failure.kind == FailureKind::Slow && !self.is_failed_for_time
        })
    }
}
