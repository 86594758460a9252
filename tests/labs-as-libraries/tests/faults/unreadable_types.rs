//! Types that labgob cannot read back, and state machines that use them.

use std::marker::PhantomData;

use kvraft::StateMachine;
use labgob::{DEPTH_MAX, DecodeError, Decoder};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tarpc::RequestName;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Shifted {
    Early,
    #[serde(skip)]
    #[expect(dead_code, reason = "it exists only to shift the later variants")]
    Local,
    Read,
    Clear,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Omitting {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) note: Option<u8>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Nested(Option<Box<Nested>>);

impl Nested {
    pub(crate) fn with_depth(depth: usize) -> Self {
        (0..depth).fold(Nested(None), |inner, _| Nested(Some(inner.into())))
    }
}

/// Gives any value the name that an RPC needs.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Named<T>(pub(crate) T);

impl<T> RequestName for Named<T> {
    fn name(&self) -> &str {
        "KVServer.Named"
    }
}

pub(crate) trait Data: Clone + Serialize + DeserializeOwned + Send + Sync + 'static {}
impl<T: Clone + Serialize + DeserializeOwned + Send + Sync + 'static> Data for T {}

/// Supplies a value that labgob cannot read back.
pub(crate) trait Unreadable: Data {
    fn value() -> Self;
}

impl Unreadable for Shifted {
    fn value() -> Self {
        Shifted::Read
    }
}

impl Unreadable for Omitting {
    fn value() -> Self {
        Omitting { note: None }
    }
}

impl Unreadable for Nested {
    fn value() -> Self {
        Nested::with_depth(DEPTH_MAX + 1)
    }
}

impl Unreadable for serde_json::Value {
    fn value() -> Self {
        1.into()
    }
}

/// A state machine whose snapshot contains an unreadable value. If the command is true, so does its
/// output.
pub(crate) struct Holder<T>(T);

impl<T: Unreadable> Default for Holder<T> {
    fn default() -> Self {
        Holder(T::value())
    }
}

impl<T: Unreadable> StateMachine for Holder<T> {
    type Command = bool;
    type Output = Option<T>;

    fn apply(&mut self, wants_value: bool) -> Option<T> {
        wants_value.then(T::value)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.0, out).expect("the state can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0 = from.get()?;
        Ok(())
    }
}

/// A state machine that counts its commands, and whose snapshot is too large to be restored on
/// trial. If the command is true, its output is unreadable.
#[derive(Clone)]
pub(crate) struct Counter<T>(u64, PhantomData<T>);

impl<T> Default for Counter<T> {
    fn default() -> Self {
        Counter(0, PhantomData)
    }
}

impl<T: Unreadable> StateMachine for Counter<T> {
    type Command = Named<bool>;
    type Output = (u64, Option<T>);

    fn apply(&mut self, Named(wants_value): Named<bool>) -> Self::Output {
        self.0 += 1;
        (self.0, wants_value.then(T::value))
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&(self.0, "x".repeat(100_000)), out).expect("it can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0 = from.get::<(u64, String)>()?.0;
        Ok(())
    }
}
