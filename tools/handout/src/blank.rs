//! Blank handouts, which contain a lab's interface, an empty implementation, and the code that the
//! course provides. They reveal nothing of the reference's design.

use std::{fs, path::Path};

use super::{
    Refusal, configured,
    scope::{Lab, Scope},
    workspace::{self, Files},
};
use crate::inside;

/// The empty implementations, with one folder per lab. A handout has them at its root.
pub(super) const PAGES: &str = "tools/handout/blank-solutions";

/// A test for `cargo test` whose name tells the student how to run the lab's real tests.
const SIGNPOST: &str = "tests.rs";

/// The lab's page.
const LAB_PAGE: &str = "README.md";

/// Returns the reference's files and folders that are provided whatever the student's design.
fn given(lab: Lab) -> &'static [&'static str] {
    match lab {
        Lab::One => &["examples/corpus.rs", "given"],
        Lab::Two => &["given"],
        Lab::FourB => &["src/place.rs"],
        _ => &[],
    }
}

/// Replaces the lab's solution with the empty implementation, and removes the tests that depend on
/// the reference's internals.
pub(super) fn replace(files: &mut Files, workspace: &Path, scope: &Scope) -> Result<(), Refusal> {
    let lab = scope.lab();
    put(files, lab, &workspace.join(PAGES).join(lab.folder()), given(lab))?;
    let (part, signpost) = (scope.parts()[0], workspace.join(PAGES).join(SIGNPOST));
    let signpost = fs::read_to_string(&signpost).map_err(|error| Refusal::Io(signpost, error))?;
    let signpost =
        signpost.replace("make_test_PART", &format!("make_test_{}", part.to_lowercase()));
    files.insert(
        Path::new(lab.folder()).join("tests/lab.rs"),
        signpost.replace("PART", part).into(),
    );
    // Lab 4B's white-box tests stay, because they depend on the controller, which is still ours.
    if lab == Lab::FourB {
        Ok(())
    } else {
        leave_out_inside(files, Path::new(lab.course().suite_folder))
    }
}

/// Replaces a lab's solution with the contents of `from`. The lab's page and `given` files are
/// kept.
pub(super) fn put(files: &mut Files, lab: Lab, from: &Path, given: &[&str]) -> Result<(), Refusal> {
    let folder = Path::new(lab.folder());
    let stays = |path: &Path| {
        path.strip_prefix(folder).map_or(true, |inside| {
            inside == Path::new(LAB_PAGE) || given.iter().any(|given| inside.starts_with(given))
        })
    };
    files.retain(|path, _| stays(path));
    for path in workspace::all_in(from).map_err(|error| Refusal::Io(from.into(), error))? {
        let bytes =
            fs::read(from.join(&path)).map_err(|error| Refusal::Io(from.join(&path), error))?;
        files.insert(folder.join(path), bytes);
    }
    Ok(())
}

pub(super) fn leave_out_inside(files: &mut Files, suite: &Path) -> Result<(), Refusal> {
    if let Some(manifest) = files.get_mut(&suite.join("Cargo.toml")) {
        *manifest = inside::left_out(&String::from_utf8_lossy(manifest)).into();
    }
    configured::leave_out(files, suite, &inside::FEATURES)
}
