//! The worker, which asks for a task, runs it, and reports it with its next request.

use std::{fs, io::Write, process, thread, time::Duration};

use anyhow::{Context, Result};

use crate::{Application, Reply, Request, SOCKET, Task, Values, rpc};

/// How long a worker without a task waits before it asks again.
const WAIT_INTERVAL: Duration = Duration::from_millis(100);

/// The keys and values in an intermediate file.
type Pairs = Vec<(String, String)>;

/// Asks for tasks and runs them until the job is done.
///
/// # Errors
/// Fails if a file cannot be read or written. To the coordinator this looks like a crash, so it
/// gives the task to another worker.
pub fn work(app: &dyn Application) -> Result<()> {
    let mut finished = None;
    // A worker that cannot reach the coordinator may assume that the job is done.
    while let Ok(reply) = rpc::call(SOCKET, &Request { finished: finished.take() }) {
        match reply {
            Reply::Map { number, file, reduces } => {
                run_map(app, number, &file, reduces)?;
                finished = Some(Task::Map(number));
            }
            Reply::Reduce { number, maps } => {
                run_reduce(app, number, maps)?;
                finished = Some(Task::Reduce(number));
            }
            Reply::Wait => thread::sleep(WAIT_INTERVAL),
            Reply::Exit => break,
        }
    }
    Ok(())
}

/// Maps one input file, and divides the pairs among the reduce tasks by the hash of their key.
fn run_map(app: &dyn Application, map: u32, file: &str, reduces: u32) -> Result<()> {
    let contents = fs::read(file).with_context(|| format!("cannot read {file}"))?;
    let mut partitions = vec![Pairs::new(); reduces as usize];
    app.map(file, &contents, &mut |key, value| {
        partitions[(ihash(key) % reduces) as usize].push((key.to_owned(), value.to_owned()));
    });
    // Empty partitions are written too, so a reduce task can treat a missing file as an error.
    for (reduce, pairs) in (0..).zip(&partitions) {
        write_atomically(&intermediate_name(map, reduce), &labgob::encode(pairs)?)?;
    }
    Ok(())
}

/// Reads one partition from every map task, and writes a line `key result` for each key.
fn run_reduce(app: &dyn Application, reduce: u32, maps: u32) -> Result<()> {
    let mut pairs = Pairs::new();
    for map in 0..maps {
        let name = intermediate_name(map, reduce);
        let bytes = fs::read(&name).with_context(|| format!("cannot read {name}"))?;
        pairs.extend(labgob::decode::<Pairs>(&bytes)?);
    }
    // Sorting puts all pairs with the same key next to each other.
    pairs.sort_unstable();
    let mut output = Vec::new();
    for group in pairs.chunk_by(|one, next| one.0 == next.0) {
        let key = &group[0].0;
        let values: Values = group.iter().map(|(_, value)| value.as_str()).collect();
        writeln!(output, "{key} {}", app.reduce(key, &values))?;
    }
    write_atomically(&format!("mr-out-{reduce}"), &output)
}

/// Writes a file so that it appears under `name` complete or not at all (§3.3).
///
/// A worker that dies before the rename leaves only a temporary file, which nobody reads. If two
/// workers run the same task, the second rename replaces one complete file with another. The two
/// are equal if the application is deterministic.
fn write_atomically(name: &str, contents: &[u8]) -> Result<()> {
    // The process ID keeps workers from writing to the same temporary file. The file is in the
    // working directory, because a rename cannot move it to another file system.
    let temporary = format!("mr-partial-{}", process::id());
    fs::write(&temporary, contents).with_context(|| format!("cannot write {temporary}"))?;
    fs::rename(&temporary, name).with_context(|| format!("cannot rename {temporary} to {name}"))
}

fn intermediate_name(map: u32, reduce: u32) -> String {
    format!("mr-{map}-{reduce}")
}

/// Hashes a key with FNV-1a, like the course. All workers must compute the same hash for a key,
/// which rules out the randomly seeded hasher of `HashMap`.
fn ihash(key: &str) -> u32 {
    let mut hash = 2_166_136_261_u32;
    for byte in key.bytes() {
        hash ^= u32::from(byte);
        hash = hash.wrapping_mul(16_777_619);
    }
    hash & 0x7fff_ffff
}
