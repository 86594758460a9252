//! The harness, which runs the processes of a job, and reports what they did.

pub(crate) mod activity;
pub(crate) mod finished_files;
pub(crate) mod history;
pub(crate) mod job;
pub(crate) mod journal;
pub(crate) mod log_file;
pub(crate) mod lossy_link;
pub(crate) mod panic_verdict;
pub(crate) mod panics;
pub(crate) mod printed;
pub(crate) mod process;
pub(crate) mod renames;
pub(crate) mod small_job;
pub(crate) mod solution;
pub(crate) mod started;
pub(crate) mod stuck_job;
pub(crate) mod test_folder;
pub(crate) mod timeline;
pub(crate) mod work;
