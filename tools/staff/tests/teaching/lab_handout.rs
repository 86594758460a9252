//! `lab handout` rejects invalid options without writing anything, and creates a git repository.

use std::{fs, process::Command};

use test_support::{
    assert_contains_all, build_programs_once, output_to_string, run_lab_expecting_code,
    run_lab_expecting_refusal,
};

use super::update_handout::shell;

#[test]
fn invalid_options_are_refused_before_anything_is_written() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let dir = folder.path().join("out");
    let out = dir.to_str().expect("the path is UTF-8");
    for (options, complaint) in [
        ("--lab=3 --style=blank --kvraft=course", "works only for a blank handout of Lab 4A or 4B"),
        ("--lab=4a --kvraft=course", "works only for a blank handout of Lab 4A or 4B"),
        ("--lab=kvsrv1 --style=guided", "Lab 2 of Spring 2026 has no guided handout"),
        ("--lab=kvsrv1 --part=lock1", "covers the whole lab, so it cannot start at part lock1"),
        ("--lab=2 --part=3A", "Lab 2 has no part 3A: its parts are 2A, 2B, 2C, 2D"),
        ("--lab=1 --part=2A", "Lab 1 has no part 2A: its parts are 1"),
        ("--lab=2026 --style=guided", "every lab of a whole course is blank"),
        ("--lab=2 --style=guided --guidance=none", "only the blank style can omit the guidance"),
        ("--lab=2022 --guidance=2,5", "some of 1,2,2A,2B,2C,2D,3,4A,4B, but not `5`"),
        ("--lab=2 --guidance=3", "some of 2,2A,2B,2C,2D, but not `3`"),
        ("--update", "is not a handout"),
        ("--update --lab=2", "cannot be used with"),
        ("--lab=5", "invalid value '5'"),
        ("--part=2A", "--lab"),
    ] {
        let arguments: Vec<&str> = ["handout", out].into_iter().chain(options.split(' ')).collect();
        assert_contains_all(&run_lab_expecting_refusal(2, &arguments), &[complaint]);
    }
    assert_contains_all(&run_lab_expecting_refusal(2, &["handout", "--lab=2"]), &["<DIR>"]);
    assert!(!dir.exists());
    fs::write(&dir, "").expect("a file can be written");
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["handout", "--lab=2", out]),
        &["is not a folder"],
    );
}

#[test]
fn existing_files_are_never_overwritten() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let out = folder.path().to_str().expect("the path is UTF-8");
    let printed = run_lab_expecting_code(0, &["handout", "--lab", "2", "--part", "2b", out]);
    assert!(printed.ends_with(&format!("then run: make -C {out} next\n")), "{printed}");
    let page = || fs::read(folder.path().join("HANDOUT.md")).expect("it is there");
    let before = page();
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["handout", "--lab", "1", out]),
        &["exists and is not empty"],
    );
    assert_eq!(page(), before);
}

#[test]
fn a_new_handout_is_a_git_repository_unless_it_belongs_to_one() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    shell(folder.path(), "git init -q outer; echo /ignored > outer/.gitignore");
    let path = std::env::var("PATH").expect("it is set");
    for (out, path, note) in [
        ("new", &*path, None),
        ("outer/ignored/new", &path, None),
        ("outer/new", &path, Some("inside a git repository")),
        ("without git", "/nonexistent", Some("`git init` did not work")),
    ] {
        let mut lab = Command::new(build_programs_once().join("lab-handout"));
        lab.args(["handout", "--lab=kvsrv1", out]).current_dir(&folder).env("PATH", path);
        let output = lab.env("GIT_CEILING_DIRECTORIES", std::env::temp_dir()).output();
        let output = output.expect("lab can be started");
        assert!(output.status.success(), "{out}: {output:?}");
        assert_contains_all(&output_to_string(&output.stdout), note.as_slice());
        assert_eq!(folder.path().join(out).join(".git").is_dir(), note.is_none(), "{out}");
    }
}
