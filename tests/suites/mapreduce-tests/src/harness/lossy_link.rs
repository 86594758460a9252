//! A relay in the place of the coordinator's socket, which can lose everything that a worker sends.
//!
//! Killing a worker would not lose its report, because the kernel still delivers what was written.
//! The relay copies bytes, so it works with any kind of RPC.

use std::{
    fs, future, io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use futures::{StreamExt, stream::FuturesUnordered};
use tokio::{
    io::{AsyncReadExt, copy_bidirectional},
    net::{UnixListener, UnixStream},
    sync::watch,
    task::JoinHandle,
};

use crate::interface::SOCKET;

/// A running relay. Dropping it closes its connections, and puts the coordinator's socket back.
pub(crate) struct LossyLink {
    socket: PathBuf,
    state: Arc<LinkState>,
    task: JoinHandle<()>,
}

struct LinkState {
    /// The path to which the coordinator's socket has been moved.
    moved_socket: PathBuf,
    is_cut: watch::Sender<bool>,
    has_lost_bytes: AtomicBool,
}

impl LossyLink {
    /// Moves the socket out of the working directory `folder`, and listens in its place.
    pub(crate) fn insert(folder: &Path) -> io::Result<Self> {
        let (socket, moved_socket) = (folder.join(SOCKET), folder.with_file_name(SOCKET));
        fs::rename(&socket, &moved_socket)?;
        let listener = UnixListener::bind(&socket)?;
        let (is_cut, has_lost_bytes) = (watch::Sender::new(false), AtomicBool::new(false));
        let state = Arc::new(LinkState { moved_socket, is_cut, has_lost_bytes });
        Ok(Self { socket, task: tokio::spawn(accept(listener, Arc::clone(&state))), state })
    }

    /// Discards all further bytes, but leaves the connections open.
    pub(crate) fn cut(&self) {
        self.state.is_cut.send_replace(true);
    }

    /// Returns whether a worker has sent anything since the cut.
    pub(crate) fn has_lost_bytes(&self) -> bool {
        self.state.has_lost_bytes.load(Ordering::Relaxed)
    }
}

impl Drop for LossyLink {
    fn drop(&mut self) {
        self.task.abort();
        // This fails only if the test's folder is gone.
        fs::rename(&self.state.moved_socket, &self.socket).ok();
    }
}

async fn accept(listener: UnixListener, state: Arc<LinkState>) {
    let mut relays = FuturesUnordered::new();
    loop {
        tokio::select! {
            Ok((worker, _)) = listener.accept() => relays.push(relay(worker, &state)),
            // An error has closed the connection, as it would have without the relay.
            Some(_) = relays.next() => {}
            else => return,
        }
    }
}

async fn relay(mut worker: UnixStream, state: &LinkState) -> io::Result<()> {
    let mut is_cut = state.is_cut.subscribe();
    let mut coordinator;
    if !*is_cut.borrow() {
        coordinator = UnixStream::connect(&state.moved_socket).await?;
        tokio::select! {
            biased;
            _ = is_cut.changed() => {}
            ended = copy_bidirectional(&mut worker, &mut coordinator) => return ended.map(drop),
        }
    }
    while worker.read(&mut [0; 1024]).await? > 0 {
        state.has_lost_bytes.store(true, Ordering::Relaxed);
    }
    future::pending().await
}
