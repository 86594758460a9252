//! The source lines at which the tasks of a stuck run wait, or at which cancelled tasks began.

use serde::{Deserialize, Serialize};

/// What the tasks at a source line are doing. The states that explain most come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskState {
    /// They wait for a lock, a semaphore, or room in a channel.
    Blocked,
    /// They wait for something else, and have not been woken for at least a second.
    Idle,
    /// They wait, but were woken during the last second.
    Active,
    /// They wait, and their server has crashed since they began.
    Crashed,
    /// They were spawned at this line, and dropped before they had finished.
    Cancelled,
}

/// All tasks that are in the same state at one source line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskLocation {
    /// What the tasks are doing.
    pub state: TaskState,
    /// The names of the servers and clients that own the tasks, as in the trace.
    pub owners: Vec<String>,
    /// The file and the line, if they belong to a lab's solution rather than to a test.
    pub solution_line: Option<(String, u32)>,
    /// Whether the tasks are inside a call that the test has made, for example of a clerk.
    #[serde(default)]
    pub is_in_call: bool,
    /// The description for people. If the tasks wait, it is also one of
    /// [`Failure::places`](crate::Failure::places).
    pub sentence: String,
}
