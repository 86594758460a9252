//! Turns the settings of a policy file into a plan for each test.

use std::time::Duration;

use anyhow::{Result, anyhow};
use itertools::Itertools;
use protocol::{
    Clock, TestCase, TestKind,
    course::{Edition, MY_TESTS_SUITE, edition_of, is_my_test},
};
use runner::select::most_similar_name;
use toml::Spanned;

use super::{
    AllowedCrates, DEFAULT_POLICY_TOML, Policy, PolicySource, ScoringRule,
    file::{PolicyFile, TestSettings},
    seeds::Seeds,
};
use crate::{
    result::{Status, Visibility},
    sandbox::Limits,
    summary::ScoredTest,
};
use handout::Lab;

/// The largest time that a policy may set. It is about eleven days, which is small enough that no
/// sum of times overflows.
const SECONDS_MAX: f64 = 1e6;
/// The largest number of runs or faults that a policy may set.
const RUN_OR_FAULT_COUNT_MAX: u64 = 100_000;
/// The largest value that a policy may set for `memory_mb`, `file_mb` and `processes`.
const RESOURCE_LIMIT_MAX: u64 = 1 << 24;
/// Extra CPU time for a run that has exceeded its wall time limit. Such a run still has to find out
/// where its code is stuck, and that code keeps using the CPU meanwhile. A busy loop reaches both
/// the wall time limit and the CPU time limit, and the verdict must not depend on which comes
/// first.
const CPU_TIME_FOR_HANG_REPORT: Duration = Duration::from_secs(20);

/// The advice for an unknown test name, if the tests of Spring 2026 were not considered.
const OTHER_EDITION_HINT: &str = "\nfor a test of Spring 2026, name its lab in the policy's `labs`";

/// A seed, and whether students may know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seed {
    pub(crate) value: u64,
    pub(crate) hidden: bool,
}

/// One test, as it will be graded.
#[derive(Clone, Debug)]
pub(crate) struct PlannedTest {
    pub(crate) case: TestCase,
    pub(crate) points: f64,
    pub(crate) rule: ScoringRule,
    /// One seed per run, with the public seeds first.
    pub(crate) seeds: Vec<Seed>,
    pub(crate) clock: Clock,
    /// The wall time limit of a run.
    pub(crate) wall: Duration,
    /// The other resource limits of a run.
    pub(crate) limits: Limits,
    pub(crate) visibility: Visibility,
    /// The maximum number of faults per schedule, if the test is a bounded scenario, which tries
    /// every such schedule. It is 0 for other tests.
    pub(crate) faults: usize,
    /// If true, warnings fail this test even if it is an official one.
    pub(crate) strict: bool,
}

impl ScoredTest for PlannedTest {
    fn part(&self) -> &str {
        self.case.part
    }

    fn score(&self) -> (Status, f64, f64) {
        (Status::NotRun, 0.0, self.points)
    }
}

/// Parses a policy, and decides the seeds, limits and points of each test. The tests of a later
/// edition of the course are included only if the policy's labs or `also` contain a lab of that
/// edition, so that they cannot make an existing policy invalid.
pub(super) fn parse_and_plan_policy(
    source: &PolicySource<'_>,
    all: &[TestCase],
    also: &[Lab],
) -> Result<Policy> {
    let mut file: PolicyFile = toml::from_str(&source.text).map_err(|error| {
        anyhow!("{}: {}", source.name, without_type_names(error.to_string().trim_end()))
    })?;
    file.test.retain(|name, _| !is_test_of_unbuilt_suite(name.get_ref(), all));
    let default_policy: PolicyFile =
        toml::from_str(DEFAULT_POLICY_TOML).map_err(|error| anyhow!("default policy: {error}"))?;
    let planner = Planner {
        source,
        seeds: Seeds::read(source, &file.seeds)?,
        file: &file,
        default_policy: &default_policy,
    };
    let labs = file.labs.as_ref().map(|labs| planner.parse_lab_names(labs)).transpose()?;
    let is_used = |edition| {
        edition == Edition::default()
            || labs.iter().flatten().chain(also).any(|lab| lab.edition() == edition)
    };
    let all = all.iter().filter(|case| is_used(edition_of(case.part))).copied().collect_vec();
    planner.check_names(&all, is_used)?;
    let (limits, default) = (&file.limits, &default_policy.limits);
    Ok(Policy {
        text: source.text.clone(),
        labs,
        crates: AllowedCrates::new(source, &file.crates)?,
        tests: planner.plan_tests(&all)?,
        total: planner.validate_seconds(
            "total_seconds",
            setting_or_default(&limits.total_seconds, &default.total_seconds),
        )?,
        build: planner.validate_seconds(
            "build_seconds",
            setting_or_default(&limits.build_seconds, &default.build_seconds),
        )?,
        visibility: file.visibility.unwrap_or_default(),
        late_percent: planner.late_penalty_percent()?,
        leaderboard: file.leaderboard.unwrap_or(false),
    })
}

/// Returns whether a name such as `4B/TestStaticShards` belongs to a part that has no tests in
/// `all`. The policy of a whole course names tests of labs that a student has not built yet.
fn is_test_of_unbuilt_suite(name: &str, all: &[TestCase]) -> bool {
    name.split_once('/').is_some_and(|(part, _)| {
        let is_built = |case: &TestCase| case.part == part && case.kind == TestKind::Official;
        Lab::of_part(part).is_some() && !all.iter().any(is_built)
    })
}

/// Returns the policy's own setting, or else that of the default policy.
fn setting_or_default<'a, T>(own: &'a Option<T>, default: &'a Option<T>) -> &'a T {
    own.as_ref().or(default.as_ref()).expect("the default policy has every limit")
}

/// Replaces Rust type names in an error message with plain words.
fn without_type_names(complaint: &str) -> String {
    complaint
        .replace("expected u64", "expected a whole number, 0 or more")
        .replace("expected f64", "expected a number")
}

/// Combines a policy file with the default policy into the settings of each test.
struct Planner<'a> {
    source: &'a PolicySource<'a>,
    file: &'a PolicyFile,
    /// The default policy, which supplies missing settings.
    default_policy: &'a PolicyFile,
    seeds: Seeds,
}

/// Returns the error message for an unknown test name.
fn unknown_test_message(all: &[TestCase], name: &str) -> String {
    let named = all.iter().filter(|case| Lab::of_part(case.part).is_some()).map(|case| case.name);
    let hint = most_similar_name(named, name)
        .map_or_else(String::new, |nearest| format!("; did you mean {nearest}?"));
    if is_my_test(name) && !all.iter().any(|case| is_my_test(case.name)) {
        return format!(
            "there is no test {name}: {MY_TESTS_SUITE} is not built (cargo build --workspace --bin {MY_TESTS_SUITE})"
        );
    }
    format!("there is no test {name}{hint} (`lab list --extra` lists them all)")
}

impl Planner<'_> {
    /// Rejects unknown names of parts and tests, because a misspelled name would silently be
    /// ignored.
    fn check_names(&self, all: &[TestCase], is_used: impl Fn(Edition) -> bool) -> Result<()> {
        for name in self.file.part.keys() {
            if Lab::of_part(name.get_ref()).is_none() {
                let known = Lab::ALL.iter().flat_map(|lab| lab.parts()).join(", ");
                return Err(self.error_at_value(
                    name,
                    &format!("there is no part {name}; the parts are {known}"),
                ));
            }
        }
        for name in self.file.test.keys() {
            let found: Vec<&TestCase> =
                all.iter().filter(|case| matches_test_name(case, name.get_ref())).collect();
            let message = match found.as_slice() {
                [_] => continue,
                [] if Edition::ALL.into_iter().all(&is_used) => {
                    unknown_test_message(all, name.get_ref())
                }
                [] => unknown_test_message(all, name.get_ref()) + OTHER_EDITION_HINT,
                several => format!(
                    "several tests are called {name}; include the part in the name: {}",
                    several.iter().copied().map(full_name).join(" or ")
                ),
            };
            return Err(self.error_at_value(name, &message));
        }
        Ok(())
    }

    /// Returns the validated late penalty in percent, or 0 if the policy sets none.
    fn late_penalty_percent(&self) -> Result<f64> {
        let Some(percent) = &self.file.late.percent else { return Ok(0.0) };
        self.validate_setting(
            percent,
            |value| (0.0..=100.0).contains(&value),
            &format!("percent must be from 0 to 100, not {percent}"),
        )
    }

    fn parse_lab_names(&self, names: &[Spanned<String>]) -> Result<Vec<Lab>> {
        let one = |name: &Spanned<String>| {
            Lab::named(name.get_ref()).ok_or_else(|| {
                let known = Lab::ALL.map(Lab::name).join(", ");
                self.error_at_value(name, &format!("there is no lab {name}; the labs are {known}"))
            })
        };
        names.iter().map(one).collect()
    }

    /// Selects the tests that the policy grades, and returns their settings in the course's order.
    fn plan_tests(&self, all: &[TestCase]) -> Result<Vec<PlannedTest>> {
        let extra = self.file.extra.unwrap_or(false);
        let wanted = |case: &&TestCase| {
            Lab::of_part(case.part).is_some()
                && (matches!(case.kind, TestKind::Official | TestKind::Threaded)
                    || case.kind == TestKind::Extra && extra && !is_my_test(case.name)
                    || matches!(case.kind, TestKind::Extra | TestKind::World)
                        && self.section_for_test(case).is_some())
                && !self.merged_settings(case).skip.unwrap_or(false)
        };
        // Reports have a section for each part.
        let position = |part| Lab::ALL.iter().flat_map(|lab| lab.parts()).position(|p| *p == part);
        let cases = all.iter().filter(wanted).sorted_by_key(|c| position(c.part)).collect_vec();
        let test_count = cases
            .iter()
            .filter(|case| self.points_from_test_section(case).is_none())
            .counts_by(|case| case.part);
        cases
            .iter()
            .map(|case| self.plan_test(case, test_count.get(case.part).copied().unwrap_or(1)))
            .collect()
    }

    /// Returns the policy's `[test.NAME]` section for this test, if there is one.
    fn section_for_test(&self, case: &TestCase) -> Option<&TestSettings> {
        self.file
            .test
            .iter()
            .find(|(name, _)| matches_test_name(case, name.get_ref()))
            .map(|(_, entry)| entry)
    }

    /// Returns the points from the policy's `[test.NAME]` section for this test, if they are set.
    fn points_from_test_section(&self, case: &TestCase) -> Option<&Spanned<f64>> {
        self.section_for_test(case).and_then(|entry| entry.points.as_ref())
    }

    /// Merges all settings that apply to this test. The most specific setting wins.
    fn merged_settings(&self, case: &TestCase) -> TestSettings {
        let nothing = TestSettings::default();
        let part = self.file.part.get(case.part).unwrap_or(&nothing);
        let shipped = self.default_policy.part.get(case.part).unwrap_or(&nothing);
        let entry = self
            .section_for_test(case)
            .unwrap_or(&nothing)
            .with_defaults_from(part)
            .with_defaults_from(&self.file.defaults);
        let of_kind = match case.kind {
            TestKind::Threaded => Some((&self.file.threaded, &self.default_policy.threaded)),
            TestKind::World => Some((&self.file.worlds, &self.default_policy.worlds)),
            _ => None,
        };
        if let Some((here, shipped)) = of_kind {
            // Do not inherit the part's rule. A rule such as `18 of 20` is meant for the part's
            // other tests, which have a different number of runs.
            let part = TestSettings { rule: None, ..part.clone() };
            let own = self
                .section_for_test(case)
                .unwrap_or(&nothing)
                .with_defaults_from(here)
                .with_defaults_from(&part);
            return own
                .with_defaults_from(shipped)
                .with_defaults_from(&entry)
                .with_defaults_from(&self.default_policy.defaults);
        }
        // Lab 1, which runs on the real clock, is inherently slow. The default policy's settings
        // for its part therefore override the user's `[defaults]`, which take precedence for other
        // labs.
        if case.real_clock {
            let own = self.section_for_test(case).unwrap_or(&nothing).with_defaults_from(part);
            return own
                .with_defaults_from(shipped)
                .with_defaults_from(&entry)
                .with_defaults_from(&self.default_policy.defaults);
        }
        entry.with_defaults_from(&self.default_policy.defaults)
    }

    /// Returns the seeds, limits and points of one test. `test_count` is the number of tests that
    /// share the points of its part.
    fn plan_test(&self, case: &TestCase, test_count: usize) -> Result<PlannedTest> {
        let entry = self.merged_settings(case);
        let runs = entry.runs.as_ref().map_or(Ok(1), |runs| self.validate_count("runs", runs))?;
        let public = self
            .seeds
            .first_public_seeds(self.source, runs)?
            .into_iter()
            .map(|value| Seed { value, hidden: false });
        let hidden = self
            .hidden_seeds(&entry)?
            .iter()
            .map(|&value| Seed { value, hidden: !self.seeds.reveal });
        let seeds = public.chain(hidden).collect_vec();
        if seeds.is_empty() {
            let message =
                format!("{} has no runs; to leave it out, set `skip = true`", full_name(case));
            return Err(self.source.error_at(0, &message));
        }
        let rule = entry.rule.as_ref().map_or(Ok(ScoringRule::All), |rule| {
            let read = ScoringRule::parse(rule.get_ref(), seeds.len() as u64);
            read.map_err(|message| {
                self.error_at_value(rule, &format!("{}: {message}", full_name(case)))
            })
        })?;
        let wall =
            self.validate_seconds("wall_seconds", setting_or_default(&entry.wall_seconds, &None))?;
        let (limits, default) = (&self.file.limits, &self.default_policy.limits);
        let cpu = entry
            .cpu_seconds
            .as_ref()
            .map(|cpu| self.validate_seconds("cpu_seconds", cpu))
            .transpose()?;
        Ok(PlannedTest {
            case: *case,
            points: self.points_for_test(case, test_count)?,
            rule,
            seeds,
            clock: case.effective_clock(entry.clock.unwrap_or(Clock::Virtual)),
            wall,
            limits: Limits {
                cpu_seconds: cpu.unwrap_or(wall * 4 + CPU_TIME_FOR_HANG_REPORT).as_secs_f64().ceil()
                    as u64,
                memory_mb: entry
                    .memory_mb
                    .as_ref()
                    .map_or(Ok(512), |mb| self.validate_size("memory_mb", mb))?,
                file_mb: self.validate_size(
                    "file_mb",
                    setting_or_default(&limits.file_mb, &default.file_mb),
                )?,
                processes: self.validate_size(
                    "processes",
                    setting_or_default(&limits.processes, &default.processes),
                )?,
            },
            visibility: entry.visibility.unwrap_or_default(),
            faults: self.faults_setting(case, &entry)?,
            strict: entry.strict.unwrap_or(false),
        })
    }

    /// Returns the `faults` setting. Setting it is an error unless the test is a bounded scenario
    /// (a search of schedules), because it has no effect on other tests.
    fn faults_setting(&self, case: &TestCase, entry: &TestSettings) -> Result<usize> {
        match &entry.faults {
            None => Ok(0),
            Some(faults) if case.kind == TestKind::World => {
                Ok(self.validate_count("faults", faults)? as usize)
            }
            Some(faults) => {
                let message = format!(
                    "{} is not a bounded scenario (a test that `lab explore` runs), so it cannot have `faults`",
                    full_name(case)
                );
                Err(self.error_at_value(faults, &message))
            }
        }
    }

    /// Returns the hidden seeds of a test with these settings.
    fn hidden_seeds(&self, entry: &TestSettings) -> Result<&[u64]> {
        let there = self.seeds.hidden.as_slice();
        let Some(wanted) = &entry.hidden_runs else { return Ok(there) };
        let count = self.validate_count("hidden_runs", wanted)?;
        usize::try_from(count).ok().and_then(|count| there.get(..count)).ok_or_else(|| {
            let message = format!(
                "{count} hidden runs are requested, but there are only {} hidden seeds",
                there.len()
            );
            self.error_at_value(wanted, &message)
        })
    }

    /// Returns a test's points: its own setting, or else its part's points divided by `test_count`,
    /// or else the default.
    fn points_for_test(&self, case: &TestCase, test_count: usize) -> Result<f64> {
        let check = |points: &Spanned<f64>| {
            self.validate_setting(
                points,
                |value| value.is_finite() && value >= 0.0,
                &format!("points must be 0 or more, not {points}"),
            )
        };
        if let Some(points) = self.points_from_test_section(case) {
            return check(points);
        }
        let of_part = self.file.part.get(case.part).and_then(|entry| entry.points.as_ref());
        let of_all = self.file.defaults.points.as_ref();
        match (of_part, of_all) {
            (Some(points), _) => Ok(check(points)? / test_count as f64),
            (None, Some(points)) => check(points),
            (None, None) => Ok(1.0),
        }
    }

    /// Returns an error with the line number of `value` in the policy file.
    fn error_at_value<T>(&self, value: &Spanned<T>, message: &str) -> anyhow::Error {
        // The default policy is always valid, so a bad value must come from the user's file.
        self.source.error_at(value.span().start, message)
    }

    /// Returns the value if `is_good` accepts it, and otherwise an error with the message `rule`.
    fn validate_setting<T: Copy>(
        &self,
        value: &Spanned<T>,
        is_good: impl Fn(T) -> bool,
        rule: &str,
    ) -> Result<T> {
        if is_good(*value.get_ref()) {
            Ok(*value.get_ref())
        } else {
            Err(self.error_at_value(value, rule))
        }
    }

    /// Validates the setting `key`, which is a number of runs or faults.
    fn validate_count(&self, key: &str, value: &Spanned<u64>) -> Result<u64> {
        self.validate_setting(
            value,
            |count| count <= RUN_OR_FAULT_COUNT_MAX,
            &format!("{key} must be at most {RUN_OR_FAULT_COUNT_MAX}"),
        )
    }

    /// Validates the setting `key`, which is a limit in megabytes or processes.
    fn validate_size(&self, key: &str, value: &Spanned<u64>) -> Result<u64> {
        let rule = format!("{key} must be at least 1 and at most {RESOURCE_LIMIT_MAX}");
        self.validate_setting(value, |size| (1..=RESOURCE_LIMIT_MAX).contains(&size), &rule)
    }

    fn validate_seconds(&self, key: &str, value: &Spanned<f64>) -> Result<Duration> {
        let rule = format!("{key} must be above 0 and at most {SECONDS_MAX}, not {value}");
        self.validate_setting(value, |seconds| seconds > 0.0 && seconds <= SECONDS_MAX, &rule)
            .map(Duration::from_secs_f64)
    }
}

/// Returns a test's unique name, which includes its part.
pub(crate) fn full_name(case: &TestCase) -> String {
    format!("{}/{}", case.part, case.name)
}

/// Returns whether `name`, such as `TestBasic` or `4A/TestBasic`, refers to this test.
fn matches_test_name(case: &TestCase, name: &str) -> bool {
    Lab::of_part(case.part).is_some()
        && case.kind != TestKind::Fixture
        && name.split_once('/').map_or(case.name == name, |(part, test)| {
            case.part.eq_ignore_ascii_case(part) && case.name == test
        })
}
