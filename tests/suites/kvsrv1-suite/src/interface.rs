//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

use kvsrv1::{Clerk, KvClerk, KvServer, Lock};
use kvsrv1_tests::{OpaqueCall, opaque_call};
use labrpc::{End, Server};

/// Starts the server, and returns its RPC services.
pub(crate) fn start_server() -> Server {
    KvServer::start().services()
}

pub(crate) fn new_clerk(server: End) -> impl KvClerk + 'static {
    Clerk::new(server)
}

pub(crate) fn new_lock(name: &str) -> Lock {
    Lock::new(name)
}

pub(crate) fn acquire<'a>(lock: &'a mut Lock, clerk: &'a mut impl KvClerk) -> OpaqueCall<'a, ()> {
    opaque_call(lock.acquire(clerk))
}

pub(crate) fn release<'a>(lock: &'a mut Lock, clerk: &'a mut impl KvClerk) -> OpaqueCall<'a, ()> {
    opaque_call(lock.release(clerk))
}
