//! Checks that a job run by the real programs either gives the same result as `mrsequential` or
//! fails and reports the cause, even if one worker sees different files or runs a different
//! application.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader, Read},
    os::unix::fs::symlink,
    path::PathBuf,
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use nix::{
    sys::{
        signal::{Signal, kill},
        stat::Mode,
        wait::{WaitPidFlag, WaitStatus, waitpid},
    },
    unistd::{Pid, mkfifo},
};
use tempfile::TempDir;

const COORDINATOR: &str = env!("CARGO_BIN_EXE_mrcoordinator");
const WORKER_PROGRAM: &str = env!("CARGO_BIN_EXE_mrworker");
const SEQUENTIAL_PROGRAM: &str = env!("CARGO_BIN_EXE_mrsequential");

/// A working directory with the inputs `a` and `b`.
struct WorkingDirectory(TempDir);

impl WorkingDirectory {
    fn new() -> Self {
        let directory = Self(tempfile::tempdir().unwrap());
        directory.write("a", "pear plum plum\n");
        directory.write("b", "fig\n");
        directory
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.path(name), contents).unwrap();
    }

    fn start(&self, program: &str, arguments: &[&str]) -> Process {
        self.start_with_input(program, arguments, Stdio::null())
    }

    fn start_with_input(&self, program: &str, arguments: &[&str], input: Stdio) -> Process {
        let mut command = Command::new(program);
        command.args(arguments).current_dir(&self.0).stdin(input).stderr(Stdio::piped());
        Process(command.spawn().unwrap())
    }

    fn start_worker(&self, app: &str) -> Process {
        self.start(WORKER_PROGRAM, &[app, "--threads=1", "--retry=20"])
    }

    /// Starts a worker, and waits until it has stopped in its first map task.
    fn start_worker_and_wait_until_stopped(&self) -> Process {
        self.write("mr-worker-stop-map", "");
        let worker = self.start_worker("stop");
        let status = waitpid(worker.pid(), Some(WaitPidFlag::WUNTRACED)).unwrap();
        assert!(matches!(status, WaitStatus::Stopped(..)), "{status:?}");
        worker
    }

    /// Returns the sorted lines of all output files.
    fn sorted_output_lines(&self) -> Vec<String> {
        let texts = (0..10)
            .filter_map(|reduce| fs::read_to_string(self.path(&format!("mr-out-{reduce}"))).ok());
        let mut lines: Vec<String> = texts.collect::<String>().lines().map(str::to_owned).collect();
        lines.sort_unstable();
        lines
    }
}

/// A process that is killed when it is dropped.
struct Process(Child);

impl Process {
    fn pid(&self) -> Pid {
        Pid::from_raw(self.0.id().try_into().unwrap())
    }

    /// Waits for the exit status `code`, and returns the standard error output.
    #[track_caller]
    fn expect_exit_code(mut self, code: i32) -> String {
        // The limit only keeps a failing test from hanging.
        for _ in 0..6000 {
            if let Some(status) = self.0.try_wait().unwrap() {
                let mut errors = String::new();
                self.0.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
                assert_eq!(status.code(), Some(code), "{errors}");
                return errors;
            }
            thread::sleep(Duration::from_millis(10));
        }
        panic!("the process did not exit");
    }

    #[track_caller]
    fn expect_failure(self, message: &str) {
        let errors = self.expect_exit_code(1);
        assert!(errors.contains(message), "{message:?} is missing in: {errors}");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

const EXPECTED_WORD_COUNTS: [&str; 3] = ["fig 1", "pear 1", "plum 2"];

#[test]
fn a_path_that_depends_on_the_process_is_refused() {
    let directory = WorkingDirectory::new();
    symlink("/dev/stdin", directory.path("link")).unwrap();
    let on_linux =
        ["/proc/self/fd/0", "/proc/self/cwd/a"].into_iter().filter(|_| cfg!(target_os = "linux"));
    for path in ["/dev/stdin", "/dev/fd/0", "link"].into_iter().chain(on_linux) {
        let input = File::open(directory.path("a")).unwrap().into();
        let coordinator = directory.start_with_input(COORDINATOR, &[path], input);
        coordinator.expect_failure(&format!("{path} names a different file in each process"));
    }
}

#[test]
fn ordinary_links_are_followed() {
    let directory = WorkingDirectory::new();
    symlink(".", directory.path("here")).unwrap();
    symlink("here/a", directory.path("link")).unwrap();
    let coordinator = directory.start(COORDINATOR, &["link", "here/here/b"]);
    directory.start_worker("wc").expect_exit_code(0);
    coordinator.expect_exit_code(0);
    assert_eq!(directory.sorted_output_lines(), EXPECTED_WORD_COUNTS);
}

#[test]
fn a_file_without_fixed_contents_is_refused() {
    let directory = WorkingDirectory::new();
    mkfifo(&directory.path("pipe"), Mode::S_IRWXU).unwrap();
    directory.start(COORDINATOR, &["pipe"]).expect_failure("not a regular file");
    if cfg!(target_os = "linux") {
        directory
            .start(COORDINATOR, &["/proc/version"])
            .expect_failure("does not have the size that the file system reports");
    }
}

#[test]
fn a_job_fails_if_an_input_file_changes() {
    // The second text has the same size as the original contents of `b`, so only the modification
    // time reveals that change.
    for text in ["fig date\n", "nut\n"] {
        let directory = WorkingDirectory::new();
        let file = File::options().write(true).open(directory.path("b")).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
        let coordinator = directory.start(COORDINATOR, &["a", "b"]);
        let worker = directory.start_worker_and_wait_until_stopped();
        directory.write("b", text);
        kill(worker.pid(), Signal::SIGCONT).unwrap();
        coordinator.expect_failure("b has changed since the job began");
        assert_eq!(directory.sorted_output_lines(), [""; 0]);
    }
}

#[test]
fn a_worker_with_another_application_is_refused() {
    let directory = WorkingDirectory::new();
    let coordinator = directory.start(COORDINATOR, &["a", "b"]);
    let first = directory.start_worker_and_wait_until_stopped();
    directory
        .start_worker("indexer")
        .expect_failure("this job runs `stop`, but this worker runs `indexer`");
    kill(first.pid(), Signal::SIGCONT).unwrap();
    coordinator.expect_exit_code(0);
    assert_eq!(directory.sorted_output_lines(), EXPECTED_WORD_COUNTS);
}

#[test]
fn the_application_and_its_argument_survive_a_restart() {
    let directory = WorkingDirectory::new();
    let start = || directory.start(COORDINATOR, &["--checkpoint=save", "--reducers=1", "a", "b"]);
    let coordinator = start();
    // This worker completes one map task, and is killed in the second.
    let mut first = directory.start(
        WORKER_PROGRAM,
        &["grep:plum", "--threads=1", "--retry=20", "--die-before-rename=2"],
    );
    first.0.wait().unwrap();
    drop(coordinator);
    let coordinator = start();
    directory
        .start_worker("grep:fig")
        .expect_failure("this job runs `grep:plum`, but this worker runs `grep:fig`");
    directory.start_worker("grep:plum").expect_exit_code(0);
    coordinator.expect_exit_code(0);
    assert_eq!(directory.sorted_output_lines(), ["a: pear plum plum (1x)"]);
}

#[test]
fn a_rebuilt_worker_resumes_a_job_only_if_builds_may_be_mixed() {
    let directory = WorkingDirectory::new();
    let arguments = ["--checkpoint=save", "--reducers=1", "a", "b"];
    let coordinator = directory.start(COORDINATOR, &arguments);
    let worker = ["wc", "--threads=1", "--retry=20"];
    let start_and_die = |program: &str, rename: &str| {
        let arguments = [&worker[..], &["--die-before-rename", rename]].concat();
        directory.start(program, &arguments).0.wait().unwrap().code()
    };
    assert_eq!(start_and_die(WORKER_PROGRAM, "2"), None);
    drop(coordinator);
    // Another process writes the copies. If this one did, a process that another test starts could
    // inherit the open file, which then could not be executed.
    let script = "cp \"$0\" copy && cp copy rebuilt && echo >> rebuilt";
    directory.start("sh", &["-c", script, WORKER_PROGRAM]).expect_exit_code(0);
    let [copy, rebuilt] =
        ["copy", "rebuilt"].map(|name| directory.path(name).display().to_string());
    let coordinator = directory.start(COORDINATOR, &arguments);
    directory.start(&rebuilt, &worker).expect_failure("another build");
    assert_eq!(start_and_die(&copy, "1"), None, "a copy must get a task");
    drop(coordinator);
    let coordinator = directory.start(COORDINATOR, &[&arguments[..], &["--mix-builds"]].concat());
    directory.start(&rebuilt, &worker).expect_exit_code(0);
    coordinator.expect_exit_code(0);
    assert_eq!(directory.sorted_output_lines(), EXPECTED_WORD_COUNTS);
}

#[test]
fn an_address_with_a_host_and_a_port_uses_tcp() {
    let directory = WorkingDirectory::new();
    let mut coordinator = directory.start(COORDINATOR, &["--listen=127.0.0.1:0", "a", "b"]);
    let mut line = String::new();
    BufReader::new(coordinator.0.stderr.as_mut().unwrap()).read_line(&mut line).unwrap();
    let address = line.trim().strip_prefix("listening on tcp://").expect(&line);
    directory
        .start(WORKER_PROGRAM, &["wc", "--threads=1", "--coordinator", address])
        .expect_exit_code(0);
    coordinator.expect_exit_code(0);
    assert_eq!(directory.sorted_output_lines(), EXPECTED_WORD_COUNTS);
}

#[test]
fn a_worker_prints_a_note_if_a_combining_mark_splits_a_word() {
    const EXPECTED_NOTE: &str = "note: marks, line 2: the combining mark U+093F";
    let text = "plain\r\nकिताब re\u{301}sume\u{301}\r\n";
    let utf16: Vec<u8> =
        format!("\u{FEFF}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16] {
        let directory = WorkingDirectory::new();
        directory.write("marks", bytes);
        let coordinator = directory.start(COORDINATOR, &["marks"]);
        let errors = directory.start_worker("wc").expect_exit_code(0);
        assert!(errors.contains(EXPECTED_NOTE), "{errors}");
        coordinator.expect_exit_code(0);
        assert_eq!(
            directory.sorted_output_lines(),
            ["plain 1", "re 1", "sume 1", "क 1", "त 1", "ब 1"]
        );
        for (app, has_note) in [("wc", true), ("indexer", true), ("grep:a", false)] {
            let arguments = ["--overwrite", app, "marks"];
            let errors = directory.start(SEQUENTIAL_PROGRAM, &arguments).expect_exit_code(0);
            assert_eq!(errors.contains(EXPECTED_NOTE), has_note, "{app}: {errors}");
        }
    }
}
