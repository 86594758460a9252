//! Grades submissions concurrently, and handles completion and interruption.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    ffi::OsString,
    io,
    path::PathBuf,
    pin::pin,
    time::Duration,
};

use futures::future::try_join_all;
use runner::{
    bar::Bar,
    exit::{FAILED, PASSED},
    output::{print_line, print_note},
    signals::TerminationSignals,
};
use tokio::{sync::watch::Sender, time::interval};

use super::{
    child::{self, Outcome},
    options::Batch,
    results,
    row::{State, SubmissionRow},
    slot::BuildSlot,
};
use crate::scratch;

/// State shared by all workers. The workers are tasks on one thread, because their child processes
/// do the actual work.
struct SharedWorkerState<'a> {
    batch: &'a Batch,
    command: &'a [OsString],
    rows: RefCell<Vec<SubmissionRow>>,
    /// Indexes of the submissions that no worker has taken yet.
    left: RefCell<VecDeque<usize>>,
    /// The first build folder that contains a completed build, or `None` until there is one. The
    /// first build takes minutes, so the other workers copy it.
    built: Sender<Option<PathBuf>>,
    stop: Sender<bool>,
    bar: Bar,
    done: Cell<u64>,
}

/// Grades all submissions that are not graded yet, and returns the exit code.
pub(super) async fn grade_remaining_submissions(
    batch: &Batch,
    command: &[OsString],
    earlier: Option<PathBuf>,
) -> io::Result<u8> {
    // Install the handlers before starting any process, so that a signal stops the children too.
    let mut signals = TerminationSignals::new()?;
    let rows = results::read_rows_and_write(batch)?;
    let is_ours =
        |&one: &usize| batch.submissions[one].ours && rows[one].state != State::Superseded;
    let ours = || (0..rows.len()).filter(is_ours);
    let left: VecDeque<usize> = ours().filter(|&one| rows[one].needs_grading()).collect();
    if !left.is_empty() {
        batch.require_sandbox()?;
    }
    let before = ours().count() - left.len();
    let slots: Vec<BuildSlot> = left
        .iter()
        .take(batch.jobs)
        .map(|_| BuildSlot::lock_first_free(&batch.cache))
        .collect::<io::Result<_>>()
        .map_err(|error| {
            crate::build::describe_denied_access(&error, &batch.cache)
                .map_or(error, io::Error::other)
        })?;
    let built = slots
        .iter()
        .map(|slot| slot.folder.clone())
        .chain(earlier)
        .find(|cache| scratch::is_built(cache));
    if built.is_none() && !slots.is_empty() {
        print_note(
            "the first submission takes a few minutes longer, because the tests are built for it",
        );
    }
    let bar = Bar::with_length(left.len() as u64, "submissions");
    let (built, stop) = (Sender::new(built), Sender::new(false));
    let work = SharedWorkerState {
        batch,
        command,
        rows: rows.into(),
        left: left.into(),
        built,
        stop,
        bar,
        done: Cell::new(0),
    };
    let mut workers = pin!(try_join_all(
        slots.iter().enumerate().map(|(number, slot)| work.run_worker(slot, number == 0))
    ));
    let (mut interrupted, mut now_and_then) = (None, interval(Duration::from_secs(10)));
    loop {
        tokio::select! {
            code = signals.next(), if interrupted.is_none() => {
                interrupted = Some(code);
                work.stop.send_replace(true);
            }
            _ = now_and_then.tick() => work.update_progress_bar(),
            ended = &mut workers => break ended.map(drop)?,
        }
    }
    work.bar.clear();
    let mut rows = work.rows.take();
    results::write_final_summary(batch, &mut rows, before)?;
    let is_complete =
        rows.iter().zip(&batch.submissions).all(|(row, one)| !row.is_pending() || !one.ours);
    Ok(interrupted.unwrap_or(if is_complete { PASSED } else { FAILED }))
}

impl SharedWorkerState<'_> {
    /// Runs one worker, which grades submissions in the build folder `slot` until none are left. If
    /// the folder has no build yet, the worker first waits for a completed build and copies it. The
    /// first worker never waits, and builds from scratch if there is nothing to copy.
    async fn run_worker(&self, slot: &BuildSlot, is_first: bool) -> io::Result<()> {
        let (mut built, mut stop) = (self.built.subscribe(), self.stop.subscribe());
        let is_there = built.borrow().is_some();
        if !scratch::is_built(&slot.folder) && (is_there || !is_first) {
            tokio::select! {
                _ = built.wait_for(Option::is_some) => {}
                _ = stop.wait_for(|stop| *stop) => return Ok(()),
            }
            let other = built.borrow().clone().filter(|_| !self.left.borrow().is_empty());
            if let Some(other) = other
                && let Err(error) = slot.copy_build_from(other).await
            {
                print_note(&format!(
                    "{}: cannot copy the earlier build, so the tests are built again: {error}",
                    slot.folder.display()
                ));
            }
        }
        while !*stop.borrow() {
            let Some(index) = self.left.borrow_mut().pop_front() else { break };
            let submission = &self.batch.submissions[index];
            let ending = child::grade_submission(
                self.batch,
                submission,
                self.command,
                &slot.folder,
                &mut stop,
            )
            .await;
            // If the queue is empty, also wake the workers that wait for a build, so that they can
            // finish.
            if scratch::is_built(&slot.folder) || self.left.borrow().is_empty() {
                self.built
                    .send_modify(|built| _ = built.get_or_insert_with(|| slot.folder.clone()));
            }
            self.record_outcome(index, ending)?;
        }
        Ok(())
    }

    /// Updates the summary and prints a line, so that a remote machine's log shows the progress.
    fn record_outcome(&self, index: usize, ending: Outcome) -> io::Result<()> {
        let mut row = SubmissionRow::read(self.batch, index);
        let ending = match ending {
            Outcome::Graded if !row.is_finished() => Outcome::NotGraded(
                "the submission or the tests changed during grading; repeat this command"
                    .to_owned(),
            ),
            other => other,
        };
        let result = match ending {
            Outcome::Graded => row.format_points_and_time(),
            Outcome::Interrupted => "interrupted".to_owned(),
            Outcome::NotGraded(why) => {
                (row.state, row.reason) = (State::GradingFailed, why);
                format!("not graded: {}", row.reason)
            }
        };
        self.bar.suspend(|| print_line(&format!("{}: {result}", row.name)))?;
        self.rows.borrow_mut()[index] = row;
        self.done.set(self.done.get() + 1);
        self.update_progress_bar();
        results::update(self.batch, &self.rows.borrow(), index)
    }

    /// Updates the progress bar.
    fn update_progress_bar(&self) {
        self.bar.set_progress(self.done.get(), results::describe_progress(&self.rows.borrow()));
    }
}
