//! The client side of an end: connects on demand, and reconnects after a failure.

use std::{
    fmt,
    io::{self, ErrorKind},
    mem,
    sync::Arc,
    time::Duration,
};

use tarpc::client::RpcError;
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    time::Instant,
};

use crate::{
    BACK_OFF_MAX, Party, Wire,
    connection::{Connection, UNENCODABLE_REPLY, UNSPLIT_BYTES_MAX},
    ends::CallFailure,
    greeting,
};

/// The first backoff delay. A failed call also takes at least this long, so that a caller that
/// retries does not spin.
const BACK_OFF_MIN: Duration = Duration::from_millis(10);

/// The connections to one server.
pub(crate) struct ServerConnections {
    us: Party,
    address: Arc<str>,
    /// The name that the server must have, if it is known.
    name: Option<Arc<str>>,
    small: Arc<Mutex<ConnectionSlot>>,
    large: Arc<Mutex<ConnectionSlot>>,
}

/// One connection, or the earliest time for the next attempt to connect.
#[derive(Default)]
struct ConnectionSlot {
    connection: Option<Connection>,
    /// The number of failed attempts since the last successful one.
    failures: u32,
    not_before: Option<Instant>,
    /// The reason why the latest attempt failed, without its digits.
    failure_reason: Option<String>,
}

impl ConnectionSlot {
    /// Discards a broken connection, unless it has already been replaced.
    fn discard_connection(&mut self, broken: &Connection) {
        self.connection.take_if(|connection| connection.is_same(broken));
    }

    /// Records a failed attempt to connect, and returns whether its reason differs from that of the
    /// previous attempt. Digits do not count, because the error for an expired certificate contains
    /// the current time.
    fn record_failure(&mut self, error: &io::Error) -> bool {
        self.not_before = Some(Instant::now() + back_off_delay(self.failures));
        self.failures += 1;
        let reason = Some(error.to_string().replace(char::is_numeric, ""));
        mem::replace(&mut self.failure_reason, reason) != self.failure_reason
    }
}

impl fmt::Debug for ServerConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Link").field(&self.server_name()).finish()
    }
}

impl ServerConnections {
    pub(crate) fn new(us: Party, address: &str, name: Option<&str>) -> Arc<ServerConnections> {
        let (address, name) = (address.into(), name.map(Arc::from));
        Arc::new(ServerConnections {
            us,
            address,
            name,
            small: Arc::default(),
            large: Arc::default(),
        })
    }

    /// Returns a link to the same server that shares no connection with this one.
    pub(crate) fn unconnected_copy(&self) -> Arc<ServerConnections> {
        ServerConnections::new(self.us.clone(), &self.address, self.name.as_deref())
    }

    /// Returns the server's name, or its address if the name is not known.
    pub(crate) fn server_name(&self) -> &Arc<str> {
        self.name.as_ref().unwrap_or(&self.address)
    }

    /// Sends a request once, and waits for the reply.
    pub(crate) async fn call(
        self: &Arc<Self>,
        service: Arc<str>,
        bytes: Vec<u8>,
    ) -> Result<Vec<u8>, CallFailure> {
        let lane = self.connection_slot_for(bytes.len());
        if let Some(connection) = self.get_or_connect(lane).await {
            match connection.call(service.clone(), bytes.into()).await {
                Ok(bytes) => return Ok(bytes.into()),
                Err(RpcError::Server(error)) if error.kind == UNENCODABLE_REPLY => {
                    return Err(CallFailure::UnreadableReply(error.detail));
                }
                Err(RpcError::Server(refusal)) => {
                    tracing::warn!("{} refuses {service}: {refusal}", self.server_name());
                }
                Err(RpcError::DeadlineExceeded) => return Err(CallFailure::NoReply),
                Err(_) => lane.lock().await.discard_connection(&connection),
            }
        }
        tokio::time::sleep(BACK_OFF_MIN).await;
        Err(CallFailure::NoReply)
    }

    /// Requests that are sent in pieces use a separate connection, so that others do not wait
    /// behind them. The listener also discards the pieces if another request arrives between them.
    fn connection_slot_for(&self, request_bytes: usize) -> &Arc<Mutex<ConnectionSlot>> {
        if request_bytes > UNSPLIT_BYTES_MAX { &self.large } else { &self.small }
    }

    /// Returns the current connection, or opens a new one if the backoff delay has passed.
    /// Concurrent calls wait for the same attempt.
    async fn get_or_connect(
        self: &Arc<Self>,
        lane: &Arc<Mutex<ConnectionSlot>>,
    ) -> Option<Connection> {
        let mut lane = lane.clone().lock_owned().await;
        lane.connection.take_if(|connection| connection.is_dead());
        if lane.connection.is_some() {
            return lane.connection.clone();
        }
        if lane.not_before.is_some_and(|time| Instant::now() < time) {
            return None;
        }
        // On a slow network, connecting can take longer than any caller waits. A separate task
        // completes it, so that the caller's next attempt finds the connection.
        tokio::spawn(self.clone().connect(lane)).await.ok()?
    }

    /// Tries to open a connection, and stores the connection or the next backoff delay in `lane`.
    async fn connect(
        self: Arc<Self>,
        mut lane: OwnedMutexGuard<ConnectionSlot>,
    ) -> Option<Connection> {
        match self.connect_and_check_name().await {
            Ok(wire) => {
                if lane.failures > 0 {
                    tracing::info!("{} is reachable again", self.server_name());
                }
                *lane = ConnectionSlot {
                    connection: Some(Connection::with_stream(wire)),
                    ..ConnectionSlot::default()
                };
            }
            Err(error) => {
                if lane.record_failure(&error) {
                    tracing::info!(
                        "cannot reach {} at {}: {error}",
                        self.server_name(),
                        self.address
                    );
                }
            }
        }
        lane.connection.clone()
    }

    /// Opens a connection and exchanges greetings. Fails if a name is expected and the server has a
    /// different name.
    async fn connect_and_check_name(&self) -> io::Result<Box<dyn Wire>> {
        let mut wire = self.us.open_connection(&self.address).await?;
        let found = greeting::exchange_greetings(&mut wire, &self.us).await?;
        match &self.name {
            Some(name) if found != **name => {
                let problem = format!(
                    "the server at this address is {found}, not {name}; check the list of servers"
                );
                Err(io::Error::new(ErrorKind::InvalidData, problem))
            }
            _ => Ok(wire),
        }
    }
}

/// Returns a delay that doubles with each failure. It includes jitter, so that clients that lost
/// the same server do not all reconnect at once.
fn back_off_delay(failures: u32) -> Duration {
    (BACK_OFF_MIN * 2_u32.saturating_pow(failures.min(16)))
        .min(BACK_OFF_MAX)
        .mul_f64(rand::random_range(0.5..1.0))
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A call during the backoff delay must fail without trying to connect.
    #[tokio::test(start_paused = true)]
    async fn no_connection_is_attempted_during_the_backoff() {
        let link = ServerConnections::new(
            Party::new("test", "us").expect("the names are valid"),
            "nowhere",
            None,
        );
        let (start, failures) = (Instant::now(), 3);
        *link.small.lock().await = ConnectionSlot {
            failures,
            not_before: Some(start + SECOND),
            ..ConnectionSlot::default()
        };
        assert_eq!(link.call("Echo".into(), Vec::new()).await, Err(CallFailure::NoReply));
        assert_eq!(
            link.small.lock().await.failures,
            failures,
            "a connection was attempted during the backoff"
        );
        assert!(
            start.elapsed() >= BACK_OFF_MIN,
            "the call failed too quickly, so a caller that retries would spin"
        );
    }

    /// Connects to an invalid address repeatedly, and checks that the delay grows.
    #[tokio::test(start_paused = true)]
    async fn each_failure_is_followed_by_a_longer_pause() {
        let link = ServerConnections::new(
            Party::new("test", "us").expect("the names are valid"),
            "nowhere",
            None,
        );
        for failures in 1..=8 {
            assert!(link.get_or_connect(&link.small).await.is_none());
            let lane = link.small.lock().await;
            assert_eq!(lane.failures, failures);
            let pause = lane
                .not_before
                .expect("a failed attempt sets the time of the next one")
                .saturating_duration_since(Instant::now());
            let least = (BACK_OFF_MIN * 2_u32.pow(failures - 1)).min(BACK_OFF_MAX) / 2;
            assert!(pause >= least, "only {pause:?} after {failures} failures");
            drop(lane);
            tokio::time::sleep(pause).await;
        }
    }

    /// A server that was down at first must not hide a later problem with its certificate.
    #[test]
    fn a_failure_is_reported_whenever_its_reason_changes() {
        let mut lane = ConnectionSlot::default();
        let reasons = ["refused", "refused", "wrong name", "expired 9 s ago", "expired 10 s ago"];
        let reported = reasons.map(|reason| lane.record_failure(&io::Error::other(reason)));
        assert_eq!(reported, [true, false, true, true, false]);
    }

    /// A successful connection resets the backoff.
    #[tokio::test]
    async fn a_successful_connection_resets_the_backoff() {
        let party = Party::new("test", "us").expect("the names are valid");
        let listener = party.listen("127.0.0.1:0").await.expect("any port");
        let link = ServerConnections::new(party, &listener.address().to_string(), None);
        tokio::spawn(listener.serve_until_dropped(labrpc::Server::new()));
        *link.small.lock().await = ConnectionSlot { failures: 5, ..ConnectionSlot::default() };
        assert!(link.get_or_connect(&link.small).await.is_some(), "it listens");
        assert_eq!(link.small.lock().await.failures, 0);
    }

    /// A silent connection must be discarded. Nothing can listen at port 0, so reconnecting fails.
    #[tokio::test]
    async fn a_silent_connection_is_not_used_again() {
        let link = ServerConnections::new(
            Party::new("test", "us").expect("the names are valid"),
            "127.0.0.1:0",
            None,
        );
        let (ours, _theirs) = duplex(1);
        let connection = Connection::with_stream(Box::new(ours));
        link.small.lock().await.connection = Some(connection.clone());
        assert!(
            link.get_or_connect(&link.small).await.is_some(),
            "a healthy connection must be reused"
        );
        connection.fall_silent();
        assert!(
            link.get_or_connect(&link.small).await.is_none(),
            "a connection that has been silent for too long must not be reused"
        );
    }

    #[tokio::test]
    async fn only_the_broken_connection_is_discarded() {
        let [old, new] = [(); 2].map(|()| Connection::with_stream(Box::new(duplex(1).0)));
        let mut lane =
            ConnectionSlot { connection: Some(new.clone()), ..ConnectionSlot::default() };
        lane.discard_connection(&old);
        assert!(lane.connection.is_some(), "the newer connection was discarded");
        lane.discard_connection(&new);
        assert!(lane.connection.is_none());
    }

    /// On a shared connection, a small request could wait behind a snapshot.
    #[test]
    fn large_requests_use_a_separate_connection() {
        let link = ServerConnections::new(
            Party::new("test", "us").expect("the names are valid"),
            "nowhere:1",
            None,
        );
        let lanes = [0, UNSPLIT_BYTES_MAX, UNSPLIT_BYTES_MAX + 1]
            .map(|bytes| std::ptr::eq(link.connection_slot_for(bytes), &link.large));
        assert_eq!(lanes, [false, false, true]);
    }

    /// The limit on the backoff delay ensures that a server is found soon after it comes back.
    #[test]
    fn the_backoff_delay_grows_up_to_a_limit() {
        for (failures, milliseconds) in [(0, 10), (1, 20), (4, 160), (6, 500), (u32::MAX, 500)] {
            let (pause, most) = (back_off_delay(failures), Duration::from_millis(milliseconds));
            assert!((most / 2..=most).contains(&pause), "{pause:?} after {failures} failures");
        }
    }
}
