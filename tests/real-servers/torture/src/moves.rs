//! Lab 4: shards change hands while everything else goes wrong.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use linearizability::{Annotation, AnnotationKind};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use shardctrler::{Clerk, Gid, N_SHARDS};
use tokio::sync::Mutex;

use crate::clients::Seen;

/// The longest time between two changes.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// Gives the shards to `groups`, and changes that again and again, as the seed says, until all is over. At the end all groups have shards.
///
/// The task that has the `turn` is alone with the configuration, and finds all groups there: groups carry out one change after the other, and those of a minute would
/// wait for one large shard.
pub(crate) async fn go_on(
    mut clerk: Clerk,
    groups: BTreeMap<Gid, Vec<String>>,
    seed: u64,
    (seen, since): (Arc<Seen>, Instant),
    turn: Arc<Mutex<()>>,
) -> anyhow::Result<Vec<Annotation>> {
    clerk.join(groups.clone()).await?;
    let (mut rng, mut done) = (SmallRng::seed_from_u64(seed), Vec::new());
    let (mut absent, mut ours) = (BTreeMap::new(), None);
    while !seen.is_over.load(Ordering::Relaxed) {
        if absent.is_empty() {
            ours = None;
        }
        tokio::time::sleep(PAUSE_MAX.mul_f64(rng.random())).await;
        if ours.is_none() {
            ours = Some(turn.lock().await);
        }
        let (&gid, servers) =
            groups.iter().nth(rng.random_range(0..groups.len())).expect("there are groups");
        let at = seen.stamp(since);
        // While nobody is there, shards are nobody's, and their clients wait.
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
        seen.tell(since, &text);
        if absent.len() < groups.len() {
            seen.more_answers().await;
        }
        done.push(Annotation {
            at,
            until: Some(seen.stamp(since)),
            text,
            kind: AnnotationKind::Note,
        });
    }
    if !absent.is_empty() {
        clerk.join(absent).await?;
    }
    Ok(done)
}
