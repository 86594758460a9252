//! `mrworker APP` runs map and reduce tasks with the application `APP`.

use std::env;

use anyhow::Context;
use mapreduce::apps;

fn main() -> anyhow::Result<()> {
    let name =
        env::args().nth(1).with_context(|| format!("usage: mrworker APP\n{}", apps::list()))?;
    mapreduce::work(&*apps::application(&name)?)
}
