//! Tests that fail on purpose because of a faulty server. The tests of `lab` run them by their
//! exact names.

use std::{future, time::Duration};

use cluster_core::{Cluster, ServerControls};
use labrpc::{End, Network, Server, tasks};
use raft_storage::{
    apply::{ApplyReceiver, apply_channel},
    persister::Persister,
};
use simulator::{Case, Sim, cases};
use tokio::sync::{oneshot, watch};

use super::{
    config::Config,
    solution::{RaftHandle, RegisteredSolution, Solution},
};

pub(super) const CASES: &[Case] = cases! {
    "2A" Fixture "TestFixtureNoService2A" no_service_2a "Test (2A): a server without its service";
    "2A" Fixture "TestFixtureNoAnswer2A" test_never_ends_2a "Test (2A): an answer that never comes";
    "2B" Fixture "TestFixtureNobodyApplies2B" apply_channels_are_never_read_2b "Test (2B): nobody takes what is committed";
    "2A" Fixture "TestFixtureSkipped2A" skipped_2a "Test (2A): what needs to know more";
    "2A" Fixture "TestFixtureNoStatus2A" no_status_2a "Test (2A): a server that reports nothing";
};

/// Creates endpoints from the server `name` to the servers `0..count`.
fn create_endpoints(net: &Network, name: &str, count: usize) -> Vec<End> {
    let end = |i: usize| {
        let (end, port) = (format!("{name}-{i}"), i.to_string());
        let made = net.make_end(&end);
        net.connect(&end, port);
        net.enable(&end, true);
        net.set_owner(&end, name);
        made
    };
    (0..count).map(end).collect()
}

/// Starts a Raft server without the harness, and returns it with its apply channel.
fn start_raft_without_harness(
    net: &Network,
    name: &str,
    me: usize,
    count: usize,
) -> (RaftHandle, ApplyReceiver) {
    let (sender, receiver) = apply_channel();
    let peers = create_endpoints(net, name, count);
    let make = || RegisteredSolution::make(&peers, me, Persister::new(), sender);
    (tasks::on_behalf_of(name, make), receiver)
}

/// Requests a service that the receiver does not offer. The panic happens inside the network, so
/// its backtrace contains no line of a lab.
async fn no_service_2a(sim: Sim) {
    sim.begin_section(sim.title());
    let net = sim.create_network();
    let (_raft, _receiver) = start_raft_without_harness(&net, "0", 0, 2);
    net.add_server("1", Server::new());
    future::pending::<()>().await;
}

/// A test that never ends, while its servers keep running.
async fn test_never_ends_2a(sim: Sim) {
    let _cfg = Config::make(&sim, 3, true, false).begin_with_test_title();
    let (_sender, answer) = oneshot::channel::<()>();
    drop(answer.await);
}

/// Runs services that never read their apply channels.
async fn apply_channels_are_never_read_2b(sim: Sim) {
    sim.begin_section(sim.title());
    let net = sim.create_network();
    let servers: Vec<(RaftHandle, ApplyReceiver)> =
        (0..3).map(|i| start_raft_without_harness(&net, &i.to_string(), i, 3)).collect();
    for (i, (raft, _)) in servers.iter().enumerate() {
        net.add_server(i, Server::new().with(raft.service()));
    }
    // The first command is offered to the service. The second must wait until the service has
    // received the first.
    for command in [1, 2] {
        while !servers.iter().any(|(raft, _)| raft.start(bytes::Bytes::from(vec![command])).2) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let (_sender, answer) = oneshot::channel::<()>();
    drop(answer.await);
}

/// A test that needs `status()`, and is skipped because the server reports no status.
async fn skipped_2a(sim: Sim) {
    sim.begin_section(sim.title());
    cluster_without_status(&sim).skip_test_unless_status_is_reported(&sim);
    sim.fail("it was not skipped");
}

/// Returns a group of one server, whose `status()` is not implemented yet.
fn cluster_without_status(sim: &Sim) -> Cluster<()> {
    let servers = Cluster::new(sim, 1);
    let controls = ServerControls {
        kill: Box::new(|| ()),
        services: Server::new(),
        look: Box::new(|| None),
        status: Box::new(|| None),
        state: Box::new(|| (0, false)),
        changes: Some(watch::channel((0, false)).1),
    };
    servers.install_server(0, (), controls);
    servers
}

/// Fails a check while a server reports no status, because its `status()` is not written yet.
async fn no_status_2a(sim: Sim) {
    sim.begin_section(sim.title());
    let servers = cluster_without_status(&sim);
    let asked = servers.clone();
    sim.set_server_state_reporter(move || asked.server_status_lines());
    sim.check(servers.leader().is_some(), "nobody leads");
}
