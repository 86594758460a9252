//! Tests of how runs become points. Runs are given as text, in which `+` passes, `-` fails, `s` is
//! skipped, `z` is too slow, and `?` meets a fault of the machine.

use run_protocol::Section;
use tempfile::TempDir;

use super::*;
use crate::policy::PolicySource;

/// Returns an empty sheet for this policy, with the folder of its reports.
fn sheet_for(policy: &str) -> (ScoreSheet, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("policy.toml");
    std::fs::write(&file, policy).expect("written");
    let source = PolicySource::read(Some(&file), None).expect("it exists");
    let policy = source.plan(&test_support::all_test_cases(), &[], &[]).expect("it is good");
    (ScoreSheet::new("ada".into(), GradingVersion::default(), &policy, folder.path()), folder)
}

fn run(outcome: char) -> RunGrade {
    let failure = |kind| Some(Failure::new(kind, "no".into(), 0.0));
    let skip = Section::skipped("Test".into(), "no race", 0.0);
    match outcome {
        '+' => RunGrade::default(),
        '-' => RunGrade { failure: failure(FailureKind::Check), ..RunGrade::default() },
        'z' => RunGrade { failure: failure(FailureKind::Slow), ..RunGrade::default() },
        '?' => RunGrade { failure: failure(FailureKind::Machine), ..RunGrade::default() },
        _ => RunGrade { sections: vec![skip], ..RunGrade::default() },
    }
}

/// Records runs of the test at `index` until it needs no more.
fn record_runs(sheet: &mut ScoreSheet, index: usize, runs: &str) {
    for outcome in runs.chars() {
        if sheet.record_run(index, run(outcome)) {
            return;
        }
    }
}

#[test]
fn a_skipped_check_is_reported_once_and_costs_no_points() {
    let (mut sheet, _folder) = sheet_for("labs = ['2A']\ndefaults.runs = 2");
    for (index, note, hidden) in [
        (0, "8 states", false),
        (0, "19 states", false),
        (1, "8 states", false),
        (2, "secret", true),
    ] {
        sheet.record_run(index, RunGrade { unchecked: Some(note.to_owned()), hidden, ..run('+') });
    }
    let first = "TestInitialElection2A: a check was skipped, which costs no points: 8 states";
    let Grade { notes, findings, tests, .. } = &sheet.grade;
    assert_eq!((&notes[..], tests[0].points), (&[first.to_owned()][..], 1.0));
    assert!(findings.len() == 2 && findings[1].ends_with("secret"), "{findings:?}");
}

#[test]
fn one_skipped_check_does_not_hide_another() {
    let (mut sheet, _folder) = sheet_for("labs = ['2A']\ndefaults.runs = 2");
    for notes in ["advice", "undecided\n\nadvice"] {
        sheet.record_run(0, RunGrade { unchecked: Some(notes.to_owned()), ..run('+') });
    }
    let notes = &sheet.grade.notes;
    assert!(notes.len() == 2 && notes[1].ends_with(": undecided"), "{notes:?}");
}

#[test]
fn a_test_that_is_cut_short_is_scored_on_its_runs() {
    for (rule, runs, points) in [
        ("all", "++", Some(1.0)),
        ("all", "", None),
        ("fraction", "+-++", Some(0.75)),
        ("18 of 20", "+++", Some(1.0)),
        ("18 of 20", "+-", None),
        ("18 of 20", "sssssssss-", None),
    ] {
        let (mut sheet, _folder) = sheet_for(&format!("labs = ['2A']\ndefaults.rule = '{rule}'"));
        record_runs(&mut sheet, 0, runs);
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

#[test]
fn a_policy_can_fail_what_runs_out_of_time_but_not_a_fault_of_the_machine() {
    use Status::{Failed, Passed, Skipped, Ungraded};
    for (rule, runs, by_default, if_failed) in [
        ("all", "", Ungraded, (Failed, 0.0)),
        ("all", "+z", Ungraded, (Failed, 0.0)),
        ("all", "+?", Ungraded, (Ungraded, 0.0)),
        ("all", "++", Passed, (Passed, 1.0)),
        ("all", "ss", Ungraded, (Skipped, 0.0)),
        ("18 of 20", "+-", Ungraded, (Failed, 0.0)),
        ("fraction", "z+++", Ungraded, (Failed, 0.75)),
    ] {
        let grade_with = |setting: &str| {
            let (mut sheet, _folder) = sheet_for(&format!(
                "labs = ['2A']\ndefaults.rule = '{rule}'\ntest.TestReElection2A.skip = true\n{setting}"
            ));
            record_runs(&mut sheet, 0, runs);
            sheet.score_unfinished_tests();
            sheet.finish_at_time_limit("no time is left").expect("the reports can be written");
            sheet.grade
        };
        for default in ["", "limits.out_of_time = 'ungraded'"].map(grade_with) {
            assert_eq!((default.tests[0].status, default.finished), (by_default, false), "{runs}");
        }
        let grade = grade_with("limits.out_of_time = 'failed'");
        assert_eq!((grade.tests[0].status, grade.tests[0].points), if_failed, "{runs}");
        assert_eq!(grade.finished, if_failed.0 != Ungraded, "{runs}");
        assert_eq!(grade.tests[0].ungraded_reason().is_none(), grade.finished, "{runs}");
    }
}

#[test]
fn the_report_of_a_test_that_never_ran_claims_no_progress() {
    let (mut sheet, folder) = sheet_for("labs = ['2A']\nlimits.out_of_time = 'failed'");
    sheet.finish_at_time_limit("no time is left").expect("the reports can be written");
    let report = std::fs::read_to_string(folder.path().join("official.txt")).expect("a report");
    assert!(report.contains("--- FAIL") && report.contains("no time is left"), "{report}");
    assert!(!report.contains("progress"), "{report}");
}

#[test]
fn skipped_runs_never_outweigh_a_failed_one() {
    for (rule, runs, points) in [
        ("4 of 5", "ssss-", 0.0),
        ("4 of 5", "-+sss", 0.0),
        ("4 of 5", "-++++", 1.0),
        ("3 of 5", "s-+s+", 1.0),
        ("fraction", "s-sss", 0.0),
        ("fraction", "s-s+s", 0.5),
        ("all", "ss+ss", 1.0),
    ] {
        let policy = format!("labs = ['2A']\n[defaults]\nruns = 5\nrule = '{rule}'");
        let (mut sheet, _folder) = sheet_for(&policy);
        record_runs(&mut sheet, 0, runs);
        let test = &sheet.grade.tests[0];
        let status = if points == 1.0 { Status::Passed } else { Status::Failed };
        assert_eq!((test.status, test.points), (status, points), "{rule} {runs}");
    }
}

/// The part 3A of 2026 has three official tests. Those of the later parts of Raft fail or are not
/// graded, which must not matter.
#[test]
fn a_skip_earns_its_points_unless_its_part_fails_most_official_tests() {
    for (official, expected) in [
        ("+-+", (Status::Skipped, 1.0)),
        ("+-s", (Status::Skipped, 1.0)),
        ("+--", (Status::Skipped, 0.0)),
        ("-ss", (Status::Skipped, 0.0)),
        ("++?", (Status::Skipped, 1.0)),
        ("+-?", (Status::Ungraded, 0.0)),
    ] {
        for is_omitted in [false, true] {
            let (mut sheet, _folder) = sheet_for(&format!(
                "edition = 2026\nlabs = ['3']\ndefaults.runs = 1\npart.3A.skip = {is_omitted}\n\
                 test.TestRefusedVotes3A.skip = false"
            ));
            let tests = sheet.planned_tests().to_vec();
            let skipped = tests.iter().position(|test| test.case.name == "TestRefusedVotes3A");
            let skipped = skipped.expect("the policy names it");
            let mut outcomes = official.chars();
            record_runs(&mut sheet, skipped, "s");
            while let Some(case) = sheet.start_omitted_test(skipped) {
                sheet.record_omitted_run(&case, run(outcomes.next().expect("there are three")));
            }
            for (index, test) in tests.iter().enumerate().filter(|(index, _)| *index != skipped) {
                let is_judge = test.case.name.ends_with("3A") && sheet.grade.tests[index].official;
                let outcome = if is_judge { outcomes.next() } else { Some('-') };
                sheet.record_run(index, run(outcome.expect("there are three")));
            }
            sheet.abort_grading("no time is left").expect("the reports can be written");
            let test = &sheet.grade.tests[skipped];
            assert_eq!((test.status, test.points), expected, "{official}, omitted: {is_omitted}");
        }
    }
}
