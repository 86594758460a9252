//! A server refuses a data directory or a list of peers that belongs to another group, and the
//! controller refuses a group that has been started afresh.

use std::{fs, path::Path, process::Command};

use crate::harness::{
    Group, Server, command_for_program, kvctl, kvctl_output, random_loopback_host, read_all_files,
};

/// Returns a group with one key. Its server 0 has recorded the group's ID and is stopped.
fn group_with_server_0_stopped(value: &str) -> Group {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    kvctl_output(&["--servers", &group.addresses(), "put", "key", value]);
    group.wait_until_healthy();
    group.servers[0].kill();
    group
}

fn command_for_server_0(peers: &str, directory: &Path) -> Command {
    let mut server = command_for_program("kvserver");
    server.args(["--id", "0", "--peers", peers, "--data"]).arg(directory);
    server
}

/// Asserts that a server exits with status 1 and the `expected` message, and changes no file in
/// `directory`.
#[track_caller]
pub(crate) fn assert_server_refuses_directory(peers: &str, directory: &Path, expected: &str) {
    let before = read_all_files(directory);
    // Occupy the server's port, so that a server that does not detect the mismatch fails instead of
    // running forever.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let mut server = command_for_server_0(peers, directory);
    let output = server
        .args(["--listen", &taken.local_addr().expect("the socket is bound").to_string()])
        .output();
    let output = output.expect("the program starts");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && message.contains(expected), "{message}");
    assert!(read_all_files(directory) == before, "a file has changed");
}

#[test]
fn the_directory_of_another_group_with_the_same_name_is_refused() {
    let (other, mut group) =
        (group_with_server_0_stopped("foreign"), group_with_server_0_stopped("own"));
    assert_server_refuses_directory(
        &group.addresses(),
        other.folder(0),
        "belongs to the group with id",
    );
    // If the peers start later, the server detects the mismatch while it is running.
    (1..3).for_each(|id| group.servers[id].kill());
    let mut foreign = Server::start(&mut command_for_server_0(&group.addresses(), other.folder(0)));
    (1..3).for_each(|id| group.restart(id));
    foreign.wait_for_log("belongs to the group with id");
    assert_eq!(kvctl_output(&["--servers", &group.addresses(), "get", "key"]), "own");
}

#[test]
fn a_peer_list_of_the_wrong_length_is_refused() {
    let group = group_with_server_0_stopped("value");
    let addresses = group.addresses();
    let (two, _) = addresses.rsplit_once(',').expect("three addresses");
    assert_server_refuses_directory(
        two,
        group.folder(0),
        "a group of 3 servers, but the list of peers has 2",
    );
    let empty = tempfile::tempdir().expect("a directory");
    assert_server_refuses_directory(two, empty.path(), "a group of 3 servers, but the list has 2");
}

#[test]
fn a_group_that_has_lost_all_its_directories_serves_nothing() {
    let host = random_loopback_host();
    let controller = Group::start("ctrlerd", &host, 7200, &[]);
    let addresses = controller.addresses();
    let mut group =
        Group::start("shardserver", &host, 7210, &["--gid", "1", "--controller", &addresses]);
    kvctl_output(&["--controller", &addresses, "join", "1", &group.addresses()]);
    kvctl_output(&["--controller", &addresses, "put", "key", "value"]);
    let directories =
        [0, 1, 2].map(|id| (group.folder(id).to_owned(), group.folder(id).with_extension("away")));
    group.servers.iter_mut().for_each(Server::kill);
    for (directory, away) in &directories {
        fs::rename(directory, away).expect("it exists");
    }
    (0..3).for_each(|id| group.restart(id));
    let answer = kvctl(&["--controller", &addresses, "--timeout", "3", "get", "key"]);
    assert!(!answer.status.success(), "the get must fail instead of reporting the key as missing");
    assert!(!kvctl(&["--controller", &addresses, "status"]).status.success());
    group.servers.iter_mut().for_each(Server::kill);
    for (directory, away) in &directories {
        fs::remove_dir_all(directory)
            .and_then(|()| fs::rename(away, directory))
            .expect("both are there");
    }
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(kvctl_output(&["--controller", &addresses, "get", "key"]), "value");
}
