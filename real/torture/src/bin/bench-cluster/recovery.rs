//! Measures how long a server takes to restart, depending on its number of keys.

use std::{fs, path::Path, time::Instant};

use kvraft::KvClerk;
use server_process::status::ask;
use torture::servers::ServerGroup;

/// The number of clients that fill the store.
const CLIENT_COUNT: usize = 512;
const VALUE_BYTES: usize = 100;

/// Fills a server with puts, kills it, and measures the time from its restart to its first answer.
pub(crate) async fn measure_recovery_time(
    server: &Path,
    out: &Path,
    keys: &[usize],
) -> anyhow::Result<()> {
    let mut servers = ServerGroup::new("recovery", server, out, 1, None).await?;
    servers.start(0, &[])?;
    servers.found().await?;
    println!(
        "| keys | MB on disk | restart time | restart time per million keys |\n| --- | --- | --- | --- |"
    );
    let mut filled = 0;
    for &keys in keys {
        fill_store(&servers, filled..keys).await?;
        filled = keys;
        servers.kill(0)?;
        let files = fs::read_dir(servers.data_directory(0))?;
        let bytes: u64 =
            files.map(|file| Ok(file?.metadata()?.len())).sum::<anyhow::Result<u64>>()?;
        let since = Instant::now();
        servers.start(0, &[])?;
        let ends = servers.open_connections();
        while ask(&ends).await[0].is_none() {
            servers.ensure_running(0)?;
        }
        let seconds = since.elapsed().as_secs_f64();
        println!(
            "| {keys} | {} | {seconds:.2} s | {:.2} s |",
            bytes >> 20,
            seconds * 1e6 / keys as f64
        );
    }
    Ok(())
}

/// Puts a value for each key number in `keys`, using many clients at once.
async fn fill_store(servers: &ServerGroup, keys: std::ops::Range<usize>) -> anyhow::Result<()> {
    let (ends, value) = (servers.open_connections(), "x".repeat(VALUE_BYTES));
    let clients = (0..CLIENT_COUNT).map(|client| {
        let (mut clerk, value) = (KvClerk::new(&ends), value.clone());
        let keys = keys.clone().skip(client).step_by(CLIENT_COUNT);
        tokio::spawn(async move {
            for key in keys {
                clerk.put(&format!("key-{key:08}"), &value).await;
            }
        })
    });
    for client in clients.collect::<Vec<_>>() {
        client.await?;
    }
    Ok(())
}
