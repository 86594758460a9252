//! `mrcoordinator FILE...` coordinates a MapReduce job over the given input files.

use std::{env, fs, thread, time::Duration};

use anyhow::{Context, Result, ensure};

/// The number of reduce tasks, as in the course.
const REDUCES: u32 = 10;

fn main() -> Result<()> {
    let files: Vec<String> = env::args().skip(1).collect();
    let has_option = files.iter().any(|file| file.starts_with('-'));
    ensure!(!files.is_empty() && !has_option, "usage: mrcoordinator FILE... (without options)");
    // A missing file would end every worker, and the job would never finish.
    for file in &files {
        fs::metadata(file).with_context(|| format!("cannot read {file}"))?;
    }
    mapreduce::coordinate(&files, REDUCES)?;
    // As in the course, the workers get another second to learn that the job is done.
    thread::sleep(Duration::from_secs(1));
    Ok(())
}
