//! Runs the extra tests of each part that has full points. Their failures are reported to staff and
//! to the student, but cost no points.
//!
//! `lab test` does the same after a part passes. Each test runs once, with the first public seed.

use std::{cell::RefCell, time::Duration};

use run_protocol::TestKind;
use runner::{suites, words::repetition_label};
use tokio::time::{Instant, timeout_at};

use super::{
    grader::Grader, isolation::RunMode, policy::PlannedTest, result::TestGrade,
    score_sheet::ScoreSheet, text::first_line,
};

/// No further extra test starts once they have used this much CPU time. Together they usually need
/// a few seconds, but with a very slow submission each could use up the limit of a run.
const CPU_TIME_MAX: Duration = Duration::from_secs(60);

impl Grader {
    /// Runs the extra tests as time permits, and records their failures.
    pub(super) async fn run_extra_tests(&self, sheet: &RefCell<ScoreSheet>, deadline: Instant) {
        let tests = plan_extra_tests(&sheet.borrow());
        let cpu_time_max = self.cpu_time_used() + CPU_TIME_MAX;
        let all = async {
            for test in tests {
                if self.cpu_time_used() > cpu_time_max || self.has_exceeded_time(self.total_limit) {
                    let note =
                        "some extra tests were not run for lack of time, which costs no points";
                    return sheet.borrow_mut().add_note_for_student_and_staff(note.to_owned());
                }
                let slot = self.take_run_slot();
                let run = self.perform_run(&test, test.seeds[0], slot, RunMode::Shared).await;
                self.release_run_slot(slot);
                let Some(failure) = run.failure.as_ref().filter(|_| !run.is_inconclusive()) else {
                    continue;
                };
                let (part, name, seed) = (test.case.part, test.case.name, run.seed);
                let what = first_line(&failure.message);
                let label = repetition_label(test.clock);
                sheet.borrow_mut().add_note_for_student_and_staff(format!(
                    "{part}: an extra test fails, which costs no points: {what}; {label}: make test-{part} TEST={name} SEED={seed}"
                ));
            }
        };
        timeout_at(deadline, all).await.ok();
    }
}

/// Returns the quick extra tests of each part that has all its points.
fn plan_extra_tests(sheet: &ScoreSheet) -> Vec<PlannedTest> {
    let tests = &sheet.grade.tests;
    let is_whole = |name| {
        sheet
            .grade
            .parts()
            .any(|part| part.name == name && part.tests.iter().all(TestGrade::has_all_points))
    };
    let mut cases = suites::cases();
    cases.retain(|case| case.early && case.kind == TestKind::Extra && is_whole(case.part));
    cases.retain(|case| tests.iter().all(|test| test.name != case.name));
    let like_its_part = |case: run_protocol::TestCase| {
        let one = sheet.planned_test(tests.iter().position(|test| test.part == case.part)?);
        Some(one.single_run_of(case))
    };
    cases.into_iter().filter_map(like_its_part).collect()
}
