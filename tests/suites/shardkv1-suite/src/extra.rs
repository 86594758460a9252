//! Extra tests for what the official ones hardly exercise: very late requests, restarts from
//! snapshots, and clients whose shards move while controllers compete.

use std::sync::Arc;

use kvsrv1_suite::{Client, Endpoints, numbered_keys};
use labrpc::{Carrier, End};
use shardkv1::{Clerk, MakeEnd};
use simulator::{Case, Lock, Sim, cases};
use tokio::{sync::oneshot, time::timeout};

use crate::{
    harness::{Harness, KEY_COUNT, RELIABLE_SETTINGS, SECOND, TestSettings, UNRELIABLE_SETTINGS},
    part_5b_5c::run_competing_controllers,
};

pub(crate) const CASES: &[Case] = cases! {
    "shardkv1" Extra slow "TestLateControllerRequests5C" late_controller_requests_5c "Test (5C): requests of old changes arrive late";
    "shardkv1" Extra slow "TestFrozenShard5A" frozen_shard_5a "Test (5A): clerks wait while their shard moves";
    "shardkv1" Extra slow "TestClerksAndControllers5C" clerks_and_controllers_5c "Test (5C): clerks on all shards, competing controllers";
    "shardkv1" Extra slow "TestOutdatedProposal5C" outdated_proposal_5c "Test (5C): a proposal whose configuration number is already used";
};

/// A request that a controller has sent.
#[derive(Clone)]
struct SentRequest {
    server: String,
    method: String,
    bytes: Vec<u8>,
}

/// Forwards a controller's requests to one server, and keeps a copy of each.
struct RequestRecorder {
    server: String,
    end: End,
    sent: Arc<Lock<Vec<SentRequest>>>,
}

impl Carrier for RequestRecorder {
    fn call(&self, _: u64, method: &str, bytes: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        let reply = self.end.forward(method, bytes.clone());
        self.sent.lock().push(SentRequest {
            server: self.server.clone(),
            method: method.into(),
            bytes,
        });
        let (sender, receiver) = oneshot::channel();
        tokio::spawn(async move { reply.await.map(|reply| sender.send(reply)) });
        receiver
    }

    fn server_name(&self, _: u64) -> Option<String> {
        Some(self.server.clone())
    }
}

/// Returns a `MakeEnd` whose endpoints add a copy of every request to `sent`.
fn recording_make_end(endpoints: &Endpoints, sent: &Arc<Lock<Vec<SentRequest>>>) -> MakeEnd {
    let (endpoints, sent) = (endpoints.clone(), sent.clone());
    Arc::new(move |server| {
        let tap = RequestRecorder {
            server: server.into(),
            end: endpoints.endpoint_to(server),
            sent: sent.clone(),
        };
        End::carried(Arc::new(tap), 0)
    })
}

/// Sends the requests again, in order. A request to a group goes to all its servers, because the
/// leader may have changed.
async fn send_again(harness: &Harness, requests: Vec<SentRequest>) {
    let endpoints = harness.tester.create_client_endpoints("late controller");
    let groups = [1, 2].map(|gid| harness.group(gid).names());
    for SentRequest { server, method, bytes } in requests {
        let group = groups.iter().find(|names| names.contains(&server));
        for name in group.cloned().unwrap_or_else(|| vec![server]) {
            timeout(SECOND, endpoints.endpoint_to(&name).forward(&method, bytes.clone()))
                .await
                .ok();
        }
    }
}

/// Writes every key, which must have version `round`, and returns when the writes have succeeded.
async fn write_all_keys_for_round(client: &mut Client<Clerk>, round: u64) {
    for key in numbered_keys(KEY_COUNT) {
        client.put_at_least_once(&key, &format!("round {round}"), round).await;
    }
}

/// Checks that every key has the value and version that [`write_all_keys_for_round`] gave it in
/// `round`.
async fn check_all_keys_for_round(client: &mut Client<Clerk>, round: u64) {
    for key in numbered_keys(KEY_COUNT) {
        client.check_get(&key, &format!("round {round}"), round + 1).await;
    }
}

/// Every request of a controller must be harmless when it arrives again much later, as it does if a
/// second controller works on the same change and is slow.
///
/// Group 2 joins and leaves twice. After each change, all keys are written, both groups restart
/// from snapshots, and all earlier requests are delivered again.
async fn late_controller_requests_5c(sim: Sim) {
    let setup = TestSettings { maxraftstate: Some(1000), ..RELIABLE_SETTINGS };
    let (harness, _) = Harness::start(&sim, setup).await;
    let sent = Arc::default();
    let mut controller =
        harness.controller_with_make_end(|endpoints| recording_make_end(endpoints, &sent));
    let (mut writer, mut reader) = (harness.make_client(), harness.make_client());
    write_all_keys_for_round(&mut writer, 0).await;
    harness.create_group(2).await;

    for round in 1..=4 {
        if round % 2 == 1 {
            controller.join(2).await;
        } else {
            controller.leave(2).await;
        }
        write_all_keys_for_round(&mut writer, round).await;
        for gid in [1, 2] {
            harness.group(gid).shutdown();
            harness.start_group(gid).await;
        }
        tokio::time::sleep(2 * SECOND).await;

        sim.narrate(
            "the test delivers a second copy of every request that the controller has sent so far",
        );
        let requests = sent.lock().clone();
        send_again(&harness, requests).await;
        // This client may still have the previous configuration, and then asks the old group first.
        let reads = timeout(10 * SECOND, check_all_keys_for_round(&mut reader, round)).await;
        sim.check(
            reads.is_ok(),
            "a shard is no longer served after old requests have arrived again",
        );
        let (num, expected) = (controller.query().await.num, round + 1);
        sim.check(num == expected, format_args!("the current configuration has the number {num}, but should have the number {expected}"));
    }
    harness.tester.end_section();
}

/// A Put must not be lost when its shard is frozen and the move stalls.
///
/// Group 2 is down while it joins. Clients write to all keys in the meantime, and group 1 restarts.
async fn frozen_shard_5a(sim: Sim) {
    let setup = TestSettings {
        maxraftstate: Some(1000),
        ..RELIABLE_SETTINGS.with_latency_for_busy_clients()
    };
    let (harness, mut controller) = Harness::start(&sim, setup).await;
    let mut writer = harness.make_client();
    write_all_keys_for_round(&mut writer, 0).await;
    harness.create_group(2).await;
    harness.group(2).shutdown();
    let join = harness.tester.spawn(async move { controller.join(2).await });
    tokio::time::sleep(SECOND).await;

    let writes = harness.tester.run_all(numbered_keys(KEY_COUNT).into_iter().map(|key| {
        let mut client = harness.make_client();
        async move { (client.put_at_least_once(&key, "later", 1).await, key) }
    }));
    tokio::time::sleep(SECOND).await;
    harness.group(1).shutdown();
    harness.start_group(1).await;
    harness.start_group(2).await;
    join.await;
    for (version, key) in writes.await {
        writer.check_get(&key, "later", version).await;
    }
    harness.tester.check_linearizable();
    harness.tester.end_section();
}

/// The history must be linearizable while competing controllers move the shards that clients use.
/// The official tests of part 5C use one key, whose shard hardly ever moves.
async fn clerks_and_controllers_5c(sim: Sim) {
    let setup = TestSettings {
        maxraftstate: Some(1000),
        ..UNRELIABLE_SETTINGS.with_latency_for_busy_clients()
    };
    let (harness, _) = Harness::start(&sim, setup).await;
    let puts = harness.start_racing_put_clients(10, KEY_COUNT / 5, 15 * SECOND);
    run_competing_controllers(&harness, 10 * SECOND).await;
    puts.await;
    harness.tester.check_linearizable();
    harness.tester.end_section();
}

/// A proposal must have no effect if another change with its number has been completed since its
/// controller queried the configuration.
async fn outdated_proposal_5c(sim: Sim) {
    let (harness, mut winner) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    let mut loser = harness.make_controller();
    harness.create_group(3).await;
    let outdated = loser.query().await.join(3, harness.group(3).names());
    let outdated = outdated.unwrap_or_else(|| sim.fail("join: group 3 is already present"));

    sim.check(winner.join_groups([2]).await, "joinGroups failed");
    let expected = winner.query().await.to_json();
    loser.inner.change_config_to(outdated).await;
    let found = winner.query().await.to_json();
    sim.check(
        found == expected,
        format_args!(
            "an outdated proposal has changed the configuration from {expected} to {found}"
        ),
    );
    data.check().await;
    harness.tester.end_section();
}
