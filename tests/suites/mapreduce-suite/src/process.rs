//! One process of a job.

use std::{
    ffi::{OsStr, OsString},
    fs::{self, File},
    io::Write,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    time::Duration,
};

use nix::{
    sys::{
        signal::{Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::Pid,
};
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::{Child, ChildStderr, Command},
    task::JoinHandle,
};

use super::{
    harness::POLL_INTERVAL,
    panic_verdict::PanicReporter,
    panics::PanicDetector,
    started::{ProcessHandle, ProcessList},
};

const LISTEN_POLL_INTERVAL: Duration = Duration::from_millis(20);
const LISTEN_POLLS_MAX: u32 = 50;
/// The flags that `/proc/net/unix` shows for a socket that accepts connections.
const LISTENING_FLAGS: &str = "00010000";

/// A process that is killed when this is dropped. Its output goes to a file. If it panics, the test
/// fails immediately, except that a worker's panic is only a warning in a run that is not strict.
pub struct Process {
    child: Child,
    place: ProcessHandle,
    /// The task that reads standard error. It ends when the stream closes.
    listener: Option<JoinHandle<()>>,
    program: String,
    pid: i32,
    log: PathBuf,
}

impl Process {
    pub(super) fn start(
        panics: PanicReporter,
        program: &Path,
        arguments: &[OsString],
        folder: &Path,
        (log, journal): (PathBuf, Option<PathBuf>),
        numbered: Option<(&str, usize)>,
        started: &ProcessList,
    ) -> Self {
        let output = File::create(&log).expect("the log can be written");
        let mut command = Command::new(program);
        // Use environment variables rather than options, because programs that do not support them
        // simply ignore them.
        set_or_remove_env_var(&mut command, "MR_JOURNAL", journal.as_deref().map(Path::as_os_str));
        for name in ["MR_WORKERS", "MR_THREADS", "MR_TIMEOUT"] {
            let number =
                numbered.filter(|(meant, _)| *meant == name).map(|(_, number)| number.to_string());
            set_or_remove_env_var(&mut command, name, number.as_deref().map(OsStr::new));
        }
        let mut child = command
            .args(arguments)
            .current_dir(folder)
            // A backtrace would hide the process's last message.
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stdout(output.try_clone().expect("the log can be shared"))
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap_or_else(|error| {
                panic!("cannot start {}: {error}; try `make test-1`", program.display())
            });
        let pid = child
            .id()
            .and_then(|id| i32::try_from(id).ok())
            .expect("a process that has just started has a PID");
        let stderr = child.stderr.take().expect("standard error was set up as a pipe");
        let name = program.file_name().unwrap_or_default().to_string_lossy();
        let place = started.add(&name, pid, log.clone(), journal);
        let listener =
            Some(tokio::spawn(log_stderr_and_report_panics(stderr, output, panics, place.clone())));
        Self { child, place, listener, program: name.into_owned(), pid, log }
    }

    /// Returns the name of the program.
    pub fn program(&self) -> &str {
        &self.program
    }

    /// Returns the process ID.
    pub fn pid(&self) -> i32 {
        self.pid
    }

    /// Sends the process a signal, unless it is known to have exited.
    pub fn signal(&self, signal: Signal) {
        // The process may have just exited, but its PID is not reused until it has been waited for.
        if self.child.id().is_some() {
            kill(Pid::from_raw(self.pid), signal).expect("our own process can be signalled");
        }
    }

    /// Waits until the process, which has created its socket, also listens on it. A connection
    /// would be refused in between, and a trial connection might confuse the process. Where `/proc`
    /// does not tell, this waits for a second, as the course does.
    pub(super) async fn wait_until_listening(&self) {
        for _ in 0..LISTEN_POLLS_MAX {
            if self.is_known_to_listen() {
                return;
            }
            tokio::time::sleep(LISTEN_POLL_INTERVAL).await;
        }
    }

    fn is_known_to_listen(&self) -> bool {
        let open = fs::read_dir(format!("/proc/{}/fd", self.pid)).into_iter().flatten().flatten();
        let open: Vec<PathBuf> = open.filter_map(|file| file.path().read_link().ok()).collect();
        let sockets = fs::read_to_string("/proc/net/unix").unwrap_or_default();
        sockets.lines().any(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [_, _, _, LISTENING_FLAGS, _, _, inode, ..] => {
                open.contains(&format!("socket:[{inode}]").into())
            }
            _ => false,
        })
    }

    /// Returns whether `/proc` shows a thread that is running, or waiting for a CPU or the disk.
    pub(super) fn is_known_to_be_busy(&self) -> bool {
        let threads = fs::read_dir(format!("/proc/{}/task", self.pid)).into_iter().flatten();
        threads.flatten().any(|thread| {
            let stat = fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
            stat.rsplit_once(") ").is_some_and(|(_, state)| state.starts_with(['R', 'D']))
        })
    }

    /// Waits until a signal has stopped the process. Returns false if it exits instead, and then
    /// the process cannot be waited for again.
    pub(super) async fn wait_until_stopped(&self) -> bool {
        let flags = WaitPidFlag::WUNTRACED | WaitPidFlag::WNOHANG;
        loop {
            match waitpid(Pid::from_raw(self.pid), Some(flags)) {
                Ok(WaitStatus::StillAlive) => tokio::time::sleep(POLL_INTERVAL).await,
                status => return matches!(status, Ok(WaitStatus::Stopped(..))),
            }
        }
    }

    /// Kills the process as `kill -9` does, and waits until it is gone.
    pub async fn kill(mut self) {
        self.child.kill().await.expect("our own process can be killed");
        self.place.record_killed();
    }

    /// Waits until the process has exited, and returns its status.
    pub async fn wait_for_exit(&mut self) -> ExitStatus {
        let status = self.child.wait().await.expect("our own process can be waited for");
        if let Some(listener) = &mut self.listener {
            listener.await.expect("the task that reads standard error does not panic");
            self.listener = None;
        }
        self.place.record_exit(status);
        status
    }

    /// Returns the exit status, or `None` if the process does not exit within `time`.
    pub async fn wait_for_exit_within(&mut self, time: Duration) -> Option<ExitStatus> {
        tokio::time::timeout(time, self.wait_for_exit()).await.ok()
    }

    /// Returns everything written so far to standard output and standard error.
    pub fn output(&self) -> String {
        fs::read_to_string(&self.log).expect("the log can be read")
    }
}

/// Sets an environment variable, or removes any value inherited from the caller of the tests.
fn set_or_remove_env_var(command: &mut Command, name: &str, value: Option<&OsStr>) {
    match value {
        Some(value) => command.env(name, value),
        None => command.env_remove(name),
    };
}

/// Copies a process's standard error to its log, and reports each panic as soon as it appears.
async fn log_stderr_and_report_panics(
    stderr: ChildStderr,
    mut log: File,
    panics: PanicReporter,
    place: ProcessHandle,
) {
    let mut lines = BufReader::new(stderr);
    let (mut line, mut listener) = (Vec::new(), PanicDetector::default());
    while lines.read_until(b'\n', &mut line).await.is_ok_and(|length| length > 0) {
        log.write_all(&line).expect("the log can be written");
        if let Some(panic) = listener.process_line(&String::from_utf8_lossy(&line)) {
            panics.report(panic);
        }
        line.clear();
    }
    place.record_outputs_closed();
    if let Some(panic) = listener.finish() {
        panics.report(panic);
    }
}
