//! What is typed while tests are watched: Enter asks for a hint.

use std::{io, thread};

use nix::sys::signal::{SigSet, Signal};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Standard input, as far as anybody types there.
pub(super) struct Keyboard(UnboundedReceiver<()>);

impl Keyboard {
    /// Begins to read, on a thread that ends with the process: nothing else can end a read of a terminal.
    pub(super) fn new() -> Self {
        let (sender, lines) = unbounded_channel();
        thread::spawn(move || {
            // Without this, a terminal stops the whole program if it reads in the background.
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

    /// Waits for Enter; for ever if nobody can type it any more.
    pub(super) async fn enter(&mut self) {
        if self.0.recv().await.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// What was typed until now counts no more.
    pub(super) fn forget(&mut self) {
        while self.0.try_recv().is_ok() {}
    }
}
