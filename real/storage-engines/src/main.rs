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
use stores::{Fjall, PersisterStore, Redb, Store};

/// The numbers of records per save, which correspond to the numbers of concurrent clients.
const BATCH_SIZES: [u64; 4] = [1, 16, 64, 256];
const RECORD_BYTES: usize = 300;
/// How long each engine runs before the benchmark switches to the next engine.
const MEASUREMENT_DURATION: Duration = Duration::from_millis(700);
/// How many times each engine runs for each batch size.
const MEASUREMENTS_PER_ENGINE: usize = 5;
/// The number of records that are kept when old ones are discarded.
const RETAINED_RECORDS: u64 = 50_000;

/// The results of a measurement.
#[derive(Clone, Copy, Debug, Default)]
struct Measurement {
    records: u64,
    written: u64,
    time: Duration,
}

fn main() -> anyhow::Result<()> {
    let folder = std::env::args().nth(1).map_or_else(|| PathBuf::from("."), PathBuf::from);
    let folder = tempfile::tempdir_in(&folder).with_context(|| folder.display().to_string())?;
    println!(
        "each cell shows the records saved per second, and then the bytes written to disk \
         for each record of {RECORD_BYTES} bytes\n"
    );
    println!("| records per save | our storage | redb | fjall |\n| --- | --- | --- | --- |");
    for batch in BATCH_SIZES {
        let path = |name: &str| folder.path().join(format!("{name}-{batch}"));
        let mut stores: [Box<dyn Store>; 3] = [
            Box::new(PersisterStore::open(&path("ours"))?),
            Box::new(Redb::open(&path("redb"))?),
            Box::new(Fjall::open(&path("fjall"))?),
        ];
        let (mut measured, mut next) = ([Measurement::default(); 3], [1; 3]);
        for _ in 0..MEASUREMENTS_PER_ENGINE {
            for ((store, measured), next) in stores.iter_mut().zip(&mut measured).zip(&mut next) {
                measure_saves(&mut **store, batch, next, measured)?;
            }
        }
        let cells = measured.map(|Measurement { records, written, time }| {
            format!("{:.0}, {}", records as f64 / time.as_secs_f64(), written / records)
        });
        println!("| {batch} | {} |", cells.join(" | "));
    }
    Ok(())
}

/// Saves batches of `batch` records to `store` for the time `MEASUREMENT_DURATION`, and adds the
/// results to `measured`. `next` is the number of the next record.
fn measure_saves(
    store: &mut dyn Store,
    batch: u64,
    next: &mut u64,
    measured: &mut Measurement,
) -> anyhow::Result<()> {
    let record = vec![b'x'; RECORD_BYTES];
    let (since, before) = (Instant::now(), bytes_written_by_process()?);
    while since.elapsed() < MEASUREMENT_DURATION {
        store.save(*next..*next + batch, &record)?;
        *next += batch;
        if next.is_multiple_of(RETAINED_RECORDS)
            || *next / RETAINED_RECORDS > (*next - batch) / RETAINED_RECORDS
        {
            store.discard_records_before(next.saturating_sub(RETAINED_RECORDS))?;
        }
        measured.records += batch;
    }
    measured.time += since.elapsed();
    measured.written += bytes_written_by_process()? - before;
    Ok(())
}

/// Returns the total bytes that this process has written to disk.
fn bytes_written_by_process() -> anyhow::Result<u64> {
    let text = fs::read_to_string("/proc/self/io")?;
    let line = text.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    Ok(line.context("unexpected format in /proc/self/io")?.parse()?)
}
