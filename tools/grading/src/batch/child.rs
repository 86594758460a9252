//! Grades one submission in its own `lab grade` process.

use std::{
    ffi::OsString,
    fs::{self, OpenOptions},
    io,
    path::Path,
    process::{ExitStatus, Stdio},
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill, killpg},
    unistd::Pid,
};
use runner::exit::{FAILED, HARNESS_FAULT, PASSED, USAGE_ERROR};
use tokio::{
    process::{Child, Command},
    sync::watch,
    time::timeout,
};
use xtask::earlier_results::EarlierResults;

use super::{
    fingerprint,
    options::{Batch, Submission},
};
use crate::{files::ignore_not_found, report::GRADE_JSON, result::Grade};

/// The file that stores the submission's fingerprint at the time of grading.
const FINGERPRINT_FILE: &str = "submission.sha256";
/// The name of the file that receives the output of `lab grade`.
pub(super) const LOG_FILE: &str = "lab.log";
/// How long `lab grade` may take to end its runs when it is asked to stop.
const STOP_TIME_MAX: Duration = Duration::from_secs(10);

/// How the grading of a submission ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The submission's `grade.json` is complete.
    Graded,
    /// The submission's `grade.json` is incomplete, for the given reason.
    NotGraded(String),
    /// The batch was asked to stop before grading finished.
    Interrupted,
}

/// Returns whether `lab grade-all` has started to grade a submission into this folder.
pub(super) fn has_reports(folder: &Path) -> bool {
    folder.join(FINGERPRINT_FILE).is_file()
}

/// Returns whether the submission and the settings are the same as when grading started.
fn has_same_inputs(batch: &Batch, submission: &Submission) -> bool {
    fs::read_to_string(submission.out.join(FINGERPRINT_FILE)).is_ok_and(|then| {
        fingerprint::hash_grading_inputs(batch, submission).is_ok_and(|now| now == then)
    })
}

/// Returns whether nothing in the submission's folder of reports is outdated.
pub(super) fn has_current_reports(batch: &Batch, submission: &Submission) -> bool {
    submission.read_grade().is_none_or(|grade| grade.version.tests == batch.tests_version)
        && has_same_inputs(batch, submission)
}

/// Reads the submission's grade, which may be incomplete. Returns `None` if it is for another
/// version of the submission, the settings or the tests.
pub(super) fn current_grade(batch: &Batch, submission: &Submission) -> Option<Grade> {
    submission.read_grade().filter(|grade| {
        grade.version.tests == batch.tests_version && has_same_inputs(batch, submission)
    })
}

/// Returns whether grading has finished, and has cost no points for which the machine may be to
/// blame.
pub(super) fn is_final(grade: &Grade) -> bool {
    grade.finished && grade.possible_machine_faults.is_empty()
}

/// Returns whether the submission has a grade that is current and final.
pub(super) fn is_graded(batch: &Batch, submission: &Submission) -> bool {
    current_grade(batch, submission).as_ref().is_some_and(is_final)
}

/// Grades a submission, unless `stop` interrupts it. `slot` is the build folder, which no other
/// grading may use meanwhile.
pub(super) async fn grade_submission(
    batch: &Batch,
    submission: &Submission,
    command: &[OsString],
    slot: &Path,
    stop: &mut watch::Receiver<bool>,
) -> Outcome {
    let mut child = match spawn_lab_grade(batch, submission, command, slot) {
        Ok(child) => child,
        Err(error) => {
            return Outcome::NotGraded(format!("the grader could not be started: {error}"));
        }
    };
    // The child exits when this pipe closes, which also happens if this process dies.
    let tie = child.stdin.take();
    let group = child.id().and_then(|id| i32::try_from(id).ok()).map(Pid::from_raw);
    let ending = tokio::select! {
        status = child.wait() => outcome_of(submission, status),
        () = wait_for_stop_request(stop) => {
            terminate(&mut child, group).await;
            Outcome::Interrupted
        }
    };
    // Kill leftover processes, so they cannot keep building in a slot that is about to be reused.
    if let Some(group) = group {
        killpg(group, Signal::SIGKILL).ok();
    }
    drop(tie);
    ending
}

/// Waits until we are asked to stop.
async fn wait_for_stop_request(stop: &mut watch::Receiver<bool>) {
    // If the sender is gone, the result is no longer wanted, so stop in that case too.
    stop.wait_for(|stop| *stop).await.map(drop).ok();
}

/// Starts `lab grade` for a submission, with `slot` as its build folder.
fn spawn_lab_grade(
    batch: &Batch,
    submission: &Submission,
    command: &[OsString],
    slot: &Path,
) -> io::Result<Child> {
    let log = submission.out.join(LOG_FILE);
    fs::create_dir_all(&submission.out)?;
    batch.write_staff_file(&log, b"")?;
    // Remove the old grade first, so that the submission counts as not graded from here on.
    EarlierResults::find(None, &submission.out).withdraw()?;
    ignore_not_found(fs::remove_file(submission.out.join(GRADE_JSON)))?;
    batch.write_staff_file(
        &submission.out.join(FINGERPRINT_FILE),
        fingerprint::hash_grading_inputs(batch, submission)?.as_bytes(),
    )?;
    let log = OpenOptions::new().append(true).open(log)?;
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut call = Command::new(program);
    call.args(arguments)
        .arg("--submission")
        .arg(&submission.place)
        .arg("--out")
        .arg(&submission.out);
    call.arg("--cache").arg(slot).arg("--tied").args(&batch.arguments);
    call.args(batch.allow_missing_sandbox.then_some("--allow-missing-sandbox"));
    call.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
    // Use a new process group, so that Ctrl-C on the terminal reaches only this process.
    call.process_group(0).kill_on_drop(true).spawn()
}

/// Decides from the exit status and the log of `lab grade` whether the submission was graded.
fn outcome_of(submission: &Submission, status: io::Result<ExitStatus>) -> Outcome {
    let log = fs::read(submission.out.join(LOG_FILE)).unwrap_or_default();
    let log = String::from_utf8_lossy(&log);
    // The last message of the log is most likely the reason.
    let last = last_message(&log);
    let code = status.as_ref().ok().and_then(|status| u8::try_from(status.code()?).ok());
    Outcome::NotGraded(match (status, code, last) {
        (Err(error), ..) => format!("cannot wait for the grader: {error}"),
        // The exit code `FAILED` means that the score is low, not that grading failed.
        (_, Some(PASSED | FAILED), _) if submission.is_finished() => return Outcome::Graded,
        (_, Some(PASSED | FAILED), _) => format!("the grader left no complete {GRADE_JSON}"),
        // With these exit codes, that message explains what is wrong with the submission or the
        // machine.
        (_, Some(USAGE_ERROR | HARNESS_FAULT), Some(line)) => {
            line.trim_start_matches("error: ").to_owned()
        }
        (Ok(status), _, Some(line)) => format!("the grader exited with {status}: {line}"),
        (Ok(status), _, None) => format!("the grader exited with {status}"),
    })
}

/// Returns the last line of a log. If that line is a fix, the problem before it is included.
fn last_message(log: &str) -> Option<String> {
    let mut lines = log.lines().rev().filter(|line| !line.trim().is_empty());
    let last = lines.next()?;
    let problem = lines.next().filter(|_| last.starts_with("fix: "));
    Some(problem.map_or_else(|| last.to_owned(), |problem| format!("{problem}; {last}")))
}

/// Sends SIGTERM so that the child can stop its own runs, and kills it if it does not exit in time.
async fn terminate(child: &mut Child, group: Option<Pid>) {
    if let Some(pid) = group {
        kill(pid, Signal::SIGTERM).ok();
    }
    if timeout(STOP_TIME_MAX, child.wait()).await.is_err() {
        child.kill().await.ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fix_keeps_its_problem() {
        let log = "building\nerror: too many open files\nfix: ulimit -n 1024\n\n";
        let expected = "error: too many open files; fix: ulimit -n 1024";
        assert_eq!(last_message(log).as_deref(), Some(expected));
        assert_eq!(last_message("building\nerror: no policy").as_deref(), Some("error: no policy"));
    }
}
