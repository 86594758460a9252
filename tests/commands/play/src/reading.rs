//! A trace that is read while its run writes it: either takes as long as the other.

use std::{
    fs::File,
    io::{self, BufReader},
    path::PathBuf,
};

use nix::{sys::stat::Mode, unistd::mkfifo};
use tokio::task::{JoinHandle, spawn_blocking};
use trace::{Refusal, Trace};

/// A trace that grows.
pub(crate) struct Reading {
    /// Where the run writes it to.
    pub(crate) file: PathBuf,
    /// As long as this is open, the trace has no end.
    open: File,
    trace: JoinHandle<Result<Trace, Refusal>>,
}

impl Reading {
    /// Makes the file, which must not be there.
    pub(crate) fn begin(file: PathBuf) -> io::Result<Reading> {
        mkfifo(&file, Mode::S_IRWXU)?;
        // For both directions, because to open one end alone waits for the other.
        let open = File::options().read(true).write(true).open(&file)?;
        let text = BufReader::new(File::open(&file)?);
        Ok(Reading { file, open, trace: spawn_blocking(|| Trace::hear(text)) })
    }

    /// All of it, once the run is over.
    pub(crate) async fn end(self) -> io::Result<Trace> {
        drop(self.open);
        self.trace.await?.map_err(|refusal| io::Error::other(refusal.to_string()))
    }
}
