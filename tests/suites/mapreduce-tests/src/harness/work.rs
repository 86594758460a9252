//! Analyses the coordinators' journals to find which rule was broken and which tasks no worker is
//! running.

use std::collections::BTreeSet;

use super::journal::{Entry, Event, Task};

/// A process that the test has started. The journal identifies it by its PID.
pub(crate) struct KnownWorker {
    pub(crate) pid: u32,
    pub(crate) name: String,
    pub(crate) has_exited: bool,
}

/// A job, read from its coordinator's journal.
pub(crate) struct JobProgress<'a> {
    entries: &'a [Entry],
    maps: u32,
    reduces: u32,
    done_before: &'a [Task],
}

impl<'a> JobProgress<'a> {
    /// Reads a job's progress from the entries of its coordinator's journal. Returns `None` if the
    /// coordinator has not started.
    pub(crate) fn new(entries: &'a [Entry]) -> Option<Self> {
        let (start, maps, reduces, done_before) =
            entries.iter().enumerate().rev().find_map(|(at, entry)| match &entry.event {
                Event::Began { maps, reduces, done } => Some((at, *maps, *reduces, done)),
                _ => None,
            })?;
        Some(Self { entries: &entries[start..], maps, reduces, done_before })
    }

    /// Describes the first report of a task that the job does not have, or the first reduce task
    /// that was assigned before all map tasks were done.
    pub(crate) fn describe_broken_rule(&self) -> Option<String> {
        let mut done: BTreeSet<Task> = self.done_before.iter().copied().collect();
        for (index, entry) in self.entries.iter().enumerate() {
            match entry.event {
                Event::Reported(task) if !self.has_task(task) => {
                    let is_own = |other: &&Entry| other.worker == entry.worker;
                    let mut earlier = self.entries[..index].iter().rev().filter(is_own);
                    let given = earlier.find_map(|other| match other.event {
                        Event::Given(task) => Some(format!(" was given {}, but", task_name(task))),
                        _ => None,
                    });
                    let (given, task) = (given.unwrap_or_default(), task_name(task));
                    return Some(format!(
                        "a worker{given} reported {task}, which this job does not have"
                    ));
                }
                Event::Reported(task) => drop(done.insert(task)),
                Event::Given(reduce @ Task::Reduce(_)) => {
                    let early = (0..self.maps).map(Task::Map).find(|map| !done.contains(map));
                    if let Some(map) = early {
                        let (reduce, map) = (task_name(reduce), task_name(map));
                        return Some(format!(
                            "{reduce} was given out before {map} was done, although it needs that map task's output: no reduce task may start before all map tasks are done (§3.1)"
                        ));
                    }
                }
                _ => {}
            }
        }
        None
    }

    fn has_task(&self, task: Task) -> bool {
        match task {
            Task::Map(number) => number < self.maps,
            Task::Reduce(number) => number < self.reduces,
        }
    }

    /// Returns whether all tasks are done.
    pub(crate) fn is_done(&self) -> bool {
        self.finished_tasks().collect::<BTreeSet<Task>>().len()
            == (self.maps + self.reduces) as usize
    }

    /// Describes how many tasks are done.
    pub(crate) fn describe_task_counts(&self) -> String {
        let done: BTreeSet<Task> = self.finished_tasks().collect();
        let maps = done.iter().filter(|task| matches!(task, Task::Map(_))).count();
        let reduces = done.len() - maps;
        format!("tasks done: {maps} of {} maps, {reduces} of {} reduces", self.maps, self.reduces)
    }

    /// Describes the job's progress and the worker of each assigned but unfinished task. `seconds`
    /// converts seconds since 1970 to the test's time, and `now` is the test's current time.
    pub(crate) fn describe_progress(
        &self,
        seconds: impl Fn(f64) -> f64,
        now: f64,
        workers: &[KnownWorker],
    ) -> Vec<String> {
        let done: BTreeSet<Task> = self.finished_tasks().collect();
        let mut lines = vec![self.describe_task_counts()];
        let given: BTreeSet<Task> = self.assigned_tasks().collect();
        lines.extend(
            given
                .difference(&done)
                .filter_map(|task| self.describe_last_assignment(*task, &seconds, now, workers)),
        );
        lines
    }

    /// Returns the tasks that are done, including those that were done before this coordinator
    /// started.
    fn finished_tasks(&self) -> impl Iterator<Item = Task> {
        let reported = self.entries.iter().filter_map(|entry| match entry.event {
            Event::Reported(task) => Some(task),
            _ => None,
        });
        reported.filter(|task| self.has_task(*task)).chain(self.done_before.iter().copied())
    }

    /// Returns the tasks that have been assigned to workers.
    fn assigned_tasks(&self) -> impl Iterator<Item = Task> {
        self.entries.iter().filter_map(|entry| match entry.event {
            Event::Given(task) => Some(task),
            _ => None,
        })
    }

    /// Describes the last worker that was given this task, and what happened to it.
    fn describe_last_assignment(
        &self,
        task: Task,
        seconds: &impl Fn(f64) -> f64,
        now: f64,
        workers: &[KnownWorker],
    ) -> Option<String> {
        let at = self.entries.iter().rposition(|entry| entry.event == Event::Given(task))?;
        let Entry { at: when, worker, .. } = self.entries[at];
        let pid = worker.unwrap_or_default();
        let known = workers.iter().rfind(|known| known.pid == pid);
        let name = known.map_or_else(|| format!("process {pid}"), |known| known.name.clone());
        let text = format!("{} was given to {name} at {:.1} s", task_name(task), seconds(when));
        let later = self.entries[at..].iter().filter(|entry| entry.worker == worker);
        let end = later.filter(|entry| match &entry.event {
            Event::Left => true,
            Event::Failed(failed, _) => *failed == task,
            _ => false,
        });
        Some(match end.clone().next() {
            None if known.is_some_and(|known| known.has_exited) => {
                format!("{text}, which has exited without reporting it")
            }
            None => format!("{text}, which has not reported it"),
            Some(Entry { at, event, .. }) => {
                let what =
                    if *event == Event::Left { "died" } else { "gave it back with an error" };
                format!(
                    "{text}, which {what} at {:.1} s; the task has not been reassigned for {:.1} \
                     s",
                    seconds(*at),
                    now - seconds(*at)
                )
            }
        })
    }
}

/// Returns a task's name for messages.
fn task_name(task: Task) -> String {
    match task {
        Task::Map(number) => format!("map task {number}"),
        Task::Reduce(number) => format!("reduce task {number}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journal_entries(events: &[(f64, u32, Event)]) -> Vec<Entry> {
        let began = Event::Began { maps: 2, reduces: 1, done: vec![] };
        let began = Entry { at: 100.0, worker: None, event: began };
        let others = events.iter().map(|(at, worker, event)| Entry {
            at: *at,
            worker: Some(*worker),
            event: event.clone(),
        });
        std::iter::once(began).chain(others).collect()
    }

    #[test]
    fn reports_a_reduce_task_assigned_before_all_maps_are_done() {
        let (map, reduce) = (Task::Map(0), Task::Reduce(0));
        let early =
            journal_entries(&[(101.0, 7, Event::Reported(map)), (102.0, 7, Event::Given(reduce))]);
        let rule = JobProgress::new(&early)
            .and_then(|work| work.describe_broken_rule())
            .expect("a rule was broken");
        assert!(
            rule.starts_with("reduce task 0 was given out before map task 1 was done"),
            "{rule}"
        );
        let last = (101.5, 7, Event::Reported(Task::Map(1)));
        let right = journal_entries(&[
            (101.0, 7, Event::Reported(map)),
            last,
            (102.0, 7, Event::Given(reduce)),
        ]);
        assert_eq!(JobProgress::new(&right).and_then(|work| work.describe_broken_rule()), None);
    }

    #[test]
    fn a_task_that_the_job_lacks_is_named_and_not_counted() {
        let mut events = [0, 1].map(|map| (101.0, 7, Event::Reported(Task::Map(map)))).to_vec();
        events.push((102.0, 7, Event::Given(Task::Reduce(0))));
        events.push((103.0, 7, Event::Reported(Task::Map(2))));
        let entries = journal_entries(&events);
        let job = JobProgress::new(&entries).expect("the job has begun");
        let rule = job.describe_broken_rule().expect("the report is wrong");
        assert!(rule.contains("was given reduce task 0, but reported map task 2"), "{rule}");
        assert_eq!(job.describe_task_counts(), "tasks done: 2 of 2 maps, 0 of 1 reduces");
        assert!(!job.is_done());
    }

    #[test]
    fn reports_a_task_that_was_not_reassigned() {
        let map = Task::Map(1);
        let described = |end: Option<(f64, u32, Event)>, has_exited| {
            let worker = KnownWorker { pid: 7, name: "worker 2".into(), has_exited };
            let given = (103.25, 7, Event::Given(map));
            let entries = journal_entries(&[vec![given], end.into_iter().collect()].concat());
            JobProgress::new(&entries)
                .expect("the journal records the start of the job")
                .describe_progress(|at| at - 99.0, 120.0, &[worker])
        };
        let dead = described(Some((103.5, 7, Event::Left)), true);
        let expected = "map task 1 was given to worker 2 at 4.2 s, which died at 4.5 s; the task has not been reassigned for 115.5 s";
        assert_eq!(dead, ["tasks done: 0 of 2 maps, 0 of 1 reduces", expected]);
        assert!(
            described(Some((103.5, 8, Event::Left)), false)[1].ends_with("has not reported it")
        );
        assert!(described(None, true)[1].ends_with("has exited without reporting it"));
        assert_eq!(described(Some((103.5, 7, Event::Reported(map))), true).len(), 1);
    }
}
