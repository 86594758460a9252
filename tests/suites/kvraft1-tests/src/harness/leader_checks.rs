//! Directed checks of how a clerk follows its group's leader, which Labs 4 and 5 share.

use kvsrv1_tests::api::{Error, KvClerk};
use kvsrv1_tests::{Client, Endpoints, UncertainPut};
use simulator::{Slow, SlowPeers, Symptom};
use tokio::time::sleep;

use super::service::ELECTION_TIMEOUT;
use crate::{
    Group, Server,
    extra::directed::{poll, wait_for_leader},
};

impl<S: Server> Group<S> {
    /// Keeps a client's endpoints to this group connected to its leader, and never returns.
    pub async fn route_to_leader(&self, client: &Endpoints) {
        self.cluster.route_to_leader(&client.endpoint_names(&self.names())).await;
    }

    /// Checks that a Put returns `ErrVersion` if the leader rejects its only request. A clerk that
    /// has looked for the leader may return `ErrMaybe`, so the Put is led straight to the leader.
    /// If the clerk still sends several requests, or the term changes, `ErrMaybe` may be correct,
    /// and that result skips the test.
    pub async fn check_certain_rejection(&self, client: &mut Client<impl KvClerk>) {
        let Group { cluster, tester, .. } = self;
        let first = tester.expect_return("a Put for a new key", client.put("k", "first", 0)).await;
        let (sim, endpoints) = (tester.sim(), client.endpoints.clone());
        let leader = wait_for_leader(sim, self).await;
        let (term, calls) =
            (cluster.current_term_of(leader), endpoints.watch_calls_to(&self.names()));
        let put = tester.expect_return("a Put with a wrong version", client.put("k", "wrong", 7));
        let result = tokio::select! {
            biased;
            () = self.route_to_leader(&endpoints) => unreachable!("the routing never ends"),
            result = put => result,
        };
        let is_certain = calls.request_count() == 1
            && calls.are_all_calls_answered()
            && cluster.current_term_of(leader) == term;
        if result == Err(Error::Maybe) && !is_certain {
            sim.skip("the Put was not a single answered request within one term");
        }
        sim.check_with_symptom(
            Symptom::WrongResult,
            matches!(result, Err(Error::Version | Error::Maybe)),
            format_args!(
                "A Put for a new key returned {first:?}, and then one with version 7 returned \
                 {result:?}."
            ),
        );
        let _judging = sim.judge_rule();
        sim.check_with_symptom(
            Symptom::WrongResult,
            result == Err(Error::Version),
            "The clerk sent a Put with a wrong version only once, and the leader answered it. That \
             Put returned ErrMaybe instead of ErrVersion.",
        );
    }

    /// Checks the calls of new clients while one of their messages, or this group, is slow.
    pub async fn check_slow_calls<C: KvClerk>(
        &self,
        create_client: impl Fn() -> Client<C> + Sync,
        uncertain: UncertainPut,
    ) {
        let slow = SlowPeers::new(self.tester.sim(), self.tester.net());
        self.cluster.settled_leader().await;
        let script = async |round| {
            let mut client = create_client();
            let endpoints = client.endpoints.clone();
            tokio::select! {
                biased;
                () = self.route_to_leader(&endpoints) => {}
                () = client.check_slow_calls(&round, uncertain) => {}
            }
        };
        slow.run_at_once(&|round| Box::pin(script(round))).await;
        slow.run_in_turn(Slow::Commits, &|round| Box::pin(script(round))).await;
    }

    /// Crashes the leader after a Put, and checks that the same client can write and read a key.
    pub async fn check_clerk_survives_leader(&self, client: &mut Client<impl KvClerk>) {
        self.tester.expect_return("The first Put", client.put("first", "value", 0)).await.ok();
        let leader = wait_for_leader(self.tester.sim(), self).await;
        self.shutdown_server(leader);
        let story = format!("The leader, server {leader}, crashed. A Put for a new key followed.");
        let mut others = self.names();
        others.remove(leader);
        let (calls, call) = (client.endpoints.watch_calls_to(&others), format!("{story} That Put"));
        // The Get checks the result, which may be `ErrMaybe`.
        let put = client.put("k", "value", 0);
        self.tester.judge_return(&call, put, || !calls.has_seen_a_call()).await.ok();
        let message = format!("{call} returned without a request to another server.");
        self.tester.sim().check_rule(calls.has_seen_a_call(), message);
        client.check_get_after(&story, "k", &Ok(("value".into(), 1))).await;
    }

    /// Deposes the leader of three servers during each of several Puts, none of which may return
    /// `ErrVersion`.
    ///
    /// The leader copies the Put to one follower, and then loses contact with it. The other
    /// follower returns from a partition. Its higher term deposes the leader at once, or with
    /// pre-vote, the two elect a new one. The next leader commits the Put.
    pub async fn check_put_at_deposed_leader(&self, client: &mut Client<impl KvClerk>) {
        let Group { cluster, tester, .. } = self;
        let (sim, net, mut is_arranged) = (tester.sim(), tester.net(), false);
        let first = tester.expect_return("a Put", client.put_at_least_once("k", "first", 0)).await;
        for version in first..first + 5 {
            let leader = wait_for_leader(sim, self).await;
            let (follower, isolated) = ((leader + 1) % 3, (leader + 2) % 3);
            cluster.disconnect(isolated);
            sleep(2 * ELECTION_TIMEOUT).await;

            let ends = [follower, isolated]
                .map(|peer| cluster.endpoint_name(leader, peer).expect("all servers have started"));
            net.hold_replies(&ends[0]);
            let saved_bytes = || cluster.persister(follower).map(|it| it.raft_state_size());
            let (before, calls) = (saved_bytes(), client.endpoints.watch_calls_to(&self.names()));
            let depose = async {
                poll(|| (saved_bytes() != before).then_some(())).await;
                net.hold_requests(&ends[0]);
                let term = cluster.current_term_of(leader);
                if cluster.current_term_of(isolated) <= term {
                    // In the same term, this follower would help to commit the Put.
                    net.hold_requests(&ends[1]);
                }
                cluster.connect(isolated);
                poll(|| (cluster.current_term_of(leader) != term).then_some(())).await;
                ends.iter().for_each(|end| net.lose_held(end));
            };
            let story = format!(
                "The leader, server {leader}, copied a Put to server {follower}, and was deposed."
            );
            let (call, value) = (format!("{story} That Put"), format!("after version {version}"));
            let put = tester.expect_return(&call, client.put("k", &value, version));
            let (result, ()) = tokio::join!(biased; put, depose);
            // An attempt without a reply would be another reason for `ErrMaybe`.
            let is_refused = result.is_err() && calls.are_all_calls_answered();
            is_arranged |= is_refused;
            client.check_get_after(&story, "k", &Ok((value, version + 1))).await;
            let _judging = tester.judge_rule_if(is_refused);
            sim.check_with_symptom(
                Symptom::WrongResult,
                result != Err(Error::Version),
                format!("{call} took effect, but returned ErrVersion."),
            );
        }
        if !is_arranged {
            sim.skip("no deposed leader refused a Put while the clerk was still waiting for it");
        }
    }

    /// Checks that `reported` returns the leader after a Put, with two different leaders.
    pub async fn check_reported_leader<C: KvClerk>(
        &self,
        client: &mut Client<C>,
        reported: impl Fn(&C) -> Option<usize>,
    ) {
        let sim = self.tester.sim();
        for is_last in [false, true] {
            sleep(2 * ELECTION_TIMEOUT).await;
            let leader = wait_for_leader(sim, self).await;
            self.tester.expect_return("A Put", client.put("k", "value", is_last.into())).await.ok();
            if self.cluster.leader() != Some(leader) {
                sim.skip("the leader stopped leading during the call");
            }
            let found = reported(&client.clerk);
            let name = found.map_or("no server".into(), |server| format!("server {server}"));
            sim.check_rule( found == Some(leader),
                format!("A Put returned while server {leader} was the leader, but Clerk::leader reports {name}."),
            );
            if !is_last {
                self.shutdown_server(leader);
            }
        }
    }
}
