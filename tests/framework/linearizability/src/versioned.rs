//! A key/value store with versioned puts, as in the labs of Spring 2026.
//!
//! A key's version counts its writes, so a missing key has version 0. A put takes effect only if it
//! carries the key's current version.
use std::fmt;
use std::sync::Arc;

use super::model::Model;

/// Get and versioned Put on one key. Histories are partitioned by key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VersionedModel;

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// Reads a key's value and version.
    Get {
        /// The key to read.
        key: String,
    },
    /// Writes a key if it has the given version.
    Put {
        /// The key to write.
        key: String,
        /// The new value.
        value: String,
        /// The version that the client expects the key to have.
        version: u64,
    },
}

/// The answer to a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// A Get has read this value and version.
    Found(String, u64),
    /// A Put has taken effect.
    Written,
    /// The key does not exist (`ErrNoKey`).
    NoKey,
    /// A Put was refused because the key has another version (`ErrVersion`).
    WrongVersion,
    /// A Put may have taken effect (`ErrMaybe`).
    ///
    /// A client reports this after a retry was refused. The Put has therefore taken effect during
    /// the call, unless the key had another version at some point during the call. It cannot take
    /// effect after the call has returned.
    Maybe,
}

/// The value and version of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    value: Arc<str>,
    version: u64,
}

impl Model for VersionedModel {
    type State = State;
    type Input = Input;
    type Output = Output;

    fn init(&self) -> State {
        State::default()
    }

    fn step(&self, state: &State, input: &Input, output: &Output) -> Option<State> {
        let exists = state.version > 0;
        let is_legal = match (input, output) {
            (Input::Get { .. }, Output::Found(value, version)) => {
                exists && *version == state.version && **value == *state.value
            }
            (Input::Get { .. }, Output::NoKey) => !exists,
            (Input::Put { value, version, .. }, _) if *version == state.version => {
                return matches!(output, Output::Written | Output::Maybe)
                    .then(|| State { value: value.as_str().into(), version: version + 1 });
            }
            (Input::Put { .. }, Output::NoKey) => !exists,
            (Input::Put { .. }, Output::WrongVersion) => exists,
            (Input::Put { .. }, Output::Maybe) => true,
            _ => false,
        };
        is_legal.then(|| state.clone())
    }

    fn partition<'a>(&self, input: &'a Input) -> Option<&'a str> {
        let (Input::Get { key } | Input::Put { key, .. }) = input;
        Some(key)
    }

    /// A refused Put changes nothing, so the search treats it like a read. This keeps the search
    /// short when many clients race for one key.
    fn only_reads(&self, _: &Input, output: &Output) -> bool {
        !matches!(output, Output::Written | Output::Maybe)
    }

    /// Versions only grow, so an uncertain Put for an old version can no longer take effect.
    /// Without this, the search would try every subset of the Puts that have lost a race.
    fn is_obsolete(&self, state: &State, input: &Input, output: &Output) -> bool {
        matches!((input, output), (Input::Put { version, .. }, Output::Maybe) if *version < state.version)
    }

    fn heap_size(&self, state: &State) -> usize {
        state.value.len()
    }

    fn describe_operation(&self, input: &Input, output: &Output) -> String {
        format!("{input} -> {output}")
    }

    fn describe_state(&self, state: &State) -> String {
        format!("'{}', version {}", state.value, state.version)
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Input::Get { key } => write!(f, "get('{key}')"),
            Input::Put { key, value, version } => write!(f, "put('{key}', '{value}', '{version}')"),
        }
    }
}

impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Output::Found(value, version) => write!(f, "('{value}', '{version}', 'OK')"),
            Output::Written => f.write_str("('OK')"),
            Output::NoKey => f.write_str("('ErrNoKey')"),
            Output::WrongVersion => f.write_str("('ErrVersion')"),
            Output::Maybe => f.write_str("('ErrMaybe')"),
        }
    }
}
