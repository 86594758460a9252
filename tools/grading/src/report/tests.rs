//! Runs all report writers on the same grades. They must agree, omit hidden information, and
//! produce the formats that their consumers expect.

use run_protocol::{Clock, Failure, FailureKind, Section};
use serde_json::Value;

use super::{
    super::result::{
        BuildOutcome, Grade, GradingVersion, LeaderboardEntry, RunGrade, Status, TestGrade,
        Visibility,
    },
    *,
};

mod agree;
mod atomic;
mod classroom_reads;
mod gradescope_reads;
mod hide;
mod junit_reads;
mod student_reads;
mod texts;

/// A seed that no report for students may contain.
const SECRET_SEED: u64 = 987_654_321;

/// Returns an example run, which failed with `message` or passed if that is `None`.
fn example_run(seed: u64, message: Option<&str>) -> RunGrade {
    let failure = message.map(|message| Failure {
        kind: FailureKind::Check,
        message: message.to_owned(),
        file: "tests/suites/raft-suite/src/basic_2b.rs".to_owned(),
        line: 31,
        step: "one(…)".to_owned(),
        seconds: 1.25,
        servers: vec!["server 0: leader, term 1".to_owned()],
        places: Vec::new(),
    });
    let section = Section {
        title: "Test (2A): initial election".to_owned(),
        warning: String::new(),
        line: "  ... Passed --   3.5  3   58   16840    0".to_owned(),
        seconds: 3.5,
        servers: 3,
        rpcs: 58,
        bytes: 16840,
        operations: 0,
    };
    let sections = if failure.is_none() { vec![section] } else { Vec::new() };
    RunGrade {
        seed,
        hidden: false,
        strict: false,
        warning: None,
        unchecked: None,
        isolated: false,
        has_threads: false,
        unsaved_state: None,
        failure,
        is_failed_for_time: false,
        possible_machine_fault: None,
        may_have_been_killed: false,
        sections,
        seconds: 3.5,
        wall_seconds: 0.25,
        output: String::new(),
    }
}

/// Returns an example run whose seed is hidden from students.
fn hidden_seed_run(seed: u64, message: Option<&str>) -> RunGrade {
    RunGrade { hidden: true, ..example_run(seed, message) }
}

fn example_test_grade(
    part: &str,
    name: &str,
    points: f64,
    points_max: f64,
    runs: Vec<RunGrade>,
) -> TestGrade {
    let status = match (runs.is_empty(), points == points_max) {
        (true, _) => Status::NotRun,
        (false, true) => Status::Passed,
        (false, false) => Status::Failed,
    };
    TestGrade {
        part: part.to_owned(),
        name: name.to_owned(),
        title: "initial election".to_owned(),
        official: true,
        clock: Clock::Virtual,
        status,
        points,
        points_max,
        rule: "fraction".to_owned(),
        planned: 3,
        runs,
        diagnosis: Vec::new(),
        is_cut_short: false,
        cause: Vec::new(),
        picture: String::new(),
        visibility: Visibility::Visible,
    }
}

fn example_grade(tests: Vec<TestGrade>) -> Grade {
    Grade {
        submission: "ada & bob <2>".to_owned(),
        version: GradingVersion {
            tests: "0123456789ab".to_owned(),
            policy: "a0b1c2d3e4f5".to_owned(),
            is_preview: false,
        },
        build: BuildOutcome::Done,
        has_sources: Some(true),
        notes: vec![
            "tests/framework/simulator/src/lib.rs was edited; the original was used".to_owned(),
        ],
        look_at: vec!["the seed 987654321".to_owned()],
        findings: Vec::new(),
        possible_machine_faults: Vec::new(),
        unopened_archives: Vec::new(),
        policy_warnings: Vec::new(),
        own_lines: Vec::new(),
        tests,
        wall_seconds: 12.3,
        processor_seconds: 10.0,
        finished: true,
        leaderboard: vec![LeaderboardEntry {
            name: "bytes".to_owned(),
            value: 120.5,
            ascending: true,
        }],
        visibility: Visibility::Visible,
    }
}

/// Returns a grade with every kind of result: full points, partial points with public and hidden
/// seeds, no points, not run, and hidden from students.
pub(crate) fn grade_with_mixed_results() -> Grade {
    let output = format!(
        "\u{1b}[31mno <leader> & \"term\" at seed {SECRET_SEED}\u{1b}[0m\u{7}\nsecond line\u{fffe} ]]> ```"
    );
    let mut noisy = hidden_seed_run(SECRET_SEED, Some(&output));
    noisy.output = format!("spelled: {SECRET_SEED}\n");
    let mut loud = example_run(5, Some(&output));
    loud.output = "printed <b>this</b>\n".to_owned();
    let secret_test = TestGrade {
        visibility: Visibility::Hidden,
        ..example_test_grade("2B", "TestBackup2B", 0.0, 2.0, vec![noisy.clone()])
    };
    example_grade(vec![
        example_test_grade(
            "2A",
            "TestInitialElection2A",
            1.0,
            1.0,
            vec![example_run(1, None), example_run(2, None), hidden_seed_run(SECRET_SEED, None)],
        ),
        example_test_grade(
            "2A",
            "TestReElection2A",
            2.5,
            2.5,
            vec![example_run(1, None), example_run(5, Some("lost")), example_run(6, None)],
        ),
        example_test_grade(
            "2B",
            "TestBasicAgree2B",
            1.0 / 3.0,
            1.0,
            vec![example_run(1, None), loud, noisy],
        ),
        secret_test,
        example_test_grade("2B", "TestCount2B", 0.0, 4.0, Vec::new()),
    ])
}

/// Returns a grade from before any test has run.
fn grade_before_any_run() -> Grade {
    let mut grade = grade_with_mixed_results();
    grade.build = BuildOutcome::Unfinished;
    grade.finished = false;
    for test in &mut grade.tests {
        (test.status, test.points) = (Status::NotRun, 0.0);
        test.runs.clear();
    }
    grade
}

/// Returns a grade in which the machine ran out of a resource during a test.
fn grade_with_machine_failure() -> Grade {
    let mut grade = grade_with_mixed_results();
    grade.finished = false;
    let test = &mut grade.tests[0];
    (test.status, test.points) = (Status::Ungraded, 0.0);
    let mut fault =
        example_run(3, Some("the machine lacks open files: too many\nfix: ulimit -n 1024"));
    fault.failure.as_mut().expect("it has failed").kind = FailureKind::Machine;
    test.runs.push(fault);
    grade
}

/// Returns a grade whose only test was skipped, and earned this much of its one point.
fn grade_with_skip(points: f64) -> Grade {
    let name = "TestRefusedVotes2A";
    let sections = vec![Section::skipped(name.to_owned(), "nobody asked for a vote", 0.0)];
    let runs = vec![RunGrade { sections, ..example_run(1, None) }];
    let test = example_test_grade("2A", name, points, 1.0, runs);
    example_grade(vec![TestGrade { status: Status::Skipped, ..test }])
}

/// Returns a grade with a long list of compiler errors.
fn grade_with_compile_errors() -> Grade {
    let output: String =
        (1..=300).map(|number| format!("\u{1b}[1merror {number}\u{1b}[0m\n")).collect();
    Grade { build: BuildOutcome::Failed(output), finished: true, ..grade_before_any_run() }
}

/// Returns all the example grades.
fn example_grades() -> Vec<Grade> {
    let empty = Grade { tests: Vec::new(), leaderboard: Vec::new(), ..grade_with_mixed_results() };
    let refused = Grade {
        build: BuildOutcome::Refused("no such folder".to_owned()),
        ..grade_before_any_run()
    };
    let staff = Grade { visibility: Visibility::Hidden, ..grade_with_compile_errors() };
    vec![
        grade_with_mixed_results(),
        grade_before_any_run(),
        grade_with_compile_errors(),
        refused,
        empty,
        staff,
        grade_with_machine_failure(),
        grade_with_skip(1.0),
        grade_with_skip(0.0),
    ]
}

/// Renders the report with the file name `name`, and returns it as text.
fn render_report(grade: &Grade, name: &str) -> String {
    let found = render_student_reports(grade).into_iter().find(|(file, _)| *file == name);
    String::from_utf8(found.expect("a report").1).expect("reports are text")
}
