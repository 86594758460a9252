//! Probes addresses, to find out which server listens at each address or why none answers.

use std::{
    io::{self, ErrorKind},
    time::Duration,
};

use futures::future::join_all;
use labrpc_tcp::Party;

/// The time limit for a probe.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(2);

/// The name of the server at an address, or the reason why none answered.
pub(crate) type ProbeResult = io::Result<String>;

/// Probes all addresses concurrently.
pub(crate) async fn probe_all(party: &Party, addresses: &[String]) -> Vec<ProbeResult> {
    let probe = async |address: &String| {
        let silent = |_| Err(io::Error::new(ErrorKind::TimedOut, "timed out"));
        tokio::time::timeout(TIMEOUT, party.greet(address)).await.unwrap_or_else(silent)
    };
    join_all(addresses.iter().map(probe)).await
}

/// Returns whether retrying is pointless, because the address is invalid or belongs to something
/// other than this cluster.
pub(crate) fn is_permanent(problem: &io::Error) -> bool {
    matches!(problem.kind(), ErrorKind::InvalidData | ErrorKind::InvalidInput)
}

/// Describes the results, with one line per address.
pub(crate) fn describe(addresses: &[String], found: &[ProbeResult]) -> String {
    let lines = addresses.iter().zip(found).map(|(address, found)| match found {
        Ok(name) => format!("\n  {address} answers as {name}"),
        Err(problem) => format!("\n  {address}: {problem}"),
    });
    lines.collect()
}

/// Probes the addresses, and returns the reasons if every address fails permanently. Otherwise,
/// never returns.
pub(crate) async fn wait_for_permanent_failure(party: &Party, addresses: &[String]) -> String {
    let found = probe_all(party, addresses).await;
    if !found.is_empty() && found.iter().all(|found| found.as_ref().is_err_and(is_permanent)) {
        return describe(addresses, &found);
    }
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use tokio::{net::TcpListener, time::timeout};

    use super::*;

    /// `kvctl` may give up at once on an invalid address, but not if another server is merely slow.
    #[tokio::test(start_paused = true)]
    async fn a_slow_server_is_not_a_permanent_failure() {
        let party = Party::new("lab", "test").expect("the names are valid");
        let busy = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let addresses =
            ["nonsense".to_owned(), busy.local_addr().expect("the socket is bound").to_string()];
        let why = wait_for_permanent_failure(&party, &addresses[..1]).await;
        assert!(why.contains("nonsense"), "{why}");
        timeout(10 * TIMEOUT, wait_for_permanent_failure(&party, &addresses))
            .await
            .expect_err("the slow server may still answer");
    }
}
