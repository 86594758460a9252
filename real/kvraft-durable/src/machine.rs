//! What a state machine can tell a server on a disk, in addition to the lab's trait.

use std::{any::type_name, iter, mem};

use kvraft::{
    StateMachine,
    session::{ClientId, ExactlyOnce, Request, Seen, Serial, Sessions},
};
use labgob::Tag;
use raft_disk::SnapshotParts;

use crate::{Growth, replies::SHORT_REPLY_BYTES_MAX};

/// The most that a session takes in a snapshot, without the text of its reply.
const SESSION_OVERHEAD_BYTES: usize = 20;

/// Identifies one call of a client, and all its retries.
pub type Call = (ClientId, Serial);

/// A state machine that can run on a disk. Every item is optional, so an empty `impl` is enough.
///
/// A server refuses to start if the [layout](labgob_layout) of its command, its output or a value
/// in its snapshot has changed other than by new variants at the end of an enum.
pub trait DurableMachine: StateMachine<Output: Sync> + Sized {
    /// The numbers of earlier layouts whose bytes mean the same today, for example because only a
    /// field was renamed. A server that refuses its data prints the number.
    const SAME_BYTES_AS: &[u32] = &[];
    /// Whether tests freeze the stored types, so that a server need not check them.
    const HAS_FROZEN_FORMAT: bool = false;
    /// Whether the leader admits commands by their [`growth`](Self::growth), which also requires
    /// [`bytes`](Self::bytes). Otherwise, a full storage refuses every command.
    const ENFORCES_LIMIT: bool = false;

    /// Returns a copy of the state, if copying is cheap. The snapshot is then made from the copy
    /// while the service keeps running. If this returns `None`, the service pauses for each
    /// snapshot.
    fn copy(&self) -> Option<Self> {
        None
    }

    /// Moves the state out of a [`copy`](Self::copy), and returns the bytes that
    /// [`snapshot`](StateMachine::snapshot) would write, in parts. A large snapshot then needs
    /// little memory. A server cannot restore such a snapshot on trial, so it calls this only with
    /// [`HAS_FROZEN_FORMAT`](Self::HAS_FROZEN_FORMAT). If this returns `None`, the state must be
    /// unchanged.
    fn take_snapshot_parts(&mut self) -> Option<SnapshotParts> {
        None
    }

    /// Returns the approximate size of a snapshot in bytes, without any session table, or `None` if
    /// the size is unknown without making a snapshot. This size counts towards the storage limit.
    fn bytes(&self) -> Option<usize> {
        None
    }

    /// Returns how much a command can add to [`bytes`](Self::bytes).
    fn growth(_command: &Self::Command) -> Growth {
        Growth::Client(0)
    }

    /// Returns the command to log in place of one that does not fit. Returns `None` if the sender
    /// would not understand a refusal, in which case it retries until there is room.
    fn refusal(_command: Self::Command) -> Option<Self::Command> {
        None
    }

    /// Returns the length of an output's text, for the size of the session table.
    fn reply_bytes(_output: &Self::Output) -> usize {
        0
    }

    /// Returns the text of an output that a server may replace with
    /// [`discarded_reply`](Self::discarded_reply), in order to limit the size of the session table.
    /// By default, no output is replaced.
    fn discardable_reply(_output: &mut Self::Output) -> Option<&mut String> {
        None
    }

    /// Returns the short text that a retry gets in place of a discarded reply. A client must be able
    /// to tell this text from every real reply.
    fn discarded_reply() -> String {
        "the command was executed, but its reply has been discarded".into()
    }

    // --- Only a state machine that contains session tables implements the following methods. ---

    /// Returns the name of the type that has the tag [`StateMachine::SESSIONS`] in a snapshot.
    fn sessions_type() -> Option<&'static str> {
        None
    }

    /// Returns an upper bound for the size of the sessions in a snapshot, without long replies.
    fn session_bytes(&self) -> usize {
        0
    }

    /// Returns the stored replies that a server may replace, each with the call that it answers.
    fn stored_replies(&mut self) -> Vec<(Call, &mut String)> {
        Vec::new()
    }

    /// Returns the stored output of a command that has already been applied, if there is one. A
    /// retry of a large command can then be answered without another log entry.
    fn stored_output(&self, _command: &Self::Command) -> Option<Self::Output> {
        None
    }

    /// Returns the call that a command belongs to. A retry of the command can then wait for the log
    /// entry of the first attempt instead of adding another entry.
    fn call(_command: &Self::Command) -> Option<Call> {
        None
    }
}

impl DurableMachine for shardctrler::ShardCtrler {}

impl<S: DurableMachine> DurableMachine for ExactlyOnce<S> {
    const SAME_BYTES_AS: &[u32] = S::SAME_BYTES_AS;
    const HAS_FROZEN_FORMAT: bool = S::HAS_FROZEN_FORMAT;
    const ENFORCES_LIMIT: bool = S::ENFORCES_LIMIT;

    fn copy(&self) -> Option<Self> {
        let mut copy = ExactlyOnce::new(self.machine().copy()?);
        copy.parts_mut().1.clone_from(self.sessions());
        Some(copy)
    }

    fn take_snapshot_parts(&mut self) -> Option<SnapshotParts> {
        let (machine, sessions) = self.parts_mut();
        let (parts, sessions) = (machine.take_snapshot_parts()?, mem::take(sessions));
        let tag = S::SESSIONS.unwrap_or_else(Tag::of::<Sessions<S::Output>>);
        // The table may be too large to be encoded between two saves, so encode it now.
        let table = tag.encode(&sessions).expect("sessions can be encoded");
        Some(Box::new(iter::once(table.into()).chain(parts)))
    }

    fn bytes(&self) -> Option<usize> {
        self.machine().bytes()
    }

    fn growth(request: &Self::Command) -> Growth {
        S::growth(&request.command)
    }

    fn refusal(Request { client, serial, command }: Self::Command) -> Option<Self::Command> {
        Some(Request { client, serial, command: S::refusal(command)? })
    }

    fn discarded_reply() -> String {
        S::discarded_reply()
    }

    fn sessions_type() -> Option<&'static str> {
        Some(type_name::<Sessions<S::Output>>())
    }

    fn session_bytes(&self) -> usize {
        let replies = self.sessions().last.values().filter_map(|(_, reply)| reply.as_ref());
        let lengths = replies.map(|reply| S::reply_bytes(reply).min(SHORT_REPLY_BYTES_MAX));
        self.sessions().len() * SESSION_OVERHEAD_BYTES + lengths.sum::<usize>()
    }

    fn stored_replies(&mut self) -> Vec<(Call, &mut String)> {
        let replies =
            self.parts_mut().1.last.iter_mut().filter_map(|(client, (serial, answer))| {
                Some(((*client, *serial), S::discardable_reply(answer.as_mut()?)?))
            });
        replies.collect()
    }

    fn stored_output(&self, request: &Self::Command) -> Option<Self::Output> {
        let Seen::Yes(answer) = self.sessions().seen(request.client, request.serial) else {
            return None;
        };
        Some(Some(answer))
    }

    fn call(request: &Self::Command) -> Option<Call> {
        Some((request.client, request.serial))
    }
}
