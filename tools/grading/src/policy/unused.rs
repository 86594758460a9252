//! Reports the settings of a policy that have no effect on the graded tests.

use std::collections::HashSet;

use itertools::Itertools;
use run_protocol::{TestCase, TestKind};
use toml::Spanned;

use super::{
    DEFAULT_POLICY_TOML, HIDDEN_SEEDS_ENV_VAR, PlannedTest, PolicySource,
    file::TestSettings,
    sections::{Sections, contains},
};

/// Returns the warnings about sections and settings for tests. `cases` are the tests of the
/// assignment, including skipped ones, and `used` has the offsets of the values that take effect.
pub(super) fn test_setting_warnings(
    source: &PolicySource,
    sections: &Sections<'_>,
    cases: &[TestCase],
    used: &HashSet<usize>,
) -> Vec<String> {
    let (file, shipped, nothing) = (sections.file, sections.shipped, TestSettings::default());
    // A copy of the default policy has settings for all labs, which nobody needs to be told about.
    let changed = |own: &TestSettings, shipped: &TestSettings| {
        let shipped = shipped.spans().map(|(key, span)| (key, &DEFAULT_POLICY_TOML[span]));
        let shipped = shipped.collect_vec();
        let own =
            own.spans().filter(|(key, at)| !shipped.contains(&(key, &source.text[at.clone()])));
        own.map(|(key, span)| (key, span.start)).collect_vec()
    };
    let mut settings = [
        changed(&file.defaults, &shipped.defaults),
        changed(&file.threaded, &shipped.threaded),
        changed(&file.worlds, &shipped.worlds),
    ]
    .concat();
    let mut unmatched = Vec::new();
    let heading = |kind, name: &Spanned<String>| {
        format!("[{kind}.{name}] (line {})", source.line_at(name.span().start))
    };
    for section in &sections.parts {
        let is_of_same_crate = |name: &str| {
            let solution = run_protocol::course::lab_of_part(name).solution;
            section.portions.iter().all(|portion| portion.lab().solution == solution)
        };
        let default = shipped.part.iter().find(|(name, _)| is_of_same_crate(name.get_ref()));
        let own = changed(section.settings, default.map_or(&nothing, |(_, settings)| settings));
        if cases.iter().any(|case| contains(&section.portions, case)) {
            settings.extend(own);
        } else if !own.is_empty() {
            unmatched.push(heading("part", section.name));
        }
    }
    for section in &sections.tests {
        if cases.contains(&section.case) {
            settings.extend(changed(section.settings, &nothing));
        } else {
            unmatched.push(heading("test", section.name));
        }
    }
    unmatched.extend(sections.former_tests.iter().map(|name| heading("test", name)));
    settings.retain(|(_, at)| !used.contains(at));
    let mut warnings = Vec::from_iter((!unmatched.is_empty()).then(|| {
        format!("{}: these sections match no graded test: {}", source.name, unmatched.join(", "))
    }));
    warnings.extend(settings.into_iter().sorted_by_key(|(_, at)| *at).map(|(key, at)| {
        let why = match key {
            "points" => "no graded test takes its points from here",
            _ => "it is overridden, or applies to no graded test",
        };
        no_effect(source, at, key, why)
    }));
    warnings
}

/// Returns the warnings about `extra` and the section `[seeds]`. `has_hidden_runs` tells whether a
/// graded test uses hidden seeds.
pub(super) fn general_setting_warnings(
    source: &PolicySource,
    sections: &Sections<'_>,
    tests: &[PlannedTest],
    has_hidden_runs: bool,
) -> Vec<String> {
    if tests.is_empty() {
        return vec![format!("{}: no test is graded", source.name)];
    }
    let (seeds, extra) = (&sections.file.seeds, &sections.file.extra);
    let if_true = |flag: &Option<Spanned<bool>>| {
        flag.as_ref().filter(|flag| *flag.get_ref()).map(Spanned::span)
    };
    let is_added = |test: &PlannedTest| {
        test.case.kind == TestKind::Extra && sections.of_test(&test.case).is_none()
    };
    let (first, public, hidden) = (
        seeds.first.as_ref().filter(|first| *first.get_ref() != 1).map(Spanned::span),
        seeds.public.as_ref().map(Spanned::span),
        seeds.hidden_file.as_ref().map(Spanned::span),
    );
    let no_public_runs = tests.iter().all(|test| test.public_runs == 0);
    let overridden = format!("{HIDDEN_SEEDS_ENV_VAR} is set");
    let (no_public, no_hidden) = ("no run has a public seed", "no run has a hidden seed");
    [
        ("extra", if_true(extra), !tests.iter().any(is_added), "it adds no test"),
        ("first", first.clone(), public.is_some(), "`public` lists the seeds"),
        ("first", first, no_public_runs, no_public),
        ("public", public, no_public_runs, no_public),
        ("hidden_file", hidden.clone(), source.hidden.is_some(), &*overridden),
        ("hidden_file", hidden, !has_hidden_runs, no_hidden),
        ("reveal_hidden", if_true(&seeds.reveal_hidden), !has_hidden_runs, no_hidden),
    ]
    .into_iter()
    .filter(|(_, _, is_unused, _)| *is_unused)
    .filter_map(|(key, span, _, why)| Some(no_effect(source, span?.start, key, why)))
    .collect()
}

fn no_effect(source: &PolicySource, at: usize, key: &str, why: &str) -> String {
    source.error_at(at, &format!("`{key}` has no effect, because {why}")).to_string()
}
