//! Converts between messages and the methods of `KvClerk`. Calls travel in both directions, so the
//! forwarder of `kvsrv1` compiles this file too, with its own copy of that trait.

use bytes::Bytes;
use isolation_protocol::spring_2026::{KvCall, KvError, KvOutput};

use super::{Error, KvClerk, Version};

/// Makes a Get or Put through `clerk`, and returns the encoded [`KvOutput`].
pub async fn call_clerk(clerk: &mut impl KvClerk, call: KvCall) -> Bytes {
    let result = match call {
        KvCall::Get(key) => clerk.get(&key).await,
        KvCall::Put(key, value, version) => {
            clerk.put(&key, &value, version).await.map(|()| (String::new(), 0))
        }
    };
    let output: KvOutput = result.map_err(|error| match error {
        Error::NoKey => KvError::NoKey,
        Error::Version => KvError::Version,
        Error::Maybe => KvError::Maybe,
    });
    isolation_protocol::encode(&output)
}

/// Converts the output of a Get or Put in another process.
pub fn to_result(output: KvOutput) -> Result<(String, Version), Error> {
    output.map_err(|error| match error {
        KvError::NoKey => Error::NoKey,
        KvError::Version => Error::Version,
        KvError::Maybe => Error::Maybe,
    })
}
