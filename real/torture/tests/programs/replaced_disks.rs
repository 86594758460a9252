//! A server whose data directory is removed or replaced by an older copy catches up by itself, and
//! no acknowledged write is lost.

use std::{fs, path::Path};

use crate::harness::{
    Group, Server, copy_directory, in_both_labs, kvctl, kvctl_error, kvctl_output,
    random_loopback_host, wait_for_advice,
};

/// A server's data directory is first emptied, and then replaced by a copy that is valid but out of
/// date.
#[test]
fn a_server_with_an_empty_or_outdated_disk_catches_up() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = group.addresses();
    let put = |key: &str| kvctl_output(&["--servers", &addresses, "put", key, "value"]);
    put("first");
    let (follower, backup) =
        ((group.wait_for_leader() + 1) % 3, tempfile::tempdir().expect("a folder"));
    let folder = group.folder(follower).to_owned();
    copy_directory(&folder, backup.path());
    for (is_empty, message) in
        [(true, "has lost its data"), (false, "may be older than what this server had")]
    {
        (0..20).for_each(|key| drop(put(&key.to_string())));
        group.servers[follower].kill();
        fs::remove_dir_all(&folder).expect("it exists");
        if !is_empty {
            copy_directory(backup.path(), &folder);
        }
        group.restart(follower);
        group.servers[follower].wait_for_log(message);
        group.servers[follower].wait_for_log("has all its data again");
    }
    // The recovered server and the third one now form a majority.
    let leader = group.kill_leader();
    assert_ne!(leader, follower);
    assert_eq!(kvctl_output(&["--servers", &addresses, "get", "first"]), "value");
}

/// Two servers store a write. One of them loses its disk and the other stops. The third server
/// lacks the write, and must not be elected.
#[test]
fn a_server_that_has_lost_its_data_does_not_vote() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = group.addresses();
    kvctl_output(&["--servers", &addresses, "put", "key", "before"]);
    let leader = group.wait_for_leader();
    let [wiped, stopped] = [1, 2].map(|k| (leader + k) % 3);
    group.servers[stopped].kill();
    kvctl_output(&["--servers", &addresses, "put", "key", "acknowledged"]);
    group.servers[wiped].kill();
    group.servers[leader].kill();
    fs::remove_dir_all(group.folder(wiped)).expect("it exists");
    group.restart(wiped);
    group.restart(stopped);
    group.servers[wiped].wait_for_log("has lost its data");
    let answer = kvctl(&["--servers", &addresses, "--timeout", "3", "get", "key"]);
    assert!(!answer.status.success(), "{}", String::from_utf8_lossy(&answer.stdout));
    group.restart(leader);
    assert_eq!(kvctl_output(&["--servers", &addresses, "get", "key"]), "acknowledged");
    group.servers[wiped].wait_for_log("has all its data again");
}

/// Two of three servers lose their disks. The group continues from the remaining copy only after
/// the operator has restored it.
#[test]
fn the_remaining_copy_is_used_once_the_operator_restores_the_group() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = group.addresses();
    kvctl_output(&["--servers", &addresses, "put", "key", "value"]);
    let intact = group.wait_for_leader();
    let wiped = [1, 2].map(|k| (intact + k) % 3);
    for server in wiped {
        group.servers[server].kill();
        fs::remove_dir_all(group.folder(server)).expect("it exists");
    }
    wiped.into_iter().for_each(|server| group.restart(server));
    wiped.into_iter().for_each(|server| {
        group.servers[server].wait_for_log("run `kvctl restore OUT DIR…`");
    });
    let status = kvctl(&["--servers", &addresses, "status"]);
    let message = String::from_utf8_lossy(&status.stderr);
    assert!(!status.status.success() && message.contains("kvctl restore"), "{message}");
    assert!(!kvctl(&["--servers", &addresses, "--timeout", "3", "get", "key"]).status.success());
    assert!(group.restore().contains("may lack acknowledged writes"));
    assert_eq!(kvctl_output(&["--servers", &addresses, "get", "key"]), "value");
    group.wait_until_healthy();
}

/// Server 0 loses a write that only it and server 1 have, because `damage` changes its directory.
/// `damage` also gets a copy from before that write, and returns the server's flags. Server 0 must
/// not help to elect server 2, which lacks the write, while server 1 is down. That must also hold
/// after one more restart.
fn assert_server_waits_for_all_peers(damage: impl Fn(&Path, &Path) -> &'static [&'static str]) {
    in_both_labs(&[], |group, target| {
        let run = |arguments: &[&str]| kvctl_output(&[target, arguments].concat());
        let (folder, backup) = (group.folder(0).to_owned(), tempfile::tempdir().expect("a folder"));
        run(&["put", "key", "before"]);
        group.wait_until_healthy();
        group.servers[2].kill();
        group.servers[0].signal("STOP");
        copy_directory(&folder, backup.path());
        group.servers[0].signal("CONT");
        run(&["put", "key", "acknowledged"]);
        group.servers[0].terminate();
        group.servers[1].kill();
        let flags = damage(&folder, backup.path());
        Server::start(group.server_command(0).args(flags)).terminate();
        group.restart(0);
        group.restart(2);
        kvctl_error(&[target, &["--timeout", "3", "get", "key"]].concat());
        group.restart(1);
        assert_eq!(run(&["get", "key"]), "acknowledged");
        group.servers[0].wait_for_log("has all its data again");

        // The directory is trusted again, so a restart waits for no dead peer.
        group.servers[0].kill();
        group.servers[1].kill();
        group.restart(0);
        assert_eq!(run(&["get", "key"]), "acknowledged");
    });
}

#[test]
fn a_server_on_a_copy_waits_for_all_its_peers() {
    assert_server_waits_for_all_peers(|folder, backup| {
        copy_directory(backup, folder);
        &[]
    });
}

#[test]
fn a_server_whose_files_were_overwritten_with_a_copy_waits_for_all_its_peers() {
    assert_server_waits_for_all_peers(|folder, backup| {
        torture::folder::copy(backup, folder).expect("the files can be overwritten");
        &[]
    });
}

/// The present file `origin` stays, so this is as unnoticeable as a snapshot of the volume.
#[test]
fn a_server_that_is_told_that_it_was_restored_waits_for_all_its_peers() {
    assert_server_waits_for_all_peers(|folder, backup| {
        for name in ["log-00000001", "note"] {
            fs::copy(backup.join(name), folder.join(name)).expect("it exists");
        }
        &["--restored"]
    });
}

#[test]
fn a_server_with_a_truncated_log_waits_for_all_its_peers() {
    assert_server_waits_for_all_peers(|folder, _| {
        let log = folder.join("log-00000001");
        let bytes = fs::read(&log).expect("it exists");
        let value = bytes.windows(12).position(|window| window == b"acknowledged");
        fs::write(&log, &bytes[..value.expect("it was saved")]).expect("the write succeeds");
        &[]
    });
}

/// Moves a server's directory to `volume`, or back from there, as a mount that fails or succeeds.
fn swap_volume(group: &Group, id: usize, volume: &Path) {
    let hidden = volume.with_extension("hidden");
    fs::create_dir_all(volume).expect("it can be created");
    for (from, to) in [(group.folder(id), &*hidden), (volume, group.folder(id)), (&hidden, volume)]
    {
        fs::rename(from, to).expect("it exists");
    }
}

/// Server 0 acknowledges a write while its volume is not mounted. Then all servers restart, and the
/// only other one that has the write comes last.
#[test]
fn a_directory_that_has_been_replaced_is_not_trusted_when_it_comes_back() {
    in_both_labs(&[], |group, target| {
        let run = |arguments: &[&str]| kvctl_output(&[target, arguments].concat());
        let volume = group.folder(0).with_extension("volume");
        run(&["put", "key", "before"]);
        group.servers[0].terminate();
        swap_volume(group, 0, &volume);
        group.restart(0);
        group.wait_until_healthy();
        group.servers[2].kill();
        run(&["put", "key", "acknowledged"]);
        group.servers[..2].iter_mut().for_each(Server::kill);
        swap_volume(group, 0, &volume);
        [0, 2].into_iter().for_each(|id| group.restart(id));
        group.servers[0].wait_for_log("will not vote until");
        group.restart(1);
        assert_eq!(run(&["get", "key"]), "acknowledged");
        group.wait_until_healthy();
    });
}

/// The directories that stood in never took part, so the originals are still intact.
#[test]
fn a_majority_on_copies_stops_until_the_originals_are_back() {
    in_both_labs(&[], |group, target| {
        let run = |arguments: &[&str]| kvctl_output(&[target, arguments].concat());
        let volumes = [0, 1].map(|id| group.folder(id).with_extension("volume"));
        run(&["put", "key", "before"]);
        group.servers.iter_mut().for_each(Server::terminate);
        (0..2).for_each(|id| copy_directory(group.folder(id), &volumes[id]));
        (0..2).for_each(|id| group.restart(id));
        run(&["put", "key", "acknowledged"]);
        let swap_volumes = |group: &mut Group| {
            group.servers.clear();
            (0..2).for_each(|id| swap_volume(group, id, &volumes[id]));
            group.restart_all();
        };
        swap_volumes(group);
        wait_for_advice(&["--servers", &group.addresses()], "kvctl restore");
        swap_volumes(group);
        assert_eq!(run(&["get", "key"]), "acknowledged");
        group.wait_until_healthy();
    });
}

#[test]
fn a_backup_that_was_copied_over_the_present_files_is_refused() {
    in_both_labs(&[], |group, _| {
        let backup = tempfile::tempdir().expect("a folder");
        group.servers[0].terminate();
        copy_directory(group.folder(0), backup.path());
        group.restart(0);
        group.servers[0].terminate();
        torture::folder::copy(backup.path(), group.folder(0)).expect("the files can be written");
        let output = group.server_command(0).output().expect("the program starts");
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && message.contains("different moments"), "{message}");
    });
}

#[test]
fn a_server_whose_log_is_deleted_exits() {
    in_both_labs(&[], |group, _| {
        let folder = group.folder(0).to_owned();
        fs::remove_file(folder.join("log-00000001")).expect("it exists");
        group.servers[0].wait_for_log(&format!("{}: log-00000001 was deleted", folder.display()));
        group.servers[0].wait_for_failure();
    });
}
