//! Inspects each server's configurations directly.

use std::time::Duration;

use cluster::ServerHandle;
use shardctrler::{Config as ShardConfig, ConfigNum};
use shardctrler_tests::RunningServers;
use simulator::Sim;

use crate::ShardCtrlerServer;

/// How long a server may take to catch up. This allows for a few elections and the heartbeat after
/// them.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until every running server has configuration `newest`. Then checks directly that all
/// have the same configurations from 0 to `newest`, and no others.
pub(crate) async fn check_same_history(sim: &Sim, servers: RunningServers<'_>, newest: ConfigNum) {
    let histories = histories_after_catch_up(sim, servers, newest).await;
    for (server, history) in histories.iter().enumerate() {
        let made = history.len() - 1;
        let seen = format!("{newest} changes were asked for, but {made} were made");
        sim.check(made as u64 == newest, seen);
        for (num, (one, other)) in (0..).zip(histories[0].iter().zip(history)) {
            sim.check(
                one.num == num,
                format!("the configuration stored at position {num} has the number {}", one.num),
            );
            if one != other {
                sim.fail(format!(
                        "two servers disagree about configuration {num}; they are at positions 0 and {server} in the list of running servers\n  {one:?}\n  {other:?}"
                    ));
            }
        }
    }
}

/// Waits until each running server has reached `newest`, and returns all their configurations.
/// The wait is needed because followers learn of a commit later than the leader.
async fn histories_after_catch_up(
    sim: &Sim,
    servers: RunningServers<'_>,
    newest: ConfigNum,
) -> Vec<Vec<ShardConfig>> {
    let since = sim.now();
    loop {
        let newest_of: Vec<_> = map_server_histories(servers, |all| all.len() - 1);
        if newest_of.iter().all(|&num| num as u64 >= newest) {
            return map_server_histories(servers, <[_]>::to_vec);
        }
        let in_time = sim.now() - since < CATCH_UP_TIMEOUT;
        let message = format!(
            "some running servers did not reach configuration {newest} within {CATCH_UP_TIMEOUT:?}; \
                 the newest configuration of each running server is: {newest_of:?}"
        );
        sim.check(in_time, message);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Calls `look` on the configurations of each running server.
fn map_server_histories<T>(
    servers: RunningServers<'_>,
    look: impl Fn(&[ShardConfig]) -> T,
) -> Vec<T> {
    let look = |server: &ServerHandle| {
        server.downcast::<ShardCtrlerServer>().rsm().inspect(|it| look(it.machine().configs()))
    };
    servers().iter().map(look).collect()
}
