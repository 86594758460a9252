//! A server refuses a directory or a list of peers that belongs to another group, and the
//! controller refuses a group that was founded a second time.

use std::{collections::BTreeMap, ffi::OsString, fs, path::Path, process::Command};

use crate::rig::{Group, Server, host, kvctl, printed, program};

/// The names and contents of all files in a directory.
fn files(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let files = fs::read_dir(directory).expect("it is there").map(|file| file.expect("a file"));
    files.map(|file| (file.file_name(), fs::read(file.path()).expect("it can be read"))).collect()
}

/// A group with one key, whose server 0 has recorded the group's id and is stopped.
fn without_server_0(value: &str) -> Group {
    let mut group = Group::start("kvserver", &host(), 7000, &[]);
    printed(&["--servers", &group.addresses(), "put", "key", value]);
    group.wait_until_healthy();
    group.servers[0].kill();
    group
}

fn server_0(peers: &str, directory: &Path) -> Command {
    let mut server = program("kvserver");
    server.args(["--id", "0", "--peers", peers, "--data"]).arg(directory);
    server
}

#[track_caller]
fn is_refused(peers: &str, directory: &Path, words: &str) {
    let before = files(directory);
    // A server that misses the mismatch then fails to listen, instead of running for ever.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("any port");
    let mut server = server_0(peers, directory);
    let output =
        server.args(["--listen", &taken.local_addr().expect("bound").to_string()]).output();
    let output = output.expect("it can be started");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && message.contains(words), "{message}");
    assert!(files(directory) == before, "a file has changed");
}

#[test]
fn the_directory_of_another_group_with_the_same_name_is_refused() {
    let (other, mut group) = (without_server_0("foreign"), without_server_0("own"));
    is_refused(&group.addresses(), other.folder(0), "belongs to the group with id");
    // If the peers start later, the running server finds out.
    (1..3).for_each(|id| group.servers[id].kill());
    let mut foreign = Server::start(&mut server_0(&group.addresses(), other.folder(0)));
    (1..3).for_each(|id| group.restart(id));
    foreign.says("belongs to the group with id");
    assert_eq!(printed(&["--servers", &group.addresses(), "get", "key"]), "own");
}

#[test]
fn a_list_with_another_number_of_peers_is_refused() {
    let group = without_server_0("value");
    let addresses = group.addresses();
    let (two, _) = addresses.rsplit_once(',').expect("three addresses");
    is_refused(two, group.folder(0), "a group of 3 servers, but the list of peers has 2");
    let empty = tempfile::tempdir().expect("a directory");
    is_refused(two, empty.path(), "a group of 3 servers, but the list has 2");
}

#[test]
fn a_group_that_has_lost_all_its_directories_serves_nothing() {
    let host = host();
    let controller = Group::start("ctrlerd", &host, 7200, &[]);
    let addresses = controller.addresses();
    let mut group =
        Group::start("shardserver", &host, 7210, &["--gid", "1", "--controller", &addresses]);
    printed(&["--controller", &addresses, "join", "1", &group.addresses()]);
    printed(&["--controller", &addresses, "put", "key", "value"]);
    let directories =
        [0, 1, 2].map(|id| (group.folder(id).to_owned(), group.folder(id).with_extension("away")));
    group.servers.iter_mut().for_each(Server::kill);
    for (directory, away) in &directories {
        fs::rename(directory, away).expect("it is there");
    }
    (0..3).for_each(|id| group.restart(id));
    let answer = kvctl(&["--controller", &addresses, "--timeout", "3", "get", "key"]);
    assert!(!answer.status.success(), "the key is read as missing");
    assert!(!kvctl(&["--controller", &addresses, "status"]).status.success());
    group.servers.iter_mut().for_each(Server::kill);
    for (directory, away) in &directories {
        fs::remove_dir_all(directory)
            .and_then(|()| fs::rename(away, directory))
            .expect("both are there");
    }
    (0..3).for_each(|id| group.restart(id));
    assert_eq!(printed(&["--controller", &addresses, "get", "key"]), "value");
}
