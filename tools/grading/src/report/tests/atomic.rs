//! Tests that reports are written atomically.

use std::{
    collections::BTreeSet,
    os::unix::fs::PermissionsExt,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use super::*;

fn file_names(folder: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(folder).expect("a folder");
    entries
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect()
}

#[test]
fn all_reports_are_written_and_other_users_can_read_them() {
    let folder = tempfile::tempdir().expect("a folder");
    let out = folder.path().join("not/there/yet");
    write_all(&grade_with_mixed_results(), &out).expect("written");
    let (folder, page) =
        STUDENT_PAGE_PATH.split_once('/').expect("the page has a folder of its own");
    let reports = STUDENT_REPORT_FORMATS.iter().map(|report| report.0);
    let expected: BTreeSet<String> =
        reports.chain([GRADE_JSON, folder]).map(str::to_owned).collect();
    assert_eq!(file_names(&out), expected);
    assert_eq!(
        file_names(&out.join(folder)),
        BTreeSet::from([page.to_owned()]),
        "the folder for students must contain only the page"
    );
    for name in &expected {
        let mode = fs::metadata(out.join(name)).expect("a file").permissions().mode();
        assert_eq!(mode & 0o444, 0o444, "{name}");
    }
    let read: Grade =
        serde_json::from_slice(&fs::read(out.join(GRADE_JSON)).expect("a file")).expect("JSON");
    assert_eq!(read, grade_with_mixed_results());
}

/// No reader ever sees a partial file. In this test, one thread writes repeatedly while another
/// reads. Each read sees what a kill at that moment would leave.
#[test]
fn no_reader_sees_a_partial_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let (out, over) = (folder.path(), AtomicBool::new(false));
    write_all(&grade_before_any_run(), out).expect("written");
    thread::scope(|scope| {
        scope.spawn(|| {
            for grade in
                [grade_with_mixed_results(), grade_with_compile_errors(), grade_before_any_run()]
                    .iter()
                    .cycle()
                    .take(60)
            {
                write_all(grade, out).expect("written");
            }
            over.store(true, Ordering::Relaxed);
        });
        while !over.load(Ordering::Relaxed) {
            for name in ["results.json", CLASSROOM_JSON, GRADE_JSON] {
                let bytes = fs::read(out.join(name)).expect("it is always there");
                serde_json::from_slice::<Value>(&bytes)
                    .unwrap_or_else(|error| panic!("{name}: {error}"));
            }
            let xml = fs::read_to_string(out.join("junit.xml")).expect("it is always there");
            quick_junit::Report::deserialize_from_str(&xml).expect("whole XML");
        }
    });
}

#[test]
fn unrelated_files_are_not_overwritten() {
    let folder = tempfile::tempdir().expect("a folder");
    assert_eq!(unrelated_file_that_would_be_overwritten(folder.path()), None);
    fs::write(folder.path().join("summary.md"), "My thesis").expect("written");
    assert_eq!(unrelated_file_that_would_be_overwritten(folder.path()), Some("summary.md"));
    write_all(&grade_with_mixed_results(), folder.path()).expect("written");
    // `lab grade-all` removes this file before it grades a submission again.
    fs::remove_file(folder.path().join(GRADE_JSON)).expect("it is there");
    assert_eq!(unrelated_file_that_would_be_overwritten(folder.path()), None);
}

/// The build driver has its own list of the reports.
#[test]
fn every_report_can_be_removed_but_no_file_of_another_program() {
    let folder = tempfile::tempdir().expect("a folder");
    let out = folder.path();
    let remove = || xtask::earlier_results::EarlierResults::find(None, out).remove();
    let foreign = [GRADE_JSON, "cause-mine.html", "results.jsonl", "summary.md"];
    foreign.iter().try_for_each(|name| fs::write(out.join(name), "{}")).expect("written");
    remove().expect("there is nothing to remove");
    assert_eq!(file_names(out), foreign.map(str::to_owned).into_iter().collect());

    let mut grade = grade_with_mixed_results();
    grade.tests[0].picture = "cause-2A-TestX.html".to_owned();
    fs::write(out.join(&grade.tests[0].picture), "").expect("written");
    let files = [("raft/src/lib.rs".into(), Vec::new())].into();
    crate::files::write_fingerprints(&files, out).expect("written");
    write_all(&grade, out).expect("written");
    remove().expect("they can be removed");
    assert_eq!(file_names(out), ["cause-mine.html".to_owned()].into());
}
