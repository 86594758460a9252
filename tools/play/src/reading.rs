//! Reads a trace while its run is writing it, because reading takes as long as writing.

use std::{
    fs::File,
    io::{self, BufReader},
    path::PathBuf,
};

use nix::{sys::stat::Mode, unistd::mkfifo};
use tokio::task::{JoinHandle, spawn_blocking};
use trace::{Trace, TraceReadError};

/// Reads a trace from a named pipe while the run is still writing it.
pub(crate) struct TraceReader {
    /// The named pipe to which the run writes.
    pub(crate) file: PathBuf,
    /// While this handle is open, the reader sees no end of file.
    open: File,
    trace: JoinHandle<Result<Trace, TraceReadError>>,
}

impl TraceReader {
    /// Creates the named pipe, which must not exist yet.
    pub(crate) fn start_reading(file: PathBuf) -> io::Result<TraceReader> {
        mkfifo(&file, Mode::S_IRWXU)?;
        // Open it for both reading and writing, because opening only one end blocks until the other
        // is opened.
        let open = File::options().read(true).write(true).open(&file)?;
        let text = BufReader::new(File::open(&file)?);
        Ok(TraceReader { file, open, trace: spawn_blocking(|| Trace::from_reader(text)) })
    }

    /// Returns the whole trace. Call this once the run is over.
    pub(crate) async fn finish_reading(self) -> io::Result<Trace> {
        drop(self.open);
        self.trace.await?.map_err(|refusal| io::Error::other(refusal.to_string()))
    }
}
