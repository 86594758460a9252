//! Tests that depend on the reference solution's internals. They inspect its servers directly and
//! expect its replies to bad arguments. For other solutions the feature `inside` is off, and these
//! tests are skipped.

#[cfg(feature = "inside")]
pub(crate) mod history;
#[cfg(feature = "inside")]
mod lagging;
#[cfg(feature = "inside")]
mod refusals;

use simulator::{Case, cases};

#[cfg(feature = "inside")]
use self::{lagging::lagging_server_4a, refusals::invalid_commands_are_refused_4a};
#[cfg(not(feature = "inside"))]
use self::{skip_test as lagging_server_4a, skip_test as invalid_commands_are_refused_4a};

/// Returns the tests. With another design they can only be skipped, so they run only on request.
pub(super) fn cases() -> Vec<Case> {
    CASES.iter().map(|&case| if cfg!(feature = "inside") { case } else { case.slow() }).collect()
}

const CASES: &[Case] = cases! {
    "4A" Extra white_box "TestRefusalsStrict4A" invalid_commands_are_refused_4a "Test: bad arguments change nothing (4A)";
    "4A" Extra white_box "TestLaggingServerStrict4A" lagging_server_4a "Test: a lagging server gets all configurations in a snapshot (4A)";
};

/// Skips the test. It replaces each test that needs the reference solution when the feature
/// `inside` is off.
#[cfg(not(feature = "inside"))]
async fn skip_test(sim: simulator::Sim) {
    sim.skip("this test checks behaviour that the course does not require, so it runs only against the reference solution");
}
