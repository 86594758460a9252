//! Runs the relevant tests of a patched build, seed by seed, until one fails.

use std::{
    io,
    num::NonZeroUsize,
    path::{Path, PathBuf},
    process::Stdio,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use run_protocol::TestKind;
use runner::suites;
use serde::Deserialize;
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, BufReader, Lines},
    process::{Child, ChildStdout, Command},
};

use super::results::{Detection, Verdict, Verdicts};

/// The time limit, in seconds, of one run on the virtual clock. It is a hundred times what the
/// slowest test takes. It is lower than the limit for students, because a mutant that hangs would
/// use up the limit in every run.
const RUN_SECONDS_MAX: &str = "30";

/// The number of runs of each threaded test. These tests run only if all others have passed,
/// because each run takes a second of real time.
const RUNS_PER_THREADED_TEST: u64 = 5;

/// Which tests are run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TestSelection {
    /// All relevant tests, extra ones too.
    All,
    /// The tests that `make test-…` runs by default: the official ones, then the quick extra ones.
    Default,
    /// The course's tests alone.
    Official,
    /// The threaded tests. They run separately, and only if no other test fails.
    Threaded,
}

impl TestSelection {
    /// Returns whether the selection includes a test of this kind.
    fn includes(self, kind: TestKind, early: bool) -> bool {
        match self {
            TestSelection::All => kind != TestKind::Threaded,
            TestSelection::Default => kind == TestKind::Official || early,
            TestSelection::Official => kind == TestKind::Official,
            TestSelection::Threaded => kind == TestKind::Threaded,
        }
    }
}

/// A patched build, and the tests and seeds to run on it.
#[derive(Clone)]
pub(super) struct MutantTestPlan {
    /// The folder that contains the compiled suites.
    pub(super) suites: PathBuf,
    pub(super) folder: PathBuf,
    pub(super) patterns: Vec<String>,
    pub(super) seed: u64,
    pub(super) seeds: u64,
    pub(super) jobs: Option<NonZeroUsize>,
    /// Whether the mutant's tests use the real clock, with that clock's longer time limit.
    pub(super) real_time: bool,
}

impl MutantTestPlan {
    /// Returns the verdicts of all tests, of the default tests, and of the official tests alone.
    /// The last two use at most `subset_seeds` seeds.
    pub(super) async fn run_for_verdicts(&self, subset_seeds: u64) -> io::Result<Verdicts> {
        let listed = self.list_tests().await?;
        let mut all = self.run_until_first_failure(listed.clone(), TestSelection::All).await?;
        let mut plain =
            self.subset_verdict(&all, &listed, TestSelection::Default, subset_seeds).await?;
        let official =
            self.subset_verdict(&plain, &listed, TestSelection::Official, subset_seeds).await?;
        if let Verdict::Undetected { .. } = plain
            && let Some(detection) = self.run_threaded_tests(&listed).await?
        {
            plain = Verdict::Detected(detection);
            if let Verdict::Undetected { .. } = all {
                all = plain.clone();
            }
        }
        Ok(Verdicts { all, plain, official })
    }

    /// Runs only the official tests, because extra tests may require more than an alternative
    /// implementation provides.
    pub(super) async fn run_official_tests(&self) -> io::Result<Verdicts> {
        let official =
            self.run_until_first_failure(self.list_tests().await?, TestSelection::Official).await?;
        Ok(Verdicts { all: official.clone(), plain: official.clone(), official })
    }

    /// Finds the first failure in a subset of the tests. Seeds that a larger set of tests has
    /// already passed are skipped.
    async fn subset_verdict(
        &self,
        larger: &Verdict,
        listed: &[ListedTest],
        selection: TestSelection,
        seeds_max: u64,
    ) -> io::Result<Verdict> {
        let seeds = self.seeds.min(seeds_max);
        let (first, passed) = match larger {
            // The larger set's first failure is in the subset, so it is the subset's first failure
            // too.
            Verdict::Detected(detection) if selection.includes(detection.kind, detection.early) => {
                return Ok(larger.clone());
            }
            Verdict::Detected(detection) => (detection.seed, detection.seeds - 1),
            Verdict::Undetected { seeds } => (self.seed, *seeds),
        };
        let remaining = seeds.saturating_sub(passed);
        if !listed.iter().any(|test| selection.includes(test.kind, test.early)) {
            return Ok(Verdict::Undetected { seeds: 0 });
        }
        if remaining == 0 {
            return Ok(Verdict::Undetected { seeds: passed });
        }
        let rest = MutantTestPlan { seed: first, seeds: remaining, ..self.clone() };
        Ok(match rest.run_until_first_failure(listed.to_vec(), selection).await? {
            Verdict::Detected(detection) => {
                Verdict::Detected(Detection { seeds: passed + detection.seeds, ..detection })
            }
            Verdict::Undetected { seeds } => Verdict::Undetected { seeds: passed + seeds },
        })
    }

    /// Runs the threaded tests one run at a time. Seeds are not reproducible on the real clock.
    async fn run_threaded_tests(&self, listed: &[ListedTest]) -> io::Result<Option<Detection>> {
        if !listed.iter().any(|test| TestSelection::Threaded.includes(test.kind, test.early)) {
            return Ok(None);
        }
        for passed in 0..RUNS_PER_THREADED_TEST {
            let once = MutantTestPlan { seed: self.seed + passed, seeds: 1, ..self.clone() };
            if let Verdict::Detected(detection) =
                once.run_until_first_failure(listed.to_vec(), TestSelection::Threaded).await?
            {
                return Ok(Some(Detection { seeds: passed + 1, ..detection }));
            }
        }
        Ok(None)
    }

    /// Returns the first failure, ordered by seed and then by the order of the test list, however
    /// many runs are concurrent.
    async fn run_until_first_failure(
        &self,
        mut tests: Vec<ListedTest>,
        selection: TestSelection,
    ) -> io::Result<Verdict> {
        tests.retain(|test| selection.includes(test.kind, test.early));
        if tests.is_empty() {
            // Given no test names, `lab test` would run every test.
            return Ok(Verdict::Undetected { seeds: 0 });
        }
        let (mut process, mut lines) = TestProcess::start(&mut self.lab_test_command(&tests)?)?;
        let mut earliest = EarliestFailure::new(self.seed, tests);
        while let Some(line) = lines.next_line().await? {
            if let Ok(result) = serde_json::from_str::<Value>(&line) {
                earliest.record_result(&result);
            }
            if let Some(detection) = earliest.confirmed_first_failure() {
                process.terminate();
                process.0.wait().await?;
                return Ok(Verdict::Detected(detection));
            }
        }
        let status = process.0.wait().await?;
        // No results are outstanding any more, so the earliest failure found is final.
        match earliest.found {
            Some((_, detection)) => Ok(Verdict::Detected(detection)),
            None if status.success() => Ok(Verdict::Undetected { seeds: self.seeds }),
            None => Err(io::Error::other(format!(
                "`lab test {}` failed with {status}",
                self.patterns.join(" ")
            ))),
        }
    }

    /// Repeats the failing run with a trace, and runs `lab logs --first-bad` on it as a student
    /// would. Returns the finding, or an empty string if there is none.
    pub(super) async fn find_first_bad_event(
        &self,
        detection: &Detection,
        trace: &Path,
    ) -> io::Result<String> {
        let mut test = lab_command(&self.suites, &self.folder)?;
        test.args([
            "test",
            "--extra",
            "--strict",
            "--clock",
            "virtual",
            "--timeout",
            RUN_SECONDS_MAX,
        ]);
        test.args(["--seed", &detection.seed.to_string(), "--trace"]).arg(trace);
        test.args(["--", &full_name(&detection.part, &detection.test)]).kill_on_drop(true);
        test.stdout(Stdio::null()).stderr(Stdio::null()).status().await?;
        let mut logs = lab_command(&self.suites, &self.folder)?;
        logs.args(["logs", "--first-bad", "--list"]).arg(trace).env("NO_COLOR", "1");
        let output = logs.kill_on_drop(true).output().await?.stdout;
        let output = String::from_utf8_lossy(&output);
        let marked = output.lines().find_map(|line| line.strip_prefix(">>> ")).unwrap_or_default();
        Ok(marked.rsplit_once(" (line ").map_or(marked, |(finding, _)| finding).to_owned())
    }

    /// Returns the relevant tests, in the order in which they run.
    async fn list_tests(&self) -> io::Result<Vec<ListedTest>> {
        let mut command = lab_command(&self.suites, &self.folder)?;
        command.args(["list", "--extra", "--format", "jsonl", "--"]).args(&self.patterns);
        let output = command.kill_on_drop(true).output().await?;
        if !output.status.success() {
            return Err(io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned()));
        }
        let lines = output.stdout.split(|byte| *byte == b'\n');
        Ok(lines.filter_map(|line| serde_json::from_slice(line).ok()).collect())
    }

    /// Returns the `lab test` command that runs these tests on the mutant and prints JSON lines.
    fn lab_test_command(&self, tests: &[ListedTest]) -> io::Result<Command> {
        let mut command = lab_command(&self.suites, &self.folder)?;
        command.args(["test", "--strict", "--format", "jsonl", "--clock", "virtual"]);
        command.args(["--runs", &self.seeds.to_string(), "--seed", &self.seed.to_string()]);
        if !self.real_time {
            command.args(["--timeout", RUN_SECONDS_MAX]);
        }
        if let Some(jobs) = self.jobs {
            command.args(["--jobs", &jobs.to_string()]);
        }
        let names = tests.iter().map(|test| full_name(&test.part, &test.name));
        command.arg("--").args(names);
        Ok(command)
    }
}

/// Returns a command for the `lab` next to this program, set to use a workspace copy and its
/// suites.
pub(super) fn lab_command(suites: &Path, folder: &Path) -> io::Result<Command> {
    let program = std::env::current_exe()?.with_file_name("lab");
    if !program.is_file() {
        let missing =
            format!("{} is missing; run `cargo build --workspace --bin lab`", program.display());
        return Err(io::Error::other(missing));
    }
    let mut command = Command::new(program);
    suites::set_suites_folder(&mut command, suites).current_dir(folder).stdin(Stdio::null());
    Ok(command)
}

/// One test, as `lab list` prints it.
#[derive(Clone, Debug, Deserialize)]
struct ListedTest {
    part: String,
    name: String,
    kind: TestKind,
    /// Whether the test runs by default after its part passes.
    early: bool,
}

fn full_name(part: &str, test: &str) -> String {
    format!("{part}/{test}")
}

/// A running test process. Dropping it sends SIGTERM, which lets the process stop its own children.
/// SIGKILL would not.
pub(super) struct TestProcess(pub(super) Child);

impl TestProcess {
    /// Starts the process, and returns it together with the lines of its standard output.
    pub(super) fn start(
        command: &mut Command,
    ) -> io::Result<(Self, Lines<BufReader<ChildStdout>>)> {
        let mut child =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let stdout = child.stdout.take().ok_or_else(|| io::Error::other("stdout is not piped"))?;
        Ok((TestProcess(child), BufReader::new(stdout).lines()))
    }

    fn terminate(&self) {
        if let Some(pid) = self.0.id().and_then(|id| i32::try_from(id).ok()) {
            // Ignore the error, because the process may have exited already.
            kill(Pid::from_raw(pid), Signal::SIGTERM).ok();
        }
    }
}

impl Drop for TestProcess {
    fn drop(&mut self) {
        self.terminate();
    }
}

/// Tracks which failure comes first in the planned order (by seed, then by test), while results
/// arrive in any order.
struct EarliestFailure {
    seed: u64,
    tests: Vec<ListedTest>,
    /// The positions, in the planned order, of the runs whose results have arrived.
    seen: Vec<u64>,
    found: Option<(u64, Detection)>,
}

impl EarliestFailure {
    fn new(seed: u64, tests: Vec<ListedTest>) -> Self {
        EarliestFailure { seed, tests, seen: Vec::new(), found: None }
    }

    /// Records one JSON result line of `lab test`, and keeps its failure if it is the earliest so
    /// far.
    fn record_result(&mut self, result: &Value) {
        let Some((position, detection)) = self.parse_result(result) else { return };
        self.seen.push(position);
        let failed = result["status"] == "failed";
        if failed && self.found.as_ref().is_none_or(|(first, _)| position < *first) {
            self.found = Some((position, detection));
        }
    }

    /// Parses a result line of `lab test`. Returns the run's position in the planned order and its
    /// details, or `None` if the line is not the result of a listed test.
    fn parse_result(&self, result: &Value) -> Option<(u64, Detection)> {
        let (part, test) = (result["part"].as_str()?, result["test"].as_str()?);
        let seed = result["seed"].as_u64()?;
        let rank =
            self.tests.iter().position(|listed| listed.part == part && listed.name == test)?;
        let seeds = seed.wrapping_sub(self.seed);
        let position = seeds * self.tests.len() as u64 + rank as u64;
        let message = result["failure"]["message"].as_str().unwrap_or_default();
        let detection = Detection {
            test: test.to_owned(),
            part: part.to_owned(),
            kind: self.tests[rank].kind,
            early: self.tests[rank].early,
            seed,
            seeds: seeds + 1,
            message: message.lines().next().unwrap_or_default().to_owned(),
            first_bad: None,
        };
        Some((position, detection))
    }

    /// Returns the first failure, once all the results that precede it have arrived.
    fn confirmed_first_failure(&self) -> Option<Detection> {
        let (position, detection) = self.found.as_ref()?;
        let before = self.seen.iter().filter(|seen| *seen < position).count() as u64;
        (before == *position).then(|| detection.clone())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn result_line(test: &str, seed: u64, status: &str) -> Value {
        json!({"part": "2A", "test": test, "seed": seed, "status": status,
               "failure": {"message": "two leaders\nand more"}})
    }

    fn listed_test(name: &str, kind: TestKind, early: bool) -> ListedTest {
        ListedTest { part: "2A".into(), name: name.into(), kind, early }
    }

    #[test]
    fn failures_are_ordered_by_seed_and_test_and_not_by_arrival() {
        let mut earliest = EarliestFailure::new(
            7,
            vec![
                listed_test("A", TestKind::Official, false),
                listed_test("B", TestKind::Extra, true),
            ],
        );
        earliest.record_result(&result_line("B", 7, "failed"));
        assert!(
            earliest.confirmed_first_failure().is_none(),
            "test A may still fail with the same seed"
        );
        earliest.record_result(&result_line("A", 8, "failed"));
        earliest.record_result(&result_line("A", 7, "passed"));
        let detection =
            earliest.confirmed_first_failure().expect("all earlier results have arrived");
        assert_eq!((detection.test.as_str(), detection.seed, detection.seeds), ("B", 7, 1));
        assert_eq!(detection.message, "two leaders");
        assert!(detection.kind == TestKind::Extra && detection.early);
    }
}
