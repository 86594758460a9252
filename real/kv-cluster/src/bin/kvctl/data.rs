//! `kvctl get`, `put` and `append`.

use std::{
    ffi::OsString,
    io::{self, Write},
    os::unix::ffi::OsStrExt,
};

use clap::Subcommand;
use kv_cluster::{AnyClerk, KvClerk, NO_GROUP_MESSAGE, ShardClerk, slot, stored_key, text};
use serde_json::json;
use server_process::one_group::OneGroup;
use shardkv::key2shard;

use crate::ConnectionArgs;

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Print the value of a key, or an empty line if the key does not exist
    Get { key: OsString },
    /// Set the value of a key
    Put { key: OsString, value: OsString },
    /// Append to the value of a key, creating the key if it does not exist
    Append { key: OsString, value: OsString },
}

pub(crate) async fn run(connection: &ConnectionArgs, command: Command) -> anyhow::Result<()> {
    let text = |bytes: &OsString| text::from_bytes(bytes.as_bytes());
    let (Command::Get { key } | Command::Put { key, .. } | Command::Append { key, .. }) = &command;
    let mut clerk = create_clerk(connection, &text(key)).await?;
    let answer = match &command {
        Command::Get { .. } => clerk.submit(kv_cluster::Command::Get { key: text(key) }).await,
        Command::Put { value, .. } => {
            return clerk.put(text(key), text(value)).await.map_err(anyhow::Error::msg);
        }
        Command::Append { value, .. } => {
            return clerk.append(text(key), text(value)).await.map_err(anyhow::Error::msg);
        }
    };
    let value = text::to_bytes(&answer);
    if connection.json {
        println!(
            "{}",
            json!({ "key": key.to_string_lossy(), "value": String::from_utf8_lossy(&value) })
        );
    } else {
        let mut out = io::stdout().lock();
        out.write_all(&value)?;
        out.write_all(b"\n")?;
    }
    Ok(())
}

/// Creates a clerk of Lab 4 if `--controller` was given, and otherwise a clerk of Lab 3. Fails if
/// all groups have left, or the addresses of the group that owns `key` lead to another cluster.
async fn create_clerk(connection: &ConnectionArgs, key: &str) -> anyhow::Result<AnyClerk> {
    let party = connection.client_identity()?;
    if !connection.controller.is_empty() {
        let (router, controller) = (connection.router()?, connection.controller_endpoints()?);
        let config = shardctrler::Clerk::new(&controller).newest().await;
        // A cluster that is just starting may get its first group before the time limit.
        anyhow::ensure!(config.num == 0 || !config.groups.is_empty(), NO_GROUP_MESSAGE);
        let shard = key2shard(&stored_key(key, slot(key)));
        let addresses = config.servers_of(shard).unwrap_or_default();
        if let Some(reason) = router.refusal(config.shards[shard], addresses).await {
            anyhow::bail!(reason);
        }
        let clerk = ShardClerk::new(&controller, router.directory().make_end());
        return Ok(AnyClerk::Lab4(Box::new(clerk)));
    }
    let ends = OneGroup::new(&party, connection.required_addresses()?).ends();
    Ok(AnyClerk::Lab3(KvClerk::new(&ends)))
}
