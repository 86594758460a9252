//! Extra tests for bugs that the official ones miss.

use std::time::Duration;

use kvsrv1::{Error, KvClerk};
use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use crate::service::{ELECTION_TIMEOUT, KvCluster, TestParameters};

pub(crate) const CASES: &[Case] = cases! {
    "kvraft1" Extra slow "TestDeposedLeaderPut4B" deposed_leader_put_4b "Test: a leader is deposed during a Put (4B)";
};

/// A Put that is answered with `ErrWrongLeader` may still be executed, so its retry must not return
/// `ErrVersion`.
///
/// The leader copies the only client's Put to one follower, whose reply is held back. The other
/// follower returns from a partition with a higher term, which deposes the leader. The next leader
/// commits the Put.
async fn deposed_leader_put_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(1, 3));
    let (cluster, net) = (&service.group.cluster, service.tester.net());
    let mut client = service.create_client();
    let mut version = client.put_at_least_once("k", "first", 0).await;

    for round in 0..5 {
        let leader = client.clerk.leader() % 3;
        let (follower, isolated) = ((leader + 1) % 3, (leader + 2) % 3);
        cluster.disconnect(isolated);
        sleep(2 * ELECTION_TIMEOUT).await;

        let end = cluster.endpoint_name(leader, follower).expect("all servers have been started");
        net.hold_replies(&end);
        let depose = async {
            sleep(Duration::from_millis(30)).await;
            cluster.connect(isolated);
            sleep(Duration::from_millis(300)).await;
            net.release(&end);
        };
        let value = format!("round {round}");
        let (result, ()) = tokio::join!(biased; client.put("k", &value, version), depose);
        sim.check(
            result != Err(Error::Version),
            "Put returned ErrVersion although no other client writes to the key\n\
             an attempt that was answered with ErrWrongLeader may have been executed, so the \
             clerk must return ErrMaybe if a retry gets ErrVersion",
        );
        version += 1;
        client.check_get("k", &value, version).await;
    }
    service.tester.end_section();
}
