//! The steps of the driver that depend on the storage. The lab's backend is `InMemory`, in
//! `node.rs`. The rest of this file lets another crate run this Raft on a disk, where saves take
//! time and large requests are sent in pieces. The lab provides this file.

use std::fmt::Debug;

use crate::{
    ApplySender, Index, Persister, Raft, RaftEnd, ServerId, Term, Time,
    node::restore_core,
    ready::Message,
    state::{Core, Role},
};

/// The steps that depend on the storage. They are called with the server's lock held.
pub trait Backend: Debug + Send + Sync {
    /// Called after a change has been passed to the persister. On a disk, a leader must call
    /// [`Core::saved`] once the change is durable.
    fn after_save(&self, raft: Raft, core: &Core);

    /// Sends a request in the background, and reports its reply or its failure to `raft`. The core
    /// does not repeat a [transfer](crate::ready::Request::is_transfer) before that.
    fn send(&self, raft: Raft, message: Message);

    /// Returns whether the server may start an election.
    fn may_campaign(&self) -> bool;
}

/// What the core must know about a backend on a disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BackendOptions {
    /// Whether the backend reports the end of each save with [`Core::saved`].
    pub(crate) saves_later: bool,
    /// Whether it sends large requests apart from the heartbeats.
    pub(crate) sends_pieces: bool,
}

impl Raft {
    /// Like [`Raft::make`], but accepts any storage. The caller serves the RPCs, and must delay
    /// each reply until all earlier saves are durable.
    pub fn with_backend(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
        backend: Box<dyn Backend>,
    ) -> Raft {
        let core = restore_core(&peers, me, &persister).sent_in_pieces();
        let core = if persister.is_on_disk() { core.saved_later() } else { core };
        Raft::spawn(core, peers, persister, apply, backend)
    }

    /// Passes one input to the core, and then performs the I/O that the core asks for. A killed
    /// server ignores the input, and returns `None`.
    pub fn step<T>(&self, input: impl FnOnce(&mut Core, Time) -> T) -> Option<T> {
        self.shared.step(input)
    }

    /// Calls `read` with the server's lock held.
    pub fn inspect<T>(&self, read: impl FnOnce(&Core) -> T) -> T {
        read(&self.shared.lock().core)
    }

    /// Tells the core, after a pause, that request `seq` of `term` has failed.
    ///
    /// # Cancel safety
    /// If the future is dropped, the core does not learn of the failure.
    pub async fn handle_failure(&self, to: ServerId, seq: u64, term: Term) {
        self.shared.handle_failure(to, seq, term).await;
    }
}

impl Core {
    /// Returns this core, configured for a caller whose heartbeats overtake
    /// [transfers](crate::ready::Request::is_transfer).
    pub fn sent_in_pieces(mut self) -> Self {
        self.options.sends_pieces = true;
        self
    }

    /// Returns this core, configured for a caller that reports each save with [`Core::saved`].
    pub fn saved_later(mut self) -> Self {
        self.options.saves_later = true;
        self
    }

    /// Records that a save which began in `term` has made the log durable up to `index`. A leader
    /// may now count its own copy of those entries towards a majority.
    pub fn saved(&mut self, term: Term, index: Index) {
        // Entries that were saved in an older term may have been replaced since.
        if term == self.current_term {
            self.advance_match_index(self.me, index);
        }
    }

    /// Returns whether this server is neither a candidate nor the leader.
    pub fn is_follower(&self) -> bool {
        matches!(self.role, Role::Follower)
    }

    /// Returns the `match_index` and the `next_index` of `peer`, if this server is its leader.
    pub fn progress_of(&self, peer: ServerId) -> Option<(Index, Index)> {
        let Role::Leader(leader) = &self.role else { return None };
        leader.progress.get(peer).map(|progress| (progress.match_index, progress.next_index))
    }

    /// Makes a leader forget which entries `peer` has acknowledged, because its disk has lost them.
    pub fn forget_progress(&mut self, peer: ServerId) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(progress) = leader.progress.get_mut(peer)
        {
            progress.match_index = 0;
        }
    }

    /// Votes for this server unless it has voted, so that no candidate gets its vote in this term.
    /// A server that has lost its disk may have voted already.
    pub fn abstain(&mut self) {
        if self.voted_for.is_none() && self.current_term > 0 {
            self.voted_for = Some(self.me);
            self.unsaved.term_or_vote = true;
        }
    }
}
