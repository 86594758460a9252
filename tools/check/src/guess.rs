//! Chooses a model from the operations of a history.

use super::{cli::ModelKind, json::Json, lines::HistoryLine};

/// The kinds of operations and values seen so far.
#[derive(Clone, Copy, Default)]
pub(crate) struct ModelGuess {
    transfer: bool,
    cas: bool,
    append: bool,
    write: bool,
    /// Whether an operation was called `get` or `put`, as opposed to `read` or `write`.
    kv_name: bool,
    /// Whether an operation had a value that is neither a string nor null.
    non_string: bool,
    /// Whether a read returned a map, as the reads of a bank do.
    map_read: bool,
}

impl ModelGuess {
    /// Takes one more operation into account.
    pub(crate) fn with_operation(mut self, line: &HistoryLine) -> Self {
        match line.canonical_op_name() {
            "transfer" => self.transfer = true,
            "cas" => self.cas = true,
            "append" => self.append = true,
            "write" => self.write = true,
            "read" => self.map_read |= matches!(line.value, Some(Json::Object(_))),
            _ => return self,
        }
        self.kv_name |= line.op == "get" || line.op == "put";
        self.non_string |= !matches!(line.value, None | Some(Json::Null | Json::Text(_)));
        self
    }

    /// Returns the model that fits best.
    pub(crate) fn model(self) -> ModelKind {
        if self.cas {
            ModelKind::Cas
        } else if self.append || (self.kv_name && !self.non_string) {
            ModelKind::Kv
        } else if self.transfer || (self.map_read && !self.write) {
            ModelKind::Bank
        } else {
            ModelKind::Register
        }
    }

    /// Returns whether `model` supports the operations, or is the model that fits them best.
    pub(crate) fn is_compatible_with(self, model: ModelKind) -> bool {
        model == self.model()
            || match model {
                ModelKind::Kv => !(self.transfer || self.cas || self.non_string),
                ModelKind::Register | ModelKind::Versioned => {
                    !(self.transfer || self.cas || self.append)
                }
                ModelKind::Cas => !(self.transfer || self.append),
                ModelKind::Bank => !(self.cas || self.append || self.write),
            }
    }
}
