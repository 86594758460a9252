//! Landlock, the kernel's unprivileged sandbox. It denies all files, connections and signals that
//! are not explicitly allowed.

use std::{io, path::PathBuf};

use landlock::{
    ABI, Access, AccessFs, AccessNet, LandlockStatus, Ruleset, RulesetAttr, RulesetCreatedAttr,
    RulesetStatus, Scope, path_beneath_rules,
};

/// The Landlock version that we use. An older kernel enforces the part that it supports.
const LANDLOCK_VERSION: ABI = ABI::V9;

/// Confines this process and its descendants. Returns the ABI in use, or 0 if there is none.
pub(super) fn restrict(read: &[PathBuf], write: &[PathBuf]) -> io::Result<u32> {
    let all = AccessFs::from_all(LANDLOCK_VERSION);
    let quiet = AccessFs::from_read(LANDLOCK_VERSION);
    let restricted = Ruleset::default()
        .handle_access(all)
        .and_then(|rules| rules.handle_access(AccessNet::from_all(LANDLOCK_VERSION)))
        .and_then(|rules| rules.scope(Scope::from_all(LANDLOCK_VERSION)))
        .and_then(Ruleset::create)
        // Paths that do not exist need no rule.
        .and_then(|rules| rules.add_rules(path_beneath_rules(read, quiet)))
        .and_then(|rules| rules.add_rules(path_beneath_rules(write, all)))
        .and_then(|rules| {
            rules.add_rules(path_beneath_rules(["/dev/null"], quiet | AccessFs::WriteFile))
        })
        .and_then(landlock::RulesetCreated::restrict_self);
    let status = restricted.map_err(io::Error::other)?;
    Ok(match status.landlock {
        LandlockStatus::Available { effective_abi, .. }
            if status.ruleset != RulesetStatus::NotEnforced =>
        {
            effective_abi as u32
        }
        _ => 0,
    })
}
