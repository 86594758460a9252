//! An event's fields, accessed by name.

use std::{
    hash::{DefaultHasher, Hash},
    sync::Arc,
};

use rustc_hash::FxHashSet;
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// A field's name and value. Events that have an equal field can share it.
type SharedField = Arc<(String, Value)>;

/// All fields of an event, sorted by name. There are only about a dozen and they are read
/// repeatedly, so a linear search is faster than a tree.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NamedValues(Box<[SharedField]>);

impl NamedValues {
    /// Returns the value of a field.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    fn iter(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.0.iter().map(|field| (&field.0, &field.1))
    }

    /// Returns all fields except those with these names.
    pub fn fields_except(&self, left_out: &[&str]) -> Vec<(&str, &Value)> {
        let all = self.iter().map(|(name, value)| (name.as_str(), value));
        all.filter(|(name, _)| !left_out.contains(name)).collect()
    }

    /// Hashes all fields except those in `left_out`, and those in `left_out_numbers` whose value is
    /// a number.
    pub fn hash(&self, left_out: &[&str], left_out_numbers: &[&str], hasher: &mut DefaultHasher) {
        let mut fields = self.fields_except(left_out);
        fields.retain(|(name, value)| !value.is_number() || !left_out_numbers.contains(name));
        fields.hash(hasher);
    }
}

impl From<Map<String, Value>> for NamedValues {
    fn from(fields: Map<String, Value>) -> Self {
        NamedValues(fields.into_iter().map(Arc::new).collect())
    }
}

impl<'de> Deserialize<'de> for NamedValues {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Map::deserialize(deserializer).map(Into::into)
    }
}

/// The distinct fields of a trace. Most fields, such as `"topic":"NET"`, occur in thousands of
/// events, so storing each of them once saves most of a trace's memory.
#[derive(Default)]
pub(crate) struct FieldPool(FxHashSet<SharedField>);

impl FieldPool {
    /// Converts the fields of one event, and shares those that an earlier event had too.
    pub(crate) fn intern(&mut self, fields: Map<String, Value>) -> NamedValues {
        NamedValues(fields.into_iter().map(|field| self.intern_field(field)).collect())
    }

    fn intern_field(&mut self, field: (String, Value)) -> SharedField {
        self.0.get(&field).cloned().unwrap_or_else(|| {
            let field = Arc::new(field);
            self.0.insert(field.clone());
            field
        })
    }
}

#[cfg(test)]
mod tests {
    use std::hash::Hasher;

    use serde_json::json;

    use super::*;

    /// Events hash equally if they differ only in omitted fields. The test has one field that is
    /// always omitted, and one that is omitted only as a number.
    #[test]
    fn a_field_can_be_ignored_always_or_only_if_it_is_a_number() {
        let hash = |fields: Value| {
            let mut hasher = DefaultHasher::new();
            let fields: NamedValues = serde_json::from_value(fields).expect("an object");
            fields.hash(&["t"], &["index"], &mut hasher);
            hasher.finish()
        };
        let first = hash(json!({"t": 1, "index": 1, "to": 1}));
        assert_eq!(first, hash(json!({"t": 2, "index": 2, "to": 1})));
        assert_ne!(first, hash(json!({"t": 1, "index": 1, "to": 2})));
        assert_ne!(hash(json!({"index": "a"})), hash(json!({"index": "b"})));
    }
}
