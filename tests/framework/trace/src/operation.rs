//! The typed operations of the services with versioned puts, and their fields in a trace.

use crate::Event;

/// A call that a test makes to a clerk, a lock, a replicated state machine or a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant's comment describes its fields")]
pub enum Operation<'a> {
    /// A clerk reads a key.
    Get { key: &'a str },
    /// A clerk writes a value, if the key has this version.
    Put { key: &'a str, value: &'a str, version: u64 },
    /// A lock is acquired through the clerk of the client `user`.
    Acquire { lock: &'a str, user: &'a str },
    /// A lock is released through the clerk of the client `user`.
    Release { lock: &'a str, user: &'a str },
    /// A command is submitted to a server. `in_minority` is true if the server cannot commit it.
    Submit { server: &'a str, in_minority: bool },
    /// A controller reads the current configuration.
    Query,
    /// A new controller completes any unfinished change.
    InitController,
    /// A controller proposes configuration `num`, which assigns each shard to a group.
    ChangeConfig { num: u64, shards: Vec<u64> },
}

/// The result of an [`Operation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome<'a> {
    /// A Get has found this value and version. A trace keeps only the end of a long value.
    Found(&'a str, u64),
    /// The call has succeeded and returned nothing.
    Done,
    /// The key does not exist.
    NoKey,
    /// The key has another version.
    WrongVersion,
    /// The Put may have taken effect.
    Maybe,
    /// A submitted command has returned this counter value, or a query this configuration number.
    Number(u64),
    /// A submitted command has returned an error.
    Failed,
}

/// The fields in which a `call` event records an [`Operation`].
#[derive(Default)]
#[expect(missing_docs, reason = "the fields have the same names as in the trace")]
pub struct OperationFields<'a> {
    pub operation: &'static str,
    pub object: Option<&'a str>,
    pub written: Option<&'a str>,
    pub number: Option<u64>,
    pub user: Option<&'a str>,
    pub in_minority: Option<bool>,
    pub shards: Option<String>,
}

impl<'a> Operation<'a> {
    /// Returns the fields that record this operation. [`Event::operation`] reads them.
    pub fn fields(&self) -> OperationFields<'a> {
        let on = |operation, object| OperationFields { operation, object, ..Default::default() };
        match *self {
            Operation::Get { key } => on("get", Some(key)),
            Operation::Put { key, value, version } => OperationFields {
                written: Some(value),
                number: Some(version),
                ..on("put", Some(key))
            },
            Operation::Acquire { lock, user } => {
                OperationFields { user: Some(user), ..on("acquire", Some(lock)) }
            }
            Operation::Release { lock, user } => {
                OperationFields { user: Some(user), ..on("release", Some(lock)) }
            }
            Operation::Submit { server, in_minority } => {
                OperationFields { in_minority: Some(in_minority), ..on("submit", Some(server)) }
            }
            Operation::Query => on("query", None),
            Operation::InitController => on("init_controller", None),
            Operation::ChangeConfig { num, ref shards } => OperationFields {
                number: Some(num),
                shards: Some(format!("{shards:?}")),
                ..on("change_config_to", None)
            },
        }
    }
}

impl<'a> Outcome<'a> {
    /// Returns the fields `outcome`, `value` and `number` of the `return` event.
    /// [`Event::outcome`] reads them.
    pub fn fields(self) -> (&'static str, Option<&'a str>, Option<u64>) {
        match self {
            Outcome::Found(value, version) => ("found", Some(value), Some(version)),
            Outcome::Done => ("done", None, None),
            Outcome::NoKey => ("no_key", None, None),
            Outcome::WrongVersion => ("wrong_version", None, None),
            Outcome::Maybe => ("maybe", None, None),
            Outcome::Number(number) => ("number", None, Some(number)),
            Outcome::Failed => ("failed", None, None),
        }
    }
}

impl Event {
    /// Returns the typed operation of a `call` event, if it has one.
    pub fn operation(&self) -> Option<Operation<'_>> {
        let text = |name: &str| self.text(name).unwrap_or_default();
        let (object, user, number) = (text("object"), text("user"), self.number("number"));
        Some(match text("operation") {
            "get" => Operation::Get { key: object },
            "put" => Operation::Put { key: object, value: text("written"), version: number? },
            "acquire" => Operation::Acquire { lock: object, user },
            "release" => Operation::Release { lock: object, user },
            "submit" => Operation::Submit {
                server: object,
                in_minority: self.fields.get("in_minority")?.as_bool()?,
            },
            "query" => Operation::Query,
            "init_controller" => Operation::InitController,
            "change_config_to" => Operation::ChangeConfig {
                num: number?,
                shards: serde_json::from_str(text("shards")).ok()?,
            },
            _ => return None,
        })
    }

    /// Returns the typed result of a `return` event, if it has one.
    pub fn outcome(&self) -> Option<Outcome<'_>> {
        let number = self.number("number");
        Some(match self.text("outcome")? {
            "found" => Outcome::Found(self.text("value").unwrap_or_default(), number?),
            "done" => Outcome::Done,
            "no_key" => Outcome::NoKey,
            "wrong_version" => Outcome::WrongVersion,
            "maybe" => Outcome::Maybe,
            "number" => Outcome::Number(number?),
            "failed" => Outcome::Failed,
            _ => return None,
        })
    }
}
