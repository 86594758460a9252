//! Stores on how many seeds `make next` has run the official tests of a step.

use std::{fmt, fs, io, path::Path};

use course::Step;

use crate::{CodeVersion, folder};

const FILE: &str = "seed-counts";

/// The numbers of seeds on which some official tests have passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeedCounts {
    /// The count of the test with the fewest seeds.
    pub fewest: u64,
    /// The count of the test with the most seeds.
    pub most: u64,
}

impl SeedCounts {
    /// Returns the range of `counts`. A step without simulated tests has one run of each test.
    pub fn of(counts: impl Iterator<Item = u64> + Clone) -> Self {
        Self { fewest: counts.clone().min().unwrap_or(1), most: counts.max().unwrap_or(1) }
    }

    /// Returns the saved counts of a step, if they are those of `code`.
    pub(crate) fn read(root: &Path, step: &Step, code: CodeVersion) -> Option<Self> {
        let text = fs::read_to_string(folder::of_step(root, step).join(FILE)).ok()?;
        let (fewest, most) = text.strip_prefix(&format!("{} ", code.0))?.split_once(' ')?;
        Some(Self { fewest: fewest.parse().ok()?, most: most.parse().ok()? })
    }

    /// Saves the counts that a step has reached with `code`.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(self, root: &Path, step: &Step, code: CodeVersion) -> io::Result<()> {
        let text = format!("{} {} {}", code.0, self.fewest, self.most);
        folder::write(&folder::of_step(root, step).join(FILE), &text)
    }
}

impl fmt::Display for SeedCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self { most: 1, .. } => write!(f, "one seed each"),
            Self { fewest, most } if fewest == most => write!(f, "{most} seeds each"),
            Self { fewest, most } => write!(f, "{fewest} to {most} seeds each"),
        }
    }
}
