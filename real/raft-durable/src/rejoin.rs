//! How a real server rejoins its group when it starts. Its disk may have been replaced, restored or
//! damaged, so it first asks the other servers for their state. [`recovery`] has the rule for
//! rejoining and its proof, and this file adds the clock, the network and the disk. Storage that is
//! not [replaceable](Storage::replaceable) needs none of this.

mod directories;
mod group;
mod note;
mod record;
mod recovery;
mod restore;
#[cfg(test)]
mod tests;

use std::{
    future::pending,
    path::Path,
    pin::pin,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use labrpc::{ClientEnd, End, Service};
use raft::{
    RaftEnd, RefusableReply, ServerId, Time,
    append_entries::AppendEntriesReply,
    install_snapshot::InstallSnapshotReply,
    request_vote::RequestVoteReply,
    rpc::{RaftService, RaftServiceRequest, RaftServiceResponse},
    state::Core,
};
use raft_disk::Storage;
use tarpc::{client::RpcError, context, server::Serve};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep_until, timeout, timeout_at},
};

pub(super) use self::note::Note;
pub use self::{
    group::GroupReport,
    record::Mismatch,
    restore::{RestoreError, RestoreReport, is_unrecovered_copy, restore},
};
use self::{
    record::{Membership, Record},
    recovery::{Answer, Question, Recovery, Report, log_end},
};
use crate::{
    DurableRaft,
    peer::{ORIGINAL_DIRECTORY, SenderId},
};

/// How often a server asks its peers for their state, until it may start elections.
const REJOINING_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often a server asks its peers for their state once it may start elections, as long as its
/// group has no ID yet.
const NO_GROUP_ID_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often a server in normal operation asks its peers for their state, and records the length of
/// its own log on disk.
const MEMBER_POLL_INTERVAL: Duration = Duration::from_secs(10);
/// A peer that has not answered within this time counts as silent.
const PEER_ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a Raft request from a peer is delayed while this server is still collecting its peers'
/// states. After this time, the request is refused.
const PEER_REQUEST_DELAY_MAX: Duration = Duration::from_secs(1);

/// The error that is logged when a majority of the group has lost data.
const MAJORITY_LOST_DATA_MESSAGE: &str = "most servers of this group run on empty directories or on copies, so this server \
    will not vote. Start them on their original directories. If those are gone, stop all servers, \
    run `kvctl restore OUT DIR…` on their directories, and start them on OUT/0, OUT/1 and so on";

#[tarpc::service]
pub(super) trait RejoinService {
    /// Asks another server of the group for its state.
    async fn rejoin(question: Question) -> Report;
    /// Returns what the server knows about its group.
    async fn group() -> GroupReport;
    /// Handles a Raft request from a server whose id as a sender is not the original one.
    async fn raft(directory: SenderId, request: RaftServiceRequest) -> RaftServiceResponse;
}

type RejoinClient = RejoinServiceClient<ClientEnd<RejoinServiceRequest, RejoinServiceResponse>>;

/// The recovery state of a server whose disk may be replaced.
#[derive(Debug)]
pub(super) struct RejoinState {
    peers: Vec<End>,
    /// The server's progress through the recovery rule. If both locks are needed, take this lock
    /// after the core's lock, never before it.
    recovery: Mutex<Recovery>,
    /// Wakes `poll_peers_forever` when a call has ended.
    answered: Notify,
    /// Wakes the tasks that wait for `recovery` to reach some state.
    changed: watch::Sender<()>,
}

impl RejoinState {
    /// Creates the recovery state from the persister's note, a small file next to the log. Returns
    /// `None` if the storage never loses data.
    pub(super) fn new(persister: &Storage, peers: &[RaftEnd], me: ServerId) -> Option<RejoinState> {
        if !persister.is_replaceable() {
            return None;
        }
        let stored = persister.note();
        let mut note = if stored.is_empty() {
            Note::implied(persister.raft_state_size() > 0, peers.len())
        } else {
            Note::decode(&stored).unwrap_or_else(|error| panic!("saved note: {error}"))
        };
        note.record.check_group_size(peers.len()).unwrap_or_else(|mismatch| panic!("{mismatch}"));
        note.record.identity.servers = peers.len();
        if persister.is_copy() && note.record.membership != Membership::Empty {
            tracing::warn!("the data directory was copied, or its files have got other inodes");
            note = note.marked_as_copy();
        }
        if persister.may_have_forgotten() {
            note = note.marked_as_recovering();
        }
        if persister.is_copy() || persister.may_have_forgotten() {
            // Save this before any other note, because writing a note removes the evidence that the
            // files are copies, or that the log was truncated.
            drop(persister.save_note(note.encode().into()));
        }
        let mut recovery = Recovery::new(me, note, rand::random());
        if persister.awaits_init() {
            recovery.forbid_founding();
        }
        if recovery.membership_record().membership == Membership::Recovering {
            log_membership_change(Membership::Member, Membership::Recovering);
        }
        Some(RejoinState {
            peers: peers.iter().map(|end| end.untyped().clone()).collect(),
            recovery: Mutex::new(recovery),
            answered: Notify::new(),
            changed: watch::Sender::new(()),
        })
    }

    fn lock_recovery(&self) -> MutexGuard<'_, Recovery> {
        self.recovery.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the id with which this server sends Raft's requests.
    pub(super) fn sender_id(&self) -> SenderId {
        self.lock_recovery().sender_id()
    }

    /// Sends a Raft request together with the id of this server's directory.
    pub(super) async fn send_with_sender_id(
        &self,
        end: &RaftEnd,
        context: context::Context,
        request: RaftServiceRequest,
    ) -> Result<RaftServiceResponse, RpcError> {
        RejoinClient::from(end.untyped().client()).raft(context, self.sender_id(), request).await
    }

    /// Returns whether the recovery rule allows the server to start an election.
    pub(super) fn may_campaign(&self) -> bool {
        self.lock_recovery().may_campaign()
    }

    /// Returns the role to report for a server that is not a full member yet.
    pub(super) fn non_member_role(&self) -> Option<&'static str> {
        let recovery = self.lock_recovery();
        match recovery.membership_record().membership {
            Membership::Member => None,
            _ if recovery.majority_has_lost_data() => Some("lost"),
            _ if recovery.may_follow_leader() => Some("learner"),
            _ => Some("waiting"),
        }
    }

    /// Waits until `condition` returns `Some`.
    async fn wait_for<T>(&self, condition: impl Fn(&Recovery) -> Option<T>) -> T {
        let mut changed = self.changed.subscribe();
        loop {
            if let Some(found) = condition(&self.lock_recovery()) {
                return found;
            }
            changed.changed().await.expect("`self` has the sender");
        }
    }

    /// Waits up to `PEER_REQUEST_DELAY_MAX` until the server may accept requests from leaders.
    /// Returns false on a timeout.
    pub(super) async fn wait_until_allowed_to_follow_leader(&self) -> bool {
        timeout(
            PEER_REQUEST_DELAY_MAX,
            self.wait_for(|recovery| recovery.may_follow_leader().then_some(())),
        )
        .await
        .is_ok()
    }
}

impl DurableRaft {
    /// Starts the task that asks the other servers for their state, unless the storage never loses
    /// data.
    pub(super) fn start_polling_peers(&self) {
        if self.state.rejoining.is_some() {
            tokio::spawn(self.clone().poll_peers_forever());
        }
    }

    /// Returns whether Raft's requests may be sent to `server`. If it is not yet known to belong to
    /// this group, asks that server first.
    pub(super) async fn is_in_group(&self, server: ServerId) -> bool {
        let Some(rejoining) = &self.state.rejoining else { return true };
        if !rejoining.lock_recovery().may_send_to(server) {
            self.clone().ask_peer_for_state(server).await;
        }
        rejoining.lock_recovery().may_send_to(server)
    }

    /// Runs the handler of a request from `server`, and returns its reply. Returns `None` if the
    /// request's `directory` is not the one at that server's address.
    pub(super) async fn unless_replaced<T>(
        &self,
        server: ServerId,
        directory: SenderId,
        handler: impl Future<Output = T>,
    ) -> Option<T> {
        let Some(rejoining) = &self.state.rejoining else {
            return Some(handler.await);
        };
        let is_found = || rejoining.lock_recovery().has_found(server, directory);
        if !is_found() {
            tokio::spawn(self.clone().ask_peer_for_state(server));
            let found =
                rejoining.wait_for(|recovery| recovery.has_found(server, directory).then_some(()));
            timeout(PEER_REQUEST_DELAY_MAX, found).await.ok()?;
        }
        let reply = handler.await;
        // A replacement may have asked for this server's state before the handler changed it.
        is_found().then_some(reply)
    }

    /// Applies the recovery rule and asks the peers for their state at intervals, until the server
    /// is killed.
    async fn poll_peers_forever(self) {
        let Some(rejoining) = &self.state.rejoining else { return };
        let (mut last_asked, mut recorded_saves) = (None::<Instant>, 0);
        // Ask the peers for their state without a pause in the first rounds, so that a restart is
        // as fast as possible.
        let (mut asked_round, mut first_paused_round) = (0, 2);
        while !self.lab.is_killed() {
            let has_saved = self.advance_recovery_and_save(rejoining).await;
            let (round, may_campaign, record) = {
                let recovery = rejoining.lock_recovery();
                (recovery.round(), recovery.may_campaign(), recovery.membership_record())
            };
            if has_saved {
                first_paused_round = round + 2;
            }
            let interval = match record.identity.group {
                _ if !may_campaign
                    && round < first_paused_round
                    && (has_saved || round > asked_round) =>
                {
                    Duration::ZERO
                }
                _ if !may_campaign => REJOINING_POLL_INTERVAL,
                None => NO_GROUP_ID_POLL_INTERVAL,
                Some(_) => MEMBER_POLL_INTERVAL,
            };
            if let Some(due) =
                last_asked.map(|time| time + interval).filter(|due| *due > Instant::now())
            {
                tokio::select! {
                    biased;
                    () = rejoining.answered.notified() => continue,
                    () = sleep_until(due) => {}
                }
            }
            (last_asked, asked_round) = (Some(Instant::now()), round);
            let unanswered = rejoining.lock_recovery().peers_yet_to_answer();
            for server in unanswered {
                tokio::spawn(self.clone().ask_peer_for_state(server));
            }
            if may_campaign && self.persister().saves() > recorded_saves && !self.lab.is_killed() {
                // The note file records the length of the log whenever it is written, so rewriting
                // it lets the next start detect a log that was truncated in the meantime.
                recorded_saves = self.persister().saves();
                let note = rejoining.lock_recovery().saved_note().encode();
                self.persister().save_note(note.into()).await;
            }
        }
    }

    /// Asks `server` for its state, and passes the answer or the failure to the recovery rule.
    async fn ask_peer_for_state(self, server: ServerId) {
        let Some(rejoining) = &self.state.rejoining else { return };
        let Some(peer) = rejoining.peers.get(server) else { return };
        let (asked_at, question) = {
            let recovery = rejoining.lock_recovery();
            (recovery.asked_at(server), recovery.state_request())
        };
        let no_answer = || {
            rejoining.lock_recovery().record_failed_call(server);
            rejoining.answered.notify_one();
        };
        let peer = RejoinClient::from(peer.client());
        let mut call = pin!(peer.rejoin(context::current(), question));
        let answer = match timeout(PEER_ANSWER_TIMEOUT, &mut call).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => return no_answer(),
            Err(_) => {
                no_answer();
                let Ok(answer) = call.await else { return };
                answer
            }
        };
        self.update_recovery(rejoining, |recovery, core, now| {
            let was_foreign = recovery.foreign_peers().contains(&server);
            recovery.handle_state_reply(asked_at, server, answer, core, now);
            if !was_foreign && recovery.foreign_peers().contains(&server) {
                tracing::warn!(
                    "the address of peer {server} leads to another group, so it is ignored. Check \
                     the list of peers"
                );
            }
        });
        rejoining.answered.notify_one();
    }

    /// Applies the recovery rule, and saves the note if it has changed. Returns whether the note
    /// was saved.
    async fn advance_recovery_and_save(&self, rejoining: &RejoinState) -> bool {
        self.update_recovery(rejoining, Recovery::advance);
        let Some(note) = rejoining.lock_recovery().unsaved_note() else { return false };
        self.persister().flushed().await;
        if self.lab.is_killed() {
            return false;
        }
        self.persister().save_note(note.encode().into()).await;
        self.update_recovery(rejoining, |recovery, _, _| recovery.mark_note_saved(note));
        true
    }

    /// Changes the recovery state together with the core, and logs what the operator should know.
    fn update_recovery(
        &self,
        rejoining: &RejoinState,
        change: impl FnOnce(&mut Recovery, &mut Core, Time),
    ) {
        self.lab.step(|core, now| {
            let mut recovery = rejoining.lock_recovery();
            let (membership, was_lost) =
                (recovery.membership_record().membership, recovery.majority_has_lost_data());
            change(&mut recovery, core, now);
            log_membership_change(membership, recovery.membership_record().membership);
            if recovery.majority_has_lost_data() && !was_lost {
                tracing::error!("{MAJORITY_LOST_DATA_MESSAGE}");
            }
        });
        rejoining.changed.send_replace(());
    }
}

/// Logs a change of the server's membership state.
fn log_membership_change(before: Membership, now: Membership) {
    let next = "The server will not vote until all other servers have answered it, and have \
                its address in their lists of peers";
    match (before, now) {
        _ if before == now => {}
        (Membership::Member, Membership::Recovering) => {
            tracing::warn!(
                "the data on disk may be older than what this server had before. {next}"
            );
        }
        (_, Membership::Recovering) => tracing::warn!("this server has lost its data. {next}"),
        (Membership::Founder, Membership::Member) => {
            tracing::info!(
                "no server has taken part in a group yet, so they are forming a new one"
            );
        }
        (_, Membership::Member) => {
            tracing::info!("this server has all its data again, and is a full member of its group");
        }
        (_, Membership::Empty | Membership::Founder) => {}
    }
}

impl DurableRaft {
    /// Checks that the directory of server `me` and its list of peers belong together. This check
    /// changes no file, so call it before [`Storage::open`]. Peers that do not answer within a
    /// second are ignored, so the running server checks again: see [`DurableRaft::mismatch`].
    ///
    /// # Errors
    /// If the directory or the peers belong to another group.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn check_directory(
        directory: &Path,
        peers: &[End],
        me: ServerId,
    ) -> Result<(), Mismatch> {
        // A note file that cannot be read is ignored here, because `Storage::open` reports it.
        let note = Storage::note_in(directory).and_then(|note| Note::decode(&note).ok());
        let stored = note.map(|note| note.record);
        stored.map_or(Ok(()), |record| record.check_group_size(peers.len()))?;
        let stored = stored.filter(|record| !record.is_blank());
        let record = stored.unwrap_or(Record::new(Membership::Empty, peers.len()));
        let ask = |peer: &End| {
            let peer = RejoinClient::from(peer.client());
            tokio::spawn(async move {
                peer.rejoin(context::current(), Question { server: me, record }).await
            })
        };
        let others = peers.iter().enumerate().filter(|(server, _)| *server != me);
        let calls: Vec<_> = others.map(|(_, peer)| ask(peer)).collect();
        let (deadline, mut foreign) = (Instant::now() + PEER_ANSWER_TIMEOUT, Vec::new());
        for call in calls {
            if let Ok(Ok(Ok(Report { answer, .. }))) = timeout_at(deadline, call).await
                && record.conflicts_with(&answer.record)
            {
                foreign.push(answer.record);
            }
        }
        record.check_foreign_peers(&foreign)
    }

    /// Waits until this server finds that its peers belong to another group, which may never
    /// happen. The program should then exit.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn mismatch(&self) -> Mismatch {
        let Some(rejoining) = &self.state.rejoining else {
            return pending().await;
        };
        rejoining.wait_for(Recovery::group_mismatch_error).await
    }

    /// Returns the RPC service that answers other servers when they start.
    pub(super) fn rejoin_service(&self) -> Service {
        let raft = self.clone();
        Service::new("RejoinService", move |ctx, request| {
            RejoinService::serve(raft.clone()).serve(ctx, request)
        })
    }

    /// Like [`raft::Raft::service`], but waits for the disk, and refuses the requests that the
    /// recovery rule forbids. A server also needs the others of [`DurableRaft::add_services`].
    pub fn raft_service(&self) -> Service {
        let raft = self.clone();
        Service::new("RaftService", move |ctx, request| {
            let raft = raft.clone();
            async move { Ok(raft.raft(ctx, ORIGINAL_DIRECTORY, request).await) }
        })
    }

    /// Returns whether the recovery rule allows this server to handle `request`.
    async fn may_handle(&self, request: &RaftServiceRequest) -> bool {
        let Some(rejoining) = &self.state.rejoining else { return true };
        let follows = rejoining.wait_until_allowed_to_follow_leader().await;
        match request {
            RaftServiceRequest::RequestVote { args } => {
                rejoining.lock_recovery().may_vote_for(args)
            }
            _ => follows,
        }
    }
}

/// Returns the sender of a request, and the reply that refuses the request. The refusal's term is
/// 0, which is older than any sender's, so the sender treats it like a lost reply.
fn sender_and_refusal(request: &RaftServiceRequest) -> (ServerId, RaftServiceResponse) {
    match request {
        RaftServiceRequest::RequestVote { args } => {
            (args.candidate_id, RaftServiceResponse::RequestVote(RequestVoteReply::REFUSAL))
        }
        RaftServiceRequest::AppendEntries { args } => {
            (args.leader_id, RaftServiceResponse::AppendEntries(AppendEntriesReply::REFUSAL))
        }
        RaftServiceRequest::InstallSnapshot { args } => {
            (args.leader_id, RaftServiceResponse::InstallSnapshot(InstallSnapshotReply::REFUSAL))
        }
    }
}

impl RejoinService for DurableRaft {
    async fn raft(
        self,
        context: context::Context,
        directory: SenderId,
        request: RaftServiceRequest,
    ) -> RaftServiceResponse {
        let (sender, refusal) = sender_and_refusal(&request);
        let handler = async {
            if !self.may_handle(&request).await {
                return None;
            }
            let reply = RaftService::serve(self.lab.clone()).serve(context, request).await;
            self.reply_when_durable(reply.ok()).await
        };
        self.unless_replaced(sender, directory, handler).await.flatten().unwrap_or(refusal)
    }

    async fn group(self, _: context::Context) -> GroupReport {
        self.group_report()
    }

    async fn rejoin(self, _: context::Context, question: Question) -> Report {
        if let Some(rejoining) = &self.state.rejoining
            && rejoining.lock_recovery().should_ask_back(&question)
        {
            tokio::spawn(self.clone().ask_peer_for_state(question.server));
        }
        let answer = self.lab.step(|core, _| match &self.state.rejoining {
            Some(rejoining) => rejoining.lock_recovery().answer_state_request(&question, core),
            None => {
                let record = Record::new(Membership::Member, self.state.peers.len());
                Report::from(Answer {
                    record,
                    term: core.state().0,
                    log_end: log_end(core),
                    acknowledged: None,
                    found_directory: Some(question.record.directory),
                    is_replaced: false,
                })
            }
        });
        match self.reply_when_durable(answer).await {
            Some(answer) => answer,
            // Every `Answer` is a promise, so a killed server stays silent and the call times out.
            None => pending().await,
        }
    }
}
