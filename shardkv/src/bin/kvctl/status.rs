//! Who leads, and who lags.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use kvraft::real_server::{
    Usage,
    status::{self, ServerStatus},
};
use labrpc::End;
use serde::Serialize;
use shardctrler::{Clerk, NO_GROUP};
use shardkv::real_server::Directory;

use crate::{
    Whom,
    history::History,
    reach,
    waiting::{self, Waiting},
};

const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// How often a server that is behind is asked again.
const LAG_INTERVAL: Duration = Duration::from_millis(50);

/// One server, as it is reported.
#[derive(PartialEq, Eq, Serialize)]
struct Line {
    address: String,
    /// Missing if it does not answer.
    #[serde(flatten)]
    status: Option<Status>,
    /// Shards of its group that nobody serves.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    waiting: Vec<Waiting>,
}

#[derive(PartialEq, Eq, Serialize)]
struct Status {
    name: String,
    pid: u32,
    role: String,
    term: u64,
    applied: u64,
    /// Entries that its leader has committed, and it has not applied; unknown without a leader.
    lag: Option<u64>,
    is_full: bool,
    redis: Option<String>,
}

pub(crate) async fn run(whom: &Whom, watch: bool) -> anyhow::Result<()> {
    let directory = Directory::new(whom.party()?);
    let mut before = Vec::new();
    loop {
        let (lines, waiting) = look(whom, &directory).await?;
        // What changes with every command is no news.
        let news = |lines: &[Line]| -> Vec<_> {
            let role =
                |line: &Line| line.status.as_ref().map(|status| (status.role.clone(), status.term));
            lines.iter().map(|line| (role(line), line.waiting.len())).collect()
        };
        if news(&lines) != news(&before) || !watch {
            let words = || lines.iter().map(worded).chain(waiting.iter().map(Waiting::worded));
            whom.print(&lines, || words().collect::<Vec<_>>().join("\n"))?;
        }
        if !watch {
            let mut servers = lines.iter().flat_map(|line| &line.status);
            if !servers.clone().any(|server| server.role == "leader") {
                // Who lacks data may be why.
                if let Some(problem) = servers.find_map(lacking) {
                    anyhow::bail!(problem);
                }
                let asked = whom.asked();
                let found = reach::visit(&whom.party()?, asked).await;
                anyhow::bail!("nobody leads{}", reach::worded(asked, &found));
            }
            let problems = join_all(lines.iter().map(|line| problem(&directory, line))).await;
            let problems =
                problems.into_iter().flatten().chain(waiting.iter().filter_map(Waiting::problem));
            let problems: Vec<String> = problems.collect();
            anyhow::ensure!(problems.is_empty(), problems.join("; "));
            return Ok(());
        }
        before = lines;
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

/// All servers, group by group: Lab 3 has one, Lab 4 the controller's and those that it knows. And the shards that
/// wait.
async fn look(whom: &Whom, directory: &Directory) -> anyhow::Result<(Vec<Line>, Vec<Waiting>)> {
    if whom.controller.is_empty() {
        anyhow::ensure!(
            !whom.servers.is_empty(),
            Usage("whom to ask? say --servers or --controller HOST:PORT,…".into())
        );
        return Ok((ask(directory, &whom.servers).await, Vec::new()));
    }
    let mut lines = ask(directory, &whom.controller).await;
    let mut clerk = Clerk::new(&whom.controller()?);
    // Without a majority it cannot say which groups there are; how its own servers are is to be seen all the same.
    let newest = tokio::time::timeout(whom.patience(), clerk.newest()).await.unwrap_or_default();
    let (mut leading, mut owners) = (BTreeSet::new(), vec![NO_GROUP; lines.len()]);
    for (&gid, servers) in &newest.groups {
        let group = ask(directory, servers).await;
        if group.iter().flat_map(|line| &line.status).any(|server| server.role == "leader") {
            leading.insert(gid);
        }
        owners.extend(group.iter().map(|_| gid));
        lines.extend(group);
    }
    let mut history = History::new(clerk);
    let waiting = waiting::find(&mut history, directory, &newest, &leading);
    let waiting = tokio::time::timeout(whom.patience(), waiting).await.unwrap_or_default();
    for (line, owner) in lines.iter_mut().zip(owners) {
        line.waiting = waiting.iter().filter(|waiting| waiting.owner == owner).cloned().collect();
    }
    Ok((lines, waiting))
}

/// What is wrong with a server whose disk was replaced.
fn lacking(server: &Status) -> Option<String> {
    let problem = match &*server.role {
        "waiting" | "learner" => "lacks data, and does not vote before it has caught up",
        "lost" => "elects nobody, because most servers of its group have lost data: see its log",
        _ => return None,
    };
    Some(format!("{} {problem}", server.name))
}

/// What is wrong with a server, if anything. One that is behind is given some time: it may just have heard of the
/// last entries.
async fn problem(directory: &Directory, Line { address, status, .. }: &Line) -> Option<String> {
    let Some(server) = status else { return Some(format!("{address} does not answer")) };
    if let Some(problem) = lacking(server) {
        return Some(problem);
    }
    let name = &server.name;
    let Some(lag) = server.lag else { return Some(format!("{name} has no leader")) };
    let (committed, server) = (server.applied + lag, [directory.end(address)]);
    let catches_up = async {
        while status::ask(&server).await.iter().flatten().all(|now| now.last_applied < committed) {
            tokio::time::sleep(LAG_INTERVAL).await;
        }
    };
    let is_behind = lag > 0 && tokio::time::timeout(reach::ANSWER_MAX, catches_up).await.is_err();
    is_behind.then(|| format!("{name} lags behind its leader, and does not catch up"))
}

async fn ask(directory: &Directory, addresses: &[String]) -> Vec<Line> {
    let ends: Vec<End> = addresses.iter().map(|address| directory.end(address)).collect();
    let answers = status::ask_within(&ends, reach::ANSWER_MAX).await;
    let committed = status::leader(answers.iter().flatten()).map(|leader| leader.commit_index);
    let lines = addresses.iter().zip(answers);
    let line = |(address, status): (&String, Option<ServerStatus>)| Line {
        address: address.clone(),
        status: status.map(|status| described(status, committed)),
        waiting: Vec::new(),
    };
    lines.map(line).collect()
}

/// `committed`: what the leader of its group has committed, if there is one.
fn described(server: ServerStatus, committed: Option<u64>) -> Status {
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

fn worded(Line { address, status, .. }: &Line) -> String {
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

    /// Goal: a server that lags is found. Method: one that has heard of more than it has done.
    #[test]
    fn a_server_lags_by_what_it_has_not_applied() {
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
            [Some(10), Some(3), None].map(|committed| described(server.clone(), committed).lag);
        assert_eq!(lags, [Some(6), Some(0), None]);
    }
}
