//! Signals that ask a coordinator to exit.

use std::{fs, future::poll_fn, process::Command, task::Poll};

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Catches termination signals so that cleanup runs before exit. A signal for which no handler can
/// be installed ends the process as usual.
pub(crate) struct Interruption(Vec<Signal>);

impl Interruption {
    /// Installs handlers for SIGTERM and SIGINT, and for SIGHUP unless it is ignored.
    pub(crate) fn expected() -> Self {
        let mut kinds = vec![SignalKind::terminate(), SignalKind::interrupt()];
        if !hang_up_is_ignored() {
            kinds.push(SignalKind::hangup());
        }
        Self(kinds.into_iter().filter_map(|kind| signal(kind).ok()).collect())
    }

    /// Waits for any of the signals.
    pub(crate) async fn comes(mut self) {
        poll_fn(|context| {
            let has_come = self.0.iter_mut().any(|signal| signal.poll_recv(context).is_ready());
            if has_come { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

/// Returns whether SIGHUP is ignored, as it is under `nohup`. In that case no handler must be
/// installed, because the signal would then no longer be ignored.
fn hang_up_is_ignored() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    match status.lines().find_map(|line| line.strip_prefix("SigIgn:")) {
        // The lowest bit of this hexadecimal mask is signal 1.
        Some(signals) => signals.trim_end().ends_with(['1', '3', '5', '7', '9', 'b', 'd', 'f']),
        // Without `/proc`, start a child that sends itself SIGHUP. The child inherits the ignored
        // signals, so it survives only if SIGHUP is ignored.
        None => {
            let mut child = Command::new("/bin/sh");
            child
                .args(["-c", "kill -HUP $$"])
                .output()
                .map_or(true, |output| output.status.success())
        }
    }
}
