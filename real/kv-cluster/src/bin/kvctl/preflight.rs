//! Checks that a group is reachable before it is given shards. If its addresses contained a typo,
//! no server would serve those shards.

use std::{collections::HashMap, time::Duration};

use labrpc_tcp::Party;
use server_process::Usage;
use shardctrler::Gid;
use tokio::time::Instant;

use crate::probe::{self, ProbeResult};

/// The pause between attempts. Servers that have just been started may need a moment.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Waits until a majority of `servers` identify themselves as servers of group `gid`. A script can
/// therefore run `kvctl join` right after it has started them.
///
/// # Errors
/// Returns an error on a timeout, and immediately if an address belongs to some other server.
pub(crate) async fn wait_for_majority_of_group(
    party: &Party,
    gid: Gid,
    servers: &[String],
    time_limit: Duration,
) -> anyhow::Result<()> {
    let end = Instant::now() + time_limit;
    loop {
        let found = probe::probe_all(party, servers).await;
        if let Some(problem) = find_permanent_problem(gid, servers, &found) {
            return Err(Usage(format!("{problem}. Nothing was changed")).into());
        }
        let answered = found.iter().flatten().count();
        if answered * 2 > servers.len() {
            return Ok(());
        }
        if Instant::now() >= end {
            anyhow::bail!(
                "group {gid} gets no shards, because only {answered} of its {} servers answered \
                     within {} s, and a majority is required. Nothing was changed{}",
                servers.len(),
                time_limit.as_secs(),
                probe::describe(servers, &found)
            );
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Returns a description of the first problem that waiting cannot fix, such as an address that
/// belongs to another group's server.
fn find_permanent_problem(gid: Gid, servers: &[String], found: &[ProbeResult]) -> Option<String> {
    let mut names = HashMap::new();
    servers.iter().zip(found).find_map(|(address, found)| match found {
        Ok(name) => {
            // A shardserver names itself `group-GID-ID`.
            let is_ours =
                name.strip_prefix(&format!("group-{gid}-")).is_some_and(|id| !id.contains('-'));
            if !is_ours {
                return Some(format!(
                    "the server at {address} is {name}, not a server of group {gid}"
                ));
            }
            let other = names.insert(name, address)?;
            Some(format!("{other} and {address} are the same server, {name}"))
        }
        Err(problem) => probe::is_permanent(problem).then(|| format!("{address}: {problem}")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If one server were listed twice, it could count as a majority by itself.
    #[test]
    fn duplicate_and_foreign_servers_are_rejected() {
        let servers = ["a:1", "b:1"].map(str::to_owned);
        let found = |names: [&str; 2]| {
            find_permanent_problem(2, &servers, &names.map(|name| Ok(name.to_owned())))
        };
        assert_eq!(found(["group-2-0", "group-2-1"]), None);
        for names in [["group-2-0"; 2], ["group-2-0", "group-20-1"]] {
            assert!(found(names).is_some(), "{names:?}");
        }
    }
}
