//! The sequential model of the labs' key/value service. Each key is checked separately.
use super::inference::Inferred;
use super::model::Model;
use super::part::Part;
use super::spelling::infer_order_from_reads;
use super::value::Value;

/// Get, Put and Append on one key; a missing key is an empty value. Histories are partitioned by
/// key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KvModel;

/// What to do with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Read the key's value.
    Get,
    /// Replace its value.
    Put,
    /// Add to the end of its value.
    Append,
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// The operation.
    pub op: Op,
    /// The key.
    pub key: String,
    /// The value to put or append; unused for Get.
    pub value: String,
}

/// The value that a Get read. It is ignored for Put and Append.
pub type Output = String;

impl Model for KvModel {
    type State = Value;
    type Input = Input;
    type Output = Output;

    fn init(&self) -> Value {
        Value::default()
    }

    fn step(&self, state: &Value, input: &Input, output: &Output) -> Option<Value> {
        match input.op {
            Op::Get => state.is(output).then(|| state.clone()),
            Op::Put => Some(Value::from(input.value.as_str())),
            Op::Append => Some(state.append(&input.value)),
        }
    }

    fn partition<'a>(&self, input: &'a Input) -> Option<&'a str> {
        Some(&input.key)
    }

    fn only_reads(&self, input: &Input, _: &Output) -> bool {
        input.op == Op::Get
    }

    /// Returns whether the operation overwrites the value, which only a Put does.
    fn forgets(&self, input: &Input, _: &Output) -> bool {
        input.op == Op::Put
    }

    /// Returns whether Appends alone could turn `state` into the value that this Get returned.
    fn can_become(&self, state: &Value, _: &Input, read: &Output) -> bool {
        state.begins(read)
    }

    /// Assigns a class number to each operation. Operations are interchangeable, and share a class,
    /// if they are of the same kind and read or write the same text.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        Some(part.classes(|input, output| match input.op {
            Op::Get => (input.op, output.as_str()),
            // The answer to a Put or an Append carries no information.
            Op::Put | Op::Append => (input.op, input.value.as_str()),
        }))
    }

    fn infer(&self, part: &Part<'_, Self>) -> Option<Inferred> {
        Some(infer_order_from_reads(part))
    }

    fn heap_size(&self, state: &Value) -> usize {
        state.own_size()
    }

    fn describe_operation(&self, input: &Input, output: &Output) -> String {
        match input.op {
            Op::Get => format!("get('{}') -> '{output}'", input.key),
            Op::Put => format!("put('{}', '{}')", input.key, input.value),
            Op::Append => format!("append('{}', '{}')", input.key, input.value),
        }
    }

    fn describe_state(&self, state: &Value) -> String {
        format!("'{state}'")
    }
}
