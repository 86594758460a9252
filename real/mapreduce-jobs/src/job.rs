//! A job's plan, the map tasks that follow from it, and the tasks that are already done.
//!
//! In a directory without results, each result appears as soon as its task is done. Otherwise the
//! new results are *staged*: they wait in the job's private directory, and replace the earlier ones
//! only when all are there. That happens before the last task is saved, so a checkpoint with all
//! tasks done proves that the results in the working directory are this job's.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::ErrorKind,
    num::NonZeroU64,
    path::Path,
    sync::{Mutex, PoisonError},
    time::SystemTime,
};

use anyhow::{Context, Result, ensure};

use crate::{
    Input, Split, Task,
    checkpoint::{Checkpoint, Plan, Saved},
    coordinator::Options,
    files::{intermediate_name, output_name, parent_of},
    intermediate::{Header, Reader},
    ownership,
    rpc::TaskOrder,
    workplace::{self, Held, Workplace},
};

/// The maximum number of intermediate files (map tasks times reduce tasks), chosen so that their
/// directory can still be listed.
const INTERMEDIATE_FILES_MAX: u64 = 1_000_000;

/// A planned job.
pub(crate) struct Job {
    pub(crate) number: u64,
    pub(crate) plan: Plan,
    /// The input of each map task, and its size in bytes.
    splits: Vec<(Split, u64)>,
    checkpoint: Option<Checkpoint>,
    saved: Option<Saved>,
    /// The tasks that this process has flushed to disk and saved in the checkpoint.
    durable: Mutex<BTreeSet<Task>>,
}

impl Job {
    /// Checks the inputs, divides them into map tasks, and loads the checkpoint if there is one.
    pub(crate) fn plan(options: &Options) -> Result<Self> {
        let inputs =
            options.files.iter().map(|file| Input::look(file)).collect::<Result<Vec<_>>>()?;
        let split_bytes = options.split_bytes.map(NonZeroU64::get);
        let plan = Plan { inputs, reduces: options.reduces.get(), split_bytes };
        check_size(&plan, options.split_bytes)?;
        plan.inputs.iter().try_for_each(Input::check_shareable)?;
        let of_input = |input: &Input| {
            let bytes = |split: &Split| split.range.map_or(input.bytes, |(start, end)| end - start);
            let splits = input.splits(options.split_bytes).into_iter();
            splits.map(|split| (split.clone(), bytes(&split))).collect::<Vec<_>>()
        };
        let splits = plan.inputs.iter().flat_map(of_input).collect();
        let checkpoint = options.checkpoint.clone().map(Checkpoint::new);
        let saved = match &checkpoint {
            Some(checkpoint) => {
                checkpoint.load(&plan)?.filter(|saved| can_resume(saved, checkpoint.modified()))
            }
            None => None,
        };
        let number = saved.as_ref().map_or_else(rand::random, |saved| saved.job);
        ownership::check_inputs(&plan.inputs)?;
        Ok(Self { number, plan, splits, checkpoint, saved, durable: Mutex::default() })
    }

    /// Removes the files of earlier jobs, except their results and the files from which this job
    /// resumes. Returns the tasks that do not have to run again.
    ///
    /// # Errors
    /// Fails without removing anything if the checkpoint cannot be written.
    pub(crate) fn begin(&self, place: &Workplace) -> Result<Vec<Task>> {
        if self.saved.is_none() {
            // A resumed job keeps this choice, because its workers may still be writing results.
            if ownership::has_results()? {
                fs::create_dir(place.staging_folder())
                    .context("cannot write files in this directory")?;
                self.flush_if_checkpointed(place.own())?;
            }
            // Save the job's ID before any file uses it, so that a restarted coordinator knows it.
            self.save(Vec::new, place)?;
        }
        place.record_inputs(&self.plan.inputs)?;
        let done = self.saved.as_ref().map_or(&[][..], |saved| &saved.done);
        // This also removes files that this job's previous coordinator was removing when it was
        // killed.
        workplace::remove_dead(place)?;
        self.adopt_files_of_earlier_release(done, place)?;
        self.prepare_working_directory(done, place)?;
        // Users may have changed a result, but the job's own directory is private.
        let is_intact = |file: &Path| {
            if file.starts_with(place.own()) { file.exists() } else { ownership::is_of_a_job(file) }
        };
        Ok(tasks_with_intact_files(done, self.plan.reduces, place, is_intact))
    }

    /// Makes room for the results, unless they are staged.
    fn prepare_working_directory(&self, done: &[Task], place: &Workplace) -> Result<()> {
        if place.stages_results() {
            if !place.publishing_marker().exists() {
                return Ok(());
            }
            // The previous coordinator was killed after it had removed the earlier results.
            self.publish_staged_results(place)?;
            fs::remove_dir_all(place.staging_folder())
                .context("cannot remove the staging folder")?;
        }
        // Release d9b76f1 did not mark its results, so they cannot be verified.
        let has_unmarked_results = self.saved.as_ref().is_some_and(|saved| !saved.has_folder);
        if done.is_empty() || has_unmarked_results {
            ownership::make_room()
        } else {
            ownership::rename_surplus_results(self.plan.reduces)
        }
    }

    /// Replaces the earlier results with the staged ones. A second call finishes what an
    /// interrupted call has begun.
    ///
    /// # Errors
    /// Fails without removing anything if a staged result is missing.
    fn publish_staged_results(&self, place: &Workplace) -> Result<()> {
        if !place.stages_results() {
            return Ok(());
        }
        let results = || (0..self.plan.reduces).map(|it| (place.result(it), output_name(it)));
        if !place.publishing_marker().exists() {
            for (file, _) in results() {
                ensure!(file.exists(), "the result {} is missing", file.display());
            }
            // Remove all earlier results first, so that `mr-out-*` never mixes two jobs.
            ownership::make_room()?;
            File::create(place.publishing_marker())
                .context("cannot write files in this directory")?;
        }
        for (file, name) in results().filter(|(file, _)| file.exists()) {
            move_to_working_directory(&file, &name)?;
        }
        self.flush_if_checkpointed(Path::new("."))
    }

    /// Flushes a directory to disk if a checkpoint is going to rely on its entries.
    fn flush_if_checkpointed(&self, directory: &Path) -> Result<()> {
        if self.has_checkpoint() { flush(directory) } else { Ok(()) }
    }

    /// Takes over the files of a job that release d9b76f1 started. That release kept
    /// intermediate files next to the results.
    fn adopt_files_of_earlier_release(&self, done: &[Task], place: &Workplace) -> Result<()> {
        let adopt = |map, reduce| {
            let (theirs, ours) = (intermediate_name(map, reduce), place.intermediate(map, reduce));
            let header = Header { job: self.number, map, reduce };
            let is_there = !ours.exists() && Reader::open(theirs.as_ref(), header).is_ok();
            if is_there { fs::rename(theirs, ours) } else { Ok(()) }
        };
        for task in done {
            if let Task::Map(map) = *task {
                (0..self.plan.reduces).try_for_each(|reduce| adopt(map, reduce))?;
            }
        }
        Ok(())
    }

    /// Removes the files that are no longer needed, but keeps those from which the job can be
    /// resumed.
    pub(crate) fn clean_up(&self, mut held: Held, is_done: bool, keep: bool) -> Result<()> {
        let stays = !is_done && self.checkpoint.is_some();
        held.stays = stays;
        let has_earlier_results = held.place.stages_results();
        if is_done {
            // This matters only for a coordinator that ends the job without calling `Job::save`.
            self.publish_staged_results(&held.place)?;
        }
        if is_done && keep {
            self.keep_intermediate(&held.place)?;
        }
        if is_done && let Some(checkpoint) = &self.checkpoint {
            // Update the checkpoint's modification time. Once the job's directory is gone,
            // `can_resume` accepts the results only if none is newer than the checkpoint.
            checkpoint.touch();
        }
        // Release the job's directory first, so that a late worker cannot publish anything.
        drop(held);
        if stays {
            return Ok(());
        }
        if !is_done && !has_earlier_results {
            // The finished output files of an unfinished job would look like its result.
            ownership::make_room()?;
        }
        // Remove the checkpoint last. If this process dies earlier, a restarted coordinator then
        // finishes the job instead of starting it again.
        self.checkpoint.as_ref().map_or(Ok(()), Checkpoint::remove)
    }

    /// Moves the intermediate files to the working directory, where users can find them.
    fn keep_intermediate(&self, place: &Workplace) -> Result<()> {
        for map in 0..self.maps() {
            for reduce in 0..self.plan.reduces {
                let (file, kept) =
                    (place.intermediate(map, reduce), intermediate_name(map, reduce));
                if file.exists() {
                    move_to_working_directory(&file, &kept)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the number of map tasks.
    pub(crate) fn maps(&self) -> u32 {
        u32::try_from(self.splits.len()).expect("`Job::plan` has checked the number of map tasks")
    }

    /// Returns the total size of the input files in bytes.
    pub(crate) fn input_bytes(&self) -> u64 {
        self.plan.inputs.iter().map(|input| input.bytes).sum()
    }

    /// Returns the total input size of the map tasks in `done`.
    pub(crate) fn mapped_bytes(&self, done: &[Task]) -> u64 {
        done.iter().filter_map(|task| self.map_input(*task)).map(|(_, bytes)| bytes).sum()
    }

    /// Returns the input of a map task and its size in bytes, or `None` if `task` is not one of
    /// this job's map tasks.
    fn map_input(&self, task: Task) -> Option<&(Split, u64)> {
        if let Task::Map(map) = task { self.splits.get(map as usize) } else { None }
    }

    /// Returns the message that tells a worker to run `task`.
    pub(crate) fn order(&self, task: Task) -> TaskOrder {
        let (job, split) = (self.number, self.map_input(task).map(|(split, _)| split.clone()));
        TaskOrder { job, task, split, maps: self.maps(), reduces: self.plan.reduces }
    }

    /// Returns whether [`Job::save`] writes to the disk.
    pub(crate) fn has_checkpoint(&self) -> bool {
        self.checkpoint.is_some()
    }

    /// Saves the finished tasks to the checkpoint, if there is one. Their files reach the disk
    /// first, so that the checkpoint is still true after a power failure. Concurrent calls take
    /// turns and call `done` in their turn, so an older list never replaces a newer one.
    ///
    /// Once all tasks are done, this also replaces the results of an earlier job.
    pub(crate) fn save(&self, done: impl FnOnce() -> Vec<Task>, place: &Workplace) -> Result<()> {
        let mut durable = self.durable.lock().unwrap_or_else(PoisonError::into_inner);
        let is_complete = |done: &[Task]| count_reduce_tasks(done) == self.plan.reduces;
        let Some(checkpoint) = &self.checkpoint else {
            // Listing the tasks of a large job after every report would be slow.
            let may_be_complete = place.stages_results() && place.result(0).exists();
            let must_publish = may_be_complete && is_complete(&done());
            return if must_publish { self.publish_staged_results(place) } else { Ok(()) };
        };
        let done = done();
        let new: Vec<Task> = done.iter().copied().filter(|task| !durable.contains(task)).collect();
        // An earlier turn has saved these tasks. The job may have ended since and removed its
        // checkpoint, which must not be written again.
        if new.is_empty() && !done.is_empty() {
            return Ok(());
        }
        if durable.is_empty() && !new.is_empty() {
            // A finished task must not outlast the record of the program that ran it.
            place.choice_files().iter().try_for_each(|file| flush(file))?;
            flush(place.own())?;
        }
        new.iter().try_for_each(|&task| self.flush_files(task, place))?;
        if is_complete(&done) {
            self.publish_staged_results(place)?;
        }
        let saved = Saved { job: self.number, plan: self.plan.clone(), done, has_folder: true };
        checkpoint.save(&saved, place)?;
        durable.extend(new);
        Ok(())
    }

    /// Flushes the files of a finished task to disk, and the directory that contains them.
    fn flush_files(&self, task: Task, place: &Workplace) -> Result<()> {
        let files = match task {
            Task::Map(map) => {
                (0..self.plan.reduces).map(|reduce| place.intermediate(map, reduce)).collect()
            }
            Task::Reduce(reduce) => vec![place.result(reduce)],
        };
        files.iter().try_for_each(|file| flush(file))?;
        flush(parent_of(&files[0]))
    }
}

/// Moves a file out of the job's private directory, without replacing a user's file.
fn move_to_working_directory(file: &Path, name: &str) -> Result<()> {
    ownership::claim(file, name.as_ref())?;
    fs::rename(file, name).with_context(|| format!("cannot rename to {name}"))
}

fn count_reduce_tasks(tasks: &[Task]) -> u32 {
    tasks.iter().map(|task| u32::from(matches!(task, Task::Reduce(_)))).sum()
}

/// Flushes a file or directory to disk. A missing file is not an error, because a resumed job
/// repeats its task. Neither is a directory on a file system that cannot flush directories.
fn flush(path: &Path) -> Result<()> {
    match File::open(path).and_then(|file| file.sync_all()) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidInput) => {
            Ok(())
        }
        flushed => flushed.with_context(|| format!("cannot flush {} to disk", path.display())),
    }
}

/// Rejects a job that is too large to finish, before any file is created for it.
fn check_size(plan: &Plan, split_bytes: Option<NonZeroU64>) -> Result<()> {
    let mut maps = 0_u64;
    for input in &plan.inputs {
        maps = maps.saturating_add(input.count(split_bytes)?);
    }
    let reduces = plan.reduces;
    ensure!(
        maps.saturating_mul(reduces.into()) <= INTERMEDIATE_FILES_MAX,
        "{maps} map tasks and {reduces} reduce tasks would need more than {INTERMEDIATE_FILES_MAX} intermediate files; use fewer reduce tasks \
         (--reducers), larger pieces (--split-bytes) or fewer files"
    );
    Ok(())
}

/// Returns whether a saved job can be resumed because its files still exist. If another job has run
/// here in the meantime, files with the expected names belong to that job.
fn can_resume(saved: &Saved, saved_at: SystemTime) -> bool {
    let reduced = count_reduce_tasks(&saved.done);
    let is_replaced = |reduce| ownership::was_written_after(output_name(reduce).as_ref(), saved_at);
    // A finished job can be resumed without its directory, because only the removal of its
    // checkpoint may remain to be done.
    !saved.has_folder
        || (reduced == saved.plan.reduces && !(0..saved.plan.reduces).any(is_replaced))
        || Workplace::of(Path::new(""), saved.job).exists()
}

/// Returns the tasks in `done` whose files are all intact. Intermediate files are not required once
/// all reduce tasks are done, because a coordinator may have died while removing them and there may
/// be no worker left to recreate them.
fn tasks_with_intact_files(
    done: &[Task],
    reduces: u32,
    place: &Workplace,
    is_intact: impl Fn(&Path) -> bool,
) -> Vec<Task> {
    let is_reduced =
        |task: &&Task| matches!(task, Task::Reduce(reduce) if is_intact(&place.result(*reduce)));
    let all_reduced = done.iter().filter(is_reduced).count() == reduces as usize;
    let has_files = |map| (0..reduces).all(|reduce| is_intact(&place.intermediate(map, reduce)));
    let is_mapped = |task: &&Task| matches!(task, Task::Map(map) if all_reduced || has_files(*map));
    done.iter().filter(|task| is_reduced(task) || is_mapped(task)).copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL_TASKS: [Task; 4] = [Task::Map(0), Task::Map(1), Task::Reduce(0), Task::Reduce(1)];

    /// Returns the tasks that still count as done after the files in `lost` have disappeared.
    fn done_tasks_after_losing(lost: &[&str]) -> Vec<Task> {
        let place = Workplace::of(Path::new(""), 1);
        tasks_with_intact_files(&ALL_TASKS, 2, &place, |path| {
            !lost.iter().any(|lost| path.ends_with(lost))
        })
    }

    /// Another job's files are never mistaken for this job's. The test uses checkpoints of a job
    /// whose directory is gone, with some or all tasks done.
    #[test]
    fn a_job_is_resumed_only_with_its_own_files() {
        let saved = |done: &[Task], has_folder| {
            let plan = Plan { inputs: Vec::new(), reduces: 2, split_bytes: None };
            Saved { job: rand::random(), plan, done: done.to_vec(), has_folder }
        };
        let can_resume = |saved: &Saved| can_resume(saved, SystemTime::now());
        assert!(
            !can_resume(&saved(&ALL_TASKS[..3], true)),
            "an unfinished job whose directory is gone must not be resumed"
        );
        assert!(
            can_resume(&saved(&ALL_TASKS, true)),
            "a finished job must be resumable, because cleanup removes its directory first"
        );
        assert!(
            can_resume(&saved(&ALL_TASKS[..3], false)),
            "a job of an earlier release must be resumable without a directory"
        );
    }

    /// The result is a link to itself, so it cannot be opened.
    #[test]
    fn a_task_is_not_saved_unless_its_files_can_be_flushed() {
        let folder = tempfile::tempdir().unwrap();
        let (place, path) = (Workplace::of(folder.path(), 1), folder.path().join("save"));
        let job = Job {
            number: 1,
            plan: Plan { inputs: Vec::new(), reduces: 1, split_bytes: None },
            splits: Vec::new(),
            checkpoint: Some(Checkpoint::new(path.clone())),
            saved: None,
            durable: Mutex::default(),
        };
        std::os::unix::fs::symlink(place.result(0), place.result(0)).unwrap();
        job.save(|| vec![Task::Reduce(0)], &place).unwrap_err();
        assert!(!path.exists(), "the checkpoint was written first");
    }

    #[test]
    fn tasks_whose_files_are_lost_run_again_if_needed() {
        assert_eq!(done_tasks_after_losing(&[]), ALL_TASKS);
        assert_eq!(
            done_tasks_after_losing(&["mr-out-1"]),
            [Task::Map(0), Task::Map(1), Task::Reduce(0)]
        );
        assert_eq!(
            done_tasks_after_losing(&["mr-out-1", "mr-0-0"]),
            [Task::Map(1), Task::Reduce(0)]
        );
        // The job was done, and its cleanup had already removed some intermediate files.
        assert_eq!(done_tasks_after_losing(&["mr-0-0", "mr-0-1", "mr-1-0"]), ALL_TASKS);
    }
}
