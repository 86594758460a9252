//! A lab from a blank page: its interface, an empty implementation, and what the course gives. Of the reference's design there is nothing.

use std::{fs, path::Path};

use super::{
    Refusal, configured,
    scope::{Lab, Scope},
    workspace::{self, Files},
};
use crate::inside;

/// Where empty implementations are, a folder for each lab. In a handout they are at its root.
pub(super) const PAGES: &str = "tests/teaching/handout/blank-solutions";

/// A test that `cargo test` runs: its name says how the lab's tests are run.
const SIGNPOST: &str = "tests.rs";

/// The lab's page.
const LAB_PAGE: &str = "README.md";

/// Files and folders of the reference that are given whatever is built on them.
fn given(lab: Lab) -> &'static [&'static str] {
    match lab {
        Lab::One => &["examples/corpus.rs", "given"],
        Lab::Two => &["given"],
        Lab::FourB => &["src/place.rs"],
        _ => &[],
    }
}

/// Puts the empty implementation into the place of the lab's, and leaves out the tests that know the reference.
pub(super) fn replace(files: &mut Files, workspace: &Path, scope: &Scope) -> Result<(), Refusal> {
    let lab = scope.lab();
    put(files, lab, &workspace.join(PAGES).join(lab.folder()), given(lab))?;
    let (part, signpost) = (scope.parts()[0], workspace.join(PAGES).join(SIGNPOST));
    let signpost = fs::read_to_string(&signpost).map_err(|error| Refusal::Io(signpost, error))?;
    let signpost = signpost.replace("make_test_PART", &format!("make_test_{}", part.to_lowercase()));
    files.insert(Path::new(lab.folder()).join("tests/lab.rs"), signpost.replace("PART", part).into());
    // Those of Lab 4B know the controller, which is the reference's here.
    if lab == Lab::FourB { Ok(()) } else { leave_out_inside(files, Path::new(lab.course().suite_folder)) }
}

/// Puts what is in `from` into the place of a lab's solution. The lab's page stays, and what is `given`.
pub(super) fn put(files: &mut Files, lab: Lab, from: &Path, given: &[&str]) -> Result<(), Refusal> {
    let folder = Path::new(lab.folder());
    let stays = |path: &Path| {
        path.strip_prefix(folder).map_or(true, |inside| {
            inside == Path::new(LAB_PAGE) || given.iter().any(|given| inside.starts_with(given))
        })
    };
    files.retain(|path, _| stays(path));
    for path in workspace::all_in(from).map_err(|error| Refusal::Io(from.into(), error))? {
        let bytes = fs::read(from.join(&path)).map_err(|error| Refusal::Io(from.join(&path), error))?;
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
