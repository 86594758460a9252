//! Tracks all processes of a test and what they printed and did, for the report of a failure.

mod headline;

use std::{
    cmp::Reverse,
    path::{Path, PathBuf},
    process::ExitStatus,
    sync::Arc,
};

use nix::sys::signal::Signal;
use serde_json::{Value, json};
use simulator::{Lock, Sim};

use super::{
    activity::{Activity, Sample, Samples},
    history::{History, ProcessEvent, micros_since_1970},
    journal,
    panics::first_panic_in_log,
    printed::{self, ERROR_MESSAGE_PREFIX},
    test_folder::read_text,
    timeline,
    work::{JobProgress, KnownWorker},
};
use crate::interface::{COORDINATOR, SEQUENTIAL, WORKER};

/// The timeline has this many of the first processes, and as many of the last. A test may replace
/// a worker that always fails thousands of times.
const TIMELINE_PROCESSES_PER_END_MAX: usize = 30;
/// A report mentions a call that has had no reply for at least this many seconds.
const UNANSWERED_SECONDS_MIN: f64 = 1.0;
/// The number of last lines that are shown of one process.
const OUTPUT_TAIL_LINES: usize = 3;
/// The number of last lines that are shown of all processes together, if the run has a timeline.
const LAST_PRINTS_MAX: usize = 4;
/// The maximum number of lines of one kind that are printed. The rest are only counted.
const LINES_MAX: usize = 12;

/// The list of processes. Clones share the same list.
#[derive(Clone, Default)]
pub(crate) struct ProcessList(Arc<Lock<Vec<ProcessRecord>>>);

struct ProcessRecord {
    program: String,
    /// The process's name, such as `worker 2`. Messages, the timeline and its log file use it.
    name: String,
    pid: i32,
    log: PathBuf,
    journal: Option<PathBuf>,
    end: ExitState,
    /// The status of a process that has exited by itself, even if the test has not waited for it.
    status: Option<ExitStatus>,
    /// When the process started, in microseconds since 1970.
    started_at: u64,
    /// When the process closed its output streams, which usually means that it exited.
    closed_at: Option<u64>,
    /// When the test killed it.
    killed_at: Option<u64>,
    /// Whether the test has paused the process with `SIGSTOP`, and has not resumed it yet.
    is_stopped: bool,
    /// Whether its application exits and stalls on purpose.
    runs_crashing_app: bool,
    /// Whether it has exited in an earlier round of the test.
    is_of_earlier_round: bool,
    history: History,
    samples: Samples,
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
    Bad,
}

/// A handle to one process in the list.
#[derive(Clone)]
pub(crate) struct ProcessHandle {
    list: ProcessList,
    index: usize,
}

impl ProcessHandle {
    fn with_record<T>(&self, action: impl FnOnce(&mut ProcessRecord) -> T) -> T {
        action(&mut self.list.0.lock()[self.index])
    }

    pub(crate) fn name(&self) -> String {
        self.with_record(|one| one.name.clone())
    }

    /// Returns the file for the process's prints.
    pub(crate) fn log(&self) -> PathBuf {
        self.with_record(|one| one.log.clone())
    }

    pub(crate) fn read_log(&self) -> String {
        self.with_record(|one| one.read_log())
    }

    /// Runs `edit` while no report can read the log.
    pub(crate) fn without_log_readers<T>(&self, edit: impl FnOnce() -> T) -> T {
        self.with_record(|_| edit())
    }

    /// Returns the file for the journal, if the process should write one.
    pub(crate) fn journal(&self) -> Option<PathBuf> {
        self.with_record(|one| one.journal.clone())
    }

    pub(crate) fn edit_history(&self, edit: impl FnOnce(&mut History)) {
        self.with_record(|one| edit(&mut one.history));
    }

    pub(crate) fn record_pid(&self, pid: i32) {
        self.with_record(|one| one.pid = pid);
    }

    pub(crate) fn record_crashing_app(&self) {
        self.with_record(|one| one.runs_crashing_app = true);
    }

    pub(crate) fn has_exited(&self) -> bool {
        self.with_record(|one| one.has_exited())
    }

    /// Records what the process is doing now.
    pub(crate) fn take_sample(&self) {
        let (pid, prints) = self.with_record(|one| (one.pid, one.history.print_count()));
        let sample = Sample::take(pid, prints);
        self.with_record(|one| one.samples.add(sample));
    }

    /// Records the exit status, unless the test has killed the process.
    pub(crate) fn record_status(&self, status: ExitStatus) {
        self.with_record(|one| one.status = one.killed_at.is_none().then_some(status));
    }

    /// Records that the test has waited for the process, which has exited.
    pub(crate) fn record_exit(&self, status: ExitStatus) {
        let end = if status.success() { ExitState::Settled } else { ExitState::Bad };
        self.with_record(|one| (one.end, one.status) = (end, Some(status)));
    }

    /// Records that the test kills the process, which is therefore of no interest to a report.
    pub(crate) fn record_killed(&self) {
        self.record_signal(Signal::SIGKILL);
        self.with_record(|one| one.end = ExitState::Settled);
    }

    /// Records a signal that the test sends. The application `stop` reports its own pauses.
    pub(crate) fn record_signal(&self, signal: Signal) {
        self.with_record(|one| match (signal, one.is_stopped) {
            _ if one.has_exited() => {}
            (Signal::SIGKILL, _) => one.killed_at = Some(micros_since_1970()),
            (Signal::SIGSTOP, false) | (Signal::SIGCONT, true) => {
                one.is_stopped = !one.is_stopped;
                one.history.add_action(if one.is_stopped { "paused" } else { "resumed" });
            }
            _ => {}
        });
    }

    /// Records that the process has closed its outputs.
    pub(crate) fn record_outputs_closed(&self) {
        self.with_record(|one| one.closed_at = Some(micros_since_1970()));
    }
}

impl ProcessList {
    /// Returns how many processes have been started.
    pub(crate) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// Returns whether any process of this program is still running.
    pub(crate) fn is_running(&self, program: &str) -> bool {
        self.0.lock().iter().any(|one| one.program == program && one.closed_at.is_none())
    }

    /// Returns whether workers have been started, and all of them have exited with a failure.
    pub(crate) fn have_all_workers_failed(&self) -> bool {
        let list = self.0.lock();
        let mut workers = list.iter().filter(|one| one.program == WORKER).peekable();
        workers.peek().is_some() && workers.all(|one| one.failure_status().is_some())
    }

    /// Returns whether the coordinator may be completing the output without workers. That is so if
    /// it is busy, or if `reduce` has been called and the last worker has exited right after an
    /// RPC, from which it may have learnt that no task is left.
    pub(crate) fn may_coordinator_be_finishing(&self) -> bool {
        let list = self.0.lock();
        let of = |program| list.iter().filter(move |one| one.program == program);
        let events = |one: &ProcessRecord| one.history.events().into_iter().map(|event| event.name);
        let last_worker = of(WORKER).max_by_key(|one| one.closed_at);
        let last_event = last_worker.and_then(|one| events(one).rfind(|name| name != "print"));
        of(COORDINATOR).any(|one| one.samples.activity() == Activity::Busy)
            || (last_event.is_some_and(|name| name == "return")
                && of(WORKER).flat_map(events).any(|name| name == "reduce"))
    }

    /// Adds a process that is about to start, and whose log goes into the folder `logs`.
    pub(crate) fn add(&self, program: &str, logs: &Path, has_journal: bool) -> ProcessHandle {
        let mut list = self.0.lock();
        let number = 1 + list.iter().filter(|one| one.program == program).count();
        let role = program.trim_start_matches("mr");
        let name =
            if number == 1 && program != WORKER { role.into() } else { format!("{role} {number}") };
        let log = logs.join(name.replace([' ', '/'], "-"));
        list.push(ProcessRecord {
            program: program.to_owned(),
            name,
            pid: 0,
            journal: has_journal.then(|| log.with_extension("journal")),
            log,
            end: ExitState::Unknown,
            status: None,
            started_at: micros_since_1970(),
            closed_at: None,
            killed_at: None,
            is_stopped: false,
            runs_crashing_app: false,
            is_of_earlier_round: false,
            history: History::default(),
            samples: Samples::default(),
        });
        ProcessHandle { list: self.clone(), index: list.len() - 1 }
    }

    /// Returns the events of the job's processes for the trace of this run.
    pub(crate) fn timeline(&self, sim: &Sim) -> Vec<Value> {
        let start = start_of_run(sim);
        let list = self.0.lock();
        let mut shown: Vec<_> = list.iter().filter(|one| one.program != SEQUENTIAL).collect();
        let middle = TIMELINE_PROCESSES_PER_END_MAX
            ..shown.len().saturating_sub(TIMELINE_PROCESSES_PER_END_MAX);
        let omitted = (!middle.is_empty()).then(|| (middle.len(), shown[middle.start].started_at));
        if omitted.is_some() {
            shown.drain(middle);
        }
        let mut processes: Vec<_> =
            shown.iter().map(|one| (one.name.clone(), one.events())).collect();
        processes.extend(omitted.map(|(count, at)| {
            (format!("{count} others"), vec![ProcessEvent::new(at, "omitted", json!({}))])
        }));
        drop(list);
        timeline::merge(&processes, start)
    }

    /// Leaves the processes that have exited out of later reports, because a test's earlier jobs
    /// are irrelevant when a later job fails.
    pub(crate) fn hide_exited_processes(&self) {
        for one in self.0.lock().iter_mut().filter(|one| one.end != ExitState::Unknown) {
            one.end = ExitState::Settled;
            one.is_of_earlier_round = true;
            one.journal = None;
        }
    }

    /// Describes the MapReduce rule that the current job's coordinator has broken according to its
    /// journal, if any.
    pub(crate) fn describe_broken_rule(&self) -> Option<String> {
        let journals = self.read_journals();
        journals.iter().find_map(|entries| JobProgress::new(entries)?.describe_broken_rule())
    }

    /// Returns the error messages of failed programs, without duplicates.
    pub(crate) fn error_messages(&self) -> Vec<String> {
        let mut reasons: Vec<String> = Vec::new();
        for one in self.0.lock().iter().filter(|one| one.end != ExitState::Settled) {
            let text = one.read_log();
            let lines = text.lines().filter_map(|line| line.strip_prefix(ERROR_MESSAGE_PREFIX));
            for reason in lines.map(|line| line.trim_start_matches("the job has failed: ")) {
                if !reasons.iter().any(|known| known.ends_with(reason)) {
                    reasons.push(format!("{}: {reason}", one.name));
                }
            }
        }
        reasons.truncate(LINES_MAX);
        reasons
    }

    /// Describes which processes still run and what they wait for, the errors of processes, and the
    /// job's progress. Without a timeline, each process's last prints are among the errors.
    pub(crate) fn report(&self, sim: &Sim) -> Vec<String> {
        let (began, now) = (start_of_run(sim) as f64 / 1e6, sim.now().as_secs_f64());
        let has_timeline = sim.trace_file().is_some();
        let mut lines = self.describe_running_processes();
        let (mut messages, mut quiet, mut workers) = (Vec::new(), Vec::new(), Vec::new());
        for one in self.0.lock().iter() {
            match one.last_message(has_timeline) {
                _ if one.end == ExitState::Settled => {}
                Some(message) => messages.push(one.describe(&message)),
                None if one.has_exited() && !has_timeline => {
                    quiet.push(one.describe("(no output)"));
                }
                None => {}
            }
            let (name, has_exited) = (one.name.clone(), one.has_exited());
            workers.push(KnownWorker { pid: one.pid.unsigned_abs(), name, has_exited });
        }
        lines.extend(truncate_lines(messages));
        for entries in self.read_journals() {
            let Some(work) = JobProgress::new(&entries) else { continue };
            lines.extend(work.describe_broken_rule());
            lines.extend(truncate_lines(work.describe_progress(|at| at - began, now, &workers)));
        }
        lines.extend(truncate_lines(quiet));
        lines
    }

    /// Returns the last prints of the processes that have printed most recently, under a heading
    /// that names the folder `logs`. Returns no lines if nothing but errors has been printed.
    pub(crate) fn describe_last_prints(&self, logs: &Path) -> Vec<String> {
        let list = self.0.lock();
        let is_shown = |one: &&ProcessRecord| one.program != SEQUENTIAL && !one.is_of_earlier_round;
        let mut latest: Vec<_> = list.iter().filter(is_shown).collect();
        latest.sort_by_key(|one| Reverse(one.history.last_print_at()));
        let tails = latest.iter().map(|one| one.last_prints()).filter(|lines| !lines.is_empty());
        let tails: Vec<_> = tails.take(LAST_PRINTS_MAX).collect();
        let Some(share) = LAST_PRINTS_MAX.checked_div(tails.len()) else { return Vec::new() };
        let lines = tails.iter().rev().flat_map(|tail| &tail[tail.len().saturating_sub(share)..]);
        let heading = format!("last prints (the rest is in {}):", logs.display());
        [heading].into_iter().chain(lines.cloned()).collect()
    }

    /// Returns a line with the processes that have not ended, and one for each unanswered call.
    fn describe_running_processes(&self) -> Vec<String> {
        let (mut names, mut calls) = (Vec::new(), Vec::new());
        for one in self.0.lock().iter().filter(|one| !one.has_exited()) {
            let (name, events) = (&one.name, one.history.events());
            if one.is_paused() {
                names.push(format!("{name} (paused by the test)"));
                continue;
            }
            names.push(match one.samples.activity() {
                Activity::Busy => format!("{name} (busy)"),
                Activity::Asleep => format!("{name} (idle or blocked)"),
                Activity::Printing | Activity::Unknown => name.clone(),
            });
            for request in timeline::unanswered_requests(&events) {
                let seconds = micros_since_1970().saturating_sub(request.at) as f64 / 1e6;
                if seconds >= UNANSWERED_SECONDS_MIN {
                    let request = timeline::contents(request);
                    calls.push(format!("unanswered for {seconds:.1} s: {name}'s call {request}"));
                }
            }
        }
        let running = (!names.is_empty()).then(|| format!("still running: {}", names.join(", ")));
        running.into_iter().chain(truncate_lines(calls)).collect()
    }

    /// Describes the job's progress or, if all tasks are done, the process that keeps the test from
    /// ending.
    pub(crate) fn describe_job_progress(&self) -> String {
        let journals = self.read_journals();
        let works: Vec<JobProgress<'_>> =
            journals.iter().filter_map(|entries| JobProgress::new(entries)).collect();
        let has_had_workers = self.0.lock().iter().any(|one| one.program == WORKER);
        let unfinished = if has_had_workers && !self.is_running(WORKER) {
            "the job did not end, and no worker is running"
        } else {
            "the job did not end"
        };
        if let Some(work) = works.iter().find(|work| !work.is_done()) {
            return format!("{unfinished}; {}", work.describe_task_counts());
        }
        let list = self.0.lock();
        let left = |program: &str| {
            list.iter().filter(|one| one.program == program && !one.has_exited()).count()
        };
        // Without a journal, it is not known whether the tasks are done.
        let done =
            if works.is_empty() { "no coordinator is running" } else { "all tasks are done" };
        match (left(COORDINATOR), left(WORKER)) {
            (1.., _) if works.is_empty() => unfinished.to_owned(),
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
        self.closed_at.or(self.killed_at).is_some() || self.end != ExitState::Unknown
    }

    /// Returns whether the test, or the application `stop` at its request, has paused the process.
    fn is_paused(&self) -> bool {
        let mut names = self.history.events().into_iter().map(|event| event.name);
        self.is_stopped
            || names.rfind(|name| name == "paused" || name == "resumed").as_deref()
                == Some("paused")
    }

    fn failure_status(&self) -> Option<ExitStatus> {
        self.status.filter(|status| !status.success())
    }

    fn read_log(&self) -> String {
        read_text(&self.log).unwrap_or_default()
    }

    /// Returns the process's history, from its start to its end.
    fn events(&self) -> Vec<ProcessEvent> {
        let start = ProcessEvent::new(self.started_at, "started", json!({ "pid": self.pid }));
        let status =
            self.status.map_or(json!({}), |status| json!({ "status": status.to_string() }));
        let exit = self.closed_at.map(|at| ProcessEvent::new(at, "exited", status));
        let end = self.killed_at.map(|at| ProcessEvent::new(at, "killed", json!({}))).or(exit);
        [start].into_iter().chain(self.history.events()).chain(end).collect()
    }

    /// Formats the process, whether it has exited, and its last message.
    fn describe(&self, message: &str) -> String {
        let how = match self.failure_status() {
            Some(status) => format!(" ({status})"),
            None if self.has_exited() => " (has exited)".to_owned(),
            None => String::new(),
        };
        format!("{}{how}: {message}", self.name)
    }

    /// Returns the process's panic or last error in one line. Without one, returns the end of its
    /// output, unless the run has a timeline and so shows the last prints separately.
    fn last_message(&self, has_timeline: bool) -> Option<String> {
        let text = self.read_log();
        printed::panic_or_error(&text).or_else(|| {
            let lines = (!has_timeline).then(|| printed::last_lines(&text, OUTPUT_TAIL_LINES))?;
            (!lines.is_empty()).then(|| lines.join(" | ") + printed::remark_on_gap(&text))
        })
    }

    /// Returns a line for each of the last prints, apart from a panic or the error that has ended the
    /// process, which the report shows elsewhere.
    fn last_prints(&self) -> Vec<String> {
        let text = self.read_log();
        // A process outlives the panic of one of its threads.
        let has_error = self.end != ExitState::Settled
            && (self.failure_status().is_some() || first_panic_in_log(&text).is_some());
        let text = if has_error { printed::before_error(&text) } else { &text };
        let mut lines = printed::last_lines(text, LAST_PRINTS_MAX);
        lines.last_mut().into_iter().for_each(|last| *last += printed::remark_on_gap(text));
        lines.iter().map(|line| format!("  {}: {line}", self.name)).collect()
    }
}

/// Returns when the run began, in microseconds since 1970.
fn start_of_run(sim: &Sim) -> u64 {
    micros_since_1970().saturating_sub(sim.now().as_micros() as u64)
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
