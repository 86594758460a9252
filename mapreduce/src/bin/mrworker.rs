//! `mrworker APP` runs map and reduce tasks with the application `APP`.

use std::env;

use anyhow::{Result, bail};
use mapreduce::apps;

fn main() -> Result<()> {
    match &env::args().skip(1).collect::<Vec<_>>()[..] {
        [name] if !name.starts_with('-') => mapreduce::work(&*apps::application(name)?),
        _ => bail!("usage: mrworker APP (without options)\n{}", apps::list()),
    }
}
