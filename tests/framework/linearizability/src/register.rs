//! Small models: one register, and a set.
use std::collections::BTreeSet;

use super::model::Model;
use super::part::Part;

/// A model of one integer register with compare-and-set, as in the public etcd histories. The
/// register is initially empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RegisterModel;

/// A request to the register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterInput {
    /// Read it.
    Read,
    /// Replace its value.
    Write(i64),
    /// Replace the value with the second number if it equals the first.
    CompareAndSet(i64, i64),
}

/// The register's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOutput {
    /// The value that a read saw, or `None` if the register was empty.
    Value(Option<i64>),
    /// A write or a compare-and-set took effect (`true`), or a compare-and-set found another value
    /// (`false`).
    Done(bool),
    /// The outcome is unknown.
    Unknown,
}

impl Model for RegisterModel {
    type State = Option<i64>;
    type Input = RegisterInput;
    type Output = RegisterOutput;

    fn init(&self) -> Option<i64> {
        None
    }

    fn step(
        &self,
        state: &Option<i64>,
        input: &RegisterInput,
        output: &RegisterOutput,
    ) -> Option<Option<i64>> {
        let unknown = *output == RegisterOutput::Unknown;
        match *input {
            RegisterInput::Read => {
                (unknown || *output == RegisterOutput::Value(*state)).then_some(*state)
            }
            RegisterInput::Write(value) => Some(Some(value)),
            RegisterInput::CompareAndSet(from, to) => {
                let hit = *state == Some(from);
                let next = if hit { Some(to) } else { *state };
                (unknown || *output == RegisterOutput::Done(hit)).then_some(next)
            }
        }
    }

    fn only_reads(&self, input: &RegisterInput, output: &RegisterOutput) -> bool {
        // A refused compare-and-set changes nothing either.
        match input {
            RegisterInput::Read => true,
            RegisterInput::Write(_) => false,
            RegisterInput::CompareAndSet(..) => *output == RegisterOutput::Done(false),
        }
    }

    /// Returns whether the operation always overwrites the register, which only a write does.
    fn forgets(&self, input: &RegisterInput, _: &RegisterOutput) -> bool {
        matches!(input, RegisterInput::Write(_))
    }

    /// Assigns a class number to each operation. Operations are interchangeable, and share a class,
    /// if they have the same request and, except for writes, the same answer.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        Some(part.classes(|&input, &output| match input {
            // The answer to a write carries no information.
            RegisterInput::Write(_) => (input, RegisterOutput::Unknown),
            RegisterInput::Read | RegisterInput::CompareAndSet(..) => (input, output),
        }))
    }

    fn describe_operation(&self, input: &RegisterInput, output: &RegisterOutput) -> String {
        let input = match input {
            RegisterInput::Read => "read()".to_owned(),
            RegisterInput::Write(value) => return format!("write({value})"),
            RegisterInput::CompareAndSet(from, to) => format!("cas({from}, {to})"),
        };
        match output {
            RegisterOutput::Value(value) => format!("{input} -> {}", self.describe_state(value)),
            RegisterOutput::Done(done) => {
                format!("{input} -> {}", if *done { "done" } else { "failed" })
            }
            RegisterOutput::Unknown => format!("{input} -> unknown"),
        }
    }

    fn describe_state(&self, state: &Option<i64>) -> String {
        state.map_or_else(|| "empty".to_owned(), |value| value.to_string())
    }
}

/// A growing set of integers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SetModel;

/// A request to the set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetInput {
    /// Add a member.
    Add(i64),
    /// Read all members.
    Read,
}

impl Model for SetModel {
    type State = BTreeSet<i64>;
    type Input = SetInput;
    /// The members that a read returned, including duplicates. `None` for an add or an unknown
    /// outcome.
    type Output = Option<Vec<i64>>;

    fn init(&self) -> BTreeSet<i64> {
        BTreeSet::new()
    }

    fn step(
        &self,
        state: &BTreeSet<i64>,
        input: &SetInput,
        output: &Option<Vec<i64>>,
    ) -> Option<BTreeSet<i64>> {
        match (input, output) {
            (SetInput::Add(member), _) => Some(state.iter().copied().chain([*member]).collect()),
            (SetInput::Read, None) => Some(state.clone()),
            (SetInput::Read, Some(read)) => {
                // Compare as sets too, because a duplicate could make up for a missing member.
                let exact = read.len() == state.len()
                    && read.iter().copied().collect::<BTreeSet<_>>() == *state;
                exact.then(|| state.clone())
            }
        }
    }

    fn only_reads(&self, input: &SetInput, _: &Option<Vec<i64>>) -> bool {
        *input == SetInput::Read
    }

    fn describe_operation(&self, input: &SetInput, output: &Option<Vec<i64>>) -> String {
        match (input, output) {
            (SetInput::Add(member), _) => format!("add({member})"),
            (SetInput::Read, None) => "read() -> unknown".to_owned(),
            (SetInput::Read, Some(read)) => format!("read() -> {read:?}"),
        }
    }

    fn describe_state(&self, state: &BTreeSet<i64>) -> String {
        format!("{state:?}")
    }
}
