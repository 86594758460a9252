//! The fixture of each test: a directory with the books that are the jobs' input, a fresh working
//! directory inside it, and the processes that run there.

use std::{
    env,
    ffi::OsStr,
    fmt::Display,
    fs,
    marker::PhantomData,
    os::unix::fs::{MetadataExt, symlink},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use run_protocol::{Failure, FailureKind, Section};
use simulator::{Sim, StepGuard};
use tokio::process::Command;

use super::{
    panic_verdict::{PanicRecord, PanicReporter, PanicVerdict},
    process::Process,
    solution::{Adapter, RegisteredSolution, Solution},
    started::ProcessList,
    stuck_job,
    test_folder::{self, TestFolder},
};
use crate::interface::{COORDINATOR, SEQUENTIAL, WORKER};

/// In the course's script, workers start this long after the coordinator.
const WORKER_START_DELAY: Duration = Duration::from_secs(1);
/// The polling interval when waiting for another process to do something.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The seed of the generated input texts.
const INPUT_TEXT_SEED: u64 = 6824;
/// The application that makes its worker exit or stall at random.
const CRASHING_APP: &str = "crash";

/// The harness as the tests use it.
pub type JobHarness = Harness<RegisteredSolution>;

/// The harness of a MapReduce test: a working directory and everything needed to run jobs in it.
/// Dropping it removes all its files, unless the test has failed. Each process is killed when its
/// own handle is dropped.
pub struct Harness<S> {
    /// The simulation that runs this test.
    pub sim: Sim,
    /// Title of the test.
    name: &'static str,
    root: TestFolder,
    /// The paths of the input files, as they are passed to the programs.
    pub files: Vec<String>,
    /// Whether the input files are the course's books, for which the correct output is known.
    pub real_books: bool,
    started: ProcessList,
    worker_panics: PanicVerdict,
    pub(crate) panics: PanicRecord,
    /// A lower bound on the size of the correct output for the books.
    output_bytes_min: Arc<AtomicU64>,
    solution: PhantomData<fn() -> S>,
}

impl<S: Solution> Harness<S> {
    /// Sets up the input files and prints the test's title.
    pub fn new(sim: &Sim, name: &'static str) -> Self {
        Self::with_books(sim, name, create_temporary_folder())
    }

    /// Works like `new`, for a test that writes its own input files.
    pub(crate) fn without_books(sim: &Sim, name: &'static str) -> Self {
        Self::in_folder(sim, name, create_temporary_folder())
    }

    fn with_books(sim: &Sim, name: &'static str, root: TestFolder) -> Self {
        let (files, real_books) = prepare_input_books(S::adapter(), root.path());
        Self { files, real_books, ..Self::in_folder(sim, name, root) }
    }

    fn in_folder(sim: &Sim, name: &'static str, root: TestFolder) -> Self {
        if prints_script_lines(sim) {
            sim.begin_section(&format!("*** Starting {name} test."));
        }
        let started = ProcessList::default();
        prepare_folder(sim, &started, root.path());
        let (traced, clock) = (started.clone(), sim.clone());
        sim.add_event_source(move || traced.timeline(&clock));
        let counted = started.clone();
        sim.set_work_done_reporter(move || {
            let progress = counted.describe_job_progress();
            counted.headline().into_iter().fold(progress, |text, line| format!("{text}\n{line}"))
        });
        let worker_panics =
            if sim.checks().is_strict() { PanicVerdict::Failure } else { PanicVerdict::Warning };
        Self {
            sim: sim.clone(),
            name,
            root,
            files: Vec::new(),
            real_books: false,
            started,
            worker_panics,
            panics: PanicRecord::default(),
            output_bytes_min: Arc::new(AtomicU64::new(1)),
            solution: PhantomData,
        }
    }

    /// Runs all further jobs in `root`, and removes the files of the earlier ones.
    pub(crate) fn move_to(&mut self, root: TestFolder) {
        prepare_folder(&self.sim, &self.started, root.path());
        self.root = root;
    }

    /// Lets workers end with a panic. This is for extra tests that apply to any design, and that
    /// ignore the workers' exit statuses.
    pub(crate) fn ignoring_worker_panics(self) -> Self {
        Self { worker_panics: PanicVerdict::Ignored, ..self }
    }

    /// Makes the test fail early if all workers fail and leave the job unfinished. This is for
    /// tests that run one job on the books, and replace no worker.
    pub(crate) fn ending_if_all_workers_fail(self) -> Self {
        let (sim, processes) = (self.sim.clone(), self.started.clone());
        let (folder, bytes_min) = (self.working_directory(), Arc::clone(&self.output_bytes_min));
        tokio::spawn(async move {
            stuck_job::wait_after_errors(&processes, &folder, &bytes_min).await;
            let outcome = "All workers have failed, and the job's output is incomplete.";
            let lines: Vec<_> = processes.headline().into_iter().chain([outcome.into()]).collect();
            sim.note_failure(FailureKind::Check, lines.join("\n"), "", 0);
        });
        self
    }

    /// Returns a sentence about a process that has failed or is silent, if there is one.
    pub(crate) fn headline(&self) -> Option<String> {
        self.started.headline()
    }

    /// Returns the working directory of all processes.
    pub fn working_directory(&self) -> PathBuf {
        self.root.path().join("mr-tmp")
    }

    /// Adds an input file, and returns the path to pass to the programs.
    pub fn write_input(&self, name: &str, contents: impl AsRef<[u8]>) -> String {
        fs::write(self.root.path().join(name), contents).expect("an input file can be written");
        format!("../{name}")
    }

    /// Starts a program of the lab in the working directory.
    pub fn start(&self, program: &str, arguments: &[impl AsRef<OsStr>]) -> Process {
        self.start_in(&self.working_directory(), program, arguments)
    }

    /// Starts a program of the lab in another directory.
    pub fn start_in(
        &self,
        folder: &Path,
        program: &str,
        arguments: &[impl AsRef<OsStr>],
    ) -> Process {
        // Make the coordinator record its events in a journal file, unless the test passes its own
        // `--journal` option.
        let is_named = |argument: &&_| {
            AsRef::<OsStr>::as_ref(*argument).to_string_lossy().starts_with("--journal")
        };
        let has_journal =
            program == COORDINATOR && !arguments.iter().any(|argument| is_named(&argument));
        let command = lab_command(program, arguments, folder);
        self.start_command(command, program, has_journal, None)
    }

    /// Starts a program of the lab after a shell command that sets up limits or signals, such as
    /// `ulimit -n 64`.
    pub fn start_after_shell_command(
        &self,
        order: &str,
        program: &str,
        arguments: &[impl AsRef<OsStr>],
    ) -> Process {
        let script = format!("{order} exec \"$0\" \"$@\"");
        let mut command = Command::new("sh");
        command.args(["-c", &script]).arg(programs_directory().join(program)).args(arguments);
        command.current_dir(self.working_directory());
        self.start_command(command, program, false, None)
    }

    /// Starts a program of the lab with this numeric environment variable.
    fn start_with_variable(
        &self,
        program: &str,
        variable: (&str, usize),
        arguments: &[impl AsRef<OsStr>],
    ) -> Process {
        let command = lab_command(program, arguments, &self.working_directory());
        self.start_command(command, program, program == COORDINATOR, Some(variable))
    }

    /// Starts a command that runs `program`, with its output in a new log file.
    fn start_command(
        &self,
        command: Command,
        program: &str,
        has_journal: bool,
        variable: Option<(&str, usize)>,
    ) -> Process {
        let panics = PanicReporter {
            sim: self.sim.clone(),
            verdict: if program == WORKER { self.worker_panics } else { PanicVerdict::Failure },
            processes: self.started.clone(),
            record: self.panics.clone(),
            folder: command.as_std().get_current_dir().expect("it has been set").to_owned(),
        };
        let place = self.started.add(program, &self.root.path().join("logs"), has_journal);
        if program == WORKER && command.as_std().get_args().any(|it| it == CRASHING_APP) {
            place.record_crashing_app();
        }
        Process::start(command, program, variable, place, panics)
    }

    /// Starts a new round, which is one of several jobs or cases in a test. If this round fails,
    /// the report omits the processes of earlier rounds.
    #[track_caller]
    pub fn begin_round(&self, what: impl Display) -> StepGuard {
        self.started.hide_exited_processes();
        self.sim.begin_step(what)
    }

    /// Starts a coordinator for all books.
    pub fn start_coordinator_for_books(&self, options: &[&str]) -> Process {
        self.start_coordinator_for_files(&self.files, options)
    }

    /// Starts a coordinator for these files.
    pub fn start_coordinator_for_files(&self, files: &[String], options: &[&str]) -> Process {
        let mut arguments = to_owned_arguments(options);
        arguments.extend_from_slice(files);
        self.start(COORDINATOR, &arguments)
    }

    /// Starts a coordinator that may reassign a task after one second. A coordinator that ignores
    /// the variable `MR_TIMEOUT` waits the usual ten seconds.
    pub(crate) fn coordinator_with_short_task_timeout(&self, files: &[String]) -> Process {
        self.start_with_variable(COORDINATOR, ("MR_TIMEOUT", 1), files)
    }

    /// Starts a worker that runs one task at a time, like the course's. It gets only the course's
    /// argument; the reference worker reads its thread count from the environment.
    pub fn start_single_threaded_worker(&self, app: &str) -> Process {
        self.start_with_variable(WORKER, ("MR_THREADS", 1), &[app])
    }

    /// Starts a worker that waits for the coordinator if it is not running yet.
    pub fn start_worker_with_connect_retry(&self, app: &str, options: &[&str]) -> Process {
        self.start(
            WORKER,
            &[
                to_owned_arguments(&["--retry=20"]),
                to_owned_arguments(options),
                to_owned_arguments(&[app]),
            ]
            .concat(),
        )
    }

    /// Starts a coordinator as the course's script does, and gives it time to start listening. It
    /// gets only the course's arguments. The environment tells it how many workers to expect, so
    /// that a worker that connects after the others have finished still learns that the job is
    /// over.
    pub async fn start_coordinator_expecting(&self, workers: usize) -> Process {
        let coordinator =
            self.start_with_variable(COORDINATOR, ("MR_WORKERS", workers), &self.files);
        tokio::time::sleep(WORKER_START_DELAY).await;
        coordinator
    }

    /// Runs the sequential reference program on all books, and returns all output lines in byte
    /// order.
    pub async fn run_sequential(&self, app: &str) -> Vec<String> {
        let correct = self.run_sequential_on_files(app, &self.files).await;
        let bytes = correct.iter().map(|line| line.len() as u64).sum();
        self.output_bytes_min.store(bytes, Ordering::Relaxed);
        correct
    }

    /// Runs the sequential reference program on these files, and returns all output lines in byte
    /// order. The output files are removed.
    pub async fn run_sequential_on_files(&self, app: &str, files: &[String]) -> Vec<String> {
        self.remove_outputs();
        let mut process = self.start(SEQUENTIAL, &[&[app.to_owned()], files].concat());
        let status = process.wait_for_exit().await;
        self.sim
            .check(status.success(), format!("mrsequential {app}: {status}\n{}", process.output()));
        let correct = self.merged_output_lines();
        self.remove_outputs();
        correct
    }

    /// Removes all `mr-out*`.
    pub fn remove_outputs(&self) {
        for name in self.file_names().iter().filter(|name| name.starts_with("mr-out")) {
            fs::remove_file(self.working_directory().join(name))
                .expect("a listed file still exists");
        }
    }

    /// Returns all nonempty lines of `mr-out*` in byte order.
    pub fn merged_output_lines(&self) -> Vec<String> {
        let outputs = self.file_names().into_iter().filter(|name| name.starts_with("mr-out"));
        let texts = outputs.map(|name| {
            test_folder::read_text(&self.working_directory().join(name))
                .expect("outputs can be read")
        });
        let mut lines: Vec<String> =
            texts.flat_map(|text| text.lines().map(str::to_owned).collect::<Vec<_>>()).collect();
        lines.retain(|line| !line.is_empty());
        lines.sort_unstable();
        lines
    }

    /// Returns the names of all files in the working directory.
    pub fn file_names(&self) -> Vec<String> {
        let entries =
            fs::read_dir(self.working_directory()).expect("the working directory is there");
        let mut names: Vec<String> = entries
            .map(|entry| {
                entry.expect("a directory entry can be read").file_name().to_string_lossy().into()
            })
            .collect();
        names.sort_unstable();
        names
    }

    /// Returns whether the working directory contains a file of this name.
    pub fn exists(&self, name: &str) -> bool {
        self.working_directory().join(name).exists()
    }

    /// Waits until other processes have made `condition` true.
    #[track_caller]
    pub fn wait_until(&self, what: &str, condition: impl Fn() -> bool) -> impl Future<Output = ()> {
        let step = self.sim.begin_step(format!("waiting until {what}"));
        async move {
            while !condition() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            drop(step);
        }
    }

    /// Fails with the course's message unless `holds` is true. The message is preceded by the
    /// programs' error messages or a sentence about a failed process, and followed by the rule that
    /// was broken.
    #[track_caller]
    pub fn check(&self, holds: bool, message: &str) {
        if !holds {
            let errors = self.started.error_messages();
            let mut lines: Vec<String> =
                errors.iter().map(|error| format!("--- {error}")).collect();
            lines.push(message.to_owned());
            if let Some(headline) = self.headline().filter(|_| errors.is_empty()) {
                // Go's test output has the course's message in its first line.
                let at = if prints_script_lines(&self.sim) { 0 } else { lines.len() };
                lines.insert(at, headline);
            }
            let rule = self.started.describe_broken_rule();
            lines.extend(rule.map(|rule| format!("{}{rule}", Failure::CAUSE_PREFIX)));
            if prints_script_lines(&self.sim) {
                lines.push(format!("--- {} test: FAIL", self.name));
            }
            self.sim.fail(lines.join("\n"));
        }
    }

    /// Checks that the sorted, nonempty lines of `mr-out*` equal `correct`, the output of the
    /// sequential reference program.
    #[track_caller]
    pub fn check_merged_output(&self, app: &str, correct: &[String]) {
        let merged = self.merged_output_lines();
        let message = format!("--- {app} output is not the same as mr-correct-{app}.txt");
        self.check(
            merged == correct,
            &format!("{message}\n{}", describe_first_difference(&merged, correct)),
        );
    }

    /// Checks that nothing is left but the results and the applications' own files.
    #[track_caller]
    pub fn check_no_leftover_files(&self) {
        let names = self.file_names();
        let left: Vec<_> = names
            .iter()
            .filter(|name| !name.starts_with("mr-out-") && !name.starts_with("mr-worker-"))
            .collect();
        self.check(left.is_empty(), &format!("--- left behind: {left:?}"));
    }

    /// Waits for all of `workers` to exit, and checks their exit statuses. The course ignores exit
    /// statuses, and its own skeleton exits with status 1 once the coordinator is gone, so an
    /// official test only warns of a failure status.
    pub async fn wait_and_check_exit_statuses(&self, workers: impl IntoIterator<Item = Process>) {
        for mut worker in workers {
            let status = worker.wait_for_exit().await;
            if self.sim.checks().is_strict() {
                self.check(status.success(), &format!("--- {} ended with {status}", worker.name()));
            } else if !status.success() {
                let message = format!(
                    "{} ended with {status}; after a successful job, every process should exit with 0",
                    worker.name()
                );
                self.sim.checks().report_warning("exit status", message);
            }
        }
    }

    /// Reports that the test has passed.
    pub fn report_passed(&self) {
        self.sim.report_section_passed(Section {
            title: format!("*** Starting {} test.", self.name),
            warning: String::new(),
            line: format!("--- {} test: PASS", self.name),
            seconds: self.sim.now().as_secs_f64(),
            servers: self.started.count(),
            rpcs: 0,
            bytes: 0,
            operations: 0,
        });
    }
}

/// Creates the subfolders of a test's folder, and arranges that it is kept if the test fails.
fn prepare_folder(sim: &Sim, started: &ProcessList, folder: &Path) {
    for name in ["mr-tmp", "logs"] {
        fs::create_dir(folder.join(name)).expect("a subdirectory can be made");
    }
    let (reported, clock, folder) = (started.clone(), sim.clone(), folder.to_owned());
    // The reporter is called only when the test fails.
    sim.set_server_state_reporter(move || {
        let files = test_folder::describe_files(&folder.join("mr-tmp"));
        let kept = test_folder::keep(&folder)
            .map(|()| format!("the job's files and logs are kept in {}", folder.display()));
        // A graded run has no timeline, and its folder is out of the student's reach.
        let prints =
            clock.trace_file().map(|_| reported.describe_last_prints(&folder.join("logs")));
        reported
            .report(&clock)
            .into_iter()
            .chain(prints.into_iter().flatten())
            .chain(files)
            .chain(kept)
            .collect()
    });
}

/// Returns the command that runs a program of the lab in `folder`.
fn lab_command(program: &str, arguments: &[impl AsRef<OsStr>], folder: &Path) -> Command {
    let mut command = Command::new(programs_directory().join(program));
    command.args(arguments).current_dir(folder);
    command
}

/// Returns whether the test prints the same lines as the course's test script. The tests of Spring
/// 2026 do not, because that course no longer has the script.
fn prints_script_lines(sim: &Sim) -> bool {
    sim.part() != crate::official::spring_2026::LAB_PART
}

/// Returns whether this is the name of a job's output file.
pub fn is_result_file_name(name: &str) -> bool {
    let number = name.strip_prefix("mr-out-").and_then(|number| number.parse::<u32>().ok());
    number.is_some_and(|number| name == format!("mr-out-{number}"))
}

/// Converts command-line arguments to owned strings.
pub fn to_owned_arguments(arguments: &[&str]) -> Vec<String> {
    arguments.iter().copied().map(str::to_owned).collect()
}

/// Describes the first difference between two sorted lists of lines.
pub(crate) fn describe_first_difference(merged: &[String], correct: &[String]) -> String {
    let at = merged.iter().zip(correct).take_while(|(a, b)| a == b).count();
    let (found, wanted) = (merged.get(at), correct.get(at));
    let what = match (found, wanted) {
        (Some(found), Some(wanted)) if found.split(' ').next() == wanted.split(' ').next() => {
            format!("the output has `{found}`, and should have `{wanted}`")
        }
        (Some(found), Some(wanted)) if found < wanted => {
            format!("the output has the unexpected line `{found}`")
        }
        (Some(found), None) => format!("the output has the unexpected line `{found}`"),
        (_, Some(wanted)) => format!("`{wanted}` is missing in the output"),
        (None, None) => "none".into(),
    };
    format!("    first difference, line {} of the sorted output: {what}", at + 1)
}

fn create_temporary_folder() -> TestFolder {
    TestFolder::create_in(&env::temp_dir()).expect("a temporary directory can be made")
}

/// Creates a directory on a different file system from the system's temporary directory. Returns
/// `None` if no such file system is writable.
pub(crate) fn temp_dir_on_other_file_system() -> Option<TestFolder> {
    let device = |folder: &Path| fs::metadata(folder).map(|metadata| metadata.dev()).ok();
    // Some programs look up the temporary directory, and others assume `/tmp`.
    let temporary = [env::temp_dir(), "/tmp".into()].map(|folder| device(&folder));
    let folders = [PathBuf::from("/dev/shm"), programs_directory()];
    let others = folders.into_iter().filter(|folder| !temporary.contains(&device(folder)));
    others.filter_map(|folder| TestFolder::create_in(&folder).ok()).next()
}

/// Returns the directory of the lab's programs, which are next to the current executable.
fn programs_directory() -> PathBuf {
    let own = env::current_exe().expect("the path of the executable is available");
    own.parent().expect("a program is in a folder").to_owned()
}

/// Puts the books in `root`. They are generated, unless `CORPUS` names a folder. Returns their
/// paths relative to a subdirectory of `root`, and whether their results are known.
fn prepare_input_books(adapter: &dyn Adapter, root: &Path) -> (Vec<String>, bool) {
    let chosen = env::var_os("CORPUS")
        .filter(|folder| !folder.is_empty())
        .map(|folder| adapter.workspace().join(folder));
    match chosen {
        Some(folder) => link_books(&folder, root),
        None => adapter.generate_books(root, INPUT_TEXT_SEED).expect("books can be written"),
    }
    let mut names: Vec<String> = fs::read_dir(root)
        .expect("the new directory can be listed")
        .map(|entry| {
            entry.expect("a directory entry can be read").file_name().to_string_lossy().into_owned()
        })
        .filter(|name| name.ends_with(".txt"))
        .collect();
    names.sort_unstable();
    let total: u64 =
        names.iter().map(|name| fs::metadata(root.join(name)).map_or(0, |file| file.len())).sum();
    let first = fs::read_to_string(root.join("pg-being_ernest.txt")).unwrap_or_default();
    let real = total == 3_301_104 && first.contains("The Importance of Being Earnest");
    (names.iter().map(|name| format!("../{name}")).collect(), real)
}

/// Creates a symbolic link in `root` to each `*.txt` file in `folder`.
fn link_books(folder: &Path, root: &Path) {
    let entries = fs::read_dir(folder)
        .unwrap_or_else(|error| panic!("cannot list {}: {error}", folder.display()));
    let mut count = 0;
    for path in entries.map(|entry| entry.expect("a directory entry can be read").path()) {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if name.ends_with(".txt") {
            let path = path.canonicalize().expect("a listed file still exists");
            symlink(path, root.join(name)).expect("a link can be made");
            count += 1;
        }
    }
    assert!(count > 0, "there is no *.txt in {}", folder.display());
}
