//! Extra tests: how long a client may have to wait, and how much may be stored.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use run_protocol::Clock;
use simulator::{Case, Reliability::Reliable, Sim, Symptom, cases};
use tokio::time::{Instant, sleep};

use crate::harness::{Config, ExpectedValues, Settings, key2shard};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra slow "TestLatencyStrict4B" unaffected_shards_keep_low_latency "Test: operations on unaffected shards during a change";
    "4B" Extra "TestWaitingClientsStrict4B" rejected_requests_keep_log_short "Test: log size while clients wait for a shard";
};

/// The longest round trip to a group. The request, the entry, the acknowledgement and the reply
/// take up to 6 ms each.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(4 * 6);

/// Goal: a change does not delay a client whose shard it does not affect.
/// Method: one client per key reads and writes without a pause while half of the shards move away
/// and back, in a store of a hundred thousand bytes. An operation on the other shards may take two
/// round trips, or one round trip more than it takes without changes, whichever is longer.
async fn unaffected_shards_keep_low_latency(sim: Sim) {
    let settings = Settings::new(Reliable).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    let before = cfg.join(&[0]).await;
    ExpectedValues::put_random_values(&cfg, &mut ck, 100, 1000).await;
    let after = cfg.join(&[1]).await;
    cfg.wait_for_shard_transfers(&[0, 1, 2], Duration::from_secs(2)).await;
    cfg.leave(&[1]).await;
    cfg.wait_for_shard_transfers(&[0, 1, 2], Duration::from_secs(2)).await;

    let stays = |key: &usize| {
        let shard = key2shard(&key.to_string());
        before.shards[shard] == after.shards[shard]
    };
    let stop = Arc::new(AtomicBool::new(false));
    let longest = Arc::new(Mutex::new(Duration::ZERO));
    let clients: Vec<_> = (0..10)
        .filter(stays)
        .map(|key| {
            tokio::spawn(measure_operation_latency(cfg.clone(), key, longest.clone(), stop.clone()))
        })
        .collect();
    sim.check(
        clients.len() == 5,
        format!(
            "{} of the ten keys stay with their group during the change, but the test expects five",
            clients.len()
        ),
    );
    sleep(Duration::from_secs(2)).await;
    let in_quiet = std::mem::take(&mut *longest.lock().unwrap_or_else(PoisonError::into_inner));
    for _ in 0..3 {
        cfg.join(&[1]).await;
        sleep(Duration::from_secs(1)).await;
        cfg.leave(&[1]).await;
        sleep(Duration::from_secs(1)).await;
    }
    stop.store(true, Ordering::Release);
    for client in clients {
        client.await.expect("the client does not panic");
    }
    let longest = *longest.lock().unwrap_or_else(PoisonError::into_inner);
    let most = (2 * ROUND_TRIP_MAX).max(in_quiet + ROUND_TRIP_MAX);
    // The check is skipped on the real clock, where it would measure how busy the machine is.
    sim.check(
        longest <= most || sim.clock() == Clock::Real,
        format!("an operation on an unaffected shard took {longest:?}, but the limit is {most:?}"),
    );
    cfg.end();
}

/// Reads and writes one key until stopped, and records the longest duration of an operation.
async fn measure_operation_latency(
    cfg: Config,
    key: usize,
    longest: Arc<Mutex<Duration>>,
    stop: Arc<AtomicBool>,
) {
    let mut client = cfg.make_client();
    let key = key.to_string();
    // The first call of a client has to find the group.
    client.get(&key).await;
    while !stop.load(Ordering::Acquire) {
        let start = Instant::now();
        client.put(&key, "x").await;
        let put = Instant::now();
        client.get(&key).await;
        let slower = (put - start).max(put.elapsed());
        let mut longest = longest.lock().unwrap_or_else(PoisonError::into_inner);
        *longest = slower.max(*longest);
    }
}

/// Goal: a log stays short even if every new entry in it is rejected. Method: a dead group leaves,
/// and clients keep asking the new owner for shards that cannot arrive. Error: a server checks the
/// size of its log only after entries that change its state.
async fn rejected_requests_keep_log_short(sim: Sim) {
    const RAFT_STATE_BYTES_MAX: usize = 1000;
    let settings =
        Settings::new(Reliable).with_maxraftstate(RAFT_STATE_BYTES_MAX).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 10).await;
    cfg.shutdown_group(0);
    cfg.join(&[1]).await;
    cfg.leave(&[0]).await;
    let wait = |key: usize| {
        let mut client = cfg.make_client();
        tokio::spawn(async move { client.put(&format!("{key}-new"), &"x".repeat(100)).await })
    };
    let clients: Vec<_> = (0..5).map(wait).collect();
    sleep(Duration::from_secs(4)).await;
    let size = cfg
        .group(1)
        .cluster
        .persisters()
        .iter()
        .map(raft_storage::persister::Persister::raft_state_size)
        .max()
        .unwrap_or(0);
    let message = format!(
        "the log of a server in group 101 has grown to {size} bytes while the group could only \
         reject requests, but maxraftstate is \
         {RAFT_STATE_BYTES_MAX}: a rejected entry takes up space too, so check the size after every entry"
    );
    let judging = sim.judge_rule();
    // The official tests also allow a log to grow to eight times `maxraftstate`.
    sim.check_with_symptom(Symptom::LogTooLarge, size <= 8 * RAFT_STATE_BYTES_MAX, message);
    drop(judging);
    cfg.start_group(0);
    for client in clients {
        client.await.expect("the client does not panic");
    }
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}
