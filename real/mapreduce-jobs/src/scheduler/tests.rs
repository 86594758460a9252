use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use Assignment::{Done, Run, Wait};
use Task::{Map, Reduce};

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn scheduler(maps: u32, reduces: u32) -> Scheduler {
    Scheduler::new(maps, reduces, Settings::default())
}

/// Creates a scheduler whose timeout is so long that a task is assigned twice only as a backup.
fn scheduler_with_long_timeout(maps: u32) -> Scheduler {
    Scheduler::new(maps, 0, Settings { timeout: seconds(1000), ..Settings::default() })
}

#[test]
fn reduces_wait_for_all_maps() {
    let mut job = scheduler(2, 1);
    assert_eq!(job.assign(1, seconds(0)), Run(Map(0)));
    assert_eq!(job.assign(2, seconds(0)), Run(Map(1)));
    assert!(job.report(Map(0), seconds(1)));
    assert_eq!((job.map_progress(), job.reduce_progress()), ((1, 1), (0, 0)), "done and running");
    assert_eq!(job.assign(1, seconds(1)), Wait);
    assert!(
        !job.report(Reduce(0), seconds(1)),
        "a reduce report must not count while a map task remains"
    );
    assert!(job.report(Map(1), seconds(2)));
    assert_eq!(job.assign(1, seconds(2)), Run(Reduce(0)));
    assert_eq!(job.assign(2, seconds(2)), Wait);
    assert!(!job.is_done());
    assert!(job.report(Reduce(0), seconds(3)));
    assert_eq!(job.assign(2, seconds(3)), Done);
}

#[test]
fn a_task_is_reassigned_after_ten_seconds() {
    let mut job = scheduler(1, 1);
    assert_eq!(job.assign(1, seconds(5)), Run(Map(0)));
    assert_eq!(job.next_deadline(seconds(5)), Some(seconds(15)));
    assert_eq!(job.assign(2, Duration::from_millis(14_999)), Wait);
    assert_eq!(job.assign(2, seconds(15)), Run(Map(0)));
    assert_eq!(job.counts(), Counts { attempts: 2, redispatched: 1, backups: 0 });
}

#[test]
fn a_late_report_counts_once() {
    let mut job = scheduler(1, 1);
    assert_eq!(job.assign(1, seconds(0)), Run(Map(0)));
    job.expire(seconds(10));
    assert!(job.report(Map(0), seconds(11)), "a report must count even after the timeout");
    assert!(!job.report(Map(0), seconds(12)));
    assert_eq!(
        job.assign(2, seconds(12)),
        Run(Reduce(0)),
        "the finished map task must not be assigned again"
    );
    assert!(!job.report(Map(7), seconds(12)), "there is no such task");
}

#[test]
fn a_task_finished_late_is_not_reassigned() {
    let mut job = scheduler(2, 1);
    assert_eq!(job.assign(1, seconds(0)), Run(Map(0)));
    assert_eq!(job.assign(2, seconds(5)), Run(Map(1)));
    job.expire(seconds(10));
    assert!(job.report(Map(0), seconds(11)));
    assert_eq!(
        job.assign(1, seconds(11)),
        Wait,
        "the only unfinished map task is already assigned to worker 2"
    );
}

#[test]
fn a_worker_that_has_gone_is_not_waited_for() {
    let mut job = scheduler(2, 1);
    assert_eq!(job.assign(1, seconds(0)), Run(Map(0)));
    assert_eq!(job.assign(2, seconds(0)), Run(Map(1)));
    job.forget(1);
    assert_eq!(job.assign(3, seconds(0)), Run(Map(0)));
    assert_eq!(job.assign(4, seconds(0)), Wait);
    assert!(job.report(Map(0), seconds(1)) && job.report(Map(1), seconds(1)));
    assert_eq!(job.assign(3, seconds(1)), Run(Reduce(0)));
    job.forget(3);
    assert_eq!(job.assign(4, seconds(1)), Run(Reduce(0)));
}

#[test]
fn a_straggler_gets_one_backup() {
    let mut job = scheduler_with_long_timeout(4);
    for worker in 0..4 {
        assert_eq!(job.assign(worker, seconds(0)), Run(Map(worker as u32)));
    }
    assert!(job.report(Map(0), seconds(4)));
    assert_eq!(
        job.assign(0, seconds(60)),
        Wait,
        "no backup may start before half of the tasks are done"
    );
    assert!(job.report(Map(1), seconds(60)));
    assert!(job.report(Map(2), seconds(60)));
    assert_eq!(job.next_deadline(seconds(60)), Some(seconds(120)));
    assert_eq!(
        job.assign(3, seconds(200)),
        Wait,
        "the slow worker must not get a backup of its own task"
    );
    assert_eq!(
        job.assign(0, seconds(119)),
        Wait,
        "no backup may start before twice the median duration"
    );
    assert_eq!(job.assign(0, seconds(120)), Run(Map(3)));
    assert_eq!(job.assign(1, seconds(300)), Wait, "a task must not get a second backup");
    assert_eq!(
        job.next_deadline(seconds(300)),
        Some(seconds(1000)),
        "the next deadline must be the task's timeout"
    );
    assert_eq!(job.counts(), Counts { attempts: 5, redispatched: 0, backups: 1 });
    assert!(job.report(Map(3), seconds(301)));
    assert!(!job.report(Map(3), seconds(302)));
}

#[test]
fn the_longest_running_task_gets_the_first_backup() {
    let mut job = scheduler_with_long_timeout(4);
    for worker in 0..4 {
        assert_eq!(job.assign(worker, seconds(worker)), Run(Map(worker as u32)));
    }
    assert!(job.report(Map(0), seconds(4)) && job.report(Map(2), seconds(4)));
    assert_eq!(job.assign(0, seconds(100)), Run(Map(1)));
    assert_eq!(job.assign(2, seconds(100)), Run(Map(3)));
}

/// The typical duration is the median, whatever the order in which tasks finish. In this test,
/// tasks take 30, 12 and 20 seconds.
#[test]
fn one_slow_task_does_not_delay_backups() {
    let mut job = scheduler_with_long_timeout(4);
    for (worker, since) in [(0, 0), (1, 20), (2, 20), (3, 40)] {
        assert_eq!(job.assign(worker, seconds(since)), Run(Map(worker as u32)));
    }
    assert!(job.report(Map(0), seconds(30)) && job.report(Map(1), seconds(32)));
    assert!(job.report(Map(2), seconds(40)));
    assert_eq!(job.next_deadline(seconds(40)), Some(seconds(40 + 2 * 20)));
}

#[test]
fn no_backup_within_ten_seconds() {
    let mut job = scheduler_with_long_timeout(2);
    assert_eq!(job.assign(1, seconds(0)), Run(Map(0)));
    assert_eq!(job.assign(2, seconds(0)), Run(Map(1)));
    assert!(job.report(Map(0), Duration::from_millis(10)));
    assert_eq!(job.assign(1, Duration::from_millis(9_999)), Wait);
    assert_eq!(job.assign(1, seconds(10)), Run(Map(1)));
}

#[test]
fn finished_tasks_are_listed() {
    let mut job = scheduler(2, 2);
    assert!(
        job.report(Map(1), seconds(0))
            && job.report(Map(0), seconds(0))
            && job.report(Reduce(1), seconds(0))
    );
    assert_eq!(job.done(), [Map(0), Map(1), Reduce(1)]);
    assert_eq!((job.map_progress(), job.reduce_progress()), ((2, 0), (1, 0)));
}

/// An event in a randomly generated job.
#[derive(Clone, Debug)]
enum Event {
    Ask(WorkerId),
    Finish(prop::sample::Index),
    Repeat(prop::sample::Index),
    Leave(WorkerId),
    Pass(u64),
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = prop_oneof![
        6 => (0..6_u64).prop_map(Event::Ask),
        4 => any::<prop::sample::Index>().prop_map(Event::Finish),
        1 => any::<prop::sample::Index>().prop_map(Event::Repeat),
        1 => (0..6_u64).prop_map(Event::Leave),
        2 => (0..8_000_u64).prop_map(Event::Pass),
    ];
    prop::collection::vec(event, 0..200)
}

/// A minimal model of the job, against which the scheduler is checked.
struct Model {
    job: Scheduler,
    maps: u32,
    now: Duration,
    running: Vec<(WorkerId, Task, Duration)>,
    done: BTreeSet<Task>,
}

impl Model {
    fn step(&mut self, event: &Event) {
        match event {
            Event::Ask(worker) => self.request_task_and_check(*worker),
            Event::Finish(index) if !self.running.is_empty() => {
                let (_, task, _) = self.running.swap_remove(index.index(self.running.len()));
                assert_eq!(self.job.report(task, self.now), self.done.insert(task));
            }
            Event::Repeat(index) if !self.done.is_empty() => {
                let task = *self.done.iter().nth(index.index(self.done.len())).unwrap();
                assert!(!self.job.report(task, self.now));
            }
            Event::Leave(worker) => {
                self.job.forget(*worker);
                self.running.retain(|(other, ..)| other != worker);
            }
            Event::Pass(milliseconds) => self.now += Duration::from_millis(*milliseconds),
            Event::Finish(_) | Event::Repeat(_) => {}
        }
    }

    fn request_task_and_check(&mut self, worker: WorkerId) {
        match self.job.assign(worker, self.now) {
            Run(task) => {
                assert!(!self.done.contains(&task), "{task:?} was assigned although it is done");
                let maps_done = self.done.iter().filter(|task| matches!(task, Map(_))).count();
                assert!(
                    matches!(task, Map(_)) || maps_done == self.maps as usize,
                    "{task:?} was assigned before all map tasks were done"
                );
                let fresh = |(_, other, since): &&(_, Task, Duration)| {
                    *other == task && self.now - *since < seconds(10)
                };
                assert_eq!(
                    self.running.iter().find(fresh),
                    None,
                    "a task was assigned twice within ten seconds"
                );
                self.running.push((worker, task, self.now));
            }
            Done => assert!(self.job.is_done()),
            Wait => assert!(
                self.job.next_deadline(self.now).is_some_and(|at| at > self.now),
                "the worker was told to wait although no deadline is pending"
            ),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    /// The rules hold for any sequence of events, and one reliable worker can then finish the job.
    #[test]
    fn rules_hold_and_the_job_ends(maps in 0..6_u32, reduces in 1..5_u32, timeout in 10..60_u64, events in events()) {
        let settings = Settings { timeout: seconds(timeout), ..Settings::default() };
        let job = Scheduler::new(maps, reduces, settings);
        let mut model = Model { job, maps, now: Duration::ZERO, running: Vec::new(), done: BTreeSet::new() };
        events.iter().for_each(|event| model.step(event));
        for _ in 0..=(maps + reduces) {
            model.now += seconds(61);
            model.running.clear();
            model.request_task_and_check(100);
            if let Some((_, task, _)) = model.running.pop() {
                prop_assert_eq!(model.job.report(task, model.now), model.done.insert(task));
            }
        }
        prop_assert!(model.job.is_done());
        prop_assert_eq!(model.job.done().len(), (maps + reduces) as usize);
    }
}
