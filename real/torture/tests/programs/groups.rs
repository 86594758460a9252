//! Lab 4: Redis clients and `kvctl` find their keys while shards move between groups.

use redis::Commands;

use crate::harness::{Group, kvctl_output, random_loopback_host, wait_until};

/// Writes keys through one group, including a value that is larger than its log limit. Then moves
/// all shards to another group, and reads the keys with each kind of client.
#[test]
fn keys_stay_readable_after_their_shards_move() {
    let host = random_loopback_host();
    let controller = Group::start("ctrlerd", &host, 7000, &[]);
    let ask =
        |args: &[&str]| kvctl_output(&[&["--controller", &controller.addresses()], args].concat());
    let start = |gid: &str, port| {
        let arguments =
            ["--gid", gid, "--controller", &controller.addresses(), "--log-bytes-max", "100000"];
        Group::start("shardserver", &host, port, &arguments)
    };
    let (first, second) = (start("1", 7100), start("2", 7200));
    ask(&["join", "1", &first.addresses()]);
    let node = format!("redis://{}", first.redis_address(0));
    let mut plain = redis::Client::open(&*node)
        .and_then(|client| client.get_connection())
        .expect("the client connects");
    for number in 0..20 {
        let () = plain.set(format!("key-{number}"), number).expect("the write succeeds");
    }
    let large = "v".repeat(300_000);
    let () = plain.set("large", &large).expect("the write succeeds");
    ask(&["join", "2", &second.addresses()]);
    assert_eq!(ask(&["get", "key-7"]), "7");
    ask(&["append", "key-20", "20"]);
    ask(&["leave", "1"]);
    let nodes = [0, 1, 2].map(|id| format!("redis://{}", second.redis_address(id)));
    let client = redis::cluster::ClusterClient::new(nodes.to_vec()).expect("addresses");
    let mut client = client.get_connection().expect("the servers answer");
    for number in 0..=20 {
        assert_eq!(client.get(format!("key-{number}")), Ok(number), "with a cluster-aware client");
        assert_eq!(
            plain.get(format!("key-{number}")),
            Ok(number),
            "through a group that has no shards left"
        );
    }
    assert!(plain.get("large") == Ok(large), "the large value has changed");
    assert!(ask(&["query"]).contains("group 2  shards 0 1 2 3 4 5 6 7 8 9"));
    assert!(ask(&["query", "1"]).starts_with("configuration 1\n"));
    wait_until("the second group has compacted its log", || second.has_snapshot(0));
}
