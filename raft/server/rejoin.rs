//! How a server rejoins its group: real ones ask the others first, because a disk may have been replaced by an empty
//! one, or by an older copy. When they take part is decided in [`standing`], which also says why that is safe. In the
//! labs stable storage is stable: nobody asks, and everybody takes part.

mod member;
mod standing;
#[cfg(test)]
mod tests;

use std::{
    pin::pin,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use labgob::Tag;
use labrpc::{ClientEnd, Service};
use tarpc::{context, server::Serve};
use tokio::{
    sync::{Notify, watch},
    time::{Instant, sleep_until, timeout},
};

use self::{
    member::{Member, Memory, Question, Rights},
    standing::{Answer, Standing},
};
use super::super::{Arc, Raft, Shared};
use crate::{
    Persister, RaftEnd, ServerId,
    append_entries::AppendEntriesReply,
    install_snapshot::InstallSnapshotReply,
    request_vote::RequestVoteReply,
    rpc::{RaftService, RaftServiceRequest, RaftServiceResponse},
    state::Core,
};

/// What is stored begins with this name: it never changes.
const MEMORY: Tag = Tag::new("raft::Memory");

/// So often a server asks that does not take part yet.
const ASK_INTERVAL: Duration = Duration::from_millis(100);
/// … and one that does: the others note how old its storage is by then.
const NOTE_INTERVAL: Duration = Duration::from_secs(10);
/// Who has not answered within this time does not run, as far as a server can tell that starts.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// So long a leader waits for a server that does not listen yet, before it hears so.
const LISTEN_MAX: Duration = Duration::from_secs(1);

/// What the operator has to know when nobody can be elected.
const LOST: &str = "most servers of this group have lost data, and acknowledged writes may be gone: so nobody is elected. \
    If you have no better copy of a folder, restart all servers of the group with --accept-loss: they go on with the most that one of them has";

#[tarpc::service]
trait RejoinService {
    /// A server asks another one of its group what that knows.
    async fn rejoin(question: Question) -> Answer;
}

/// What a server may do, and how it finds out.
#[derive(Debug)]
pub(in crate::node) struct Rejoining {
    rights: watch::Sender<Rights>,
    /// `None`: its storage never forgets.
    asking: Option<Asking>,
}

#[derive(Debug)]
struct Asking {
    ends: Vec<RejoinServiceClient<ClientEnd<RejoinServiceRequest, RejoinServiceResponse>>>,
    member: Mutex<Member>,
    /// Somebody has answered.
    answered: Notify,
}

impl Asking {
    fn member(&self) -> MutexGuard<'_, Member> {
        self.member.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn hears(&self, server: ServerId, answer: Option<Answer>) {
        self.member().hears(server, answer);
        self.answered.notify_one();
    }
}

impl Rejoining {
    pub(super) fn new(persister: &Persister, peers: &[RaftEnd], me: ServerId) -> Rejoining {
        if !persister.is_replaceable() {
            let rights = watch::Sender::new(Rights { listens: true, votes: true, ..Rights::default() });
            return Rejoining { rights, asking: None };
        }
        let note = persister.note();
        let memory = if note.is_empty() {
            Memory::of_old(persister.raft_state_size() == 0, peers.len())
        } else {
            MEMORY.decode(&note).unwrap_or_else(|error| panic!("saved note: {error}"))
        };
        let asking = Asking {
            ends: peers.iter().map(|end| end.untyped().client().into()).collect(),
            member: Mutex::new(Member::new(me, memory, persister.accepts_loss())),
            answered: Notify::new(),
        };
        Rejoining { rights: watch::Sender::default(), asking: Some(asking) }
    }

    /// Whether this server may have to ask.
    pub(super) fn is_asking(&self) -> bool {
        self.asking.is_some()
    }

    /// Waits a moment for a server that does not listen to leaders yet, and says whether it does.
    pub(super) async fn listens(&self) -> bool {
        if self.rights.borrow().listens {
            return true;
        }
        let mut rights = self.rights.subscribe();
        let listens = rights.wait_for(|rights| rights.listens);
        timeout(LISTEN_MAX, listens).await.is_ok()
    }

    /// What a server is called that lacks data.
    pub(in crate::node) fn role(&self) -> Option<&'static str> {
        let member = self.asking.as_ref()?.member();
        match member.rights() {
            _ if member.is_whole() => None,
            Rights { is_lost: true, .. } => Some("lost"),
            Rights { listens: true, .. } => Some("learner"),
            _ => Some("waiting"),
        }
    }
}

impl Shared {
    /// Begins to ask the others, if this server has to.
    pub(in crate::node) fn rejoin(self: Arc<Self>) {
        if self.server.rejoining.is_asking() {
            tokio::spawn(self.ask_forever());
        }
    }

    /// A server that may not vote does not stand for election, either.
    pub(in crate::node) fn postpone_election_while_rejoining(&self) {
        if !self.server.rejoining.rights.borrow().votes {
            let now = self.now();
            self.lock().core.reset_election_timer(now);
        }
    }

    async fn ask_forever(self: Arc<Self>) {
        let Some(asking) = &self.server.rejoining.asking else { return };
        let mut due = Instant::now();
        while !self.is_killed() {
            let has_changed = self.conclude(asking).await;
            let votes = self.server.rejoining.rights.borrow().votes;
            let interval = if votes { NOTE_INTERVAL } else { ASK_INTERVAL };
            if has_changed {
                due = if votes { Instant::now() + interval } else { Instant::now() };
                continue;
            }
            tokio::select! {
                biased;
                () = asking.answered.notified() => {}
                () = sleep_until(due) => {
                    let committed = self.lock().core.commit_index;
                    if asking.member().time_passes(committed) {
                        self.save(asking).await;
                    }
                    let asked = asking.member().asks();
                    asked.into_iter().for_each(|server| drop(tokio::spawn(self.clone().ask(server))));
                    due = Instant::now() + interval;
                }
            }
        }
    }

    async fn ask(self: Arc<Self>, server: ServerId) {
        let Some(asking) = &self.server.rejoining.asking else { return };
        let question = {
            let guarded = self.lock();
            asking.member().question(&guarded.core)
        };
        // What a server says that it has, it must have after a crash.
        self.persister.flushed().await;
        let mut answer = pin!(asking.ends[server].rejoin(context::current(), question));
        let answer = match timeout(ANSWER_MAX, &mut answer).await {
            Ok(answer) => answer,
            Err(_) => {
                asking.hears(server, None);
                answer.await
            }
        };
        asking.hears(server, answer.ok());
    }

    /// Draws the consequences of what the others have said. Whether this server has another standing by now.
    async fn conclude(self: &Arc<Self>, asking: &Asking) -> bool {
        let (mut has_changed, mut loses) = (false, false);
        self.step(|core, now| {
            let mut member = asking.member();
            has_changed = member.conclude(core, now);
            loses = !member.rights().votes;
        });
        if loses {
            // At once: what it gains has to wait for the disk.
            self.server
                .rejoining
                .rights
                .send_if_modified(|rights| std::mem::replace(&mut rights.votes, false));
        }
        self.persister.flushed().await;
        if has_changed {
            self.save(asking).await;
        }
        let rights = asking.member().rights();
        if rights.is_lost && !self.server.rejoining.rights.borrow().is_lost {
            tracing::error!("{LOST}");
        }
        self.server.rejoining.rights.send_if_modified(|known| std::mem::replace(known, rights) != rights);
        has_changed
    }

    /// Saves what has changed: from then on it counts.
    async fn save(&self, asking: &Asking) {
        let saved = self.save_memory(&asking.member());
        saved.await;
        let (before, now) = asking.member().is_saved();
        say(before, now);
    }

    fn save_memory(&self, member: &Member) -> impl Future<Output = ()> + Send + use<> {
        self.persister.save_note(MEMORY.encode(member.memory()).expect("a note can be encoded").into())
    }
}

/// Reports to the operator what has become of this server's storage.
fn say(before: Standing, now: Standing) {
    let again = "it takes part again when all others have answered, and it has all that they have";
    match (before, now) {
        _ if before == now => {}
        (Standing::New, Standing::Behind) => tracing::warn!("this server has lost its data: {again}"),
        (_, Standing::Behind) => tracing::warn!("this data is older than what this server had: {again}"),
        (Standing::Founder, Standing::Whole) => tracing::info!("all servers are new: their group begins"),
        (_, Standing::Whole) => tracing::info!("this server has all its data again, and takes part"),
        (_, Standing::New | Standing::Founder) => {}
    }
}

impl Raft {
    /// The RPC service by which a server asks the others before it rejoins them: for real servers, in addition to
    /// [`Raft::service`].
    pub fn rejoin_service(&self) -> Service {
        let raft = self.clone();
        Service::new("RejoinService", move |ctx, request| {
            RejoinService::serve(raft.clone()).serve(ctx, request)
        })
    }

    /// [`Raft::service`] of a server that may have to wait until it takes part.
    pub(in crate::node) fn service_while_rejoining(&self) -> Service {
        let raft = self.clone();
        Service::new("RaftService", move |ctx, request| {
            let raft = raft.clone();
            async move {
                match raft.refusal(&request).await {
                    Some(refusal) => Ok(refusal),
                    None => RaftService::serve(raft).serve(ctx, request).await,
                }
            }
        })
    }

    /// What a server answers that takes no part. A term of 0 is older than any leader's, who takes it for no answer.
    async fn refusal(&self, request: &RaftServiceRequest) -> Option<RaftServiceResponse> {
        let rejoining = &self.shared.server.rejoining;
        let listens = rejoining.listens().await;
        let rights = *rejoining.rights.borrow();
        match request {
            RaftServiceRequest::RequestVote { args } if !rights.may_elect(args) => {
                Some(RaftServiceResponse::RequestVote(RequestVoteReply { term: 0, vote_granted: false }))
            }
            RaftServiceRequest::AppendEntries { .. } if !listens => {
                let reply = AppendEntriesReply { term: 0, success: false, conflict: None };
                Some(RaftServiceResponse::AppendEntries(reply))
            }
            RaftServiceRequest::InstallSnapshot { .. } if !listens => {
                Some(RaftServiceResponse::InstallSnapshot(InstallSnapshotReply { term: 0 }))
            }
            _ => None,
        }
    }
}

impl RejoinService for Raft {
    async fn rejoin(self, _: context::Context, question: Question) -> Answer {
        let mut answer = Answer { standing: Standing::Whole, ..Answer::default() };
        if let Some(asking) = &self.shared.server.rejoining.asking {
            let saved = {
                let mut member = asking.member();
                let is_new;
                (answer, is_new) = member.is_asked(&question);
                is_new.then(|| self.shared.save_memory(&member))
            };
            if let Some(saved) = saved {
                saved.await;
            }
        }
        // After its standing: a log that is whole now may have been short before.
        let describe = |core: &mut Core, _| (core.state().0, core.log_end(), core.acknowledged(&question));
        let (term, log_end, acknowledged) = self.shared.when_saved(self.shared.step(describe)).await;
        Answer { term, log_end, acknowledged, ..answer }
    }
}
