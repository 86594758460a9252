//! Starts a server on a data directory and a TCP port, with every step that keeps a lost or wrong
//! disk from costing acknowledged entries.

use std::{
    io::{self, Write},
    net::SocketAddr,
    path::PathBuf,
    time::Duration,
};

use labrpc::{End, Server};
use labrpc_tcp::{Listener, Party};
use raft::{ApplySender, RaftEnd, ServerId};
use raft_disk::Storage;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::{DurableRaft, Mismatch};

/// How long a server may wait for its group before it warns.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);

/// Where a server listens, who its peers are, and where it stores its state.
pub struct ServerConfig {
    /// The server's identity on the network.
    pub party: Party,
    /// The address at which it listens.
    pub listen: String,
    /// One endpoint per server of the group, in the same order on all of them.
    pub peers: Vec<End>,
    /// This server's position in `peers`.
    pub me: ServerId,
    /// The data directory. With `None`, the server loses its state whenever it stops.
    pub directory: Option<PathBuf>,
    /// The name that a new directory records. A directory with another name is refused.
    pub owner: String,
    /// The limit on the size of the service's state.
    pub store_bytes_max: Option<usize>,
    /// Whether the directory was rolled back unnoticeably, as with `kvserver --restored`.
    pub is_restored: bool,
    /// Whether servers on empty directories wait for [`DurableRaft::allow_founding`], which is the
    /// default. Otherwise they found a new group, even if their volumes are just not mounted.
    pub awaits_init: bool,
}

/// The reason why a server cannot start.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The directory and the peers belong to different groups.
    #[error("{} was left unchanged: {mismatch}", directory.display())]
    Mismatch {
        /// The data directory.
        directory: PathBuf,
        /// How they differ.
        mismatch: Mismatch,
    },
    /// The address cannot be bound.
    #[error("cannot listen at {address}: {error}")]
    Listen {
        /// The address.
        address: String,
        /// The system's error.
        error: io::Error,
    },
    /// The directory is in use, damaged or another server's.
    #[error("{0}")]
    Storage(raft_disk::OpenError),
}

/// The reason why a running server must exit.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// Raft or its service has stopped.
    #[error("the server was killed, or has panicked")]
    Stopped,
    /// The peers belong to another group.
    #[error("{0}")]
    Mismatch(Mismatch),
    /// A write or a sync has failed, with this message.
    #[error("the disk has failed, so the stored state is uncertain: {0}")]
    Disk(String),
}

impl ServerConfig {
    /// Describes server `me` of the group that listens at `addresses`. Its directory records `owner`.
    pub fn new(
        party: Party,
        addresses: &[impl AsRef<str>],
        me: ServerId,
        directory: impl Into<PathBuf>,
        owner: impl Into<String>,
    ) -> Self {
        ServerConfig {
            listen: addresses[me].as_ref().to_owned(),
            peers: addresses.iter().map(|address| party.end(address.as_ref())).collect(),
            party,
            me,
            directory: Some(directory.into()),
            owner: owner.into(),
            store_bytes_max: None,
            is_restored: false,
            awaits_init: true,
        }
    }

    /// Checks the directory, binds the port and opens the directory. This is the first half of
    /// [`DurableRaft::open`], for a service that starts Raft itself.
    ///
    /// # Errors
    /// See [`OpenError`].
    ///
    /// # Cancel safety
    /// Dropping the future releases the port and the directory.
    pub async fn prepare(self) -> Result<PreparedServer, OpenError> {
        let ServerConfig { party, listen: address, peers, me, directory, owner, .. } = self;
        // The check comes before the port is bound, so that servers which start together do not
        // wait for each other's answers.
        if let Some(directory) = &directory {
            let checked = DurableRaft::check_directory(directory, &peers, me).await;
            checked.map_err(|mismatch| OpenError::Mismatch {
                directory: directory.clone(),
                mismatch,
            })?;
        }
        let listener = party.listen(&address).await;
        let listener = listener.map_err(|error| OpenError::Listen { address, error })?;
        let opened = directory.map(|directory| Storage::open(&directory, &owner));
        let mut persister = opened.transpose().map_err(OpenError::Storage)?.unwrap_or_default();
        if let Some(bytes_max) = self.store_bytes_max {
            persister = persister.limited(bytes_max);
        }
        persister = persister.replaceable();
        if self.awaits_init {
            persister = persister.awaiting_init();
        }
        if self.is_restored {
            persister = persister.restored();
        }
        Ok(PreparedServer { listener, peers, me, persister })
    }
}

/// A server that has its port and its storage, but serves nothing yet.
pub struct PreparedServer {
    listener: Listener,
    peers: Vec<End>,
    me: ServerId,
    persister: Storage,
}

impl PreparedServer {
    /// Returns the peers, the ID and the storage with which to start Raft.
    pub fn raft_arguments(&self) -> (Vec<RaftEnd>, ServerId, Storage) {
        (self.peers.iter().map(End::client).collect(), self.me, self.persister.clone())
    }

    /// Serves all RPCs of `raft`, and `services`, in the background.
    pub fn serve(self, raft: &DurableRaft, services: Server) -> RunningServer {
        let address = self.listener.address();
        let serving = tokio::spawn(self.listener.serve_until_dropped(raft.add_services(services)));
        RunningServer { raft: raft.clone(), address, serving: AbortOnDropHandle::new(serving) }
    }
}

/// A server that serves its peers and clients. Dropping this value stops the server.
#[must_use = "dropping this value stops the server"]
pub struct RunningServer {
    raft: DurableRaft,
    address: SocketAddr,
    serving: AbortOnDropHandle<()>,
}

impl RunningServer {
    /// Returns the server's Raft.
    pub fn raft(&self) -> &DurableRaft {
        &self.raft
    }

    /// Returns the address at which the server listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Starts a task that [warns](warn()) if the server waits for its group for several seconds.
    pub fn warn_of_long_waits(&self) {
        let raft = self.raft.clone();
        tokio::spawn(async move {
            let advice = || advice_for_role(raft.status()?.role);
            let (mut previous, mut reported) = (advice(), None);
            while timeout(SILENT_WAIT_MAX, raft.stopped()).await.is_err() {
                let current = advice();
                if let Some(text) = current.filter(|_| current == previous && current != reported) {
                    let text = format!("server {} {text}", raft.server_id());
                    raft.persister().run_blocking(move || warn(&text)).await;
                    reported = current;
                }
                previous = current;
            }
        });
    }

    /// Waits until the server must exit, which may never happen.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn failure(&self) -> Failure {
        tokio::select! {
            biased;
            error = self.raft.persister().failure() => Failure::Disk(error.to_string()),
            mismatch = self.raft.mismatch() => Failure::Mismatch(mismatch),
            () = self.raft.stopped() => Failure::Stopped,
        }
    }

    /// Stops the server, and waits until its port and its directory can be used again.
    ///
    /// # Errors
    /// Fails if the disk has failed. The next start then recovers as after a crash.
    ///
    /// # Cancel safety
    /// If the future is dropped, the server stops all the same.
    pub async fn close(mut self) -> Result<(), Failure> {
        self.serving.abort();
        // The task never ends by itself, so its result is the cancellation.
        (&mut self.serving).await.ok();
        self.raft.kill();
        let persister = self.raft.persister();
        tokio::select! {
            biased;
            () = persister.close() => Ok(()),
            error = persister.failure() => Err(Failure::Disk(error.to_string())),
        }
    }
}

impl Drop for RunningServer {
    fn drop(&mut self) {
        self.raft.kill();
    }
}

/// Explains why a server with this [role](DurableRaft::status) does not take part in its group.
fn advice_for_role(role: &str) -> Option<&'static str> {
    match role {
        "waiting" => Some(
            "waits for its group. Start all servers on their original data directories, or all on \
             restored ones. If the group is new, call `allow_founding` on each server, at this \
             start only",
        ),
        "lost" => Some(
            "will not vote, because most servers of its group run on empty directories or on \
             copies. Start them on their original directories. If those are gone, stop all \
             servers, and start them on the directories that `raft_durable::restore` writes",
        ),
        _ => None,
    }
}

/// Logs a warning with `tracing`, or prints it to standard error if no subscriber would receive it.
pub fn warn(text: &str) {
    if tracing::enabled!(tracing::Level::WARN) {
        tracing::warn!("{text}");
    } else {
        // A closed standard error must not stop the server.
        writeln!(io::stderr(), "warning: {text}").ok();
    }
}

impl DurableRaft {
    /// Checks and opens the data directory, starts Raft on it, and serves the peers over TCP,
    /// together with the RPCs that `services` returns. A new group waits for
    /// [`DurableRaft::allow_founding`]. The program should exit when [`RunningServer::failure`]
    /// returns.
    ///
    /// # Errors
    /// See [`OpenError`].
    ///
    /// # Cancel safety
    /// Dropping the future releases the port and the directory.
    pub async fn open(
        config: ServerConfig,
        apply: ApplySender,
        services: impl FnOnce(&DurableRaft) -> Server,
    ) -> Result<RunningServer, OpenError> {
        let prepared = config.prepare().await?;
        let (peers, me, persister) = prepared.raft_arguments();
        let raft = DurableRaft::on_storage(peers, me, persister, apply);
        let running = prepared.serve(&raft, services(&raft));
        running.warn_of_long_waits();
        Ok(running)
    }
}
