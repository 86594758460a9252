//! Turns the settings of a policy file into a plan for each test.

use std::{collections::HashSet, time::Duration};

use anyhow::{Result, anyhow};
use itertools::Itertools;
use run_protocol::{
    Clock, TestCase, TestKind,
    course::{STEPS, is_my_test},
};
use toml::Spanned;

use super::{
    AllowedCrates, DEFAULT_POLICY_TOML, Policy, PolicySource, Scope, ScoringRule,
    file::{OutOfTime, PolicyFile},
    sections::{Layers, Sections, full_name},
    seeds::Seeds,
    unused,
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
    /// The number of seeds that come from the public list, rather than from the hidden one.
    pub(crate) public_runs: usize,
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

impl PlannedTest {
    /// Returns the plan for one run of another test, with this test's limits and first public seed,
    /// and without points. It uses the same clock and gives the same verdict as `lab test`.
    pub(crate) fn single_run_of(self, case: TestCase) -> Self {
        let seed = self.seeds.iter().find(|seed| !seed.hidden).map_or(1, |seed| seed.value);
        let seeds = vec![Seed { value: seed, hidden: false }];
        let (clock, rule) = (case.effective_clock(Clock::Virtual), ScoringRule::All);
        Self { case, points: 0.0, rule, seeds, clock, faults: 0, strict: false, ..self }
    }
}

impl ScoredTest for PlannedTest {
    fn part(&self) -> &str {
        self.case.part
    }

    fn name(&self) -> &str {
        self.case.name
    }

    fn score(&self) -> (Status, f64, f64) {
        (Status::NotRun, 0.0, self.points)
    }
}

/// Decides the seeds, limits and points of each graded test among `all`.
pub(super) fn plan_policy(
    source: &PolicySource,
    file: &PolicyFile,
    scope: Scope,
    all: &[TestCase],
) -> Result<Policy> {
    let shipped: PolicyFile =
        toml::from_str(DEFAULT_POLICY_TOML).map_err(|error| anyhow!("default policy: {error}"))?;
    let planner = Planner {
        source,
        file,
        seeds: Seeds::read(source, &file.seeds)?,
        sections: Sections::new(source, (file, &shipped), scope.naming, all)?,
    };
    // Reports have a section for each part.
    let position = |part| Lab::ALL.iter().flat_map(|lab| lab.parts()).position(|p| *p == part);
    let can_be_graded = |case: &&TestCase| {
        position(case.part).is_some()
            && !matches!(case.kind, TestKind::Fixture | TestKind::Scenario)
            && !is_stage_of_lab_play(case)
    };
    let mut cases = all.iter().filter(can_be_graded).copied().collect_vec();
    cases.sort_by_key(|case| position(case.part));
    // A part's points are shared among all its tests, even if only some of them are graded.
    let counted =
        cases.iter().filter(|case| planner.is_graded(case, &planner.sections.layers(case)));
    let sharers = counted.filter_map(|case| planner.shared_points(case)).counts_by(offset_of);
    cases.retain(|case| scope.contains_test(case.part, case.name));
    let (mut tests, mut omitted_official_tests) = (Vec::new(), Vec::new());
    let mut used = HashSet::new();
    for case in &cases {
        let layers = planner.sections.layers(case);
        if planner.is_graded(case, &layers) {
            let setting = planner.points_setting(case);
            used.extend(setting.map(offset_of));
            let count = setting.and_then(|points| sharers.get(&offset_of(points))).unwrap_or(&1);
            let points = setting.map_or(Ok(1.0), |points| planner.validate_points(points))?;
            tests.push(planner.plan_test(case, &layers, points / *count as f64)?);
        } else if case.kind == TestKind::Official {
            omitted_official_tests.push(*case);
        }
        used.extend(layers.used.take());
    }
    let has_hidden_runs = tests.iter().any(|test| test.seeds.len() > test.public_runs);
    let warnings = [
        unused::test_setting_warnings(source, &planner.sections, &cases, &used),
        unused::general_setting_warnings(source, &planner.sections, &tests, has_hidden_runs),
    ];
    let build = setting_or_default(&file.limits.build_seconds, &shipped.limits.build_seconds);
    let total = file.limits.total_seconds.as_ref();
    Ok(Policy {
        text: source.text.clone(),
        scope,
        warnings: warnings.concat(),
        crates: AllowedCrates::new(source, &file.crates)?,
        tests,
        omitted_official_tests,
        total: total.map(|total| planner.validate_seconds("total_seconds", total)).transpose()?,
        fails_out_of_time: file.limits.out_of_time == Some(OutOfTime::Failed),
        build: planner.validate_seconds("build_seconds", build)?,
        visibility: file.visibility.unwrap_or_default(),
        late_percent: planner.late_penalty_percent()?,
        leaderboard: file.leaderboard.unwrap_or(false),
    })
}

/// Returns whether the test only sets up the servers for `lab play`. Such a test demands no work of
/// them, so it is never graded.
fn is_stage_of_lab_play(case: &TestCase) -> bool {
    case.name.strip_prefix("TestPlay").is_some_and(|rest| STEPS.iter().any(|it| it.name == rest))
}

/// Returns the offset of a value in the file, which identifies the setting.
fn offset_of(value: &Spanned<f64>) -> usize {
    value.span().start
}

/// Returns the value of a setting, or the type's default if it is not set.
fn value_or_default<T: Copy + Default>(setting: Option<&Spanned<T>>) -> T {
    setting.map(|value| *value.get_ref()).unwrap_or_default()
}

/// Returns the policy's own setting, or else that of the default policy.
fn setting_or_default<'a, T>(own: &'a Option<T>, default: &'a Option<T>) -> &'a T {
    own.as_ref().or(default.as_ref()).expect("the default policy has every limit")
}

/// Combines a policy file with the default policy into the settings of each test.
struct Planner<'a> {
    source: &'a PolicySource,
    file: &'a PolicyFile,
    sections: Sections<'a>,
    seeds: Seeds,
}

impl<'a> Planner<'a> {
    /// Returns the validated late penalty in percent, if the policy sets one.
    fn late_penalty_percent(&self) -> Result<Option<f64>> {
        let Some(percent) = &self.file.late.percent else { return Ok(None) };
        let complaint = format!("percent must be from 0 to 100, not {percent}");
        self.validate_setting(percent, |value| (0.0..=100.0).contains(&value), &complaint).map(Some)
    }

    /// Returns whether the policy grades this test if it belongs to the assignment.
    fn is_graded(&self, case: &TestCase, layers: &Layers<'_>) -> bool {
        let has_extra_tests = value_or_default(self.file.extra.as_ref());
        // Every other design skips a white-box test, and would get its points for no work.
        let is_for_everyone = !case.white_box && !is_my_test(case.name);
        let is_included = matches!(case.kind, TestKind::Official | TestKind::Threaded)
            || case.kind == TestKind::Extra && has_extra_tests && is_for_everyone
            || self.sections.of_test(case).is_some();
        is_included && !value_or_default(layers.get(|section| &section.skip))
    }

    /// Returns the points of the part that this test shares with others, unless it has its own.
    fn shared_points(&self, case: &TestCase) -> Option<&'a Spanned<f64>> {
        let has_own = self.sections.of_test(case).is_some_and(|test| test.points.is_some());
        self.sections.of_parts(case).find_map(|part| part.points.as_ref()).filter(|_| !has_own)
    }

    /// Returns the setting that gives this test its points.
    fn points_setting(&self, case: &TestCase) -> Option<&'a Spanned<f64>> {
        let own = self.sections.of_test(case).and_then(|test| test.points.as_ref());
        own.or(self.shared_points(case)).or(self.file.defaults.points.as_ref())
    }

    /// Returns the seeds and limits of one test.
    fn plan_test(&self, case: &TestCase, layers: &Layers<'_>, points: f64) -> Result<PlannedTest> {
        let runs = layers.get(|section| &section.runs);
        let runs = runs.map_or(Ok(1), |runs| self.validate_count("runs", runs))?;
        let public = self.seeds.first_public_seeds(self.source, runs)?;
        let hidden = self.hidden_seeds(layers)?;
        let seeds = (public.iter().map(|&value| Seed { value, hidden: false }))
            .chain(hidden.iter().map(|&value| Seed { value, hidden: !self.seeds.reveal }))
            .collect_vec();
        if seeds.is_empty() {
            let message =
                format!("{} has no runs; to leave it out, set `skip = true`", full_name(case));
            return Err(self.source.error_at(0, &message));
        }
        let rule = layers.rule().map_or(Ok(ScoringRule::All), |rule| {
            let read = ScoringRule::parse(rule.get_ref(), seeds.len() as u64);
            read.map_err(|message| {
                self.error_at_value(rule, &format!("{}: {message}", full_name(case)))
            })
        })?;
        let wall = layers.get(|section| &section.wall_seconds);
        let wall =
            self.validate_seconds("wall_seconds", wall.expect("the default policy has it"))?;
        // Some tests have their own clock or are always strict, so they do not use those settings.
        let has_own_clock = case.real_clock || case.kind == TestKind::World;
        let clock = (!has_own_clock).then(|| layers.get(|section| &section.clock)).flatten();
        Ok(PlannedTest {
            case: *case,
            points,
            rule,
            seeds,
            public_runs: public.len(),
            clock: case.effective_clock(clock.map_or(Clock::Virtual, |clock| *clock.get_ref())),
            wall,
            limits: self.run_limits(layers, wall)?,
            visibility: value_or_default(layers.get(|section| &section.visibility)),
            faults: self.faults_setting(case, layers)?,
            strict: !case.kind.is_strict() && value_or_default(layers.get(|one| &one.strict)),
        })
    }

    /// Returns the resource limits of a run whose time limit is `wall`.
    fn run_limits(&self, layers: &Layers<'_>, wall: Duration) -> Result<Limits> {
        let (own, default) = (&self.file.limits, &self.sections.shipped.limits);
        let cpu = layers.get(|section| &section.cpu_seconds);
        let cpu = cpu.map(|cpu| self.validate_seconds("cpu_seconds", cpu)).transpose()?;
        let cpu = cpu.unwrap_or(wall * 4 + CPU_TIME_FOR_HANG_REPORT);
        let memory = layers.get(|section| &section.memory_mb).expect("the default policy has it");
        let (file_mb, processes) = (
            setting_or_default(&own.file_mb, &default.file_mb),
            setting_or_default(&own.processes, &default.processes),
        );
        Ok(Limits {
            cpu_seconds: cpu.as_secs_f64().ceil() as u64,
            memory_mb: self.validate_size("memory_mb", memory)?,
            file_mb: self.validate_size("file_mb", file_mb)?,
            processes: self.validate_size("processes", processes)?,
        })
    }

    /// Returns the `faults` setting. Setting it is an error unless the test is a bounded scenario
    /// (a search of schedules), because it has no effect on other tests.
    fn faults_setting(&self, case: &TestCase, layers: &Layers<'_>) -> Result<usize> {
        match layers.get(|section| &section.faults) {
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
    fn hidden_seeds(&self, layers: &Layers<'_>) -> Result<&[u64]> {
        let there = self.seeds.hidden.as_slice();
        let Some(wanted) = layers.get(|section| &section.hidden_runs) else { return Ok(there) };
        let count = self.validate_count("hidden_runs", wanted)?;
        usize::try_from(count).ok().and_then(|count| there.get(..count)).ok_or_else(|| {
            let message = format!(
                "{count} hidden runs are requested, but there are only {} hidden seeds",
                there.len()
            );
            self.error_at_value(wanted, &message)
        })
    }

    fn validate_points(&self, points: &Spanned<f64>) -> Result<f64> {
        let rule = format!("points must be 0 or more, not {points}");
        self.validate_setting(points, |value| value.is_finite() && value >= 0.0, &rule)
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
