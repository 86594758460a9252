//! A job's plan, the map tasks that follow from it, and the tasks that are already done.
//!
//! A job begins only when the working directory has no results but its own, and each result then
//! appears as soon as its task is done. So the files `mr-out-*` never mix two jobs.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::ErrorKind,
    num::NonZeroU64,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::SystemTime,
};

use anyhow::{Context, Result, ensure};

use crate::{
    Input, Split, Task,
    checkpoint::{Checkpoint, Plan, Saved},
    coordinator::Options,
    existing_files::{self, Name},
    files::{intermediate_name, output_name, parent_of},
    intermediate::{self, Header, Reader},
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
    keep: bool,
    overwrite: bool,
    checkpoint: Option<Checkpoint>,
    saved: Option<Saved>,
    /// Whether an earlier coordinator has done everything but remove the checkpoint.
    has_ended: bool,
    /// The tasks that this process has flushed to disk and saved in the checkpoint.
    durable: Mutex<BTreeSet<Task>>,
}

impl Job {
    /// Checks the inputs, divides them into map tasks, and loads the checkpoint if there is one.
    /// Fails if files are in the way that the job may not remove.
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
        let saved = checkpoint.as_ref().map_or(Ok(None), |checkpoint| checkpoint.load(&plan))?;
        let resumes = saved.as_ref().is_some_and(can_resume);
        let has_ended = !resumes
            && saved
                .as_ref()
                .zip(checkpoint.as_ref())
                .is_some_and(|(saved, checkpoint)| has_all_results(saved, checkpoint.modified()));
        let job = Self {
            // A job that has ended gets a new ID, so that its directory does not reappear empty.
            number: saved.as_ref().filter(|_| resumes).map_or_else(rand::random, |saved| saved.job),
            plan,
            splits,
            keep: options.keep,
            overwrite: options.overwrite,
            checkpoint,
            saved: saved.filter(|_| resumes || has_ended),
            has_ended,
            durable: Mutex::default(),
        };
        job.removable_files_in_the_way()?;
        Ok(job)
    }

    /// Removes the directories of killed jobs, and the files that this job may overwrite. Returns
    /// the tasks that do not have to run again.
    ///
    /// # Errors
    /// Fails without removing anything if the checkpoint cannot be written.
    pub(crate) fn begin(&self, place: &Workplace) -> Result<Vec<Task>> {
        if self.saved.is_none() {
            // Save the job's ID before any file uses it, so that a restarted coordinator knows it.
            self.save(Vec::new, place)?;
        }
        place.record_inputs(&self.plan.inputs)?;
        // This also removes files that this job's previous coordinator was removing when it was
        // killed.
        workplace::remove_dead(place)?;
        // Look again, because the workers of a killed job could publish results until now.
        existing_files::remove(&self.removable_files_in_the_way()?)?;
        let done = self.saved_tasks();
        if self.has_ended {
            return Ok(done.to_vec());
        }
        self.adopt_files_of_earlier_release(done, place)?;
        place.adopt_staged_results(self.plan.reduces)?;
        // A result that matches none of its hashes was in the way, and is gone now.
        let has_result = |reduce| place.result(reduce).exists() && place.hashes(reduce).exists();
        let has_intermediate = |map, reduce| place.intermediate(map, reduce).exists();
        Ok(tasks_with_intact_files(done, self.plan.reduces, has_result, has_intermediate))
    }

    /// Returns the tasks that earlier coordinators of this job have saved.
    fn saved_tasks(&self) -> &[Task] {
        self.saved.as_ref().map_or(&[], |saved| &saved.done)
    }

    /// Returns the results and kept intermediate files that are not this job's, and the files whose
    /// names `--keep` needs. Fails unless the job may remove them.
    fn removable_files_in_the_way(&self) -> Result<Vec<PathBuf>> {
        if self.has_ended {
            return Ok(Vec::new());
        }
        let place = Workplace::of(Path::new(""), self.number);
        let (maps, reduces) = (self.maps(), self.plan.reduces);
        // Release 6c22908e recorded no hashes. If it may have written a result, the task runs
        // again, and `Workplace::record_result` accepts the file only if the task writes the same.
        let may_lack_hashes = !self.overwrite
            && self.saved_tasks().iter().filter_map(|it| self.map_input(*it)).count()
                == maps as usize
            && !place.has_staged_all_results();
        let files = existing_files::find(|file, name| match name {
            Name::Result { reduce } if place.hashes(reduce).exists() => !place.has_written(reduce),
            Name::Result { reduce } => !(may_lack_hashes && reduce < reduces),
            Name::Intermediate { map, reduce } => match intermediate::job_of(file) {
                Some(job) => job != self.number,
                None => self.keep && map < maps && reduce < reduces,
            },
        })?;
        existing_files::check_removable(&files, &self.plan.inputs, self.overwrite)?;
        Ok(files)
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
    pub(crate) fn clean_up(&self, mut held: Held, is_done: bool) -> Result<()> {
        held.stays = !is_done && self.checkpoint.is_some();
        if held.stays {
            return Ok(());
        }
        if !is_done {
            // The finished output files of an unfinished job would look like its result.
            held.shut_out_workers()?;
            return existing_files::remove(&existing_files::find(
                |_, name| matches!(name, Name::Result { reduce } if held.place.has_written(reduce)),
            )?);
        }
        if self.keep {
            self.keep_intermediate(&held.place)?;
        }
        let Some(checkpoint) = &self.checkpoint else { return Ok(()) };
        // Once the job's directory is gone, `has_all_results` accepts the results only if none is
        // newer than the checkpoint.
        checkpoint.touch();
        drop(held);
        // Remove the checkpoint last. If this process dies earlier, a restarted coordinator then
        // finishes the job instead of refusing to start.
        checkpoint.remove()
    }

    /// Moves the intermediate files to the working directory, where users can find them.
    fn keep_intermediate(&self, place: &Workplace) -> Result<()> {
        for map in 0..self.maps() {
            for reduce in 0..self.plan.reduces {
                let (file, kept) =
                    (place.intermediate(map, reduce), intermediate_name(map, reduce));
                if file.exists() {
                    let is_free = fs::symlink_metadata(&kept).is_err()
                        || intermediate::job_of(kept.as_ref()) == Some(self.number);
                    ensure!(is_free, "the job is done, but cannot keep {kept}: that name is taken");
                    fs::rename(file, &kept).with_context(|| format!("cannot rename to {kept}"))?;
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
    pub(crate) fn save(&self, done: impl FnOnce() -> Vec<Task>, place: &Workplace) -> Result<()> {
        let Some(checkpoint) = &self.checkpoint else { return Ok(()) };
        let mut durable = self.durable.lock().unwrap_or_else(PoisonError::into_inner);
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
            Task::Reduce(reduce) => {
                vec![place.result(reduce), place.hashes(reduce), place.own().into()]
            }
        };
        files.iter().try_for_each(|file| flush(file))?;
        flush(parent_of(&files[0]))
    }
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

/// Returns whether a saved job can be resumed, because no other job has removed its directory.
fn can_resume(saved: &Saved) -> bool {
    !saved.has_folder || Workplace::of(Path::new(""), saved.job).exists()
}

/// Returns whether a saved job has finished, and nothing has replaced its results since `saved_at`.
fn has_all_results(saved: &Saved, saved_at: SystemTime) -> bool {
    let written_at = |reduce| fs::metadata(output_name(reduce)).and_then(|file| file.modified());
    let is_unchanged = |task: &&Task| match task {
        Task::Map(_) => false,
        Task::Reduce(reduce) => written_at(*reduce).is_ok_and(|time| time <= saved_at),
    };
    saved.done.iter().filter(is_unchanged).count() == saved.plan.reduces as usize
}

/// Returns the tasks in `done` whose files are all intact. Intermediate files are not required once
/// all reduce tasks are done, because a coordinator may have died while removing them and there may
/// be no worker left to recreate them.
fn tasks_with_intact_files(
    done: &[Task],
    reduces: u32,
    has_result: impl Fn(u32) -> bool,
    has_intermediate: impl Fn(u32, u32) -> bool,
) -> Vec<Task> {
    let is_reduced = |task: &&Task| matches!(task, Task::Reduce(reduce) if has_result(*reduce));
    let all_reduced = done.iter().filter(is_reduced).count() == reduces as usize;
    let has_files = |map| (0..reduces).all(|reduce| has_intermediate(map, reduce));
    let is_mapped = |task: &&Task| matches!(task, Task::Map(map) if all_reduced || has_files(*map));
    done.iter().filter(|task| is_reduced(task) || is_mapped(task)).copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL_TASKS: [Task; 4] = [Task::Map(0), Task::Map(1), Task::Reduce(0), Task::Reduce(1)];

    /// Returns the tasks that still count as done after the files in `lost` have disappeared.
    fn done_tasks_after_losing(lost: &[&str]) -> Vec<Task> {
        let is_there = |name: String| !lost.contains(&&*name);
        let has_intermediate = |map, reduce| is_there(intermediate_name(map, reduce));
        let has_result = |reduce| is_there(output_name(reduce));
        tasks_with_intact_files(&ALL_TASKS, 2, has_result, has_intermediate)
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
            keep: false,
            overwrite: false,
            checkpoint: Some(Checkpoint::new(path.clone())),
            saved: None,
            has_ended: false,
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
