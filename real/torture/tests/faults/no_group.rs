//! Redis clients of a sharded cluster that has no group.

use std::collections::BTreeMap;

use kv_cluster::NO_GROUP_MESSAGE;

use crate::{
    clusters::{Wiring, names, run, sleep_ms},
    redis::{RedisClient, lab_4_front_end},
};

/// The server learns of a join only later, and must not refuse the commands that arrive meanwhile.
#[test]
fn commands_are_refused_exactly_while_there_is_no_group() {
    run(async {
        let wiring = Wiring::new(1);
        let mut controller = wiring.start_shardctrler();
        let servers = wiring.start_real_group(1, "a");
        let front_end = lab_4_front_end(&servers[0], wiring.ends("controller"), wiring.make_end());
        let mut client = RedisClient::connect(&front_end);
        controller.newest().await;
        for _ in 0..2 {
            for command in ["SET k v", "STRLEN k"] {
                assert_eq!(client.call(command).await, format!("-UNAVAILABLE {NO_GROUP_MESSAGE}"));
            }
            controller.join(BTreeMap::from([(1, names("a"))])).await.expect("the gid is absent");
            assert_eq!(client.call("STRLEN k").await, ":0");
            controller.leave(&[1]).await.expect("the group has joined");
            sleep_ms(2000).await;
        }
    });
}
