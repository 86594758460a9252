//! Reads the Enter key, which asks for a hint.

use std::{io, thread};

use nix::sys::signal::{SigSet, Signal};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Receives one message for each line of standard input.
pub(super) struct EnterKeyListener(UnboundedReceiver<()>);

impl EnterKeyListener {
    /// Starts reading on a separate thread. A read from a terminal cannot be cancelled, so the
    /// thread lives until the process exits.
    pub(super) fn new() -> Self {
        let (sender, lines) = unbounded_channel();
        thread::spawn(move || {
            // Block SIGTTIN, which would otherwise suspend the whole program if it reads from the
            // terminal as a background job.
            if SigSet::from(Signal::SIGTTIN).thread_block().is_err() {
                return;
            }
            for line in io::stdin().lines() {
                if line.is_err() || sender.send(()).is_err() {
                    return;
                }
            }
        });
        Self(lines)
    }

    /// Waits for Enter. Never returns if standard input is closed.
    pub(super) async fn wait_for_enter(&mut self) {
        if self.0.recv().await.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// Discards everything that has been typed so far.
    pub(super) fn discard_typed_input(&mut self) {
        while self.0.try_recv().is_ok() {}
    }
}
