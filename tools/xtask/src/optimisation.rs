//! Chooses which labs cargo optimises, where the workspace's own profile is not the best choice.

use std::{env, path::Path};

use course::Lab;

use crate::workspace::WorkspaceKind;

/// The environment variable that overrides how much cargo optimises.
pub const OPT_LEVEL_VARIABLE: &str = "CARGO_PROFILE_DEV_OPT_LEVEL";

/// Returns cargo's options for the commands that follow each edit of `lab`. There are none unless
/// the learner writes `lab` in the workspace at `root`.
///
/// They leave `lab` unoptimised, because that would take longer than it saves in a few runs. Of the
/// learner's earlier labs, only Raft repays being compiled again with optimisation.
pub fn options_for_editing(root: &Path, lab: &Lab) -> Vec<String> {
    let own = WorkspaceKind::of(root).learners_labs();
    if !own.contains(&lab) {
        return Vec::new();
    }
    let services = lab.prerequisites().filter(|it| own.contains(it) && it.solution != "raft");
    [options(services, 0), options([lab], 0)].concat()
}

/// Returns cargo's options that give these labs an `opt-level`, unless the user has chosen one.
/// Cargo keeps the builds of all levels, so switching compiles only what has been edited since.
pub fn options<'a>(labs: impl IntoIterator<Item = &'a Lab>, level: u8) -> Vec<String> {
    if env::var_os(OPT_LEVEL_VARIABLE).is_some() {
        return Vec::new();
    }
    let crates = labs.into_iter().map(|lab| lab.solution).filter(|name| !name.is_empty());
    crates.map(|name| format!("--config=profile.dev.package.{name}.opt-level={level}")).collect()
}
