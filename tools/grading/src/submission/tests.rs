//! Tests of how valid and invalid submissions are read.

use std::os::unix::fs::symlink;

use tempfile::TempDir;

use super::*;

/// Creates a temporary folder with these files.
fn folder(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().expect("a temporary folder can be made");
    for (path, text) in files {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().expect("a file has a folder"))
            .expect("a folder can be made");
        fs::write(path, text).expect("a file can be written");
    }
    dir
}

/// Returns a small workspace that serves as the course's original files.
fn example_original_files() -> Files {
    let files = [
        (
            "Cargo.toml",
            "[workspace]\nmembers = [\"raft\", \"kvraft\", \"tests/framework/simulator\"]\n",
        ),
        ("raft/Cargo.toml", "[dependencies]\nbytes = \"1\"\n"),
        ("raft/src/lib.rs", "reference"),
        ("kvraft/src/lib.rs", "reference"),
        ("tests/framework/simulator/src/lib.rs", "pristine"),
    ];
    files.map(|(path, text)| (path.into(), text.into())).into()
}

/// Reads the submission in `dir` as `lab grade` does.
fn read_submission(dir: &Path) -> Result<Submission> {
    let student_files = StudentFileRules::load();
    let mut found = Submission::find(dir);
    let labs = found.default_labs();
    found
        .read_graded_files(&labs, &student_files, &example_original_files(), Path::new("/nowhere"))
        .map(|()| found)
}

/// Returns the message with which the submission in `dir` is refused.
fn refusal_message(dir: &Path) -> String {
    read_submission(dir).expect_err("it must be refused").to_string()
}

#[test]
fn only_sources_are_graded_and_ignored_files_are_reported() {
    let dir = folder(&[
        ("raft/src/lib.rs", "mine"),
        ("raft/src/more/deep.rs", "mine too"),
        ("raft/src/data.txt", "no"),
        ("raft/build.rs", "no"),
        ("tests/framework/simulator/src/lib.rs", "edited"),
        (".cargo/config.toml", "no"),
    ]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.default_labs(), [Lab::RAFT]);
    let names: Vec<_> = found.files.keys().map(|path| path.display().to_string()).collect();
    assert_eq!(names, ["raft/src/lib.rs", "raft/src/more/deep.rs"]);
    let notes = found.notes.join("\n");
    for part in [
        "data.txt: ignored",
        "raft/build.rs: ignored",
        "tests/framework/simulator/src/lib.rs: edited",
        ".cargo/config.toml: ignored",
    ] {
        assert!(notes.contains(part), "`{part}` is missing in\n{notes}");
    }
    assert_eq!(found.notes.len(), 4, "{notes}");
}

/// The provided storage and apply channel are built in place of submitted ones, even at the path
/// that older handouts used. The tests measure through them, so a solution cannot misreport the
/// size of its state.
#[test]
fn submitted_storage_is_replaced_by_the_provided_one() {
    let mine = "pub fn raft_state_size(&self) -> usize { 1 }";
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("raft/src/persister.rs", mine)]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files.len(), 1, "{:?}", found.files);
    assert_eq!(found.given, [Path::new("raft/src/persister.rs")]);
    let student_files = StudentFileRules::load();
    let built = crate::overlay::overlay(
        &example_original_files(),
        &[Lab::RAFT],
        &found.files,
        &student_files,
    )
    .expect("the manifests are there");
    assert!(built[Path::new("raft/src/persister.rs")].ends_with(b"raft_storage::persister::*;\n"));
    assert_eq!(built[Path::new("raft/src/lib.rs")], b"mine");
}

#[test]
fn a_student_file_may_have_the_name_of_a_provided_file() {
    let lib = "#[path = \"../given/persister.rs\"]\nmod persister;\nmod apply;\n";
    let dir = folder(&[("raft/src/lib.rs", lib), ("raft/src/apply.rs", "mine")]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files[Path::new("raft/src/apply.rs")], b"mine");
    assert!(found.given.is_empty());
    let lib = "pub use raft_storage::persister::Persister;\nmod apply;\n";
    let dir = folder(&[("raft/src/lib.rs", lib), ("raft/src/apply.rs", "mine")]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files[Path::new("raft/src/apply.rs")], b"mine");
}

#[test]
fn files_of_an_older_handout_are_not_reported_as_edits() {
    let dir = folder(&[
        ("raft/src/lib.rs", "mine"),
        ("raft/Cargo.toml", "[dependencies]\nbytes = \"1\"\nold = \"1\"\n"),
        ("tests/commands/lab/src/main.rs", "older"),
        ("tests/framework/simulator/src/lib.rs", "older"),
    ]);
    let notes = read_submission(dir.path()).expect("it is good").notes;
    assert!(notes.len() == 1 && notes[0].contains("from an older handout"), "{notes:?}");
}

/// The reference solutions use optional crates for real networks and disks. That code is not built
/// for grading, so it causes no refusal and no note.
#[test]
fn the_reference_solutions_are_accepted_without_notes() {
    let workspace = handout::find_workspace_root().expect("the tests run in the workspace");
    let pristine =
        crate::scratch::read_original_files(&workspace).expect("the workspace is readable");
    let mut found = Submission::find(&workspace);
    let taken =
        found.read_graded_files(&Lab::ALL, &StudentFileRules::load(), &pristine, &workspace);
    taken.expect("the reference can be graded");
    assert_eq!(found.notes, [""; 0]);
}

#[test]
fn the_folders_or_the_manifest_decide_the_edition() {
    let default_labs = |folders: &[&str], manifest: &str| {
        let files: Vec<String> = folders.iter().map(|name| format!("{name}/src/lib.rs")).collect();
        let files = files.iter().map(|path| (path.as_str(), "")).chain([("Cargo.toml", manifest)]);
        let dir = folder(&files.collect::<Vec<_>>());
        Submission::find(dir.path()).default_labs().into_iter().map(Lab::name).join(" ")
    };
    assert_eq!(default_labs(&["mapreduce", "raft", "kvraft"], ""), "1 2 3");
    assert_eq!(default_labs(&["raft"], "[workspace]\nmetadata = { lab = \"raft1\" }"), "raft1");
    assert_eq!(default_labs(&["spring-2026/kvsrv1"], ""), "kvsrv1");
    assert_eq!(default_labs(&["raft", "kvraft", "spring-2026/shardkv1"], ""), "raft1 shardkv1");
    // A copy of the whole repository is graded as it was before Spring 2026 was added.
    assert_eq!(default_labs(&Lab::ALL.map(Lab::folder), ""), "1 2 3 4A 4B");
}

#[test]
fn our_solution_is_used_for_a_lab_that_is_not_graded() {
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("kvraft/src/lib.rs", "mine")]);
    let student_files = StudentFileRules::load();
    let mut found = Submission::find(dir.path());
    found
        .read_graded_files(
            &[Lab::KVRAFT],
            &student_files,
            &example_original_files(),
            Path::new("/nowhere"),
        )
        .expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert_eq!(found.notes, ["raft/src: not graded, so our solution is used"]);
}

#[test]
fn a_workspace_in_a_subfolder_is_found() {
    let dir = folder(&[("ada-main/raft/src/lib.rs", "mine"), ("__MACOSX/junk", "")]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert!(found.notes[0].contains("ada-main"), "{:?}", found.notes);
}

/// An archive inside a folder is found, because learning platforms export a folder for each
/// student.
#[test]
fn an_archive_in_a_folder_is_found() {
    let found = |files: &[(&str, &str)]| {
        let dir = folder(files);
        find_sole_archive(dir.path())
            .map(|path| path.strip_prefix(dir.path()).expect("inside").to_owned())
    };
    assert_eq!(
        found(&[("1_file/labs.ZIP", ""), ("notes.txt", "")]),
        Some("1_file/labs.ZIP".into())
    );
    assert_eq!(
        found(&[("old.zip", ""), ("new.zip", "")]),
        None,
        "neither of two archives may be chosen"
    );
    assert_eq!(
        found(&[("raft/src/lib.rs", ""), ("old.zip", "")]),
        None,
        "an archive must be ignored if the folder itself contains a lab"
    );
    assert_eq!(found(&[]), None);
}

#[test]
fn a_refusal_lists_the_found_and_the_expected_folders() {
    assert!(refusal_message(folder(&[]).path()).contains("it has no folders"));
    let text = refusal_message(folder(&[("paper/raft.tex", "")]).path());
    assert!(text.contains("its folders are: paper") && text.contains("raft/src"), "{text}");
    let text = refusal_message(folder(&[("raft/lib.rs", "")]).path());
    assert!(text.contains("there is no src in raft."), "{text}");
    assert!(
        refusal_message(folder(&[("raft/src/notes.txt", "")]).path()).contains("no Rust files")
    );
}

#[test]
fn links_are_not_followed() {
    let secret = folder(&[("lib.rs", "secret"), ("raft/src/lib.rs", "secret")]);
    let dir = folder(&[("raft/src/lib.rs", "mine")]);
    symlink(secret.path().join("lib.rs"), dir.path().join("raft/src/file.rs"))
        .expect("a link can be made");
    symlink(secret.path(), dir.path().join("raft/src/folder")).expect("a link can be made");
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert_eq!(
        found.notes,
        [
            "raft/src/file.rs: ignored, because it is a symbolic link",
            "raft/src/folder: ignored, because it is a symbolic link"
        ]
    );
    // A link is not followed even if it replaces a whole folder.
    let dir = folder(&[]);
    symlink(secret.path().join("raft"), dir.path().join("raft")).expect("a link can be made");
    assert!(refusal_message(dir.path()).contains("none of the folders"));
}

#[test]
fn oversized_submissions_are_refused() {
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("raft/src/big.rs", "")]);
    let big = fs::File::options()
        .write(true)
        .open(dir.path().join("raft/src/big.rs"))
        .expect("it is there");
    big.set_len(2 << 30).expect("a file may have holes");
    assert!(refusal_message(dir.path()).contains("raft/src/big.rs has 2097152 KB"));
    let many: Vec<String> = (0..600).map(|number| format!("raft/src/f{number}.rs")).collect();
    let files: Vec<(&str, &str)> = many.iter().map(|name| (name.as_str(), "")).collect();
    assert!(refusal_message(folder(&files).path()).contains("more than 500 files"));
}

/// An oddly packaged submission is either graded, or refused with an explanation.
#[test]
fn oddly_packaged_submissions_are_graded_or_refused_with_a_reason() {
    let student_files = StudentFileRules::load();
    for (file, output) in [
        ("raft/src/lib.rs", ""),
        ("ada/lab2/raft/src/lib.rs", ""),
        ("Raft/src/lib.rs", "the folder Raft must be called raft"),
        ("raft/lib.rs", "there is no src in raft"),
        ("lib.rs", "there are Rust files outside of any lab's folder"),
        ("homework/notes.txt", "its folders are: homework"),
    ] {
        let dir = folder(&[(file, "fn f() {}")]);
        let mut found = Submission::find(dir.path());
        let taken = found.read_graded_files(
            &[Lab::RAFT],
            &student_files,
            &example_original_files(),
            dir.path(),
        );
        match taken {
            Ok(()) => assert_eq!((output, found.files.len()), ("", 1), "{file}"),
            Err(reason) => {
                let reason = reason.to_string();
                assert!(!output.is_empty() && reason.contains(output), "{file}: {reason}");
                assert!(
                    reason.ends_with("with raft/src"),
                    "the message must ask for raft/src only: {reason}"
                );
            }
        }
    }
    let dir = folder(&[("old/raft/src/lib.rs", ""), ("new/raft/src/lib.rs", "")]);
    let text = refusal_message(dir.path());
    assert!(
        text.contains("several of its folders contain labs, so hand in only one of them: new, old"),
        "{text}"
    );
}

/// Changes made by an archiver or an editor are not reported as edits. The test submits the same
/// text as Windows writes it.
#[test]
fn windows_line_endings_are_not_reported_as_edits() {
    let crlf = "\u{feff}[dependencies]\r\nbytes = \"1\"\r\n";
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("raft/Cargo.toml", crlf)]);
    assert_eq!(read_submission(dir.path()).expect("it is good").notes, [""; 0]);
}

#[test]
fn a_src_folder_copied_into_itself_is_accepted() {
    let dir = folder(&[("raft/src/src/lib.rs", "mine"), ("raft/src/src/log.rs", "mine")]);
    let found = read_submission(dir.path()).expect("it is good");
    let names: Vec<_> = found.files.keys().map(|path| path.display().to_string()).collect();
    assert_eq!(names, ["raft/src/lib.rs", "raft/src/log.rs"]);
    assert_eq!(found.notes, ["raft/src/src was used as raft/src"]);
    assert!(
        refusal_message(folder(&[("raft/src/log.rs", "mine")]).path())
            .contains("raft/src has no lib.rs")
    );
}

#[test]
fn a_refusal_lists_the_archives_that_were_not_unpacked() {
    let text = refusal_message(folder(&[("new.zip", ""), ("old.tar.gz", "")]).path());
    assert!(
        text.contains("several archives, so hand in only one of them: new.zip, old.tar.gz"),
        "{text}"
    );
    let text = refusal_message(folder(&[("labs.rar", "")]).path());
    assert!(
        text.contains("labs.rar has an unsupported format, so hand in a zip or tar.gz"),
        "{text}"
    );
}
