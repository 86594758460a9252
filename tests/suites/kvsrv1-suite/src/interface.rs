//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

use clients::{OpaqueCall, opaque_call};
use kvsrv1::{Clerk, KvClerk, KvServer, Lock};
use labrpc::{End, Server, tasks::on_behalf_of};

use crate::SERVER_NAME;

/// Starts the server, and returns its RPC services.
pub(crate) fn start_server() -> Server {
    on_behalf_of(SERVER_NAME, || KvServer::start().services())
}

pub(crate) fn new_clerk(server: End) -> Clerk {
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
