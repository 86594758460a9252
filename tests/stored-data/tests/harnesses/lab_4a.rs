//! The harness of Lab 4A.

use cluster::Cluster;
use shardctrler::{Config as ShardConfig, ShardCtrlerServer};
use shardctrler_suite::{
    Client, Config, Groups, check, check_groups_and_balance, check_same_config, check_servers,
    group, group_with_gid_prefixed_servers,
    interface::{Answer, Clerk, NEWEST, NO_GROUP, Server},
    numbered, start_server,
};
use simulator::Sim;

use crate::shareable;

#[tokio::test(start_paused = true)]
async fn the_harness_returns_the_solutions_own_types() {
    assert_has_functions!(Config:
        all all_server_ids begin begin_with_test_title begun check_config_history cleanup cluster
        connect_all connect_client disconnect_client end end_section finish finish_test leader make
        make_client partition raft_status same_history shutdown_server sim start_server);
    assert_has_functions!(Client:
        bare inner_clerk join leave move_shard newest number query query_newest_config);

    let sim = Sim::new_without_watchdog(1);
    let cfg: Config = shareable(Config::make(&sim, 3, false));
    let mut client: Client = shareable(Config::make_client(&cfg, &cfg.all_server_ids()));
    let groups: Groups = group(1, &["x"]);
    let first: ShardConfig = Client::join(&mut client, groups).await;
    check(&sim, &[1], &first);
    check_servers(&sim, &first, 1, &["x"]);
    check_same_config(&sim, &first, &client.newest().await);

    assert_eq!(numbered(2, &["a"]), group_with_gid_prefixed_servers(2, &["a"]));
    let clerk: &mut shardctrler::Clerk = client.inner_clerk();
    let answer: Answer = Clerk::join(clerk, numbered(2, &["a"])).await;
    let second: ShardConfig = client.query(NEWEST).await;
    check_groups_and_balance(&sim, &[1, 2], &second);
    assert!(!second.shards.contains(&NO_GROUP));
    assert_eq!(answer, Ok(Some(second)));

    let cluster: &Cluster<ShardCtrlerServer> = cfg.cluster();
    start_server(cluster, 0);
    cfg.connect_all();
    let (_, _): (ShardConfig, ShardConfig) =
        (client.move_shard(0, 1).await, client.leave(&[1]).await);
    cfg.check_config_history(4).await;
    let (server, status): (ShardCtrlerServer, raft::Status) =
        (cluster.replica(0).expect("it has restarted"), cfg.raft_status(0));
    assert_eq!(Server::raft(&server).get_state().0, status.term);
}
