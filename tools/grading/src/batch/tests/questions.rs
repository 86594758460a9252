//! Tests of every state in which a submission can end, and of the steps that close its question.

use itertools::Itertools;
use serde_json::{Value, json};

use super::{
    super::{
        questions::Topic::{self, *},
        row::State,
    },
    class::cell,
    staff::texts_between,
    *,
};

const LIST: &str = "name,Canvas ID\nAda,501\nBo,502";
/// Ada's uploads, as Canvas names them.
const FIRST: &str = "ada_501_1_lab";
const SECOND: &str = "ada_501_2_lab";
const THIRD: &str = "ada_501_3_lab";

/// What an invocation shows: the headings of its notices, Ada's points in the import file, and the
/// exit code.
type Outcome = (Vec<String>, Option<f64>, u8);

/// A class of Ada and Bo. Bo has a clean grade unless a test changes his row.
struct Course {
    stage: Fixture,
    options: Options,
}

impl Course {
    /// Creates the class. Ada has these uploads, each with its points of 20.
    fn new(uploads: &[(&str, f64)]) -> Self {
        let stage = Fixture::new(&[]);
        stage.add_submission("Bo", 19.0);
        uploads.iter().for_each(|(name, points)| stage.add_submission(name, *points));
        Self { options: stage.options_with_class(LIST), stage }
    }

    /// Sets a field of the grade that an upload will get.
    fn with_field(self, upload: &str, field: &str, value: Value) -> Self {
        let file = format!("in/{upload}/result.json");
        let mut grade: Value = self.stage.read(&file).parse().expect("JSON");
        grade[field] = value;
        fs::write(self.stage.path(&file), grade.to_string()).expect("written");
        self
    }

    /// Sets one of Ada's cells, and grades.
    fn enter(&self, heading: &str, text: &str) -> Outcome {
        self.stage.set_cell(0, heading, text);
        self.grade()
    }

    /// Overrides Ada's points, and grades.
    fn give(&self, points: &str) -> Outcome {
        self.stage.set_cell(0, "reason (2)", "regraded");
        self.enter("points (2)", points)
    }

    /// Takes the first step in the overview that contains this text, and grades.
    fn take(&self, text: &str) -> Outcome {
        let mut steps = self.stage.shown_questions().into_iter().flat_map(|one| one.steps);
        self.stage.take_step(0, &steps.find(|step| step.contains(text)).expect(text));
        self.grade()
    }

    fn confirm(&self) -> Outcome {
        self.take("to leave it")
    }

    fn grade(&self) -> Outcome {
        let stage = &self.stage;
        let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
        let code = grade_all_with_command(&self.options, &command, None).expect("written");
        let headings = stage.shown_questions().into_iter().map(|one| one.heading).dedup();
        let (page, import) =
            (stage.read("out/index.html"), stage.read("out/grades-for-import.csv"));
        let row = import.lines().find(|row| row.starts_with("Ada,"));
        let points = row.map(|_| cell(stage, "Ada", "points").parse().expect("a number"));
        assert_eq!(page.contains("questions are closed: Ada"), points.is_none(), "{page}");
        assert!(!texts_between(&page, "<body>", "<script>")[0].contains('`'), "{page}");
        (headings.collect(), points, code)
    }
}

fn clean(points: f64) -> Outcome {
    (Vec::new(), Some(points), PASSED)
}

/// The outcome of questions that keep Ada out of the import file.
fn withheld(topics: &[Topic]) -> Outcome {
    (topics.iter().map(|topic| topic.heading().to_owned()).collect(), None, PASSED)
}

/// Returns each way in which Ada's only submission can reach a state, with the outcome. A new state
/// does not compile until it is listed here.
fn ways_into(state: State) -> Vec<(Course, Outcome)> {
    let graded =
        |points, field, value| Course::new(&[(FIRST, points)]).with_field(FIRST, field, value);
    // The stand-in for `lab grade` goes by the end of the name.
    let ending_in = |end: &str| Course::new(&[(&format!("{FIRST}-{end}"), 0.0)]);
    let fault = |topic| (withheld(&[topic]).0, None, FAILED);
    match state {
        State::Graded => vec![
            (Course::new(&[(FIRST, 20.0)]), clean(20.0)),
            (Course::new(&[(FIRST, 5.0)]), clean(5.0)),
            (graded(0.0, "build", json!({"failed": "error: no"})), clean(0.0)),
            (graded(0.0, "build", json!({"refused": "a forbidden crate"})), clean(0.0)),
            (
                graded(0.0, "possible_machine_faults", json!(["killed"])),
                fault(PossibleMachineFault),
            ),
            (graded(20.0, "unopened_archives", json!(["a.7z"])), withheld(&[UnopenedArchive])),
        ],
        State::NothingToGrade => vec![(ending_in("notes"), withheld(&[NothingToGrade]))],
        State::GradingFailed => {
            ["half", "refused", "silent"].map(|end| (ending_in(end), fault(GradingFailed))).into()
        }
        State::NotYetGraded => {
            let mut course = Course::new(&[(FIRST, 5.0)]);
            course.options.shard = "1/2".parse().expect("a shard");
            vec![(course, withheld(&[NotYetGraded]))]
        }
        // This state needs a second upload, so it has its own test.
        State::Superseded => Vec::new(),
    }
}

#[test]
fn every_state_is_a_clean_grade_or_has_a_question_that_an_override_does_not_hide() {
    for state in [State::Graded, State::NothingToGrade, State::GradingFailed, State::NotYetGraded] {
        for (course, expected) in ways_into(state) {
            assert_eq!([course.grade(), course.grade()], [expected.clone(), expected.clone()]);
            assert_eq!(cell(&course.stage, "Ada", "state"), state.name());
            let blames_upload = course.stage.read("out/index.html").contains("nothing that can be");
            assert_eq!(blames_upload, state == State::NothingToGrade);
            assert_eq!(course.give("20").1.is_some(), expected.1.is_some(), "{expected:?}");
            course.stage.confirm_questions();
            let is_open = state == State::NotYetGraded;
            assert_eq!(course.grade(), if is_open { expected } else { clean(20.0) });
        }
    }
}

#[test]
fn zero_points_for_a_missing_submission_hide_no_later_upload() {
    let course = Course::new(&[]);
    assert_eq!(course.enter("submission", "missing.zip"), withheld(&[SubmissionNotFound]));
    assert!(course.stage.shown_questions()[0].steps.is_empty());
    assert_eq!(course.enter("submission", ""), withheld(&[NothingHandedIn]));
    assert_eq!(course.take("0 points"), clean(0.0));
    fs::write(course.stage.path("in/Ada.pdf"), "").expect("written");
    assert_eq!(course.grade(), withheld(&[OverrideWithoutTests]));
    assert_eq!(course.give(""), withheld(&[LooseFiles]));
    assert_eq!(course.take("0 points"), clean(0.0));
    course.stage.add_submission(FIRST, 20.0);
    assert_eq!(course.grade(), withheld(&[OverrideBelowTests]));
    assert_eq!(course.confirm(), clean(0.0));
    course.stage.add_submission(FIRST, 15.0);
    assert_eq!(course.grade(), withheld(&[OverrideBelowTests]));
    assert_eq!(course.give(""), clean(15.0));
}

#[test]
fn choosing_a_file_covers_only_the_uploads_that_were_there() {
    let course = Course::new(&[(FIRST, 5.0), (SECOND, 10.0)]);
    assert_eq!(course.grade(), withheld(&[SeveralSubmissions]));
    assert_eq!(course.take(&format!("count {SECOND}, with 10 of 20")), clean(10.0));
    // Class lists store the codes, so the same question must have the same code in every release.
    assert!(
        course.stage.read("list.csv").contains(",jgptgcsn\n"),
        "{}",
        course.stage.read("list.csv")
    );
    course.stage.add_submission(THIRD, 15.0);
    assert_eq!(course.give("18"), withheld(&[UncountedUpload]));
    assert_eq!(course.take(&format!("count {THIRD}, with 15 of 20")), clean(18.0));
    // Moodle keeps the name of a submission when its files are replaced.
    course.stage.add_submission(THIRD, 16.0);
    assert_eq!(course.give(""), withheld(&[UncountedUpload]));
    assert_eq!(course.confirm(), clean(16.0));
    assert_eq!(course.enter("late days (2)", "5"), clean(8.0), "a confirmation freezes no points");
    assert_eq!(course.enter("submission", FIRST), withheld(&[UnreadEntry]));
}

#[test]
fn an_upload_without_code_or_a_loose_source_file_may_be_a_newer_version() {
    let course = Course::new(&[(FIRST, 20.0), ("ada_501_2_notes", 0.0)]);
    assert_eq!(course.grade(), withheld(&[UncountedUpload]));
    assert_eq!(course.confirm(), clean(20.0));
    for (file, expected) in [("report.pdf", clean(20.0)), ("lib.rs", withheld(&[LooseSources]))] {
        fs::write(course.stage.path(&format!("in/ada_501_3_{file}")), "").expect("written");
        assert_eq!(course.grade(), expected);
    }
    assert_eq!(course.confirm(), clean(20.0));
}

#[test]
fn a_notice_names_a_student_once_for_uploads_with_the_same_problem() {
    let course = Course::new(&[("ada_501_1_notes", 0.0), ("ada_501_2_notes", 0.0)]);
    assert_eq!(course.grade(), withheld(&[NothingToGrade, SeveralSubmissions]));
    assert!(course.stage.read("out/index.html").contains("<h3>nothing to grade: 1</h3>"));
}

#[test]
fn an_uploader_whose_file_goes_to_a_teammate_has_a_notice() {
    for uploads in [&[(SECOND, 10.0)][..], &[(FIRST, 5.0), (SECOND, 10.0)]] {
        let course = Course::new(uploads);
        course.stage.set_cell(1, "submission", SECOND);
        assert_eq!(course.grade(), withheld(&[UncountedUpload]));
        let item = format!("{SECOND} counts only for Bo)");
        assert!(course.stage.read("out/index.html").contains(&item));
        assert_eq!(course.take(&format!("count {SECOND}")), clean(10.0));
    }
}

#[test]
fn a_new_upload_holds_back_the_whole_team() {
    for (heading, old, new) in [
        ("username", "bo_502_1_lab", "bo_502_2_lab"),
        ("username", "Bo lab", "Bo lab v2"),
        ("username", "L_owl_attempt_2026-03-01-10-00-00", "L_owl_attempt_2026-03-02-10-00-00"),
        ("GitHub username", "lab2-owl", "lab2-owl-1"),
    ] {
        let course = Course::new(&[(old, 5.0)]);
        fs::remove_dir_all(course.stage.path("in/Bo")).expect("removed");
        course.stage.set_cell(1, heading, "owl");
        (0..2).for_each(|row| course.stage.set_cell(row, "submission (2)", old));
        assert_eq!(course.grade(), clean(5.0), "{old}");
        course.stage.add_submission(new, 10.0);
        assert_eq!(course.grade(), withheld(&[UncountedUpload]), "{new}");
        course.stage.set_cell(1, "submission (2)", new);
        assert_eq!(course.grade(), withheld(&[UncountedUpload]), "{new}");
        assert_eq!(course.take(&format!("count {new}")), clean(10.0), "{new}");
    }
}

#[test]
fn a_step_chooses_an_upload_whose_name_has_control_characters() {
    for name in ["Ada \u{1b}]x two", "Ada \u{1b}[1mtwo", "Ada \u{7}tw\u{202e}o"] {
        for lab in [vec!["2".to_owned()], Vec::new()] {
            let mut course = Course::new(&[("Ada zero", 5.0), (name, 10.0)]);
            course.options.lab = lab;
            assert_eq!(course.grade(), withheld(&[SeveralSubmissions]));
            course.stage.take_step(0, &course.stage.shown_questions()[0].steps[0]);
            assert_eq!(course.grade(), clean(10.0), "{name:?}");
        }
    }
}

#[test]
fn a_submission_without_a_student_holds_back_those_whose_work_it_may_be() {
    let course = Course::new(&[(FIRST, 5.0), ("owls_9_1_lab", 1.0), ("owls_9_2_lab", 2.0)]);
    assert_eq!(course.grade(), (withheld(&[NoStudent]).0, Some(5.0), PASSED));
    assert_eq!(course.enter("submission", "owls_9_2_lab"), withheld(&[UncountedUpload]));
    assert_eq!(course.confirm(), clean(2.0));
    course.stage.add_submission("Ada and Bo", 3.0);
    assert_eq!(course.grade(), withheld(&[UncountedUpload, NoStudent]));
    assert_eq!(course.take("count Ada and Bo").1, Some(3.0));
    assert_eq!(cell(&course.stage, "Bo", "open_questions"), UncountedUpload.heading());
}

#[test]
fn a_doubtful_entry_holds_its_student_back() {
    let course = Course::new(&[("ada_LATE_501_1_lab", 20.0)]);
    assert_eq!(course.grade(), withheld(&[MarkedAsLate]));
    assert_eq!(course.enter("late days", "3"), withheld(&[EntryWithoutAssignment]));
    assert_eq!(course.confirm(), clean(14.0));
    assert_eq!(course.enter("Status", "3 days 1 hour late"), clean(14.0));
    assert_eq!(course.enter("Status", "6 days 1 hour late"), withheld(&[ContradictedLateDays]));
    assert_eq!(course.take("count 6 days"), withheld(&[UnreadEntry]));
    assert_eq!(course.enter("late days", ""), clean(8.0));
    assert_eq!(course.give("22"), withheld(&[AboveMaximum]));
    assert_eq!(course.confirm(), clean(22.0));
    assert_eq!(course.give("220"), withheld(&[AboveMaximum]));
    assert_eq!(course.give("8"), clean(8.0));
}

#[test]
fn without_an_assignment_a_step_gives_the_texts_of_the_cells() {
    let mut course = Course::new(&[(FIRST, 5.0), (SECOND, 10.0)]);
    course.options.lab.clear();
    assert_eq!(course.grade(), withheld(&[SeveralSubmissions]));
    assert!(course.stage.read("out/index.html").contains("In the row of Ada, add <code>"));
    assert_eq!(course.take(&format!("enter <code>{SECOND}</code>")), clean(10.0));
}

#[test]
fn without_an_assignment_a_confirmed_entry_does_not_carry_over_to_other_uploads() {
    let mut course = Course::new(&[(FIRST, 20.0)]);
    course.options.lab.clear();
    assert_eq!(course.enter("late days", "3"), withheld(&[EntryWithoutAssignment]));
    assert_eq!(course.confirm(), clean(14.0));
    course.stage.add_submission(FIRST, 10.0);
    assert_eq!(course.grade(), withheld(&[EntryWithoutAssignment]));
}

#[test]
fn a_possible_fault_of_the_machine_is_graded_again_until_staff_confirm_the_points() {
    let faults = json!(["killed"]);
    let course = Course::new(&[(FIRST, 0.0)]).with_field(FIRST, "possible_machine_faults", faults);
    assert_eq!(course.stage.grade("1/1"), FAILED, "this needs no class list");
    assert!(course.stage.read("out/index.html").contains(&format!("<li>{FIRST} (killed)</li>")));
    course.stage.take_graded_names();
    course.grade();
    assert_eq!(course.stage.take_graded_names(), [FIRST]);
    assert_eq!(course.confirm(), clean(0.0));
    assert_eq!(course.stage.take_graded_names(), [""; 0]);
}
