//! Directed checks of how a clerk follows its group's leader, which Labs 4 and 5 share.

use kvsrv1::KvClerk;
use kvsrv1_suite::Client;
use tokio::time::sleep;

use crate::{Group, Server, directed::wait_for_leader, service::ELECTION_TIMEOUT};

impl<S: Server> Group<S> {
    /// Crashes the leader after a Put, and checks that the same client can write and read a key.
    pub async fn check_clerk_survives_leader(&self, client: &mut Client<impl KvClerk>) {
        self.tester.expect_return("The first Put", client.put("first", "value", 0)).await.ok();
        let leader = wait_for_leader(self.tester.sim(), self).await;
        self.shutdown_server(leader);
        let story = format!("The leader, server {leader}, crashed. A Put for a new key followed.");
        // The Get checks the result, which may be `ErrMaybe`.
        let put = client.put("k", "value", 0);
        self.tester.expect_return(&format!("{story} That Put"), put).await.ok();
        client.check_get_after(&story, "k", &Ok(("value".into(), 1))).await;
    }

    /// Checks that `reported` returns the leader after a Get, with two different leaders.
    pub async fn check_reported_leader<C: KvClerk>(
        &self,
        client: &mut Client<C>,
        reported: impl Fn(&C) -> Option<usize>,
    ) {
        let sim = self.tester.sim();
        for is_last in [false, true] {
            sleep(2 * ELECTION_TIMEOUT).await;
            let leader = wait_for_leader(sim, self).await;
            self.tester.expect_return("A Get", client.get("k")).await.ok();
            if self.cluster.leader() != Some(leader) {
                sim.skip("the leader was replaced during the call");
            }
            let found = reported(&client.clerk);
            let name = found.map_or("no server".into(), |server| format!("server {server}"));
            sim.check(
                found == Some(leader),
                format!("A Get returned while server {leader} was the leader, but Clerk::leader reports {name}."),
            );
            if !is_last {
                self.shutdown_server(leader);
            }
        }
    }
}
