//! The RPC messages between the coordinator and its workers.

use serde::{Deserialize, Serialize};

use crate::{Split, Task};

/// The coordinator's answer to a worker that asks for work.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Order {
    /// Run this task and report the result.
    Run(TaskOrder),
    /// There is nothing to do yet. Ask again at once: the coordinator has already waited before it
    /// answered.
    Wait,
    /// The job is over.
    Exit {
        /// Why the job failed, or `None` if it succeeded.
        failure: Option<String>,
    },
}

/// Everything that a worker needs to run a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TaskOrder {
    /// The job's ID. The coordinator ignores reports for other jobs.
    pub job: u64,
    /// The task to run.
    pub task: Task,
    /// For a map task, its input.
    pub split: Option<Split>,
    /// The number of map tasks in the job.
    pub maps: u32,
    /// The number of reduce tasks in the job.
    pub reduces: u32,
}

/// The outcome of a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The job's ID.
    pub job: u64,
    /// The task that was run.
    pub task: Task,
    /// The number of bytes written, or the reason why no worker can complete the task.
    pub result: Result<u64, String>,
}

/// The RPC interface that the coordinator offers to workers.
#[tarpc::service]
pub trait Coordinator {
    /// Asks for work. The answer may take a few seconds if there is none.
    async fn ask() -> Order;
    /// Reports the outcome of a task. Duplicate reports are harmless.
    async fn report(report: Report);
}
