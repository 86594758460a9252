//! Storage for Raft: the log of our own compared with two engines, a B-tree and a log-structured tree. `make bench-engines`, or in another folder, on another
//! disk: `make bench-engines ARGS=/mnt/disk`.
//!
//! Each is given what a busy leader saves: a small head, and some new records, durable before the next save; and now and then a snapshot is
//! taken, after which the older records can go. They take turns on the same disk, and what counts are the ratios.

mod stores;

use std::{
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

use anyhow::Context;
use stores::{Fjall, Ours, Redb, Store};

/// How many records become durable together: one client, some, many.
const BATCHES: [u64; 4] = [1, 16, 64, 256];
const RECORD_BYTES: usize = 300;
/// How long a turn takes, and how many each has.
const TURN: Duration = Duration::from_millis(700);
const TURNS: usize = 5;
/// So many records are kept at least; twice as many are halved.
const KEPT: u64 = 50_000;

/// What has come of it.
#[derive(Clone, Copy, Debug, Default)]
struct Measured {
    records: u64,
    written: u64,
    time: Duration,
}

fn main() -> anyhow::Result<()> {
    let folder = std::env::args().nth(1).map_or_else(|| PathBuf::from("."), PathBuf::from);
    let folder = tempfile::tempdir_in(&folder).with_context(|| folder.display().to_string())?;
    println!("records per second, and bytes written for each of {RECORD_BYTES}\n");
    println!("| records per save | ours | redb | fjall |\n| --- | --- | --- | --- |");
    for batch in BATCHES {
        let path = |name: &str| folder.path().join(format!("{name}-{batch}"));
        let mut stores: [Box<dyn Store>; 3] = [
            Box::new(Ours::open(&path("ours"))?),
            Box::new(Redb::open(&path("redb"))?),
            Box::new(Fjall::open(&path("fjall"))?),
        ];
        let (mut measured, mut next) = ([Measured::default(); 3], [1; 3]);
        for _ in 0..TURNS {
            for ((store, measured), next) in stores.iter_mut().zip(&mut measured).zip(&mut next) {
                take_turn(&mut **store, batch, next, measured)?;
            }
        }
        let cells = measured.map(|Measured { records, written, time }| {
            format!("{:.0}, {}", records as f64 / time.as_secs_f64(), written / records)
        });
        println!("| {batch} | {} |", cells.join(" | "));
    }
    Ok(())
}

fn take_turn(
    store: &mut dyn Store,
    batch: u64,
    next: &mut u64,
    measured: &mut Measured,
) -> anyhow::Result<()> {
    let record = vec![b'x'; RECORD_BYTES];
    let (since, before) = (Instant::now(), written()?);
    while since.elapsed() < TURN {
        store.save(*next..*next + batch, &record)?;
        *next += batch;
        if next.is_multiple_of(KEPT) || *next / KEPT > (*next - batch) / KEPT {
            store.forget(next.saturating_sub(KEPT))?;
        }
        measured.records += batch;
    }
    measured.time += since.elapsed();
    measured.written += written()? - before;
    Ok(())
}

/// Bytes that this process has sent to the disk.
fn written() -> anyhow::Result<u64> {
    let text = fs::read_to_string("/proc/self/io")?;
    let line = text.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    Ok(line.context("an unknown format")?.parse()?)
}
