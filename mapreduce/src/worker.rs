//! The worker, which asks for a task, runs it, and reports it with its next request.

use std::{fs, io::Write, process, thread, time::Duration};

use anyhow::{Context, Result};

use crate::{Application, Reply, Request, SOCKET, Task, Values, rpc};

/// How long a worker without a task waits before it asks again.
const WAIT_INTERVAL: Duration = Duration::from_millis(100);

/// Keys, each with one value.
type Pairs = Vec<(String, String)>;

// lab: 1
/// Sends a `Request` with `rpc::call`, does what the `Reply` says, and repeats that until the job
/// is done or no coordinator answers. `run_map` and `run_reduce` run the tasks, and the next
/// request reports each as `finished`.
///
/// # Errors
/// Fails if a file cannot be read or written. To the coordinator this looks like a crash, so it
/// gives the task to another worker.
pub fn work(app: &dyn Application) -> Result<()> {
    let mut request = Request { worker: process::id(), finished: None };
    // A worker that cannot reach the coordinator may assume that the job is done.
    while let Ok(reply) = rpc::call(SOCKET, &request) {
        request.finished = match reply {
            Reply::Map { number, file, reduces } => {
                run_map(app, number, &file, reduces)?;
                Some(Task::Map(number))
            }
            Reply::Reduce { number, maps } => {
                run_reduce(app, number, maps)?;
                Some(Task::Reduce(number))
            }
            Reply::Wait => {
                thread::sleep(WAIT_INTERVAL);
                None
            }
            Reply::Exit => break,
        };
    }
    Ok(())
}

// lab: 1
/// Runs map task `map`. Reads `file` with `app.read_input`, calls `app.map` on it, and passes the
/// emitted pairs to `write_partitions`.
fn run_map(app: &dyn Application, map: u32, file: &str, reduces: u32) -> Result<()> {
    let mut emitted = Pairs::new();
    app.map(file, &app.read_input(file)?, &mut |key, value| {
        emitted.push((key.into(), value.into()));
    });
    write_partitions(map, emitted, reduces)
}

// lab: 1
/// Divides the pairs of map task `map` among the reduce tasks by `ihash(key) % reduces`. Writes
/// each task's pairs to the file with its `intermediate_name`, with `write_atomically`.
fn write_partitions(map: u32, pairs: Pairs, reduces: u32) -> Result<()> {
    let mut partitions = vec![Pairs::new(); reduces as usize];
    for (key, value) in pairs {
        partitions[(ihash(&key) % reduces) as usize].push((key, value));
    }
    // Empty partitions are written too, so a reduce task can treat a missing file as an error.
    for (reduce, partition) in (0..).zip(&partitions) {
        write_atomically(&intermediate_name(map, reduce), &labgob::encode(partition)?)?;
    }
    Ok(())
}

// lab: 1
/// Runs reduce task `reduce`. Calls `app.reduce` once for each key from `read_partitions`, and
/// writes the lines `key result` to the file with its `output_name`, with `write_atomically`.
fn run_reduce(app: &dyn Application, reduce: u32, maps: u32) -> Result<()> {
    let mut pairs = read_partitions(reduce, maps)?;
    // After sorting, each key is one run of pairs.
    pairs.sort_unstable();
    let mut output = Vec::new();
    for run in pairs.chunk_by(|(key, _), (next_key, _)| key == next_key) {
        let (key, _) = &run[0];
        let values: Values = run.iter().map(|(_, value)| value.as_str()).collect();
        writeln!(output, "{key} {}", app.reduce(key, &values))?;
    }
    write_atomically(&output_name(reduce), &output)
}

// lab: 1
/// Returns all pairs that `write_partitions` has written for reduce task `reduce`, from each of the
/// `maps` map tasks.
fn read_partitions(reduce: u32, maps: u32) -> Result<Pairs> {
    let mut pairs = Pairs::new();
    for map in 0..maps {
        let name = intermediate_name(map, reduce);
        let bytes = fs::read(&name).with_context(|| format!("cannot read {name}"))?;
        pairs.extend(labgob::decode::<Pairs>(&bytes)?);
    }
    Ok(pairs)
}

// lab: 1
/// Writes a file so that it appears under `name` complete or not at all, even if this worker dies
/// or another worker writes the same file (§3.3).
fn write_atomically(name: &str, contents: &[u8]) -> Result<()> {
    // The process ID keeps workers from writing to the same temporary file. The file is in the
    // working directory, because a rename cannot move it to another file system.
    let temporary = format!("mr-partial-{}", process::id());
    fs::write(&temporary, contents).with_context(|| format!("cannot write {temporary}"))?;
    // If two workers run the same task, the second rename replaces one complete file with another.
    // The two are equal if the application is deterministic.
    fs::rename(&temporary, name).with_context(|| format!("cannot rename {temporary} to {name}"))
}

/// Returns the name of the file that map task `map` writes for reduce task `reduce`.
fn intermediate_name(map: u32, reduce: u32) -> String {
    format!("mr-{map}-{reduce}")
}

/// Returns the name of the file that reduce task `reduce` writes.
fn output_name(reduce: u32) -> String {
    format!("mr-out-{reduce}")
}

/// Hashes a key with FNV-1a, like the course. All workers must compute the same hash for a key,
/// which rules out the randomly seeded hasher of `HashMap`.
#[inline]
pub fn ihash(key: &str) -> u32 {
    let fold = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    key.bytes().fold(0x811c_9dc5, fold) & 0x7fff_ffff
}

#[cfg(test)]
mod tests;
