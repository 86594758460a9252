//! `kvctl init`, and the checks that the given addresses lead to one founded group.

use std::collections::BTreeSet;

use serde_json::json;
use server_process::{
    Usage,
    founding::{self, FoundedPart, Founding},
};

use crate::{ConnectionArgs, probe};

/// Founds the group of Lab 3 or the controller, unless it has been founded before.
pub(crate) async fn run(connection: &ConnectionArgs) -> anyhow::Result<()> {
    let (party, addresses) = (connection.client_identity()?, connection.required_addresses()?);
    let servers: Vec<_> = addresses.iter().map(|address| party.end(address)).collect();
    let founding = tokio::select! {
        founding = founding::found_group(&servers, connection.time_limit()) => founding,
        problem = probe::wait_for_permanent_failure(&party, addresses) => anyhow::bail!("none of the addresses can be used:{problem}"),
    };
    let founding = match founding {
        Err(error) if !error.is::<Usage>() => {
            let causes = probe::describe(addresses, &probe::probe_all(&party, addresses).await);
            anyhow::bail!("{error}{causes}");
        }
        founding => founding?,
    };
    connection.print_result(&json!({ "founded": founding == Founding::Done }), || match founding {
        Founding::Done => "the group is now founded".into(),
        Founding::AlreadyFounded(server) => format!(
            "the server at {} already belongs to a founded group, so nothing was changed",
            addresses[server]
        ),
    })
}

/// Describes the problem if the given addresses lead to no founded group, or to several.
pub(crate) async fn describe_group_problem(
    connection: &ConnectionArgs,
) -> anyhow::Result<Option<String>> {
    let (party, addresses) = (connection.client_identity()?, connection.first_contact_addresses());
    let servers: Vec<_> = addresses.iter().map(|address| party.end(address)).collect();
    let reports = founding::ask_all(&servers).await;
    if founding::are_unfounded(&reports) {
        let is_lab_3 = connection.controller.is_empty();
        let part = if is_lab_3 { FoundedPart::Group } else { FoundedPart::Controller };
        return Ok(Some(part.describe_unfounded()));
    }
    let known =
        || addresses.iter().zip(&reports).filter_map(|(at, it)| Some((at, it.as_ref()?.id?)));
    let ids: BTreeSet<u64> = known().map(|(_, id)| id).collect();
    Ok((ids.len() > 1).then(|| {
        let lines: String =
            known().map(|(address, id)| format!("\n  {address} is in group {id:016x}")).collect();
        format!("the given addresses lead to different groups:{lines}")
    }))
}
