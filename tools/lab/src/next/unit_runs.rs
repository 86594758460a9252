//! Builds and runs the unit tests of a guided lab, and reads what they print.

use std::{
    io,
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, Instant},
};

use run_protocol::course::Lab;
use runner::{build::build_tests_of_lab, family};
use tokio::{io::AsyncReadExt, process::Command, time::timeout};

/// How long the unit tests of one milestone may take. They need a few milliseconds.
const TIME_MAX: Duration = Duration::from_secs(2);
/// Once tests that crash or hang have taken this long, no further test starts. A loop in a basic
/// function would otherwise cost [`TIME_MAX`] in every test.
const LOST_TIME_MAX: Duration = Duration::from_secs(5);
/// Limits the tests to 1 GiB, which macOS ignores, and to five seconds of CPU time. That ends an
/// endless loop even if this process is killed.
const WITH_LIMITS: &str = "ulimit -d 1048576 2>/dev/null; ulimit -t 5; exec \"$0\" \"$@\"";
/// The start of the line in which a test prints the input that it is about to use.
const INPUT_PREFIX: &str = "input: ";

/// The compiled unit tests of a lab.
pub(super) struct UnitTestProgram {
    executable: PathBuf,
    /// The lab's folder, in which cargo would start the tests too.
    folder: PathBuf,
    /// The same folder, relative to the workspace.
    lab_folder: &'static str,
    /// The names of all tests, with their modules.
    paths: Vec<String>,
    /// The time that processes have taken which have crashed or hung.
    lost_time: Duration,
}

/// Why a unit test has neither passed nor failed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NoResult {
    CompileError,
    Crashes,
    Hangs,
    Ignored,
    Missing,
    /// Other tests have used up the time.
    NotRun,
}

/// The tests that have not passed, by their names.
#[derive(Default)]
pub(super) struct Results {
    pub(super) failed: Vec<(String, Panic)>,
    pub(super) without_result: Vec<(String, NoResult)>,
}

impl Results {
    /// Returns the results of tests that have none, for the same reason.
    pub(super) fn none_of(names: &[&str], reason: NoResult) -> Self {
        let without_result = names.iter().map(|name| ((*name).to_owned(), reason)).collect();
        Self { failed: Vec::new(), without_result }
    }
}

/// The panic with which a unit test has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Panic {
    /// The input that the test has printed last.
    pub(super) input: String,
    /// The other lines that were printed after that input.
    pub(super) prints: Vec<String>,
    pub(super) file: String,
    pub(super) line: u32,
    pub(super) message: String,
}

impl UnitTestProgram {
    /// Builds the tests of `lab` that cargo's option `target` selects. Returns `None` if they do not
    /// compile.
    pub(super) async fn build(root: &Path, lab: &Lab, target: &str) -> io::Result<Option<Self>> {
        let Some(executable) = build_tests_of_lab(root, lab, target).await? else {
            return Ok(None);
        };
        let listing = Command::new(&executable).arg("--list").output().await?.stdout;
        let listing = String::from_utf8_lossy(&listing);
        let paths = listing.lines().filter_map(|line| line.strip_suffix(": test"));
        let paths = paths.map(str::to_owned).collect();
        Ok(Some(Self {
            executable,
            folder: root.join(lab.solution_folder),
            lab_folder: lab.solution_folder,
            paths,
            lost_time: Duration::ZERO,
        }))
    }

    /// Runs the tests with these names. If one crashes or hangs, the rest runs in a new process.
    pub(super) async fn run(&mut self, names: &[&str]) -> io::Result<Results> {
        let exists = |name: &&str| self.paths.iter().any(|path| name_of(path) == *name);
        let (mut waiting, missing): (Vec<_>, Vec<_>) = names.iter().copied().partition(exists);
        let mut results = Results::none_of(&missing, NoResult::Missing);
        while !waiting.is_empty() && self.lost_time < LOST_TIME_MAX {
            let start = Instant::now();
            let (printed, has_ended) = self.output_of(&waiting, false).await?;
            let is_complete = has_ended && printed.contains("\ntest result: ");
            results.failed.extend(self.failures_in(&printed, is_complete).await?);
            let started: Vec<_> = started_tests(&printed).collect();
            let ignored = started.iter().filter(|(_, result)| result.starts_with(" ignored"));
            results.without_result.extend(ignored.map(|it| (it.0.to_owned(), NoResult::Ignored)));
            if is_complete {
                return Ok(results);
            }
            self.lost_time += start.elapsed();
            let last = started.last().map_or(waiting[0], |(name, _)| name);
            let reason = if has_ended { NoResult::Crashes } else { NoResult::Hangs };
            results.without_result.push((last.to_owned(), reason));
            waiting.retain(|name| *name != last && started.iter().all(|it| it.0 != *name));
        }
        results.without_result.extend(Results::none_of(&waiting, NoResult::NotRun).without_result);
        Ok(results)
    }

    /// Returns the failed tests of a process that has printed this.
    async fn failures_in(
        &self,
        printed: &str,
        is_complete: bool,
    ) -> io::Result<Vec<(String, Panic)>> {
        let found = failures(printed, self.lab_folder);
        let failed = started_tests(printed).filter(|(_, result)| result.ends_with("FAILED"));
        let failed: Vec<_> = failed.map(|(name, _)| name).collect();
        // The program reports its failures only at its end. Only a backtrace, which takes longer
        // than all tests, leads from a panic in a library to the lab.
        let needs_backtrace = found.iter().any(|(_, panic)| panic.file.starts_with('/'));
        if failed.is_empty() || (is_complete && !needs_backtrace) {
            return Ok(found);
        }
        let (again, _) = self.output_of(&failed, is_complete).await?;
        Ok(Some(failures(&again, self.lab_folder)).filter(|it| !it.is_empty()).unwrap_or(found))
    }

    /// Returns what the tests with these names print, and whether their process has ended in time.
    async fn output_of(&self, names: &[&str], has_backtraces: bool) -> io::Result<(String, bool)> {
        let paths = self.paths.iter().filter(|it| names.contains(&name_of(it)));
        let mut command = Command::new("sh");
        command.args(["-c", WITH_LIMITS]).arg(&self.executable);
        command.args(["--test-threads=1", "--color=never", "--exact"]).args(paths);
        command
            .env("RUST_BACKTRACE", u8::from(has_backtraces).to_string())
            .env_remove("RUST_TEST_NOCAPTURE");
        command.current_dir(&self.folder);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        // Dropping the group kills the process.
        let (mut child, _group) = family::start(&mut command)?;
        let (mut output, mut printed) = (child.stdout.take().expect("it is piped"), Vec::new());
        let ending = timeout(TIME_MAX, output.read_to_end(&mut printed)).await;
        Ok((String::from_utf8_lossy(&printed).into_owned(), ending.is_ok()))
    }
}

/// Returns a test's name without its modules.
fn name_of(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Returns the name of each test that a test program has started, with the rest of its line.
fn started_tests(printed: &str) -> impl Iterator<Item = (&str, &str)> {
    let started = printed.lines().filter_map(|it| it.strip_prefix("test ")?.split_once(" ..."));
    started.map(|(path, result)| (name_of(path), result))
}

/// Returns the name and the panic of each failed test in the output of a test program.
fn failures(printed: &str, lab_folder: &str) -> Vec<(String, Panic)> {
    let (reports, _summary) = printed.rsplit_once("\nfailures:\n").unwrap_or_default();
    let reports = reports.split("\n---- ").filter_map(|it| it.split_once(" stdout ----\n"));
    reports
        .map(|(path, report)| (name_of(path).to_owned(), first_panic(report, lab_folder)))
        .collect()
}

/// Parses the output of one failed test. A later panic, for example of the test after one of its
/// tasks has panicked, is only a consequence of the first.
fn first_panic(report: &str, lab_folder: &str) -> Panic {
    let (mut panic, mut lines) = (Panic::default(), report.lines());
    for line in lines.by_ref() {
        let heading = line.strip_prefix("thread '").and_then(|it| it.split_once(" panicked at "));
        if let Some(location) = heading.and_then(|(_, place)| parse_location(place)) {
            (panic.line, panic.file) = location;
            break;
        } else if let Some(input) = line.strip_prefix(INPUT_PREFIX) {
            panic = Panic { input: input.to_owned(), ..Panic::default() };
        } else if !line.is_empty() {
            panic.prints.push(line.to_owned());
        }
    }
    let is_end = |line: &str| {
        line.is_empty()
            || ["note: run with", "stack backtrace:"].iter().any(|it| line.starts_with(it))
    };
    panic.message = lines.by_ref().take_while(|line| !is_end(line)).collect::<Vec<_>>().join("\n");
    // A backtrace names the files below the working directory relative to it.
    let frame = lines.find_map(|line| parse_location(line.trim().strip_prefix("at ./")?));
    if let Some((line, file)) = frame.filter(|_| panic.file.starts_with('/')) {
        (panic.line, panic.file) = (line, format!("{lab_folder}/{file}"));
    }
    panic
}

/// Returns the line and the file in a text such as `src/log.rs:12:5`.
fn parse_location(location: &str) -> Option<(u32, String)> {
    let mut fields = location.trim_end_matches(':').rsplitn(3, ':').skip(1);
    Some((fields.next()?.parse().ok()?, fields.next()?.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_has_its_last_input_and_its_first_panic() {
        let printed = "\nrunning 2 tests\ntest a::one ... FAILED\ntest two ... ok\n\nfailures:\n\n\
            ---- a::one stdout ----\ninput: 1\nold\ninput: 2\nnew\n\n\
            thread 'a::one' (7) panicked at raft/src/log.rs:12:5:\ntoo\nlarge\n\
            note: run with `RUST_BACKTRACE=1`\n\n\
            thread 'a::one' (7) panicked at raft/tests/a.rs:3:1:\nlater\n\n\n\
            failures:\n    a::one\n\ntest result: FAILED. 1 passed; 1 failed\n";
        let expected = Panic {
            input: "2".into(),
            prints: vec!["new".into()],
            file: "raft/src/log.rs".into(),
            line: 12,
            message: "too\nlarge".into(),
        };
        assert_eq!(failures(printed, "raft"), [("one".to_owned(), expected)]);
        assert_eq!(Vec::from_iter(started_tests(printed)), [("one", " FAILED"), ("two", " ok")]);
    }

    #[test]
    fn a_panic_in_a_library_is_placed_at_the_line_of_the_lab() {
        let report = "thread 'a' (7) panicked at /rustc/core/time.rs:9:1:\noverflow\n\
            stack backtrace:\n  0: sub\n    at /rustc/core/time.rs:9:1\n\
            1: tick\n    at ./src/rules.rs:20:3\n  2: a\n    at ./tests/a.rs:5:1\n";
        let Panic { file, line, message, .. } = first_panic(report, "raft");
        assert_eq!((&*file, line, &*message), ("raft/src/rules.rs", 20, "overflow"));
    }
}
