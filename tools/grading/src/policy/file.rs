//! The structure of a policy file. Every key is optional, and unknown keys are errors.

use std::collections::BTreeMap;

use protocol::Clock;
use serde::Deserialize;
use toml::Spanned;

use super::crates::CrateEntry;
use crate::result::Visibility;

/// A whole policy file, as parsed from TOML.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PolicyFile {
    pub(super) labs: Option<Vec<Spanned<String>>>,
    pub(super) extra: Option<bool>,
    pub(super) visibility: Option<Visibility>,
    pub(super) leaderboard: Option<bool>,
    #[serde(default)]
    pub(super) crates: BTreeMap<Spanned<String>, CrateEntry>,
    #[serde(default)]
    pub(super) seeds: SeedsSection,
    #[serde(default)]
    pub(super) limits: LimitsSection,
    #[serde(default)]
    pub(super) late: LatePenalty,
    #[serde(default)]
    pub(super) defaults: TestSettings,
    #[serde(default)]
    pub(super) threaded: TestSettings,
    #[serde(default)]
    pub(super) worlds: TestSettings,
    #[serde(default)]
    pub(super) part: BTreeMap<Spanned<String>, TestSettings>,
    #[serde(default)]
    pub(super) test: BTreeMap<Spanned<String>, TestSettings>,
}

/// The `[seeds]` section of a policy file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SeedsSection {
    pub(super) first: Option<u64>,
    pub(super) public: Option<Spanned<Vec<u64>>>,
    pub(super) hidden_file: Option<Spanned<String>>,
    pub(super) reveal_hidden: Option<bool>,
}

/// The `[limits]` section of a policy file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LimitsSection {
    pub(super) total_seconds: Option<Spanned<f64>>,
    pub(super) build_seconds: Option<Spanned<f64>>,
    pub(super) file_mb: Option<Spanned<u64>>,
    pub(super) processes: Option<Spanned<u64>>,
}

/// The late penalty, which `lab grade-all` deducts from the points of the tests.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LatePenalty {
    pub(super) percent: Option<Spanned<f64>>,
}

/// Settings for all tests, for a part, or for one test.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TestSettings {
    pub(super) runs: Option<Spanned<u64>>,
    pub(super) hidden_runs: Option<Spanned<u64>>,
    pub(super) rule: Option<Spanned<String>>,
    pub(super) points: Option<Spanned<f64>>,
    pub(super) clock: Option<Clock>,
    pub(super) wall_seconds: Option<Spanned<f64>>,
    pub(super) cpu_seconds: Option<Spanned<f64>>,
    pub(super) memory_mb: Option<Spanned<u64>>,
    pub(super) visibility: Option<Visibility>,
    pub(super) skip: Option<bool>,
    pub(super) strict: Option<bool>,
    /// The maximum number of faults in a schedule. It may be set only for bounded scenarios, the
    /// tests that try every schedule with a few faults.
    pub(super) faults: Option<Spanned<u64>>,
}

impl TestSettings {
    /// Returns these settings, with missing ones taken from `general`. Points are not inherited,
    /// because a part's points are not those of each test.
    pub(super) fn with_defaults_from(&self, general: &Self) -> Self {
        macro_rules! first {
            ($($key:ident),*) => { Self { points: None, $($key: self.$key.clone().or_else(|| general.$key.clone())),* } };
        }
        first!(
            runs,
            hidden_runs,
            rule,
            clock,
            wall_seconds,
            cpu_seconds,
            memory_mb,
            visibility,
            skip,
            strict,
            faults
        )
    }
}
