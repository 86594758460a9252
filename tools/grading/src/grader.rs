//! Grades one submission, from the build to the last run.

use std::{
    cell::{Cell, RefCell},
    collections::{HashSet, VecDeque},
    fs, io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::future::try_join_all;
use run_protocol::{
    Clock, FailureKind, FaultSelection, RunSpec, SearchParameters, Section, TestKind, TraceMode,
    course::{MY_TESTS_SUITE, is_my_test},
};
use runner::{
    bar::Bar,
    child,
    machine::{cpu_time_of_exited_children, describe_resource_shortage},
    order::new_run_spec,
    suites,
};
use tempfile::TempDir;
use tokio::time::{Instant, timeout_at};

use super::{
    blame,
    isolation::{self, EarlierRuns, Isolation, RunMode},
    policy::{NO_DEADLINE, PlannedTest, Seed},
    result::{RunGrade, Status, TestGrade},
    sandbox::{
        Capabilities, ReservedUids, Sandbox, env_var_entry, inherited_env_vars, path_env_var,
    },
    score_sheet::{ScoreSheet, run_that_could_not_start, to_run_grade},
    strays,
    submission::{BuildRisk, Files, ReplacedLab},
    text::format_points_with_noun,
};
use handout::{Lab, white_box};

/// The environment variables passed on to a run.
const INHERITED_ENV_VARS: [&str; 4] = ["LANG", "LC_ALL", "LD_LIBRARY_PATH", "TZ"];

/// The reason that a report gives for a skipped white-box test. Such a test uses the internals of
/// the guided handout, so it is not compiled for a solution that has its own design.
const WHITE_BOX_SKIP: &str = "this test applies only to a solution from a guided handout";

/// The extra time that a search of schedules gets after its time limit, to finish its current
/// schedule.
const SEARCH_GRACE_PERIOD: Duration = Duration::from_secs(30);

/// Builds one submission and runs its tests.
pub(super) struct Grader {
    pub(super) capabilities: Capabilities,
    pub(super) cache: PathBuf,
    /// The files to build: our workspace, with the student's files in place of our solution.
    pub(super) files: Files,
    /// The paths of the student's files among them.
    pub(super) submitted: HashSet<PathBuf>,
    /// Whether grading must stop unless the sandbox protects this machine from the code.
    pub(super) requires_sandbox: bool,
    /// Whether the policy has added crates to the manifests in `files`.
    pub(super) has_further_crates: bool,
    /// The possible explanations if the submission does not compile.
    pub(super) build_risks: Vec<BuildRisk>,
    /// The earlier labs for which `files` has our solution in place of the student's.
    pub(super) replaced_labs: Vec<ReplacedLab>,
    /// The folder whose Cargo configuration says where crates come from.
    pub(super) settings_folder: PathBuf,
    /// Present if some runs give each of the submission's servers its own process.
    pub(super) isolation: Option<Isolation>,
    /// The workspace whose compiled crates the first build starts from, such as that of the student
    /// who runs `lab hand-in`. If there is one, builds use its profile.
    pub(super) reused_workspace: Option<PathBuf>,
    /// The labs to build and test.
    pub(super) labs: Vec<Lab>,
    pub(super) jobs: usize,
    pub(super) build_limit: Duration,
    pub(super) total_limit: Duration,
    /// If true, no outside timeout will kill the grader. The submission's time limit is then
    /// measured in CPU time, so that it does not depend on the machine's load.
    pub(super) has_no_deadline: bool,
    /// If true, nobody will grade again with a higher `total_limit`, for example because it stands
    /// for a platform's timeout. The tests then take turns, and each is scored on the runs that it
    /// gets.
    pub(super) is_only_attempt: bool,
    /// Whether this grading took a typical time: something was built, but it was not the machine's
    /// first build.
    pub(super) is_typical: Cell<bool>,
    /// The instant from which the submission's time limit is counted, and the CPU time that child
    /// processes had used by then.
    started_at: Cell<(Instant, Duration)>,
    /// Holds all temporary files, and is deleted when this value is dropped.
    pub(super) folder: TempDir,
    /// The slot numbers that are not in use. Each concurrent run takes one, and the number selects
    /// the run's UID.
    slots: RefCell<Vec<usize>>,
    /// The reserved UIDs, one for each concurrent run.
    users: ReservedUids,
}

impl Grader {
    pub(super) fn new(
        cache: PathBuf,
        files: Files,
        labs: Vec<Lab>,
        jobs: usize,
    ) -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix("lab-grade-").tempdir()?;
        // Let other users traverse the folder but not list it, because a run may have its own UID.
        fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o711))?;
        fs::create_dir(folder.path().join("build"))?;
        for programs in ["programs", "tests"].map(|name| folder.path().join(name)) {
            fs::create_dir(&programs)?;
            fs::set_permissions(&programs, fs::Permissions::from_mode(0o755))?;
        }
        let capabilities = Capabilities::probe(folder.path(), corpus_folder().as_deref())?;
        Ok(Self {
            capabilities,
            cache,
            files,
            submitted: HashSet::new(),
            requires_sandbox: true,
            has_further_crates: false,
            build_risks: Vec::new(),
            replaced_labs: Vec::new(),
            settings_folder: PathBuf::new(),
            isolation: None,
            reused_workspace: None,
            labs,
            jobs,
            build_limit: Duration::MAX,
            total_limit: Duration::MAX,
            has_no_deadline: false,
            is_only_attempt: false,
            is_typical: Cell::new(false),
            started_at: Cell::new((Instant::now(), cpu_time_of_exited_children()?)),
            folder,
            slots: RefCell::new((0..jobs).rev().collect()),
            users: capabilities.reserve_uids(jobs)?,
        })
    }

    /// Builds the submission, runs all tests, and records the results on the sheet.
    pub(super) async fn grade(&self, sheet: &RefCell<ScoreSheet>) -> io::Result<()> {
        sheet.borrow_mut().grade.notes.extend(self.capabilities.missing_isolation_notes());
        if let Some(problem) = self.capabilities.describe_missing_sandbox()
            && self.requires_sandbox
        {
            return sheet.borrow_mut().abort_grading(&problem);
        }
        strays::adopt_orphans()?;
        let tests = sheet.borrow().planned_tests().to_vec();
        if let Err(problem) = self.try_to_start_runs(&tests).await {
            return sheet.borrow_mut().abort_grading(&problem);
        }
        if !self.build(sheet).await? {
            return Ok(());
        }
        let deadline = self.started_at.get().0
            + if self.has_no_deadline { NO_DEADLINE } else { self.total_limit };
        let planned = sheet.borrow().grade.tests.iter().map(|test| test.planned).sum();
        let bar = Bar::with_length(planned, "runs");
        let waiting = RefCell::new((0..sheet.borrow().grade.tests.len()).collect());
        let workers = (0..self.jobs).map(|_| self.run_waiting_tests(&waiting, sheet, &bar));
        timeout_at(deadline, try_join_all(workers)).await.unwrap_or(Ok(Vec::new()))?;
        if self.is_only_attempt {
            sheet.borrow_mut().score_unfinished_tests();
        }
        sheet.borrow_mut().grade.processor_seconds = self.cpu_time_used().as_secs_f64();
        bar.clear();
        self.kill_leftover_processes();
        self.add_failure_causes(sheet, deadline).await;
        self.run_extra_tests(sheet, deadline).await;
        if let Some(isolation) = &self.isolation {
            isolation.add_findings_about_threads(&mut sheet.borrow_mut());
        }
        self.finish_at_time_limit(&mut sheet.borrow_mut())
    }

    /// Completes the grade. Any test without a verdict is blamed on the submission's time limit.
    pub(super) fn finish_at_time_limit(&self, sheet: &mut ScoreSheet) -> io::Result<()> {
        let (seconds, unit) = (
            self.total_limit.as_secs_f64(),
            if self.has_no_deadline { " of CPU time" } else { "" },
        );
        sheet.finish_at_time_limit(&format!(
            "the submission exceeded its limit of {seconds} s{unit}"
        ))
    }

    /// Restarts the submission's clock, so that the time so far is not charged to it.
    pub(super) fn restart_clock(&self) -> io::Result<()> {
        self.started_at.set((Instant::now(), cpu_time_of_exited_children()?));
        Ok(())
    }

    /// Returns whether the submission has used more time than `limit`.
    pub(super) fn has_exceeded_time(&self, limit: Duration) -> bool {
        limit
            < if self.has_no_deadline {
                self.cpu_time_used()
            } else {
                self.started_at.get().0.elapsed()
            }
    }

    pub(super) fn cpu_time_used(&self) -> Duration {
        cpu_time_of_exited_children().unwrap_or_default().saturating_sub(self.started_at.get().1)
    }

    /// Returns the folder of the programs that contain the submission's code.
    pub(super) fn submission_programs_folder(&self) -> PathBuf {
        self.folder.path().join("programs")
    }

    /// Returns the folder of the test programs that do not contain the submission's code.
    pub(super) fn test_programs_folder(&self) -> PathBuf {
        self.folder.path().join("tests")
    }

    /// Performs one run after another of the tests whose indexes are in `waiting`. A test leaves the
    /// queue when further runs cannot change its points.
    async fn run_waiting_tests(
        &self,
        waiting: &RefCell<VecDeque<usize>>,
        sheet: &RefCell<ScoreSheet>,
        bar: &Bar,
    ) -> io::Result<()> {
        while !self.has_exceeded_time(self.total_limit) {
            let Some(index) = waiting.borrow_mut().pop_front() else { break };
            let planned = sheet.borrow().planned_test(index);
            let earlier = EarlierRuns::new(&sheet.borrow().grade.tests[index].runs);
            let slot = self.take_run_slot();
            let run = self.run_all_modes(&planned, earlier, slot).await;
            let is_finished = sheet.borrow_mut().record_run(index, run);
            self.run_omitted_official_tests(index, sheet, slot).await;
            self.release_run_slot(slot);
            let mut sheet = sheet.borrow_mut();
            if is_finished {
                sheet.write_reports()?;
            } else if self.is_only_attempt {
                waiting.borrow_mut().push_back(index);
            } else {
                waiting.borrow_mut().push_front(index);
            }
            let settled_runs = |test: &TestGrade| match test.status {
                Status::NotRun => test.runs.len() as u64,
                _ => test.planned,
            };
            let points = format_points_with_noun(sheet.grade.totals().points);
            bar.set_progress(sheet.grade.tests.iter().map(settled_runs).sum(), points);
        }
        Ok(())
    }

    /// Takes a slot number that no concurrent run is using. It selects the run's UID.
    pub(super) fn take_run_slot(&self) -> usize {
        self.slots.borrow_mut().pop().unwrap_or(0)
    }

    /// Makes a number from `take_run_slot` available to other runs again.
    pub(super) fn release_run_slot(&self, slot: usize) {
        self.slots.borrow_mut().push(slot);
    }

    /// Creates a temporary folder for one run. It is private, because a run may write its hidden
    /// seed there.
    pub(super) fn create_run_folder(&self) -> io::Result<TempDir> {
        let private = fs::Permissions::from_mode(0o700);
        tempfile::Builder::new().prefix("run-").permissions(private).tempdir_in(self.folder.path())
    }

    pub(super) fn kill_leftover_processes(&self) {
        if self.capabilities.can_leave_orphaned_processes() {
            strays::kill_orphaned_processes();
        }
    }

    /// Runs the test with its next seed. If the run must pass both with and without isolation, the
    /// first failure counts. A run in one process replaces an isolated run that skips itself, or
    /// that fails for lack of a thread.
    pub(super) async fn run_all_modes(
        &self,
        planned: &PlannedTest,
        earlier: EarlierRuns,
        slot: usize,
    ) -> RunGrade {
        let run_in = |mode| self.perform_run(planned, planned.seeds[earlier.count], slot, mode);
        let Some(isolation) = &self.isolation else { return run_in(RunMode::Shared).await };
        if earlier.needs_threads {
            return isolation.judge_run_with_threads(run_in(RunMode::Shared).await);
        }
        let has_time = !self.has_exceeded_time(self.total_limit / 2);
        let modes = isolation.required_run_modes(&planned.case, earlier, has_time);
        let mut shared = None;
        if modes.contains(&RunMode::Shared) {
            let run = run_in(RunMode::Shared).await;
            if run.failure.is_some() || !modes.contains(&RunMode::Isolated) {
                return run;
            }
            shared = Some(run);
        }
        let isolated = run_in(RunMode::Isolated).await;
        let needs_threads = isolation.excuses_failure(&isolated);
        if !needs_threads && isolated.skip_reason().is_none() {
            // Only a run in one process can tell which messages the checks do not recognise.
            let notes = shared.and_then(|run| run.unchecked).into_iter().chain(isolated.unchecked);
            let unchecked = notes.reduce(|first, second| format!("{first}\n\n{second}"));
            return RunGrade { unchecked, ..isolated };
        }
        let shared = match shared {
            Some(run) => run,
            None => run_in(RunMode::Shared).await,
        };
        if needs_threads { isolation.judge_run_with_threads(shared) } else { shared }
    }

    /// Performs one run. For a bounded scenario (a search of all schedules up to a number of
    /// faults), searches with each number of faults, fewest first.
    pub(super) async fn perform_run(
        &self,
        planned: &PlannedTest,
        seed: Seed,
        slot: usize,
        mode: RunMode,
    ) -> RunGrade {
        let mut run = self.run_with_fault_limit(0, planned, seed, slot, mode).await;
        for faults in 1..=planned.faults {
            if run.failure.is_none() {
                run = self.run_with_fault_limit(faults, planned, seed, slot, mode).await;
            }
        }
        run
    }

    /// Performs one run, and repeats it once if it may have been killed from outside. Code that
    /// kills itself fails again. `faults` is the maximum number of faults per schedule, and applies
    /// only if the test is a search of schedules.
    async fn run_with_fault_limit(
        &self,
        faults: usize,
        planned: &PlannedTest,
        seed: Seed,
        slot: usize,
        mode: RunMode,
    ) -> RunGrade {
        let attempt = || self.attempt_run(faults, planned, seed, slot, mode);
        let first = attempt().await;
        if first.may_have_been_killed { attempt().await } else { first }
    }

    /// Performs one run in a new temporary folder.
    async fn attempt_run(
        &self,
        faults: usize,
        planned: &PlannedTest,
        seed: Seed,
        slot: usize,
        mode: RunMode,
    ) -> RunGrade {
        let started = self
            .create_run_folder()
            .and_then(|own| Ok((self.command_for_run(own.path(), planned, slot, mode)?, own)));
        let run = match started {
            Ok((command, own)) => {
                let spec = build_run_spec(planned, seed, faults, own.path());
                let mut ended = child::run(command, &spec, None).await;
                if ended.is_test_unknown
                    && planned.case.kind == TestKind::Extra
                    && white_box::are_disabled(&self.files, suite_name(planned))
                {
                    ended.record.failure = None;
                    ended.record.sections = vec![Section::skipped(spec.test, WHITE_BOX_SKIP, 0.0)];
                }
                // Strip the grader's temporary path, which is of no use to a student.
                let prefix = format!("{}/", own.path().display());
                let printed = ended.output.text().replace(&prefix, "");
                if let Some(failure) = &mut ended.record.failure {
                    failure.message = failure.message.replace(&prefix, "");
                }
                let disk = blame::delete_run_folder(own);
                let mut run = to_run_grade(ended.record, seed.hidden, &printed);
                run.possible_machine_fault = ended.possible_machine_fault;
                run.may_have_been_killed = ended.may_have_been_killed;
                let program = self.submission_programs_folder().join(suite_name(planned));
                blame::review_failure(&mut run, planned, mode, &program, &disk);
                run
            }
            Err(error) => {
                let (kind, message) = describe_start_failure(&error);
                run_that_could_not_start(seed, kind, message)
            }
        };
        self.kill_leftover_processes();
        let strict = planned.strict && !planned.case.kind.is_strict();
        RunGrade { isolated: mode == RunMode::Isolated, strict, ..run }
    }

    /// Returns the command that starts a run in the folder `own`.
    pub(super) fn command_for_run(
        &self,
        own: &Path,
        planned: &PlannedTest,
        slot: usize,
        mode: RunMode,
    ) -> io::Result<tokio::process::Command> {
        let folder = if mode == RunMode::Isolated {
            self.test_programs_folder()
        } else {
            self.submission_programs_folder()
        };
        let suite = suite_name(planned);
        let program = folder.join(suite);
        if !program.is_file() {
            return Err(io::Error::other(format!(
                "the program {suite}, which contains this test, is missing"
            )));
        }
        self.sandboxed_command(own, planned, slot, &program)
    }

    /// Returns a command that starts `program` with the same sandbox and limits as a run of this
    /// test.
    pub(super) fn sandboxed_command(
        &self,
        own: &Path,
        planned: &PlannedTest,
        slot: usize,
        program: &Path,
    ) -> io::Result<tokio::process::Command> {
        let mut environment = inherited_env_vars(&INHERITED_ENV_VARS);
        environment.extend([
            path_env_var(None),
            env_var_entry("HOME", own),
            env_var_entry("TMPDIR", own),
            env_var_entry("RUST_BACKTRACE", "0"),
        ]);
        let (programs, tests) = (self.submission_programs_folder(), self.test_programs_folder());
        environment.push(env_var_entry(isolation::HOST_PROGRAMS_ENV_VAR, &programs));
        let mut sandbox = Sandbox::new(&self.capabilities, own).allow_reading([&programs, &tests]);
        if let Some(corpus) = corpus_folder() {
            environment.push(env_var_entry("CORPUS", &corpus));
            sandbox = sandbox.allow_reading([corpus]);
        }
        sandbox
            .with_limits(planned.limits)
            .with_user(self.users.uid_for_slot(slot))?
            .command(program, &environment)
    }
}

/// Returns the name of the program that contains this test.
fn suite_name(planned: &PlannedTest) -> &'static str {
    let is_mine = is_my_test(planned.case.name);
    if is_mine { MY_TESTS_SUITE } else { suites::crate_for_part(planned.case.part) }
}

/// Builds the specification of a run.
pub(super) fn build_run_spec(
    planned: &PlannedTest,
    seed: Seed,
    faults: usize,
    own: &Path,
) -> RunSpec {
    if planned.case.kind != TestKind::World {
        let usual = new_run_spec(
            &planned.case,
            seed.value,
            planned.clock,
            TraceMode::Off,
            Some(planned.wall),
        );
        return RunSpec { strict: usual.strict || planned.strict, is_graded: true, ..usual };
    }
    // The search stops by itself, but only after it finishes the current schedule.
    let wall = planned.wall + SEARCH_GRACE_PERIOD;
    let search = SearchParameters {
        faults,
        share: 0,
        shares: 1,
        part: 1.0,
        unreduced: false,
        seconds: planned.wall.as_secs_f64(),
        to_the_end: true,
        report: own.join("searched"),
        start: None,
    };
    RunSpec {
        play: FaultSelection::Search(search),
        is_graded: true,
        ..new_run_spec(&planned.case, seed.value, Clock::Virtual, TraceMode::Off, Some(wall))
    }
}

/// Returns the folder of Lab 1's input books, if `CORPUS` names one.
pub(super) fn corpus_folder() -> Option<PathBuf> {
    let chosen = std::env::var_os("CORPUS").filter(|folder| !folder.is_empty())?;
    PathBuf::from(chosen).canonicalize().ok()
}

/// Returns the kind of failure and the message for a run that could not start. Such a failure does
/// not count against the submission.
fn describe_start_failure(error: &io::Error) -> (FailureKind, String) {
    match describe_resource_shortage(error) {
        Some(lack) => (FailureKind::Machine, format!("the run could not be prepared; {lack}")),
        None => (FailureKind::Harness, format!("the run could not be prepared: {error}")),
    }
}
