//! Performs one run in a child process, and supervises it from start to exit.

use std::{
    io::{self, Write},
    mem,
    os::{fd::OwnedFd, unix::net},
    pin::Pin,
    process::Stdio,
    time::Duration,
};

use run_protocol::{JsonLine, RUN_ARGUMENT, RunMessage, RunRecord, RunSpec};
use tokio::{
    net::UnixStream,
    process::{Child, ChildStderr, ChildStdout, Command},
    time::{Instant, MissedTickBehavior, interval_at, timeout},
};

use crate::{
    activity::ProcessGroupActivity,
    family::{self, ProcessGroup},
    interference::Circumstances,
    machine::{oom_kill_count, peak_child_memory},
    pauses::{SupervisionClock, TICK_INTERVAL},
    real_paths::{correct_printed_paths, with_real_paths},
    signals::restore_default_hang_up,
    source::{Output, StreamReader},
    verdict::{ProcessExit, ReceivedMessages, final_run_record, start_failure_record},
};

/// A watchdog thread inside the run's process normally ends the run at its time limit. If it
/// stops sending heartbeats, the parent kills the run this long after the limit.
const KILL_DELAY_AFTER_TIME_LIMIT: Duration = Duration::from_secs(3);
/// On a busy machine a run needs more wall time to use up its CPU time, and the heartbeats of its
/// watchdog extend our deadline. We wait at most this many times the run's limit.
const TIME_LIMIT_EXTENSION_FACTOR_MAX: u32 = 40;
/// How long a process may take to exit after reporting its result or being killed. If the process
/// is waiting for a CPU, this is measured in CPU time.
const EXIT_TIME_MAX: Duration = Duration::from_secs(5);

/// The outcome of a run.
pub struct FinishedRun {
    /// The verified result.
    pub record: RunRecord,
    /// What the run printed, apart from what was passed on in [`SectionEvent`]s.
    pub output: Output,
    /// A cause of the run's failure for which either the machine or the code may be to blame, such
    /// as a SIGKILL.
    pub possible_machine_fault: Option<String>,
    /// Whether the run has failed after one of its processes was, or may have been, killed from
    /// outside.
    pub may_have_been_killed: bool,
    /// Whether the run has failed because the suite has no such test.
    pub is_test_unknown: bool,
}

/// Reports that a section of a test has begun or ended. A section is a part of a test that has its
/// own title line.
pub struct SectionEvent {
    /// The output since the previous step.
    pub printed: Output,
    /// The run's message, which names the section and states whether it began or passed.
    pub message: RunMessage,
}

/// A callback that is told whenever a section of a run begins or ends. It returns no error, because
/// if nobody listens any more, the run is about to be killed anyway.
pub type SectionEventCallback =
    dyn Fn(SectionEvent) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync;

/// Something that a run reports before its result, and that does not affect the result.
pub enum Notice {
    /// The run has seemed to be in an endless loop. This notice is repeated.
    Stalled,
    /// The code has blocked the thread on which all tasks run. Holds the call's line and a remedy.
    BlockingCall(String),
}

/// Performs one run. If the future is dropped, the process and all its descendants are killed.
///
/// `command` starts either the suite's program, or a sandbox helper with that program as argument.
pub async fn run(
    command: Command,
    spec: &RunSpec,
    live: Option<&SectionEventCallback>,
) -> FinishedRun {
    run_with_notices(command, spec, live, &drop).await
}

/// Works like [`run`], and passes each [`Notice`] to `notify`.
pub async fn run_with_notices(
    command: Command,
    spec: &RunSpec,
    live: Option<&SectionEventCallback>,
    notify: &(dyn Fn(Notice) + Sync),
) -> FinishedRun {
    let started = Instant::now();
    let killed = oom_kill_count();
    let mut process = match RunProcess::start(command, spec) {
        Ok(process) => process,
        Err(error) => {
            return FinishedRun {
                record: start_failure_record(spec, &error),
                output: Output::default(),
                possible_machine_fault: None,
                may_have_been_killed: false,
                is_test_unknown: false,
            };
        }
    };
    let mut exit = process.read_until_exit(spec, live, notify).await;
    let had_oom_kill = oom_kill_count() > killed;
    if exit.is_sigkill() && had_oom_kill {
        exit = ProcessExit::OutOfMemory(peak_child_memory());
    }
    let RunProcess { inbox, output, clock, .. } = process;
    let printed = &output.stderr.peek();
    let is_test_unknown = inbox.is_test_unknown(&exit);
    let mut record = final_run_record(spec, inbox, &exit, printed, started.elapsed());
    let seen = Circumstances { spec, exit: &exit, printed, pauses: clock.pauses, had_oom_kill };
    let may_have_been_killed =
        record.failure.as_ref().is_some_and(|failure| seen.describe_kill(failure).is_some());
    let mut possible_machine_fault = None;
    if let Some(failure) = &mut record.failure
        && !failure.kind.is_framework_or_machine_fault()
    {
        match seen.fault_of_pause(failure) {
            Some(fault) => *failure = fault,
            None => possible_machine_fault = seen.possible_machine_fault(failure),
        }
    }
    let record = with_real_paths(record);
    FinishedRun { record, output, possible_machine_fault, may_have_been_killed, is_test_unknown }
}

/// The child process of a run, with its socket, its pipes and everything received from it so far.
struct RunProcess {
    child: Child,
    // Keep this socket open until the run ends, because if it closes, the child assumes that its
    // parent has died.
    socket: StreamReader<UnixStream>,
    stdout: StreamReader<ChildStdout>,
    stderr: StreamReader<ChildStderr>,
    inbox: ReceivedMessages,
    /// Whether the result has arrived, so that the process only has to exit.
    reported: bool,
    output: Output,
    group: ProcessGroup,
    /// The clock on which the run's deadline is measured.
    clock: SupervisionClock,
}

impl RunProcess {
    fn start(mut command: Command, spec: &RunSpec) -> io::Result<Self> {
        let (mut ours, theirs) = net::UnixStream::pair()?;
        // A few hundred bytes fit into any socket buffer, so this cannot block, and the run need
        // not wait for its specification.
        ours.write_all(&spec.to_line())?;
        command
            .arg(RUN_ARGUMENT)
            // Tells the run's processes which part is being tested.
            .env("LAB_PART", &spec.part)
            .stdin(Stdio::from(OwnedFd::from(theirs)))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            // With its own process group, the run does not receive the terminal's Ctrl-C, and one
            // kill reaches all its descendants.
            .process_group(0)
            .kill_on_drop(true);
        restore_default_hang_up(command.as_std_mut());
        let (mut child, group) = family::start(&mut command)?;
        let missing = || {
            io::Error::other(
                "the pipe for the test process's standard output or standard error is missing",
            )
        };
        let stdout = child.stdout.take().ok_or_else(missing)?;
        let stderr = child.stderr.take().ok_or_else(missing)?;
        ours.set_nonblocking(true)?;
        Ok(Self {
            socket: StreamReader::new(UnixStream::from_std(ours)?),
            stdout: StreamReader::new(stdout),
            stderr: StreamReader::new(stderr),
            inbox: ReceivedMessages::default(),
            reported: false,
            output: Output::default(),
            child,
            group,
            clock: SupervisionClock::start(),
        })
    }

    /// Reads the process's messages and output until it exits or is killed.
    async fn read_until_exit(
        &mut self,
        spec: &RunSpec,
        live: Option<&SectionEventCallback>,
        notify: &(dyn Fn(Notice) + Sync),
    ) -> ProcessExit {
        let limit = Duration::from_secs_f64(spec.wall_limit_seconds) + KILL_DELAY_AFTER_TIME_LIMIT;
        let (mut deadline, last) = (limit, limit * TIME_LIMIT_EXTENSION_FACTOR_MAX);
        let (mut heartbeats, mut used) = (0, None);
        let mut ticks = interval_at(Instant::now() + TICK_INTERVAL, TICK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let exit = loop {
            let (mut status, mut printed) = (None, 0);
            tokio::select! {
                bytes = self.socket.next() => self.receive(&bytes, spec, live).await,
                bytes = self.stdout.next() => {
                    printed = bytes.len();
                    self.output.stdout.push(&bytes);
                }
                bytes = self.stderr.next() => {
                    printed = bytes.len();
                    self.output.stderr.push(&bytes);
                }
                ended = self.child.wait() => status = Some(ended),
                _ = ticks.tick() => {}
            }
            let Self { clock, output, stdout, stderr, .. } = self;
            clock.advance(|| printed + collect_output(output, stdout, stderr));
            let now = clock.now;
            if let Some(status) = status {
                break ProcessExit::Ended(status);
            }
            self.pass_on_notices(notify);
            if self.inbox.heartbeat_count() != heartbeats && !self.reported {
                heartbeats = self.inbox.heartbeat_count();
                deadline = (now + limit).min(last);
            }
            // After reporting its result, the process only has to exit, so shorten the deadline.
            if self.inbox.has_result() && !self.reported {
                self.reported = true;
                deadline = deadline.min(now + EXIT_TIME_MAX);
            }
            if now >= deadline {
                let ProcessGroupActivity { is_runnable, used: total } =
                    self.group.sample_activity();
                // The process may be late only because it has not been given a CPU.
                let is_starved =
                    is_runnable && total.saturating_sub(*used.get_or_insert(total)) < EXIT_TIME_MAX;
                if !is_starved || now >= last {
                    break self.kill_after_deadline().await;
                }
                deadline = (now + EXIT_TIME_MAX).min(last);
            }
        };
        // Kill leftover processes, so they cannot outlive the run or write to the pipes drained
        // below.
        self.group.kill();
        let rest = self.socket.drain();
        self.receive(&rest, spec, live).await;
        self.pass_on_notices(notify);
        collect_output(&mut self.output, &self.stdout, &self.stderr);
        exit
    }

    fn pass_on_notices(&mut self, notify: &dyn Fn(Notice)) {
        if self.inbox.has_stalled() {
            notify(Notice::Stalled);
        }
        if let Some(mut note) = self.inbox.take_blocking_call() {
            correct_printed_paths(&mut note);
            notify(Notice::BlockingCall(note));
        }
    }

    /// Kills a process that has missed its deadline, unless it has already exited. Returns how it
    /// ended.
    async fn kill_after_deadline(&mut self) -> ProcessExit {
        // The parent process itself may have been stalled, so check whether the run has already
        // exited.
        if let Ok(Some(status)) = self.child.try_wait() {
            return ProcessExit::Ended(Ok(status));
        }
        self.group.kill();
        match timeout(EXIT_TIME_MAX, self.child.wait()).await {
            // The signal came too late, so the kernel was only slow to finish the process's exit.
            Ok(Ok(status)) if status.success() => ProcessExit::Ended(Ok(status)),
            _ => ProcessExit::Killed,
        }
    }

    /// Parses bytes from the socket, and forwards each message together with the output before it.
    async fn receive(&mut self, bytes: &[u8], spec: &RunSpec, live: Option<&SectionEventCallback>) {
        for message in self.inbox.receive(bytes, spec) {
            let Some(live) = live else { continue };
            // Output arrives through separate pipes. When a section ends, the pending output
            // roughly belongs to that section. When one begins, the pending output may already be
            // the new section's, so it is left to appear under its title.
            let printed = match message {
                RunMessage::Passed(_) => self.take_output(),
                _ => Output::default(),
            };
            live(SectionEvent { printed, message }).await;
        }
    }

    /// Returns the output that the process has written since the previous call.
    fn take_output(&mut self) -> Output {
        collect_output(&mut self.output, &self.stdout, &self.stderr);
        mem::take(&mut self.output)
    }
}

/// Moves the bytes that are waiting in the pipes into `output`, and returns their number.
fn collect_output(
    output: &mut Output,
    stdout: &StreamReader<ChildStdout>,
    stderr: &StreamReader<ChildStderr>,
) -> usize {
    let (out, err) = (stdout.drain(), stderr.drain());
    output.stdout.push(&out);
    output.stderr.push(&err);
    out.len() + err.len()
}
