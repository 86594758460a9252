//! The tests' client with the lab's own `KvClerk` and `Error`, for tests of your own.
//!
//! An alias would not do, because only a type of this crate can implement the lab's trait.

use std::{panic::Location, time::Duration};

use kvsrv1::{Error, KvClerk, Version};
use kvsrv1_tests::{Endpoints, PutCounts, UncertainPut, api};
use simulator::SlowRound;

use crate::{
    LinkedClerk, Tester,
    solution::{to_labs_error, to_tests_error},
};

type GetResult = Result<(String, Version), Error>;

/// A clerk whose calls are counted, traced, recorded and checked.
pub struct Client<C> {
    /// The solution's clerk.
    pub clerk: C,
    /// The clerk's connections to the servers.
    pub endpoints: Endpoints,
    without_clerk: kvsrv1_tests::Client<()>,
}

impl<C: KvClerk> KvClerk for Client<C> {
    async fn get(&mut self, key: &str) -> GetResult {
        api::KvClerk::get(&mut self.as_tests_client(), key).await.map_err(to_labs_error)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let mut client = self.as_tests_client();
        api::KvClerk::put(&mut client, key, value, version).await.map_err(to_labs_error)
    }
}

impl<C: KvClerk> Client<C> {
    /// Creates a client that can reach every server. `make_clerk` creates its clerk.
    pub fn new(tester: &Tester, make_clerk: impl FnOnce(&Endpoints) -> C) -> Self {
        let client = kvsrv1_tests::Client::new(&tester.to_tester(), make_clerk);
        let without_clerk = client.with_clerk(());
        Self { clerk: client.clerk, endpoints: client.endpoints, without_clerk }
    }

    /// Returns this client in the type that the tests use.
    pub fn as_tests_client(&mut self) -> kvsrv1_tests::Client<LinkedClerk<&mut C>> {
        self.without_clerk.with_clerk(LinkedClerk(&mut self.clerk))
    }

    /// Converts this client to the type that the tests use.
    pub fn into_tests_client(self) -> kvsrv1_tests::Client<LinkedClerk<Box<C>>> {
        self.without_clerk.with_clerk(LinkedClerk(Box::new(self.clerk)))
    }

    /// Calls [`kvsrv1_tests::Client::get_and_record`].
    pub async fn get_and_record(&mut self, key: &str) -> GetResult {
        self.as_tests_client().get_and_record(key).await.map_err(to_labs_error)
    }

    /// Calls [`kvsrv1_tests::Client::check_get`].
    #[track_caller]
    pub fn check_get(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> impl Future<Output = ()> + Send {
        let at = Location::caller();
        async move { self.as_tests_client().check_get_at(key, value, version, at).await }
    }

    /// Calls [`kvsrv1_tests::Client::put_at_least_once`].
    #[track_caller]
    pub fn put_at_least_once(
        &mut self,
        key: &str,
        value: &str,
        version: Version,
    ) -> impl Future<Output = Version> + Send {
        let at = Location::caller();
        async move { self.as_tests_client().put_at_least_once_at(key, value, version, at).await }
    }

    /// Calls [`kvsrv1_tests::Client::check_get_after`].
    pub async fn check_get_after(&mut self, story: &str, key: &str, expected: &GetResult) {
        let expected = expected.clone().map_err(to_tests_error);
        self.as_tests_client().check_get_after(story, key, &expected).await;
    }

    /// Calls [`kvsrv1_tests::Client::judge_get_after`].
    pub async fn judge_get_after(
        &mut self,
        story: &str,
        key: &str,
        expected: &GetResult,
        is_decisive: impl FnOnce(&GetResult) -> bool,
    ) {
        let expected = expected.clone().map_err(to_tests_error);
        let is_decisive =
            |found: &api::GetResult| is_decisive(&found.clone().map_err(to_labs_error));
        self.as_tests_client().judge_get_after(story, key, &expected, is_decisive).await;
    }

    /// Calls [`kvsrv1_tests::Client::check_put_rules`].
    pub async fn check_put_rules(&mut self) {
        self.as_tests_client().check_put_rules().await;
    }

    /// Calls [`kvsrv1_tests::Client::check_racing_puts`].
    pub async fn check_racing_puts(&mut self, rival: &mut Self) {
        self.as_tests_client().check_racing_puts(&mut rival.as_tests_client()).await;
    }

    /// Calls [`kvsrv1_tests::Client::check_lost_replies`].
    pub async fn check_lost_replies(&mut self, servers: &[String]) {
        self.as_tests_client().check_lost_replies(servers).await;
    }

    /// Calls [`kvsrv1_tests::Client::check_lost_requests`].
    pub async fn check_lost_requests(&mut self, servers: &[String]) {
        self.as_tests_client().check_lost_requests(servers).await;
    }

    /// Calls [`kvsrv1_tests::Client::read_and_write`].
    pub async fn read_and_write(&mut self, key: &str) {
        self.as_tests_client().read_and_write(key).await;
    }

    /// Calls [`kvsrv1_tests::Client::check_slow_calls`].
    pub async fn check_slow_calls(&mut self, round: &SlowRound, uncertain: UncertainPut) {
        self.as_tests_client().check_slow_calls(round, uncertain).await;
    }

    /// Calls [`kvsrv1_tests::Client::check_put_counts`].
    pub async fn check_put_counts(&mut self, key: &str, counts: PutCounts, is_exact: bool) {
        self.as_tests_client().check_put_counts(key, counts, is_exact).await;
    }
}

/// Calls [`kvsrv1_tests::spawn_concurrent_writers`].
pub fn spawn_concurrent_writers<C: KvClerk + 'static>(
    tester: &Tester,
    clients: Vec<Client<C>>,
    keys: &[String],
    duration: Duration,
) -> impl Future<Output = PutCounts> + use<C> {
    let clients = clients.into_iter().map(Client::into_tests_client).collect();
    kvsrv1_tests::spawn_concurrent_writers(&tester.to_tester(), clients, keys, duration)
}
