//! A server's status. It is used to redirect clients to the leader, by `kvctl status`, and for the
//! Prometheus metrics.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use futures::future::join_all;
use labrpc::{ClientEnd, End, Service};
use raft::{Index, Term};
use raft_durable::DurableRaft;
use serde::{Deserialize, Serialize};
use tarpc::{context, server::Serve};

/// A server that does not report its status within this time is considered down.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// A store with less free space than this is reported as full.
const FREE_BYTES_MIN: usize = 4 << 10;

/// The role that is reported for a server that does not answer.
pub(crate) const UNRESPONSIVE_ROLE: &str = "silent";

/// The status of one server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ServerStatus {
    /// The server's name in the cluster.
    pub name: String,
    /// The server's process ID.
    pub pid: u32,
    /// The server's role, which is normally `follower`, `candidate` or `leader`. A server that
    /// lacks data is `waiting` for the other servers, is a `learner` that is catching up, or is
    /// `lost` if most servers of its group have lost data.
    pub role: String,
    /// The latest term that the server has seen.
    pub term: Term,
    /// The highest index that the server knows to be committed.
    pub commit_index: Index,
    /// The highest index that Raft has delivered to the service. It shows how far a server lags.
    pub last_applied: Index,
    /// The number of entries in the log.
    pub log_entries: u64,
    /// The size of Raft's state, including the log.
    pub raft_state_bytes: u64,
    /// The size of the last snapshot.
    pub snapshot_bytes: u64,
    /// Whether the store has almost reached its size limit.
    pub is_full: bool,
    /// The address for Redis clients, if the server accepts them.
    pub redis: Option<String>,
}

impl ServerStatus {
    /// Returns whether the server believes that it is the leader.
    pub fn leads(&self) -> bool {
        self.role == "leader"
    }
}

/// The RPC that reports a server's status.
#[tarpc::service]
pub trait StatusService {
    /// Returns the current status.
    async fn status() -> ServerStatus;
}

/// An endpoint for requesting one server's status.
pub type StatusEnd = ClientEnd<StatusServiceRequest, StatusServiceResponse>;

/// Produces the status reports of one server.
#[derive(Clone, Debug)]
pub struct StatusReporter {
    pub(crate) name: String,
    pub(crate) raft: DurableRaft,
    pub(crate) redis: Option<String>,
}

impl StatusReporter {
    /// Creates the reporter of a server that has no name and no port for Redis clients.
    pub fn unnamed(raft: DurableRaft) -> Self {
        StatusReporter { name: String::new(), raft, redis: None }
    }

    /// Returns the server's current status.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn report(&self) -> ServerStatus {
        // `Raft::status` returns `None` while Raft is locked.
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
            raft_state_bytes: self.raft.persister().raft_state_size() as u64,
            snapshot_bytes: self.raft.persister().snapshot_size() as u64,
            is_full: !self.raft.persister().has_room(FREE_BYTES_MIN),
            redis: self.redis.clone(),
        }
    }

    /// Returns the RPC service through which others request the status.
    pub fn service(&self) -> Service {
        let reporter = self.clone();
        Service::new("StatusService", move |ctx, request| {
            reporter.clone().serve().serve(ctx, request)
        })
    }
}

impl StatusService for StatusReporter {
    async fn status(self, _: context::Context) -> ServerStatus {
        self.report().await
    }
}

/// Requests the status of several servers concurrently. The result has `None` for each server that
/// does not answer.
///
/// # Cancel safety
/// The future changes nothing, so it can be dropped at any time.
pub async fn ask(servers: &[End]) -> Vec<Option<ServerStatus>> {
    ask_within(servers, STATUS_TIMEOUT).await
}

/// Like [`ask`], but with `patience` as the timeout. The first call to a server may need a longer
/// timeout, because a TLS handshake can take half a second on a busy machine.
///
/// # Cancel safety
/// The future changes nothing, so it can be dropped at any time.
pub async fn ask_within(servers: &[End], patience: Duration) -> Vec<Option<ServerStatus>> {
    join_all(servers.iter().map(|server| async {
        let client = StatusServiceClient::from(server.client());
        tokio::time::timeout(patience, client.status(context::current())).await.ok()?.ok()
    }))
    .await
}

/// A cache of the last known status of each server. Servers that are down are still reported,
/// because a client that never hears of a server cannot turn to it when the others fail.
#[derive(Debug, Default)]
pub struct Members(Mutex<HashMap<String, CachedMemberStatus>>);

/// The cached information about one server.
#[derive(Debug)]
struct CachedMemberStatus {
    status: ServerStatus,
    /// The last term in which the server was seen to be the leader.
    leader_term: Term,
}

impl Members {
    /// Requests the status of a group's servers. A server that does not answer is reported with its
    /// last known status and the role `silent`. The most recent leader comes first, whatever its
    /// role is now, and the other silent servers come last.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn ask(&self, group: Vec<(String, End)>) -> Vec<ServerStatus> {
        let (names, ends): (Vec<_>, Vec<_>) = group.into_iter().unzip();
        self.merge_with_cache(names.into_iter().zip(ask(&ends).await).collect())
    }

    fn merge_with_cache(&self, answers: Vec<(String, Option<ServerStatus>)>) -> Vec<ServerStatus> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut members = Vec::new();
        for (name, answer) in answers {
            let before = known.remove(&name);
            let is_silent = answer.is_none();
            let Some(status) = answer.or_else(|| Some(before.as_ref()?.status.clone())) else {
                continue;
            };
            let leader_term = if status.leads() {
                status.term
            } else {
                before.map_or(0, |before| before.leader_term)
            };
            known.insert(name, CachedMemberStatus { status: status.clone(), leader_term });
            let role = if is_silent { UNRESPONSIVE_ROLE.into() } else { status.role };
            members.push((leader_term, is_silent, ServerStatus { role, ..status }));
        }
        let latest_leader_term = members.iter().map(|(leader_term, ..)| *leader_term).max();
        members.sort_by_key(|(leader_term, is_silent, _)| {
            (*leader_term == 0 || Some(*leader_term) != latest_leader_term, *is_silent)
        });
        members.into_iter().map(|(.., status)| status).collect()
    }
}

/// Returns the leader among `servers`. If several claim to be the leader, returns the server with
/// the highest term.
pub fn leader<'a>(servers: impl IntoIterator<Item = &'a ServerStatus>) -> Option<&'a ServerStatus> {
    servers.into_iter().filter(|server| server.leads()).max_by_key(|server| server.term)
}

#[cfg(test)]
pub(crate) mod tests {
    use labrpc::{Latency, Network, Server};
    use raft::apply_channel;
    use raft_disk::Storage;
    use tarpc::ServerError;
    use tokio::time::Instant;

    use super::*;

    pub(crate) fn server(name: &str, role: &str, term: Term) -> ServerStatus {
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
    fn a_silent_member_is_listed_last_unless_it_was_the_leader() {
        let (members, names) = (Members::default(), ["0", "1", "2"].map(String::from));
        let answer = |answers: [Option<ServerStatus>; 3]| {
            let answer = members.merge_with_cache(names.iter().cloned().zip(answers).collect());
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

    /// Clients must not be sent to a partitioned leader that has been replaced (§5.1).
    #[test]
    fn the_leader_with_the_later_term_wins() {
        let mut servers = [
            server("cut off", "leader", 3),
            server("new", "leader", 4),
            server("c", "follower", 5),
        ];
        let found = |servers: &[ServerStatus]| leader(servers).map(|server| server.name.clone());
        assert_eq!(found(&servers).as_deref(), Some("new"));
        servers.reverse();
        assert_eq!(found(&servers).as_deref(), Some("new"));
        assert_eq!(found(&servers[..1]), None, "a follower is not the leader, whatever its term");
    }

    /// Two servers never answer, and the third is a leader with three entries. Asking all three
    /// must take only as long as a single timeout.
    #[tokio::test(start_paused = true)]
    async fn servers_are_asked_concurrently_with_one_timeout() {
        let net = Network::new(1, Latency::None);
        let end = |name: &str, service| {
            net.add_server(name, Server::new().with(service));
            let end = net.make_end(name);
            net.connect(name, name);
            net.enable(name, true);
            end
        };
        let (persister, (sender, _receiver)) = (Storage::in_memory(), apply_channel());
        let raft = DurableRaft::on_storage(
            vec![net.make_end("alone").client()],
            0,
            persister.clone(),
            sender,
        );
        raft.lab()
            .watch_state()
            .wait_for(|(_, is_leader)| *is_leader)
            .await
            .expect("Raft is running");
        let started = [(); 3].map(|()| raft.start("entry").0);
        assert_eq!(started, [1, 2, 3]);
        let silent = || {
            Service::new("StatusService", |_, _: StatusServiceRequest| {
                std::future::pending::<Result<StatusServiceResponse, ServerError>>()
            })
        };
        let reporter = StatusReporter { name: "b".into(), raft: raft.clone(), redis: None };
        let ends = [end("a", silent()), end("b", reporter.service()), end("c", silent())];
        let start = Instant::now();
        let answer = ask(&ends).await;
        assert!(
            start.elapsed() <= STATUS_TIMEOUT + Duration::from_millis(1),
            "{:?}",
            start.elapsed()
        );
        let entries: Vec<_> =
            answer.iter().map(|server| Some(server.as_ref()?.log_entries)).collect();
        assert_eq!(entries, [None, Some(3), None]);
        raft.kill();
    }
}
