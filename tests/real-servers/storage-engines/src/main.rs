//! Compares our log with two storage engines: redb (a B-tree) and fjall (a log-structured merge
//! tree). Run `make bench-engines`, or choose a disk with `make bench-engines ARGS=/mnt/disk`.
//!
//! Each engine gets the workload of a busy leader. Every save writes a small header and some new
//! records, and must be durable before the next. Old records are discarded from time to time, as
//! after a snapshot. The engines run alternately on the same disk, so the ratios are meaningful.

mod stores;

use std::{
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

use anyhow::Context;
use stores::{Fjall, Ours, Redb, Store};

/// The numbers of records per save, which correspond to the numbers of concurrent clients.
const BATCHES: [u64; 4] = [1, 16, 64, 256];
const RECORD_BYTES: usize = 300;
/// How long each engine runs before the benchmark switches to the next engine.
const TURN: Duration = Duration::from_millis(700);
/// How many times each engine runs for each batch size.
const TURNS: usize = 5;
/// The number of records that are kept when old ones are discarded.
const KEPT: u64 = 50_000;

/// The results of a measurement.
#[derive(Clone, Copy, Debug, Default)]
struct Measured {
    records: u64,
    written: u64,
    time: Duration,
}

fn main() -> anyhow::Result<()> {
    let folder = std::env::args().nth(1).map_or_else(|| PathBuf::from("."), PathBuf::from);
    let folder = tempfile::tempdir_in(&folder).with_context(|| folder.display().to_string())?;
    println!("records per second, and bytes written per record of {RECORD_BYTES} bytes\n");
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

/// Saves batches of `batch` records to `store` for the time `TURN`, and adds the results to
/// `measured`. `next` is the number of the next record.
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

/// Returns the total bytes that this process has written to disk.
fn written() -> anyhow::Result<u64> {
    let text = fs::read_to_string("/proc/self/io")?;
    let line = text.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    Ok(line.context("unexpected format in /proc/self/io")?.parse()?)
}
