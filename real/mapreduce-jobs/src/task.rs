//! Runs a single map or reduce task.
//!
//! A task writes each of its files in the same steps. `Workplace::begin` creates a temporary file,
//! the task fills it, and `Pending::publish` renames it. A worker that dies leaves only complete
//! files under final names. The task's next worker replaces them, with equal files if the
//! application is deterministic (§3.3).

use std::io::{BufWriter, Write};

use anyhow::{Context, Result};

use crate::{
    Application, Split, Task,
    collect::Collector,
    files::{intermediate_name, output_name},
    input,
    intermediate::{self, Header, rounds::Source},
    rpc::TaskOrder,
    task_checks::TaskChecks,
    workplace::Workplace,
};

/// The application and settings with which a worker runs its tasks.
pub(crate) struct TaskRunner {
    pub(crate) app: Box<dyn Application>,
    /// Whether to use the application's combiner (§4.3).
    pub(crate) combine: bool,
    /// How many files a task may read at the same time.
    pub(crate) open_max: usize,
    pub(crate) checks: TaskChecks,
}

impl TaskRunner {
    /// Runs the task and returns the number of bytes written. When this returns, all of the task's
    /// files have their final names.
    pub(crate) fn run(&self, order: &TaskOrder, place: &Workplace) -> Result<u64> {
        self.checks.require_same_application(place)?;
        match (order.task, &order.split) {
            (Task::Map(index), Some(split)) => self.map(order, place, index, split),
            (Task::Map(index), None) => {
                anyhow::bail!("the coordinator assigned map task {index} without an input file")
            }
            (Task::Reduce(index), _) => self.reduce(order, place, index),
        }
    }

    /// Runs map task `map`. Reads its input ([`TaskChecks::read_input`]), lets the application map
    /// it into a [`Collector`], and writes one intermediate file for each partition, at the path
    /// that [`Workplace::intermediate`] returns. Each file appears complete or not at all (§3.3).
    /// Returns the number of bytes written.
    fn map(&self, order: &TaskOrder, place: &Workplace, map: u32, split: &Split) -> Result<u64> {
        let contents = self.checks.read_input(place, split, &*self.app)?;
        let mut collector = Collector::new(&*self.app, self.combine);
        self.app.map(&input::shown(&split.file), &contents, &mut |key, value| {
            collector.emit(key, value);
        });
        drop(contents);
        let mut bytes = 0;
        for (reduce, groups) in (0..).zip(collector.partitions(order.reduces)) {
            let mut pending = place.begin(place.intermediate(map, reduce))?;
            let header = Header { job: order.job, map, reduce };
            bytes += intermediate::write(pending.file(), header, &groups)
                .with_context(|| format!("cannot write {}", intermediate_name(map, reduce)))?;
            self.checks.before_rename(&mut pending)?;
            pending.publish()?;
        }
        Ok(bytes)
    }

    /// Runs reduce task `reduce`. Merges the intermediate files that all map tasks wrote for it,
    /// calls the application once per key, and writes a line `key result` for each key to the
    /// file at [`Workplace::result`]. That file appears complete or not at all (§3.3). Returns the
    /// number of bytes written.
    fn reduce(&self, order: &TaskOrder, place: &Workplace, reduce: u32) -> Result<u64> {
        let source = |map| Source::new(Header { job: order.job, map, reduce }, place);
        let sources = (0..order.maps).map(source).collect();
        let name = output_name(reduce);
        let mut pending = place.begin(place.result(reduce))?;
        let mut out = BufWriter::new(pending.file());
        let mut bytes = 0;
        intermediate::rounds::merge_in_rounds(sources, self.open_max, place, |key, values| {
            let result = self.app.reduce(key, values);
            bytes += key.len() as u64 + result.len() as u64 + 2;
            writeln!(out, "{key} {result}").with_context(|| format!("cannot write {name}"))
        })?;
        out.flush().with_context(|| format!("cannot write {name}"))?;
        drop(out);
        place.record_result(reduce, pending.file())?;
        self.checks.before_rename(&mut pending)?;
        pending.publish()?;
        Ok(bytes)
    }
}
