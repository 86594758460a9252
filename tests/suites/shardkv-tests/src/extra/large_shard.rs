//! An extra test for `DISK=1`, where groups send a large shard in pieces, as real servers do.

use simulator::{Case, Reliability::Unreliable, Sim, Symptom, cases};
use tokio::time::sleep;

use crate::{
    harness::{Config, Settings, join_first_group_and_put_ten_keys},
    ms,
};

/// The test that needs the real servers' transport, and so runs only with `DISK=1`.
pub const LARGE_SHARD_CASES: &[Case] = cases! {
    "4B" Extra "TestLargeShard4B" large_shard "Test: groups crash while a shard moves in pieces";
};

/// The number of values in the shard. A shard is sent in pieces of about 1 MiB, so these values
/// make three pieces.
const VALUES_IN_SHARD: usize = 5;
/// The size of each value in the shard.
const VALUE_BYTES: usize = 600 << 10;

/// Goal: a shard that moves in pieces arrives complete, whenever either group crashes. Method: the
/// network is unreliable, so a transfer takes long enough for a random crash to fall into it. The
/// small log limit puts partly received shards into snapshots.
async fn large_shard(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Unreliable).with_maxraftstate(1000))
        .begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    // Keys with the same first character are in the same shard.
    let pair =
        |number: usize| (format!("0-large-{number}"), number.to_string().repeat(VALUE_BYTES));
    let large: Vec<_> = (0..VALUES_IN_SHARD).map(pair).collect();
    for (key, value) in &large {
        ck.put(key, value).await;
    }
    for (to, from) in [(1, 0), (0, 1), (1, 0)] {
        cfg.join(&[to]).await;
        cfg.leave(&[from]).await;
        sleep(ms(cfg.random_number_for_faults(300))).await;
        let crashed = if cfg.random_number_for_faults(1) == 0 { to } else { from };
        cfg.shutdown_group(crashed);
        cfg.start_group(crashed);
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    for (key, value) in &large {
        let found = ck.get(key).await;
        sim.check_with_symptom(Symptom::WrongResult, found == *value,
            format!("the value of {key} has changed: {VALUE_BYTES} bytes were written, and {} bytes were read", found.len()),
        );
    }
    cfg.net().reliable(true);
    cfg.check_that_transfers_finish().await;
    cfg.end();
}
