//! What the course has decided: points, runs, late days.

use std::path::Path;

use super::{pages, workspace::Files};

/// Where a handout has the policy.
pub const POLICY: &str = "policy.toml";
/// The page that has it in words.
const PAGE: &str = "docs/src/hand-in.md";

/// What students may know of a policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    /// As `lab grade` reads it.
    pub policy: String,
    /// The same for people, as Markdown.
    pub words: String,
}

/// Gives them to a handout.
pub(super) fn add(files: &mut Files, rules: &Rules) {
    files.insert(POLICY.into(), rules.policy.clone().into_bytes());
    let Some(page) = files.get_mut(Path::new(PAGE)) else { return };
    *page = pages::replaced(&String::from_utf8_lossy(page), "policy", Some(&rules.words)).into_bytes();
}
