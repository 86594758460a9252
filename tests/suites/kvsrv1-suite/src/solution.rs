//! Puts the solution's server, clerks and locks behind the traits through which the tests call
//! them.

use kvsrv1::{Error, KvClerk, Version};
use kvsrv1_tests::{
    Adapter, OpaqueCall,
    api::{self, DynClerk},
    opaque_call,
};
use labrpc::{End, Server};

use crate::interface;

/// The solution in the crate `kvsrv1`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(&self) -> Server {
        interface::start_server()
    }

    fn new_clerk(&self, server: End) -> api::Clerk {
        link_clerk(interface::new_clerk(server))
    }

    fn new_lock(&self, name: &str) -> Box<dyn kvsrv1_tests::Lock> {
        Box::new(LinkedLock(interface::new_lock(name)))
    }
}

/// Hides the type of a clerk of Lab 2, 4 or 5 from the tests.
pub fn link_clerk(clerk: impl KvClerk + 'static) -> api::Clerk {
    api::Clerk::new(LinkedClerk(clerk))
}

/// Returns the clerk that was passed to [`link_clerk`].
pub fn linked_clerk<C: 'static>(clerk: &api::Clerk) -> &C {
    &clerk.downcast::<LinkedClerk<C>>().0
}

/// A solution's clerk that the tests can call.
struct LinkedClerk<C>(C);

impl<C: KvClerk> api::KvClerk for LinkedClerk<C> {
    async fn get(&mut self, key: &str) -> api::GetResult {
        self.0.get(key).await.map_err(to_tests_error)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), api::Error> {
        self.0.put(key, value, version).await.map_err(to_tests_error)
    }
}

struct LinkedLock(kvsrv1::Lock);

impl kvsrv1_tests::Lock for LinkedLock {
    fn acquire<'a>(&'a mut self, clerk: &'a mut dyn DynClerk) -> OpaqueCall<'a, ()> {
        opaque_call(async { interface::acquire(&mut self.0, &mut TestClerk(clerk)).await })
    }

    fn release<'a>(&'a mut self, clerk: &'a mut dyn DynClerk) -> OpaqueCall<'a, ()> {
        opaque_call(async { interface::release(&mut self.0, &mut TestClerk(clerk)).await })
    }
}

/// A clerk of the tests that the solution's lock can call.
struct TestClerk<'a>(&'a mut dyn DynClerk);

impl KvClerk for TestClerk<'_> {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        self.0.boxed_get(key).await.map_err(to_labs_error)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        self.0.boxed_put(key, value, version).await.map_err(to_labs_error)
    }
}

fn to_tests_error(error: Error) -> api::Error {
    match error {
        Error::NoKey => api::Error::NoKey,
        Error::Version => api::Error::Version,
        Error::Maybe => api::Error::Maybe,
    }
}

fn to_labs_error(error: api::Error) -> Error {
    match error {
        api::Error::NoKey => Error::NoKey,
        api::Error::Version => Error::Version,
        api::Error::Maybe => Error::Maybe,
    }
}
