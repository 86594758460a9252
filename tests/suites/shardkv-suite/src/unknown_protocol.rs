//! The fallback for a controller other than the reference. Its protocol is unknown, so tests that
//! imitate the controller are skipped.

use labrpc::Service;
use shardctrler::{Config as Configuration, ConfigNum};
use simulator::Sim;

/// The reason that is reported when these tests are skipped.
const OTHER_CONTROLLER_SKIP_REASON: &str = "this test imitates the reference controller's protocol, so it cannot run with any other controller";

/// Skips the test, because a service that answers Query RPCs cannot be built without knowing the
/// controller's protocol.
pub(super) fn query_service(
    sim: &Sim,
    _: impl Fn(ConfigNum) -> Configuration + Send + Sync + 'static,
) -> Service {
    sim.skip_for_design(OTHER_CONTROLLER_SKIP_REASON)
}
