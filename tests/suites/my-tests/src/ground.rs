//! The network alone.

use ground_suite::{Setup, ends};
use simulator::{Case, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestMineLabrpc" mine_labrpc "";
};

/// Goal: an answer does not get through an end that has been switched off, though the call was carried out. Method: switch it off while
/// the handler works, and wait for both to end.
async fn mine_labrpc(sim: Sim) {
    let setup = Setup::make(sim.network(), 1);
    let call = setup.work(0, 50);
    setup.start_of(0).await;
    setup.net.enable("end", false);
    let ended = ends([call]).await;
    sim.check(!ended[0].answered, "an answer came through an end that was off");
    let _step = sim.step("waiting for the handler to end");
    while setup.probe.ended(0).is_none() {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    setup.net.cleanup();
}
