//! Tests that reports are written atomically.

use std::{
    collections::BTreeSet,
    os::unix::fs::PermissionsExt,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use xtask::earlier_results::EarlierResults;

use super::*;

fn file_names(folder: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(folder).expect("a folder");
    entries
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect()
}

#[test]
fn all_reports_are_written_and_other_users_can_read_those_without_hidden_seeds() {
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
        let readers = if name == GRADE_JSON { 0o400 } else { 0o444 };
        assert_eq!(mode & 0o444, readers, "{name}");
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

/// Writes every kind of report into `out`, and returns their paths.
fn write_every_report(grade: &Grade, out: &Path) -> Vec<PathBuf> {
    let header = br#"{"trace": 1, "part": "2A", "test": "TestX", "seed": 7, "clock": "virtual"}"#;
    let trace = trace::Trace::from_reader(&header[..]).expect("it has a header");
    let page = trace::diagram::render_page(&trace, None).expect("it can be drawn");
    fs::write(out.join("cause-2A-TestX.html"), page).expect("written");
    let files = [("raft/src/lib.rs".into(), Vec::new())].into();
    crate::files::write_fingerprints(&files, out).expect("written");
    write_all(grade, out).expect("written");
    let files = xtask::files::list_files_to_copy(out, out, &|_| false).expect("it can be listed");
    files.into_keys().collect()
}

/// The build driver has its own list of the reports, and of texts that identify them.
#[test]
fn every_report_is_recognised_and_can_be_removed() {
    let builds = [
        BuildOutcome::Done,
        BuildOutcome::Unfinished,
        BuildOutcome::Failed("error".into()),
        BuildOutcome::Refused("too large".into()),
    ];
    for build in builds {
        let folder = tempfile::tempdir().expect("a folder");
        let out = folder.path();
        write_every_report(&Grade { build, ..grade_with_mixed_results() }, out);
        assert_eq!(foreign_file_in_the_way(out, true), None);
        fs::write(out.join("cause-mine.html"), "mine").expect("written");
        EarlierResults::find(None, out).withdraw().expect("they can be removed");
        assert_eq!(file_names(out), ["cause-mine.html".to_owned()].into());
    }
}

#[test]
fn a_file_of_the_user_is_neither_overwritten_nor_removed_even_among_our_reports() {
    let (folder, grade) = (tempfile::tempdir().expect("a folder"), grade_with_mixed_results());
    let out = folder.path();
    for file in write_every_report(&grade, out) {
        write_every_report(&grade, out);
        fs::write(&file, "{\"mine\": true}").expect("written");
        assert_eq!(foreign_file_in_the_way(out, true).as_ref(), Some(&file));
        EarlierResults::find(None, out).withdraw().expect("the others can be removed");
        assert_eq!(fs::read_to_string(&file).expect("it is still there"), "{\"mine\": true}");
    }
}
