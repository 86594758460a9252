//! One process of a job.

use std::{
    ffi::OsStr,
    fs, io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    process::{self, ExitStatus, Stdio},
    sync::{Arc, Weak},
    time::Duration,
};

use nix::{
    sys::{
        signal::{Signal, kill},
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::Pid,
};
use simulator::Lock;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    process::{Child, ChildStderr, Command},
    task::JoinHandle,
};

use super::{
    activity::{self, SAMPLE_INTERVAL},
    history::{split_off_event, split_off_unfinished_event},
    job::POLL_INTERVAL,
    log_file::LogFile,
    panic_verdict::PanicReporter,
    panics::PanicDetector,
    started::ProcessHandle,
};
use crate::interface::SEQUENTIAL;

/// A longer line is handled in pieces, because a loop with `print!` may never end its line.
const LINE_BYTES_MAX: u64 = 64 << 10;
const LISTEN_POLL_INTERVAL: Duration = Duration::from_millis(20);
const LISTEN_POLLS_MAX: u32 = 50;
/// The flags that `/proc/net/unix` shows for a socket that accepts connections.
const LISTENING_FLAGS: &str = "00010000";

/// A process that is killed when this is dropped. Its output goes to a file. If it panics, the test
/// fails immediately, except that a worker's panic is only a warning in a run that is not strict.
pub struct Process {
    /// The listener shares the child, to get its exit status even if the test does not wait for it.
    child: Arc<Lock<Child>>,
    place: ProcessHandle,
    /// The task that reads the output. It ends when the stream is closed and the status is known.
    listener: Option<JoinHandle<()>>,
    program: String,
    pid: i32,
}

impl Process {
    /// Starts `command`, which runs the lab's `program`. `numbered` is an environment variable to
    /// set, with its numeric value.
    pub(crate) fn start(
        mut command: Command,
        program: &str,
        numbered: Option<(&str, usize)>,
        place: ProcessHandle,
        panics: PanicReporter,
    ) -> Self {
        let log = LogFile::create(&place.log()).expect("the log can be written");
        // Use environment variables rather than options, because programs that do not support them
        // simply ignore them.
        let journal = place.journal();
        set_or_remove_env_var(&mut command, "MR_JOURNAL", journal.as_deref().map(Path::as_os_str));
        let timeline = (program != SEQUENTIAL).then_some(OsStr::new("1"));
        set_or_remove_env_var(&mut command, "MR_TIMELINE", timeline);
        for name in ["MR_WORKERS", "MR_THREADS", "MR_TIMEOUT"] {
            let number =
                numbered.filter(|(meant, _)| *meant == name).map(|(_, number)| number.to_string());
            set_or_remove_env_var(&mut command, name, number.as_deref().map(OsStr::new));
        }
        // The course's script starts workers after the job has ended, and waits for them to exit.
        command.env("MR_RETRY", "0");
        // With one pipe for both streams, all lines keep their order.
        let (output, writer) = io::pipe().expect("a pipe can be made");
        let child = command
            // A backtrace would hide the process's last message.
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stdout(writer.try_clone().expect("the pipe can be shared"))
            .stderr(writer)
            .kill_on_drop(true)
            .spawn()
            .unwrap_or_else(|error| panic!("cannot start {program}: {error}; try `make test-1`"));
        let pid = child
            .id()
            .and_then(|id| i32::try_from(id).ok())
            .expect("a process that has just started has a PID");
        place.record_pid(pid);
        let output = ChildStderr::from_std(process::ChildStderr::from(OwnedFd::from(output)))
            .expect("the runtime can watch a pipe");
        let child = Arc::new(Lock::new(child));
        let (watched, record) = (Arc::downgrade(&child), place.clone());
        let listener = tokio::spawn(async move {
            read_output(output, log, panics, &record).await;
            if let Some(status) = poll_exit_status(&watched).await {
                record.record_status(status);
            }
        });
        tokio::spawn(sample_until_exit(place.clone()));
        Self { child, place, listener: Some(listener), program: program.to_owned(), pid }
    }

    /// Returns the name of the program.
    pub fn program(&self) -> &str {
        &self.program
    }

    /// Returns the name by which reports and the timeline call the process, such as `worker 2`.
    pub fn name(&self) -> String {
        self.place.name()
    }

    /// Returns the process ID.
    pub fn pid(&self) -> i32 {
        self.pid
    }

    /// Sends the process a signal, unless it is known to have exited.
    pub fn signal(&self, signal: Signal) {
        // The process may have just exited, but its PID is not reused until it has been waited for.
        let child = self.child.lock();
        if child.id().is_some() {
            self.place.record_signal(signal);
            kill(Pid::from_raw(self.pid), signal).expect("our own process can be signalled");
        }
    }

    /// Waits until the process, which has created its socket, also listens on it. A connection
    /// would be refused in between, and a trial connection might confuse the process. Where `/proc`
    /// does not tell, this waits for a second, as the course does.
    pub(crate) async fn wait_until_listening(&self) {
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
    pub(crate) fn is_known_to_be_busy(&self) -> bool {
        activity::has_runnable_thread(self.pid)
    }

    /// Waits until a signal has stopped the process. Returns false if it exits instead, and then
    /// the process cannot be waited for again.
    pub(crate) async fn wait_until_stopped(&self) -> bool {
        let flags = WaitPidFlag::WUNTRACED | WaitPidFlag::WNOHANG;
        loop {
            match waitpid(Pid::from_raw(self.pid), Some(flags)) {
                Ok(WaitStatus::StillAlive) => tokio::time::sleep(POLL_INTERVAL).await,
                status => return matches!(status, Ok(WaitStatus::Stopped(..))),
            }
        }
    }

    /// Kills the process as `kill -9` does, and waits until it is gone.
    pub async fn kill(self) {
        self.place.record_killed();
        self.child.lock().start_kill().expect("our own process can be killed");
        poll_exit_status(&Arc::downgrade(&self.child)).await;
    }

    /// Waits until the process has exited, and returns its status.
    pub async fn wait_for_exit(&mut self) -> ExitStatus {
        if let Some(listener) = &mut self.listener {
            listener.await.expect("the task that reads the output does not panic");
            self.listener = None;
        }
        let status = self.child.lock().try_wait().ok().flatten();
        let status = status.expect("our own process can be waited for");
        self.place.record_exit(status);
        status
    }

    /// Returns the exit status, or `None` if the process does not exit within `time`.
    pub async fn wait_for_exit_within(&mut self, time: Duration) -> Option<ExitStatus> {
        tokio::time::timeout(time, self.wait_for_exit()).await.ok()
    }

    /// Returns everything written so far to standard output and standard error. Of more than 2 MB,
    /// only the beginning and the end are kept.
    pub fn output(&self) -> String {
        self.place.read_log()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.place.record_signal(Signal::SIGKILL);
    }
}

/// Sets an environment variable, or removes any value inherited from the caller of the tests.
fn set_or_remove_env_var(command: &mut Command, name: &str, value: Option<&OsStr>) {
    match value {
        Some(value) => command.env(name, value),
        None => command.env_remove(name),
    };
}

/// Waits for a child's exit status. Returns `None` if the child has been dropped, or if
/// `wait_until_stopped` has taken the status.
async fn poll_exit_status(child: &Weak<Lock<Child>>) -> Option<ExitStatus> {
    loop {
        if let Some(status) = child.upgrade()?.lock().try_wait().ok()? {
            return Some(status);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn sample_until_exit(place: ProcessHandle) {
    while !place.has_exited() {
        place.take_sample();
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}

/// Copies a process's prints to its log, adds them and its events to its history, and reports each
/// panic as soon as it appears.
async fn read_output(
    output: ChildStderr,
    mut log: LogFile,
    panics: PanicReporter,
    place: &ProcessHandle,
) {
    let mut lines = BufReader::new(output);
    let (mut line, mut listener) = (Vec::new(), PanicDetector::default());
    loop {
        let length = (&mut lines).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await;
        let has_ended = !length.is_ok_and(|length| length > 0);
        if let Some(event) = split_off_event(&mut line) {
            place.edit_history(|history| history.add_reported_event(event));
        } else if !line.is_empty() {
            let is_whole = has_ended || line.ends_with(b"\n");
            let rest = if is_whole { Vec::new() } else { split_off_unfinished_event(&mut line) };
            log.append(&line).expect("the log can be written");
            if log.is_too_long() {
                place.without_log_readers(|| log.remove_middle()).expect("the log can be written");
            }
            place.edit_history(|history| history.add_print(&line));
            if let Some(panic) = listener.process_line(&String::from_utf8_lossy(&line)) {
                panics.report(panic);
            }
            line.clear();
            line.extend(rest);
        }
        if has_ended {
            break;
        }
    }
    place.record_outputs_closed();
    if let Some(panic) = listener.finish() {
        panics.report(panic);
    }
}
