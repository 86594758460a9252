//! Records what the programs of a build were made from, so that their results can be saved.

use std::{
    io::{self, Write},
    path::Path,
};

use progress::BuildStart;

use crate::workspace::WorkspaceKind;

/// A build of a learner's workspace that has not ended yet.
#[derive(Debug)]
pub struct Recording(BuildStart);

impl Recording {
    /// Call this just before cargo starts. Returns `None` if the workspace saves no results.
    pub fn start(root: &Path) -> Option<Self> {
        if WorkspaceKind::of(root) == WorkspaceKind::Reference {
            return None;
        }
        BuildStart::now(root).ok().map(Self)
    }

    /// Call this when cargo has built the programs `names` in `folder`.
    pub fn finish(self, folder: &Path, names: &[&str]) {
        if let Some(file) = self.0.record(folder, names) {
            let file = file.display();
            let warning = "the results below may be those of the earlier code, and are not saved";
            writeln!(io::stderr(), "warning: {file} changed during the build; {warning}").ok();
        }
    }
}
