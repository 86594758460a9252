//! The names of earlier releases, kept for compatibility.

use std::{ffi::OsStr, fmt::Display, path::PathBuf, process::ExitStatus, time::Duration};

use simulator::StepGuard;

use crate::{Harness, Process, Solution};

#[doc(hidden)]
impl<S: Solution> Harness<S> {
    #[deprecated(note = "use `wait_until`")]
    #[track_caller]
    pub fn until(&self, what: &str, condition: impl Fn() -> bool) -> impl Future<Output = ()> {
        self.wait_until(what, condition)
    }

    #[deprecated(note = "use `start_coordinator_expecting`")]
    pub async fn coordinator_ahead(&self, workers: usize) -> Process {
        self.start_coordinator_expecting(workers).await
    }

    #[deprecated(note = "use `start_after_shell_command`")]
    pub fn start_after(
        &self,
        order: &str,
        program: &str,
        arguments: &[impl AsRef<OsStr>],
    ) -> Process {
        self.start_after_shell_command(order, program, arguments)
    }

    #[track_caller]
    #[deprecated(note = "use `begin_round`")]
    pub fn round(&self, what: impl Display) -> StepGuard {
        self.begin_round(what)
    }

    #[deprecated(note = "use `start_coordinator_for_files`")]
    pub fn coordinator_of(&self, files: &[String], options: &[&str]) -> Process {
        self.start_coordinator_for_files(files, options)
    }

    #[deprecated(note = "use `start_worker_with_connect_retry`")]
    pub fn early_worker(&self, app: &str, options: &[&str]) -> Process {
        self.start_worker_with_connect_retry(app, options)
    }

    #[deprecated(note = "use `run_sequential`")]
    pub async fn sequential(&self, app: &str) -> Vec<String> {
        self.run_sequential(app).await
    }

    #[deprecated(note = "use `run_sequential_on_files`")]
    pub async fn sequential_of(&self, app: &str, files: &[String]) -> Vec<String> {
        self.run_sequential_on_files(app, files).await
    }

    #[deprecated(note = "use `merged_output_lines`")]
    pub fn merged(&self) -> Vec<String> {
        self.merged_output_lines()
    }

    #[deprecated(note = "use `file_names`")]
    pub fn names(&self) -> Vec<String> {
        self.file_names()
    }

    #[track_caller]
    #[deprecated(note = "use `check_merged_output`")]
    pub fn check_merged(&self, app: &str, correct: &[String]) {
        self.check_merged_output(app, correct);
    }

    #[track_caller]
    #[deprecated(note = "use `check_no_leftover_files`")]
    pub fn check_clean(&self) {
        self.check_no_leftover_files();
    }

    #[deprecated(note = "use `wait_and_check_exit_statuses`")]
    pub async fn end_well(&self, workers: impl IntoIterator<Item = Process>) {
        self.wait_and_check_exit_statuses(workers).await;
    }

    #[deprecated(note = "use `report_passed`")]
    pub fn passed(&self) {
        self.report_passed();
    }

    #[deprecated(note = "use `working_directory`")]
    pub fn folder(&self) -> PathBuf {
        self.working_directory()
    }

    #[deprecated(note = "use `start_coordinator_for_books`")]
    pub fn coordinator(&self, options: &[&str]) -> Process {
        self.start_coordinator_for_books(options)
    }

    #[deprecated(note = "use `start_single_threaded_worker`")]
    pub fn worker(&self, app: &str) -> Process {
        self.start_single_threaded_worker(app)
    }
}

#[doc(hidden)]
impl Process {
    #[deprecated(note = "use `wait_for_exit`")]
    pub async fn exit(&mut self) -> ExitStatus {
        self.wait_for_exit().await
    }

    #[deprecated(note = "use `wait_for_exit_within`")]
    pub async fn exit_within(&mut self, time: Duration) -> Option<ExitStatus> {
        self.wait_for_exit_within(time).await
    }
}
