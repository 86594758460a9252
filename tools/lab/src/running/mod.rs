//! Plans the runs of a command, and executes them.
//!
//! | file | purpose |
//! | --- | --- |
//! | `plan` | plans the runs and checks that they are possible |
//! | `workers` | executes runs in parallel and handles Ctrl-C |
//! | `session`, `attempt` | executes one job, and repeats it if needed (`determinism`, `replay`) |
//! | `extra_tests` | runs the quick extra tests after a part |
//! | `cargo_tests` | builds the cargo tests of `make test` beside the runs |
//! | `report` | defines the types that carry results |
//! | `saved_results` | saves the results for `make next` and `make progress` |

pub(crate) mod attempt;
pub(crate) mod blocking_call;
pub(crate) mod cargo_tests;
pub(crate) mod determinism;
pub(crate) mod extra_tests;
pub(crate) mod hangs;
pub(crate) mod plan;
pub(crate) mod replay;
pub(crate) mod report;
pub(crate) mod saved_results;
pub(crate) mod session;
pub(crate) mod smallest;
mod stalls;
pub(crate) mod traces;
pub(crate) mod workers;
