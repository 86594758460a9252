//! The course's grading rules: points, runs and late days.

use std::path::Path;

use crate::Files;

/// The policy file's path in a handout.
pub const POLICY_FILE: &str = "policy.toml";
/// The page that describes the policy.
pub(crate) const HAND_IN_PAGE: &str = "docs/src/hand-in.md";

/// The part of a policy that students may see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicGradingRules {
    /// The policy as TOML, for `lab grade`.
    pub policy: String,
    /// A description of the policy, as Markdown.
    pub description: String,
}

/// Adds the rules to a handout's files.
pub(crate) fn add(files: &mut Files, rules: &PublicGradingRules) {
    files.insert(POLICY_FILE.into(), rules.policy.clone().into_bytes());
    let Some(page) = files.get_mut(Path::new(HAND_IN_PAGE)) else { return };
    let text = String::from_utf8_lossy(page).into_owned();
    let Some((before, section)) = text.split_once("<!-- policy -->\n") else { return };
    let after = section.split_once("<!-- /policy -->\n").map_or("", |(_, after)| after);
    *page = [before, &rules.description, after].concat().into_bytes();
}
