//! A bounded scenario for `lab explore`, see those of Lab 2 (`tests/suites/lab2-raft/src/bounded.rs`): one shard moves, and every fault that can happen meanwhile.

use std::time::Duration;

use simulator::{AllowedFaults, Case, Sim, cases};
use tokio::time::timeout;

use super::{config::Config, script::Script};

pub(super) const CASES: &[Case] = cases! {
    "4B" World "TestWorldHandOver4B" transfer_4b "Test: a bounded scenario, where a shard moves (4B)";
    "4B" World "TestWorldReturn4B" return_4b "Test: a bounded scenario, where a shard comes back (4B)";
    "4B" World "TestWorldPassThrough4B" pass_through_4b "Test: a bounded scenario, where a shard passes through (4B)";
};

/// Less than a group waits until it asks again for the next configuration: the course's 100 ms.
const BETWEEN: Duration = Duration::from_millis(50);

/// No fault lasts longer than a second, and no group needs that long after two of them.
const PATIENCE: Duration = Duration::from_secs(10);

/// Goal: a shard arrives whole, once, and with what is known of its clients. Method: two groups that follow a list of configurations; a client appends while
/// all shards go from one to the other.
async fn transfer_4b(sim: Sim) {
    let (cfg, script) = Script::with_groups(&sim, 2, false, None);
    script.next(&cfg, "0000000000");
    let mut client = cfg.make_client().logged();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.next(&cfg, "1111111111");
    answered(&sim, client.append("0", "b")).await;
    answered(&sim, client.append("0", "c")).await;
    must_be_whole(&sim, &cfg).await;
}

/// Goal: every journey of a shard is one of its own, also over snapshots. Method: all shards go to the other group and come back, which they may do before
/// they have arrived, and go once more; logs are trimmed all the time.
async fn return_4b(sim: Sim) {
    let (cfg, script) = Script::with_groups(&sim, 2, false, Some(100));
    script.next(&cfg, "0000000000");
    let mut client = cfg.make_client().logged();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.next(&cfg, "1111111111");
    script.next(&cfg, "0000000000");
    answered(&sim, client.append("0", "b")).await;
    script.next(&cfg, "1111111111");
    answered(&sim, client.append("0", "c")).await;
    must_be_whole(&sim, &cfg).await;
}

/// Goal: every group takes one configuration after the other. Method: all shards go from one group over another to a third, and the second change comes when
/// some groups have heard of the first and others have not: a group that goes straight to the newest has a shard that no group waits for, or waits for one that
/// no group sends. In the end the shards go to the group in the middle, which nobody would miss otherwise.
async fn pass_through_4b(sim: Sim) {
    let (cfg, script) = Script::with_groups(&sim, 3, false, None);
    script.next(&cfg, "0000000000");
    let mut client = cfg.make_client().logged();
    client.put("0", "a").await;
    sim.allow_faults(AllowedFaults::All);
    script.next(&cfg, "1111111111");
    tokio::time::sleep(BETWEEN).await;
    script.next(&cfg, "2222222222");
    answered(&sim, client.append("0", "b")).await;
    script.next(&cfg, "1111111111");
    must_be_whole(&sim, &cfg).await;
}

/// From now on there are no faults: what clients have written is there.
async fn must_be_whole(sim: &Sim, cfg: &Config) {
    let late = sim.allow_faults(AllowedFaults::None);
    repair(cfg);
    tokio::time::sleep(late).await;
    answered(sim, cfg.make_client().logged().get("0")).await;
    cfg.log().must_be_linearizable(sim, sim.title());
    cfg.end();
}

/// Waits for the answer to a client. What never comes need not be waited for until the test's whole time is over.
async fn answered<T>(sim: &Sim, call: impl Future<Output = T>) -> T {
    let answer = timeout(PATIENCE, call).await;
    answer.unwrap_or_else(|_| sim.fail(format!("a client has no answer after {} s", PATIENCE.as_secs())))
}

fn repair(cfg: &Config) {
    for group in cfg.all() {
        let cluster = &cfg.group(group).cluster;
        for i in 0..cluster.len() {
            cluster.crash_no_more(i);
            if cluster.is_alive(i) { cluster.connect(i) } else { cfg.start_server(group, i) }
        }
    }
}
