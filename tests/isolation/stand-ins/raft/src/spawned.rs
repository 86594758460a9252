//! Starts a process, exchanges messages with it, and kills it.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    env,
    io::{self, PipeReader, PipeWriter},
    path::PathBuf,
    process::{Command, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
};

use messages::{
    Event, Line, Order, Turn,
    copies::{Copy, Original},
};
use nix::{
    sys::{
        signal::{Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::Pid,
};
use simulator::processes::Counted;

use crate::processor;

/// The environment variable that names the directory of the host programs. The default is this
/// program's directory.
const FOLDER: &str = "LAB_HOSTS";
/// The environment variables that a host program inherits. The stubs in a handout read the lab part
/// from there.
const VARIABLES: [&str; 1] = ["LAB_PART"];

/// The programs that have been started, by their names.
static ORIGINALS: Mutex<BTreeMap<String, Original>> = Mutex::new(BTreeMap::new());

/// Killed processes that have not been reaped yet. Waiting for one would take time proportional to
/// its memory.
static ENDING: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

/// A running process.
pub(crate) struct Spawned {
    process: Option<u32>,
    line: Line<PipeReader, PipeWriter>,
    counted: Option<Counted>,
    /// The CPU that it is pinned to.
    is_at: Option<usize>,
}

impl Spawned {
    /// Starts a process of the named program. All its randomness comes from `seed`.
    pub(crate) fn new(program: &str, seed: u64) -> io::Result<Spawned> {
        bury();
        let mut originals = lock(&ORIGINALS);
        let original = match originals.entry(program.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(start(program)?),
        };
        let Copy { process, from, to } = original.copy(seed)?;
        let counted = Some(Counted::new(process));
        Ok(Spawned { process: Some(process), line: Line::new(from, to), counted, is_at: None })
    }

    /// Gives it its turn.
    pub(crate) fn begin_turn(&mut self, now: u64, events: Vec<Event>) -> io::Result<()> {
        self.process.iter().for_each(|process| processor::gather(*process, &mut self.is_at));
        self.line.send(&Order { now, events })
    }

    /// Waits until its turn is over.
    pub(crate) fn end_turn(&mut self) -> io::Result<Turn> {
        self.line.receive()
    }

    /// Describes how the process ended, after it stopped answering.
    pub(crate) fn last_words(mut self) -> String {
        // It may still be exiting, so wait for it.
        let end = self.end().and_then(|process| waitpid(process, None).ok());
        match end {
            Some(WaitStatus::Signaled(_, signal, _)) if signal != Signal::SIGKILL => {
                format!("it was ended by {signal}")
            }
            Some(WaitStatus::Exited(_, code)) => {
                format!("it has ended by itself, with exit code {code}")
            }
            _ => "it says what cannot be read".to_owned(),
        }
    }

    /// Kills the process unless that has been done already. Its process ID stays reserved until it
    /// is reaped.
    fn end(&mut self) -> Option<Pid> {
        let process = Pid::from_raw(self.process.take()?.cast_signed());
        // A process that has ended already cannot be killed.
        kill(process, Signal::SIGKILL).ok();
        drop(self.counted.take());
        Some(process)
    }
}

impl Drop for Spawned {
    fn drop(&mut self) {
        let ended = self.end();
        lock(&ENDING).extend(ended);
    }
}

/// Reaps the killed processes that have exited.
fn bury() {
    lock(&ENDING).retain(|process| {
        matches!(waitpid(*process, Some(WaitPidFlag::WNOHANG)), Ok(WaitStatus::StillAlive))
    });
}

/// Starts a program that forks itself on request.
fn start(program: &str) -> io::Result<Original> {
    processor::let_each_finish();
    let (original, input) = Original::new()?;
    let mut command = Command::new(folder()?.join(program));
    command.stdin(input).stdout(Stdio::null());
    command.env_clear().envs(VARIABLES.iter().filter_map(|name| Some((name, env::var_os(name)?))));
    command.spawn()?;
    Ok(original)
}

fn folder() -> io::Result<PathBuf> {
    match env::var_os(FOLDER).filter(|folder| !folder.is_empty()) {
        Some(folder) => Ok(folder.into()),
        None => Ok(env::current_exe()?.with_file_name("")),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
