//! A server for any service. It combines Raft, the replicated state machine, the session table and
//! the RPC handlers.

use labgob::VariantDigest;
use raft::{Persister, Raft, RaftEnd, ServerId};

use crate::{
    machine::StateMachine,
    replica::{Replica, restore_on_trial},
    rsm::Rsm,
    service::create_rpc_service,
    session::ExactlyOnce,
};

/// The largest snapshot that is restored on trial before it is saved. The trial needs a second
/// state machine, so it would double the memory that a large state needs.
const TRIAL_SNAPSHOT_BYTES_MAX: usize = 64 << 10;

/// A server. Clones are handles to the same server.
pub struct Server<S: StateMachine> {
    rsm: Rsm<ExactlyOnce<S>>,
}

impl<S: StateMachine> Clone for Server<S> {
    fn clone(&self) -> Self {
        Server { rsm: self.rsm.clone() }
    }
}

impl<S: StateMachine + Default> Server<S> {
    /// Starts a server and returns immediately. The state machine is restored from `persister`, or
    /// starts with its default value. `raft_state_bytes_max` is the labs' `maxraftstate`. `None`
    /// corresponds to -1 there, and means that no snapshots are taken.
    ///
    /// A small snapshot is restored on trial into another default state machine before it replaces
    /// the log. If that fails, the server panics and stops. See also [`Rsm::make`].
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
    ) -> Server<S> {
        let replica = Replica::from_stored_snapshot(
            ExactlyOnce::new(S::default()),
            persister,
            raft_state_bytes_max,
            write_snapshot_with_trial,
        );
        Server { rsm: Rsm::from_replica(peers, me, replica) }
    }
}

impl<S: StateMachine> Server<S> {
    /// Like `start`, but uses `machine` as the initial state, and tries no small snapshots.
    pub fn start_with(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
        machine: S,
    ) -> Server<S> {
        let replica = Replica::from_stored_snapshot(
            ExactlyOnce::new(machine),
            persister,
            raft_state_bytes_max,
            write_snapshot,
        );
        Server { rsm: Rsm::from_replica(peers, me, replica) }
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &Rsm<ExactlyOnce<S>> {
        &self.rsm
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns this server's RPC services: one for clerks, and Raft's for the other servers.
    pub fn services(&self) -> labrpc::Server {
        labrpc::Server::new().with(create_rpc_service(&self.rsm)).with(self.raft().service())
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.rsm.kill();
    }
}

// --- Checks that keep an unreadable snapshot from replacing the log ---

/// Removes the outputs that labgob could not read back from the session table. One of them would
/// make the whole snapshot unreadable. Their requests become outdated, so that no retry executes
/// them again, and the client's next request still counts as new.
fn drop_unreadable_outputs<S: StateMachine>(machine: &mut ExactlyOnce<S>) {
    for (serial, output) in machine.sessions.last.values_mut() {
        // The outer `Option` stands for the table's own level of nesting.
        if output.is_some()
            && labgob::check_readable::<Option<Option<S::Output>>>(&Some(&*output)).is_err()
        {
            (*serial, *output) = (serial.saturating_add(1), None);
        }
    }
}

/// Writes a snapshot into the empty buffer `out`, without the outputs that could not be read back.
fn write_snapshot<S: StateMachine>(machine: &mut ExactlyOnce<S>, out: &mut Vec<u8>) {
    drop_unreadable_outputs(machine);
    machine.snapshot(out);
}

/// Like [`write_snapshot`], but also restores the snapshot on trial if it is small.
///
/// # Panics
/// Panics if the trial fails.
fn write_snapshot_with_trial<S: StateMachine + Default>(
    machine: &mut ExactlyOnce<S>,
    out: &mut Vec<u8>,
) {
    drop_unreadable_outputs(machine);
    let ((), written) = VariantDigest::of_values_encoded_by(|| machine.snapshot(out));
    if out.len() <= TRIAL_SNAPSHOT_BYTES_MAX {
        restore_on_trial(&mut ExactlyOnce::new(S::default()), out, written);
    }
}
