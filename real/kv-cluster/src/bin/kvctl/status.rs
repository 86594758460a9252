//! `kvctl status`, which shows the servers' roles and lag, and fails if the cluster is unhealthy.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use kv_cluster::group::Directory;
use labrpc::End;
use serde::Serialize;
use server_process::{
    one_group::StrangerServiceClient,
    status::{self, ServerStatus},
};
use shardctrler::{Clerk, NO_GROUP};
use tarpc::context;

use crate::{
    ConnectionArgs, addresses,
    history::ConfigCache,
    init, probe, rollback,
    waiting::{self, UnservedShard},
};

/// How often `kvctl status --watch` queries the servers.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// How often to poll a lagging server, to see whether it catches up.
const LAG_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The report on one server.
#[derive(PartialEq, Eq, Serialize)]
struct ServerReport {
    address: String,
    /// The server's status, or `None` if the server does not answer.
    #[serde(flatten)]
    status: Option<Status>,
    /// The shards of the server's group that are not being served.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<UnservedShard>,
}

/// The status of a server that has answered, as `kvctl status` shows it.
#[derive(PartialEq, Eq, Serialize)]
struct Status {
    name: String,
    pid: u32,
    role: String,
    term: u64,
    applied: u64,
    /// The number of committed entries that the server has not applied, or `None` if the group has
    /// no leader.
    lag: Option<u64>,
    is_full: bool,
    redis: Option<String>,
}

pub(crate) async fn run(connection: &ConnectionArgs, watch: bool) -> anyhow::Result<()> {
    let directory = Directory::new(connection.client_identity()?);
    let mut before = Vec::new();
    loop {
        let (lines, waiting, advice) = collect_status(connection, &directory).await?;
        // Ignore the log indices, which change with every command.
        let summary = |lines: &[ServerReport]| -> Vec<_> {
            let role = |line: &ServerReport| {
                line.status.as_ref().map(|status| (status.role.clone(), status.term))
            };
            lines.iter().map(|line| (role(line), line.waiting.len())).collect()
        };
        if summary(&lines) != summary(&before) || !watch {
            let text =
                || lines.iter().map(describe).chain(waiting.iter().map(UnservedShard::describe));
            connection.print_result(&lines, || text().collect::<Vec<_>>().join("\n"))?;
        }
        if !watch {
            let (certificates, problem) = tokio::join!(
                check_certificates(connection, &lines),
                init::describe_group_problem(connection)
            );
            certificates?;
            if let Some(problem) = problem? {
                anyhow::bail!(problem);
            }
            let mut servers = lines.iter().flat_map(|line| &line.status);
            if !servers.clone().any(|server| server.role == "leader") {
                // If a server has lost data, report that, because it may be the reason why there is
                // no leader.
                if let Some(problem) = servers.find_map(data_loss_problem) {
                    anyhow::bail!(problem);
                }
                let addresses = connection.first_contact_addresses();
                let found = probe::probe_all(&connection.client_identity()?, addresses).await;
                anyhow::bail!("there is no leader{}", probe::describe(addresses, &found));
            }
            let problems =
                join_all(lines.iter().map(|line| describe_server_problem(&directory, line))).await;
            let problems = problems
                .into_iter()
                .flatten()
                .chain(waiting.iter().filter_map(UnservedShard::problem))
                .chain(advice);
            let problems: Vec<String> = problems.collect();
            anyhow::ensure!(problems.is_empty(), problems.join("; "));
            return Ok(());
        }
        before = lines;
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// Returns the status of all servers, group by group, the shards that are not being served, and
/// the problems of whole groups.
async fn collect_status(
    connection: &ConnectionArgs,
    directory: &Directory,
) -> anyhow::Result<(Vec<ServerReport>, Vec<UnservedShard>, Vec<String>)> {
    if connection.controller.is_empty() {
        return Ok((
            query_group_status(directory, connection.required_addresses()?).await,
            Vec::new(),
            Vec::new(),
        ));
    }
    let mut lines = query_group_status(directory, &connection.controller).await;
    let mut roles = lines.iter().map(|line| line.status.as_ref().map(|server| &*server.role));
    if roles.all(|role| matches!(role, Some("waiting" | "lost"))) {
        return Ok((lines, Vec::new(), Vec::new()));
    }
    let mut clerk = Clerk::new(&connection.controller_endpoints()?);
    // Without a majority, the controller cannot list the groups, but its own servers are still
    // shown.
    let newest =
        tokio::time::timeout(connection.time_limit(), clerk.newest()).await.unwrap_or_default();
    let (mut leading, mut owners) = (BTreeSet::new(), vec![NO_GROUP; lines.len()]);
    let (router, mut advice) = (connection.router()?, Vec::new());
    let directory = &router.directory();
    for (&gid, servers) in &newest.groups {
        let group = query_group_status(directory, servers).await;
        if group.iter().flat_map(|line| &line.status).any(|server| server.role == "leader") {
            leading.insert(gid);
        }
        if group.iter().any(|line| line.status.is_none()) {
            advice.push(addresses::advice(&router, gid, servers).await);
        }
        owners.extend(group.iter().map(|_| gid));
        lines.extend(group);
    }
    let groups = newest.groups.iter().filter(|(gid, _)| leading.contains(gid));
    // A controller that has stopped answering must not end `--watch`.
    let rollback = rollback::describe_rollback(connection, groups).await;
    advice.extend(rollback.unwrap_or_else(|error| Some(error.to_string())));
    let mut history = ConfigCache::new(clerk);
    let waiting = waiting::find_unserved_shards(&mut history, directory, &newest, &leading);
    let waiting = tokio::time::timeout(connection.time_limit(), waiting).await.unwrap_or_default();
    for (line, owner) in lines.iter_mut().zip(owners) {
        line.waiting = waiting.iter().filter(|waiting| waiting.owner == owner).cloned().collect();
    }
    Ok((lines, waiting, advice))
}

/// Fails if a server waits for its peers in vain, because its certificate is only good for being
/// called. Such a server would otherwise seem to have lost data.
async fn check_certificates(
    connection: &ConnectionArgs,
    lines: &[ServerReport],
) -> anyhow::Result<()> {
    let Some(tls) = connection.certificates()? else { return Ok(()) };
    let is_waiting = |server: &Status| !["leader", "follower"].contains(&&*server.role);
    let waiting = lines.iter().filter(|line| line.status.as_ref().is_some_and(is_waiting));
    let problems = join_all(waiting.map(|line| tls.why_server_cannot_call(&line.address))).await;
    let problems: Vec<String> = problems.into_iter().flatten().collect();
    anyhow::ensure!(problems.is_empty(), problems.join("\n"));
    Ok(())
}

/// Returns a description of the problem if the server has lost data.
fn data_loss_problem(server: &Status) -> Option<String> {
    let problem = match &*server.role {
        "waiting" | "learner" => "lacks data, and will not vote until it has caught up",
        "lost" => {
            "cannot elect a leader, because most servers of its group run on empty directories or \
             on copies. Start them on their original directories. If those are gone, stop all \
             servers of the group, and run `kvctl restore OUT DIR…` on their directories"
        }
        _ => return None,
    };
    Some(format!("{} {problem}", server.name))
}

/// Describes a server's problem, if it has one. A lagging server gets some time to catch up,
/// because it may be just about to apply the latest entries.
async fn describe_server_problem(
    directory: &Directory,
    ServerReport { address, status, .. }: &ServerReport,
) -> Option<String> {
    let Some(server) = status else { return Some(format!("{address} does not answer")) };
    if let Some(problem) = data_loss_problem(server) {
        return Some(problem);
    }
    let name = &server.name;
    let client = StrangerServiceClient::from(directory.end(address).client());
    let strangers = tokio::time::timeout(probe::TIMEOUT, client.strangers(context::current()));
    if let Ok(Ok(strangers)) = strangers.await
        && !strangers.is_empty()
    {
        let strangers = strangers.join(",");
        return Some(format!("the settings of {name} lead to another group at {strangers}"));
    }
    let Some(lag) = server.lag else { return Some(format!("{name} has no leader")) };
    let (committed, server) = (server.applied + lag, [directory.end(address)]);
    let catches_up = async {
        while status::ask(&server).await.iter().flatten().all(|now| now.last_applied < committed) {
            tokio::time::sleep(LAG_POLL_INTERVAL).await;
        }
    };
    let is_behind = lag > 0 && tokio::time::timeout(probe::TIMEOUT, catches_up).await.is_err();
    is_behind.then(|| format!("{name} lags behind its leader, and does not catch up"))
}

/// Requests the status of one group's servers, and returns a report for each address.
async fn query_group_status(directory: &Directory, addresses: &[String]) -> Vec<ServerReport> {
    let ends: Vec<End> = addresses.iter().map(|address| directory.end(address)).collect();
    let answers = status::ask_within(&ends, probe::TIMEOUT).await;
    let committed = status::leader(answers.iter().flatten()).map(|leader| leader.commit_index);
    let lines = addresses.iter().zip(answers);
    let line = |(address, status): (&String, Option<ServerStatus>)| ServerReport {
        address: address.clone(),
        status: status.map(|status| to_report(status, committed)),
        waiting: Vec::new(),
    };
    lines.map(line).collect()
}

/// Converts a status for the report. `committed` is the leader's commit index, if there is a
/// leader.
fn to_report(server: ServerStatus, committed: Option<u64>) -> Status {
    Status {
        lag: committed.map(|committed| committed.saturating_sub(server.last_applied)),
        name: server.name,
        pid: server.pid,
        role: server.role,
        term: server.term,
        applied: server.last_applied,
        is_full: server.is_full,
        redis: server.redis,
    }
}

fn describe(ServerReport { address, status, .. }: &ServerReport) -> String {
    let Some(server) = status else { return format!("{address:22} does not answer") };
    let lag = server.lag.map_or(String::new(), |lag| format!("  lag {lag}"));
    let redis = server.redis.as_ref().map_or(String::new(), |redis| format!("  redis {redis}"));
    let full = if server.is_full { "  full" } else { "" };
    let Status { name, pid, role, term, applied, .. } = server;
    format!(
        "{address:22} {name:14} {role:9} term {term}  applied {applied}{lag}{redis}  pid {pid}{full}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lag is measured from the last applied entry, not from the server's own commit index.
    #[test]
    fn lag_counts_the_unapplied_entries() {
        let server = ServerStatus {
            name: "kv-0".into(),
            pid: 1,
            role: "follower".into(),
            term: 1,
            commit_index: 9,
            last_applied: 4,
            log_entries: 9,
            raft_state_bytes: 0,
            snapshot_bytes: 0,
            is_full: false,
            redis: None,
        };
        let lags =
            [Some(10), Some(3), None].map(|committed| to_report(server.clone(), committed).lag);
        assert_eq!(lags, [Some(6), Some(0), None]);
    }
}
