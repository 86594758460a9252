//! Tracks all processes of a test and what they printed and did, for the report of a failure.

use std::{
    fs,
    path::PathBuf,
    process::ExitStatus,
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use mapreduce::journal;
use simulator::{Lock, Sim};

use super::{
    interface::{COORDINATOR, WORKER},
    panics::{self, Panic},
    work::JobProgress,
};

/// The maximum number of characters shown of a process's last message.
const OUTPUT_TAIL_MAX: usize = 400;
/// The number of last lines that are shown of a process that has printed no recognisable error.
const OUTPUT_TAIL_LINES: usize = 3;
/// The maximum number of lines of one kind that are printed. The rest are only counted.
const LINES_MAX: usize = 12;
/// The prefix of the programs' error messages.
const ERROR_MESSAGE_PREFIX: &str = "error: ";
/// The prefix with which Rust prints the error that `main` returns.
const MAIN_ERROR_PREFIX: &str = "Error: ";

/// The list of processes. Clones share the same list.
#[derive(Clone, Default)]
pub(super) struct ProcessList(Arc<Lock<Vec<ProcessRecord>>>);

struct ProcessRecord {
    program: String,
    pid: i32,
    log: PathBuf,
    journal: Option<PathBuf>,
    end: ExitState,
    /// Whether the process has closed its output streams, as it does when it exits.
    is_silent: bool,
}

/// What the test knows about how a process ended.
#[derive(Clone, Copy, PartialEq)]
enum ExitState {
    /// The process is not known to have exited.
    Unknown,
    /// The process exited successfully or was killed by the test, or it belongs to an earlier job
    /// of the test. Reports leave it out.
    Settled,
    /// The process exited with a failure status.
    Bad(ExitStatus),
}

/// A handle to one process in the list.
#[derive(Clone)]
pub(super) struct ProcessHandle {
    list: ProcessList,
    index: usize,
}

impl ProcessHandle {
    /// Records that the process exited by itself.
    pub(super) fn record_exit(&self, status: ExitStatus) {
        self.set_process_end(if status.success() {
            ExitState::Settled
        } else {
            ExitState::Bad(status)
        });
    }

    /// Records that the test killed the process.
    pub(super) fn record_killed(&self) {
        self.set_process_end(ExitState::Settled);
    }

    /// Records that the process has closed its outputs.
    pub(super) fn record_outputs_closed(&self) {
        self.list.0.lock()[self.index].is_silent = true;
    }

    fn set_process_end(&self, end: ExitState) {
        self.list.0.lock()[self.index].end = end;
    }
}

impl ProcessList {
    /// Returns how many processes have been started.
    pub(super) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Returns whether any process of this program is still running.
    pub(super) fn is_running(&self, program: &str) -> bool {
        self.0.lock().iter().any(|one| one.program == program && !one.is_silent)
    }

    /// Adds a process to the list.
    pub(super) fn add(
        &self,
        program: &str,
        pid: i32,
        log: PathBuf,
        journal: Option<PathBuf>,
    ) -> ProcessHandle {
        let mut list = self.0.lock();
        list.push(ProcessRecord {
            program: program.to_owned(),
            pid,
            log,
            journal,
            end: ExitState::Unknown,
            is_silent: false,
        });
        ProcessHandle { list: self.clone(), index: list.len() - 1 }
    }

    /// Leaves the processes that have exited out of later reports, because a test's earlier jobs
    /// are irrelevant when a later job fails.
    pub(super) fn hide_exited_processes(&self) {
        for one in self.0.lock().iter_mut().filter(|one| one.end != ExitState::Unknown) {
            one.end = ExitState::Settled;
            one.journal = None;
        }
    }

    /// Describes the MapReduce rule that the current job's coordinator has broken according to its
    /// journal, if any.
    pub(super) fn describe_broken_rule(&self) -> Option<String> {
        let journals = self.read_journals();
        journals.iter().find_map(|entries| JobProgress::new(entries)?.describe_broken_rule())
    }

    /// Returns the error messages of failed programs, without duplicates.
    pub(super) fn error_messages(&self) -> Vec<String> {
        let mut reasons: Vec<String> = Vec::new();
        for one in self.0.lock().iter().filter(|one| one.end != ExitState::Settled) {
            let text = fs::read_to_string(&one.log).unwrap_or_default();
            let lines = text.lines().filter_map(|line| line.strip_prefix(ERROR_MESSAGE_PREFIX));
            for reason in lines.map(|line| line.trim_start_matches("the job has failed: ")) {
                if !reasons.iter().any(|known| known.ends_with(reason)) {
                    reasons.push(format!("{} {}: {reason}", one.program, one.pid));
                }
            }
        }
        reasons.truncate(LINES_MAX);
        reasons
    }

    /// Describes the job's progress, and the last message of each process that is still running or
    /// has failed. Processes that have printed something come first, because a screen is short.
    pub(super) fn report(&self, sim: &Sim) -> Vec<String> {
        let since_1970 =
            SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
        let now = sim.now().as_secs_f64();
        let began = since_1970 - now;
        let (mut lines, mut quiet, mut exited) = (Vec::new(), Vec::new(), Vec::new());
        for one in self.0.lock().iter() {
            match one.last_message() {
                _ if one.end == ExitState::Settled => {}
                Some(message) => lines.push(one.describe(&message)),
                None => quiet.push(one.describe("(no output)")),
            }
            exited.extend(u32::try_from(one.pid).ok().filter(|_| one.has_exited()));
        }
        let mut lines = truncate_lines(lines);
        for entries in self.read_journals() {
            let Some(work) = JobProgress::new(&entries) else { continue };
            lines.extend(work.describe_broken_rule());
            lines.extend(truncate_lines(work.describe_progress(|at| at - began, now, &exited)));
        }
        lines.extend(truncate_lines(quiet));
        lines
    }

    /// Describes the job's progress or, if all tasks are done, the process that keeps the test from
    /// ending.
    pub(super) fn describe_job_progress(&self) -> String {
        let journals = self.read_journals();
        let works: Vec<JobProgress<'_>> =
            journals.iter().filter_map(|entries| JobProgress::new(entries)).collect();
        if let Some(work) = works.iter().find(|work| !work.is_done()) {
            return work.describe_task_counts();
        }
        let list = self.0.lock();
        let left = |program: &str| {
            list.iter().filter(|one| one.program == program && !one.has_exited()).count()
        };
        // Without a journal, it is not known whether the tasks are done.
        let done =
            if works.is_empty() { "no coordinator is running" } else { "all tasks are done" };
        match (left(COORDINATOR), left(WORKER)) {
            (1.., _) if works.is_empty() => String::new(),
            (1.., _) => "all tasks are done, but the coordinator has not ended".to_owned(),
            (0, 0) => String::new(),
            (0, 1) => format!("{done}, but a worker has not ended"),
            (0, workers) => format!("{done}, but {workers} workers have not ended"),
        }
    }

    fn read_journals(&self) -> Vec<Vec<journal::Entry>> {
        let list = self.0.lock();
        list.iter().filter_map(|one| one.journal.as_deref()).map(journal::read).collect()
    }
}

impl ProcessRecord {
    fn has_exited(&self) -> bool {
        self.is_silent || self.end != ExitState::Unknown
    }

    /// Formats the process, whether it has exited, and its last message.
    fn describe(&self, message: &str) -> String {
        let how = match self.end {
            ExitState::Bad(status) => format!(" ({status})"),
            _ if self.has_exited() => " (has exited)".to_owned(),
            _ => String::new(),
        };
        let message: String = message.chars().take(OUTPUT_TAIL_MAX).collect();
        format!("{} {}{how}: {message}", self.program, self.pid)
    }

    /// Returns the process's panic or last error in one line, or else the end of its output.
    fn last_message(&self) -> Option<String> {
        let text = fs::read_to_string(&self.log).ok()?;
        match panics::first_panic_in_log(&text) {
            Some(Panic { file, line, message }) => {
                Some(format!("panicked at {file}:{line}: {}", message.replace('\n', " ")))
            }
            None => last_error_or_lines(&text),
        }
    }
}

/// Returns a program's last error message with its causes, or else its last lines, as one line.
fn last_error_or_lines(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if let Some(start) = lines.iter().rposition(|line| line.starts_with(MAIN_ERROR_PREFIX)) {
        // `anyhow` prints the causes below a heading.
        let parts = lines[start..].iter().filter(|line| **line != "Caused by:");
        return Some(parts.copied().collect::<Vec<_>>().join(": "));
    }
    // The lines after such an error message are only advice.
    let error = lines.iter().rfind(|line| line.starts_with(ERROR_MESSAGE_PREFIX));
    let last = lines.rchunks(OUTPUT_TAIL_LINES).next()?;
    Some(error.map_or_else(|| last.join(" | "), |error| (*error).to_owned()))
}

/// Keeps the first `LINES_MAX` lines, and replaces the others with a line that counts them.
fn truncate_lines(mut lines: Vec<String>) -> Vec<String> {
    if lines.len() > LINES_MAX {
        let more = lines.len() - LINES_MAX;
        lines.truncate(LINES_MAX);
        lines.push(format!("… and {more} more"));
    }
    lines
}
