//! `mrcoordinator FILE...` coordinates a MapReduce job over the given input files.

use std::env;

fn main() -> anyhow::Result<()> {
    let files: Vec<String> = env::args().skip(1).collect();
    anyhow::ensure!(!files.is_empty(), "usage: mrcoordinator FILE...");
    mapreduce::coordinate(&files, 10)
}
