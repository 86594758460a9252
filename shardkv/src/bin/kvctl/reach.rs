//! Who is there; and if nobody answers, why.

use std::{
    io::{self, ErrorKind},
    time::Duration,
};

use futures::future::join_all;
use labrpc::tcp::Party;

/// Who has said nothing within this time is called silent.
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(2);

/// The name of who is there, or why nobody is.
pub(crate) type Found = io::Result<String>;

/// Greets all of them at a time.
pub(crate) async fn visit(party: &Party, addresses: &[String]) -> Vec<Found> {
    let visit = async |address: &String| {
        let silent = |_| Err(io::Error::new(ErrorKind::TimedOut, "it is silent"));
        tokio::time::timeout(ANSWER_MAX, party.greet(address)).await.unwrap_or_else(silent)
    };
    join_all(addresses.iter().map(visit)).await
}

/// Whether waiting does not help: somebody is there, and is none of ours.
pub(crate) fn is_final(problem: &io::Error) -> bool {
    matches!(problem.kind(), ErrorKind::InvalidData | ErrorKind::InvalidInput)
}

/// A line for each address.
pub(crate) fn worded(addresses: &[String], found: &[Found]) -> String {
    let lines = addresses.iter().zip(found).map(|(address, found)| match found {
        Ok(name) => format!("\n  {address} is {name}, and is there"),
        Err(problem) => format!("\n  {address}: {problem}"),
    });
    lines.collect()
}

/// Returns as soon as it is clear that none of them will ever answer, with the causes.
pub(crate) async fn hopeless(party: &Party, addresses: &[String]) -> String {
    let found = visit(party, addresses).await;
    if !found.is_empty() && found.iter().all(|found| found.as_ref().is_err_and(is_final)) {
        return worded(addresses, &found);
    }
    std::future::pending().await
}

#[cfg(test)]
mod tests {
    use tokio::{net::TcpListener, time::timeout};

    use super::*;

    /// Goal: `kvctl` gives up at once only if nobody can answer any more. Method: an address that is none, alone and
    /// with a server that is busy.
    #[tokio::test(start_paused = true)]
    async fn one_who_may_answer_is_hope() {
        let party = Party::new("lab", "test").expect("names");
        let busy = TcpListener::bind("127.0.0.1:0").await.expect("any port");
        let addresses = ["nonsense".to_owned(), busy.local_addr().expect("bound").to_string()];
        let why = hopeless(&party, &addresses[..1]).await;
        assert!(why.contains("nonsense"), "{why}");
        timeout(10 * ANSWER_MAX, hopeless(&party, &addresses))
            .await
            .expect_err("it may answer yet");
    }
}
