//! What an event says, by name.

use std::hash::{DefaultHasher, Hash};

use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// All fields of an event, in the order of their names. There are a dozen, and readers ask for each again and again: to look through them takes
/// less time than any tree.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NamedValues(Vec<(String, Value)>);

impl NamedValues {
    /// The value of a field.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.iter().find(|(known, _)| *known == name).map(|(_, value)| value)
    }

    fn iter(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.0.iter().map(|(name, value)| (name, value))
    }

    /// All but those of these names.
    pub fn without(&self, left_out: &[&str]) -> Vec<(&str, &Value)> {
        let all = self.iter().map(|(name, value)| (name.as_str(), value));
        all.filter(|(name, _)| !left_out.contains(name)).collect()
    }

    /// Takes all fields into a hash but those of these names, and those of the others that are numbers.
    pub fn hash(&self, left_out: &[&str], left_out_numbers: &[&str], hasher: &mut DefaultHasher) {
        let mut fields = self.without(left_out);
        fields.retain(|(name, value)| !value.is_number() || !left_out_numbers.contains(name));
        fields.hash(hasher);
    }
}

impl From<Map<String, Value>> for NamedValues {
    fn from(fields: Map<String, Value>) -> Self {
        NamedValues(fields.into_iter().collect())
    }
}

impl<'de> Deserialize<'de> for NamedValues {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Map::deserialize(deserializer).map(Into::into)
    }
}

#[cfg(test)]
mod tests {
    use std::hash::Hasher;

    use serde_json::json;

    use super::*;

    /// Goal: events are alike if they differ in what is left out only. Method: a field that is left out, and one whose numbers are.
    #[test]
    fn only_numbers_of_a_field_can_be_left_out() {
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
