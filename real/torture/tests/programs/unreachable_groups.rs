//! `kvctl` gives no shards to an unreachable group, and recovers those that such a group was given.

use std::{collections::BTreeMap, process::Stdio};

use crate::harness::{
    Group, Server, command_for_program, kvctl, kvctl_output, random_loopback_host,
    reconfigure_directly, wait_until,
};

/// A controller, and one group that owns all shards and stores some keys.
struct ShardedCluster {
    host: String,
    controller: Group,
    first: Group,
}

const KEY_COUNT: usize = 18;

impl ShardedCluster {
    fn start() -> ShardedCluster {
        let lab = ShardedCluster::start_without_joining();
        lab.run_kvctl(&["join", "1", &lab.first.addresses()]);
        lab.put_all_keys();
        lab
    }

    /// Starts the servers, but does not add any group to the configuration.
    fn start_without_joining() -> ShardedCluster {
        let host = random_loopback_host();
        let controller = Group::start("ctrlerd", &host, 7000, &[]);
        let first = ShardedCluster::start_group(&controller, &host, "1", 7100);
        ShardedCluster { host, controller, first }
    }

    fn put_all_keys(&self) {
        (0..KEY_COUNT).for_each(|key| {
            drop(self.run_kvctl(&["put", &format!("key-{key}"), &key.to_string()]));
        });
    }

    fn start_group(controller: &Group, host: &str, gid: &str, port: u16) -> Group {
        Group::start(
            "shardserver",
            host,
            port,
            &["--gid", gid, "--controller", &controller.addresses()],
        )
    }

    /// Runs `kvctl` against the controller, and returns its output.
    fn run_kvctl(&self, args: &[&str]) -> String {
        kvctl_output(&[&["--controller", &self.controller.addresses()], args].concat())
    }

    /// Runs `kvctl`, and asserts that it exits with status `code` and that its error message
    /// contains `why`.
    #[track_caller]
    fn assert_kvctl_fails(&self, args: &[&str], code: i32, why: &str) {
        let output = kvctl(&[&["--controller", &self.controller.addresses()], args].concat());
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(why) && output.status.code() == Some(code), "{args:?}: {text}");
    }

    /// Adds a group directly at the controller, without the checks of `kvctl join`.
    fn join_unchecked(&self, gid: u64, server: &str) {
        let servers = BTreeMap::from([(gid, vec![server.to_owned()])]);
        reconfigure_directly(&self.controller.addresses(), async |clerk| clerk.join(servers).await);
    }

    /// Returns the output of `kvctl status`, even if it reports a problem.
    fn status(&self) -> String {
        let output = kvctl(&["--controller", &self.controller.addresses(), "status"]);
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    #[track_caller]
    fn assert_all_keys_readable(&self) {
        for key in 0..KEY_COUNT {
            assert_eq!(self.run_kvctl(&["get", &format!("key-{key}")]), key.to_string());
        }
    }
}

/// `kvctl join` rejects an invalid address, the address of another group, and an address where no
/// server listens. It waits for a group that is still starting.
#[test]
fn only_a_group_that_answers_gets_shards() {
    let lab = ShardedCluster::start();
    let (controller, first) = (lab.controller.addresses(), lab.first.addresses());
    let dead_address = format!("{}:1", lab.host);
    lab.assert_kvctl_fails(&["join", "3", "nonsense"], 2, "nonsense");
    lab.assert_kvctl_fails(&["join", "3", &first], 2, "group-1-0, not a server of group 3");
    lab.assert_kvctl_fails(&["join", "3", &controller], 2, "controller-0, not a server of group 3");
    lab.assert_kvctl_fails(
        &["join", "3", &dead_address, "--timeout", "1"],
        1,
        &format!("{dead_address}: Connection refused"),
    );
    assert!(lab.run_kvctl(&["query"]).starts_with("configuration 1\n"));
    let second = format!("{0}:7200,{0}:7201,{0}:7202", lab.host);
    let mut join = command_for_program("kvctl");
    join.args(["join", "2", &second, "--timeout", "60", "--controller", &controller])
        .stdout(Stdio::null());
    let mut join = join.spawn().expect("the program starts");
    let mut second = ShardedCluster::start_group(&lab.controller, &lab.host, "2", 7200);
    assert!(join.wait().is_ok_and(|status| status.success()));
    lab.assert_all_keys_readable();
    second.servers[1..].iter_mut().for_each(Server::kill);
    lab.assert_kvctl_fails(&["leave", "1", "--timeout", "1"], 1, "group 2 gets no shards");
    lab.assert_kvctl_fails(&["move", "0", "2", "--timeout", "1"], 1, "group 2 gets no shards");
}

/// Shards that were assigned to a group with an invalid or dead address are recovered with their
/// data.
#[test]
fn shards_come_back_from_a_group_that_never_answered() {
    let mut lab = ShardedCluster::start();
    lab.join_unchecked(3, "nonsense");
    let status = lab.status();
    assert!(status.contains("for group 3, which does not answer"), "{status}");
    lab.run_kvctl(&["leave", "3"]);
    lab.assert_all_keys_readable();
    lab.join_unchecked(4, &format!("{}:1", lab.host));
    lab.run_kvctl(&["leave", "4"]);
    // Group 1 has to apply these configurations first.
    wait_until("group 4 is reported", || {
        lab.status().contains("for group 4, which does not answer")
    });
    let follower = (lab.first.wait_for_leader() + 1) % 3;
    lab.first.servers[follower].kill();
    lab.assert_kvctl_fails(&["leave", "1", "--abandon"], 2, "group 1 answers");
    lab.run_kvctl(&["leave", "4", "--abandon"]);
    lab.assert_all_keys_readable();
    wait_until("all servers have forgotten group 4", || !lab.status().contains("group 4"));
}

/// If only a lost group had a shard, that shard starts empty and can be used again. Other shards
/// are unaffected. The test loses two groups: the first never existed, and the second is killed
/// while it owns shards.
#[test]
fn a_shard_starts_empty_if_its_only_copy_is_lost() {
    let lab = ShardedCluster::start_without_joining();
    lab.join_unchecked(3, "nonsense");
    lab.run_kvctl(&["join", "1", &lab.first.addresses()]);
    lab.run_kvctl(&["leave", "3"]);
    lab.put_all_keys();
    let second = ShardedCluster::start_group(&lab.controller, &lab.host, "2", 7200);
    lab.run_kvctl(&["join", "2", &second.addresses()]);
    // `kvctl status` lists no transfers both before they start and after they end, so first wait
    // until group 2 serves its shards.
    lab.assert_all_keys_readable();
    wait_until("group 1 has deleted its copies", || !lab.status().contains("shard "));
    drop(second);
    lab.run_kvctl(&["leave", "2", "--abandon"]);
    let values =
        (0..KEY_COUNT).map(|key| (key.to_string(), lab.run_kvctl(&["get", &format!("key-{key}")])));
    let lost: Vec<String> =
        values.filter(|(put, value)| put != value).map(|(_, value)| value).collect();
    assert!((1..KEY_COUNT).contains(&lost.len()) && lost.iter().all(String::is_empty), "{lost:?}");
    lab.put_all_keys();
    lab.assert_all_keys_readable();
}
