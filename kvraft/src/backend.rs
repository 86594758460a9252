//! The two steps of a replicated state machine that depend on where its state is stored: starting
//! a command, and reading the apply channel. The lab provides this file.

use std::{any::Any, pin::Pin, sync::Arc};

use raft::{ApplyMsg, ApplyReceiver, Persister};
#[cfg(feature = "read-index")]
use tokio::sync::watch;

use crate::{
    machine::StateMachine,
    rsm::{NotLeader, Shared, StartedCommand},
    waiting::AnswerReceiver,
};

/// A function that appends a command to the log, and registers the caller to receive the command's
/// result.
pub(crate) type AppendToLogFn<S> =
    fn(
        &Shared<S>,
        <S as StateMachine>::Command,
    ) -> Result<StartedCommand<<S as StateMachine>::Output>, NotLeader>;

/// A future that applies messages until the apply channel is closed.
pub(crate) type ApplyLoop<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// The operations of a server that depend on the kind of its storage. The labs use
/// [`InMemoryBackend`].
pub(crate) trait Backend<S: StateMachine>: Any + Send + Sync {
    /// Adds a command to the log by calling `append`, and returns the channel for its result.
    fn start(
        &self,
        server: &Shared<S>,
        command: S::Command,
        append: AppendToLogFn<S>,
    ) -> Result<AnswerReceiver<S::Output>, NotLeader>;

    /// Applies every message from the apply channel, in order, until the channel is closed.
    fn apply_all<'a>(
        &'a self,
        server: &'a Arc<Shared<S>>,
        receiver: ApplyReceiver,
    ) -> ApplyLoop<'a>;

    /// Applies one message from the apply channel.
    fn apply(&self, server: &Shared<S>, message: ApplyMsg) {
        #[cfg(feature = "read-index")]
        let (ApplyMsg::Command { index, .. } | ApplyMsg::Snapshot { index, .. }) = message;
        server.apply_message(message);
        #[cfg(feature = "read-index")]
        self.applied_index().send_replace(index);
    }

    /// Returns the channel that publishes the index of the last applied entry. A read that bypasses
    /// the log waits on this channel until the state is recent enough.
    #[cfg(feature = "read-index")]
    fn applied_index(&self) -> &watch::Sender<raft::Index>;
}

/// Chooses the backend for a server with this storage.
pub(crate) fn backend_for_storage<S: StateMachine>(_persister: &Persister) -> Box<dyn Backend<S>> {
    #[cfg(feature = "programs")]
    if _persister.is_on_disk() {
        return Box::new(crate::real_server::durable::DurableBackend::new(_persister.clone()));
    }
    Box::new(InMemoryBackend::default())
}

/// Reports the state machine's size to the storage. Only a real server's storage has a size limit.
pub(crate) fn report_size<S: StateMachine>(_persister: &Persister, _machine: &S) {
    #[cfg(feature = "programs")]
    if _persister.bytes_max().is_some() {
        _persister.count(_machine.bytes());
    }
}

/// The backend of the labs, whose state is small and stored in memory.
#[derive(Default)]
struct InMemoryBackend {
    #[cfg(feature = "read-index")]
    applied_index: watch::Sender<raft::Index>,
}

impl<S: StateMachine> Backend<S> for InMemoryBackend {
    fn start(
        &self,
        server: &Shared<S>,
        command: S::Command,
        append: AppendToLogFn<S>,
    ) -> Result<AnswerReceiver<S::Output>, NotLeader> {
        append(server, command).map(|(_, answer)| answer)
    }

    fn apply_all<'a>(
        &'a self,
        server: &'a Arc<Shared<S>>,
        receiver: ApplyReceiver,
    ) -> ApplyLoop<'a> {
        Box::pin(async move {
            while receiver.ready().await {
                while let Some(message) = receiver.try_take() {
                    self.apply(server, message);
                }
            }
        })
    }

    #[cfg(feature = "read-index")]
    fn applied_index(&self) -> &watch::Sender<raft::Index> {
        &self.applied_index
    }
}
