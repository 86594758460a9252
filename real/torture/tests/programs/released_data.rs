//! Checks that servers can open the data directories of earlier releases without losing data.
//! `tests/stored-data/data/README.md` describes their contents.

use std::{collections::BTreeMap, fs, path::Path, process::Stdio};

use kv_cluster::{AnyClerk, Command, KvClerk, ShardClerk, group::Directory, text};
use labrpc::End;
use labrpc_tcp::Party;
use server_process::registration::RegistryServiceClient;

use crate::harness::{
    Group, Server, command_for_program, copy_directory, init, kvctl_output, mark_as_original,
    random_loopback_host, restore_in_place, wait_for_advice, wait_until, wait_until_healthy,
};

/// The first release, which did not support INCR.
const FIRST_RELEASE: &str = "d9b76f1";
/// The release whose cluster of Lab 4 was killed during a chunked transfer.
const RELEASE_WITH_TRANSFER: &str = "4f94beab";
/// The releases that have archives of Labs 3 and 4, each with the data format that it writes.
const RELEASES: [(&str, u8); 8] = [
    (FIRST_RELEASE, 1),
    ("c895a2b", 1),
    ("1494174", 2),
    ("8f2d8de3", 3),
    ("c17eba5b", 4),
    (RELEASE_WITH_TRANSFER, 4),
    ("8f9fa17e", 4),
    ("6c22908e", 5),
];

#[test]
fn every_earlier_data_format_has_an_archive() {
    for format in 1..raft_disk::FORMAT {
        assert!(RELEASES.iter().any(|(_, written)| *written == format), "format {format}");
    }
}

/// Unpacks a release's archive. Returns its folder, and a function that gives a group's data
/// directories.
fn unpack_archive(
    release: &str,
    name: &str,
) -> (tempfile::TempDir, impl Fn(&str) -> [String; 3] + use<>) {
    let folder = stored_data::unpack(&format!("{release}-{name}"));
    let servers = folder.path().join(name).to_string_lossy().into_owned();
    (folder, move |group| [0, 1, 2].map(|id| format!("{servers}/{group}-{id}")))
}

/// The ways in which an operator gets from a group's old directories to a running group.
const PREPARATIONS: [fn(&[String; 3]); 2] = [
    |folders| folders.iter().for_each(|folder| mark_as_original(Path::new(folder))),
    |folders| assert!(restore_in_place(folders).contains("has every write")),
];

fn new_runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

/// Returns the keys and values that a release's archives contain.
fn expected_key_values(release: &str) -> BTreeMap<String, String> {
    let numbers = (0..500).map(|number| (format!("key-{number}"), format!("value {number}")));
    let list = (0..100).map(|number| format!("{number},")).collect();
    let bytes = |bytes: &[u8]| text::from_bytes(bytes);
    let others = [
        ("list".into(), list),
        ("long".into(), "x".repeat(50_000)),
        ("binary".into(), bytes(&(0..=u8::MAX).collect::<Vec<_>>())),
        (bytes("schlüssel".as_bytes()), bytes("Grüße, 世界".as_bytes())),
        ("key-500".into(), String::new()),
        ("gone".into(), String::new()),
        ("counter".into(), if release == FIRST_RELEASE { "" } else { "42" }.into()),
    ];
    numbers.chain(others).collect()
}

/// Reads every key of a release's archive through a clerk, and checks its value.
fn assert_all_keys_readable(release: &str, make_clerk: impl FnOnce(&Party) -> AnyClerk) {
    let runtime = new_runtime();
    runtime.block_on(async {
        let mut clerk = make_clerk(&Party::new("lab", "reader").expect("the names are valid"));
        for (key, value) in expected_key_values(release) {
            let found = clerk.submit(Command::Get { key: key.clone() }).await;
            assert!(found == value, "{release}: {key} is {found:?}");
        }
    });
}

/// Reads every key from the data directories of servers that were shut down cleanly.
#[test]
fn data_of_lab_3_opens_without_loss() {
    for ((release, _), prepare) in
        RELEASES.into_iter().flat_map(|it| PREPARATIONS.map(|way| (it, way)))
    {
        let (_folder, folders) = unpack_archive(release, "lab-3");
        prepare(&folders("kv"));
        let group =
            Group::start_on_folders("kvserver", &random_loopback_host(), 7000, &[], folders("kv"));
        assert_all_keys_readable(release, |party| {
            let ends: Vec<End> =
                group.addresses().split(',').map(|address| party.end(address)).collect();
            AnyClerk::Lab3(KvClerk::new(&ends))
        });
    }
}

/// Reads every key and the configuration from the data directories of servers that were killed.
#[test]
fn data_of_lab_4_opens_without_loss() {
    for (release, _) in RELEASES.into_iter().filter(|(it, _)| *it != RELEASE_WITH_TRANSFER) {
        let [config, restored] = PREPARATIONS.map(|prepare| check_lab_4_archive(release, prepare));
        assert_eq!(config.lines().next(), restored.lines().next(), "{release}");
        if [FIRST_RELEASE, "1494174"].contains(&release) {
            assert!(config.starts_with("configuration 7\n"), "{release}: {config}");
        }
        if release == FIRST_RELEASE {
            let groups = ["group 1  shards 1 2 3 4  ", "group 2  shards 0 5 6 7 8 9  "];
            test_support::assert_contains_all(&config, &groups);
        }
    }
}

/// Group 2 has the first chunk of a shard in its snapshots, and must fetch the rest from group 1.
#[test]
fn a_chunked_transfer_is_finished_after_an_upgrade() {
    let (_folder, folders) = unpack_archive(RELEASE_WITH_TRANSFER, "lab-4");
    let groups = start_lab_4(folders);
    let controller = groups[0].addresses();
    assert_lab_4_is_whole(RELEASE_WITH_TRANSFER, &controller);
    let kvctl =
        |command: &[&str]| kvctl_output(&[&["--controller", &controller], command].concat());
    for number in 0..32 {
        let value = kvctl(&["get", &format!("{{large}}{number}")]);
        assert!(value == (number % 10).to_string().repeat(100_000), "large key {number} differs");
    }
    let config = kvctl(&["query"]);
    assert!(config.starts_with("configuration 4\n"), "{config}");
    test_support::assert_contains_all(&config, &["group 2  shards 5 6 7 8 9  "]);

    // Only the records in the controller's snapshots contain this address of group 2.
    let runtime = new_runtime();
    let party = Party::new("lab", "test").expect("the names are valid");
    let leader = format!("{}:{}", groups[0].host, 7200 + groups[0].wait_for_leader());
    let registry = RegistryServiceClient::from(party.end(&leader).client());
    let view = runtime.block_on(registry.view(tarpc::context::current())).expect("an answer");
    assert_eq!(view.addresses.current("127.48.4.1:7220"), format!("{}:7220", groups[2].host));
}

/// Starts the controller and both groups of an archive. The groups' addresses are changed before
/// the groups start, so that they never call the ports of `make cluster`.
fn start_lab_4(folders: impl Fn(&str) -> [String; 3]) -> [Group; 3] {
    let host = random_loopback_host();
    let controller = Group::start_on_folders("ctrlerd", &host, 7200, &[], folders("controller"));
    let (addresses, first_port) = (controller.addresses(), |gid: u16| 7200 + 10 * gid);
    let runtime = new_runtime();
    let party = Party::new("lab", "test").expect("the names are valid");
    for gid in [1, 2] {
        let new = [0, 1, 2].map(|id| format!("{host}:{}", first_port(gid) + id));
        let readdress = |address| {
            let server = RegistryServiceClient::from(party.end(address).client());
            runtime.block_on(server.readdress(tarpc::context::current(), gid.into(), new.to_vec()))
        };
        controller.wait_for_leader();
        wait_until("the controller has the new addresses", || {
            addresses.split(',').any(|address| matches!(readdress(address), Ok(Some(Ok(())))))
        });
    }
    controller.wait_until_healthy();
    let [first, second] = [1, 2].map(|gid| {
        let arguments = ["--gid", &gid.to_string(), "--controller", &addresses];
        Group::start_on_folders(
            "shardserver",
            &host,
            first_port(gid),
            &arguments,
            folders(&format!("group-{gid}")),
        )
    });
    [controller, first, second]
}

fn assert_lab_4_is_whole(release: &str, controller: &str) {
    wait_until_healthy(&["--controller", controller]);
    assert_all_keys_readable(release, |party| {
        let ends: Vec<End> = controller.split(',').map(|address| party.end(address)).collect();
        let make_end = Directory::new(party.clone()).make_end();
        AnyClerk::Lab4(Box::new(ShardClerk::new(&ends, make_end)))
    });
}

/// Checks every key of a release's Lab 4 archive, and returns the newest configuration.
fn check_lab_4_archive(release: &str, prepare: fn(&[String; 3])) -> String {
    let (_folder, folders) = unpack_archive(release, "lab-4");
    ["controller", "group-1", "group-2"].into_iter().for_each(|group| prepare(&folders(group)));
    let groups = start_lab_4(folders);
    assert_lab_4_is_whole(release, &groups[0].addresses());
    kvctl_output(&["--controller", &groups[0].addresses(), "query"])
}

/// Group 1 first starts without its volumes, and then on its directories of data format 2. Finally
/// it is put back on those, although the controller has recorded the ID that it drew in between.
#[test]
fn a_failed_upgrade_does_not_lock_a_group_out_of_its_data() {
    let (_folder, folders) = unpack_archive("1494174", "lab-4");
    let [controller, mut group, _second] =
        start_lab_4(|name| folders(if name == "group-1" { "empty" } else { name }));
    let target = ["--controller", &controller.addresses()];
    let start_on_old_data = |group: &mut Group| {
        group.servers.clear();
        for (id, old) in folders("group-1").iter().enumerate() {
            copy_directory(Path::new(old), group.folder(id));
        }
        group.restart_all();
    };
    wait_for_advice(&target, "Start its servers on those directories");
    start_on_old_data(&mut group);
    group.servers[0].wait_for_log("the controller has accepted");
    assert_lab_4_is_whole("1494174", target[1]);
    start_on_old_data(&mut group);
    wait_for_advice(&target, "the result of `kvctl restore");
    group.restore();
    group.servers[0].wait_for_log("the controller has accepted");
    assert_lab_4_is_whole("1494174", target[1]);
}

/// A server refuses data in a format that is newer than its own, and leaves that data unchanged.
#[test]
fn data_of_a_newer_version_is_refused() {
    let (_folder, folders) = unpack_archive(FIRST_RELEASE, "lab-3");
    let [folder, ..] = folders("kv");
    let log = Path::new(&folder).join("log-00000007");
    let mut bytes = fs::read(&log).expect("it exists");
    assert!(bytes.starts_with(b"raft log v1\n"));
    bytes[10] = b'9';
    fs::write(&log, &bytes).expect("the file can be written");
    let mut server = command_for_program("kvserver");
    let output = server.args(["--id", "0", "--peers", "127.0.0.1:0", "--data", &folder]).output();
    let output = output.expect("the program starts");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(
        message.contains("log-00000007: it was written by a newer version")
            && output.status.code() == Some(1),
        "{message}"
    );
    assert!(fs::read(&log).is_ok_and(|found| found == bytes));
}

/// The configuration file of a release is still accepted. The server gets as far as reporting that
/// the certificates named in it are missing.
#[test]
fn the_server_accepts_the_configuration_file_of_an_earlier_release() {
    let file = stored_data::path("kvserver.toml");
    let mut server = command_for_program("kvserver");
    let output = server
        .arg("--config")
        .arg(&file)
        .stdin(Stdio::null())
        .output()
        .expect("the program starts");
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(
        message.contains("/etc/kvserver/tls/ca.pem") && output.status.code() == Some(2),
        "{message}"
    );
    assert!(fs::exists(file).expect("the path is accessible"));
}

/// Flags replace the file's addresses and its directory, so it supplies the ID and the cluster.
#[test]
fn a_server_runs_with_the_configuration_file_of_4f94beab() {
    let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
    let mut command = command_for_program("kvserver");
    command.arg("--config").arg(stored_data::path("4f94beab-kvserver.toml"));
    for (flag, port) in [("peers", 7000), ("listen", 7000), ("redis", 8000), ("metrics", 9000)] {
        command.arg(format!("--{flag}={host}:{port}"));
    }
    let mut server = Server::start(command.arg("--data").arg(folder.path()));
    server.wait_for_log("kv-0 listens");
    init(&["--cluster", "example", "--servers", &format!("{host}:7000")]);
}
