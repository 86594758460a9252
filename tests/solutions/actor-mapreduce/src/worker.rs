//! The worker.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufReader, BufWriter, Write},
    process,
};

use anyhow::{Context, Result};
use tempfile::NamedTempFile;

use crate::{Application, Reply, Request, SOCKET, Task, Values, ihash, rpc};

/// Runs tasks until the coordinator says that the job is done, or has exited.
pub fn work(app: &dyn Application) -> Result<()> {
    let mut finished = None;
    loop {
        finished = Some(match rpc::call(SOCKET, &Request { worker: process::id(), finished }) {
            Ok(Reply::Map { id, file, reduces }) => map(app, id, &file, reduces)?,
            Ok(Reply::Reduce { id, maps }) => reduce(app, id, maps)?,
            Ok(Reply::Quit) | Err(_) => return Ok(()),
        });
    }
}

/// Writes a temporary file and renames it, so that no reader sees a partial file.
fn publish(name: &str, fill: impl FnOnce(&mut dyn Write) -> Result<()>) -> Result<()> {
    let mut out = BufWriter::new(NamedTempFile::new_in(".")?);
    fill(&mut out)?;
    out.into_inner().map_err(std::io::IntoInnerError::into_error)?.persist(name)?;
    Ok(())
}

fn map(app: &dyn Application, id: u32, file: &str, reduces: u32) -> Result<Task> {
    let contents = fs::read(file).with_context(|| format!("reading {file}"))?;
    let mut buckets = vec![Vec::new(); reduces as usize];
    app.map(file, &contents, &mut |key, value| {
        buckets[(ihash(key) % reduces) as usize].push((key.to_owned(), value.to_owned()));
    });
    for (y, pairs) in buckets.iter().enumerate() {
        publish(&format!("mr-{id}-{y}"), |out| Ok(serde_json::to_writer(out, pairs)?))?;
    }
    Ok(Task::Map(id))
}

fn reduce(app: &dyn Application, id: u32, maps: u32) -> Result<Task> {
    let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for x in 0..maps {
        let name = format!("mr-{x}-{id}");
        let file = File::open(&name).with_context(|| format!("opening {name}"))?;
        let pairs: Vec<(String, String)> = serde_json::from_reader(BufReader::new(file))?;
        for (key, value) in pairs {
            groups.entry(key).or_default().push(value);
        }
    }
    publish(&format!("mr-out-{id}"), |out| {
        for (key, values) in &groups {
            let values: Values = values.iter().map(String::as_str).collect();
            writeln!(out, "{key} {}", app.reduce(key, &values))?;
        }
        Ok(())
    })?;
    Ok(Task::Reduce(id))
}
