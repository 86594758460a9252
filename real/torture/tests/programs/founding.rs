//! A group or a controller is founded only by `kvctl init`.

use std::fs;

use redis::Commands;
use tempfile::TempDir;

use crate::harness::{
    Group, Server, kvctl, kvctl_error, kvctl_output, random_loopback_host, wait_for_advice,
    wait_until,
};

fn start_empty(program: &'static str, host: &str) -> (Group, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let folders = [0, 1, 2].map(|id| format!("{}/{id}", folder.path().display()));
    (Group::start_on_folders(program, host, 7000, &[], folders), folder)
}

fn start_group_1(host: &str, controller: &Group) -> Group {
    Group::start("shardserver", host, 7100, &["--gid=1", "--controller", &controller.addresses()])
}

#[test]
fn nothing_is_served_before_init_and_every_error_names_it() {
    for (program, flag) in [("kvserver", "--servers"), ("ctrlerd", "--controller")] {
        let host = random_loopback_host();
        let (mut group, _folder) = start_empty(program, &host);
        let shards = (program == "ctrlerd").then(|| start_group_1(&host, &group));
        let (addresses, advice) = (group.addresses(), format!("kvctl {flag} HOST:PORT,… init"));
        let target = [flag, &addresses];
        group.servers[0].wait_for_log(&advice);
        wait_for_advice(&target, &advice);
        let error = kvctl_error(&[&target[..], &["--timeout=1", "put", "k", "v"]].concat());
        assert!(error.contains(&advice), "{error}");
        let redis = format!("redis://{}", shards.as_ref().unwrap_or(&group).redis_address(0));
        let client = redis::Client::open(redis).and_then(|client| client.get_connection());
        let error = client.expect("it listens").get::<_, ()>("k").expect_err("there is no store");
        assert!(error.to_string().contains(&advice), "{error}");

        let init = [&target[..], &["--timeout=60", "init"]].concat();
        assert_eq!(kvctl_output(&init), "the group is now founded");
        if let Some(shards) = &shards {
            kvctl_output(&[&target[..], &["join", "1", &shards.addresses()]].concat());
        }
        kvctl_output(&[&target[..], &["put", "k", "v"]].concat());
        assert!(kvctl_output(&init).contains("nothing was changed"));
        assert_eq!(kvctl_output(&[&target[..], &["get", "k"]].concat()), "v");
    }
}

/// The only server with data is down, so the two others look like a new group.
#[test]
fn init_needs_every_server_and_never_replaces_data() {
    let mut group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let addresses = group.addresses();
    kvctl_output(&["--servers", &addresses, "put", "k", "v"]);
    group.wait_until_healthy();
    group.servers.iter_mut().for_each(Server::kill);
    for id in 0..2 {
        fs::remove_dir_all(group.folder(id)).expect("it exists");
        group.restart(id);
    }
    let error = kvctl_error(&["--servers", &addresses, "--timeout=1", "init"]);
    assert!(error.contains("not all servers have answered"), "{error}");
    let (two, _) = addresses.rsplit_once(',').expect("three addresses");
    let error = kvctl_error(&["--servers", two, "init"]);
    assert!(error.contains("the group has 3 servers, but the list has 2"), "{error}");
    group.restart(2);
    assert!(kvctl_output(&["--servers", &addresses, "init"]).contains("nothing was changed"));
    wait_for_advice(&["--servers", &addresses], "kvctl restore");
}

/// The controller's volumes are missing, and the operator founds it again by mistake.
#[test]
fn a_new_controller_refuses_a_group_that_has_data() {
    let host = random_loopback_host();
    let mut controller = Group::start("ctrlerd", &host, 7000, &[]);
    let mut group = start_group_1(&host, &controller);
    let target = ["--controller", &controller.addresses()];
    kvctl_output(&[&target[..], &["join", "1", &group.addresses()]].concat());
    kvctl_output(&[&target[..], &["put", "k", "v"]].concat());
    controller.servers.clear();
    (0..3).for_each(|id| fs::remove_dir_all(controller.folder(id)).expect("it exists"));
    controller.restart_all();
    controller.init();
    group.restart_all();
    wait_until("a server of the group has been refused", || {
        let refusal = "the controller does not know the data of group 1";
        group.servers.iter_mut().any(|server| server.has_logged(refusal))
    });
}

/// The servers of the new group cannot reach the controller, which would refuse them.
#[test]
fn a_group_number_is_not_reused_on_empty_directories() {
    let host = random_loopback_host();
    let controller = Group::start("ctrlerd", &host, 7000, &[]);
    let target = ["--controller", &controller.addresses()];
    let run = |arguments: &[&str]| kvctl(&[&target[..], arguments].concat());
    let first = start_group_1(&host, &controller);
    let join_first = ["join", "1", &first.addresses()];
    for command in [&join_first[..], &["put", "k", "v"], &["leave", "1"]] {
        assert!(run(command).status.success(), "{command:?}");
    }
    let nowhere = format!("--controller={host}:1");
    let second = Group::start("shardserver", &host, 7200, &["--gid=1", &nowhere]);
    let error = kvctl_error(&[&target[..], &["join", "1", &second.addresses()]].concat());
    assert!(error.contains("has joined before, with other data directories"), "{error}");
    assert!(run(&join_first).status.success());
    wait_until("status succeeds", || run(&["status"]).status.success());
}
