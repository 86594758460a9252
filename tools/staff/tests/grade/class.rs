//! Grades a realistic class, and checks each student's points, reason and page.
//!
//! All submissions are small edits of one correct solution of Lab 2, and one `lab grade-all` grades
//! them. Submissions with the same code are alphabetical neighbours, so that they are built once.
//! Attacks, limits and interruptions have their own tests.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{Cursor, Write},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use flate2::{Compression, write::GzEncoder};
use staff::handout::{Handout, HandoutScope, Lab};
use zip::{ZipWriter, write::SimpleFileOptions};

use crate::fixture::{GradingFixture, copy_folder, stdout_and_stderr, workspace};

/// A policy that gives five points for each of four tests. One test is the teacher's own, and one
/// is hidden.
const POLICY: &str = r#"
labs = ["2"]
[late]
percent = 10
[limits]
total_seconds = 7200
build_seconds = 3600
[defaults]
runs = 1
[threaded]
skip = true
[part.2A]
skip = true
[part.2B]
skip = true
[part.2C]
skip = true
[part.2D]
skip = true
[test.TestInitialElection2A]
skip = false
points = 5
[test.TestBasicAgree2B]
skip = false
points = 5
[test.TestMine2B]
skip = false
points = 5
[test.TestPersist12C]
skip = false
points = 5
visibility = "hidden"
"#;

/// The class list. Its headings differ from the manual's in order and letter case. Hal has handed
/// in nothing, and Gus is late.
const CLASS_LIST_CSV: &str = "E-MAIL;Late Days (2);NAME\n\
    formula@example.org;;=1+1\nann@example.org;;Ann\nbea@example.org;;Bea\ncyd@example.org;;Cyd\ndan@example.org;;Dan\n\
    eva@example.org;;Eva\nfay@example.org;;Fay\ngus@example.org;1;Gus\nhal@example.org;;Hal\nida@example.org;;Ida\n\
    jon@example.org;;Jon\nkim@example.org;;Kim\nlea@example.org;;Lea\nmax@example.org;;Max\nnia@example.org;;Nia\noda@example.org;;Oda\n\
    pia@example.org;;Pia\nzoe@example.org;;Zoë\n";

/// The text of the warning to staff about a submission that is a copy of one of our solutions.
const COPIED_SOLUTION_WARNING: &str =
    "of the lines that the student wrote are also in our solution in tests/solutions/classic-raft";

/// Each submission's name, its points, and an excerpt of the reason for those points or of the
/// warning to staff.
const EXPECTED_GRADES: [(&str, f64, &str); 17] = [
    ("=1+1", 20.0, COPIED_SOLUTION_WARNING),
    ("Ann", 0.0, "error[E0308]: mismatched types"),
    ("Bea", 20.0, "an extra test fails, which costs no points"),
    ("Cyd", 20.0, "the submission's servers start threads"),
    ("Dan", 0.0, ""),
    ("Eva_17_assignsubmission_file", 20.0, COPIED_SOLUTION_WARNING),
    ("Fay van der Berg", 20.0, COPIED_SOLUTION_WARNING),
    ("Gus", 20.0, COPIED_SOLUTION_WARNING),
    ("Ida", 0.0, "there are several archives, so hand in only one of them: new.zip, old.zip"),
    ("Jon", 0.0, "this archive format is not supported; a zip or tar.gz archive is needed"),
    ("Kim", 0.0, "raft/src/lib.rs:"),
    ("Lea", 0.0, "there is no src in raft"),
    ("Max", 0.0, "the folder Raft must be called raft"),
    ("Nia", 0.0, "several of its folders contain labs, so hand in only one of them: new, old"),
    ("Oda", 0.0, "it contains no Rust files"),
    ("Pia", 0.0, "raft/src has no lib.rs"),
    ("Zoë", 20.0, COPIED_SOLUTION_WARNING),
];

/// The submissions that have no score, because there is nothing to grade in them.
const WITHOUT_SCORE: [&str; 7] = ["Ida", "Jon", "Lea", "Max", "Nia", "Oda", "Pia"];

/// Writes the correct solution into a folder.
fn write_correct_solution(folder: &Path) {
    copy_folder(&workspace().join("tests/solutions/classic-raft/src"), &folder.join("raft/src"));
    fs::copy(workspace().join("raft/Cargo.toml"), folder.join("raft/Cargo.toml"))
        .expect("a file can be copied");
}

/// Writes the correct solution with one replacement in a file.
fn write_modified_solution(folder: &Path, file: &str, old: &str, new: &str) {
    write_correct_solution(folder);
    let file = folder.join("raft/src").join(file);
    let text = fs::read_to_string(&file).expect("the solution has it");
    assert_eq!(text.matches(old).count(), 1, "{} has changed", file.display());
    fs::write(file, text.replace(old, new)).expect("the test owns it");
}

/// Writes the correct solution as an editor on Windows saves it.
fn write_solution_with_windows_line_endings(folder: &Path) {
    write_correct_solution(folder);
    for file in fs::read_dir(folder.join("raft/src")).expect("a folder").flatten() {
        if let Ok(text) = fs::read_to_string(file.path()) {
            fs::write(file.path(), format!("\u{feff}{}", text.replace('\n', "\r\n")))
                .expect("the test owns it");
        }
    }
}

/// Reads all files below a folder, by their relative paths.
fn read_files_recursively(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).expect("a folder").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().is_dir() {
            files.extend(
                self::read_files_recursively(&entry.path())
                    .into_iter()
                    .map(|(inner, bytes)| (format!("{name}/{inner}"), bytes)),
            );
        } else {
            files.insert(name, fs::read(entry.path()).expect("a file"));
        }
    }
    files
}

/// Packs a folder as the file manager of macOS does.
fn zip_folder(folder: &Path) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in read_files_recursively(folder) {
        for (name, bytes) in
            [(name.clone(), bytes), (format!("__MACOSX/._{name}"), b"\0\x05\x16\x07".to_vec())]
        {
            archive.start_file(name, SimpleFileOptions::default()).expect("a name");
            archive.write_all(&bytes).expect("memory");
        }
    }
    archive.finish().expect("memory").into_inner()
}

fn tar_folder(folder: &Path) -> Vec<u8> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    archive.append_dir_all("my raft", folder).expect("memory");
    archive.into_inner().and_then(GzEncoder::finish).expect("memory")
}

/// Writes all submissions into `all`. `scratch` holds the files that are packed into archives.
fn write_all_submissions(all: &Path, scratch: &Path) {
    write_correct_solution(scratch);
    let place = |name: &str| {
        let folder = all.join(name);
        fs::create_dir_all(&folder).expect("a folder can be made");
        folder
    };
    let write = |path: &Path, bytes: &[u8]| fs::write(path, bytes).expect("a file can be written");
    write_solution_with_windows_line_endings(&place("=1+1"));
    write_modified_solution(
        &place("Ann"),
        "applier.rs",
        "use crate::",
        "const SEVEN: u32 = \"seven\";\nuse crate::",
    );
    let saved = "state.voted_for = Some(args.candidate_id);\n            self.persist(&state);";
    write_modified_solution(
        &place("Bea"),
        "election.rs",
        saved,
        "state.voted_for = Some(args.candidate_id);",
    );
    let make = "let state = State::restore(&persister, peers.len());";
    let log =
        "std::thread::spawn(move || std::fs::write(format!(\"{me}.log\"), \"started\").ok());";
    write_modified_solution(&place("Cyd"), "lib.rs", make, &format!("{log}\n        {make}"));
    let handout = Handout::new(&workspace(), &HandoutScope::blank(Lab::RAFT)).expect("a handout");
    handout.write(&place("Dan")).expect("it is empty");
    write(&place("Dan").join("solution.zip"), &zip_folder(scratch)[..1000]);
    write(&place("Eva_17_assignsubmission_file").join("raft.zip"), &zip_folder(scratch));
    write(&all.join("Fay van der Berg.tar.gz"), &tar_folder(&scratch.join("raft")));
    let sources = place("Gus").join("raft/src");
    copy_folder(&scratch.join("raft/src"), &sources.join("src"));
    ["old.zip", "new.zip"]
        .iter()
        .for_each(|name| write(&place("Ida").join(name), &zip_folder(scratch)));
    write(&all.join("Jon.rar"), b"Rar!\x1a\x07\x01\0");
    write_refused_submissions(&place);
    write_correct_solution(&place("Zoë"));
    let built = place("Zoë/target/debug").join("raft-suite");
    File::create(built).and_then(|file| file.set_len(530 << 20)).expect("a file may have holes");
}

/// Writes the submissions that are refused or oddly packed.
fn write_refused_submissions(place: &impl Fn(&str) -> PathBuf) {
    // Kim does not copy the shared solution, because lines that most of a class has are ignored.
    let manifest = fs::read_to_string(workspace().join("raft/Cargo.toml")).expect("it exists");
    let manifest = manifest.replace("[dependencies]\n", "[dependencies]\nrayon = \"1\"\n");
    fs::write(place("Kim/raft").join("Cargo.toml"), manifest).expect("the test owns it");
    fs::write(place("Kim/raft/src").join("lib.rs"), "use rayon::prelude::*;\n")
        .expect("the test owns it");
    let solution = workspace().join("tests/solutions/classic-raft/src");
    ["new", "old"].iter().for_each(|version| write_correct_solution(&place("Nia").join(version)));
    place("Oda");
    for sources in ["Lea/raft", "Max/Raft/src", "Pia/raft/src"].map(place) {
        copy_folder(&solution, &sources);
        fs::remove_file(sources.join("lib.rs")).expect("the test owns it");
    }
}

/// Runs `lab grade-all` with the scratch build that all these tests share.
fn run_grade_all(rig: &GradingFixture) -> Output {
    // `grade-all` would replace a slot without a build by a copy of the default cache, which has
    // another profile, and then compile every crate again. So build the first submission there.
    write_solution_with_windows_line_endings(&rig.submission_folder());
    rig.grade();
    let cache = rig.root().join("cache");
    fs::create_dir_all(&cache).expect("a folder can be made");
    symlink(GradingFixture::shared_build_cache(), cache.join("slot-1"))
        .expect("a link can be made");
    fs::write(rig.root().join("list.csv"), CLASS_LIST_CSV).expect("a file can be written");
    let mut command = Command::new(test_support::lab_program_path());
    command
        .arg("grade-all")
        .arg(rig.root().join("all"))
        .args(["--jobs", "1", "--allow-missing-sandbox"])
        .arg("--out")
        .arg(rig.reports_folder());
    command
        .arg("--policy")
        .arg(rig.root().join("policy.toml"))
        .arg("--class")
        .arg(rig.root().join("list.csv"));
    command.arg("--cache").arg(cache).env_remove("LAB_HIDDEN_SEEDS").env_remove("CORPUS");
    command.output().expect("lab can be started")
}

/// Reads a CSV file, and indexes its rows by their first column.
fn read_csv_by_first_column(file: &Path) -> BTreeMap<String, BTreeMap<String, String>> {
    let text = fs::read_to_string(file).expect("a table");
    let mut table = csv::Reader::from_reader(text.trim_start_matches('\u{feff}').as_bytes());
    let rows = table.deserialize::<BTreeMap<String, String>>().map(|row| row.expect("a whole row"));
    let rows: Vec<_> = rows.collect();
    let first =
        text.trim_start_matches('\u{feff}').split(',').next().expect("a heading").to_owned();
    // Remove the quote that keeps a spreadsheet from treating the name as a formula.
    let name = |row: &BTreeMap<String, String>| row[&first].trim_start_matches('\'').to_owned();
    rows.into_iter().map(|row| (name(&row), row)).collect()
}

/// No correct solution loses points, every wrong solution loses points or gets a note, and every
/// student who loses points is told why.
#[test]
fn every_student_in_a_class_gets_the_expected_points_and_explanation() {
    let rig = GradingFixture::empty().with_policy(POLICY);
    let all = rig.root().join("all");
    fs::create_dir(&all).expect("a folder can be made");
    write_all_submissions(&all, &rig.root().join("packed"));
    let output = run_grade_all(&rig);
    assert_eq!(output.status.code(), Some(0), "{}", stdout_and_stderr(&output));
    let summary = read_csv_by_first_column(&rig.reports_folder().join("summary.csv"));
    assert_eq!(summary.len(), EXPECTED_GRADES.len(), "{}", stdout_and_stderr(&output));
    let index =
        fs::read_to_string(rig.reports_folder().join("index.html")).expect("the page for staff");
    let (_, to_look_at) =
        index.split_once("<h2>Submissions to review</h2>").expect("there is something");
    for (name, points, reason) in EXPECTED_GRADES {
        let row = &summary[name];
        let points = Some(points).filter(|_| !WITHOUT_SCORE.contains(&name));
        assert_eq!(row["points"].parse().ok(), points, "{name}: {row:#?}");
        let printed = row["reason"].clone() + &row["look_at"];
        assert!(printed.contains(reason), "{name}: {row:#?}");
        assert_eq!(printed.is_empty(), reason.is_empty(), "{name}: {row:#?}");
        assert!(
            reason.is_empty() || to_look_at.contains(&format!("<li>{name}<ul>")),
            "{name}: {to_look_at}"
        );
        check_student_page(&rig, name, points);
    }
    assert!(
        to_look_at.contains(" of the lines that the student wrote are also in Zoë"),
        "the report must name the student who submitted the same code"
    );
    let grades = read_csv_by_first_column(&rig.reports_folder().join("grades.csv"));
    assert_eq!(
        grades["Gus"]["points"].parse(),
        Ok(18.0),
        "one late day must cost 2 points: {grades:#?}"
    );
    let import = read_csv_by_first_column(&rig.reports_folder().join("grades-for-import.csv"));
    // Dan's blank sources lie beside an archive that may contain his solution.
    assert!(import.contains_key("Ann") && !import.contains_key("Dan"), "{import:#?}");
    assert!(index.contains("<li>Dan (solution.zip: ignored, because it cannot be"), "{index}");
    let mut check = Command::new(test_support::lab_program_path());
    let checked =
        check.args(["grade", "--check-policy"]).arg(rig.root().join("policy.toml")).output();
    let checked = stdout_and_stderr(&checked.expect("lab can be started"));
    assert!(
        checked.contains("Lab 2: 30 submissions take "),
        "the policy check must estimate the grading time of a class: {checked}"
    );
    assert!(
        index.contains("Hal") && stdout_and_stderr(&output).contains("Hal"),
        "the reports must name the student who submitted nothing"
    );
}

/// Checks a student's page. It must show the points, reveal nothing of the hidden test, and have
/// notes only where they are expected.
fn check_student_page(rig: &GradingFixture, name: &str, points: Option<f64>) {
    let folder = rig.reports_folder().join("graded").join(name).join("for-students");
    let page = fs::read_to_string(folder.join("grade.html")).expect("a page");
    let points = if name == "Gus" { Some(18.0) } else { points };
    let heading = points
        .map_or("Not graded".to_owned(), |points| format!("{points} <small>of 20 points</small>"));
    assert!(page.contains(&format!("<h1>{heading}</h1>")), "{name}: {page}");
    // Only Kim has edited a provided file, the manifest.
    assert_eq!(page.contains("edited"), name == "Kim", "{name}: {page}");
    let assert_shows =
        |word: &str| assert!(page.contains(word), "{name}: `{word}` is missing in {page}");
    match name {
        "Ann" => assert_shows("mismatched types"),
        "Bea" => assert_shows("an extra test fails, which costs no points"),
        "Cyd" => assert_shows("start threads"),
        "Dan" => assert_shows("not shown"),
        "Fay van der Berg" => assert_shows("my raft/src was used as raft/src"),
        "Gus" => assert_shows("raft/src/src was used as raft/src"),
        "Ida" | "Nia" => assert_shows("hand in only one of them"),
        "Jon" | "Kim" | "Lea" | "Max" | "Oda" | "Pia" => {
            assert_shows("Your submission could not be graded");
        }
        _ => assert!(!page.contains("<h2>Notes</h2>"), "{name}: {page}"),
    }
}
