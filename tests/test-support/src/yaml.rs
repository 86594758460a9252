//! Parses YAML for the tests of workflow files.
//!
//! The parser enables features of crates that grading uses too. As a dev-dependency it would enable
//! them only for `cargo test`, and grading would be compiled twice.

use saphyr::LoadableYamlNode;
pub use saphyr::Yaml;

/// Parses a text that must be exactly one YAML document. `name` identifies it in a failure.
#[track_caller]
pub fn parse_yaml<'a>(name: &str, text: &'a str) -> Yaml<'a> {
    let mut documents = Yaml::load_from_str(text).unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(documents.len(), 1, "{name}");
    documents.remove(0)
}
