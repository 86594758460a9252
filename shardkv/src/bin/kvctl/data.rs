//! Keys and values.

use std::{
    ffi::OsString,
    io::{self, Write},
    os::unix::ffi::OsStrExt,
};

use clap::Subcommand;
use kvraft::{
    KvClerk, kv,
    real_server::{Usage, text},
};
use serde_json::json;
use shardkv::real_server::{AnyClerk, Directory};

use crate::Whom;

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Print the value of a key; nothing if there is none
    Get { key: OsString },
    /// Replace the value of a key
    Put { key: OsString, value: OsString },
    /// Append to the value of a key; to a missing one like put
    Append { key: OsString, value: OsString },
}

pub(crate) async fn run(whom: &Whom, command: Command) -> anyhow::Result<()> {
    let text = |bytes: &OsString| text::from_bytes(bytes.as_bytes());
    let asked = match &command {
        Command::Get { key } => kv::Command::Get { key: text(key) },
        Command::Put { key, value } => kv::Command::Put { key: text(key), value: text(value) },
        Command::Append { key, value } => {
            return clerk(whom)?.append(text(key), text(value)).await.map_err(anyhow::Error::msg);
        }
    };
    let answer = clerk(whom)?.submit(asked).await;
    // The others answer what only Redis clients want to know.
    let Command::Get { key } = command else { return Ok(()) };
    let value = text::to_bytes(&answer);
    if whom.json {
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

fn clerk(whom: &Whom) -> anyhow::Result<AnyClerk> {
    let party = whom.party()?;
    if !whom.controller.is_empty() {
        let make_end = Directory::new(party).make_end();
        return Ok(AnyClerk::Lab4(Box::new(shardkv::Clerk::new(&whom.controller()?, make_end))));
    }
    anyhow::ensure!(
        !whom.servers.is_empty(),
        Usage("whom to ask? say --servers or --controller HOST:PORT,…".into())
    );
    let ends: Vec<_> = whom.servers.iter().map(|address| party.end(address)).collect();
    Ok(AnyClerk::Lab3(KvClerk::new(&ends)))
}
