//! A gid that comes back on other servers must not cost an acknowledged write.

use futures::future::join_all;
use kvsrv1::KvClerk;
use shardkv::ShardKvServer;
use shardkv1::shardcfg::ShardConfig;

use crate::clusters::{Wiring, empty_disks, names, run, sleep_ms, within_ms};

const KEYS: [&str; 10] = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"];

fn stop(wiring: &Wiring, group: &str, servers: &[ShardKvServer]) {
    names(group).into_iter().for_each(|name| wiring.net.delete_server(name));
    servers.iter().for_each(ShardKvServer::kill);
}

/// Group `gid` hands over its shards, and joins again on new servers. Their queries to the
/// controller are slow, so clients reach them while they replay. With `restarts`, the new servers
/// also restart in configuration 1 or 2.
async fn check_rejoin(gid: u64, restarts: bool) {
    let wiring = Wiring::new(gid);
    let mut controller = wiring.start_shardctrler();
    let old = [(1, "a"), (2, "b")]
        .map(|(gid, group)| (group, wiring.start_shardkv(gid, group, &empty_disks())));
    controller.join([(1, names("a"))].into()).await.expect("the gid is new");
    let mut clerk = wiring.shardkv_clerk();
    for key in KEYS {
        clerk.put(key, "old").await;
    }
    controller.join([(2, names("b"))].into()).await.expect("the gid is new");
    let left = controller.leave(&[gid]).await.expect("the group has joined").num;
    while !old.iter().flat_map(|(_, servers)| servers).all(|server| server.has_settled(left)) {
        sleep_ms(100).await;
    }
    let (group, servers) = &old[gid as usize - 1];
    stop(&wiring, group, servers);

    let (slow, disks) = (wiring.with_reply_delay_ms(300), empty_disks());
    let new = slow.start_shardkv(gid, "c", &disks);
    controller.join([(gid, names("c"))].into()).await.expect("the group has left");
    if restarts {
        while new.iter().all(|server| server.rsm().inspect(|group| group.config.num == 0)) {
            sleep_ms(10).await;
        }
        stop(&wiring, "c", &new);
        slow.start_shardkv(gid, "c", &disks);
    }
    let append_and_read = async |key| {
        let mut clerk = wiring.shardkv_clerk();
        clerk.append(key, " new").await;
        sleep_ms(5000).await;
        assert_eq!(clerk.get(key).await, "old new", "key {key}");
    };
    join_all(KEYS.map(append_and_read)).await;
}

#[test]
fn a_group_of_lab_4b_that_joins_again_loses_no_write() {
    for (gid, restarts) in [(1, false), (1, true), (2, false)] {
        run(check_rejoin(gid, restarts));
    }
}

/// The guard for new groups must not make an established group depend on the controller.
#[test]
fn a_group_with_data_resumes_without_the_controller() {
    run(async {
        let (wiring, disks) = (Wiring::new(1), empty_disks());
        let mut controller = wiring.start_shardctrler();
        let servers = wiring.start_shardkv(1, "a", &disks);
        controller.join([(1, names("a"))].into()).await.expect("the gid is new");
        let mut clerk = wiring.shardkv_clerk();
        clerk.put("k", "v").await;
        names("controller").into_iter().for_each(|name| wiring.net.delete_server(name));
        stop(&wiring, "a", &servers);
        wiring.start_shardkv(1, "a", &disks);
        sleep_ms(5000).await;
        assert_eq!(clerk.get("k").await, "v");
    });
}

/// The new group has no sessions yet, so only the controller can tell that it has caught up.
#[test]
fn a_new_group_changes_its_leader_without_the_controller() {
    run(async {
        let wiring = Wiring::new(1);
        let mut controller = wiring.start_shardctrler();
        wiring.start_shardkv(1, "a", &empty_disks());
        let new = wiring.start_shardkv(2, "b", &empty_disks());
        controller.join([(1, names("a"))].into()).await.expect("the gid is new");
        let config = controller.join([(2, names("b"))].into()).await.expect("the gid is new");
        let key_of = |gid| KEYS.iter().find(|key| config.shards[shardkv::key2shard(key)] == gid);
        let [old_key, new_key] = [1, 2].map(|gid| key_of(gid).expect("both groups have shards"));
        let mut clerk = wiring.shardkv_clerk();
        clerk.get(old_key).await;
        sleep_ms(3000).await;
        names("controller").into_iter().for_each(|name| wiring.net.delete_server(name));
        new.iter().filter(|server| server.raft().get_state().1).for_each(ShardKvServer::kill);
        sleep_ms(5000).await;
        assert_eq!(within_ms(5000, clerk.get(new_key)).await.as_deref(), Some(""));
    });
}

#[test]
fn lab_5_ignores_a_configuration_that_only_replaces_servers() {
    run(async {
        let wiring = Wiring::new(1);
        let first = wiring.start_shardkv1(&[(1, "a"), (1, "b")]).await;
        let written = wiring.shardkv1_clerk().put("k", "v", 0).await;
        assert_eq!(written, Ok(()));
        let replaced = ShardConfig { num: 2, groups: [(1, names("b"))].into(), ..first.clone() };
        wiring.shardkv1_controller().change_config_to(replaced).await;
        assert_eq!(wiring.shardkv1_controller().query().await, first);
        assert_eq!(wiring.shardkv1_clerk().get("k").await, Ok(("v".into(), 1)));
    });
}
