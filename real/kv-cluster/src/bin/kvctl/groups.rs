//! The commands that manage the groups of Lab 4, such as `kvctl join`, `leave` and `move`.

use std::{collections::BTreeMap, future::ready};

use clap::Subcommand;
use futures::{StreamExt, stream::FuturesUnordered};
use kv_cluster::group::Registration;
use kvraft::clerk::ROUND_PAUSE;
use raft_durable::GroupReport;
use server_process::{Usage, registration::Application};
use shardctrler::{Clerk, Config, Gid, NEWEST};

use crate::{ConnectionArgs, addresses, history::ConfigCache, probe, recover, rollback, waiting};

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Add a group and rebalance the shards; waits up to --timeout for a majority of the group's
    /// servers to answer
    Join {
        /// The number of the group
        gid: Gid,
        /// The addresses of its servers: HOST:PORT,HOST:PORT,…
        #[arg(value_name = "SERVERS", value_delimiter = ',', required = true, value_parser = server_process::address)]
        addresses: Vec<String>,
    },
    /// Remove groups, and move their shards to the remaining groups
    Leave {
        /// The numbers of the groups
        #[arg(required = true)]
        gids: Vec<Gid>,
        /// Treat the groups as permanently lost: recover any shards that they never received from
        /// those shards' previous owners, and give up the data that only the lost groups had
        #[arg(long)]
        abandon: bool,
    },
    /// Assign one shard to one group, until the next join or leave
    Move { shard: usize, gid: Gid },
    /// Change the addresses of a group, after a server has moved or a backup was restored elsewhere
    Readdress {
        /// The number of the group
        gid: Gid,
        /// The addresses of all its servers, in the order that `query` shows: HOST:PORT,HOST:PORT,…
        #[arg(value_name = "SERVERS", value_delimiter = ',', required = true, value_parser = server_process::address)]
        addresses: Vec<String>,
    },
    /// Start a shard empty that `status` reports as lost; any other shard is refused
    AbandonShard { shard: usize },
    /// Print a configuration
    Query {
        /// The number of the configuration; the default is the newest
        num: Option<u64>,
    },
}

pub(crate) async fn run(connection: &ConnectionArgs, command: Command) -> anyhow::Result<()> {
    let mut clerk = Clerk::new(&connection.controller_endpoints()?);
    let config = match command {
        Command::Join { gid, addresses } => {
            addresses::check_group(connection, gid, &addresses).await?;
            addresses::check_not_former(&connection.router()?, &addresses).await?;
            let newest = connection.with_timeout(async { Ok(clerk.newest().await) }).await?;
            check_no_rollback(connection, newest.groups.iter().chain([(&gid, &addresses)])).await?;
            connection.with_timeout(check_not_reused(connection, &newest, gid, &addresses)).await?;
            connection
                .with_timeout(async { Ok(clerk.join(BTreeMap::from([(gid, addresses)])).await?) })
                .await?
        }
        Command::Leave { gids, abandon } => {
            remove_groups(connection, clerk, &gids, abandon).await?
        }
        Command::Move { shard, gid } => {
            let config = connection.with_timeout(async { Ok(clerk.newest().await) }).await?;
            check_destinations(connection, &config, |destination| destination == gid).await?;
            check_no_rollback(connection, &config.groups).await?;
            connection.with_timeout(async { Ok(clerk.move_shard(shard, gid).await?) }).await?
        }
        Command::Readdress { gid, addresses } => {
            addresses::readdress(connection, gid, &addresses).await?;
            connection.with_timeout(async { Ok(clerk.newest().await) }).await?
        }
        Command::AbandonShard { shard } => {
            connection.with_timeout(abandon_shard(connection, clerk, shard)).await?
        }
        Command::Query { num } => {
            connection.with_timeout(async { Ok(clerk.query(num.unwrap_or(NEWEST)).await) }).await?
        }
    };
    connection.print_result(&config, || describe(&config))
}

/// Checks that the controller has every configuration that `groups` have applied.
async fn check_no_rollback<'a>(
    connection: &ConnectionArgs,
    groups: impl IntoIterator<Item = (&'a Gid, &'a Vec<String>)> + Clone,
) -> anyhow::Result<()> {
    let servers: Vec<_> = groups.clone().into_iter().flat_map(|(_, it)| it.clone()).collect();
    if let Some(problem) = addresses::describe_foreign_server(&connection.router()?, &servers).await
    {
        anyhow::bail!("{problem}; see `kvctl status`. Nothing was changed");
    }
    match rollback::describe_rollback(connection, groups).await? {
        Some(problem) => anyhow::bail!("{problem}. Nothing was changed"),
        None => Ok(()),
    }
}

/// Checks that a group which joins again still has its directories. Its servers would otherwise be
/// refused by the controller, and the shards that it is given would be stuck.
async fn check_not_reused(
    connection: &ConnectionArgs,
    newest: &Config,
    gid: Gid,
    addresses: &[String],
) -> anyhow::Result<()> {
    let controller = connection.controller_endpoints()?;
    let mut history = ConfigCache::new(Clerk::new(&controller));
    if newest.groups.contains_key(&gid)
        || last_known_addresses(&mut history, newest, gid).await.is_empty()
    {
        return Ok(());
    }
    let party = connection.client_identity()?;
    let servers: Vec<_> = addresses.iter().map(|address| party.end(address)).collect();
    let (id, restored_from) = loop {
        let reports: FuturesUnordered<_> = servers.iter().map(GroupReport::ask).collect();
        let identify = |report: GroupReport| Some((report.id?, report.restored_from));
        if let Some(found) = reports.filter_map(|it| ready(it.and_then(identify))).next().await {
            break found;
        }
        tokio::time::sleep(ROUND_PAUSE).await;
    };
    let application = Application { gid, id, has_data: false, restored_from };
    anyhow::ensure!(
        Registration::apply(&controller, &application).await,
        Usage(format!(
            "group {gid} has joined before, with other data directories. Start its servers on \
             those, or give the new group another number. Nothing was changed"
        ))
    );
    Ok(())
}

/// Gives an empty shard to the group that waits for a lost one, and returns the configuration.
async fn abandon_shard(
    connection: &ConnectionArgs,
    mut clerk: Clerk,
    shard: usize,
) -> anyhow::Result<Config> {
    let (newest, directory) = (clerk.newest().await, connection.router()?.directory());
    let mut history = ConfigCache::new(clerk);
    let transfers = waiting::list_transfers(&directory, newest.groups.values().flatten()).await;
    let Some(id) = waiting::find_lost_transfer(&mut history, &directory, transfers, shard).await
    else {
        anyhow::bail!(
            "shard {shard} is not known to be lost; see `kvctl status`. Nothing was changed"
        );
    };
    recover::start_empty(&mut history, &directory, id).await;
    eprintln!("shard {shard} is lost and starts empty");
    Ok(newest)
}

/// Checks that the groups that are about to receive shards are reachable.
async fn check_destinations(
    connection: &ConnectionArgs,
    config: &Config,
    receives_shards: impl Fn(Gid) -> bool,
) -> anyhow::Result<()> {
    for (&gid, servers) in config.groups.iter().filter(|(gid, _)| receives_shards(**gid)) {
        addresses::check_group(connection, gid, servers).await?;
    }
    Ok(())
}

/// Removes the groups from the configuration, and returns the resulting configuration. If `abandon`
/// is set, also recovers the shards that these groups can no longer hand over.
async fn remove_groups(
    connection: &ConnectionArgs,
    mut clerk: Clerk,
    gids: &[Gid],
    abandon: bool,
) -> anyhow::Result<Config> {
    let party = connection.client_identity()?;
    let mut config = connection.with_timeout(async { Ok(clerk.newest().await) }).await?;
    check_destinations(connection, &config, |destination| !gids.contains(&destination)).await?;
    check_no_rollback(connection, &config.groups).await?;
    let mut history = ConfigCache::new(Clerk::new(&connection.controller_endpoints()?));
    let (mut gone, mut silent) = (Vec::new(), Vec::new());
    for &gid in gids {
        let servers = connection
            .with_timeout(async { Ok(last_known_addresses(&mut history, &config, gid).await) })
            .await?;
        let answers = probe::probe_all(&party, &servers).await.iter().any(Result::is_ok);
        anyhow::ensure!(
            !(abandon && answers),
            Usage(format!(
                "group {gid} answers and can hand over its shards itself; leave out --abandon"
            ))
        );
        if abandon || has_only_invalid_addresses(&servers) {
            gone.push(gid);
        } else if !answers && !servers.is_empty() {
            silent.push(gid);
        }
    }
    // With `--abandon`, the list may include groups that have already left, so skip the Leave for
    // those.
    let leaving: Vec<Gid> =
        gids.iter().copied().filter(|gid| !abandon || config.groups.contains_key(gid)).collect();
    if !leaving.is_empty() || !abandon {
        config = connection.with_timeout(async { Ok(clerk.leave(&leaving).await?) }).await?;
    }
    let directory = connection.router()?.directory();
    for gid in gone {
        let work =
            async { Ok(recover::recover_shards(&mut history, &directory, gid, config.num).await) };
        connection.with_timeout(work).await?.iter().for_each(|line| eprintln!("{line}"));
    }
    for gid in silent {
        eprintln!(
            "group {gid} does not answer, so the shards that it has not handed over are \
             unavailable until it answers again (see `kvctl status`). If the group is gone for \
             good, run: kvctl leave --abandon {gid}"
        );
    }
    Ok(config)
}

/// Returns whether a group has servers but none has a valid address. Such a group can never have
/// run.
fn has_only_invalid_addresses(servers: &[String]) -> bool {
    !servers.is_empty() && servers.iter().all(|server| server_process::address(server).is_err())
}

/// Returns the most recent addresses of a group, even if it has left.
async fn last_known_addresses(history: &mut ConfigCache, newest: &Config, gid: Gid) -> Vec<String> {
    for num in (1..=newest.num).rev() {
        if let Some(servers) = history.fetch_config(num).await.groups.get(&gid) {
            return servers.clone();
        }
    }
    Vec::new()
}

fn describe(config: &Config) -> String {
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

    /// A typo in one address must not make `kvctl` abandon a group and its data.
    #[test]
    fn a_group_with_one_valid_address_is_not_considered_invalid() {
        let has_only_invalid_addresses = |servers: &[&str]| {
            has_only_invalid_addresses(&servers.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert!(
            has_only_invalid_addresses(&["nonsense", "a"])
                && !has_only_invalid_addresses(&["nonsense", "a:1"])
                && !has_only_invalid_addresses(&[])
        );
    }

    /// A group that is running at new addresses must not be mistaken for one that is gone.
    #[tokio::test]
    async fn the_most_recent_addresses_of_a_group_are_used() {
        let config = |(num, servers): (u64, &[&str])| {
            let groups = servers.iter().map(|server| (1, vec![(*server).to_owned()])).collect();
            Config { num, groups, ..Config::default() }
        };
        let configs = [(1, &["old:1"][..]), (2, &[]), (3, &["new:1"]), (4, &[])].map(config);
        let mut history = ConfigCache::from_configs(configs.clone());
        assert_eq!(last_known_addresses(&mut history, &configs[3], 1).await, ["new:1"]);
    }
}
