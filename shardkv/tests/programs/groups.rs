//! Lab 4: shards that move between groups, for people's tools.

use redis::Commands;

use crate::rig::{Group, host, printed};

/// Goal: keys stay where people find them, whatever group has them. Method: write through one group, also what is
/// larger than its log may be, give its shards to another, read by all ways.
#[test]
fn keys_are_found_wherever_their_shards_go() {
    let host = host();
    let controller = Group::start("ctrlerd", &host, 7000, &[]);
    let ask =
        |words: &[&str]| printed(&[&["--controller", &controller.addresses()], words].concat());
    let start = |gid: &str, port| {
        let arguments =
            ["--gid", gid, "--controller", &controller.addresses(), "--log-bytes-max", "100000"];
        Group::start("shardserver", &host, port, &arguments)
    };
    let (first, second) = (start("1", 7100), start("2", 7200));
    ask(&["join", "1", &first.addresses()]);
    let node = format!("redis://{}", first.redis(0));
    let mut plain = redis::Client::open(&*node)
        .and_then(|client| client.get_connection())
        .expect("it is there");
    for number in 0..20 {
        let () = plain.set(format!("key-{number}"), number).expect("it is kept");
    }
    let large = "v".repeat(300_000);
    let () = plain.set("large", &large).expect("it is kept");
    ask(&["join", "2", &second.addresses()]);
    assert_eq!(ask(&["get", "key-7"]), "7");
    ask(&["append", "key-20", "20"]);
    ask(&["leave", "1"]);
    let nodes = [0, 1, 2].map(|id| format!("redis://{}", second.redis(id)));
    let client = redis::cluster::ClusterClient::new(nodes.to_vec()).expect("addresses");
    let mut client = client.get_connection().expect("they answer");
    for number in 0..=20 {
        assert_eq!(client.get(format!("key-{number}")), Ok(number), "by Redis Cluster");
        assert_eq!(
            plain.get(format!("key-{number}")),
            Ok(number),
            "by a group that has no shards left"
        );
    }
    assert!(plain.get("large") == Ok(large), "it is another one");
    assert!(ask(&["query"]).contains("group 2  shards 0 1 2 3 4 5 6 7 8 9"));
    assert!(ask(&["query", "1"]).starts_with("configuration 1\n"));
    assert!(second.has_snapshot(0), "its log grows for ever");
}
