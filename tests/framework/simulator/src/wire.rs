//! Sends a run's messages to its parent over a socket, or prints them in a debugging session.

use std::{
    io::{BufRead, BufReader, Read, Write},
    os::{
        fd::{AsFd, AsRawFd},
        unix::net::UnixStream,
    },
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use run_protocol::{Failure, JsonLine, RunMessage, RunSpec};

use crate::{lock::Lock, system::dying};

/// The destination of a run's messages. Clones share it.
#[derive(Clone)]
pub(crate) struct RunOutput {
    end: Arc<Destination>,
}

/// Where a run's messages go: to the parent process, or to the terminal.
enum Destination {
    Parent(Lock<UnixStream>),
    /// Messages are printed to standard output. The flag records whether the run has failed.
    Terminal(AtomicBool),
}

impl RunOutput {
    /// Moves the socket off standard input, so that the code under test cannot use it by accident,
    /// and reads the run's specification.
    pub(crate) fn connect_to_parent() -> std::io::Result<(RunOutput, RunSpec)> {
        let socket = UnixStream::from(std::io::stdin().as_fd().try_clone_to_owned()?);
        redirect_stdin_to_null()?;
        let mut line = Vec::new();
        BufReader::new(socket.try_clone()?).read_until(b'\n', &mut line)?;
        let spec = RunSpec::from_line(&line)?;
        Ok((RunOutput { end: Arc::new(Destination::Parent(Lock::new(socket))) }, spec))
    }

    /// Makes this process exit when its parent does, whatever the test is doing.
    ///
    /// # Errors
    /// Fails if the thread cannot be started.
    pub(crate) fn exit_when_parent_exits(&self) -> std::io::Result<()> {
        let Destination::Parent(socket) = &*self.end else { return Ok(()) };
        let mut socket = socket.lock().try_clone()?;
        let wait = move || {
            let mut byte = [0];
            while matches!(socket.read(&mut byte), Ok(1)) {}
            exit_without_parent();
        };
        std::thread::Builder::new().name("parent".into()).spawn(wait).map(drop)
    }

    /// Creates a destination that prints the run's messages to standard output.
    pub(crate) fn terminal() -> RunOutput {
        RunOutput { end: Arc::new(Destination::Terminal(AtomicBool::new(false))) }
    }

    /// Returns whether a failure was printed to the terminal.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(&*self.end, Destination::Terminal(failed) if failed.load(Ordering::Acquire))
    }

    /// Sends one message. Exits if the parent is gone, because the result is no longer needed.
    pub(crate) fn send(&self, message: &RunMessage) {
        match &*self.end {
            Destination::Terminal(failed) => {
                let is_failure =
                    matches!(message, RunMessage::Done(record) if record.failure.is_some());
                failed.fetch_or(is_failure, Ordering::AcqRel);
                print!("{}", format_for_terminal(message));
            }
            Destination::Parent(socket) => {
                let mut socket = socket.lock();
                if socket.write_all(&message.to_line()).is_err() {
                    exit_without_parent();
                }
            }
        }
    }
}

/// Ends the process because its parent is gone, so nobody needs to know where it ends.
fn exit_without_parent() {
    dying::release();
    std::process::exit(1);
}

/// Formats a message for the terminal.
fn format_for_terminal(message: &RunMessage) -> String {
    match message {
        RunMessage::Begin(title) => format!("{title} ...\n"),
        RunMessage::Passed(section) => format!("{}\n", section.line),
        RunMessage::BlockingCall(note) => format!("note: {note}\n"),
        RunMessage::Alive
        | RunMessage::Stalled
        | RunMessage::MemoryLimitReached
        | RunMessage::Ending(_) => String::new(),
        RunMessage::Done(record) => match &record.failure {
            None => {
                let warning =
                    record.warning.as_ref().map(|warning| format!("warning: {warning}\n"));
                format!(
                    "passed (seed {}, {:.3} s)\n{}",
                    record.seed,
                    record.seconds,
                    warning.unwrap_or_default()
                )
            }
            Some(failure) => {
                format!(
                    "failed (seed {}, {:.3} s)\n{}\n",
                    record.seed,
                    failure.seconds,
                    format_failure(failure)
                )
            }
        },
    }
}

/// Formats a failure with its source location, its step and the servers' states.
fn format_failure(failure: &Failure) -> String {
    let Failure { message, file, line, step, servers, places, .. } = failure;
    let rest = places.iter().chain(servers).map(|line| format!("\n{line}")).collect::<String>();
    format!("{file}:{line}: {message}\nduring: {step}{rest}")
}

/// Redirects standard input to `/dev/null`.
#[allow(unsafe_code)]
fn redirect_stdin_to_null() -> std::io::Result<()> {
    let nothing = std::fs::File::open("/dev/null")?;
    // SAFETY: both descriptors are open, and nothing has borrowed standard input's descriptor.
    let copied = unsafe { libc::dup2(nothing.as_raw_fd(), libc::STDIN_FILENO) };
    if copied < 0 { Err(std::io::Error::last_os_error()) } else { Ok(()) }
}
