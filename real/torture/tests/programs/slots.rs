//! Lab 4: Redis commands that involve several keys.

use std::collections::BTreeSet;

use redis::{Commands, cmd};

use crate::harness::{Group, kvctl_output, random_loopback_host, wait_until, wait_until_healthy};

/// As in Redis Cluster, the keys of one command must have the same slot, and each group lists only
/// its own keys.
#[test]
fn the_keys_of_a_command_must_share_a_slot() {
    let host = random_loopback_host();
    let controller = Group::start("ctrlerd", &host, 7000, &[]);
    let start = |gid: &str, port| {
        Group::start(
            "shardserver",
            &host,
            port,
            &["--gid", gid, "--controller", &controller.addresses()],
        )
    };
    let mut groups = [start("1", 7100), start("2", 7200)];
    for (gid, group) in ["1", "2"].iter().zip(&groups) {
        kvctl_output(&["--controller", &controller.addresses(), "join", gid, &group.addresses()]);
    }
    let urls = groups.each_ref().map(|group| format!("redis://{}", group.redis_address(0)));
    let connect = |url: &String| {
        redis::Client::open(url.as_str())
            .and_then(|client| client.get_connection())
            .expect("the client connects")
    };
    for mut client in urls.iter().map(connect) {
        let mut is_ready = || -> redis::RedisResult<bool> {
            let info: String = cmd("CLUSTER").arg("INFO").query(&mut client)?;
            Ok(info.contains("cluster_state:ok") && info.contains("cluster_size:2"))
        };
        wait_until("both groups serve their slots", || is_ready() != Ok(false));
    }
    let client = redis::cluster::ClusterClient::new(urls.to_vec()).expect("addresses");
    let mut client = client.get_connection().expect("the servers answer");
    let names: BTreeSet<String> = (0..40).map(|number| format!("{{{number}}}name")).collect();
    for name in &names {
        let () = client.set(name, "x").expect("the write succeeds");
    }

    for mut client in urls.iter().map(connect) {
        let mut transaction = redis::pipe();
        transaction
            .atomic()
            .set("{7}name", "x")
            .ignore()
            .append("{7}name", "y")
            .mget(&["{7}name", "{7}other"]);
        assert_eq!(transaction.query(&mut client), Ok((2, [Some("xy".to_owned()), None])));
        let refused = client.del::<_, ()>(&["{7}name", "{8}name"]).expect_err("two slots");
        assert_eq!(refused.code(), Some("CROSSSLOT"), "{refused}");
        for command in [cmd("KEYS").arg("*"), cmd("SCAN").arg(0), &mut cmd("DBSIZE")] {
            let refused = command.query::<()>(&mut client).expect_err("it would miss other groups");
            assert!(refused.to_string().contains("--elsewhere moved"), "{refused}");
        }
    }

    // A server that redirects its clients lists its own group's keys, as in Redis Cluster.
    for group in &mut groups {
        group.arguments.push("--elsewhere=moved".into());
        group.restart_all();
    }
    wait_until_healthy(&["--controller", &controller.addresses()]);
    let mut found = Vec::new();
    for mut client in urls.iter().map(connect) {
        let keys: Vec<String> = client.keys("*name").expect("a list");
        assert_eq!(cmd("DBSIZE").query(&mut client), Ok(keys.len()));
        let scanned: BTreeSet<String> =
            client.scan().expect("a list").map(|key| key.expect("a key")).collect();
        assert_eq!(scanned, keys.iter().cloned().collect());
        found.extend(keys);
    }
    assert_eq!((found.len(), found.into_iter().collect::<BTreeSet<_>>()), (40, names));
}
