//! Lets a test of your own run the body of most official tests.
//!
//! Tests write [`GenericTest`] as a struct literal, so it cannot have a field that names the
//! solution. This crate therefore has its own type, whose `run` registers the solution first.

use simulator::Sim;

/// The parameters of the course's generic test, in which clients run operations under the
/// configured faults.
#[derive(Clone, Copy)]
pub struct GenericTest {
    /// The number of clients.
    pub clients: usize,
    /// The number of servers.
    pub servers: usize,
    /// The network loses and delays messages.
    pub unreliable: bool,
    /// All servers crash and restart in every iteration.
    pub crash: bool,
    /// The servers are repeatedly partitioned at random.
    pub partitions: bool,
    /// The size of the Raft state, in bytes, above which a server must take a snapshot. This is the
    /// labs' `maxraftstate`, and `None` (the labs' -1) disables snapshots.
    pub raft_state_bytes_max: Option<usize>,
    /// Every client uses all keys instead of only its own.
    pub random_keys: bool,
}

impl GenericTest {
    /// Returns the parameters for a test without faults or snapshots.
    pub const fn new(clients: usize, servers: usize) -> Self {
        GenericTest {
            clients,
            servers,
            unreliable: false,
            crash: false,
            partitions: false,
            raft_state_bytes_max: None,
            random_keys: false,
        }
    }

    /// Runs three iterations of client operations under the configured faults, and then checks the
    /// whole history.
    pub async fn run(self, sim: Sim) {
        crate::solution::register();
        let Self {
            clients,
            servers,
            unreliable,
            crash,
            partitions,
            raft_state_bytes_max,
            random_keys,
        } = self;
        let test = kvraft_tests::GenericTest {
            clients,
            servers,
            unreliable,
            crash,
            partitions,
            raft_state_bytes_max,
            random_keys,
        };
        test.run(sim).await;
    }
}
