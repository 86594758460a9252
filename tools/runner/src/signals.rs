//! Handles the signals that ask a command to stop.

use std::{future, io, mem::MaybeUninit, os::unix::process::CommandExt, process::Command, ptr};

use nix::libc;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The signals that end a command: Ctrl-C, `kill`, and a terminal that was closed.
pub struct TerminationSignals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if SIGHUP is ignored.
    hang_up: Option<Signal>,
}

impl TerminationSignals {
    /// Installs handlers, so that these signals no longer kill the process. If SIGHUP is ignored,
    /// as it is under `nohup`, it stays ignored.
    pub fn new() -> io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: (!is_hang_up_ignored()).then(|| signal(SignalKind::hangup())).transpose()?,
        })
    }

    /// Waits for a signal and returns the exit code that a shell would report: 128 plus its number.
    pub async fn next(&mut self) -> u8 {
        let hang_up = async {
            match &mut self.hang_up {
                Some(signal) => signal.recv().await,
                None => future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => 130,
            _ = self.terminate.recv() => 143,
            _ = hang_up => 129,
        }
    }
}

/// Returns whether this process ignores SIGHUP.
#[allow(unsafe_code, reason = "nix cannot read a signal's action without replacing it")]
fn is_hang_up_ignored() -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: without a new action, the call only writes the current one to `action`, for which
    // zeros are a valid value too.
    unsafe {
        libc::sigaction(libc::SIGHUP, ptr::null(), action.as_mut_ptr());
        action.assume_init().sa_sigaction == libc::SIG_IGN
    }
}

/// Keeps the process that `command` starts from inheriting an ignored SIGHUP. The tests of Lab 1
/// send that signal, and their verdict must not depend on `nohup`.
#[allow(unsafe_code, reason = "only `pre_exec` can change a signal's action in the child alone")]
pub fn restore_default_hang_up(command: &mut Command) {
    if is_hang_up_ignored() {
        // SAFETY: `signal` is async-signal-safe, so it may be called between `fork` and `exec`.
        unsafe {
            command.pre_exec(|| {
                libc::signal(libc::SIGHUP, libc::SIG_DFL);
                Ok(())
            });
        }
    }
}
