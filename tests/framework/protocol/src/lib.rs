//! What everybody who has to do with a test must agree on: how one is described, run and reported.
//!
//! | file | its question |
//! | --- | --- |
//! | `case` | what is a test called, and where does it belong? |
//! | [`course`] | which crates, programs and tests belong to which lab? |
//! | `line` | how is that written as a line? |
//! | `listing` | which tests does a program have? |
//! | `run` | what do the one who starts a run, and the run, say to each other? |
//! | [`schedule`] | which faults does a run have, as a list? |
//! | [`shell`] | how is a path written in a command that is printed to be typed? |
//!
//! Two kinds of programs speak this language. A **suite** (`raft-suite` …) holds the tests of one lab together with the lab's code. Asked for
//! with [`LIST_ARGUMENT`], it says which tests it has ([`Listing`]); with [`RUN_ARGUMENT`], it does one run. A
//! **command** (`lab`, `lab-staff`) holds no lab's code at all: it starts suites, and believes only what comes back over a run's socket.
//!
//! This crate must not know any lab's code, nor how a run is simulated, nor how a result is shown. Start reading at [`RunSpec`].

mod case;
pub mod course;
mod line;
mod listing;
mod run;
pub mod schedule;
pub mod shell;

pub use case::{Kind, TestCase, package};
pub use line::Line;
pub use listing::Listing;
pub use run::{
    Clock, Failure, FailureKind, Message, Play, RunRecord, RunSpec, SearchOrder, Searched, Section, Sentence,
    Start, TraceMode,
};

/// Part of the failure of an isolated run whose server wanted a thread: it has one, for a run is a function of its seed.
pub const NO_THREADS: &str = "a server has one thread where it has a process of its own";

/// The argument with which a suite does one run: standard input is then the socket to its parent.
pub const RUN_ARGUMENT: &str = "__run";

/// The argument with which a suite writes its [`Listing`].
pub const LIST_ARGUMENT: &str = "__list";
