//! The course's workload for concurrent clients, which race to increment the versions of keys.

use std::{fmt, ops::AddAssign, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use simulator::Symptom;
use tokio::time::Instant;

use super::api::{Error, KvClerk, Version};
use crate::{Client, Tester};

/// How many Puts have succeeded, and how many returned `ErrMaybe`.
#[derive(Clone, Copy, Debug, Default)]
pub struct PutCounts {
    ok: u64,
    maybe: u64,
}

impl AddAssign for PutCounts {
    fn add_assign(&mut self, other: PutCounts) {
        self.ok += other.ok;
        self.maybe += other.maybe;
    }
}

impl fmt::Display for PutCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{Nok:{} Nmaybe:{}}}", self.ok, self.maybe)
    }
}

/// The value of a Put, which identifies its writer and the version that it replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    #[serde(rename = "Id")]
    writer: usize,
    #[serde(rename = "V")]
    version: Version,
}

/// Returns the keys `k0`, `k1` and so on.
pub fn numbered_keys(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("k{number}")).collect()
}

/// Starts the clients, which write to keys chosen at random from `keys` for `duration`. The
/// future returns their total counts when each has finished its last Put.
pub fn spawn_concurrent_writers<C: KvClerk + 'static>(
    tester: &Tester,
    clients: Vec<Client<C>>,
    keys: &[String],
    duration: Duration,
) -> impl Future<Output = PutCounts> + use<C> {
    let (keys, deadline): (Arc<[String]>, _) = (keys.into(), Instant::now() + duration);
    let run = |(me, client)| put_until_deadline(deadline, me, client, keys.clone());
    let finished = tester.run_all(clients.into_iter().enumerate().map(run));
    async move {
        let mut total = PutCounts::default();
        for counts in finished.await {
            total += counts;
        }
        total
    }
}

async fn put_until_deadline<C: KvClerk>(
    deadline: Instant,
    me: usize,
    mut client: Client<C>,
    keys: Arc<[String]>,
) -> PutCounts {
    let mut versions = vec![0; keys.len()];
    let mut counts = PutCounts::default();
    while Instant::now() < deadline {
        let chosen = client.tester.random_below(keys.len());
        counts += client.put_until_ok_or_maybe(me, &keys[chosen], &mut versions[chosen]).await;
        client.tester.sim().wait_for_servers_work().await;
    }
    client.endpoints.disconnect_all();
    counts
}

impl<C: KvClerk> Client<C> {
    /// Alternates Put and Get until a Put succeeds or returns `ErrMaybe`. `version` is the latest
    /// version of the key that this client has seen.
    async fn put_until_ok_or_maybe(
        &mut self,
        me: usize,
        key: &str,
        version: &mut Version,
    ) -> PutCounts {
        loop {
            let written = Entry { writer: me, version: *version };
            let result = self.put_json(key, written, *version).await;
            self.tester.sim().check_with_symptom(
                Symptom::WrongResult,
                result != Err(Error::NoKey),
                "Wrong error ErrNoKey\n\
                 a Put returned ErrNoKey, although its key exists or its version is 0",
            );
            let read: Entry;
            (read, *version) = self.get_json(key).await;
            match result {
                Ok(()) => {
                    let is_overwritten = *version != written.version + 1;
                    self.tester.sim().check(
                        is_overwritten || read == written,
                        format_args!(
                            "Wrong value {read:?}\nGet returned this value, but the successful Put that created the key's current version wrote {written:?}"
                        ),
                    );
                    return PutCounts { ok: 1, maybe: 0 };
                }
                Err(Error::Maybe) => return PutCounts { ok: 0, maybe: 1 },
                Err(_) => {}
            }
        }
    }

    /// Compares a key's version with the total counts of all Puts to it. In a test without faults
    /// (`is_exact`), every Put that took effect must have been reported as successful.
    pub async fn check_put_counts(&mut self, key: &str, counts: PutCounts, is_exact: bool) {
        let (_, version): (Entry, _) = self.get_json(key).await;
        let (holds, network) = if is_exact {
            (version == counts.ok, "Reliable")
        } else {
            (version <= counts.ok + counts.maybe, "Unreliable")
        };
        self.tester.sim().check_with_symptom(
            if is_exact { Symptom::WrongPutCount } else { Symptom::Other },
            holds,
            format_args!(
                "{network}: Wrong number of puts: server {version} clnts {counts}\n\
                 the key's version on the server is {version}, which does not match the \
                 clients' counts of Puts that returned OK and ErrMaybe"
            ),
        );
    }
}
