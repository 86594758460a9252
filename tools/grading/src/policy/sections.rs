//! Finds the sections of a policy that apply to a test, and records which settings take effect.

use std::{cell::RefCell, collections::HashSet};

use anyhow::Result;
use handout::Lab;
use itertools::Itertools;
use run_protocol::{
    TestCase, TestKind,
    course::{MY_TESTS_SUITE, edition_of, is_my_test},
};
use runner::select::most_similar_name;
use toml::Spanned;
use xtask::assignment::{Naming, Portion};

use super::{
    PolicySource,
    file::{PolicyFile, TestSettings},
};

/// The white-box tests that Lab 1 had in earlier releases, one on each line. A policy may still name
/// them, but they earn no points.
const FORMER_TESTS: &str = include_str!("former-tests.txt");

/// A section `[part.NAME]`.
pub(super) struct PartSection<'a> {
    pub(super) name: &'a Spanned<String>,
    pub(super) portions: Vec<Portion>,
    pub(super) settings: &'a TestSettings,
}

/// A section `[test.NAME]`.
pub(super) struct TestSection<'a> {
    pub(super) name: &'a Spanned<String>,
    pub(super) case: TestCase,
    pub(super) settings: &'a TestSettings,
}

/// The sections of a policy, with their names resolved.
pub(super) struct Sections<'a> {
    pub(super) file: &'a PolicyFile,
    /// The default policy, which supplies missing settings.
    pub(super) shipped: &'a PolicyFile,
    /// The sections of steps come first, and those of whole labs last.
    pub(super) parts: Vec<PartSection<'a>>,
    pub(super) tests: Vec<TestSection<'a>>,
    /// The names of the sections for [`FORMER_TESTS`].
    pub(super) former_tests: Vec<&'a Spanned<String>>,
}

/// One section that applies to a test.
#[derive(Clone, Copy)]
struct Layer<'a> {
    settings: &'a TestSettings,
    /// Whether the section is in the user's file, rather than in the default policy.
    is_own: bool,
    /// Whether the section's `rule` applies to the test.
    has_rule: bool,
}

/// All sections that apply to a test, the most specific first.
pub(super) struct Layers<'a> {
    layers: Vec<Layer<'a>>,
    /// The offsets in the user's file of the values that have been looked up.
    pub(super) used: RefCell<HashSet<usize>>,
}

impl<'a> Layers<'a> {
    /// Returns the most specific value of a setting, and records that it takes effect.
    pub(super) fn get<T>(
        &self,
        field: impl Fn(&'a TestSettings) -> &'a Option<Spanned<T>>,
    ) -> Option<&'a Spanned<T>> {
        self.first(|layer| field(layer.settings).as_ref())
    }

    /// Like [`Layers::get`], for the setting `rule`.
    pub(super) fn rule(&self) -> Option<&'a Spanned<String>> {
        self.first(|layer| layer.settings.rule.as_ref().filter(|_| layer.has_rule))
    }

    fn first<T>(
        &self,
        value: impl Fn(Layer<'a>) -> Option<&'a Spanned<T>>,
    ) -> Option<&'a Spanned<T>> {
        let (layer, value) = self.layers.iter().find_map(|layer| Some((layer, value(*layer)?)))?;
        self.used.borrow_mut().extend(layer.is_own.then_some(value.span().start));
        Some(value)
    }
}

impl<'a> Sections<'a> {
    /// Resolves the names of the sections. An unknown name is an error, because it is probably
    /// misspelled.
    pub(super) fn new(
        source: &PolicySource,
        (file, shipped): (&'a PolicyFile, &'a PolicyFile),
        naming: Naming,
        all: &[TestCase],
    ) -> Result<Self> {
        let error_at =
            |name: &Spanned<String>, why: String| source.error_at(name.span().start, &why);
        let mut parts = Vec::new();
        for (name, settings) in &file.part {
            let portions = naming.section(name.get_ref());
            let portions = portions.map_err(|error| error_at(name, error.to_string()))?;
            parts.push(PartSection { name, portions, settings });
        }
        parts.sort_by_key(|section| match section.portions[0] {
            Portion::Step(_) => 0,
            Portion::Part(_) => 1,
            Portion::Lab(_) => 2,
        });
        let (mut tests, mut former_tests) = (Vec::new(), Vec::new());
        for (name, settings) in &file.test {
            if is_former_test(naming, name.get_ref()) {
                former_tests.push(name);
                continue;
            }
            let case = find_test(all, naming, name.get_ref()).map_err(|why| error_at(name, why))?;
            tests.extend(case.map(|case| TestSection { name, case, settings }));
        }
        Ok(Self { file, shipped, parts, tests, former_tests })
    }

    /// Returns the section `[test.NAME]` of this test, if there is one.
    pub(super) fn of_test(&self, case: &TestCase) -> Option<&'a TestSettings> {
        self.tests.iter().find(|section| section.case == *case).map(|section| section.settings)
    }

    /// Returns the sections `[part.NAME]` that contain this test, the most specific first.
    pub(super) fn of_parts(&self, case: &TestCase) -> impl Iterator<Item = &'a TestSettings> {
        let sections = self.parts.iter().filter(|section| contains(&section.portions, case));
        sections.map(|section| section.settings)
    }

    /// Returns all sections that apply to this test.
    pub(super) fn layers(&self, case: &TestCase) -> Layers<'a> {
        let own = |settings| Layer { settings, is_own: true, has_rule: true };
        let shipped = |settings| Layer { settings, is_own: false, has_rule: true };
        let (of_kind, shipped_of_kind) = match case.kind {
            TestKind::Threaded => Some((&self.file.threaded, &self.shipped.threaded)),
            TestKind::World => Some((&self.file.worlds, &self.shipped.worlds)),
            _ => None,
        }
        .unzip();
        // A part's rule, such as `18 of 20`, is meant for its ordinary tests. Tests of another kind
        // have a different number of runs.
        let parts =
            self.of_parts(case).map(|part| Layer { has_rule: of_kind.is_none(), ..own(part) });
        // Tests on the real clock are inherently slow, so the default policy's settings for them
        // override the user's `[defaults]`.
        let shipped_of_part =
            self.shipped.part.iter().filter(|_| case.real_clock).find(|(name, _)| {
                let portions = Naming::Stated(edition_of(case.part)).section(name.get_ref());
                portions.is_ok_and(|portions| contains(&portions, case))
            });
        let layers = (self.of_test(case).into_iter().chain(of_kind).map(own))
            .chain(parts)
            .chain(shipped_of_kind.or(shipped_of_part.map(|(_, settings)| settings)).map(shipped))
            .chain([own(&self.file.defaults), shipped(&self.shipped.defaults)]);
        Layers { layers: layers.collect(), used: RefCell::default() }
    }
}

/// Returns whether one of the portions contains the test.
pub(super) fn contains(portions: &[Portion], case: &TestCase) -> bool {
    portions.iter().any(|portion| portion.contains_test(case.part, case.name))
}

/// Returns a test's unique name, which includes its part.
pub(super) fn full_name(case: &TestCase) -> String {
    format!("{}/{}", case.part, case.name)
}

/// Returns whether a name such as `tcp` or `1/tcp` is that of one of the [`FORMER_TESTS`].
fn is_former_test(naming: Naming, name: &str) -> bool {
    let (part, test) = name.split_once('/').unwrap_or(("1", name));
    FORMER_TESTS.lines().contains(&test)
        && naming.section(part).is_ok_and(|portions| portions.iter().any(|it| it.lab().number == 1))
}

/// Returns the test that a name such as `TestBasic` or `4A/TestBasic` refers to. Returns `None` if
/// the name is that of a part whose tests are not in `all`, because the policy of a whole course
/// names tests of labs that a student has not built yet.
fn find_test(all: &[TestCase], naming: Naming, name: &str) -> Result<Option<TestCase>, String> {
    let of_labs = all.iter().filter(|case| Lab::of_part(case.part).is_some());
    let mut found = of_labs.filter(|case| case.kind != TestKind::Fixture).collect_vec();
    match name.split_once('/') {
        Some((part, test)) => {
            let portions = naming.section(part).unwrap_or_default();
            found.retain(|case| case.part.eq_ignore_ascii_case(part) || contains(&portions, case));
            if !portions.is_empty() && found.iter().all(|case| case.kind != TestKind::Official) {
                return Ok(None);
            }
            found.retain(|case| case.name == test);
        }
        None => found.retain(|case| case.name == name),
    }
    let is_of_edition = |case: &&TestCase| edition_of(case.part) == naming.edition();
    if matches!(naming, Naming::Stated(_)) || found.iter().any(is_of_edition) {
        found.retain(is_of_edition);
    }
    match found[..] {
        [only] => Ok(Some(*only)),
        [] => Err(unknown_test_message(all, naming, name)),
        _ => Err(format!(
            "several tests are called {name}; include the part in the name: {}",
            found.into_iter().map(full_name).join(" or ")
        )),
    }
}

fn unknown_test_message(all: &[TestCase], naming: Naming, name: &str) -> String {
    if is_my_test(name) && !all.iter().any(|case| is_my_test(case.name)) {
        return format!(
            "there is no test {name}: {MY_TESTS_SUITE} is not built (cargo build --workspace --bin {MY_TESTS_SUITE})"
        );
    }
    let edition = naming.edition();
    let known =
        all.iter().filter(|case| Lab::of_part(case.part).map(Lab::edition) == Some(edition));
    let hint = most_similar_name(known.map(|case| case.name), name)
        .map_or_else(String::new, |nearest| format!("; did you mean {nearest}?"));
    format!("there is no test {name}{hint} (`lab list --extra {}` lists them all)", edition.year())
}
