//! `make reuse`: copies compiled crates from another copy of the workspace.

use std::path::Path;

use xtask::{cargo::Metadata, exit, freshness, reuse};

use crate::{
    build::refuse_replacements,
    process::{Failure, Result, print},
    request::MakeInvocation,
};

/// Implements `make reuse`, which shortens the first build.
pub(crate) fn run(request: &MakeInvocation) -> Result {
    let other = request.require("FROM", "make reuse FROM=folder")?;
    let invalid = || {
        Failure::usage_error(
            "FROM=folder must be another copy of this workspace, in which you have already run a test",
        )
    };
    let theirs = Metadata::query_other_workspace(Path::new(other)).map_err(|_| invalid())?;
    refuse_replacements(request)?;
    let ours = Metadata::query_in_folder(Path::new("."))
        .map_err(|error| Failure::new(exit::BUILD_FAILED, error))?;
    let (from, to) = (&theirs.build_dir, &ours.build_dir);
    if theirs.root == ours.root || !reuse::has_compiled_crates(from) {
        return Err(invalid());
    }
    if from.canonicalize().ok() == to.canonicalize().ok() {
        print("Nothing to copy: both workspaces already use the same build directory.");
        return Ok(());
    }
    reuse::copy_compiled_crates(&theirs, &[&ours.root], to).map_err(|error| {
        Failure::new(
            exit::HARNESS_FAULT,
            format!("cannot copy {} to {}: {error}", from.display(), to.display()),
        )
    })?;
    // Record the sources now, in case they are replaced before the first build.
    drop(freshness::reveal_or_warn(&ours));
    print("Copied the compiled crates that can be reused. The first test compiles the others.");
    Ok(())
}
