//! Goal: nothing that was acknowledged is lost when a server gets another disk, and that server catches up by itself.
//! Method: folders are removed, or replaced by older copies, while the other servers are up or down.

use std::{fs, path::Path};

use crate::rig::{Group, Server, host, kvctl, printed};

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("room");
    for file in fs::read_dir(from).expect("it is there") {
        let file = file.expect("it is there");
        fs::copy(file.path(), to.join(file.file_name())).expect("room");
    }
}

/// The copy is made while the server runs: it is as old as that, and looks whole.
#[test]
fn a_server_with_another_disk_catches_up() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let addresses = group.addresses();
    let put = |key: &str| printed(&["--servers", &addresses, "put", key, "value"]);
    put("first");
    let (follower, backup) = ((group.leader() + 1) % 3, tempfile::tempdir().expect("a folder"));
    let folder = group.folder(follower).to_owned();
    copy(&folder, backup.path());
    for (is_empty, words) in
        [(true, "has lost its data"), (false, "may be older than what this server had")]
    {
        (0..20).for_each(|key| drop(put(&key.to_string())));
        group.servers[follower].kill();
        fs::remove_dir_all(&folder).expect("it is there");
        if !is_empty {
            copy(backup.path(), &folder);
        }
        group.restart(follower);
        group.servers[follower].says(words);
        group.servers[follower].says("has all its data again");
    }
    // It and the third one are a majority now.
    let leader = group.kill_leader();
    assert_ne!(leader, follower);
    assert_eq!(printed(&["--servers", &addresses, "get", "first"]), "value");
}

/// Two servers have a write, one of them loses its disk, and the other one stops: the third one does not know of it.
#[test]
fn a_server_that_has_forgotten_elects_nobody() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let addresses = group.addresses();
    printed(&["--servers", &addresses, "put", "key", "before"]);
    let leader = group.leader();
    let [forgetful, away] = [1, 2].map(|k| (leader + k) % 3);
    group.servers[away].kill();
    printed(&["--servers", &addresses, "put", "key", "acknowledged"]);
    group.servers[forgetful].kill();
    group.servers[leader].kill();
    fs::remove_dir_all(group.folder(forgetful)).expect("it is there");
    group.restart(forgetful);
    group.restart(away);
    group.servers[forgetful].says("has lost its data");
    let answer = kvctl(&["--servers", &addresses, "--timeout", "3", "get", "key"]);
    assert!(!answer.status.success(), "{}", String::from_utf8_lossy(&answer.stdout));
    group.restart(leader);
    assert_eq!(printed(&["--servers", &addresses, "get", "key"]), "acknowledged");
    group.servers[forgetful].says("has all its data again");
}

/// Two of three servers lose their disks, and the third one has the only copy. What it has is what the operator gets,
/// when he says that he wants it.
#[test]
fn what_is_left_is_used_when_the_operator_accepts_the_loss() {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    let addresses = group.addresses();
    printed(&["--servers", &addresses, "put", "key", "value"]);
    let whole = group.leader();
    let forgetful = [1, 2].map(|k| (whole + k) % 3);
    for server in forgetful {
        group.servers[server].kill();
        fs::remove_dir_all(group.folder(server)).expect("it is there");
    }
    forgetful.into_iter().for_each(|server| group.restart(server));
    forgetful.into_iter().for_each(|server| {
        group.servers[server].says("restart all servers of the group with --accept-loss")
    });
    let status = kvctl(&["--servers", &addresses, "status"]);
    let said = String::from_utf8_lossy(&status.stderr);
    assert!(
        !status.status.success() && said.contains("most servers of its group have lost data"),
        "{said}"
    );
    assert!(!kvctl(&["--servers", &addresses, "--timeout", "3", "get", "key"]).status.success());
    group.arguments.push("--accept-loss".into());
    (0..3).for_each(|server| group.servers[server].kill());
    (0..3).for_each(|server| group.restart(server));
    assert_eq!(printed(&["--servers", &addresses, "get", "key"]), "value");
    forgetful.into_iter().for_each(|server| group.servers[server].says("has all its data again"));
}

/// Server 0 forgets a write that only it and server 1 have. It must not elect server 2 while server
/// 1 is down, whether the operator has declared a restored copy or its log has lost its end.
#[test]
fn a_restored_copy_and_a_shortened_log_wait_for_all_other_servers() {
    for is_restored in [true, false] {
        let mut group = Group::start("kvserver", &host(), 7000, &[]);
        let (addresses, backup) = (group.addresses(), tempfile::tempdir().expect("a folder"));
        let folder = group.folder(0).to_owned();
        printed(&["--servers", &addresses, "put", "key", "before"]);
        group.wait_until_healthy();
        group.servers[2].kill();
        group.servers[0].signal("STOP");
        copy(&folder, backup.path());
        group.servers[0].signal("CONT");
        printed(&["--servers", &addresses, "put", "key", "acknowledged"]);
        group.servers[0].terminate();
        group.servers[1].kill();
        if is_restored {
            fs::remove_dir_all(&folder).expect("it is there");
            copy(backup.path(), &folder);
        } else {
            let log = folder.join("log-00000001");
            let bytes = fs::read(&log).expect("it is there");
            let value = bytes
                .windows(12)
                .position(|window| window == b"acknowledged")
                .expect("it was saved");
            fs::write(&log, &bytes[..value]).expect("room");
        }
        group.servers[0] =
            Server::start(group.command(0).args(is_restored.then_some("--restored")));
        group.restart(2);
        let answer = kvctl(&["--servers", &addresses, "--timeout", "3", "get", "key"]);
        assert!(!answer.status.success(), "{}", String::from_utf8_lossy(&answer.stdout));
        group.restart(1);
        assert_eq!(printed(&["--servers", &addresses, "get", "key"]), "acknowledged");
        group.servers[0].says("has all its data again");
    }
}
