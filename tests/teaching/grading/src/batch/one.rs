//! One submission: one process of `lab grade`.

use std::{
    ffi::OsString,
    fs::{self, File},
    io,
    path::Path,
    process::{ExitStatus, Stdio},
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill, killpg},
    unistd::Pid,
};
use runner::exit::{FAILED, HARNESS_FAULT, PASSED, USAGE};
use tokio::{
    process::{Child, Command},
    sync::watch,
    time::timeout,
};

use super::{
    fingerprint,
    options::{Batch, Submission},
};
use crate::{
    files::{if_there, replace},
    report::COMPLETE,
};

/// What the submission was when it was graded.
const FINGERPRINT: &str = "submission.sha256";
/// The output of `lab grade`.
const LOG: &str = "lab.log";
/// How long `lab grade` may take to end its runs when it is asked to stop.
const STOP_TIME_MAX: Duration = Duration::from_secs(10);

/// How it ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// Its `grade.json` is complete.
    Graded,
    /// It is not, and this is why.
    NotGraded(String),
    /// We were asked to stop before it was.
    Interrupted,
}

/// Whether the submission, as it is now, was graded to the end.
pub(super) fn is_graded(batch: &Batch, submission: &Submission) -> bool {
    let then = fs::read_to_string(submission.out.join(FINGERPRINT)).ok();
    let now = fingerprint::of(batch, submission).ok();
    then.is_some() && then == now && submission.is_finished()
}

/// Grades a submission, until it is done or `stop` says so. `slot` is no other's while this goes on.
pub(super) async fn run(
    batch: &Batch,
    submission: &Submission,
    command: &[OsString],
    slot: &Path,
    stop: &mut watch::Receiver<bool>,
) -> Ending {
    let mut child = match start(batch, submission, command, slot) {
        Ok(child) => child,
        Err(error) => return Ending::NotGraded(format!("lab grade could not be started: {error}")),
    };
    // It ends when this is closed, even if by our own death.
    let tie = child.stdin.take();
    let group = child.id().and_then(|id| i32::try_from(id).ok()).map(Pid::from_raw);
    let ending = tokio::select! {
        status = child.wait() => judge(submission, status),
        () = asked(stop) => {
            end(&mut child, group).await;
            Ending::Interrupted
        }
    };
    // What it left behind must not go on building in a slot that is another's now.
    if let Some(group) = group {
        killpg(group, Signal::SIGKILL).ok();
    }
    drop(tie);
    ending
}

/// Waits until we are asked to stop.
async fn asked(stop: &mut watch::Receiver<bool>) {
    // Without a sender the result is not wanted any more.
    stop.wait_for(|stop| *stop).await.map(drop).ok();
}

fn start(batch: &Batch, submission: &Submission, command: &[OsString], slot: &Path) -> io::Result<Child> {
    fs::create_dir_all(&submission.out)?;
    // The old grade goes first: from here on the submission counts as not graded.
    if_there(fs::remove_file(submission.out.join(COMPLETE)))?;
    replace(&submission.out.join(FINGERPRINT), fingerprint::of(batch, submission)?.as_bytes())?;
    let log = File::create(submission.out.join(LOG))?;
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut call = Command::new(program);
    call.args(arguments).arg("--submission").arg(&submission.place).arg("--out").arg(&submission.out);
    call.arg("--cache").arg(slot).arg("--tied").args(&batch.arguments);
    call.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
    // A group of its own: Ctrl-C on the terminal reaches us alone.
    call.process_group(0).kill_on_drop(true).spawn()
}

fn judge(submission: &Submission, status: io::Result<ExitStatus>) -> Ending {
    let log = fs::read(submission.out.join(LOG)).unwrap_or_default();
    let log = String::from_utf8_lossy(&log);
    // Its last line is most likely the reason.
    let last = log.lines().rfind(|line| !line.trim().is_empty());
    let code = status.as_ref().ok().and_then(|status| u8::try_from(status.code()?).ok());
    Ending::NotGraded(match (status, code, last) {
        (Err(error), ..) => format!("the end of lab grade was not seen: {error}"),
        // FAILED is about the score.
        (_, Some(PASSED | FAILED), _) if submission.is_finished() => return Ending::Graded,
        (_, Some(PASSED | FAILED), _) => format!("lab grade left no complete {COMPLETE}"),
        // What is wrong with a submission, or with the machine, is said in a sentence.
        (_, Some(USAGE | HARNESS_FAULT), Some(line)) => line.trim_start_matches("error: ").to_owned(),
        (Ok(status), _, Some(line)) => format!("lab grade ended with {status}: {line}"),
        (Ok(status), _, None) => format!("lab grade ended with {status}"),
    })
}

/// Asks it to stop, so that it can end its own runs; if it does not, it is killed.
async fn end(child: &mut Child, group: Option<Pid>) {
    if let Some(pid) = group {
        kill(pid, Signal::SIGTERM).ok();
    }
    if timeout(STOP_TIME_MAX, child.wait()).await.is_err() {
        child.kill().await.ok();
    }
}
