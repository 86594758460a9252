//! Describes a test to programs that do not contain its code.

use serde::{Deserialize, Serialize};

use crate::Clock;

/// The category of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TestKind {
    /// A port of an official test, with the course's name, title and numbers.
    Official,
    /// A test of this project that counts towards its part's result like an official test. It looks
    /// for bugs that the official tests aim at but cannot find on one thread. It runs on the real
    /// clock for about a second, so it is skipped when runs are repeated.
    Threaded,
    /// Our own test, in addition to the official ones. Listed by `lab list --extra`.
    Extra,
    /// The name of a deleted extra test, which now runs the test that has replaced it. It runs only
    /// if a command or a policy names it.
    Alias,
    /// A question from the lectures, reproduced in a run and checked. `lab scenario` shows it.
    /// Otherwise it is treated like [`TestKind::Extra`].
    Scenario,
    /// A short scenario with a few servers and commands, in which `lab explore` searches for faults
    /// that cause a failure. When run by name or with a schedule, it behaves like any other test.
    World,
    /// Fixtures that fail on purpose, to test the test framework itself. Run only by their exact
    /// name.
    Fixture,
}

impl TestKind {
    /// Returns whether a warning fails a test of this kind by default. The tests that count towards
    /// a part's result must give the same verdict as the course's tests, so they report warnings
    /// without failing.
    pub fn is_strict(self) -> bool {
        !matches!(self, TestKind::Official | TestKind::Threaded)
    }

    /// Returns the name used in JSON.
    pub fn name(self) -> &'static str {
        match self {
            TestKind::Official => "official",
            TestKind::Threaded => "threaded",
            TestKind::Extra => "extra",
            TestKind::Alias => "alias",
            TestKind::Scenario => "scenario",
            TestKind::World => "world",
            TestKind::Fixture => "fixture",
        }
    }
}

/// One test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct TestCase {
    /// Part of the course: for example `2A`, `kvsrv1` or `labrpc`.
    pub part: &'static str,
    /// The test's name in the course, e.g. `TestInitialElection2A`.
    pub name: &'static str,
    /// The Rust function, e.g. `initial_election_2a`.
    pub function: &'static str,
    /// The official title, empty where the original prints none.
    pub title: &'static str,
    /// The test's category, such as official or extra.
    pub kind: TestKind,
    /// If true, the test always runs in real time, because it uses real processes, sockets and
    /// files.
    pub real_clock: bool,
    /// If true, the test takes less than a tenth of a second, so it runs automatically after its
    /// part has passed, and any problems that it finds are reported.
    pub early: bool,
    /// If true, the test needs the internals of a reference solution, so it cannot check any other
    /// design.
    pub white_box: bool,
    /// The seed of every run, if the test repeats one particular run.
    pub seed: Option<u64>,
}

impl TestCase {
    /// Returns the clock that the test runs on. This is `asked`, unless the test always needs the
    /// real clock.
    pub fn effective_clock(&self, asked: Clock) -> Clock {
        if self.real_clock { Clock::Real } else { asked }
    }

    /// Returns the Go package that the official output prints, e.g. `6.824/raft`.
    pub fn go_package(&self) -> &'static str {
        course::go_package_of_part(self.part)
    }

    /// Returns the last segment of the function's path, which is the name that people use.
    pub fn function_name(&self) -> &'static str {
        self.function.rsplit("::").next().unwrap_or(self.function).trim()
    }
}
