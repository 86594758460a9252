//! Groups that are not there: no shard goes to them, and one that has gone comes back.

use std::{collections::BTreeMap, process::Stdio};

use crate::rig::{Group, Server, host, kvctl, printed, program, unasked};

/// A controller, and one group with all shards and some keys.
struct Lab4 {
    host: String,
    controller: Group,
    first: Group,
}

const KEYS: usize = 18;

impl Lab4 {
    fn start() -> Lab4 {
        let lab = Lab4::empty();
        lab.ask(&["join", "1", &lab.first.addresses()]);
        lab.put_all_keys();
        lab
    }

    /// The same before any group has joined.
    fn empty() -> Lab4 {
        let host = host();
        let controller = Group::start("ctrlerd", &host, 7000, &[]);
        let first = Lab4::group(&controller, &host, "1", 7100);
        Lab4 { host, controller, first }
    }

    fn put_all_keys(&self) {
        (0..KEYS).for_each(|key| drop(self.ask(&["put", &format!("key-{key}"), &key.to_string()])));
    }

    fn group(controller: &Group, host: &str, gid: &str, port: u16) -> Group {
        Group::start(
            "shardserver",
            host,
            port,
            &["--gid", gid, "--controller", &controller.addresses()],
        )
    }

    fn ask(&self, words: &[&str]) -> String {
        printed(&[&["--controller", &self.controller.addresses()], words].concat())
    }

    #[track_caller]
    fn refuses(&self, words: &[&str], code: i32, why: &str) {
        let output = kvctl(&[&["--controller", &self.controller.addresses()], words].concat());
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(why) && output.status.code() == Some(code), "{words:?}: {text}");
    }

    fn join_unasked(&self, gid: u64, server: &str) {
        let servers = BTreeMap::from([(gid, vec![server.to_owned()])]);
        unasked(&self.controller.addresses(), async |clerk| clerk.join(servers).await);
    }

    /// Also what is wrong, which is not an error here.
    fn status(&self) -> String {
        let output = kvctl(&["--controller", &self.controller.addresses(), "status"]);
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    #[track_caller]
    fn has_all_keys(&self) {
        for key in 0..KEYS {
            assert_eq!(self.ask(&["get", &format!("key-{key}")]), key.to_string());
        }
    }
}

/// Goal: a typo costs nothing. Method: addresses that are none, another group's, nobody's; and a group that is still
/// on its way up.
#[test]
fn only_a_group_that_answers_gets_shards() {
    let lab = Lab4::start();
    let (controller, first) = (lab.controller.addresses(), lab.first.addresses());
    let nobody = format!("{}:1", lab.host);
    lab.refuses(&["join", "3", "nonsense"], 2, "nonsense");
    lab.refuses(&["join", "3", &first], 2, "group-1-0, no server of group 3");
    lab.refuses(&["join", "3", &controller], 2, "controller-0, no server of group 3");
    lab.refuses(
        &["join", "3", &nobody, "--timeout", "1"],
        1,
        &format!("{nobody}: Connection refused"),
    );
    assert!(lab.ask(&["query"]).starts_with("configuration 1\n"));
    let second = format!("{0}:7200,{0}:7201,{0}:7202", lab.host);
    let mut join = program("kvctl");
    join.args(["join", "2", &second, "--timeout", "60", "--controller", &controller])
        .stdout(Stdio::null());
    let mut join = join.spawn().expect("it can be started");
    let mut second = Lab4::group(&lab.controller, &lab.host, "2", 7200);
    assert!(join.wait().is_ok_and(|status| status.success()));
    lab.has_all_keys();
    second.servers[1..].iter_mut().for_each(Server::kill);
    lab.refuses(&["leave", "1", "--timeout", "1"], 1, "group 2 gets no shards");
    lab.refuses(&["move", "0", "2", "--timeout", "1"], 1, "group 2 gets no shards");
}

/// Goal: shards of a group that never was come back with all that is in them. Method: groups at no address, and where
/// nobody listens.
#[test]
fn shards_come_back_from_a_group_that_never_answered() {
    let mut lab = Lab4::start();
    lab.join_unasked(3, "nonsense");
    let status = lab.status();
    assert!(status.contains("for group 3, which does not answer"), "{status}");
    lab.ask(&["leave", "3"]);
    lab.has_all_keys();
    lab.join_unasked(4, &format!("{}:1", lab.host));
    lab.ask(&["leave", "4"]);
    // Group 1 still has to hear of these changes, which takes some questions.
    let is_reported = (0..100).any(|_| lab.status().contains("for group 4, which does not answer"));
    assert!(is_reported, "{}", lab.status());
    let follower = (lab.first.leader() + 1) % 3;
    lab.first.servers[follower].kill();
    lab.refuses(&["leave", "1", "--abandon"], 2, "group 1 answers");
    lab.ask(&["leave", "4", "--abandon"]);
    lab.has_all_keys();
    let status = lab.status();
    assert!(!status.contains("group 4"), "{status}");
}

/// Goal: what is lost with a group costs nobody else anything, and its shards can be used again. Method: a group that
/// never was has all shards before the first real one; then the second real one dies with some.
#[test]
fn what_only_a_lost_group_had_begins_empty() {
    let lab = Lab4::empty();
    lab.join_unasked(3, "nonsense");
    lab.ask(&["join", "1", &lab.first.addresses()]);
    lab.ask(&["leave", "3"]);
    lab.put_all_keys();
    let second = Lab4::group(&lab.controller, &lab.host, "2", 7200);
    lab.ask(&["join", "2", &second.addresses()]);
    while lab.status().contains("shard ") {}
    drop(second);
    lab.ask(&["leave", "2", "--abandon"]);
    let values = (0..KEYS).map(|key| (key.to_string(), lab.ask(&["get", &format!("key-{key}")])));
    let lost: Vec<String> =
        values.filter(|(put, value)| put != value).map(|(_, value)| value).collect();
    assert!((1..KEYS).contains(&lost.len()) && lost.iter().all(String::is_empty), "{lost:?}");
    lab.put_all_keys();
    lab.has_all_keys();
}
