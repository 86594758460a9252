//! A time limit for one call, so that a stuck call fails with a message that describes it.

use std::{panic::Location, pin::pin, time::Duration};

use simulator::{Sim, Symptom};

/// How long a call may take if the servers that it needs are available. This allows for several
/// elections and shard transfers, even with a slow Raft.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Awaits `call`, and fails the run if it is stuck. `description` becomes the subject of the
/// failure message, as in `the first Put`.
#[track_caller]
pub fn expect_completion<T>(
    sim: &Sim,
    description: &str,
    call: impl Future<Output = T>,
) -> impl Future<Output = T> {
    let at = Location::caller();
    async move {
        // The call stays alive during the failure, so that the report can show where it waits.
        let mut call = pin!(call);
        tokio::time::timeout(CALL_TIMEOUT, &mut call).await.unwrap_or_else(|_| {
            let message = format!("{description} did not complete within {CALL_TIMEOUT:?}");
            sim.fail_with_symptom_at(Symptom::Waiting, message, at)
        })
    }
}
