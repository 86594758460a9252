//! The harness of Lab 4B.

use std::time::Duration;

use cluster::Cluster;
use shardctrler::Config as Configuration;
use shardkv::ShardKvServer;
use shardkv_suite::{
    AppenderSettings, Appenders, Appending, Client, Config, ExpectedValues, Group, RandomOpClients,
    RandomOps, SERVERS, SERVERS_PER_GROUP, Script, ScriptedController, Values, interface::Server,
    join_first_group_and_put_ten_keys, ten_keys,
};
use simulator::Sim;

use crate::shareable;

const TRANSFER_TIME_MAX: Duration = Duration::from_secs(30);

#[tokio::test(start_paused = true)]
async fn the_harness_returns_the_solutions_own_types() {
    assert_has_functions!(Config:
        all all_group_indices begin begin_with_test_title begun check_log_and_snapshot_sizes
        check_logs connect_client controller_leader disconnect_client end group groups_serving
        isolate join leader leave log make make_client make_fast make_without_real_clock_latency
        move_shard must_serve net newest operation_log query_newest_config random random_fault
        random_number_for_faults random_number_up_to random_pause random_pause_duration
        random_string replicas running_servers serving set_server_isolated settle
        shutdown_controller shutdown_controller_server shutdown_group shutdown_server sim
        start_controller start_group start_server storage_size wait_for_shard_transfers
        wait_until_owners_serve_shards with_groups);
    assert_has_functions!(Client: append check check_value get logged name put with_operation_log);
    assert_has_functions!(Group: names server_names);
    assert_has_functions!(Appenders: stop stop_and_collect_values values);

    let sim = Sim::new_without_watchdog(1);
    let cfg: Config = shareable(Config::with_groups(&sim, 2, false, None));
    let (client, values): (Client, Values) = join_first_group_and_put_ten_keys(&cfg).await;
    let mut client = shareable(client);
    let settings: Appending = AppenderSettings { length: 1, pause: None, made_by_main: true };
    let appenders: Appenders = AppenderSettings::start(settings, &cfg, values);
    let joined: Configuration = Config::join(&cfg, &[1]).await;
    cfg.wait_until_owners_serve_shards(&joined, &[0, 9], TRANSFER_TIME_MAX).await;
    let mut values: ExpectedValues = appenders.values().await;
    ExpectedValues::append(&mut values, &cfg, &mut client, 0, 1).await;
    values.verify_and_append(&cfg, &mut client, 1).await;
    values.verify_all_keys(&mut client).await;
    values.verify_key(&mut client, 0).await;

    let moved: Configuration = cfg.move_shard(0, 1).await;
    assert_eq!(moved, cfg.query_newest_config().await);
    let left: Configuration = cfg.leave(&[0]).await;
    let group: &Group = cfg.group(1);
    assert_eq!(left.groups[&group.gid], group.server_names());
    let cluster: &Cluster<ShardKvServer> = &group.cluster;
    let servers: Vec<ShardKvServer> = cfg.running_servers(1);
    assert_eq!((servers.len(), cluster.len()), (SERVERS, SERVERS_PER_GROUP));
    let leader = Config::leader(&cfg, 1).expect("the group has served a key");
    assert!(Server::raft(&servers[leader]).get_state().1);
    let _ten_keys = async || ten_keys(&cfg).await;
}

#[tokio::test(start_paused = true)]
async fn a_script_replaces_the_controller() {
    assert_has_functions!(Script: add_configuration next start with_groups);
    let sim = Sim::new_without_watchdog(1);
    let (cfg, script): (Config, ScriptedController) = ScriptedController::start(&sim, false, None);
    let first: Configuration = shareable(script.clone()).add_configuration(&cfg, "0000011111");
    assert_eq!(first.shards[9], cfg.group(1).gid);

    let mut client = cfg.make_client();
    let values = ExpectedValues::fill(&cfg, &mut client, 2, 1).await;
    values.verify(&mut client).await;
    values.verify_one(&mut client, 0).await;
    assert_eq!(ExpectedValues::put_random_values(&cfg, &mut client, 1, 3).await.0[0].len(), 3);
    let clients: RandomOps = RandomOpClients::start(&cfg);
    RandomOpClients::stop(&clients);
    clients.join().await;
}
