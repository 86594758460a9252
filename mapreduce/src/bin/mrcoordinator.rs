//! `mrcoordinator FILE...` coordinates a MapReduce job over the given input files.

use std::{env, thread, time::Duration};

fn main() -> anyhow::Result<()> {
    let files: Vec<String> = env::args().skip(1).collect();
    anyhow::ensure!(!files.is_empty(), "usage: mrcoordinator FILE...");
    mapreduce::coordinate(&files, 10)?;
    // As in the course, the workers get another second to learn that the job is done.
    thread::sleep(Duration::from_secs(1));
    Ok(())
}
