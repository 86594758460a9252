//! How a test is described to those who do not hold its code.

use serde::{Deserialize, Serialize};

use crate::{Clock, course::lab_of};

/// Where a test is in the catalogue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A port of an official test: name, title and numbers are the course's.
    Official,
    /// Ours, and belongs to its part like an official one: what those mean to find, but cannot on one thread. On the real clock, for about a second;
    /// so it is left out where runs are repeated.
    Threaded,
    /// Ours, in addition to the official ones. Listed by `lab list --extra`.
    Extra,
    /// A question of the lectures, played and checked: `lab scenario` shows it, and otherwise it is as [`Kind::Extra`].
    Scenario,
    /// A bounded scenario that `lab explore` searches for faults that break it. Run by its name, or with a schedule, it is a test like any other.
    World,
    /// Fixtures that fail on purpose, to test the test framework itself. Run only by their exact name.
    Fixture,
}

impl Kind {
    /// Returns whether a warning fails a test of this kind by default. The tests that make up a
    /// part's result give the course's verdict, so they only report warnings.
    pub fn is_strict(self) -> bool {
        !matches!(self, Kind::Official | Kind::Threaded)
    }

    /// How it is called in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Official => "official",
            Kind::Threaded => "threaded",
            Kind::Extra => "extra",
            Kind::Scenario => "scenario",
            Kind::World => "world",
            Kind::Fixture => "fixture",
        }
    }
}

/// One test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct TestCase {
    /// Part of the course: `2A` … `4B`, or `labrpc`, `labgob`, `sim`.
    pub part: &'static str,
    /// The course's name, e.g. `TestInitialElection2A`.
    pub name: &'static str,
    /// The Rust function, e.g. `initial_election_2a`.
    pub function: &'static str,
    /// The official title, empty where the original prints none.
    pub title: &'static str,
    /// Official or ours.
    pub kind: Kind,
    /// Runs in real time whatever is asked: its processes, sockets and files know no other.
    pub real_clock: bool,
    /// Takes less than a tenth of a second, and what it finds is reported after a green part without being asked.
    pub early: bool,
}

impl TestCase {
    /// The clock it runs by if `asked` is asked for.
    pub fn clock(&self, asked: Clock) -> Clock {
        if self.real_clock { Clock::Real } else { asked }
    }

    /// The Go package the official output names, e.g. `6.824/raft`.
    pub fn package(&self) -> &'static str {
        package(self.part)
    }

    /// The last segment of the function's path: what a person calls it.
    pub fn function_name(&self) -> &'static str {
        self.function.rsplit("::").next().unwrap_or(self.function).trim()
    }
}

/// The Go package of a part, as the official output names it.
pub fn package(part: &str) -> &'static str {
    match part {
        "labrpc" => "6.824/labrpc",
        "labgob" => "6.824/labgob",
        _ => lab_of(part).go_package,
    }
}
