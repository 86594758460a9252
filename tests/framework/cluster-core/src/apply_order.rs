//! Checks Raft's order of delivery while the tests of a service run, so that a report names the lab
//! that has the bug.

use labrpc::tasks;
use raft_storage::apply::ApplyReceiver;
use run_protocol::course::lab_of_part;
use simulator::Sim;

/// Reports a warning when a service takes a command out of order from its apply channel. Raft's own
/// tests read that channel themselves, and make the course's checks.
pub(crate) fn warn_about_commands_out_of_order(sim: &Sim) {
    if lab_of_part(sim.part()).solution == "raft" {
        return;
    }
    let checks = sim.checks().clone();
    ApplyReceiver::observe_commands_out_of_order(move |expected, index| {
        let server = tasks::current().map(|name| format!(" on server {name}")).unwrap_or_default();
        let message = format!(
            "Raft{server} delivered entry {index} on the apply channel where entry {expected} was \
             due, so its service got the commands out of order (Figure 2, All Servers)"
        );
        checks.report_warning("order on the apply channel", message);
    });
}
