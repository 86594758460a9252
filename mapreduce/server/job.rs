//! What is to be done: the plan, the map tasks that come of it, and what of it is done already.

use std::{fs, num::NonZeroU64, path::Path};

use anyhow::{Result, ensure};

use crate::{
    Input, Split, Task,
    checkpoint::{Checkpoint, Plan, Saved},
    coordinator::Options,
    files::{intermediate_name, output_name},
    intermediate::{Header, Reader},
    ownership,
    rpc::TaskOrder,
    workplace::{self, Held, Workplace},
};

/// Of so many intermediate files, one from each map task to each reduce task, a directory can still be listed.
const INTERMEDIATE_MAX: u64 = 1_000_000;

/// What is to be done.
pub(crate) struct Job {
    pub(crate) number: u64,
    pub(crate) plan: Plan,
    /// The input of each map task, and how many bytes it has.
    splits: Vec<(Split, u64)>,
    checkpoint: Option<Checkpoint>,
    saved: Option<Saved>,
}

impl Job {
    pub(crate) fn plan(options: &Options) -> Result<Self> {
        let inputs = options.files.iter().map(|file| Input::look(file)).collect::<Result<Vec<_>>>()?;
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
            Some(checkpoint) => checkpoint.load(&plan)?.filter(is_to_go_on),
            None => None,
        };
        let number = saved.as_ref().map_or_else(rand::random, |saved| saved.job);
        ownership::check_inputs(&plan.inputs)?;
        Ok(Self { number, plan, splits, checkpoint, saved })
    }

    /// Removes what earlier jobs have left, unless this job goes on with it. Returns the tasks that need not be done
    /// again.
    ///
    /// # Errors
    /// If the checkpoint cannot be written: then nothing is removed.
    pub(crate) fn begin(&self, place: &Workplace) -> Result<Vec<Task>> {
        if self.saved.is_none() {
            // The job's number must be known to a successor before any file bears it.
            self.save(Vec::new, place)?;
        }
        place.record_inputs(&self.plan.inputs)?;
        let done = self.saved.as_ref().map_or(&[][..], |saved| &saved.done);
        // Also what our own coordinator may have begun to remove when it was killed.
        workplace::remove_dead(place)?;
        if done.is_empty() {
            ownership::make_room()?;
        }
        self.adopt(done, place)?;
        Ok(still_done(done, self.plan.reduces, place, Path::exists))
    }

    /// Takes over what an earlier release has done: its intermediate files were next to the results, which had no mark.
    fn adopt(&self, done: &[Task], place: &Workplace) -> Result<()> {
        let adopt = |map, reduce| {
            let (theirs, ours) = (intermediate_name(map, reduce), place.intermediate(map, reduce));
            let header = Header { job: self.number, map, reduce };
            let is_there = !ours.exists() && Reader::open(theirs.as_ref(), header).is_ok();
            if is_there { fs::rename(theirs, ours) } else { Ok(()) }
        };
        for task in done {
            match *task {
                Task::Map(map) => (0..self.plan.reduces).try_for_each(|reduce| adopt(map, reduce))?,
                Task::Reduce(reduce) => ownership::mark(&place.result(reduce), &place.result(reduce)),
            }
        }
        Ok(())
    }

    /// Removes what nobody needs any more. What a successor can go on with stays.
    pub(crate) fn clean_up(&self, mut held: Held, is_done: bool, keep: bool) -> Result<()> {
        let stays = !is_done && self.checkpoint.is_some();
        held.stays = stays;
        if is_done && keep {
            self.keep_intermediate(&held.place)?;
        }
        // Before the rest: now a worker that is late cannot publish anything.
        drop(held);
        if stays {
            return Ok(());
        }
        if !is_done {
            // Complete files of an incomplete job would look like its result.
            ownership::make_room()?;
        }
        // Last: if this process dies before it, its successor ends the job, and does not start it again.
        self.checkpoint.as_ref().map_or(Ok(()), Checkpoint::remove)
    }

    /// Moves intermediate files to where people find them.
    fn keep_intermediate(&self, place: &Workplace) -> Result<()> {
        for map in 0..self.maps() {
            for reduce in 0..self.plan.reduces {
                let (file, kept) = (place.intermediate(map, reduce), intermediate_name(map, reduce));
                if file.exists() {
                    ownership::claim(&file, kept.as_ref())?;
                    fs::rename(file, kept)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn maps(&self) -> u32 {
        u32::try_from(self.splits.len()).expect("checked when it was planned")
    }

    /// Bytes of all input files.
    pub(crate) fn input_bytes(&self) -> u64 {
        self.plan.inputs.iter().map(|input| input.bytes).sum()
    }

    /// Bytes of those input files, or pieces of them, whose map tasks are in `done`.
    pub(crate) fn mapped_bytes(&self, done: &[Task]) -> u64 {
        done.iter().filter_map(|task| self.split(*task)).map(|(_, bytes)| bytes).sum()
    }

    fn split(&self, task: Task) -> Option<&(Split, u64)> {
        if let Task::Map(map) = task { self.splits.get(map as usize) } else { None }
    }

    pub(crate) fn order(&self, task: Task) -> TaskOrder {
        let (job, split) = (self.number, self.split(task).map(|(split, _)| split.clone()));
        TaskOrder { job, task, split, maps: self.maps(), reduces: self.plan.reduces }
    }

    /// Writes down what is done, if anybody wants that.
    pub(crate) fn save(&self, done: impl FnOnce() -> Vec<Task>, place: &Workplace) -> Result<()> {
        let Some(checkpoint) = &self.checkpoint else { return Ok(()) };
        let saved = Saved { job: self.number, plan: self.plan.clone(), done: done(), has_folder: true };
        checkpoint.save(&saved, place)
    }
}

/// Refuses a job that could not end, before anything is made for it.
fn check_size(plan: &Plan, split_bytes: Option<NonZeroU64>) -> Result<()> {
    let mut maps = 0_u64;
    for input in &plan.inputs {
        maps = maps.saturating_add(input.count(split_bytes)?);
    }
    let reduces = plan.reduces;
    ensure!(
        maps.saturating_mul(reduces.into()) <= INTERMEDIATE_MAX,
        "{maps} map tasks and {reduces} reduce tasks would need more than {INTERMEDIATE_MAX} intermediate files; have fewer reduce tasks \
         (--reducers), larger pieces (--split-bytes) or fewer files"
    );
    Ok(())
}

/// Whether what is done of a job is still there. Another one may have been at work here meanwhile: then files of the
/// right names are its own.
fn is_to_go_on(saved: &Saved) -> bool {
    let reduced = saved.done.iter().filter(|task| matches!(task, Task::Reduce(_))).count();
    // Of a job that is done, no more than the checkpoint may be left to remove.
    !saved.has_folder
        || reduced == saved.plan.reduces as usize
        || Workplace::of(Path::new(""), saved.job).exists()
}

/// Those tasks whose files are all there. Nobody needs intermediate files when all is reduced: a coordinator may have
/// died while it removed them, and there may be no worker left to make them again.
fn still_done(done: &[Task], reduces: u32, place: &Workplace, exists: impl Fn(&Path) -> bool) -> Vec<Task> {
    let is_reduced =
        |task: &&Task| matches!(task, Task::Reduce(reduce) if exists(output_name(*reduce).as_ref()));
    let all_reduced = done.iter().filter(is_reduced).count() == reduces as usize;
    let has_files = |map| (0..reduces).all(|reduce| exists(&place.intermediate(map, reduce)));
    let is_mapped = |task: &&Task| matches!(task, Task::Map(map) if all_reduced || has_files(*map));
    done.iter().filter(|task| is_reduced(task) || is_mapped(task)).copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Task; 4] = [Task::Map(0), Task::Map(1), Task::Reduce(0), Task::Reduce(1)];

    fn without(lost: &[&str]) -> Vec<Task> {
        let place = Workplace::of(Path::new(""), 1);
        still_done(&ALL, 2, &place, |path| !lost.iter().any(|lost| path.ends_with(lost)))
    }

    /// Goal: files of another job are never taken for ours. Method: checkpoints of a job whose folder has gone, with
    /// some tasks done, and with all.
    #[test]
    fn a_job_is_gone_on_with_if_its_files_are_its_own() {
        let saved = |done: &[Task], has_folder| {
            let plan = Plan { inputs: Vec::new(), reduces: 2, split_bytes: None };
            Saved { job: rand::random(), plan, done: done.to_vec(), has_folder }
        };
        assert!(!is_to_go_on(&saved(&ALL[..3], true)), "another job may have been at work meanwhile");
        assert!(is_to_go_on(&saved(&ALL, true)), "it was done, and its folder is the first that goes");
        assert!(is_to_go_on(&saved(&ALL[..3], false)), "an earlier release made no folder");
    }

    #[test]
    fn what_is_lost_is_done_again_if_anybody_needs_it() {
        assert_eq!(without(&[]), ALL);
        assert_eq!(without(&["mr-out-1"]), [Task::Map(0), Task::Map(1), Task::Reduce(0)]);
        assert_eq!(without(&["mr-out-1", "mr-0-0"]), [Task::Map(1), Task::Reduce(0)]);
        // Cleaning up had begun.
        assert_eq!(without(&["mr-0-0", "mr-0-1", "mr-1-0"]), ALL);
    }
}
