//! The section `[crates]` of a policy, which allows third-party crates in addition to the labs' own.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Deserialize;
use toml::Spanned;
use toml_edit::{Array, DocumentMut, InlineTable, Item, Value, value};

use super::PolicySource;

/// The crates that every lab has. The tests and the provided code need exactly their versions.
pub(crate) const CRATES_OF_EVERY_LAB: [&str; 5] = ["futures", "rand", "serde", "tarpc", "tokio"];

/// One entry of the section.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
#[serde(expecting = "expected a version in quotes, or a table with `version` and `features`")]
pub(super) enum CrateEntry {
    Version(String),
    Table {
        version: String,
        #[serde(default)]
        features: Vec<String>,
    },
}

/// The crates that a policy allows, each with its entry for a manifest.
#[derive(Clone, Debug, Default)]
pub(crate) struct AllowedCrates(BTreeMap<String, InlineTable>);

impl AllowedCrates {
    pub(super) fn new(
        source: &PolicySource,
        entries: &BTreeMap<Spanned<String>, CrateEntry>,
    ) -> Result<Self> {
        let mut crates = BTreeMap::new();
        for (name, entry) in entries {
            if CRATES_OF_EVERY_LAB.contains(&name.get_ref().as_str()) {
                let message = format!("every lab already has {name}, and its version is fixed");
                return Err(source.error_at(name.span().start, &message));
            }
            let (version, features) = match entry {
                CrateEntry::Version(version) => (version, Array::new()),
                CrateEntry::Table { version, features } => (version, Array::from_iter(features)),
            };
            let entry = [("version", Value::from(version)), ("features", features.into())];
            crates.insert(name.to_string(), InlineTable::from_iter(entry));
        }
        Ok(Self(crates))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a line of TOML for each crate, as in a policy or a manifest.
    pub(super) fn to_toml(&self) -> String {
        self.0.iter().map(|(name, entry)| format!("{name} = {entry}\n")).collect()
    }

    /// Adds the crates to a lab's manifest.
    pub(crate) fn add_to(&self, manifest: &mut DocumentMut) {
        for (name, entry) in &self.0 {
            manifest["dependencies"][name] = value(entry.clone());
            // The crate may have been optional, and a feature can turn on only an optional crate.
            let features = manifest.as_table_mut().get_mut("features").and_then(Item::as_table_mut);
            let lists = features.into_iter().flat_map(|features| features.iter_mut());
            for list in lists.filter_map(|(_, list)| list.as_array_mut()) {
                list.retain(|item| item.as_str() != Some(&format!("dep:{name}")));
            }
        }
    }
}
