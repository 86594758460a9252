//! Tests `lab hand-in --only-archive` in a handout, and the course's rules that a handout contains.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::Path,
    process::{Command, Output},
};

use tempfile::TempDir;
use test_support::{assert_contains_all, output_to_string};
use xtask::results_lock::ResultsLock;

/// A policy that gives points by part. One run in three has a hidden seed, and one test is the
/// staff's own.
const POLICY: &str = "labs = [\"2\"]\n[seeds]\nhidden_file = \"seeds.txt\"\n[defaults]\nruns = 2\nrule = \"2 of 3\"\n\
    [crates]\nstrsim = \"0.11\"\n\
    [late]\npercent = 10\n[part.2A]\npoints = 20\n[test.TestMine2B]\npoints = 5\n[test.TestBackup2B]\nvisibility = \"hidden\"\n";
/// The hidden seed, which students must not see.
const HIDDEN_SEED: &str = "471147114711";

/// Creates a handout of Lab 2 with `POLICY`.
fn create_lab_2_handout() -> TempDir {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let policy = folder.path().join("policy.toml");
    fs::write(&policy, POLICY).expect("a file can be written");
    fs::write(folder.path().join("seeds.txt"), HIDDEN_SEED).expect("a file can be written");
    let output = run_lab(folder.path(), &["handout", "--lab=2", "--policy=policy.toml", "lab"]);
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    folder
}

pub(super) fn run_lab(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(test_support::lab_program_path());
    command.args(arguments).current_dir(folder).env_remove("LAB_HIDDEN_SEEDS");
    command.output().expect("lab can be started")
}

fn hand_in(handout: &TempDir) -> Output {
    run_lab(&handout.path().join("lab"), &["hand-in", "--only-archive"])
}

/// The archive contains only the graded files, and the student is told about the others, here a
/// text file and an edited test. The student's own tests get no remark.
#[test]
fn the_archive_has_only_graded_files() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    fs::write(here.join("raft/src/notes.txt"), "to do").expect("a file can be written");
    for suite in ["raft-suite", "my-tests"] {
        let test = here.join(format!("tests/suites/{suite}/src/lib.rs"));
        fs::write(&test, fs::read_to_string(&test).expect("a file") + "// easier\n")
            .expect("the test owns it");
    }
    let output = hand_in(&handout);
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}{}", output_to_string(&output.stderr));
    for words in [
        "hand-in/lab-2.zip: hand in this file",
        "raft/src/notes.txt: ignored, because only Rust files are graded",
        "tests/suites/raft-suite/src/lib.rs: edited, but the original is used",
        "everything outside raft/src: the course uses its own copies",
    ] {
        assert!(printed.contains(words), "`{words}` is missing in\n{printed}");
    }
    assert_eq!(printed.matches("edited").count(), 1, "nothing else was:\n{printed}");
    let archive = File::open(here.join("hand-in/lab-2.zip")).expect("it was made");
    let archive = zip::ZipArchive::new(archive).expect("an archive");
    let names: BTreeSet<String> =
        archive.file_names().map(|name| name.expect("a name").into_owned()).collect();
    assert!(names.contains("raft/src/lib.rs") && names.len() > 5, "{names:?}");
    let counts = |name: &String| {
        name.starts_with("raft/src/") && name.ends_with(".rs") && !name.contains("persister")
    };
    assert!(names.iter().all(counts), "{names:?}");
}

/// In the full workspace, a note warns that the archive contains our solution. In a handout there
/// is no such note.
#[test]
fn handing_in_the_reference_gives_a_warning() {
    let out = tempfile::tempdir().expect("a folder can be made");
    let out = out.path().display().to_string();
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let output = run_lab(here, &["hand-in", "--only-archive", "--lab=4a", "--out", &out]);
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    let warning = "this folder came with our solutions";
    assert!(
        output_to_string(&output.stderr).contains(warning),
        "{}",
        output_to_string(&output.stderr)
    );
    assert!(!output_to_string(&hand_in(&create_lab_2_handout()).stderr).contains(warning));
}

/// A student learns before the deadline that an extra crate, another version of a crate or a missing
/// lab would cost all points. A crate that the policy allows does not.
#[test]
fn hand_in_rejects_submissions_that_the_grader_would_refuse() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    let manifest = here.join("raft/Cargo.toml");
    let asked = fs::read_to_string(&manifest)
        .expect("a file")
        .replace("[dependencies]\n", "[dependencies]\nrayon = \"1\"\nstrsim = \"0.11\"\n")
        .replace("rand.workspace = true", "rand = \"0.8\"");
    fs::write(&manifest, asked).expect("the test owns it");
    let library = here.join("raft/src/lib.rs");
    let text_of = fs::read_to_string(&library).expect("a file");
    fs::write(&library, text_of + "use rayon::join; use rand::Rng; use strsim::jaro;\n")
        .expect("the test owns it");
    let output = hand_in(&handout);
    assert_eq!(output.status.code(), Some(1), "{}", output_to_string(&output.stdout));
    let printed = output_to_string(&output.stderr);
    assert_eq!(printed.matches("warning: ").count(), 2, "{printed}");
    for words in ["uses the crate rayon", "asks for rand 0.8, but grading uses rand 0.10"] {
        assert!(printed.contains(words), "`{words}` is missing in\n{printed}");
    }
    let advice = output_to_string(&output.stdout);
    assert!(advice.contains("lab-2.zip: this file may not compile in grading"), "{advice}");
    fs::remove_dir_all(here.join("raft")).expect("the test owns it");
    let output = hand_in(&handout);
    assert_eq!(output.status.code(), Some(2), "{}", output_to_string(&output.stdout));
    assert!(
        output_to_string(&output.stderr).contains("Lab 2 is not in this workspace"),
        "{}",
        output_to_string(&output.stderr)
    );
}

/// The handout's page and policy give the rules without any secret, and `lab grade` accepts that
/// policy.
#[test]
fn a_handout_contains_only_the_public_grading_rules() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    let read = |name: &str| fs::read_to_string(here.join(name)).expect("it was handed out");
    let (page, policy) = (read("docs/src/hand-in.md"), read("policy.toml"));
    for words in [
        "| 2A | 20 | 3 with 3 runs, 2 of which must pass |",
        "strsim = { version = \"0.11\"",
        "costs 10 % of the points",
        "6 more points are for tests",
    ] {
        assert!(page.contains(words), "`{words}` is missing in\n{page}");
    }
    for text in [&page, &policy] {
        assert!(
            !text.contains(HIDDEN_SEED)
                && !text.contains("TestMine2B")
                && !text.contains("seeds.txt"),
            "{text}"
        );
    }
    let output = run_lab(&here, &["grade", "--check-policy=policy.toml"]);
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    let overview = output_to_string(&output.stdout);
    let row = |part: &str| {
        overview
            .lines()
            .find(|line| line.starts_with(part))
            .map(|line| line.split_whitespace().collect::<Vec<_>>())
    };
    assert_eq!(row("2A"), Some(vec!["2A", "20", "3", "9", "0", "0"]), "{overview}");
}

/// These are the lines with which `make test-2A` starts.
#[test]
fn a_test_run_warns_of_changes_that_grading_ignores() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    let raft = staff::handout::Lab::RAFT.course_table_entry();
    let warnings = || xtask::grading_warnings::find(&here, &[raft]);
    let edit = |file: &str, old: &str, new: &str| {
        let text = fs::read_to_string(here.join(file)).expect("it was handed out");
        assert!(text.contains(old), "{file} lacks `{old}`");
        fs::write(here.join(file), text.replace(old, new)).expect("the test owns it");
    };
    edit("raft/Cargo.toml", "futures.workspace = true", "futures = '0.3'\nstrsim = '0.11.1'");
    edit("raft/Cargo.toml", "[dependencies]", "[dev-dependencies]\nmaud = '0.27'\n[dependencies]");
    edit("labrpc/src/lib.rs", "\n", "\r\n");
    assert_eq!(warnings(), [""; 0]);

    edit("raft/Cargo.toml", "rand.workspace = true", "rand = '0.8'\nrayon = '1'");
    edit("labrpc/src/lib.rs", "\nmod ", "\npub mod ");
    fs::write(here.join("raft/src/fast.rs"), "\nunsafe fn f() {}").expect("a file can be written");
    let expected = [
        "raft/Cargo.toml asks for rand 0.8, but grading uses rand 0.10",
        "raft/Cargo.toml adds the crate rayon, but grading will refuse code that uses it",
        "raft/src/fast.rs:2 uses or allows `unsafe`, which grading forbids outside unit tests",
        "labrpc/src/lib.rs has been changed, but grading uses the provided code\n\
         fix: save your version and restore ours with `mkdir before-restore && \
         tar -cf before-restore/mine.tar labrpc/src/lib.rs && \
         tar -xzmof tools/grading/given.tar.gz labrpc/src/lib.rs`, \
         and make your own code work with it",
    ];
    assert_eq!(warnings(), expected.map(|text| format!("warning: {text}")));

    // `--only-archive` repeats the warnings about source files.
    edit("raft/Cargo.toml", "rand = '0.8'\nrayon = '1'", "rand.workspace = true");
    edit("tests/suites/raft-suite/src/interface.rs", "fn kill(", "fn stop(");
    let output = hand_in(&handout);
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    let edited = "raft-suite/src/interface.rs and labrpc/src/lib.rs have been changed";
    assert_contains_all(&printed, &["this file may not compile", expected[2], edited]);
}

/// `make hand-in` asks in this way what a policy names.
#[test]
fn the_labs_of_a_policy_are_found_however_they_are_written() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    for (policy, expected) in [
        ("labs = [\n  \"3A\", # not \"3C\"\n  '3B',\n]\n", "3A\n3B\n"),
        ("\u{feff}\"labs\" = ['2']\r\n", "2\n"),
        (include_str!("../../../../docs/examples/spring-2026-policy.toml"), ""),
    ] {
        fs::write(folder.path().join("p.toml"), policy).expect("a file can be written");
        let output =
            run_lab(folder.path(), &["hand-in", "--print-labs-of-policy", "--policy=p.toml"]);
        assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
        assert_eq!(output_to_string(&output.stdout), expected);
        let without_build = xtask::earlier_results::labs_in_policy(&folder.path().join("p.toml"));
        assert_eq!(without_build, expected.lines().collect::<Vec<_>>());
    }
}

/// Returns the names of the files below `folder`.
fn files_below(folder: &Path) -> Vec<String> {
    let files = xtask::files::list_files_to_copy(folder, Path::new(""), &|_| false);
    files.expect("it can be listed").keys().map(|path| path.display().to_string()).collect()
}

#[test]
fn a_refused_submission_leaves_no_earlier_result_but_a_usage_error_does() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    assert_eq!(hand_in(&handout).status.code(), Some(0));
    fs::create_dir(handout.path().join("empty")).expect("a folder can be made");
    let grade = ["grade", "--submission=../empty", "--lab=2", "--out=hand-in/reports"];
    assert_eq!(run_lab(&here, &grade).status.code(), Some(0));
    fs::write(here.join("hand-in/reports/notes.txt"), "mine").expect("a file can be written");
    let all = files_below(&here.join("hand-in"));
    assert_eq!(all.len(), 11, "{all:?}");

    fs::write(here.join("raft/src/huge.rs"), " ".repeat(2 << 20)).expect("a file can be written");
    for arguments in [&["hand-in", "--lab=9"][..], &[&grade[..], &["--lab=9"]].concat()] {
        assert_eq!(run_lab(&here, arguments).status.code(), Some(2));
        assert_eq!(files_below(&here.join("hand-in")), all);
    }
    let output = hand_in(&handout);
    assert_eq!(output.status.code(), Some(1));
    assert_contains_all(&output_to_string(&output.stderr), &["would refuse", "lab-2.zip.outdated"]);
    assert_eq!(files_below(&here.join("hand-in")), ["lab-2.zip.outdated", "reports/notes.txt"]);
}

#[test]
fn a_folder_that_another_command_uses_is_left_alone() {
    let handout = create_lab_2_handout();
    let here = handout.path().join("lab");
    assert_eq!(hand_in(&handout).status.code(), Some(0));
    fs::create_dir(handout.path().join("empty")).expect("a folder can be made");
    let grade = ["grade", "--submission=../empty", "--lab=2", "--out=hand-in/reports"];
    assert_eq!(run_lab(&here, &grade).status.code(), Some(0));
    let all = files_below(&here.join("hand-in"));
    let archive = ["hand-in", "--only-archive"];
    for (folder, arguments) in
        [("hand-in", &archive[..]), ("hand-in/reports", &archive), ("hand-in/reports", &grade)]
    {
        let _lock = ResultsLock::acquire(&here.join(folder)).expect("it is free");
        let output = run_lab(&here, arguments);
        assert_eq!(output.status.code(), Some(2), "{folder}: {arguments:?}");
        assert_contains_all(&output_to_string(&output.stderr), &["another command is writing"]);
        assert_eq!(files_below(&here.join("hand-in")), all);
    }
}

#[test]
fn hand_in_overwrites_no_file_of_the_student() {
    let handout = create_lab_2_handout();
    let out = handout.path().join("lab/hand-in");
    fs::create_dir_all(out.join("reports")).expect("a folder can be made");
    for name in ["lab-2.zip", "lab-2.zip.outdated", "reports/grade.json"] {
        fs::write(out.join(name), "mine").expect("a file can be written");
        let output = hand_in(&handout);
        assert_eq!(output.status.code(), Some(2), "{name}");
        assert_contains_all(&output_to_string(&output.stderr), &[name]);
        assert_eq!(fs::read_to_string(out.join(name)).expect("it stays"), "mine");
        fs::remove_file(out.join(name)).expect("the test owns it");
    }
}

#[test]
fn a_handout_does_not_advise_building_the_staffs_program() {
    let handout = create_lab_2_handout();
    let lab = handout.path().join("lab/target/debug/lab");
    fs::create_dir_all(lab.with_file_name("")).expect("a folder can be made");
    fs::write(lab.with_extension("d"), "").expect("a file can be written");
    test_support::copy_program(test_support::lab_program_path(), &lab);
    let output = Command::new(lab).arg("grade").current_dir(handout.path().join("lab")).output();
    let output = output.expect("lab can be started");
    let printed = output_to_string(&output.stderr);
    assert_eq!(output.status.code(), Some(2));
    assert!(printed.contains("make hand-in") && !printed.contains("lab-staff"), "{printed}");
}
