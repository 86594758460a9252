//! Models that only tests need.
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::Model;
use crate::kv::{Input, KvModel, Op};
use crate::part::Part;
use crate::value::Value;

/// The key/value service with all keys in one state. Partitioned checks must agree with it.
pub(super) struct UnpartitionedKvModel;

impl Model for UnpartitionedKvModel {
    type State = BTreeMap<String, String>;
    type Input = Input;
    type Output = String;

    fn init(&self) -> Self::State {
        BTreeMap::new()
    }

    fn step(&self, state: &Self::State, input: &Input, output: &String) -> Option<Self::State> {
        let mut next = state.clone();
        let value = next.entry(input.key.clone()).or_default();
        match input.op {
            Op::Get => return (value == output).then_some(next),
            Op::Put => value.clone_from(&input.value),
            Op::Append => value.push_str(&input.value),
        }
        Some(next)
    }

    fn describe_operation(&self, input: &Input, output: &String) -> String {
        KvModel.describe_operation(input, output)
    }

    fn describe_state(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

/// A non-deterministic model of a store that may keep any subset of the values that it is given.
/// Its state is the set of all contents that are still possible (the power-set construction).
pub(super) struct NondeterministicModel;

/// A request to the non-deterministic store.
#[derive(Clone, Copy, Debug)]
pub(super) enum NondeterministicInput {
    /// Stores some subset of the values.
    PutAny,
    /// Reads some of the contents.
    GetAny,
    /// Reads all of the contents.
    GetAll,
}

impl Model for NondeterministicModel {
    type State = BTreeSet<Vec<i64>>;
    type Input = NondeterministicInput;
    type Output = Vec<i64>;

    fn init(&self) -> Self::State {
        BTreeSet::from([vec![]])
    }

    fn step(
        &self,
        state: &Self::State,
        input: &NondeterministicInput,
        values: &Vec<i64>,
    ) -> Option<Self::State> {
        let next: BTreeSet<Vec<i64>> = match input {
            NondeterministicInput::PutAny => {
                (0..1_u32 << values.len()).map(|choice| subset(values, choice)).collect()
            }
            NondeterministicInput::GetAny => {
                let possible =
                    |content: &&Vec<i64>| values.iter().all(|value| content.contains(value));
                state.iter().filter(possible).cloned().collect()
            }
            NondeterministicInput::GetAll => {
                state.iter().filter(|content| *content == values).cloned().collect()
            }
        };
        (!next.is_empty()).then_some(next)
    }

    fn describe_operation(&self, input: &NondeterministicInput, values: &Vec<i64>) -> String {
        format!("{input:?} {values:?}")
    }

    fn describe_state(&self, state: &Self::State) -> String {
        format!("{state:?}")
    }
}

/// Returns the values whose bits are set in the bit mask `choice`.
fn subset(values: &[i64], choice: u32) -> Vec<i64> {
    values
        .iter()
        .enumerate()
        .filter(|(at, _)| choice >> at & 1 == 1)
        .map(|(_, &value)| value)
        .collect()
}

/// A model whose steps are slow and whose search takes very long, because every operation of part
/// "slow" leads to a new state. All operations of part "bad" are illegal.
pub(super) struct SlowModel;

impl Model for SlowModel {
    type State = Vec<u64>;
    type Input = (&'static str, u64);
    type Output = ();

    fn init(&self) -> Vec<u64> {
        Vec::new()
    }

    fn step(&self, state: &Vec<u64>, &(part, number): &Self::Input, &(): &()) -> Option<Vec<u64>> {
        std::thread::sleep(Duration::from_micros(50));
        let possible = part == "slow" && number != u64::MAX;
        possible.then(|| [state.as_slice(), &[number]].concat())
    }

    fn partition<'a>(&self, &(part, _): &'a Self::Input) -> Option<&'a str> {
        Some(part)
    }

    fn describe_operation(&self, input: &Self::Input, &(): &()) -> String {
        format!("{input:?}")
    }

    fn describe_state(&self, state: &Vec<u64>) -> String {
        format!("{state:?}")
    }
}

/// The key/value model without inference: every part is searched.
pub(super) struct KvModelWithoutInference;

impl Model for KvModelWithoutInference {
    type State = Value;
    type Input = Input;
    type Output = String;

    fn init(&self) -> Value {
        KvModel.init()
    }

    fn step(&self, state: &Value, input: &Input, output: &String) -> Option<Value> {
        KvModel.step(state, input, output)
    }

    fn partition<'a>(&self, input: &'a Input) -> Option<&'a str> {
        KvModel.partition(input)
    }

    fn only_reads(&self, input: &Input, output: &String) -> bool {
        KvModel.only_reads(input, output)
    }

    /// Returns whether the operation overwrites the value.
    fn forgets(&self, input: &Input, output: &String) -> bool {
        KvModel.forgets(input, output)
    }

    fn can_become(&self, state: &Value, input: &Input, read: &String) -> bool {
        KvModel.can_become(state, input, read)
    }

    /// Assigns a class number to each operation, so that interchangeable operations share a class.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        Some(part.classes(|input, output| {
            (input.op, &input.value, (input.op == Op::Get).then_some(output))
        }))
    }

    fn describe_operation(&self, input: &Input, output: &String) -> String {
        KvModel.describe_operation(input, output)
    }

    fn describe_state(&self, state: &Value) -> String {
        KvModel.describe_state(state)
    }
}
