//! An example test of the network alone.

use ground_suite::{NetworkWithProbe, await_call_outcomes};
use simulator::{Case, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestMineLabrpc" mine_labrpc "";
};

/// Goal: a reply does not get through a disabled endpoint, even though the call was executed.
/// Method: the test disables the endpoint while the handler runs, and waits for the call and the
/// handler to finish.
async fn mine_labrpc(sim: Sim) {
    let setup = NetworkWithProbe::make(sim.create_network(), 1);
    let call = setup.work(0, 50);
    setup.wait_for_handler_start(0).await;
    setup.net.enable("end", false);
    let ended = await_call_outcomes([call]).await;
    sim.check(!ended[0].answered, "a reply arrived through a disabled endpoint");
    let _step = sim.begin_step("waiting for the handler to finish");
    while setup.probe.handler_end_time(0).is_none() {
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    setup.net.cleanup();
}
