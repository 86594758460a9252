//! Translates lines into operations of the models.

use std::collections::HashMap;

use anyhow::{Result, anyhow, bail};
use linearizability::{
    Model, Operation, PENDING,
    kv::{Input, KvModel, Op},
    part::Part,
    register::{RegisterInput, RegisterModel, RegisterOutput},
};

use super::{
    json::Json,
    lines::{HistoryLine, Outcome},
};

/// Translates lines for one kind of store.
pub(crate) trait Translator {
    type Model: Model;

    /// Whether `--initial` sets the value that each key starts with.
    const HAS_INITIAL_VALUE: bool = false;

    /// Returns the model against which the history is checked.
    fn model(&self) -> Self::Model;

    /// Converts a line to an operation. Returns `None` if the line cannot affect the verdict, such
    /// as a read without an answer.
    fn operation(&mut self, line: &HistoryLine) -> TranslationResult<Self::Model>;

    /// Returns whether the operation in a valid line succeeded, failed, or has an unknown outcome.
    fn outcome(line: &HistoryLine) -> Outcome {
        line.outcome
    }

    /// Describes what the verdict assumes because the translated lines do not establish it.
    fn assumption(&self) -> Option<String> {
        None
    }

    /// Describes an operation in the terms of the user's history, which may not be the model's.
    fn describe_operation(
        model: &Self::Model,
        input: &ModelInput<Self>,
        output: &ModelOutput<Self>,
    ) -> String {
        model.describe_operation(input, output)
    }

    /// Describes a state in the same terms.
    fn describe_state(model: &Self::Model, state: &<Self::Model as Model>::State) -> String {
        model.describe_state(state)
    }

    /// Returns advice for a non-linearizable answer that may be due to a mistake in the file.
    fn hint(_answer: &ModelOutput<Self>) -> Option<&'static str> {
        None
    }
}

/// The hint for a refused compare-and-set.
const REFUSED_CAS_HINT: &str = "`\"ok\":false` on a cas states that the register held another value; for a cas that \
    failed for any other reason, write `\"type\":\"fail\"`";

/// An operation of a model, `None` for a line to skip, or an error message.
pub(crate) type TranslationResult<M> =
    Result<Option<Operation<<M as Model>::Input, <M as Model>::Output>>>;

/// The input type of the model that the translator `W` uses.
pub(crate) type ModelInput<W> = <<W as Translator>::Model as Model>::Input;
/// The output type of the model that the translator `W` uses.
pub(crate) type ModelOutput<W> = <<W as Translator>::Model as Model>::Output;

/// Builds an operation from the client and times of a line, with this input and output.
pub(crate) fn operation<I, O>(line: &HistoryLine, input: I, output: O) -> Operation<I, O> {
    Operation {
        client: line.client,
        input,
        output,
        call: line.call,
        ret: line.ret.unwrap_or(PENDING),
    }
}

pub(crate) fn unsupported_operation_error(line: &HistoryLine, known: &str) -> anyhow::Error {
    anyhow!("this model does not support the operation `{}`; it supports {known}", line.op)
}

impl HistoryLine {
    /// Returns the canonical name of the request, because some requests have two names.
    pub(crate) fn canonical_op_name(&self) -> &str {
        match self.op.trim_start_matches(':') {
            "get" => "read",
            "put" => "write",
            other => other,
        }
    }

    /// Returns whether the line cannot affect the verdict. That is the case for a failed operation,
    /// which changes nothing, and for a read without an answer.
    pub(crate) fn is_irrelevant(&self) -> Result<bool> {
        let is_read = self.canonical_op_name() == "read";
        let has_seen = !matches!(&self.value, None | Some(Json::Null))
            && self.value != Some(Json::Text(String::new()));
        match self.outcome {
            Outcome::NotDone { .. } if is_read && has_seen => Err(anyhow!(
                "a failed read cannot have a `value`; if the read succeeded, set `ok` to true"
            )),
            Outcome::NotDone { .. } => Ok(true),
            Outcome::Unknown => Ok(is_read),
            Outcome::Done => Ok(false),
        }
    }

    /// Returns the line's `value`, which is required for operations that write.
    pub(crate) fn written_value(&self) -> Result<&Json> {
        self.value.as_ref().ok_or_else(|| anyhow!("missing field `value`"))
    }

    /// Returns the value that a read saw, which is `null` if nothing had been written.
    pub(crate) fn returned_value(&self) -> &Json {
        self.value.as_ref().unwrap_or(&Json::Null)
    }
}

/// Translates lines for a key/value store with string values.
pub(crate) struct KvTranslator;

impl Translator for KvTranslator {
    type Model = KvModel;

    fn model(&self) -> KvModel {
        KvModel
    }

    fn operation(&mut self, line: &HistoryLine) -> TranslationResult<KvModel> {
        let op = match line.canonical_op_name() {
            "read" => Op::Get,
            "write" => Op::Put,
            "append" => Op::Append,
            _ => return Err(unsupported_operation_error(line, "get, put, append")),
        };
        if line.is_irrelevant()? {
            return Ok(None);
        }
        let text = match if op == Op::Get { line.returned_value() } else { line.written_value()? } {
            Json::Text(text) => text.clone(),
            Json::Null if op == Op::Get => String::new(),
            other => bail!("`value` must be a string, not {other}"),
        };
        Ok(Some(kv_operation(line, op, text)))
    }
}

/// Builds a key/value operation. `text` is the result of a get, or the argument of a put or append.
fn kv_operation(line: &HistoryLine, op: Op, text: String) -> Operation<Input, String> {
    let (value, output) = if op == Op::Get { (String::new(), text) } else { (text, String::new()) };
    operation(line, Input { op, key: line.key.clone(), value }, output)
}

/// Keys with one JSON value each, checked as a key/value service without appends. A string keeps
/// its quotes, so that the empty string differs from `null`, which means that nothing has been
/// written.
pub(crate) struct RegisterTranslator;

impl Translator for RegisterTranslator {
    type Model = KvModel;

    const HAS_INITIAL_VALUE: bool = true;

    fn model(&self) -> KvModel {
        KvModel
    }

    fn operation(&mut self, line: &HistoryLine) -> TranslationResult<KvModel> {
        let op = match line.canonical_op_name() {
            "read" => Op::Get,
            "write" => Op::Put,
            _ => return Err(unsupported_operation_error(line, "read, write")),
        };
        if line.is_irrelevant()? {
            return Ok(None);
        }
        let text = match if op == Op::Get { line.returned_value() } else { line.written_value()? } {
            Json::Null => String::new(),
            value => value.to_string(),
        };
        Ok(Some(kv_operation(line, op, text)))
    }

    fn describe_operation(
        _: &KvModel,
        Input { op, key, value }: &Input,
        output: &String,
    ) -> String {
        match op {
            Op::Get => format!("{} -> {}", register_call("read", key, &[]), or_null(output)),
            _ => register_call("write", key, &[or_null(value)]),
        }
    }

    fn describe_state(_: &KvModel, state: &<KvModel as Model>::State) -> String {
        or_null(&state.to_string()).to_owned()
    }
}

/// Formats a call on a register, such as `write('x', 5)`. A history's only register has no key.
fn register_call(name: &str, key: &str, values: &[&str]) -> String {
    let quoted = format!("'{key}'");
    let key: &[&str] = if key.is_empty() { &[] } else { &[&quoted] };
    format!("{name}({})", [key, values].concat().join(", "))
}

/// Returns the JSON text of a register's value.
fn or_null(value: &str) -> &str {
    if value.is_empty() { "null" } else { value }
}

/// Translates lines for registers with compare-and-set. Values, including `null`, are numbered in
/// order of appearance.
pub(crate) struct CasTranslator {
    numbers: HashMap<String, i64>,
}

/// The number of the value that every register starts with.
const INITIAL_VALUE_NUMBER: i64 = 0;

impl CasTranslator {
    /// Creates registers that start with `initial`, or with `null`.
    pub(crate) fn new(initial: Option<&Json>) -> Self {
        Self {
            numbers: HashMap::from([(
                initial.unwrap_or(&Json::Null).to_string(),
                INITIAL_VALUE_NUMBER,
            )]),
        }
    }

    /// Returns the number that represents `value`. A new value gets the next free number.
    fn intern_value(&mut self, value: &Json) -> i64 {
        let next = self.numbers.len() as i64;
        *self.numbers.entry(value.to_string()).or_insert(next)
    }

    /// Returns the request and the answer of a compare-and-set.
    fn translate_compare_and_set(
        &mut self,
        line: &HistoryLine,
    ) -> Result<(RegisterInput, RegisterOutput)> {
        let Some([old, new]) = line.written_value()?.as_pair() else {
            bail!("the `value` of a cas must be [old, new], not {}", line.written_value()?);
        };
        let output = match line.outcome {
            Outcome::Unknown => RegisterOutput::Unknown,
            Outcome::Done => RegisterOutput::Done(true),
            Outcome::NotDone { .. } => RegisterOutput::Done(false),
        };
        Ok((RegisterInput::CompareAndSet(self.intern_value(old), self.intern_value(new)), output))
    }
}

impl Translator for CasTranslator {
    type Model = CasModel;

    const HAS_INITIAL_VALUE: bool = true;

    fn model(&self) -> CasModel {
        let mut texts: Vec<_> =
            self.numbers.iter().map(|(text, &number)| (number, text.clone())).collect();
        texts.sort_unstable();
        CasModel { texts: texts.into_iter().map(|(_, text)| text).collect() }
    }

    fn operation(&mut self, line: &HistoryLine) -> TranslationResult<CasModel> {
        let is_refused = line.outcome == Outcome::NotDone { by_ok_field: true };
        let (what, output) = match line.canonical_op_name() {
            "cas" if is_refused => self.translate_compare_and_set(line)?,
            "read" | "write" | "cas" if line.is_irrelevant()? => return Ok(None),
            "read" => (
                RegisterInput::Read,
                RegisterOutput::Value(Some(self.intern_value(line.returned_value()))),
            ),
            "write" => (
                RegisterInput::Write(self.intern_value(line.written_value()?)),
                RegisterOutput::Done(true),
            ),
            "cas" => self.translate_compare_and_set(line)?,
            _ => return Err(unsupported_operation_error(line, "read, write, cas")),
        };
        Ok(Some(operation(line, CasInput { key: line.key.clone(), what }, output)))
    }

    fn hint(answer: &RegisterOutput) -> Option<&'static str> {
        (*answer == RegisterOutput::Done(false)).then_some(REFUSED_CAS_HINT)
    }
}

/// Registers with compare-and-set, one per key.
pub(crate) struct CasModel {
    /// The JSON text of each value, indexed by the number that represents the value.
    texts: Vec<String>,
}

/// A request to one of the registers.
#[derive(Clone, Debug)]
pub(crate) struct CasInput {
    key: String,
    what: RegisterInput,
}

impl CasModel {
    /// Returns the JSON text of the value that this number represents.
    fn json_text_of_value(&self, value: Option<i64>) -> &str {
        value.map_or("null", |number| &self.texts[number as usize])
    }
}

impl Model for CasModel {
    type State = Option<i64>;
    type Input = CasInput;
    type Output = RegisterOutput;

    fn init(&self) -> Option<i64> {
        Some(INITIAL_VALUE_NUMBER)
    }

    fn step(
        &self,
        state: &Option<i64>,
        input: &CasInput,
        output: &RegisterOutput,
    ) -> Option<Option<i64>> {
        RegisterModel.step(state, &input.what, output)
    }

    fn partition<'a>(&self, input: &'a CasInput) -> Option<&'a str> {
        Some(&input.key)
    }

    /// Returns whether this operation with this answer never changes the register.
    fn only_reads(&self, input: &CasInput, output: &RegisterOutput) -> bool {
        RegisterModel.only_reads(&input.what, output)
    }

    /// Returns whether this operation is legal in every state and always leads to the same state,
    /// as an overwrite does.
    fn forgets(&self, input: &CasInput, output: &RegisterOutput) -> bool {
        RegisterModel.forgets(&input.what, output)
    }

    /// Groups interchangeable operations. The key is ignored, because all operations in `part` have
    /// the same key.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        // A write's answer carries no information.
        Some(part.classes(|input, output| {
            (input.what, (!self.forgets(input, output)).then_some(*output))
        }))
    }

    fn describe_operation(&self, input: &CasInput, output: &RegisterOutput) -> String {
        let answer = match output {
            RegisterOutput::Value(value) => self.json_text_of_value(*value),
            RegisterOutput::Done(true) => "done",
            RegisterOutput::Done(false) => "refused",
            RegisterOutput::Unknown => "unknown",
        };
        let (key, text) = (&input.key, |value| self.json_text_of_value(Some(value)));
        match input.what {
            RegisterInput::Read => format!("{} -> {answer}", register_call("read", key, &[])),
            RegisterInput::Write(value) => register_call("write", key, &[text(value)]),
            RegisterInput::CompareAndSet(old, new) => {
                format!("{} -> {answer}", register_call("cas", key, &[text(old), text(new)]))
            }
        }
    }

    fn describe_state(&self, state: &Option<i64>) -> String {
        self.json_text_of_value(*state).to_owned()
    }
}
