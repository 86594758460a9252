//! The recovery rule: when a server that has just started may take part in its group. Like Raft's
//! core, this file has no clock and does no I/O.
//!
//! Raft assumes that a server never forgets a vote or an entry that it has acknowledged. A server
//! may have forgotten some if its directory is empty, restored from a copy, or has a log that is
//! too short, if a leader has counted an entry that the server lacks, or if another directory has
//! taken its place meanwhile. Such a server is *recovering*, and records that on its disk.
//!
//! # The rule
//!
//! 1. The server takes no part in Raft. It asks **all** other servers for their term and the end of
//!    their log. When all have answered, it asks all of them a second time.
//! 2. If the second round shows that a majority of the group is recovering or empty, the server
//!    goes no further. Only the operator can continue, with a restore.
//! 3. It moves to the highest term in the two rounds, and grants no vote in that term.
//! 4. Its *floor* is the end of the most up-to-date log (§5.4.1) in the two rounds. If a leader of
//!    the highest term has answered the second round, the floor is the end of that leader's log.
//! 5. It now accepts entries, and votes only for candidates whose log reaches the floor. When its
//!    own log reaches the floor, it has recovered and may stand for election.
//!
//! The rounds go on until then. Any two consecutive rounds give a valid floor, and the lowest one
//! is used, so the server catches up with a busy group as well as with an idle one.
//!
//! # Why it is safe
//!
//! A *decision* is a won election or a commit. It is made by one server, D, which counts a
//! majority. Raft's proof needs two things from each server in that majority: it does not vote or
//! accept entries in conflict with that term, and it never votes for a log that lacks the committed
//! entry. So take any decision, past or future, that counts a vote or an acknowledgement which the
//! recovering server has forgotten. We show that one of the answers reports a term, or a log end,
//! that is at least that of the decision.
//!
//! * If D decides after it has answered the first round, that answer reports it: D was already a
//!   candidate in that term, or had that entry, when the forgotten reply was sent.
//! * Otherwise the decision was made before the second round began, and a majority had it on disk
//!   by then. By step 2, one server of that majority is not recovering when it answers. Either it
//!   has never forgotten the decision or, by induction, it has recovered it. Its answer reports it.
//!
//! One round would not be enough: a leader sends entries before its own disk has them, so it can
//! commit an entry after the others have answered, and lose it in a crash before it answers.
//!
//! Step 3 therefore rules out a second vote in a decided election, and entries from a leader that
//! such an election has deposed. The floor is not before any of the committed entries. That also
//! holds for a leader's log, which has the commits of earlier terms (Leader Completeness) and every
//! entry that it has sent in its own. A log that reaches the floor contains these entries, by the
//! argument of §5.4.3. So step 5 grants only votes that a server with perfect memory could grant.
//!
//! # Two processes with one id
//!
//! The proof assumes that the forgotten replies lie in the past. But the machine that a recovering
//! server replaces may still be running, so three more rules shut that machine out:
//!
//! * A recovering server draws a random *directory id*, which it sends with all its messages.
//! * A server acknowledges a Raft request only if the request has the directory id that the server
//!   has found at its own address for the sender.
//! * An answer counts for step 1 only if the answering server has found the new directory id.
//!
//! After its first answer, each server therefore neither calls the old machine nor acknowledges its
//! requests. If the old machine is D, its majority had the decision on disk before the second
//! round, which is the second case above. When the old machine learns of the new directory id, it
//! marks itself as recovering, and waits for as long as its peers' addresses lead elsewhere.
//!
//! This assumes that the group has been founded.
//!
//! # A directory that comes back
//!
//! A replaced directory is undamaged, but has forgotten everything that its replacement has
//! acknowledged. It comes back if, for example, a server boots once without its volume. So every
//! server stores the ids that it has found, and which of them are replaced:
//!
//! * An answer counts for step 1 only once the answering server has stored that the new id replaces
//!   all others.
//! * A recovering server adds the tables of all its peers to its own, in the first round. An
//!   empty one learns its group before that, because a peer may belong to another.
//! * A server ignores a replaced directory, and answers its questions by telling it to recover.
//!
//! Once a replacement takes part, every intact peer therefore knows that the old directory is
//! replaced. Either it has stored that for step 1, or it has recovered later, and has then learned
//! it from a peer that step 2 counted as intact. The old directory needs the answers of a majority
//! before it takes part, even in an ordinary restart. So it finds out, unless that whole majority
//! is recovering, and such servers neither vote for it nor follow it.
//!
//! A directory that never takes part should replace nothing, or else two volumes that were not
//! mounted would count as lost for good. So a server first performs steps 1 and 2 under a
//! *provisional* id, which its peers do not store, and only then starts again under its final id.
//!
//! # An ordinary restart
//!
//! A server with no reason to doubt its disk follows the same steps, but skips step 2 and does not
//! wait for peers that are silent, as long as a majority of the group answers. Raft's own proof
//! covers this case, because the steps only withhold votes. They also protect a directory that was
//! put back unnoticed, as by a snapshot of its volume, but only if every other server is intact and
//! keeps answering until it has caught up.
//!
//! # A new group
//!
//! An empty server becomes a *founder* if two rounds show that no server has begun to take part. By
//! the argument above, no decision then counts anything that it has forgotten. One round is enough
//! if a majority is empty, because a group begins only after all its servers have been founders.
//! A founder becomes a member when all servers are founders with the same group id, which server 0
//! draws. If all directories of a group are emptied, nothing is left to tell it from a new group.
//! So a server can be told to stay empty until the operator allows it to become a founder.
//!
//! # A restored group
//!
//! A group that went back in time would use terms and indexes again, so a restore makes a new
//! group. Its directories have equal logs, a random mark and no id. They count as empty, and found
//! a group if all have that mark. The first election waits until no server is a founder, so that a
//! second use of these directories cannot learn the first id from one.

use std::collections::BTreeSet;

use raft::{Index, ServerId, Term, Time, request_vote::RequestVoteArgs, state::Core};
use serde::{Deserialize, Serialize};

use super::{
    directories::{Directories, final_id, is_provisional, provisional_id},
    note::Note,
    record::{GroupId, Identity, Membership, Mismatch, Origin, Record},
};
use crate::peer::{DirectoryId, ORIGINAL_DIRECTORY, SenderId};

/// The term and index of a log's last entry. The greater value is more up-to-date (§5.4.1).
pub(super) type LogEnd = (Term, Index);

/// A request that asks another server of the group for its state. The reply is a [`Report`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Question {
    /// The server that asks.
    pub(super) server: ServerId,
    pub(super) record: Record,
}

/// The state of a server at the moment when it is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answer {
    pub(super) record: Record,
    pub(super) term: Term,
    pub(super) log_end: LogEnd,
    /// If the answering server is the leader, this is the term and index of the last entry that it
    /// knows the asking server to have stored (its `match_index` for that server). Otherwise
    /// `None`.
    pub(super) acknowledged: Option<LogEnd>,
    /// The directory that the answering server has found at its address for the asking server.
    pub(super) found_directory: Option<DirectoryId>,
    /// Whether another directory has taken the place of the asking server's.
    pub(super) is_replaced: bool,
}

/// An [`Answer`], and the further facts that only a recovering server is told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(super) answer: Answer,
    pub(super) directories: Directories,
    pub(super) former_ids: BTreeSet<GroupId>,
}

impl From<Answer> for Report {
    fn from(answer: Answer) -> Report {
        Report { answer, directories: Directories::default(), former_ids: BTreeSet::new() }
    }
}

/// The answers of one round of questions.
type Round = Vec<Answer>;

/// When a question was sent. This decides whether its answer is out of date.
#[derive(Clone, Copy, Debug)]
pub(super) struct AskedAt {
    round: u64,
    directory_changes: u64,
    /// The directory id of the server that asked.
    asked_as: DirectoryId,
}

/// What is known about another server.
#[derive(Clone, Copy, Debug, Default)]
struct PeerState {
    /// The peer's answer in the current round of questions.
    answer: Option<Answer>,
    /// The peer's latest answer in any round.
    latest: Option<Answer>,
    /// Whether the latest call to the peer has failed or timed out.
    is_silent: bool,
    /// Whether the peer's latest answer shows no conflict with this group's id and size, and comes
    /// from a directory that is not replaced. False until the peer has answered.
    is_verified: bool,
    /// The peer's record, if its latest answer shows that it belongs to another group.
    foreign: Option<Record>,
    /// The directory at the peer's address. `None` if it is unknown, empty or of another group.
    directory: Option<DirectoryId>,
    /// How often `directory` has changed.
    directory_changes: u64,
}

/// One server's progress through the recovery rule.
#[derive(Clone, Debug)]
pub(super) struct Recovery {
    me: ServerId,
    /// The record that is in effect.
    record: Record,
    /// The next [`Record`] of this server's membership, which takes effect once both that record
    /// and the log are durable.
    unsaved: Option<Record>,
    directories: Directories,
    former_ids: BTreeSet<GroupId>,
    /// The note that is on the disk.
    saved: Note,
    /// A random ID, used if this server has to choose the ID of its group.
    proposal: GroupId,
    /// The random number from which the next directory ID is made.
    directory_seed: u64,
    may_found: bool,
    /// Whether the directory was empty when the server started. If so, it cannot be an old copy
    /// that was made while the group was being founded.
    started_empty: bool,
    /// What is known about each peer, indexed by server id. This server's own element is unused.
    peers: Vec<PeerState>,
    round: u64,
    /// The peers' answers from the previous round, in which each peer was asked for its state once.
    previous: Option<Round>,
    floor: Option<LogEnd>,
    has_reached_floor: bool,
    is_lost: bool,
}

impl Recovery {
    /// Starts with the note from the disk. `proposal` is a random number.
    pub(super) fn new(me: ServerId, note: Note, proposal: GroupId) -> Recovery {
        let mut record = note.record;
        if record.membership == Membership::Recovering {
            record.directory = provisional_id(proposal);
        }
        if record.membership == Membership::Empty && me == 0 {
            record.identity.group = Some(proposal);
        }
        Recovery {
            me,
            record,
            unsaved: None,
            directories: note.directories.clone(),
            former_ids: note.former_ids.clone(),
            saved: Note { record, ..note },
            proposal,
            directory_seed: proposal,
            may_found: true,
            started_empty: record.is_blank(),
            peers: vec![PeerState::default(); record.identity.servers],
            round: 0,
            previous: None,
            floor: None,
            has_reached_floor: false,
            is_lost: false,
        }
    }

    /// Keeps a server on an empty directory from becoming a founder.
    pub(super) fn forbid_founding(&mut self) {
        self.may_found = false;
    }

    /// Undoes [`Recovery::forbid_founding`].
    pub(super) fn allow_founding(&mut self) {
        self.may_found = true;
    }

    // --- What the server may do ---

    /// Returns whether the server may accept entries and snapshots from a leader.
    pub(super) fn may_follow_leader(&self) -> bool {
        self.floor.is_some()
    }

    /// Whether Raft may consider this candidate's request for a vote.
    pub(super) fn may_vote_for(&self, candidate: &RequestVoteArgs) -> bool {
        let log_end = (candidate.last_log_term, candidate.last_log_index);
        self.has_reached_floor || self.floor.is_some_and(|floor| log_end >= floor)
    }

    /// Returns whether the server may start an election.
    pub(super) fn may_campaign(&self) -> bool {
        self.has_reached_floor && self.record.membership == Membership::Member
    }

    /// Whether Raft's requests may be sent to `server`. The requests contain no group id, so a
    /// wrong address in the list of peers would otherwise overwrite the log of another group.
    pub(super) fn may_send_to(&self, server: ServerId) -> bool {
        self.peers[server].is_verified
    }

    /// Returns whether clients' commands may be sent to `server`. The absence of a conflict is not
    /// enough for that, because a server without a group id conflicts with no group.
    pub(super) fn may_forward_to(&self, server: ServerId) -> bool {
        let own = self.record;
        let latest = self.peers[server].latest.filter(|_| self.may_send_to(server));
        let latest = latest.filter(|answer| !answer.is_replaced);
        latest.is_some_and(|Answer { record, found_directory, .. }| match found_directory {
            // The peer calls another server under this id, so it may be in a copy of this group.
            Some(found) if found != own.directory => false,
            Some(found) if found != ORIGINAL_DIRECTORY => true,
            _ if own.identity.group.is_some() => {
                own.final_group_id().is_some_and(|id| record.saved_group_id() == Some(id))
            }
            // A group of data format 1 or 2 serves before it has an id.
            _ => own.membership == Membership::Member && record == own,
        })
    }

    /// Returns the peers whose latest answer shows that they belong to another group.
    pub(super) fn foreign_peers(&self) -> Vec<ServerId> {
        let foreign = self.other_peers().filter(|(_, peer)| peer.foreign.is_some());
        foreign.map(|(server, _)| server).collect()
    }

    /// Returns the id with which this server sends Raft's requests.
    pub(super) fn sender_id(&self) -> SenderId {
        self.record.identity.sender_id(self.record.directory)
    }

    /// Returns whether `sender` is the directory that was found at the address of `server`. Raft's
    /// requests from any other directory must not be acknowledged.
    pub(super) fn has_found(&self, server: ServerId, sender: SenderId) -> bool {
        self.directory_of(server).is_some_and(|it| self.record.identity.sender_id(it) == sender)
    }

    fn directory_of(&self, server: ServerId) -> Option<DirectoryId> {
        let directory = self.peers.get(server)?.directory;
        directory.filter(|&directory| !self.directories.is_replaced(server, directory))
    }

    /// Returns whether the server is stuck at step 2 of the recovery rule, because a majority has
    /// lost data.
    pub(super) fn majority_has_lost_data(&self) -> bool {
        self.is_lost
    }

    /// Returns an error if so many peers belong to another group that this server can never take
    /// part.
    pub(super) fn group_mismatch_error(&self) -> Option<Mismatch> {
        let foreign: Vec<_> = self.peers.iter().filter_map(|peer| peer.foreign).collect();
        self.record.check_foreign_peers(&foreign).err().filter(|_| !self.may_follow_leader())
    }

    /// Returns the server's membership state and the identity of its group.
    pub(super) fn membership_record(&self) -> Record {
        self.record
    }

    /// Returns the ids that the group's data had before, if the group comes from a restore.
    pub(super) fn restored_from(&self) -> Option<BTreeSet<GroupId>> {
        self.record.identity.is_restored().then(|| self.former_ids.clone())
    }

    // --- Questions and answers ---

    /// Returns the number of the current round of asking all peers for their state. An answer
    /// counts for the round in which it was requested.
    pub(super) fn round(&self) -> u64 {
        self.round
    }

    /// Returns the value to keep with a question that is sent to `server` now.
    pub(super) fn asked_at(&self, server: ServerId) -> AskedAt {
        let directory_changes = self.peers[server].directory_changes;
        AskedAt { round: self.round, directory_changes, asked_as: self.record.directory }
    }

    /// Returns whether the sender of `question` is waiting until this server has found it at its
    /// address. This server should then send a question to that address.
    pub(super) fn should_ask_back(&self, question: &Question) -> bool {
        question.record.membership == Membership::Recovering
            && !self.record.conflicts_with(&question.record)
            && self.directory_of(question.server) != Some(question.record.directory)
    }

    /// Returns the servers to ask, which are those that have not answered in the current round of
    /// questions.
    pub(super) fn peers_yet_to_answer(&self) -> Vec<ServerId> {
        // While any peer does not answer, a server that is founding a new group asks all peers
        // again, because one of them may have become a full member in the meantime.
        let asks_all = self.record.membership == Membership::Founder
            && self.other_peers().any(|(_, peer)| peer.is_silent);
        self.other_peers()
            .filter(|(_, peer)| asks_all || peer.answer.is_none())
            .map(|(server, _)| server)
            .collect()
    }

    /// Returns the request with which this server asks a peer for its state.
    pub(super) fn state_request(&self) -> Question {
        Question { server: self.me, record: self.record }
    }

    /// Returns this server's state as the answer to a peer's `question`. The answer must not be
    /// sent before Raft's state is durable.
    pub(super) fn answer_state_request(&self, question: &Question, core: &mut Core) -> Report {
        let is_recovering = question.record.membership == Membership::Recovering;
        let mut acknowledged = None;
        if !self.record.conflicts_with(&question.record) && !self.should_ask_back(question) {
            if is_recovering {
                // The leader would otherwise never resend the entries that the server has lost.
                core.forget_progress(question.server);
            }
            let progress = core.progress_of(question.server);
            acknowledged = progress.map(|(index, _)| (core.log().term(index).unwrap_or(0), index));
        }
        let is_replaced = self.directories.is_replaced(question.server, question.record.directory);
        let is_unsaved = is_recovering && self.directories != self.saved.directories;
        let found_directory = self.directory_of(question.server).filter(|_| !is_unsaved);
        let (record, term, log_end) = (self.record, core.state().0, log_end(core));
        let answer = Answer { record, term, log_end, acknowledged, found_directory, is_replaced };
        if !is_recovering {
            return answer.into();
        }
        let (directories, former_ids) = (self.directories.clone(), self.former_ids.clone());
        Report { answer, directories, former_ids }
    }

    /// Notes that a call to `server` has failed or is overdue.
    pub(super) fn record_failed_call(&mut self, server: ServerId) {
        self.peers[server].is_silent = true;
    }

    /// Notes which directory has answered at the address of `from`. Returns whether the answer is
    /// current and comes from this group.
    fn identify_peer(&mut self, asked_at: AskedAt, from: ServerId, answer: Answer) -> bool {
        let is_foreign = self.record.conflicts_with(&answer.record);
        let peer = &mut self.peers[from];
        let Record { membership, directory, .. } = answer.record;
        let directory = (!is_foreign && membership != Membership::Empty).then_some(directory);
        if directory != peer.directory {
            if asked_at.directory_changes != peer.directory_changes {
                // This may be a late answer from the previous directory.
                return false;
            }
            (peer.directory, peer.directory_changes) = (directory, peer.directory_changes + 1);
        }
        if let Some(directory) =
            directory.filter(|&id| self.record.knows_its_group() && !is_provisional(id))
        {
            if membership == Membership::Recovering {
                self.directories.insert_replacement(from, directory);
            } else if answer.found_directory == Some(self.record.directory) {
                // A member that calls another server under this ID may be in a copy of this group.
                self.directories.insert(from, directory);
            }
        }
        let is_replaced = directory.is_some_and(|id| self.directories.is_replaced(from, id));
        peer.latest = Some(answer);
        peer.foreign = is_foreign.then_some(answer.record);
        peer.is_silent = is_foreign || is_replaced;
        peer.is_verified = !peer.is_silent;
        !is_foreign
    }

    /// Handles the answer to a question.
    pub(super) fn handle_state_reply(
        &mut self,
        asked_at: AskedAt,
        from: ServerId,
        Report { answer, directories, former_ids }: Report,
        core: &mut Core,
        now: Time,
    ) {
        if !self.identify_peer(asked_at, from, answer) || asked_at.asked_as != self.record.directory
        {
            return;
        }
        let has_formed = self.record.membership.knows_group_has_formed();
        if has_formed && answer.is_replaced {
            return self.begin_recovery(core, now);
        }
        let is_found = answer.found_directory == Some(self.record.directory);
        let is_awaited = self.record.membership != Membership::Recovering || is_found;
        if !self.peers[from].is_verified || asked_at.round != self.round || !is_awaited {
            return;
        }
        if self.record.knows_its_group() {
            self.directories.merge(directories);
            self.former_ids.extend(former_ids);
        }
        self.peers[from].answer = Some(answer);
        let is_replaced = !is_found && answer.found_directory.is_some_and(|id| !is_provisional(id));
        let Record { membership, identity, .. } = answer.record;
        match self.record.membership {
            Membership::Empty if membership.knows_group_has_formed() => {
                self.begin_recovery(core, now);
            }
            Membership::Founder
                if membership.knows_group_has_formed() && identity == self.record.identity =>
            {
                self.unsaved = Some(Record { membership: Membership::Member, ..self.record });
            }
            Membership::Founder
                if membership.knows_group_has_formed() && identity.group.is_some() =>
            {
                self.record.identity.group = None;
                self.begin_recovery(core, now);
            }
            Membership::Member if is_replaced || lacks_acknowledged_entry(core, &answer) => {
                self.begin_recovery(core, now);
            }
            _ => {}
        }
    }

    // --- The rule ---

    /// Marks this server as recovering, and restarts the recovery rule at step 1.
    fn begin_recovery(&mut self, core: &mut Core, now: Time) {
        if !core.is_follower() {
            core.observe_term(core.state().0 + 1, now);
        }
        self.record = self.record.marked_as_recovering();
        // A replaced ID must not be used again.
        self.directory_seed = self.directory_seed.wrapping_add(1);
        self.record.directory = provisional_id(self.directory_seed);
        self.unsaved = Some(self.record);
        (self.floor, self.has_reached_floor) = (None, false);
        self.discard_answers();
    }

    /// Restarts step 1, because the answers so far were given to another directory ID or identity.
    fn discard_answers(&mut self) {
        self.begin_next_round();
        self.previous = None;
    }

    /// Performs every step of the recovery rule that the answers so far and the server's own log
    /// allow.
    pub(super) fn advance(&mut self, core: &mut Core, now: Time) {
        if self.unsaved.is_none() && self.is_round_complete() {
            match self.record.membership {
                Membership::Empty => self.try_to_become_founder(),
                Membership::Founder => self.try_to_become_member(),
                Membership::Recovering | Membership::Member => {
                    let second = self.begin_next_round();
                    if let Some(first) = self.previous.replace(second.clone()) {
                        self.recover(&first, &second, core, now);
                    }
                }
            }
        }
        if !self.has_reached_floor && self.floor.is_some_and(|floor| log_end(core) >= floor) {
            (self.has_reached_floor, self.is_lost) = (true, false);
            if self.record.membership == Membership::Recovering {
                self.unsaved = Some(Record {
                    membership: Membership::Member,
                    ..self.unsaved.unwrap_or(self.record)
                });
            }
        }
    }

    /// Returns the note if it has changed. The caller must save it once the log is durable.
    pub(super) fn unsaved_note(&self) -> Option<Note> {
        let record = self.unsaved.unwrap_or(self.record);
        let note = Note {
            record,
            directories: self.directories.clone(),
            former_ids: self.former_ids.clone(),
            is_intact_copy: self.saved.is_intact_copy && is_provisional(record.directory),
        };
        (self.unsaved.is_some() || note != self.saved).then_some(note)
    }

    /// Returns the note that is on the disk.
    pub(super) fn saved_note(&self) -> &Note {
        &self.saved
    }

    /// Notes that `note` is durable.
    pub(super) fn mark_note_saved(&mut self, note: Note) {
        let record = note.record;
        if self.unsaved == Some(record) {
            let was_founder = self.record.membership == Membership::Founder;
            if was_founder && record.membership == Membership::Member && self.started_empty {
                (self.floor, self.has_reached_floor) = (Some((0, 0)), true);
            }
            if record.membership == Membership::Recovering && record != self.record {
                self.discard_answers();
            }
            (self.record, self.unsaved) = (record, None);
        }
        self.saved = note;
    }

    fn other_peers(&self) -> impl Iterator<Item = (ServerId, &PeerState)> {
        self.peers.iter().enumerate().filter(|(server, _)| *server != self.me)
    }

    fn majority_size(&self) -> usize {
        self.peers.len() / 2 + 1
    }

    /// Returns whether every peer has answered in the current round. A full member needs answers
    /// from only a majority, if the calls to all remaining peers have failed.
    fn is_round_complete(&self) -> bool {
        let missing: Vec<_> =
            self.other_peers().filter(|(_, peer)| peer.answer.is_none()).collect();
        let may_skip_missing = self.record.membership == Membership::Member
            && self.peers.len() - missing.len() >= self.majority_size()
            && missing.iter().all(|(_, peer)| peer.is_silent);
        missing.is_empty() || may_skip_missing
    }

    /// Begins a new round of questions, and returns the answers from the round that has ended.
    fn begin_next_round(&mut self) -> Round {
        self.round += 1;
        self.peers.iter_mut().filter_map(|peer| peer.answer.take()).collect()
    }

    /// Performs step 2, and returns whether the server may go on to step 3.
    fn passes_step_2(&mut self, round: &Round, has_leader: bool) -> bool {
        let doubtful = round.iter().filter(|answer| answer.record.membership.may_have_lost_data());
        if 1 + doubtful.count() >= self.majority_size() {
            self.is_lost = !(self.may_follow_leader() && has_leader);
            return false;
        }
        self.is_lost = false;
        if is_provisional(self.record.directory) {
            let directory = final_id(self.directory_seed);
            self.unsaved = Some(Record { directory, ..self.unsaved.unwrap_or(self.record) });
            return false;
        }
        true
    }

    /// Returns whether the group comes from a restore, has had no election up to `term`, and may
    /// still have a founder.
    fn may_have_founder(&self, round: &Round, term: Term) -> bool {
        let formed = round.iter().filter(|it| it.record.membership.knows_group_has_formed());
        matches!(self.record.identity.origin, Some(Origin::Restore { term: first, .. }) if term <= first)
            && 1 + formed.count() < self.peers.len()
    }

    /// Performs steps 2 to 4 of the recovery rule, given the answers from two consecutive rounds of
    /// questions.
    fn recover(&mut self, first: &Round, second: &Round, core: &mut Core, now: Time) {
        if !self.adopt_identity(first, second) || self.has_reached_floor {
            return;
        }
        let answers = || first.iter().chain(second);
        let term = answers().map(|answer| answer.term).max().unwrap_or(0);
        if self.may_have_founder(second, term.max(core.state().0)) {
            return;
        }
        let leader =
            second.iter().find(|answer| answer.acknowledged.is_some() && answer.term == term);
        let is_recovering = self.record.membership == Membership::Recovering;
        if is_recovering && !self.passes_step_2(second, leader.is_some()) {
            return;
        }
        if !self.may_follow_leader() {
            // Step 3.
            core.observe_term(term, now);
            core.abstain();
        }
        // A recovering peer may be waiting for a dead server, so a server that restarts normally
        // ignores that peer's log.
        let logs = answers()
            .filter(|answer| is_recovering || answer.record.membership == Membership::Member);
        let longest = logs.map(|answer| answer.log_end).max().unwrap_or_default();
        let floor = leader.map_or(longest, |leader| leader.log_end);
        self.floor = Some(self.floor.map_or(floor, |earlier| earlier.min(floor)));
    }

    /// Adopts the group's id and origin if this server lacks them. Returns whether it knew its
    /// group when it got the answers, and they agree.
    fn adopt_identity(&mut self, first: &Round, second: &Round) -> bool {
        if self.record.identity.group.is_some() {
            return true;
        }
        let records = first.iter().chain(second).map(|answer| answer.record);
        let ids = records.clone().filter_map(|record| record.saved_group_id());
        let origins = records.chain([self.record]).filter_map(|record| record.identity.origin);
        let (known, origin) = (ids.clone().next(), origins.clone().next());
        if ids.map(Some).any(|id| id != known) || origins.map(Some).any(|it| it != origin) {
            return false;
        }
        // A group that was founded in data format 1 or 2 has no id yet.
        let all_have_answered = first.len().min(second.len()) + 1 == self.peers.len();
        let draws_id = self.me == 0 && all_have_answered && origin == Some(Origin::Empty);
        let group = known.or(draws_id.then_some(self.proposal));
        let identity = Identity { group, origin, ..self.record.identity };
        if identity != self.record.identity {
            self.unsaved = Some(Record { identity, ..self.record });
        }
        self.record.knows_its_group()
    }

    /// Ends a round of questions whose answers show that no server has taken part in Raft yet.
    /// Makes this server a founder of a new group if this was the second such round, or if a
    /// majority of the servers have unused directories.
    fn try_to_become_founder(&mut self) {
        let first_server = self.peers[0].answer;
        let answers = self.begin_next_round();
        let empty = 1 + answers
            .iter()
            .filter(|answer| answer.record.membership == Membership::Empty)
            .count();
        let group = match first_server {
            Some(answer) => answer.record.identity.group,
            // This server is server 0, which chooses the group id. It reuses an id that a peer has
            // saved, because it may have chosen that id before a crash or on an earlier disk.
            None => answers
                .iter()
                .find_map(|answer| answer.record.saved_group_id())
                .or(Some(self.proposal)),
        };
        // An empty directory must not found a group together with restored ones.
        let origin_of = |record: Record| record.identity.origin.unwrap_or(Origin::Empty);
        let origin = origin_of(self.record);
        let may_found = (self.may_found || self.record.identity.is_restored())
            && answers.iter().all(|answer| origin_of(answer.record) == origin);
        let is_second_round = self.previous.replace(answers).is_some();
        if may_found && (is_second_round || empty >= self.majority_size()) {
            let identity = Identity { group, origin: Some(origin), ..self.record.identity };
            self.unsaved =
                Some(Record { membership: Membership::Founder, identity, ..self.record });
        }
    }

    /// Becomes a member if all servers are founders with the same group ID. Otherwise forgets the
    /// answers that differ, so that those servers are asked again.
    fn try_to_become_member(&mut self) {
        let first_server = self.peers[0].answer.and_then(|answer| answer.record.saved_group_id());
        if let Some(id) = first_server.filter(|id| Some(*id) != self.record.identity.group) {
            self.unsaved = Some(self.record.with_group_id(id));
            return;
        }
        for peer in &mut self.peers {
            peer.answer.take_if(|answer| answer.record != self.record);
        }
        if self.is_round_complete() {
            self.unsaved = Some(Record { membership: Membership::Member, ..self.record });
            self.begin_next_round();
        }
    }
}

/// Returns the term and index of the log's last entry.
pub(super) fn log_end(core: &Core) -> LogEnd {
    (core.log().last_term(), core.log().last_index())
}

/// Returns whether `answer` proves that this server has forgotten an entry that it acknowledged
/// to the answering leader. A missing entry is proof unless this server has seen a later term,
/// whose leader could have removed the entry.
fn lacks_acknowledged_entry(core: &Core, answer: &Answer) -> bool {
    answer.acknowledged.is_some_and(|(term, index)| {
        // The term is 0 if the entry is in the leader's snapshot.
        let differs = term > 0 && core.log().term(index).is_some_and(|own| own != term);
        answer.term >= core.state().0 && (index > core.log().last_index() || differs)
    })
}
