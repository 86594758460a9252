//! Formats a message as one line of a transcript.

use std::collections::BTreeMap;

use labgob::fields::{Contents, Reader, Value};

/// For each random ID, the client that first sent it.
pub(crate) type IdOwners = BTreeMap<String, String>;

/// Formats a message with the names of its variants and fields. A random ID is replaced by the name
/// of its owner, so that every run gives the same text.
pub(crate) fn describe(message: &dyn Contents, sender: &str, owners: &mut IdOwners) -> String {
    let mut formatter = Formatter { sender, owners, text: String::new(), closing: Vec::new() };
    message.read(&mut formatter);
    formatter.text
}

struct Formatter<'a> {
    sender: &'a str,
    owners: &'a mut IdOwners,
    text: String,
    /// The closing bracket of each list or struct that has begun.
    closing: Vec<&'static str>,
}

impl Formatter<'_> {
    fn push(&mut self, part: &str) {
        if !self.text.is_empty() && !self.text.ends_with(['(', '[']) {
            self.text.push(' ');
        }
        self.text += part;
    }

    fn describe_id(&mut self, id: String) -> String {
        format!("<ID of {}>", self.owners.entry(id).or_insert_with(|| self.sender.into()))
    }
}

impl Reader for Formatter<'_> {
    fn value(&mut self, name: &'static str, value: Value<'_>) {
        let value = match value {
            // In the labs of 2026, a server that is not the leader replies with `None`.
            Value::Nothing => return self.push(if name.is_empty() { "None" } else { name }),
            Value::Number(id) if name == "client" => self.describe_id(id.to_string()),
            Value::Number(number) => number.to_string(),
            Value::Text(id) if is_lock_id(id) => self.describe_id(id.into()),
            // The scripts' keys and values are in lower case, so this is the name of a variant.
            Value::Text(variant) if variant.starts_with(char::is_uppercase) => variant.into(),
            Value::Text(text) => describe_record(text).unwrap_or_else(|| format!("{text:?}")),
            Value::Bytes(_) => "<encoded data>".into(),
            other => format!("{other:?}"),
        };
        self.push(&match name {
            "" => value,
            variant if variant.starts_with(char::is_uppercase) => format!("{variant}({value})"),
            field => format!("{field}={value}"),
        });
    }

    fn begin(&mut self, name: &'static str, is_list: bool) {
        let (opening, closing) = match (name, is_list) {
            (_, true) => ("[", "]"),
            ("" | "request" | "id" | "store", false) => ("", ""),
            (_, false) => ("(", ")"),
        };
        if !opening.is_empty() {
            self.push(&format!("{name}{opening}"));
        }
        self.closing.push(closing);
    }

    fn end(&mut self) {
        self.text.extend(self.closing.pop());
    }
}

fn is_lock_id(text: &str) -> bool {
    text.len() == 16 && u64::from_str_radix(text, 16).is_ok()
}

/// Abbreviates the JSON record in which the controllers of `shardkv1` store their configurations.
fn describe_record(text: &str) -> Option<String> {
    let record: serde_json::Value = serde_json::from_str(text).ok()?;
    let describe = |name: &str| {
        let owner = record[name]["Shards"].get(crate::shardkv1::moving_shard())?;
        Some(format!("{name} #{}: group {owner}", record[name]["Num"]))
    };
    let next = describe("next").map(|next| format!(", {next}")).unwrap_or_default();
    Some(format!("<{}{next}>", describe("current")?))
}
