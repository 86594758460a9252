//! Starts a process, exchanges messages with it, and kills it.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    env,
    io::{self, PipeReader, PipeWriter},
    path::PathBuf,
    process::{Command, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
};

use isolation_protocol::{
    Connection, Event, Turn, TurnRequest,
    fork::{ForkServer, ForkedProcess},
};
use nix::{
    sys::{
        signal::{Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::Pid,
};
use run_protocol::Failure;
use simulator::processes::{self, CpuTimeChargeGuard};

use crate::cpu_affinity;

/// The environment variable that names the directory of the host programs. The default is this
/// program's directory.
const HOST_FOLDER_VARIABLE: &str = "LAB_HOSTS";
/// The environment variables that a host program inherits. `LAB_PART` names the part of the lab
/// that is being tested, and the unimplemented functions in a handout read it.
const INHERITED_VARIABLES: [&str; 1] = ["LAB_PART"];

/// The fork server of each host program that has been started, by the program's name.
static FORK_SERVERS: Mutex<BTreeMap<String, ForkServer>> = Mutex::new(BTreeMap::new());

/// Killed processes that have not been reaped yet. They are reaped later, because the time that a
/// process takes to exit is proportional to its memory.
static UNREAPED: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

/// A running process.
pub(crate) struct ChildProcess {
    process: Option<u32>,
    line: Connection<PipeReader, PipeWriter>,
    counted: Option<CpuTimeChargeGuard>,
    /// The CPU that the process is pinned to.
    pinned_cpu: Option<usize>,
}

impl ChildProcess {
    /// Starts a process of the named program. All its randomness comes from `seed`.
    pub(crate) fn new(program: &str, seed: u64) -> io::Result<ChildProcess> {
        reap_exited();
        let mut originals = lock(&FORK_SERVERS);
        let fork_server = match originals.entry(program.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(start_fork_server(program)?),
        };
        let ForkedProcess { process, from, to } = fork_server.fork(seed)?;
        let counted = Some(CpuTimeChargeGuard::new(process));
        Ok(ChildProcess {
            process: Some(process),
            line: Connection::new(from, to),
            counted,
            pinned_cpu: None,
        })
    }

    /// Sends the process the current time and its events, which makes it run.
    pub(crate) fn begin_turn(&mut self, now: u64, events: Vec<Event>) -> io::Result<()> {
        self.process
            .iter()
            .for_each(|process| cpu_affinity::pin_to_run_cpu(*process, &mut self.pinned_cpu));
        self.line.send(&TurnRequest { now, events })
    }

    /// Waits until the process has done its work, and returns its reply.
    pub(crate) fn end_turn(&mut self) -> io::Result<Turn> {
        let turn: Turn = self.line.receive()?;
        if !turn.is_thread_notice {
            return Ok(turn);
        }
        processes::record_refused_thread();
        self.line.receive()
    }

    /// Describes how the process ended, after it stopped answering.
    pub(crate) fn describe_exit(mut self) -> String {
        // The process may still be exiting, so wait for it.
        let end = self.kill_process().and_then(|process| waitpid(process, None).ok());
        match end {
            // The sandbox refuses the signal that `abort` sends, so that ends with an invalid access.
            Some(WaitStatus::Signaled(
                _,
                Signal::SIGABRT | Signal::SIGSEGV | Signal::SIGTRAP,
                _,
            )) => Failure::ABORT_TEXT.to_owned(),
            Some(WaitStatus::Signaled(_, signal, _)) if signal != Signal::SIGKILL => {
                format!("the process was killed by {signal}")
            }
            Some(WaitStatus::Exited(_, code)) => {
                format!("the process exited, as `std::process::exit({code})` does")
            }
            // Our own SIGKILL cannot be told from that of another process.
            _ => "the process sent a malformed message, or was killed by SIGKILL".to_owned(),
        }
    }

    /// Kills the process and returns its ID, which stays reserved until the process is reaped.
    /// Returns `None` if this method has been called before.
    fn kill_process(&mut self) -> Option<Pid> {
        let process = Pid::from_raw(self.process.take()?.cast_signed());
        // Ignore an error, because the process may have exited already.
        kill(process, Signal::SIGKILL).ok();
        drop(self.counted.take());
        Some(process)
    }
}

impl Drop for ChildProcess {
    fn drop(&mut self) {
        let ended = self.kill_process();
        lock(&UNREAPED).extend(ended);
    }
}

/// Reaps the killed processes that have exited.
fn reap_exited() {
    lock(&UNREAPED).retain(|process| {
        matches!(waitpid(*process, Some(WaitPidFlag::WNOHANG)), Ok(WaitStatus::StillAlive))
    });
}

/// Starts a program that forks itself on request.
fn start_fork_server(program: &str) -> io::Result<ForkServer> {
    cpu_affinity::disable_wakeup_preemption();
    let (fork_server, input) = ForkServer::new()?;
    let mut command = Command::new(host_program_folder()?.join(program));
    command.stdin(input).stdout(Stdio::null());
    command
        .env_clear()
        .envs(INHERITED_VARIABLES.iter().filter_map(|name| Some((name, env::var_os(name)?))));
    command.spawn()?;
    Ok(fork_server)
}

/// Returns the directory that contains the host programs.
fn host_program_folder() -> io::Result<PathBuf> {
    match env::var_os(HOST_FOLDER_VARIABLE).filter(|folder| !folder.is_empty()) {
        Some(folder) => Ok(folder.into()),
        None => Ok(env::current_exe()?.with_file_name("")),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
