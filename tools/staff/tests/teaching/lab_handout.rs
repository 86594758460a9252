//! `lab handout` refuses what it cannot do, and writes nothing then.

use std::fs;

use test_support::{contains, expect, refused};

#[test]
fn bad_questions_are_refused_before_anything_is_written() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let dir = folder.path().join("out");
    let out = dir.to_str().expect("the path is UTF-8");
    for (options, complaint) in [
        ("--lab=3 --style=blank --kvraft=course", "no service below Lab 3"),
        ("--lab=4a --kvraft=course", "--kvraft=course goes with the style blank"),
        ("--lab=2 --part=3A", "Lab 2 has no part 3A: its parts are 2A, 2B, 2C, 2D"),
        ("--lab=1 --part=2A", "Lab 1 has no part 2A: its parts are 1"),
        ("--lab=5", "invalid value '5'"),
        ("--part=2A", "--lab"),
    ] {
        let arguments: Vec<&str> = ["handout", out].into_iter().chain(options.split(' ')).collect();
        contains(&refused(2, &arguments), &[complaint]);
    }
    contains(&refused(2, &["handout", "--lab=2"]), &["<DIR>"]);
    assert!(!dir.exists());
    fs::write(&dir, "").expect("a file can be written");
    contains(&refused(2, &["handout", "--lab=2", out]), &["is no folder"]);
}

#[test]
fn what_is_there_is_never_overwritten() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let out = folder.path().to_str().expect("the path is UTF-8");
    let printed = expect(0, &["handout", "--lab", "2", "--part", "2b", out]);
    // Students repeat this command, so it must do nothing but test.
    assert!(printed.ends_with(&format!("then: make -C {out} test-2B\n")), "{printed}");
    let page = || fs::read(folder.path().join("HANDOUT.md")).expect("it is there");
    let before = page();
    contains(&refused(2, &["handout", "--lab", "1", out]), &["exists and is not empty"]);
    assert_eq!(page(), before);
}
