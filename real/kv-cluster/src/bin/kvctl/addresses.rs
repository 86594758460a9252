//! `kvctl readdress`, and the checks that a group's addresses lead to servers of this cluster.

use futures::future::join_all;
use kv_cluster::group::{Registration, Router};
use kvraft::clerk::{Group, ROUND_PAUSE};
use server_process::{
    Usage,
    registration::{RegistryEnd, RegistryServiceClient},
};
use shardctrler::Gid;
use tarpc::context;

use crate::{ConnectionArgs, preflight, probe};

/// Tells the controller the new addresses of a group.
pub(crate) async fn readdress(
    connection: &ConnectionArgs,
    gid: Gid,
    addresses: &[String],
) -> anyhow::Result<()> {
    check_group(connection, gid, addresses).await?;
    let ends = connection.controller_endpoints()?;
    let mut controller = Group::new(ends.iter().map(|end| end.client().into()).collect());
    let ask = async |server: RegistryServiceClient<RegistryEnd>| {
        server.readdress(context::current(), gid, addresses.to_vec()).await
    };
    let change = async {
        loop {
            match controller.ask_all(&ask).await {
                Some(outcome) => return outcome.map_err(refusal),
                None => tokio::time::sleep(ROUND_PAUSE).await,
            }
        }
    };
    connection.with_timeout(change).await
}

/// Checks that a majority of group `gid` answers at `addresses`, and that none of these servers
/// uses another controller.
pub(crate) async fn check_group(
    connection: &ConnectionArgs,
    gid: Gid,
    addresses: &[String],
) -> anyhow::Result<()> {
    let party = connection.client_identity()?;
    preflight::wait_for_majority_of_group(&party, gid, addresses, connection.time_limit()).await?;
    describe_foreign_server(&connection.router()?, addresses).await.map(refusal).map_or(Ok(()), Err)
}

/// Checks that no server has moved away from one of these addresses, because calls to such an
/// address go to that server.
pub(crate) async fn check_not_former(router: &Router, addresses: &[String]) -> anyhow::Result<()> {
    router.refresh().await;
    for address in addresses {
        let current = router.current_address(address);
        if current != *address {
            return Err(refusal(format!(
                "{address} is the former address of the server at {current}, so choose another port"
            )));
        }
    }
    Ok(())
}

/// Returns advice for a group of which some servers do not answer.
pub(crate) async fn advice(router: &Router, gid: Gid, addresses: &[String]) -> String {
    router.refresh().await;
    let command = format!("run `kvctl readdress {gid} HOST:PORT,…`");
    match describe_foreign_server(router, addresses).await {
        Some(problem) => format!(
            "{problem}. If the controller has been restored, restart that server. If this cluster \
             is a restored copy, {command}"
        ),
        None if router.is_refused(gid) => Registration::describe_refusal(gid),
        None => format!("if a server of group {gid} has a new address, {command}"),
    }
}

/// Describes one of these servers that uses another controller, if there is one.
pub(crate) async fn describe_foreign_server(
    router: &Router,
    addresses: &[String],
) -> Option<String> {
    let check = async |address: &String| {
        let is_foreign = tokio::time::timeout(probe::TIMEOUT, router.is_foreign(address)).await;
        is_foreign.ok()?.then(|| format!("the server at {address} uses another controller"))
    };
    join_all(addresses.iter().map(check)).await.into_iter().flatten().next()
}

fn refusal(problem: String) -> anyhow::Error {
    Usage(format!("{problem}. Nothing was changed")).into()
}
