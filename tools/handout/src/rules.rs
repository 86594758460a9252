//! The course's grading rules: points, runs and late days.

use std::path::Path;

use super::{pages, workspace::Files};

/// Where a handout has the policy.
pub const POLICY: &str = "policy.toml";
/// The page that describes the policy.
const PAGE: &str = "docs/src/hand-in.md";

/// What students may know of a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    /// The policy as TOML, for `lab grade`.
    pub policy: String,
    /// A description of the policy, as Markdown.
    pub words: String,
}

/// Adds the rules to a handout's files.
pub(super) fn add(files: &mut Files, rules: &Rules) {
    files.insert(POLICY.into(), rules.policy.clone().into_bytes());
    let Some(page) = files.get_mut(Path::new(PAGE)) else { return };
    *page =
        pages::replaced(&String::from_utf8_lossy(page), "policy", Some(&rules.words)).into_bytes();
}
