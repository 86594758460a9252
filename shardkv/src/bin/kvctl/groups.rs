//! Lab 4's groups, and which shard is whose.

use std::collections::BTreeMap;

use clap::Subcommand;
use kvraft::real_server::{self, Usage};
use shardctrler::{Clerk, Config, Gid, NEWEST};
use shardkv::real_server::Directory;

use crate::{Whom, candidates, history::History, reach, recover};

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Add a group, and divide the shards again. Waits until most of its servers answer, for --timeout at most
    Join {
        /// Its number
        gid: Gid,
        /// Addresses of its servers: HOST:PORT,HOST:PORT,…
        #[arg(value_name = "SERVERS", value_delimiter = ',', required = true, value_parser = real_server::address)]
        addresses: Vec<String>,
    },
    /// Take groups away, and divide their shards among the others
    Leave {
        /// Their numbers
        #[arg(required = true)]
        gids: Vec<Gid>,
        /// They are gone for good: shards that they have never taken over are again as they were before, and what
        /// only they have is lost
        #[arg(long)]
        abandon: bool,
    },
    /// Give one shard to one group, until the next join or leave
    Move { shard: usize, gid: Gid },
    /// Print a configuration
    Query {
        /// Its number; the newest without one
        num: Option<u64>,
    },
}

pub(crate) async fn run(whom: &Whom, command: Command) -> anyhow::Result<()> {
    let mut clerk = Clerk::new(&whom.controller()?);
    let config = match command {
        Command::Join { gid, addresses } => {
            candidates::ask(&whom.party()?, gid, &addresses, whom.patience()).await?;
            whom.in_time(async { Ok(clerk.join(BTreeMap::from([(gid, addresses)])).await?) })
                .await?
        }
        Command::Leave { gids, abandon } => leave(whom, clerk, &gids, abandon).await?,
        Command::Move { shard, gid } => {
            let config = whom.in_time(async { Ok(clerk.newest().await) }).await?;
            ask_destinations(whom, &config, |destination| destination == gid).await?;
            whom.in_time(async { Ok(clerk.move_shard(shard, gid).await?) }).await?
        }
        Command::Query { num } => {
            whom.in_time(async { Ok(clerk.query(num.unwrap_or(NEWEST)).await) }).await?
        }
    };
    whom.print(&config, || worded(&config))
}

/// Asks the groups that are about to get shards.
async fn ask_destinations(
    whom: &Whom,
    config: &Config,
    gets: impl Fn(Gid) -> bool,
) -> anyhow::Result<()> {
    for (&gid, servers) in config.groups.iter().filter(|(gid, _)| gets(**gid)) {
        candidates::ask(&whom.party()?, gid, servers, whom.patience()).await?;
    }
    Ok(())
}

async fn leave(
    whom: &Whom,
    mut clerk: Clerk,
    gids: &[Gid],
    abandon: bool,
) -> anyhow::Result<Config> {
    let party = whom.party()?;
    let mut config = whom.in_time(async { Ok(clerk.newest().await) }).await?;
    ask_destinations(whom, &config, |destination| !gids.contains(&destination)).await?;
    let mut history = History::new(Clerk::new(&whom.controller()?));
    let (mut gone, mut silent) = (Vec::new(), Vec::new());
    for &gid in gids {
        let servers =
            whom.in_time(async { Ok(last_servers(&mut history, &config, gid).await) }).await?;
        let answers = reach::visit(&party, &servers).await.iter().any(Result::is_ok);
        anyhow::ensure!(
            !(abandon && answers),
            Usage(format!(
                "group {gid} answers, and gives its shards away by itself: leave out --abandon"
            ))
        );
        if abandon || is_nowhere(&servers) {
            gone.push(gid);
        } else if !answers && !servers.is_empty() {
            silent.push(gid);
        }
    }
    // Who has left before can be given up all the same.
    let leaving: Vec<Gid> =
        gids.iter().copied().filter(|gid| !abandon || config.groups.contains_key(gid)).collect();
    if !leaving.is_empty() || !abandon {
        config = whom.in_time(async { Ok(clerk.leave(&leaving).await?) }).await?;
    }
    let directory = Directory::new(party);
    for gid in gone {
        let work =
            async { Ok(recover::bring_back(&mut history, &directory, gid, config.num).await) };
        whom.in_time(work).await?.iter().for_each(|line| eprintln!("{line}"));
    }
    for gid in silent {
        eprintln!(
            "group {gid} does not answer: what it has not given away waits until it does, see kvctl status. If it is gone for good: kvctl leave \
             --abandon {gid}"
        );
    }
    Ok(config)
}

/// Whether a group has servers, and none of them can ever have been there: what they have is no address.
fn is_nowhere(servers: &[String]) -> bool {
    !servers.is_empty() && servers.iter().all(|server| real_server::address(server).is_err())
}

/// The servers of a group, also of one that has left.
async fn last_servers(history: &mut History, newest: &Config, gid: Gid) -> Vec<String> {
    for num in (1..=newest.num).rev() {
        if let Some(servers) = history.at(num).await.groups.get(&gid) {
            return servers.clone();
        }
    }
    Vec::new()
}

fn worded(config: &Config) -> String {
    let mut lines = vec![format!("configuration {}", config.num)];
    for (gid, servers) in &config.groups {
        let shards = config.shards.iter().enumerate().filter(|(_, owner)| *owner == gid);
        let shards: Vec<String> = shards.map(|(shard, _)| shard.to_string()).collect();
        lines.push(format!(
            "group {gid}  shards {}  servers {}",
            shards.join(" "),
            servers.join(",")
        ));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: no group is given up, with all that it has, for a typo in one of its addresses.
    #[test]
    fn a_group_with_one_address_is_somewhere() {
        let is_nowhere = |servers: &[&str]| {
            is_nowhere(&servers.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert!(
            is_nowhere(&["nonsense", "a"]) && !is_nowhere(&["nonsense", "a:1"]) && !is_nowhere(&[])
        );
    }

    /// Goal: a group that has come back cannot be given up. Method: it has moved to other machines meanwhile, and has
    /// left since.
    #[tokio::test]
    async fn a_group_is_looked_for_where_it_was_last() {
        let config = |(num, servers): (u64, &[&str])| {
            let groups = servers.iter().map(|server| (1, vec![(*server).to_owned()])).collect();
            Config { num, groups, ..Config::default() }
        };
        let configs = [(1, &["old:1"][..]), (2, &[]), (3, &["new:1"]), (4, &[])].map(config);
        let mut history = History::known(configs.clone());
        assert_eq!(last_servers(&mut history, &configs[3], 1).await, ["new:1"]);
    }
}
