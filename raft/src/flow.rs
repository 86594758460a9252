//! Flow control: which requests a leader may send to a follower that does not answer.
//!
//! The leader repeats an unanswered request with every heartbeat. That is cheap for a small
//! request, and saves a round trip after a loss. A large one would flood the link to a dead or slow
//! follower, so the follower gets empty heartbeats instead until it answers.
//!
//! The lab provides this file, and its tests do not require flow control. To use it, queue requests
//! with `queue_to_follower`, and call `record_answer` for every reply of the current term.

use crate::{
    ServerId,
    append_entries::AppendEntriesArgs,
    ready::Request,
    state::{Core, Progress, Role},
    timing::REPEATED_BYTES_MAX,
};

/// What the leader may send to one follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    /// The follower has answered a recent request, so it may be sent anything.
    Open,
    /// The follower may be sent only small requests, until it answers request `since` or a later
    /// one.
    AwaitingAnswer { since: u64 },
    /// Request `seq` is on its way over a separate connection. Heartbeats overtake it, so their
    /// replies do not show that it was lost. The follower may be sent only small requests, and only
    /// when a heartbeat is due, until `seq` itself is answered or fails. Only a
    /// [`Backend`](crate::backend::Backend) on a disk has such a connection.
    Transferring { seq: u64 },
}

impl Progress {
    /// Returns whether new entries may be sent at once, instead of with the next heartbeat.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_none() && !matches!(self.flow, Flow::Transferring { .. })
    }
}

impl Core {
    /// Queues a leader's request to `peer`, or an empty heartbeat if flow control forbids the
    /// request.
    pub(crate) fn queue_to_follower(&mut self, peer: ServerId, mut request: Request) {
        let Role::Leader(leader) = &mut self.role else { return };
        let (flow, seq) = (&mut leader.progress[peer].flow, self.next_seq);
        let is_transfer = self.options.sends_pieces && request.is_transfer();
        let is_small = !is_transfer && request.payload_bytes() <= REPEATED_BYTES_MAX;
        match flow {
            Flow::Open if is_transfer => *flow = Flow::Transferring { seq },
            Flow::Open => *flow = Flow::AwaitingAnswer { since: seq },
            _ if is_small => {}
            _ => request = request.into_heartbeat(),
        }
        self.queue_request(peer, request);
    }

    /// Records that `peer` has answered request `answered` of the current term.
    pub(crate) fn record_answer(&mut self, peer: ServerId, answered: u64) {
        let Role::Leader(leader) = &mut self.role else { return };
        let flow = &mut leader.progress[peer].flow;
        match *flow {
            Flow::AwaitingAnswer { since } if answered >= since => *flow = Flow::Open,
            Flow::Transferring { seq } if answered == seq => *flow = Flow::Open,
            _ => {}
        }
    }

    /// Records that request `failed` to `peer` will never be answered. If it was a transfer, the
    /// next answer lets the leader send it again.
    pub(crate) fn record_failure(&mut self, peer: ServerId, failed: u64) {
        if let Role::Leader(leader) = &mut self.role
            && leader.progress[peer].flow == (Flow::Transferring { seq: failed })
        {
            leader.progress[peer].flow = Flow::AwaitingAnswer { since: self.next_seq };
        }
    }
}

impl Request {
    /// Returns the size of the commands or the snapshot that this request carries.
    fn payload_bytes(&self) -> usize {
        match self {
            Request::RequestVote(_) => 0,
            Request::AppendEntries(args) => args.command_bytes(),
            Request::InstallSnapshot(args) => args.data.len(),
        }
    }

    /// Returns whether this request is a *transfer*, which a backend on a disk sends apart from the
    /// heartbeats: a snapshot, or more than 8 KiB of commands.
    pub fn is_transfer(&self) -> bool {
        matches!(self, Request::InstallSnapshot(_)) || self.payload_bytes() > REPEATED_BYTES_MAX
    }

    /// Replaces a leader's request with a heartbeat that has no payload.
    fn into_heartbeat(self) -> Request {
        Request::AppendEntries(match self {
            Request::RequestVote(_) => return self,
            Request::AppendEntries(args) => AppendEntriesArgs { entries: Vec::new(), ..args },
            // If the follower accepts this heartbeat, it has installed the snapshot already.
            Request::InstallSnapshot(args) => AppendEntriesArgs {
                term: args.term,
                leader_id: args.leader_id,
                prev_log_index: args.last_included_index,
                prev_log_term: args.last_included_term,
                entries: Vec::new(),
                leader_commit: args.last_included_index,
            },
        })
    }
}
