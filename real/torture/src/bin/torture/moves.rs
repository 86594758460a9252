//! In Lab 4, keeps changing the configuration while the faults are injected.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use linearizability::{Annotation, AnnotationKind};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use shardctrler::{Clerk, Gid, N_SHARDS};
use tokio::sync::Mutex;

use crate::clients::HistoryRecorder;

/// The longest pause between two configuration changes.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// Makes `groups` join, and then makes random joins, leaves and moves until the test is over. At
/// the end, all groups that have left join again.
///
/// This task holds `config_lock` from the time a group leaves until all groups have joined again.
/// The task that moves a large shard takes the same lock, so it finds all groups present, and no
/// changes pile up behind its slow transfer.
pub(crate) async fn change_configuration_at_random(
    mut clerk: Clerk,
    groups: BTreeMap<Gid, Vec<String>>,
    seed: u64,
    (recorder, since): (Arc<HistoryRecorder>, Instant),
    config_lock: Arc<Mutex<()>>,
) -> anyhow::Result<Vec<Annotation>> {
    clerk.join(groups.clone()).await?;
    let (mut rng, mut done) = (SmallRng::seed_from_u64(seed), Vec::new());
    let (mut absent, mut guard) = (BTreeMap::new(), None);
    while !recorder.is_over.load(Ordering::Relaxed) {
        if absent.is_empty() {
            guard = None;
        }
        tokio::time::sleep(PAUSE_MAX.mul_f64(rng.random())).await;
        if guard.is_none() {
            guard = Some(config_lock.lock().await);
        }
        let (&gid, servers) =
            groups.iter().nth(rng.random_range(0..groups.len())).expect("there are groups");
        let at = recorder.next_timestamp(since);
        // If all groups have left, the shards have no owner, and the clients wait until a group
        // joins again.
        let text = if let Some(servers) = absent.remove(&gid) {
            clerk.join(BTreeMap::from([(gid, servers)])).await?;
            format!("group {gid} joins")
        } else if rng.random_ratio(1, 3) {
            clerk.leave(&[gid]).await?;
            absent.insert(gid, servers.clone());
            format!("group {gid} leaves")
        } else {
            let shard = rng.random_range(0..N_SHARDS);
            clerk.move_shard(shard, gid).await?;
            format!("shard {shard} moves to group {gid}")
        };
        recorder.print_event(since, &text);
        if absent.len() < groups.len() {
            recorder.wait_for_progress().await;
        }
        done.push(Annotation {
            at,
            until: Some(recorder.next_timestamp(since)),
            text,
            kind: AnnotationKind::Note,
        });
    }
    if !absent.is_empty() {
        clerk.join(absent).await?;
    }
    Ok(done)
}
