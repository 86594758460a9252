//! Compares a student's manifest with the one that grading builds with instead.

use std::{collections::BTreeMap, fmt};

/// The parts of a lab's manifest on which it depends whether the lab's code compiles.
#[derive(Debug, Default)]
pub struct BuildSettings {
    /// The edition of Rust, if it is known.
    pub edition: Option<String>,
    /// The lab's own features that are on by default.
    pub default_features: Vec<String>,
    /// The crates that are neither optional nor only for tests, by their names in the code.
    pub dependencies: BTreeMap<String, Dependency>,
}

/// A crate that a lab may use.
#[derive(Clone, Debug, Default)]
pub struct Dependency {
    /// The required version. It is `None` for a crate of the workspace, or if it is not known.
    pub version: Option<String>,
    /// The features that the manifest names.
    pub features: Vec<String>,
}

/// A setting of the student's that grading ignores. It is displayed as the rest of a sentence that
/// starts with the manifest's path.
#[derive(Debug)]
#[expect(missing_docs, reason = "`name` is the crate, and the other fields are its settings")]
pub enum Difference {
    AddedCrate { name: String },
    Version { name: String, own: String, graded: String },
    Feature { name: String, feature: String },
    DefaultFeature { feature: String },
    Edition { own: String, graded: String },
}

impl BuildSettings {
    /// Returns the settings that `graded` lacks or replaces.
    pub fn differences_from(&self, graded: &BuildSettings) -> Vec<Difference> {
        let mut found = Vec::new();
        for (name, own) in &self.dependencies {
            found.extend(own.difference_from(graded.dependencies.get(name), name.clone()));
        }
        let added = first_added(&self.default_features, &graded.default_features);
        found.extend(added.map(|feature| Difference::DefaultFeature { feature }));
        let editions = self.edition.clone().zip(graded.edition.clone());
        let changed = editions.filter(|(own, graded)| own != graded);
        found.extend(changed.map(|(own, graded)| Difference::Edition { own, graded }));
        found
    }
}

impl Dependency {
    fn difference_from(&self, graded: Option<&Dependency>, name: String) -> Option<Difference> {
        let Some(graded) = graded else { return Some(Difference::AddedCrate { name }) };
        match self.release_series().zip(graded.release_series()) {
            Some((own, graded)) if own != graded => Some(Difference::Version { name, own, graded }),
            _ => first_added(&self.features, &graded.features)
                .map(|feature| Difference::Feature { name, feature }),
        }
    }

    /// Returns the part of the version that compatible releases share, such as `1` or `0.8`. Returns
    /// `None` for a requirement such as `*`, which allows several series.
    fn release_series(&self) -> Option<String> {
        let version = self.version.as_ref()?.trim_start_matches(['^', '~', '=', ' ']);
        let mut numbers = version.split('.').map(|number| number.parse::<u64>().ok());
        match numbers.next()?? {
            0 => Some(format!("0.{}", numbers.next()??)),
            major => Some(major.to_string()),
        }
    }
}

fn first_added(own: &[String], graded: &[String]) -> Option<String> {
    own.iter().find(|feature| !graded.contains(feature)).cloned()
}

impl Difference {
    /// Returns the crate that this difference concerns, unless it concerns the whole lab.
    pub fn crate_name(&self) -> Option<&str> {
        match self {
            Self::AddedCrate { name } | Self::Version { name, .. } | Self::Feature { name, .. } => {
                Some(name)
            }
            Self::DefaultFeature { .. } | Self::Edition { .. } => None,
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddedCrate { name } => {
                write!(f, "adds the crate {name}, but grading will refuse code that uses it")
            }
            Self::Version { name, own, graded } => {
                write!(f, "asks for {name} {own}, but grading uses {name} {graded}")
            }
            Self::Feature { name, feature } => {
                write!(f, "asks for the feature `{feature}` of {name}, but grading ignores that")
            }
            Self::DefaultFeature { feature } => {
                write!(f, "turns on the feature `{feature}`, but grading leaves it off")
            }
            Self::Edition { own, graded } => {
                write!(f, "asks for Rust {own}, but grading uses Rust {graded}")
            }
        }
    }
}
