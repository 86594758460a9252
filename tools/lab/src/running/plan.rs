//! Plans the runs. Every problem with the request is detected here, before the first run.

use std::{
    fmt,
    fs::{self, OpenOptions},
    io,
    num::{NonZeroU64, NonZeroUsize},
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use run_protocol::{
    Clock, FaultSelection, RunSpec, TestCase, TestKind, TraceMode, course::lab_of_part,
    schedule::Schedule,
};
use runner::{
    exit::{NOTHING_MATCHED, USAGE_ERROR},
    order::new_run_spec,
    output::print_note,
    replace::{TRACE_MARKER, check_may_overwrite},
    seed,
    select::SelectionError,
    suites::{self, Suite},
};

use crate::{
    cli::{self, OutputFormat},
    running::extra_tests,
};

/// The reason why the request is refused before any test runs.
#[derive(Debug)]
pub(crate) enum RequestError {
    /// A pattern is invalid or matches no test.
    Unmatched(SelectionError),
    /// The options do not fit together, or the trace file cannot be written.
    Usage(String),
}

impl RequestError {
    /// Returns the exit status for this refusal.
    fn exit_code(&self) -> u8 {
        match self {
            Self::Unmatched(SelectionError::Nothing { .. } | SelectionError::Filtered { .. }) => {
                NOTHING_MATCHED
            }
            Self::Unmatched(SelectionError::BadExpression { .. }) | Self::Usage(_) => USAGE_ERROR,
        }
    }
}

impl RequestError {
    /// Prints why nothing was run, and returns the exit status.
    pub(crate) fn print(&self) -> u8 {
        print_note(&format!("error: {self}"));
        self.exit_code()
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unmatched(unmatched) => unmatched.fmt(f),
            Self::Usage(reason) => reason.fmt(f),
        }
    }
}

/// All runs of one invocation of `lab test`.
pub(crate) struct Plan {
    /// The tests, grouped by package.
    pub(crate) cases: Vec<TestCase>,
    /// The Go packages, such as `6.824/raft`, whose official tests are all in `cases`.
    pub(crate) whole: Vec<&'static str>,
    /// Runs per test.
    pub(crate) runs: NonZeroU64,
    /// Seed of the first run of every test.
    pub(crate) seed: u64,
    /// If this is not empty, it has the seed of each of `cases`.
    listed_seeds: Vec<u64>,
    pub(crate) clock: Clock,
    /// The number of parallel runs.
    pub(crate) jobs: NonZeroUsize,
    /// Overrides the clock's default time limit per run.
    pub(crate) timeout: Option<Duration>,
    pub(crate) trace: Option<PathBuf>,
    pub(crate) check_determinism: bool,
    /// The schedule file whose faults replace the random ones. The path is leaked, so that `Job`
    /// can be `Copy`.
    pub(crate) schedule: Option<&'static Path>,
    pub(crate) format: OutputFormat,
    /// Whether the text is that of `go test -v`, or `None` to follow each test's edition.
    pub(crate) verbose: Option<bool>,
    /// If true, warnings fail official tests too.
    strict: bool,
    /// Extra tests that were not requested. Each is run once, and then with further seeds while
    /// there is time.
    pub(crate) beyond: Vec<TestCase>,
    /// If true, a failed run is not repeated at once, because one failure is chosen and explained
    /// after all runs.
    pub(crate) explains_one_failure: bool,
}

/// One combination of test and seed.
#[derive(Clone, Copy)]
pub(crate) struct Job {
    /// The job's index in the plan.
    pub(crate) index: u64,
    pub(crate) case: TestCase,
    pub(crate) seed: u64,
    /// The schedule file whose faults replace the random ones, copied from the plan.
    pub(crate) schedule: Option<&'static Path>,
    /// If true, a warning fails the run.
    pub(crate) strict: bool,
}

/// A set of runs that has its own workers, and so its own limit on parallel runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Queue {
    Ordinary,
    /// Runs that wait for real processes, as in Lab 1, and leave the CPUs to the ordinary ones.
    MostlyAsleep,
}

impl Plan {
    /// Builds the plan from the command line.
    pub(crate) fn new(args: cli::TestArgs) -> Result<Self, RequestError> {
        // No pattern means all tests, so `--extra` is implied.
        let extra = args.choice.extra || args.choice.patterns.is_empty();
        let all = suites::cases();
        let mut cases = args.choice.select(&all, extra).map_err(RequestError::Unmatched)?;
        if args.format == OutputFormat::Summary {
            let with_extra = args.choice.select(&all, true).map_err(RequestError::Unmatched)?;
            cases =
                with_extra.into_iter().filter(|case| case.early || cases.contains(case)).collect();
        }
        let repeated = args.runs.get() > 1 || args.check_determinism;
        let cases = if repeated { without_threaded_tests(cases) } else { cases };
        // The report names the plan's seed, so it must be that of a saved test that runs alone.
        let saved_seed = if let [only] = cases[..] { only.seed } else { None };
        let mut plan = Self {
            whole: fully_selected_packages(&all, &cases),
            cases: group_by_package(cases),
            runs: args.runs,
            seed: saved_seed.or(args.seed).unwrap_or_else(seed::random),
            listed_seeds: Vec::new(),
            clock: args.clock,
            jobs: args.jobs.unwrap_or_else(cpu_core_count),
            timeout: args.timeout,
            trace: args.trace,
            check_determinism: args.check_determinism,
            strict: args.strict || args.figure2 || args.schedule.is_some(),
            schedule: args.schedule.map(|file| &*file.leak()),
            format: if args.figure2 { OutputFormat::Figure2 } else { args.format },
            verbose: args.verbose,
            beyond: Vec::new(),
            explains_one_failure: false,
        };
        plan.validate()?;
        plan.beyond = extra_tests::quick_extra_tests(&plan);
        plan.explains_one_failure =
            plan.is_text_report_of_single_runs() && plan.cases.len() + plan.beyond.len() > 1;
        Ok(plan)
    }

    /// Plans these runs on the virtual clock. Each has a test and a seed.
    pub(crate) fn of_runs(runs: &[(TestCase, u64)], jobs: Option<NonZeroUsize>) -> Self {
        Self {
            cases: runs.iter().map(|(case, ..)| *case).collect(),
            whole: Vec::new(),
            runs: NonZeroU64::MIN,
            seed: 0,
            listed_seeds: runs.iter().map(|(_, seed)| *seed).collect(),
            clock: Clock::Virtual,
            jobs: jobs.unwrap_or_else(cpu_core_count),
            timeout: None,
            trace: None,
            check_determinism: false,
            schedule: None,
            format: OutputFormat::Text,
            verbose: None,
            strict: false,
            beyond: Vec::new(),
            explains_one_failure: true,
        }
    }

    /// Returns the number of requested runs. On overflow it returns `u64::MAX`, which is harmless
    /// because so many runs would never finish anyway.
    pub(crate) fn len(&self) -> u64 {
        self.runs.get().saturating_mul(self.cases.len() as u64)
    }

    /// Returns the run at `index`. Every test runs once before any test runs with the next seed, so
    /// that a test that always fails shows up in the first minute of a long series of runs. The
    /// unrequested extra tests come last.
    pub(crate) fn job_at(&self, index: u64) -> Option<Job> {
        let (tests, asked) = (self.cases.len() as u64, self.len());
        let (cases, place, round) = match index.checked_sub(asked) {
            None => (&self.cases, index % tests, index / tests),
            Some(_) if self.beyond.is_empty() => return None,
            Some(place) => {
                (&self.beyond, place % self.beyond.len() as u64, place / self.beyond.len() as u64)
            }
        };
        // Further rounds in real time would only take CPU time from the requested tests.
        let is_last = round > 0 && self.beyond.iter().all(|case| case.real_clock);
        if index >= asked && (is_last || round >= extra_tests::SEEDS_PER_EXTRA_TEST) {
            return None;
        }
        let place = usize::try_from(place).ok()?;
        let case = *cases.get(place)?;
        let listed = self.listed_seeds.get(place).copied();
        let seed = case.seed.or(listed).unwrap_or(self.seed.wrapping_add(round));
        let strict = self.strict || case.kind.is_strict();
        Some(Job { index, case, seed, schedule: self.schedule, strict })
    }

    /// Returns whether the user requested this run.
    pub(crate) fn is_requested(&self, job: &Job) -> bool {
        job.index < self.len()
    }

    /// Returns the queue from which a worker takes this run, or `None` if the run is exempt from
    /// the limit on parallel runs.
    pub(crate) fn queue_of(&self, job: &Job) -> Option<Queue> {
        let may_overlap = self.jobs > NonZeroUsize::MIN && self.runs == NonZeroU64::MIN;
        // The official tests of real processes sleep for up to a minute, and their timing checks
        // have whole seconds to spare. The checks of rules, whose runs are listed, wait for events.
        // Some other extra tests have less time, so those stay in a queue.
        let has_time = job.case.kind == TestKind::Official || !self.listed_seeds.is_empty();
        let only_sleeps = has_time && runs_programs(&job.case);
        if may_overlap && (job.case.kind == TestKind::Threaded || only_sleeps) {
            // These tests mostly wait, and should not delay other runs.
            None
        } else if may_overlap && job.case.real_clock {
            Some(Queue::MostlyAsleep)
        } else {
            Some(Queue::Ordinary)
        }
    }

    /// Returns whether each test runs once and the results are written as text.
    pub(crate) fn is_text_report_of_single_runs(&self) -> bool {
        self.runs == NonZeroU64::MIN && self.format == OutputFormat::Text
    }

    /// Returns whether each test runs with many seeds and the results are written as text, without
    /// a determinism check. This is also called a soak run.
    pub(crate) fn is_text_report_of_many_runs(&self) -> bool {
        self.runs.get() > 1 && self.format == OutputFormat::Text && !self.check_determinism
    }

    /// Returns the clock to name in the report: the real clock if all tests require it, and
    /// otherwise the requested clock.
    pub(crate) fn effective_clock(&self) -> Clock {
        if self.cases.iter().all(|case| case.real_clock) { Clock::Real } else { self.clock }
    }

    /// Returns whether the seed determines all randomness that the code under test gets from the
    /// system.
    pub(crate) fn seed_controls_all_randomness(&self) -> bool {
        self.suites().iter().all(|suite| suite.listing.seedable)
    }

    /// Returns the suites that contain the tests.
    pub(crate) fn suites(&self) -> Vec<&'static Suite> {
        let has_one =
            |suite: &&Suite| self.cases.iter().any(|case| suite.listing.tests.contains(case));
        suites::all().iter().filter(has_one).collect()
    }

    /// Returns the specification for one run of `job`.
    pub(crate) fn spec(&self, job: &Job, trace: TraceMode) -> RunSpec {
        let play = self
            .schedule
            .map_or(FaultSelection::Chance, |file| FaultSelection::Schedule(file.to_owned()));
        RunSpec {
            play,
            strict: job.strict,
            ..new_run_spec(&job.case, job.seed, self.clock, trace, self.timeout)
        }
    }

    /// Checks that the options fit together, that the schedule can be read, and that the trace can
    /// be written.
    fn validate(&self) -> Result<(), RequestError> {
        let refuse = |reason: &str| Err(RequestError::Usage(reason.to_owned()));
        if self.check_determinism && self.clock == Clock::Real {
            return refuse(
                "--check-determinism needs the virtual clock, because runs in real time always differ",
            );
        }
        if let Some(file) = self.schedule {
            if self.effective_clock() == Clock::Real {
                return refuse(
                    "--schedule needs the virtual clock, because a run in real time cannot be controlled",
                );
            }
            if let Err(error) = Schedule::read_from_file(file) {
                return refuse(&format!("the schedule {} cannot be read: {error}", file.display()));
            }
        }
        match &self.trace {
            Some(_) if self.len() > 1 => refuse(&format!(
                "--trace writes one run into one file, but this command would make {} runs; \
                 name one test (with make: TEST=TestName) and leave out --runs",
                self.len()
            )),
            Some(file) => check_writable(file).or_else(|error| refuse(&error.to_string())),
            None => Ok(()),
        }
    }
}

/// Returns whether the test starts its lab's programs as real processes, as in MapReduce.
pub(crate) fn runs_programs(case: &TestCase) -> bool {
    !lab_of_part(case.part).programs.is_empty()
}

/// Checks that `file` can be opened for writing, as the run will later open it, without changing
/// its contents.
fn check_writable(file: &Path) -> io::Result<()> {
    check_may_overwrite(file, TRACE_MARKER)?;
    let existed = file.exists();
    OpenOptions::new().append(true).create(true).open(file).map_err(|error| {
        io::Error::other(format!("cannot write the trace to {}: {error}", file.display()))
    })?;
    if !existed {
        // Remove the new file, so that nothing is left if the run never writes it.
        fs::remove_file(file).ok();
    }
    Ok(())
}

/// Removes the tests on real threads, unless all of `cases` use the real clock. One run of such a
/// test takes a second, which is as long as a thousand runs of other tests.
fn without_threaded_tests(mut cases: Vec<TestCase>) -> Vec<TestCase> {
    if cases.iter().any(|case| !case.real_clock) {
        cases.retain(|case| case.kind != TestKind::Threaded);
    }
    cases
}

/// Groups the tests by package, with the packages in the order of their first test.
fn group_by_package(cases: Vec<TestCase>) -> Vec<TestCase> {
    let mut packages: Vec<&str> = Vec::new();
    for case in &cases {
        if !packages.contains(&case.go_package()) {
            packages.push(case.go_package());
        }
    }
    let mut cases = cases;
    cases.sort_by_key(|case| packages.iter().position(|package| *package == case.go_package()));
    cases
}

/// Returns the packages whose official tests are all among `cases`.
fn fully_selected_packages(all: &[TestCase], cases: &[TestCase]) -> Vec<&'static str> {
    let is_missing = |package: &str| {
        let mut official = all
            .iter()
            .filter(|case| case.go_package() == package && case.kind == TestKind::Official);
        official.any(|case| !cases.contains(case))
    };
    let mut packages: Vec<_> = cases.iter().map(TestCase::go_package).collect();
    packages.dedup();
    packages.retain(|package| !is_missing(package));
    packages
}

/// Returns the number of CPU cores, or 1 if it is unknown.
pub(crate) fn cpu_core_count() -> NonZeroUsize {
    thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}
