//! Tests of `kvctl restore`. The manual's procedures with it are in `procedures.rs`.

use std::{fs, path::Path};

use crate::{
    harness::{
        Group, Server, copy_directory, kvctl_error, kvctl_output, random_loopback_host,
        read_all_files, wait_for_advice,
    },
    identity::assert_server_refuses_directory,
};

fn text(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}

fn run(group: &Group, command: &[&str]) -> String {
    kvctl_output(&[&["--servers", &group.addresses(), "--timeout", "60"], command].concat())
}

/// Stops the group, and starts it on copies of `folder/0`, `folder/1` and `folder/2`.
fn start_on_copies(group: &mut Group, folder: &Path) {
    group.servers.clear();
    (0..3).for_each(|id| copy_directory(&folder.join(id.to_string()), group.folder(id)));
    group.restart_all();
}

#[test]
fn a_restore_takes_the_latest_log_and_says_whether_it_is_complete() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    group.servers[0].kill();
    run(&group, &["put", "k", "v"]);
    group.servers.clear();
    let [behind, ahead] = [0, 1].map(|id| group.folder(id).to_owned());
    let (out, before) = (tempfile::tempdir().expect("a folder"), read_all_files(&ahead));
    let restore = |name: &str, inputs: [&Path; 2]| {
        kvctl_output(&[&["restore", text(&out.path().join(name))], &inputs.map(text)[..]].concat())
    };
    let report = restore("one server", [&ahead, &ahead]);
    assert!(report.contains("may lack acknowledged writes"), "{report}");
    let report = restore("majority", [&behind, &ahead]);
    test_support::assert_contains_all(&report, &[text(&ahead), "has every write"]);
    assert!(read_all_files(&ahead) == before, "an input has changed");
    start_on_copies(&mut group, &out.path().join("majority"));
    assert_eq!(run(&group, &["get", "k"]), "v");
}

#[test]
fn a_restore_refuses_unsuitable_directories_and_writes_nothing() {
    let [mut group, mut other] =
        [(); 2].map(|()| Group::start("kvserver", &random_loopback_host(), 7000, &[]));
    group.servers[0].terminate();
    other.servers[0].terminate();
    let folder = tempfile::tempdir().expect("a folder");
    let (out, stopped) = (folder.path().join("out"), group.folder(0));
    for (arguments, cause) in [
        ([&*out, stopped, other.folder(0)], "belong to different groups"),
        ([&*out, stopped, group.folder(1)], "another process uses this folder"),
        ([&*out, stopped, &*folder.path().join("typo")], "cannot read the directory"),
        ([&*out, folder.path(), folder.path()], "none of the directories has any data"),
        ([other.folder(0), stopped, stopped], "is not an empty folder"),
    ] {
        let error = kvctl_error(&[&["restore"], &arguments.map(text)[..]].concat());
        assert!(error.contains(cause) && !out.exists(), "{error}");
    }
}

#[test]
fn copies_wait_for_a_restore_and_every_use_of_its_result_is_another_group() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let folder = tempfile::tempdir().expect("a folder");
    let [backup, out, abandoned] = ["backup", "out", "abandoned"].map(|it| folder.path().join(it));
    run(&group, &["put", "k", "backup"]);
    group.servers.iter_mut().for_each(Server::terminate);
    (0..3).for_each(|id| copy_directory(group.folder(id), &backup.join(id.to_string())));
    start_on_copies(&mut group, &backup);
    wait_for_advice(&["--servers", &group.addresses()], "kvctl restore");
    group.servers.clear();
    let report =
        kvctl_output(&["restore", text(&out), text(group.folder(0)), text(group.folder(1))]);
    assert!(report.contains("has every write"), "the attempt to start has lost nothing: {report}");

    for _ in 0..2 {
        copy_directory(group.folder(0), &abandoned);
        start_on_copies(&mut group, &out);
        assert_eq!(run(&group, &["get", "k"]), "backup");
        run(&group, &["put", "k", "later"]);
        group.wait_until_healthy();
        assert_server_refuses_directory(&group.addresses(), &abandoned, "has been restored");
        group.servers[0].terminate();
    }
    // The unused result and an empty directory both recover.
    let damages: [&dyn Fn(&Path); 2] =
        [&|folder| copy_directory(&out.join("0"), folder), &|folder| {
            fs::remove_dir_all(folder).expect("it exists");
        }];
    for damage in damages {
        damage(group.folder(0));
        group.restart(0);
        group.servers[0].wait_for_log("has all its data again");
        assert_eq!(run(&group, &["get", "k"]), "later");
        group.servers[0].terminate();
    }
}
