//! Tests of batch grading with a class list.

use std::io::Read;

use super::*;

/// A class list with three students, as a spreadsheet saves it.
const CLASS_LIST_CSV: &str = "\u{feff}Name;Number;E-Mail;Late days (2);Extension (2);Points (2);Reason (2)\r\n\
    Ada Lovelace;0042;ada@x.edu;3;1;;\r\n=Eve;7;eve@x.edu;;;;\r\nBob Brown;8;bob@x.edu;;;;\r\n;;;;;;\r\n";

/// Sets up a class of three, one of whom handed in nothing, and a submission from an outsider.
fn class_fixture() -> (Fixture, Options) {
    let stage = Fixture::new(&["Ada Lovelace_77_assignsubmission_file_", "=Eve", "mallory"]);
    fs::write(stage.path("policy.toml"), "[late]\npercent = 10\n").expect("written");
    fs::write(stage.path("list.csv"), CLASS_LIST_CSV).expect("written");
    let options = Options { class: Some(stage.path("list.csv")), ..stage.options("1/1") };
    (stage, options)
}

/// Runs `lab grade-all`, and returns the names of the submissions that it graded.
pub(super) fn run_grade_all(stage: &Fixture, options: &Options) -> Vec<String> {
    let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
    assert_eq!(grade_all_with_command(options, &command, None).expect("it can be written"), PASSED);
    stage.take_graded_names()
}

/// Returns the cell in a student's row under the given heading.
pub(super) fn cell(stage: &Fixture, name: &str, heading: &str) -> String {
    let mut table = csv::Reader::from_path(stage.path("out/grades.csv")).expect("a table");
    let place = table
        .headers()
        .expect("headings")
        .iter()
        .position(|head| head == heading)
        .expect("a column");
    let mut rows = table.records().map(|row| row.expect("a whole row"));
    rows.find(|row| &row[0] == name).unwrap_or_else(|| panic!("{name} is missing"))[place]
        .to_owned()
}

pub(super) fn file_in_workbook(workbook: &Path, name: &str) -> String {
    let file = fs::File::open(workbook).expect("a workbook");
    let mut text = String::new();
    let mut workbook = zip::ZipArchive::new(file).expect("a workbook is a zip archive");
    workbook.by_name(name).expect("it has this").read_to_string(&mut text).expect("XML");
    text
}

/// Every student on the list is in the table, and mismatches are reported. The test uses 3.83
/// points and three late days, one of them excused.
#[test]
fn students_on_the_class_list_are_matched_to_their_submissions() {
    let (stage, options) = class_fixture();
    assert_eq!(run_grade_all(&stage, &options).len(), 3);
    assert_eq!(cell(&stage, "Ada Lovelace", "points_by_tests"), "3.83");
    assert_eq!(cell(&stage, "Ada Lovelace", "points"), "3.07");
    assert_eq!(cell(&stage, "'=Eve", "points"), "3.83");
    let import = stage.read("out/grades-for-import.csv");
    assert!(import.lines().count() == 3 && !import.contains("Bob"), "{import}");
    assert_eq!(cell(&stage, "Bob Brown", "state"), "nothing handed in");
    let index = fs::read_to_string(stage.path("out/index.html")).expect("a page");
    for part in [
        "<li>Bob Brown &lt;bob@x.edu&gt;<",
        "<td>Ada Lovelace</td><td>the name from Moodle</td>",
        "<li>mallory (nobody on the list",
        "<td>3 days late, 1 of them excused: 0.76 points deducted.</td>",
    ] {
        assert!(index.contains(part), "`{part}` is missing in\n{index}");
    }
}

/// In a spreadsheet no name becomes a formula and no number loses its zeros. The test checks that
/// the workbook stores both as text, exactly as the list has them.
#[test]
fn names_and_numbers_stay_text_in_a_spreadsheet() {
    let (stage, options) = class_fixture();
    run_grade_all(&stage, &options);
    let texts = file_in_workbook(&stage.path("out/grades.xlsx"), "xl/sharedStrings.xml");
    assert!(texts.contains("<t>=Eve</t>") && texts.contains("<t>0042</t>"), "{texts}");
    let sheet = file_in_workbook(&stage.path("out/grades.xlsx"), "xl/worksheets/sheet1.xml");
    fs::write(stage.path("list.csv"), "name\nZoë\n").expect("written");
    run_grade_all(&stage, &options);
    let table = fs::read_to_string(stage.path("out/grades.csv")).expect("a table");
    assert!(
        table.starts_with("\u{feff}name,"),
        "the CSV needs a byte order mark, so that spreadsheets read it as UTF-8: {table}"
    );
    assert!(!sheet.contains("<f>") && sheet.contains("<c r=\"A3\" t=\"s\">"), "{sheet}");
}

/// The next invocation shows a correction in the table and on the student's page. Neither the
/// correction nor a changed late penalty causes regrading.
#[test]
fn manually_corrected_points_are_shown_without_regrading() {
    let (stage, options) = class_fixture();
    run_grade_all(&stage, &options);
    fs::write(
        stage.path("list.csv"),
        CLASS_LIST_CSV.replace("eve@x.edu;;;;", "eve@x.edu;;;9,5;2B accepted at home"),
    )
    .expect("written");
    fs::write(stage.path("policy.toml"), "[late]\npercent = 50\n").expect("written");
    for _ in 0..2 {
        assert_eq!(run_grade_all(&stage, &options), [""; 0]);
        assert_eq!(
            (cell(&stage, "'=Eve", "points"), cell(&stage, "'=Eve", "reason")),
            ("9.5".into(), "2B accepted at home".into())
        );
        assert_eq!(cell(&stage, "Ada Lovelace", "points"), "0");
        let page = fs::read_to_string(stage.path("out").join(cell(&stage, "'=Eve", "page")))
            .expect("a page");
        assert!(page.contains("<h1>9.5 <small>") && page.contains("2B accepted at home"), "{page}");
    }
}

#[test]
fn a_results_table_is_refused_as_a_class_list() {
    let (stage, options) = class_fixture();
    run_grade_all(&stage, &options);
    let again = Options { class: Some(stage.path("out/grades.csv")), ..options };
    assert!(
        Fixture::error_for_options(&again).contains("results, which `lab grade-all` overwrites")
    );
}

#[test]
fn a_gap_in_the_sandbox_is_shown_once_for_the_class() {
    let stage = Fixture::new(&["ada", "bob", "cy"]);
    let (file, gap) = (stage.path("whole.json"), "isolation: no namespaces here");
    let mut grade: serde_json::Value =
        serde_json::from_slice(&fs::read(&file).expect("a grade")).expect("JSON");
    grade["notes"] = [gap].into();
    fs::write(file, grade.to_string()).expect("written");
    run_grade_all(&stage, &stage.options("1/1"));
    let page = fs::read_to_string(stage.path("out/index.html")).expect("a page");
    assert!(page.contains(&format!("<h2>Warnings</h2><ul><li>{gap}</li></ul>")), "{page}");
}

/// An upload without code has no score, and does not compete with the same student's code.
#[test]
fn uploads_without_code_are_listed_for_staff() {
    let stage = Fixture::new(&["ada_1_5_lab-2", "ada_1_6_notes", "bob_2_7_notes"]);
    fs::write(stage.path("list.csv"), "name\nAda\nBob\n").expect("written");
    let options = Options { class: Some(stage.path("list.csv")), ..stage.options("1/1") };
    run_grade_all(&stage, &options);
    assert_eq!(cell(&stage, "Ada", "state"), "graded");
    let bob = ["state", "points", "reason"].map(|heading| cell(&stage, "Bob", heading));
    assert_eq!(bob, ["nothing to grade", "", "no code"]);
    assert!(stage.read_summary_csv().contains("bob_2_7_notes,nothing to grade,refused,,"));
    let read = |file: &str| fs::read_to_string(stage.path("out").join(file)).expect("a report");
    assert!(read("index.html").contains("<li>bob_2_7_notes<ul><li>no code</li>"));
    assert!(read(&cell(&stage, "Bob", "page")).contains("<h1>Not graded</h1>"));
}

#[test]
fn a_student_is_told_from_one_who_handed_in_nothing() {
    let stage = Fixture::new(&["ada_1_5_lab-2"]);
    for file in ["bob_2_link.html", "Cy Clark.rs"] {
        fs::write(stage.path("in").join(file), "").expect("written");
    }
    let list = "name,submission,username\nAda,ada.zip\nBob\nCy Clark\n,,di7\n";
    run_grade_all(&stage, &stage.options_with_class(list));
    assert_eq!(cell(&stage, "Ada", "state"), "submission not found");
    assert_eq!(cell(&stage, "Bob", "submission"), "bob_2_link.html");
    assert_eq!(cell(&stage, "Cy Clark", "state"), "nothing to grade");
    assert_eq!(
        ["state", "username"].map(|one| cell(&stage, "", one)),
        ["nothing handed in", "di7"]
    );
    let index = stage.read("out/index.html");
    for part in ["<li>Ada (ada.zip)<", "<li>Cy Clark (Cy Clark.rs)<", "0 not yet"] {
        assert!(index.contains(part) && !index.contains("superseded"), "{part}: {index}");
    }
}

#[test]
fn a_superseded_upload_counts_nowhere() {
    let stage = Fixture::new(&[]);
    stage.add_submission("ada_1_5_old", 20.0);
    stage.add_submission("ada_1_6_new", 10.0);
    run_grade_all(&stage, &stage.options_with_class("name\nAda\n"));
    assert!(!stage.read("out/index.html").contains("are also in"), "it is her own work");
    let options = stage.options_with_class("name,submission\nAda,ada_1_6_new.zip\n");
    run_grade_all(&stage, &options);
    stage.confirm_questions();
    run_grade_all(&stage, &options);
    assert!(stage.read_summary_csv().contains("ada_1_5_old,superseded,,,"));
    let index = stage.read("out/index.html");
    assert!(index.contains("median score is 50 %") && !index.contains("without a st"), "{index}");
    assert!(!stage.path("out/graded/ada_1_5_old/for-students/grade.html").exists());
}

#[test]
fn a_student_who_uploads_no_archive_is_not_overlooked() {
    let stage = Fixture::new(&["ada_1_5_lab-2"]);
    for file in ["ada_1_6_report.pdf", "bob_2_7_lib.rs", "bob_2_8_log.rs"] {
        fs::write(stage.path("in").join(file), "").expect("written");
    }
    assert_eq!(run_grade_all(&stage, &stage.options("1/1")), ["ada_1_5_lab-2", "bob_2_7_lib.rs"]);
}

/// Returns the page for staff after grading Ada's late upload with this class list and policy.
fn staff_page(list: Option<&str>, policy: &str) -> String {
    let stage = Fixture::new(&["ada_LATE_1_5_lab-2"]);
    fs::write(stage.path("policy.toml"), policy).expect("written");
    fs::write(stage.path("list.csv"), list.unwrap_or_default()).expect("written");
    run_grade_all(
        &stage,
        &Options { class: list.map(|_| stage.path("list.csv")), ..stage.options("1/1") },
    );
    fs::read_to_string(stage.path("out/index.html")).expect("a page")
}

#[test]
fn entries_that_may_be_wrong_or_have_no_effect_are_reported() {
    let penalty = "late.percent = 10";
    let warnings = [
        "without an assignment",
        "than the maximum",
        "marked as late",
        "cost nothing",
        "is not applied",
        "that do not count",
    ];
    for (list, policy, expected) in [
        (Some("name,points,reason\nAda,90,Lab 1"), penalty, &[warnings[0], warnings[1]][..]),
        (Some("name,points (2),reason (2)\nAda,90,bonus"), penalty, &[warnings[1]]),
        (Some("name,points (2022-2),reason (2)\nAda,9,ill"), penalty, &[]),
        (
            Some("name,points (1),reason (1),late days (2A)\nAda,90,x,1"),
            penalty,
            &[warnings[2], warnings[5]],
        ),
        (Some("name,late days\nAda,1"), penalty, &[warnings[0]]),
        (Some("name,late days (2)\nAda,1"), "", &[warnings[3]]),
        (Some("name,late days (2)\nAda,1"), crate::policy::DEFAULT_POLICY_TOML, &[warnings[3]]),
        (Some("name,late days\nAda,1"), "late.percent = 0", &[]),
        (Some("name,3A days late\nAda,1"), "late.percent = 0", &[]),
        (None, penalty, &[warnings[2], warnings[4]]),
    ] {
        let page = staff_page(list, policy);
        let found: Vec<_> = warnings.into_iter().filter(|text| page.contains(text)).collect();
        assert_eq!(found, expected, "{list:?}");
    }
}

/// Lab 2 is graded. A column either counts, or is clearly not meant to, or is shown to staff.
#[test]
fn no_column_of_late_days_or_points_is_dropped_silently() {
    let counted = ["late days (Lab 2)", "Days late (lab-2)", "late (Parts 2A, 2B, 2C and 2D)"];
    let ignored = ["late days (Lab 3A)", "Current Points", "Template"];
    let shown = ["late days (Raft lab)", "late days (2A)", "Lab 2 late days", "points_lab2"];
    for heading in [&counted[..], &ignored, &shown].concat() {
        let page = staff_page(Some(&format!("name;{heading}\nAda;3")), "late.percent = 10");
        let found = [page.contains("<td>3 days late"), page.contains(&format!("({heading}: 3)<"))];
        assert_eq!(found, [counted.contains(&heading), shown.contains(&heading)], "{heading}");
    }
    // Only one of two columns with the same meaning is read.
    assert!(
        staff_page(Some("name,late,late days\nAda,,3"), "").contains("<li>Ada (late days: 3)<")
    );
}
