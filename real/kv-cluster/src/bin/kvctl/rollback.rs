//! Notices a controller that has been restored to an earlier state than its groups. Its next change
//! would get a number that the groups have already used for another configuration.

use futures::{StreamExt, future::join_all, stream::FuturesUnordered};
use kv_cluster::group::{Directory, TransferEnd, TransferServiceClient};
use kvraft::clerk::ROUND_PAUSE;
use shardctrler::{Clerk, Config, Gid};
use tarpc::context;
use tokio::time::{sleep, timeout};

use crate::{ConnectionArgs, probe};

/// Describes the problem if one of `groups` has a configuration that the controller lacks. A group
/// without a leader cannot be checked.
pub(crate) async fn describe_rollback<'a>(
    connection: &ConnectionArgs,
    groups: impl IntoIterator<Item = (&'a Gid, &'a Vec<String>)>,
) -> anyhow::Result<Option<String>> {
    let directory = connection.router()?.directory();
    let ask = async |(gid, addresses): (&Gid, &Vec<String>)| {
        Some((*gid, timeout(probe::TIMEOUT, current_config(&directory, addresses)).await.ok()??))
    };
    // The groups are asked first, so a configuration cannot merely be too new for the query.
    let configs = join_all(groups.into_iter().map(ask)).await;
    let mut clerk = Clerk::new(&connection.controller_endpoints()?);
    for (gid, config) in configs.into_iter().flatten() {
        let known = connection.with_timeout(async { Ok(clerk.query(config.num).await) }).await?;
        // The addresses may differ, because `kvctl readdress` changes them in all configurations.
        let has_same_groups = known.groups.keys().eq(config.groups.keys());
        if (known.num, known.shards) != (config.num, config.shards) || !has_same_groups {
            return Ok(Some(format!(
                "group {gid} has a configuration {} that the controller lacks, so the controller's \
                 data is older than the group's. Restore the controller from a later backup, or \
                 all groups from the same backup as the controller",
                config.num
            )));
        }
    }
    Ok(None)
}

/// Waits for a group's leader, and returns its configuration. Returns `None` if no server answers.
async fn current_config(directory: &Directory, addresses: &[String]) -> Option<Config> {
    let ask = |address: &String| {
        let server = TransferServiceClient::<TransferEnd>::from(directory.end(address).client());
        async move {
            loop {
                match server.config(context::current()).await {
                    Ok(None) => sleep(ROUND_PAUSE).await,
                    answer => return answer,
                }
            }
        }
    };
    let mut answers: FuturesUnordered<_> = addresses.iter().map(ask).collect();
    while let Some(answer) = answers.next().await {
        if let Ok(config) = answer {
            return config;
        }
    }
    None
}
