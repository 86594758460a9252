//! Before a group gets shards it is asked: with a typo in its addresses, they would be nobody's.

use std::{collections::HashMap, time::Duration};

use kvraft::real_server::Usage;
use labrpc::tcp::Party;
use shardctrler::Gid;
use tokio::time::Instant;

use crate::reach::{self, Found};

/// Servers that have just been started may need a moment.
const PAUSE: Duration = Duration::from_millis(100);

/// Waits until most of the `servers` say that they are servers of group `gid`. Scripts may start them and have them
/// join at once.
///
/// # Errors
/// If they are not there in time; at once, if one of them is somebody else.
pub(crate) async fn ask(
    party: &Party,
    gid: Gid,
    servers: &[String],
    patience: Duration,
) -> anyhow::Result<()> {
    let end = Instant::now() + patience;
    loop {
        let found = reach::visit(party, servers).await;
        if let Some(problem) = wrong(gid, servers, &found) {
            return Err(Usage(format!("{problem}. Nothing has been changed")).into());
        }
        let there = found.iter().flatten().count();
        if there * 2 > servers.len() {
            return Ok(());
        }
        if Instant::now() >= end {
            anyhow::bail!(
                "group {gid} gets no shards: {there} of its {} servers answered within {} s, and it takes a majority. Nothing has been changed{}",
                servers.len(),
                patience.as_secs(),
                reach::worded(servers, &found)
            );
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// What waiting does not change.
fn wrong(gid: Gid, servers: &[String], found: &[Found]) -> Option<String> {
    let mut names = HashMap::new();
    servers.iter().zip(found).find_map(|(address, found)| match found {
        Ok(name) => {
            // As shardserver calls itself.
            let is_ours =
                name.strip_prefix(&format!("group-{gid}-")).is_some_and(|id| !id.contains('-'));
            if !is_ours {
                return Some(format!("{address} is {name}, no server of group {gid}"));
            }
            let other = names.insert(name, address)?;
            Some(format!("{other} and {address} are the same server, {name}"))
        }
        Err(problem) => reach::is_final(problem).then(|| format!("{address}: {problem}")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a typo in a list of servers is found, or one of them would count as a majority.
    #[test]
    fn each_server_of_a_group_is_named_once() {
        let servers = ["a:1", "b:1"].map(str::to_owned);
        let found = |names: [&str; 2]| wrong(2, &servers, &names.map(|name| Ok(name.to_owned())));
        assert_eq!(found(["group-2-0", "group-2-1"]), None);
        for names in [["group-2-0"; 2], ["group-2-0", "group-20-1"]] {
            assert!(found(names).is_some(), "{names:?}");
        }
    }
}
