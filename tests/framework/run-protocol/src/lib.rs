//! The protocol shared by all programs that handle tests: how a test is described, run and
//! reported.
//!
//! | file | purpose |
//! | --- | --- |
//! | `case` | a test's names and category |
//! | `judgement` | what a run proves about the rules of the milestones |
//! | `line` | the encoding of a message as one line |
//! | `listing` | the list of tests in a suite |
//! | `locations` | the source lines at which the tasks of a stuck run wait |
//! | [`prints`] | the short form of what the code under test has printed |
//! | `run` | the messages between a run and its parent |
//! | [`schedule`] | the list of a run's faults |
//! | `symptom` | the kinds of misbehaviour that a test can observe |
//!
//! Two kinds of programs use this protocol. A **suite** (such as `raft-suite`) contains the tests
//! of one lab together with the lab's code. When started with [`LIST_ARGUMENT`], it prints its
//! tests ([`TestListing`]). When started with [`RUN_ARGUMENT`], it performs one run. A **command**
//! (`lab`, `lab-staff`) contains no lab code. It starts suites, and trusts only what it receives
//! over a run's socket.
//!
//! This crate must not depend on any lab's code, on how a run is simulated, or on how a result is
//! shown. Start reading at [`RunSpec`].

mod case;
mod judgement;
mod line;
mod listing;
mod locations;
pub mod prints;
mod run;
pub mod schedule;
mod symptom;

pub use case::{TestCase, TestKind};
pub use course::{self, go_package_of_part, shell};
pub use judgement::{JudgedRule, Judgement};
pub use line::JsonLine;
pub use listing::{ListingError, TestListing};
pub use locations::{TaskLocation, TaskState};
pub use run::{
    Clock, Failure, FailureKind, FaultSelection, RuleStatistics, RunMessage, RunRecord, RunSpec,
    SearchParameters, SearchReport, SearchStartPoint, Section, SuddenEnd, TraceMode,
};
pub use symptom::Symptom;

/// Part of the failure message when a server in an isolated run tries to start a thread. Each
/// server has only one thread, so that the seed determines the run.
pub const THREADS_FORBIDDEN_MESSAGE: &str =
    "a server that runs in its own process cannot start threads";

/// The argument that makes a suite perform one run. Its standard input is then a socket connected
/// to its parent.
pub const RUN_ARGUMENT: &str = "__run";

/// The argument that makes a suite print its [`TestListing`].
pub const LIST_ARGUMENT: &str = "__list";
