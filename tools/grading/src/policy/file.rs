//! The structure of a policy file. Every key is optional, and unknown keys are errors.

use std::{collections::BTreeMap, ops::Range};

use run_protocol::Clock;
use serde::Deserialize;
use toml::Spanned;

use super::crates::CrateEntry;
use crate::result::Visibility;

/// A whole policy file, as parsed from TOML.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PolicyFile {
    /// The year, as a number or as text.
    pub(super) edition: Option<Spanned<toml::Value>>,
    pub(super) labs: Option<Vec<Spanned<String>>>,
    pub(super) extra: Option<Spanned<bool>>,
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
    pub(super) first: Option<Spanned<u64>>,
    pub(super) public: Option<Spanned<Vec<u64>>>,
    pub(super) hidden_file: Option<Spanned<String>>,
    pub(super) reveal_hidden: Option<Spanned<bool>>,
}

/// The `[limits]` section of a policy file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LimitsSection {
    pub(super) total_seconds: Option<Spanned<f64>>,
    pub(super) out_of_time: Option<OutOfTime>,
    pub(super) build_seconds: Option<Spanned<f64>>,
    pub(super) file_mb: Option<Spanned<u64>>,
    pub(super) processes: Option<Spanned<u64>>,
}

/// What becomes of a test that runs out of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum OutOfTime {
    Ungraded,
    Failed,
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
    pub(super) clock: Option<Spanned<Clock>>,
    pub(super) wall_seconds: Option<Spanned<f64>>,
    pub(super) cpu_seconds: Option<Spanned<f64>>,
    pub(super) memory_mb: Option<Spanned<u64>>,
    pub(super) visibility: Option<Spanned<Visibility>>,
    pub(super) skip: Option<Spanned<bool>>,
    pub(super) strict: Option<Spanned<bool>>,
    /// The maximum number of faults in a schedule. It may be set only for bounded scenarios, the
    /// tests that try every schedule with a few faults.
    pub(super) faults: Option<Spanned<u64>>,
}

impl TestSettings {
    /// Returns the key of each setting that is present, and the place of its value in the file.
    pub(super) fn spans(&self) -> impl Iterator<Item = (&'static str, Range<usize>)> {
        // The pattern fails to compile if a field is missing from the list.
        macro_rules! spans {
            ($($key:ident)*) => {{
                let Self { $($key),* } = self;
                [$($key.as_ref().map(|value| (stringify!($key), value.span()))),*]
            }};
        }
        let all = spans! {
            runs hidden_runs rule points clock wall_seconds cpu_seconds memory_mb visibility skip
            strict faults
        };
        all.into_iter().flatten()
    }
}
