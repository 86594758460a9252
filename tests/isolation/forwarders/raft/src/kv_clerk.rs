//! The clerk proxy for Labs 3 and 4B.

use labrpc::End;
use isolation_protocol::service::KvOperation;

use crate::{Clerk, MakeEnd};

/// A clerk of the key/value service of lab number `LAB`, in a process of its own.
#[derive(Debug)]
pub struct KvClerk<const LAB: u8> {
    clerk: Clerk,
}

impl KvClerk<3> {
    /// `MakeClerk`: creates a clerk from one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> Self {
        KvClerk { clerk: Clerk::new("kvraft-host", servers, None) }
    }
}

impl KvClerk<4> {
    /// `MakeClerk`: creates a clerk from one endpoint per server of the controller.
    pub fn new(controller: &[End], make_end: MakeEnd) -> Self {
        KvClerk { clerk: Clerk::new("shardkv-host", controller, Some(make_end)) }
    }
}

impl<const LAB: u8> KvClerk<LAB> {
    /// Returns the value of a key, which is empty if the key does not exist.
    pub async fn get(&mut self, key: &str) -> String {
        let value = self.clerk.read(encode_operation(&KvOperation::Get(key.to_owned()))).await;
        String::from_utf8_lossy(&value).into_owned()
    }

    /// Replaces the value of a key.
    pub async fn put(&mut self, key: &str, value: &str) {
        self.clerk
            .write(encode_operation(&KvOperation::Put(key.to_owned(), value.to_owned())))
            .await;
    }

    /// Appends to the value of a key.
    pub async fn append(&mut self, key: &str, value: &str) {
        self.clerk
            .write(encode_operation(&KvOperation::Append(key.to_owned(), value.to_owned())))
            .await;
    }
}

fn encode_operation(operation: &KvOperation) -> Vec<u8> {
    labgob::encode(operation).expect("texts can be encoded")
}
