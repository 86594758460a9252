//! Tests of every state in which a submission can end, and of the steps that close its question.

use serde_json::{Value, json};

use super::{
    super::{
        questions::Topic::{self, *},
        row::State,
    },
    class::cell,
    *,
};

const HEADINGS: &str =
    "name,Canvas ID,submission (2),late days (2),extension (2),points (2),reason (2)";
/// Ada's uploads, as Canvas names them.
const FIRST: &str = "ada_501_1_lab";
const SECOND: &str = "ada_501_2_lab";
const THIRD: &str = "ada_501_3_lab";
const ALL_TOPICS: [Topic; 18] = [
    UnreadEntry,
    GradingFailed,
    PossibleMachineFault,
    NotYetGraded,
    NothingHandedIn,
    LooseFiles,
    SubmissionNotFound,
    NothingToGrade,
    UnopenedArchive,
    SeveralSubmissions,
    UploadWithoutCode,
    UncountedUpload,
    NoStudent,
    OutdatedOverride,
    EntryWithoutAssignment,
    AboveMaximum,
    MarkedAsLate,
    LateDaysAreFree,
];

/// What an invocation shows: the topics of its notices, Ada's points in the import file, and the
/// exit code.
type Outcome = (Vec<Topic>, Option<f64>, u8);

/// A class of Ada and Bo. Bo has a clean grade unless a test changes his row.
struct Course {
    stage: Fixture,
    shard: &'static str,
    percent: u8,
}

impl Course {
    /// Creates the class. Ada has these uploads, each with its points of 20.
    fn new(uploads: &[(&str, f64)]) -> Self {
        let stage = Fixture::new(&[]);
        stage.add_submission("Bo", 19.0);
        uploads.iter().for_each(|(name, points)| stage.add_submission(name, *points));
        Self { stage, shard: "1/1", percent: 10 }
    }

    /// Sets a field of the grade that an upload will get.
    fn with_field(self, upload: &str, field: &str, value: Value) -> Self {
        let file = format!("in/{upload}/result.json");
        let mut grade: Value = self.stage.read(&file).parse().expect("JSON");
        grade[field] = value;
        fs::write(self.stage.path(&file), grade.to_string()).expect("written");
        self
    }

    /// Grades with these cells after Ada's ID.
    fn grade(&self, cells: &str) -> Outcome {
        self.grade_list(&format!("{HEADINGS}\nAda,501,{cells}\nBo,502\n"))
    }

    fn grade_list(&self, list: &str) -> Outcome {
        let stage = &self.stage;
        let shard = self.shard.parse().expect("a shard");
        let options = Options { shard, ..stage.options_with_class(list) };
        let policy = format!("late.percent = {}", self.percent);
        fs::write(stage.path("policy.toml"), policy).expect("written");
        let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
        let code = grade_all_with_command(&options, &command, None).expect("it can be written");
        let page = html_escape::decode_html_entities(&stage.read("out/index.html")).into_owned();
        let is_shown = |topic: &Topic| page.contains(&format!("<h3>{}: ", topic.heading()));
        let topics: Vec<_> = ALL_TOPICS.into_iter().filter(is_shown).collect();
        assert_eq!(page.matches("<p class=\"advice\">Fix: ").count(), topics.len(), "{page}");
        let import = stage.read("out/grades-for-import.csv");
        let row = import.lines().find(|row| row.starts_with("Ada,"));
        let points = row.map(|_| cell(stage, "Ada", "points").parse().expect("a number"));
        assert_eq!(page.contains("questions are closed: Ada"), points.is_none(), "{page}");
        assert!(points.is_some() || !cell(stage, "Ada", "open_questions").is_empty(), "{page}");
        (topics, points, code)
    }
}

fn clean(points: f64) -> Outcome {
    (Vec::new(), Some(points), PASSED)
}

/// The outcome of a question that keeps Ada out of the import file.
fn withheld(topic: Topic) -> Outcome {
    (vec![topic], None, PASSED)
}

/// The outcome of a question that has cost no points.
fn imported(topic: Topic, points: f64) -> Outcome {
    (vec![topic], Some(points), PASSED)
}

/// Returns each way in which Ada's only submission can reach a state, with the outcome. A new state
/// does not compile until it is listed here.
fn ways_into(state: State) -> Vec<(Course, Outcome)> {
    let graded =
        |points, field, value| Course::new(&[(FIRST, points)]).with_field(FIRST, field, value);
    // The stand-in for `lab grade` goes by the end of the name.
    let ending_in = |end: &str| Course::new(&[(&format!("{FIRST}-{end}"), 0.0)]);
    let fault = |topic| (vec![topic], None, FAILED);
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
            (graded(0.0, "unopened_archives", json!(["new.7z"])), withheld(UnopenedArchive)),
            (graded(20.0, "unopened_archives", json!(["a.7z"])), imported(UnopenedArchive, 20.0)),
        ],
        State::NothingToGrade => vec![(ending_in("notes"), withheld(NothingToGrade))],
        State::GradingFailed => {
            ["half", "refused", "silent"].map(|end| (ending_in(end), fault(GradingFailed))).into()
        }
        State::NotYetGraded => {
            vec![(Course { shard: "1/2", ..Course::new(&[(FIRST, 5.0)]) }, withheld(NotYetGraded))]
        }
        // This state needs a second upload, so it has its own test.
        State::Superseded => Vec::new(),
    }
}

#[test]
fn every_state_is_a_clean_grade_or_has_a_notice_that_an_override_closes() {
    for state in [State::Graded, State::NothingToGrade, State::GradingFailed, State::NotYetGraded] {
        for (course, expected) in ways_into(state) {
            for _ in 0..2 {
                assert_eq!(course.grade(""), expected, "{state:?}");
            }
            assert_eq!(cell(&course.stage, "Ada", "state"), state.name());
            assert_eq!(course.grade(",,,7,checked"), clean(7.0), "{expected:?}");
        }
    }
}

#[test]
fn a_student_without_a_submission_has_a_notice() {
    let course = Course::new(&[]);
    assert_eq!(course.grade(""), withheld(NothingHandedIn));
    assert_eq!(course.grade("missing.zip"), withheld(SubmissionNotFound));
    fs::write(course.stage.path("in/Ada.rs"), "").expect("written");
    assert_eq!(course.grade(""), withheld(LooseFiles));
    // The zero is for the results that staff have read, and not for this upload.
    course.stage.add_submission(FIRST, 20.0);
    assert_eq!(course.grade(",,,0,no code"), withheld(OutdatedOverride));
    assert_eq!(course.grade(",,,0,too late"), clean(0.0));
    assert_eq!(course.grade(""), clean(20.0));
}

#[test]
fn choosing_a_file_covers_only_the_uploads_that_were_there() {
    let course = Course::new(&[(FIRST, 5.0), (SECOND, 10.0)]);
    assert_eq!(course.grade(""), withheld(SeveralSubmissions));
    assert_eq!(course.grade(SECOND), clean(10.0));
    assert!(course.stage.read_summary_csv().contains(&format!("{FIRST},superseded,")));
    course.stage.add_submission(THIRD, 15.0);
    for _ in 0..2 {
        assert_eq!(course.grade(SECOND), withheld(UncountedUpload));
    }
    assert!(course.stage.read("out/index.html").contains(&format!("<li>Ada ({THIRD}: ")));
    assert_eq!(course.grade(THIRD), clean(15.0));
    // Moodle keeps the name of a submission when its files are replaced.
    course.stage.add_submission(FIRST, 20.0);
    assert_eq!(course.grade(THIRD), withheld(UncountedUpload));
    assert_eq!(course.grade(&format!("{THIRD},,,15,too late")), clean(15.0));
    course.stage.add_submission("ada_501_4_lab", 18.0);
    assert_eq!(course.grade(&format!("{THIRD},,,15,too late")), withheld(UncountedUpload));
}

#[test]
fn an_upload_without_code_may_be_a_damaged_newer_version() {
    for (points, expected) in
        [(5.0, withheld(UploadWithoutCode)), (20.0, imported(UploadWithoutCode, 20.0))]
    {
        let course = Course::new(&[(FIRST, points), ("ada_501_2_notes", 0.0)]);
        assert_eq!(course.grade(""), expected);
        assert_eq!(course.grade(FIRST), clean(points));
    }
}

#[test]
fn a_notice_names_a_student_once_for_uploads_with_the_same_problem() {
    let course = Course::new(&[("ada_501_1_notes", 0.0), ("ada_501_2_notes", 0.0)]);
    assert_eq!(course.grade(""), (vec![NothingToGrade, SeveralSubmissions], None, PASSED));
    assert!(course.stage.read("out/index.html").contains("<h3>nothing to grade: 1</h3>"));
}

#[test]
fn an_uploader_whose_file_goes_to_a_teammate_has_a_notice() {
    for uploads in [&[(SECOND, 10.0)][..], &[(FIRST, 5.0), (SECOND, 10.0)]] {
        let course = Course::new(uploads);
        let list = |own| format!("{HEADINGS}\nAda,501,{own}\nBo,502,{SECOND}\n");
        assert_eq!(course.grade_list(&list("")), withheld(UncountedUpload));
        let item = format!("<li>Ada ({SECOND}: it counts only for Bo)</li>");
        assert!(course.stage.read("out/index.html").contains(&item));
        assert_eq!(course.grade_list(&list(SECOND)), clean(10.0));
    }
}

#[test]
fn a_new_upload_holds_back_the_whole_team() {
    let course = Course::new(&[("bo_502_1_lab", 5.0)]);
    let list = |file| format!("{HEADINGS}\nAda,501,{file}\nBo,502,{file}\n");
    assert_eq!(course.grade_list(&list("bo_502_1_lab")), clean(5.0));
    course.stage.add_submission("bo_502_2_lab", 10.0);
    assert_eq!(course.grade_list(&list("bo_502_1_lab")), withheld(UncountedUpload));
    assert_eq!(course.grade_list(&list("bo_502_2_lab")), clean(10.0));
}

#[test]
fn a_choice_covers_the_uploads_that_had_no_student() {
    let course = Course::new(&[("owls_9_1_lab", 5.0), ("owls_9_2_lab", 10.0)]);
    assert_eq!(course.grade(""), (vec![NothingHandedIn, NoStudent], None, PASSED));
    assert_eq!(course.grade("owls_9_2_lab"), clean(10.0));
}

#[test]
fn a_submission_without_a_student_holds_back_those_whose_work_it_may_be() {
    let course = Course::new(&[(FIRST, 5.0), ("mallory", 1.0)]);
    assert_eq!(course.grade(""), imported(NoStudent, 5.0));
    fs::rename(course.stage.path("in/mallory"), course.stage.path("in/Ada and Bo")).expect("moved");
    assert_eq!(course.grade(""), (vec![UncountedUpload, NoStudent], None, PASSED));
    let team = format!("{HEADINGS}\nAda,501,Ada and Bo\nBo,502,Ada and Bo\n");
    assert_eq!(course.grade_list(&team), clean(1.0));
}

#[test]
fn a_doubtful_entry_has_a_notice_until_its_step_is_taken() {
    let mut course = Course::new(&[("ada_LATE_501_1_lab", 10.0)]);
    assert_eq!(course.grade(""), imported(MarkedAsLate, 10.0));
    assert_eq!(course.grade(",2,2"), clean(10.0));
    for (headings, cells, expected) in [
        ("late days", "2", imported(EntryWithoutAssignment, 8.0)),
        ("late days (2),extension for lab 2", "2,2", withheld(UnreadEntry)),
        ("late days (2),notes", "2,2", clean(8.0)),
    ] {
        assert_eq!(course.grade_list(&format!("name,{headings}\nAda,{cells}\nBo\n")), expected);
    }
    for (cells, expected) in [
        (",,,22,bonus", imported(AboveMaximum, 22.0)),
        (",,,22,bonus", imported(AboveMaximum, 22.0)),
        (",,,22,bonus for a bug report", clean(22.0)),
        (",,,22,bonus for a bug report", clean(22.0)),
        (",,,220,bonus", imported(AboveMaximum, 220.0)),
    ] {
        assert_eq!(course.grade(cells), expected, "{cells}");
    }
    course.percent = 0;
    assert_eq!(course.grade(",2"), imported(LateDaysAreFree, 10.0));
    assert_eq!(course.grade(",2,2"), clean(10.0));
}

/// Another grading could give more points, which the override would then hide.
#[test]
fn a_possible_fault_of_the_machine_is_graded_again_until_staff_set_the_points() {
    let faults = json!(["killed"]);
    let course = Course::new(&[(FIRST, 0.0)]).with_field(FIRST, "possible_machine_faults", faults);
    assert_eq!(course.stage.grade("1/1"), FAILED, "this needs no class list");
    assert!(course.stage.read("out/index.html").contains(&format!("<li>{FIRST} (killed)</li>")));
    course.stage.take_graded_names();
    course.grade("");
    assert_eq!(course.stage.take_graded_names(), [FIRST]);
    course.grade(",,,0,the code exhausts the compiler");
    assert_eq!(course.stage.take_graded_names(), [""; 0]);
}
