//! Builds and runs the unit tests of a guided lab, and reads what they print.

use std::{
    io,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use run_protocol::course::Lab;
use runner::{build::build_tests_of_lab, family};
use tokio::{io::AsyncReadExt, process::Command, time::timeout};

/// How long the unit tests of one milestone may take. They need a few milliseconds.
const TIME_MAX: Duration = Duration::from_secs(2);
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
}

/// Why the unit tests have given no result.
pub(super) enum NoResult {
    CompileError,
    /// The process has ended during the test with this name, which may be empty.
    Crashed(String),
    /// The test with this name, which may be empty, has not ended in time.
    Hangs(String),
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
    /// Builds the tests of `lab` that cargo's option `target` selects.
    pub(super) async fn build(
        root: &Path,
        lab: &Lab,
        target: &str,
    ) -> io::Result<Result<Self, NoResult>> {
        let Some(executable) = build_tests_of_lab(root, lab, target).await? else {
            return Ok(Err(NoResult::CompileError));
        };
        let listing = Command::new(&executable).arg("--list").output().await?.stdout;
        let listing = String::from_utf8_lossy(&listing);
        let paths = listing.lines().filter_map(|line| line.strip_suffix(": test"));
        let paths = paths.map(str::to_owned).collect();
        Ok(Ok(Self {
            executable,
            folder: root.join(lab.solution_folder),
            lab_folder: lab.solution_folder,
            paths,
        }))
    }

    /// Runs the tests with these names. Returns those that fail, and why the rest has no result.
    pub(super) async fn run(
        &self,
        names: &[&str],
    ) -> io::Result<(Vec<(String, Panic)>, Option<NoResult>)> {
        let Some((printed, has_ended)) = self.output_of(names, false).await? else {
            return Ok((Vec::new(), None));
        };
        let is_complete = has_ended && printed.contains("\ntest result: ");
        let mut found = failures(&printed, self.lab_folder);
        // The program reports its failures only at its end. Only a backtrace, which takes longer
        // than all tests, leads from a panic in a library to the lab.
        if !is_complete || found.iter().any(|(_, panic)| panic.file.starts_with('/')) {
            let failed = started_tests(&printed).filter(|(_, result)| result.ends_with("FAILED"));
            let failed: Vec<_> = failed.map(|(name, _)| name).collect();
            let (again, _) = self.output_of(&failed, is_complete).await?.unwrap_or_default();
            found = Some(failures(&again, self.lab_folder))
                .filter(|it| !it.is_empty())
                .unwrap_or(found);
        }
        let last =
            started_tests(&printed).last().map(|(name, _)| name.to_owned()).unwrap_or_default();
        let problem = if has_ended { NoResult::Crashed(last) } else { NoResult::Hangs(last) };
        Ok((found, (!is_complete).then_some(problem)))
    }

    /// Returns what the tests with these names print, and whether their process has ended in time.
    /// Returns `None` if the program has none of them.
    async fn output_of(
        &self,
        names: &[&str],
        has_backtraces: bool,
    ) -> io::Result<Option<(String, bool)>> {
        let paths: Vec<_> = self.paths.iter().filter(|it| names.contains(&name_of(it))).collect();
        if paths.is_empty() {
            return Ok(None);
        }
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
        Ok(Some((String::from_utf8_lossy(&printed).into_owned(), ending.is_ok())))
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
