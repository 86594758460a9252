//! Test helpers that take a server through several steps. They let a heartbeat interval pass before
//! they expect a request, because a leader need not send anything sooner.

use labrpc::{Latency, Network};
use raft::{
    ApplyReceiver, Index, Persister, Raft, ServerId, Status, Term, Time,
    append_entries::AppendEntriesArgs,
    apply_channel,
    ready::{Message, Request},
    rpc::RaftService,
    state::Core,
};

use crate::helpers::*;

/// A time long after the election.
pub(crate) const MUCH_LATER: Time = Time::from_secs(100);

/// Returns the time `seconds` after the election.
pub(crate) fn after(seconds: u64) -> Time {
    ELECTION_TIME + Time::from_secs(seconds)
}

/// Returns the server's role, term and vote.
pub(crate) fn role_term_vote(server: &Core) -> (&'static str, Term, Option<ServerId>) {
    let status = server.status();
    (status.role, status.term, status.voted_for)
}

/// Returns whether the election timer was reset at `MUCH_LATER`.
pub(crate) fn timer_was_reset(server: &Core) -> bool {
    server.next_deadline() > MUCH_LATER
}

/// Returns the latest of these requests to `peer`.
pub(crate) fn request_to(peer: ServerId, messages: &[Message]) -> Message {
    let Some(message) = messages.iter().rfind(|message| message.to == peer) else {
        panic!("requests to server {peer} when a heartbeat is due\nexpected: one\nactual: none");
    };
    message.clone()
}

/// Returns the leader's request to server 1 at `now`.
pub(crate) fn next_request(leader: &mut Core, now: Time) -> Message {
    request_to(1, &take_requests(leader, now))
}

/// Lets `followers` accept their requests among `messages`, and returns the leader's commit index.
pub(crate) fn acknowledge(
    leader: &mut Core,
    messages: &[Message],
    followers: &[ServerId],
    now: Time,
) -> Index {
    for &follower in followers {
        deliver_success(leader, &request_to(follower, messages), now);
    }
    drop(leader.take_ready(now));
    leader.status().commit_index
}

/// Lets `follower` answer the leader's requests to server 1 as if they had no entries, until it
/// accepts one, is sent a snapshot, or has rejected `rejections_max`. Returns the last request, and
/// whether the follower rejected it. The follower writes the rejections, so any method of backing
/// up works.
pub(crate) fn back_up(
    leader: &mut Core,
    mut follower: Core,
    rejections_max: u64,
) -> (Message, bool) {
    let mut rejections = 0;
    loop {
        let now = after(rejections);
        let message = next_request(leader, now);
        let Request::AppendEntries(args) = &message.request else { return (message, false) };
        let heartbeat = AppendEntriesArgs { entries: Vec::new(), ..args.clone() };
        let reply = follower.append_entries(heartbeat, now);
        if reply.success || rejections == rejections_max {
            return (message, !reply.success);
        }
        leader.append_entries_reply(1, args.sent(message.seq), reply, now);
        rejections += 1;
    }
}

/// A whole server, with storage, whose peers are unreachable.
pub(crate) struct Node {
    pub(crate) raft: Raft,
    pub(crate) persister: Persister,
    pub(crate) applied: ApplyReceiver,
}

impl Node {
    pub(crate) fn start(persister: Persister) -> Node {
        let network = Network::new(1, Latency::None);
        let peers = (0..SERVER_COUNT).map(|peer| network.make_end(peer).client()).collect();
        let (sender, applied) = apply_channel();
        Node { raft: Raft::make(peers, ME, persister.clone(), sender), persister, applied }
    }

    /// Crashes the server, and starts it again from its storage.
    pub(crate) fn restart(self) -> Node {
        self.raft.kill();
        Node::start(self.persister.copy())
    }

    pub(crate) fn status(&self) -> Status {
        self.raft.status().expect("no other thread holds the lock")
    }

    pub(crate) async fn append_entries(&self, args: AppendEntriesArgs) {
        self.raft.clone().append_entries(tarpc::context::current(), args).await;
    }

    /// Asks for the server's vote for server 3 in term 2.
    pub(crate) async fn request_vote(&self) {
        self.raft.clone().request_vote(tarpc::context::current(), vote_request(3, 2, (0, 0))).await;
    }
}
