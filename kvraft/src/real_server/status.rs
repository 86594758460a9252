//! What a server says of itself: to its peers, who pass clients on to the leader, to `kvctl status`, and to Prometheus.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use futures::future::join_all;
use labrpc::{ClientEnd, End, Service};
use raft::{Index, Persister, Raft, Term};
use serde::{Deserialize, Serialize};
use tarpc::{context, server::Serve};

/// Who has not said how it is within this time is taken for dead.
const ANSWER_MAX: Duration = Duration::from_millis(500);

/// With less room than this, a store is called full.
const FULL_BYTES: usize = 4 << 10;

/// The role of a member that does not answer.
pub(super) const SILENT: &str = "silent";

/// A server at a glance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServerStatus {
    /// Its name in the cluster.
    pub name: String,
    /// Its process, on its machine.
    pub pid: u32,
    /// `follower`, `candidate` or `leader`; of a server that lacks data, `waiting` for the others, `learner`, or
    /// `lost` if most of its group have lost some.
    pub role: String,
    /// Latest term it has seen.
    pub term: Term,
    /// Highest entry it knows to be committed.
    pub commit_index: Index,
    /// Highest entry it has handed to its service: what it lags behind shows here.
    pub last_applied: Index,
    /// Entries in its log.
    pub log_entries: u64,
    /// Size of its Raft state, log included.
    pub raft_state_bytes: u64,
    /// Size of its last snapshot.
    pub snapshot_bytes: u64,
    /// Whether it is about to refuse writes, for want of room.
    pub is_full: bool,
    /// Where it talks to Redis clients, if it does.
    pub redis: Option<String>,
}

impl ServerStatus {
    /// Whether it believes it is the leader.
    pub fn leads(&self) -> bool {
        self.role == "leader"
    }
}

/// What a server answers about itself.
#[tarpc::service]
pub trait StatusService {
    /// How it is now.
    async fn status() -> ServerStatus;
}

/// A port to one server.
pub type StatusEnd = ClientEnd<StatusServiceRequest, StatusServiceResponse>;

/// What is known of a server.
#[derive(Clone, Debug)]
pub struct Informant {
    pub(super) name: String,
    pub(super) raft: Raft,
    pub(super) persister: Persister,
    pub(super) redis: Option<String>,
}

impl Informant {
    /// How the server is now.
    pub async fn tell(&self) -> ServerStatus {
        // It says nothing while it is at work.
        let status = loop {
            match self.raft.status() {
                Some(status) => break status,
                None => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        };
        ServerStatus {
            name: self.name.clone(),
            pid: std::process::id(),
            role: status.role.into(),
            term: status.term,
            commit_index: status.commit_index,
            last_applied: status.last_applied,
            log_entries: status.last_index + 1 - status.first_index,
            raft_state_bytes: self.persister.raft_state_size() as u64,
            snapshot_bytes: self.persister.snapshot_size() as u64,
            is_full: !self.persister.has_room(FULL_BYTES),
            redis: self.redis.clone(),
        }
    }

    /// By which others can ask.
    pub(super) fn service(&self) -> Service {
        let informant = self.clone();
        Service::new("StatusService", move |ctx, request| {
            informant.clone().serve().serve(ctx, request)
        })
    }
}

impl StatusService for Informant {
    async fn status(self, _: context::Context) -> ServerStatus {
        self.tell().await
    }
}

/// Asks several servers at a time; `None` for those that do not answer.
pub async fn ask(servers: &[End]) -> Vec<Option<ServerStatus>> {
    ask_within(servers, ANSWER_MAX).await
}

/// The same with more or less patience: a first call may have to shake hands, which takes a busy machine half a second.
pub async fn ask_within(servers: &[End], patience: Duration) -> Vec<Option<ServerStatus>> {
    join_all(servers.iter().map(|server| async {
        let client = StatusServiceClient::from(server.client());
        tokio::time::timeout(patience, client.status(context::current())).await.ok()?.ok()
    }))
    .await
}

/// What the members of groups have said last, by their names here. One that is silent is still a member: a client
/// that never heard of it would have nobody to ask when the others die.
#[derive(Debug, Default)]
pub struct Members(Mutex<HashMap<String, Member>>);

#[derive(Debug)]
struct Member {
    status: ServerStatus,
    /// The last term in which it has led, as far as anybody has asked.
    led: Term,
}

impl Members {
    /// Asks those of a group. Who is silent comes as it was, and leads nobody. The last leader comes first, whatever
    /// it is now; the silent ones last.
    pub async fn ask(&self, group: Vec<(String, End)>) -> Vec<ServerStatus> {
        let (names, ends): (Vec<_>, Vec<_>) = group.into_iter().unzip();
        self.completed(names.into_iter().zip(ask(&ends).await).collect())
    }

    fn completed(&self, answers: Vec<(String, Option<ServerStatus>)>) -> Vec<ServerStatus> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut members = Vec::new();
        for (name, answer) in answers {
            let before = known.remove(&name);
            let is_silent = answer.is_none();
            let Some(status) = answer.or_else(|| Some(before.as_ref()?.status.clone())) else {
                continue;
            };
            let led =
                if status.leads() { status.term } else { before.map_or(0, |before| before.led) };
            known.insert(name, Member { status: status.clone(), led });
            let role = if is_silent { SILENT.into() } else { status.role };
            members.push((led, is_silent, ServerStatus { role, ..status }));
        }
        let last_led = members.iter().map(|(led, ..)| *led).max();
        members
            .sort_by_key(|(led, is_silent, _)| (*led == 0 || Some(*led) != last_led, *is_silent));
        members.into_iter().map(|(.., status)| status).collect()
    }
}

/// The leader among them: of two that believe they are, the one of the later term.
pub fn leader<'a>(servers: impl IntoIterator<Item = &'a ServerStatus>) -> Option<&'a ServerStatus> {
    servers.into_iter().filter(|server| server.leads()).max_by_key(|server| server.term)
}

#[cfg(test)]
pub(super) mod tests {
    use labrpc::{Latency, Network, Server};
    use raft::apply_channel;
    use tarpc::ServerError;
    use tokio::time::Instant;

    use super::*;

    pub(in crate::real_server) fn server(name: &str, role: &str, term: Term) -> ServerStatus {
        ServerStatus {
            name: name.into(),
            pid: 1,
            role: role.into(),
            term,
            commit_index: 0,
            last_applied: 0,
            log_entries: 0,
            raft_state_bytes: 0,
            snapshot_bytes: 0,
            is_full: false,
            redis: None,
        }
    }

    #[test]
    fn a_member_that_is_silent_leads_nobody_and_is_named_last_unless_it_was_the_leader() {
        let (members, names) = (Members::default(), ["0", "1", "2"].map(String::from));
        let answer = |answers: [Option<ServerStatus>; 3]| {
            let answer = members.completed(names.iter().cloned().zip(answers).collect());
            answer
                .iter()
                .map(|server| format!("{} {} {}", server.name, server.role, server.term))
                .collect::<Vec<_>>()
        };
        let [a, b, c] =
            ["a", "b", "c"].map(|name| move |role, term| Some(server(name, role, term)));
        assert_eq!(answer([None, None, None]), [""; 0]);
        assert_eq!(answer([None, b("follower", 0), None]), ["b follower 0"]);
        assert_eq!(
            answer([a("follower", 3), b("leader", 3), c("follower", 3)]),
            ["b leader 3", "a follower 3", "c follower 3"]
        );
        assert_eq!(
            answer([None, None, c("candidate", 4)]),
            ["b silent 3", "c candidate 4", "a silent 3"]
        );
        assert_eq!(
            answer([a("leader", 5), None, None]),
            ["a leader 5", "b silent 3", "c silent 4"]
        );
        assert_eq!(
            answer([a("follower", 6), b("follower", 6), None]),
            ["a follower 6", "b follower 6", "c silent 4"]
        );
    }

    /// Goal: clients are sent to the leader, and not to one that was cut off and does not know that there is another
    /// (§5.1).
    #[test]
    fn of_two_that_claim_to_lead_the_later_term_counts() {
        let mut servers = [
            server("cut off", "leader", 3),
            server("new", "leader", 4),
            server("c", "follower", 5),
        ];
        let found = |servers: &[ServerStatus]| leader(servers).map(|server| server.name.clone());
        assert_eq!(found(&servers).as_deref(), Some("new"));
        servers.reverse();
        assert_eq!(found(&servers).as_deref(), Some("new"));
        assert_eq!(found(&servers[..1]), None, "a follower leads nobody, whatever its term");
    }

    /// Goal: members that stand still hold up nobody who asks for all. Method: two that never answer, and between
    /// them a leader with three entries.
    #[tokio::test(start_paused = true)]
    async fn all_are_asked_at_a_time_and_not_for_long() {
        let net = Network::new(1, Latency::None);
        let end = |name: &str, service| {
            net.add_server(name, Server::new().with(service));
            let end = net.make_end(name);
            net.connect(name, name);
            net.enable(name, true);
            end
        };
        let (persister, (sender, _receiver)) = (Persister::new(), apply_channel());
        let raft = Raft::make(vec![net.make_end("alone").client()], 0, persister.clone(), sender);
        raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it lives");
        let started = [(); 3].map(|()| raft.start("entry").0);
        assert_eq!(started, [1, 2, 3]);
        let silent = || {
            Service::new("StatusService", |_, _: StatusServiceRequest| {
                std::future::pending::<Result<StatusServiceResponse, ServerError>>()
            })
        };
        let informant = Informant { name: "b".into(), raft: raft.clone(), persister, redis: None };
        let ends = [end("a", silent()), end("b", informant.service()), end("c", silent())];
        let start = Instant::now();
        let answer = ask(&ends).await;
        assert!(start.elapsed() <= ANSWER_MAX + Duration::from_millis(1), "{:?}", start.elapsed());
        let entries: Vec<_> =
            answer.iter().map(|server| Some(server.as_ref()?.log_entries)).collect();
        assert_eq!(entries, [None, Some(3), None]);
        raft.kill();
    }
}
