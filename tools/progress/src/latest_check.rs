//! Stores the check at which `make next` has stopped last.

use std::{fs, io, path::Path};

use crate::{CodeVersion, folder};

/// The check at which `make next` has stopped last.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatestCheck {
    /// The name of its test.
    pub name: String,
    /// The pattern of the test whose hint helps with it, or an empty string if there is none.
    pub hint: String,
    /// With how many versions of the code in a row it has failed.
    pub failures: u32,
    code: u64,
}

impl LatestCheck {
    /// Returns the saved check, or `None` if `make next` has not stopped at one.
    pub fn read(root: &Path) -> Option<Self> {
        let text = fs::read_to_string(folder::of_latest_check(root)).ok()?;
        let [name, hint, failures, code] = text.lines().collect::<Vec<_>>()[..] else {
            return None;
        };
        let (failures, code) = (failures.parse().ok()?, code.parse().ok()?);
        Some(Self { name: name.to_owned(), hint: hint.to_owned(), failures, code })
    }

    /// Saves that the check `name` has failed with `code`, and returns the number of its failures.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(root: &Path, name: &str, hint: &str, code: CodeVersion) -> io::Result<u32> {
        let last = Self::read(root).filter(|last| last.name == name);
        let failures = last.map_or(1, |it| it.failures.saturating_add((it.code != code.0).into()));
        let text = format!("{name}\n{hint}\n{failures}\n{}\n", code.0);
        folder::write(&folder::of_latest_check(root), &text).map(|()| failures)
    }

    /// Saves that no check has failed.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn clear(root: &Path) -> io::Result<()> {
        folder::write(&folder::of_latest_check(root), "")
    }
}
