//! One grading, from the build to the last run.

use std::{
    cell::{Cell, RefCell},
    fs, io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::{TryStreamExt, stream};
use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use protocol::{
    Clock, FailureKind, Kind, NO_THREADS, Play, RunSpec, SearchOrder, TraceMode,
    course::{MY_TESTS, is_my_test},
};
use runner::{bar::Bar, child, machine::lack_of, order::order, suites};
use tempfile::TempDir;
use tokio::time::{Instant, timeout_at};

use super::{
    confine::{Confinement, Means, Users, variable, variables},
    judge::{self, Judge, Way},
    policy::{Planned, Seed},
    result::RunGrade,
    sheet::{Sheet, not_begun, run_grade},
    strays,
    submission::Files,
    text::points,
};
use handout::Lab;

/// What a run may know of our environment.
const VARIABLES: [&str; 5] = ["PATH", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "TZ"];

/// Said once, and not for each run.
const THREADS: &str = "its servers start threads, so its runs were not isolated: all servers of a run share one process and its memory";

/// In place of a deadline.
const FOR_EVER: Duration = Duration::from_secs(365 * 24 * 3600);

/// After the time of a search is over.
const SEARCH_ENDS_WITHIN: Duration = Duration::from_secs(30);

/// All that is needed to grade.
pub(super) struct Conductor {
    pub(super) means: Means,
    pub(super) cache: PathBuf,
    /// The workspace with the submission in its place.
    pub(super) files: Files,
    /// If there are runs in which the submission's servers have processes of their own.
    pub(super) judge: Option<Judge>,
    /// What is built and run.
    pub(super) labs: Vec<Lab>,
    pub(super) jobs: usize,
    pub(super) build_limit: Duration,
    pub(super) total_limit: Duration,
    /// Nobody ends us after a time. So a submission has its time on a processor, however busy the machine is.
    pub(super) is_patient: bool,
    /// Another submission takes as long: this was not the first build, and there was something to build.
    pub(super) is_usual: Cell<bool>,
    /// The submission's servers start threads, so they cannot have processes of their own.
    has_threads: Cell<bool>,
    /// When its time began, and what had been used of processors until then.
    begun: Cell<(Instant, Duration)>,
    /// For everything that goes when this goes.
    pub(super) folder: TempDir,
    /// Numbers of runs at the same time that are free.
    slots: RefCell<Vec<usize>>,
    /// For each of them.
    users: Users,
}

impl Conductor {
    pub(super) fn new(cache: PathBuf, files: Files, labs: Vec<Lab>, jobs: usize) -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix("lab-grade-").tempdir()?;
        // Others may pass, but not look around: a run may have a user of its own.
        fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o711))?;
        fs::create_dir(folder.path().join("build"))?;
        for programs in ["programs", "tests"].map(|name| folder.path().join(name)) {
            fs::create_dir(&programs)?;
            fs::set_permissions(&programs, fs::Permissions::from_mode(0o755))?;
        }
        let means = Means::probe(folder.path(), corpus().as_deref())?;
        Ok(Self {
            means,
            cache,
            files,
            judge: None,
            labs,
            jobs,
            build_limit: Duration::MAX,
            total_limit: Duration::MAX,
            is_patient: false,
            is_usual: Cell::new(false),
            has_threads: Cell::new(false),
            begun: Cell::new((Instant::now(), processor_time()?)),
            folder,
            slots: RefCell::new((0..jobs).rev().collect()),
            users: means.users_for(jobs)?,
        })
    }

    /// Builds and runs everything; what is found is on the sheet.
    pub(super) async fn conduct(&self, sheet: &RefCell<Sheet>) -> io::Result<()> {
        sheet.borrow_mut().grade.notes.extend(self.means.gaps());
        strays::adopt()?;
        if !self.build(sheet).await? {
            return Ok(());
        }
        let deadline = self.begun.get().0 + if self.is_patient { FOR_EVER } else { self.total_limit };
        let count = sheet.borrow().grade.tests.len();
        let (bar, done) = (Bar::of(count as u64, "tests"), Cell::new(0));
        let tests = stream::iter((0..count).map(Ok::<usize, io::Error>));
        let all = tests.try_for_each_concurrent(self.jobs, async |index| {
            self.test(index, sheet).await?;
            done.set(done.get() + 1);
            bar.show(done.get(), format!("{} points", points(sheet.borrow().grade.totals().points)));
            Ok(())
        });
        // What is not run until then has to be run again.
        timeout_at(deadline, all).await.unwrap_or(Ok(()))?;
        sheet.borrow_mut().grade.processor_seconds = self.processor_used().as_secs_f64();
        bar.clear();
        self.sweep();
        self.add_causes(sheet, deadline).await;
        self.run_extra_tests(sheet, deadline).await;
        if self.has_threads.get() {
            sheet.borrow_mut().add_finding(THREADS.to_owned());
        }
        let (seconds, whose) =
            (self.total_limit.as_secs_f64(), if self.is_patient { " of processor time" } else { "" });
        let why = format!(
            "it needs more than the {seconds} s{whose} that it may take\nfix: more total_seconds in the policy"
        );
        sheet.borrow_mut().give_up(&why)
    }

    /// What the first build on a machine takes is nobody's time.
    pub(super) fn restart_clock(&self) -> io::Result<()> {
        self.begun.set((Instant::now(), processor_time()?));
        Ok(())
    }

    /// Whether so much of the time for everything is over.
    fn has_used(&self, limit: Duration) -> bool {
        limit < if self.is_patient { self.processor_used() } else { self.begun.get().0.elapsed() }
    }

    fn processor_used(&self) -> Duration {
        processor_time().unwrap_or_default().saturating_sub(self.begun.get().1)
    }

    /// All programs with the submission in them.
    pub(super) fn programs(&self) -> PathBuf {
        self.folder.path().join("programs")
    }

    /// Tests without it.
    pub(super) fn tests(&self) -> PathBuf {
        self.folder.path().join("tests")
    }

    /// All runs of a test, one after the other, until its points are settled.
    async fn test(&self, index: usize, sheet: &RefCell<Sheet>) -> io::Result<()> {
        let planned = sheet.borrow().planned(index);
        let slot = self.take_slot();
        let mut needs_shared_memory = false;
        for place in 0..planned.seeds.len() {
            if self.has_used(self.total_limit) {
                break;
            }
            let run = self.run_all_ways(&planned, place, needs_shared_memory, slot).await;
            needs_shared_memory |= run.isolated && run.failure.is_some();
            if sheet.borrow_mut().add(index, run) {
                break;
            }
        }
        self.give_back(slot);
        sheet.borrow_mut().write()
    }

    pub(super) fn take_slot(&self) -> usize {
        self.slots.borrow_mut().pop().unwrap_or(0)
    }

    pub(super) fn give_back(&self, slot: usize) {
        self.slots.borrow_mut().push(slot);
    }

    /// For one run.
    pub(super) fn own_folder(&self) -> io::Result<TempDir> {
        tempfile::Builder::new().prefix("run-").tempdir_in(self.folder.path())
    }

    pub(super) fn sweep(&self) {
        if self.means.can_leave_processes() {
            strays::kill_strays();
        }
    }

    /// The run with seed number `place`; if it has to pass in two ways, the first failure counts.
    async fn run_all_ways(
        &self,
        planned: &Planned,
        place: usize,
        needs_shared_memory: bool,
        slot: usize,
    ) -> RunGrade {
        let is_time = !self.has_used(self.total_limit / 2);
        let ways = |judge: &Judge| judge.ways(&planned.case, place, needs_shared_memory, is_time);
        let judge = self.judge.as_ref().filter(|_| !self.has_threads.get());
        let [before @ .., last] = judge.map_or(&[Way::Shared][..], ways) else {
            unreachable!("there is always a way")
        };
        for way in before {
            let run = self.run(planned, planned.seeds[place], slot, *way).await;
            if run.failure.is_some() {
                return run;
            }
        }
        let run = self.run(planned, planned.seeds[place], slot, *last).await;
        if *last == Way::Isolated && self.may_have_threads() && wants_threads(&run) {
            // A server with a process of its own has one thread. That is our limit, and not an error.
            self.has_threads.set(true);
            return self.run(planned, planned.seeds[place], slot, Way::Shared).await;
        }
        run
    }

    /// Unless staff has asked for processes whatever happens.
    fn may_have_threads(&self) -> bool {
        self.judge.as_ref().is_some_and(|judge| !judge.isolates_always())
    }

    /// One run. Of a bounded scenario, a search for each number of faults, the fewest first.
    pub(super) async fn run(&self, planned: &Planned, seed: Seed, slot: usize, way: Way) -> RunGrade {
        let mut run = self.run_with(0, planned, seed, slot, way).await;
        for faults in 1..=planned.faults {
            if run.failure.is_none() {
                run = self.run_with(faults, planned, seed, slot, way).await;
            }
        }
        run
    }

    async fn run_with(
        &self,
        faults: usize,
        planned: &Planned,
        seed: Seed,
        slot: usize,
        way: Way,
    ) -> RunGrade {
        let started =
            self.own_folder().and_then(|own| Ok((self.command(own.path(), planned, slot, way)?, own)));
        let run = match started {
            Ok((command, own)) => {
                let spec = spec(planned, seed, faults, own.path());
                let mut ended = child::run(command, &spec, None).await;
                // Where the grader has its folders is of no use to a student.
                let place = format!("{}/", own.path().display());
                let printed = ended.output.text().replace(&place, "");
                if let Some(failure) = &mut ended.record.failure {
                    failure.message = failure.message.replace(&place, "");
                }
                // It may have made folders that only it could empty; they go with the rest, or with the machine.
                own.close().ok();
                run_grade(ended.record, seed.hidden, &printed)
            }
            Err(error) => {
                let (kind, message) = fault(&error);
                not_begun(seed, kind, message)
            }
        };
        self.sweep();
        let strict = planned.strict && !planned.case.kind.is_strict();
        RunGrade { isolated: way == Way::Isolated, strict, ..run }
    }

    /// What starts a run in its own folder.
    pub(super) fn command(
        &self,
        own: &Path,
        planned: &Planned,
        slot: usize,
        way: Way,
    ) -> io::Result<tokio::process::Command> {
        let folder = if way == Way::Isolated { self.tests() } else { self.programs() };
        let is_mine = is_my_test(planned.case.name);
        let suite = if is_mine { MY_TESTS } else { suites::of_part(planned.case.part) };
        let program = folder.join(suite);
        if !program.is_file() {
            return Err(io::Error::other(format!("there is no {suite}, which has this test")));
        }
        self.command_of(own, planned, slot, &program)
    }

    /// What starts a program that may do no more than a run of this test.
    pub(super) fn command_of(
        &self,
        own: &Path,
        planned: &Planned,
        slot: usize,
        program: &Path,
    ) -> io::Result<tokio::process::Command> {
        let mut environment = variables(&VARIABLES);
        environment.extend([variable("HOME", own), variable("TMPDIR", own), variable("RUST_BACKTRACE", "0")]);
        let (programs, tests) = (self.programs(), self.tests());
        environment.push(variable(judge::HOSTS, &programs));
        let mut confinement = Confinement::new(&self.means, own).reading([&programs, &tests]);
        if let Some(corpus) = corpus() {
            environment.push(variable("CORPUS", &corpus));
            confinement = confinement.reading([corpus]);
        }
        confinement.limited(planned.limits).owned_by(self.users.of(slot))?.command(program, &environment)
    }
}

/// What all processes that we have started, and that have ended, have had of processors.
fn processor_time() -> io::Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let micros = usage.user_time().num_microseconds() + usage.system_time().num_microseconds();
    Ok(Duration::from_micros(micros.unsigned_abs()))
}

/// Whether a run has failed because a server wanted a thread.
fn wants_threads(run: &RunGrade) -> bool {
    run.failure.as_ref().is_some_and(|failure| failure.message.contains(NO_THREADS))
}

/// What a run is to do.
fn spec(planned: &Planned, seed: Seed, faults: usize, own: &Path) -> RunSpec {
    if planned.case.kind != Kind::World {
        let usual = order(&planned.case, seed.value, planned.clock, TraceMode::Off, Some(planned.wall));
        return RunSpec { strict: usual.strict || planned.strict, ..usual };
    }
    // It ends by itself, but not in the middle of a schedule.
    let wall = planned.wall + SEARCH_ENDS_WITHIN;
    let search = SearchOrder {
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
        play: Play::Search(search),
        ..order(&planned.case, seed.value, Clock::Virtual, TraceMode::Off, Some(wall))
    }
}

/// Books for Lab 1, if somebody has chosen some.
fn corpus() -> Option<PathBuf> {
    let chosen = std::env::var_os("CORPUS").filter(|folder| !folder.is_empty())?;
    PathBuf::from(chosen).canonicalize().ok()
}

/// Why a run could not begin; that is not held against the submission.
fn fault(error: &io::Error) -> (FailureKind, String) {
    match lack_of(error) {
        Some(lack) => (FailureKind::Machine, format!("the run could not be prepared; {lack}")),
        None => (FailureKind::Harness, format!("the run could not be prepared: {error}")),
    }
}
