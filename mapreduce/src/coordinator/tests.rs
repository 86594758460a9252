//! The unit tests of the milestones, for the coordinator.

#![allow(clippy::bool_assert_comparison, reason = "`make next` shows both values")]

use std::time::{Duration, Instant};

use super::{Job, TASK_TIMEOUT, TaskState};
use crate::{
    Reply, Request,
    Task::{self, Map, Reduce},
};
use Status::{Done, Idle, Running};

/// A task's state, without the time.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Status {
    Idle,
    Running,
    Done,
}

/// Returns a job whose tasks have these states. Its files are named a, b, c.
fn job_with(maps: &[Status], reduces: &[Status]) -> Job {
    let files = ["a", "b", "c"].map(String::from);
    let mut job = Job::new(&files[..maps.len()], reduces.len() as u32, TASK_TIMEOUT)
        .expect("there are few files");
    for (task, &status) in (0..).map(Map).zip(maps).chain((0..).map(Reduce).zip(reduces)) {
        if status != Idle {
            job.tasks.insert(task, running_for(0));
        }
        if status == Done {
            // `record_report` may also update fields that you have added.
            job.record_report(task);
            job.tasks.insert(task, TaskState::Done);
        }
    }
    job
}

fn running_for(seconds: u64) -> TaskState {
    TaskState::Running { since: Instant::now() - Duration::from_secs(seconds) }
}

fn status_of(job: &Job, task: Task) -> Option<Status> {
    job.tasks.get(&task).map(|state| match state {
        TaskState::Done => Done,
        TaskState::Running { .. } => Running,
        _ => Idle,
    })
}

fn ask(job: &mut Job, finished: Option<Task>) -> Reply {
    job.handle(&Request { worker: 1, finished }, Instant::now())
}

/// Returns the result of `assign`. Skips a reduce task, which `may_start` allows at first.
fn assign_map(job: &mut Job) -> Option<Task> {
    match job.assign(Instant::now()) {
        Some(Reduce(_)) => job.assign(Instant::now()),
        other => other,
    }
}

/// Returns the replies to one worker, which reports each task with its next request.
fn replies_to_one_worker(mut job: Job) -> impl Iterator<Item = Reply> {
    let mut finished = None;
    (0..20).map(move |_| {
        let reply = ask(&mut job, finished);
        finished = match reply {
            Reply::Map { number, .. } => Some(Map(number)),
            Reply::Reduce { number, .. } => Some(Reduce(number)),
            _ => None,
        };
        reply
    })
}

// milestone: 1 hand-out-a-task: assign, may_start, has_timed_out
/// An idle map task is chosen.
#[test]
fn an_idle_map_task_is_assigned() {
    println!("input: a new job with one map task and one reduce task");
    let mut job = job_with(&[Idle], &[Idle]);
    assert_eq!(assign_map(&mut job), Some(Map(0)), "the chosen task");
}

// milestone: 1 hand-out-a-task: handle, assign, may_start, has_timed_out
/// The reply for a map task contains the name of its input file.
#[test]
fn the_first_worker_gets_an_input_file() {
    println!("input: the first request to a job with the file \"a\"");
    let mut job = job_with(&[Idle], &[Idle]);
    let reply = match ask(&mut job, None) {
        Reply::Reduce { .. } => ask(&mut job, None),
        other => other,
    };
    let is_map = matches!(&reply, Reply::Map { file, .. } if file == "a");
    assert!(is_map, "the reply\nexpected: Map {{ file: \"a\", .. }}\nactual: {reply:?}");
}

// milestone: 1 map-every-file: record_report
/// The reported task is done, and no other task changes.
#[test]
fn a_report_finishes_its_task() {
    println!("input: map tasks 0 and 1 are running, 2 is idle, and Map(1) is reported");
    let mut job = job_with(&[Running, Running, Idle], &[Idle]);
    job.record_report(Map(1));
    let states = [0, 1, 2].map(|map| status_of(&job, Map(map)));
    assert_eq!(states, [Running, Done, Idle].map(Some), "the states of the map tasks");
}

// milestone: 1 map-every-file: assign, record_report, may_start, has_timed_out
/// An idle map task is chosen, and never a finished one.
#[test]
fn a_finished_map_task_is_not_assigned() {
    println!("input: the map tasks are [Done, Idle, Done]");
    let mut job = job_with(&[Done, Idle, Done], &[Idle]);
    assert_eq!(assign_map(&mut job), Some(Map(1)), "the chosen task");
}

// milestone: 1 map-every-file: handle, assign, record_report, may_start, has_timed_out
/// The report in a request is recorded.
#[test]
fn a_request_reports_a_task() {
    println!("input: the map tasks are [Running, Idle], and a request has finished: Some(Map(0))");
    let mut job = job_with(&[Running, Idle], &[Idle]);
    ask(&mut job, Some(Map(0)));
    assert_eq!(status_of(&job, Map(0)), Some(Done), "the state of Map(0)");
}

// milestone: 1 map-every-file: handle, assign, record_report, may_start, has_timed_out
/// Each map task is handed out once, with its own number and file.
#[test]
fn one_worker_gets_every_file() {
    println!("input: the files are a, b and c, and one worker reports each task that it gets");
    let maps = replies_to_one_worker(job_with(&[Idle; 3], &[Idle])).filter_map(|it| match it {
        Reply::Map { number, file, .. } => Some((number, file)),
        _ => None,
    });
    let mut maps: Vec<_> = maps.take(3).collect();
    maps.sort();
    let expected = [(0, "a".to_owned()), (1, "b".to_owned()), (2, "c".to_owned())];
    assert_eq!(maps, expected, "the numbers and files of the first three map tasks, sorted");
}

// milestone: 1 reduce-and-finish: is_done
/// The job is done when every task has been reported, and not before.
#[test]
fn the_last_report_ends_the_job() {
    for (maps, reduces, expected) in [
        ([Idle, Idle], [Idle, Idle], false),
        ([Done, Done], [Idle, Idle], false),
        ([Done, Done], [Done, Idle], false),
        ([Done, Done], [Done, Running], false),
        ([Done, Done], [Running, Done], false),
        ([Done, Done], [Done, Done], true),
    ] {
        println!("input: the map tasks are {maps:?}, and the reduce tasks are {reduces:?}");
        assert_eq!(job_with(&maps, &reduces).is_done(), expected, "the result");
    }
}

// milestone: 1 reduce-and-finish: handle, assign, record_report, may_start, has_timed_out
/// Every task is handed out, with the number of tasks in the other phase.
#[test]
fn a_reply_contains_the_size_of_the_other_phase() {
    println!("input: 2 map tasks, 3 reduce tasks, and one worker that reports each task it gets");
    let (mut reduce_counts, mut reduce_tasks) = (Vec::new(), Vec::new());
    for reply in replies_to_one_worker(job_with(&[Idle; 2], &[Idle; 3])).take(5) {
        match reply {
            Reply::Map { reduces, .. } => reduce_counts.push(reduces),
            Reply::Reduce { number, maps } => reduce_tasks.push((number, maps)),
            _ => break,
        }
    }
    assert_eq!(reduce_counts, [3, 3], "`reduces` in each Reply::Map");
    reduce_tasks.sort_unstable();
    assert_eq!(reduce_tasks, [(0, 2), (1, 2), (2, 2)], "(number, maps) in each Reply::Reduce");
}

// milestone: 1 reduce-and-finish: handle, is_done, assign, record_report, may_start, has_timed_out
/// A worker is told to exit when the job is done.
#[test]
fn the_last_report_is_answered_with_exit() {
    println!("input: a request reports Reduce(0), and all other tasks are done");
    let mut job = job_with(&[Done], &[Running]);
    assert_eq!(ask(&mut job, Some(Reduce(0))), Reply::Exit, "the reply");
}

// milestone: 1 share-the-work: may_start
/// A map task may always start, and a reduce task once all map tasks are done.
#[test]
fn a_reduce_task_waits_for_every_map_task() {
    for (task, maps, reduces, expected) in [
        (Map(0), &[Idle][..], &[Idle][..], true),
        (Map(1), &[Running, Idle], &[Idle], true),
        (Map(0), &[Idle, Done], &[Idle], true),
        (Reduce(0), &[Done, Idle], &[Idle], false),
        (Reduce(0), &[Done, Running], &[Idle], false),
        (Reduce(1), &[Running, Done], &[Idle, Idle], false),
        (Reduce(0), &[Done, Done], &[Idle, Idle, Idle], true),
        (Reduce(1), &[Done, Done], &[Running, Idle], true),
    ] {
        println!("input: {task:?}, with the map tasks {maps:?} and the reduce tasks {reduces:?}");
        assert_eq!(job_with(maps, reduces).may_start(task), expected, "the result");
    }
}

// milestone: 1 share-the-work: assign, may_start, has_timed_out
/// A chosen map task is running, so it is not chosen again, and no reduce task may start yet.
#[test]
fn each_map_task_gets_one_worker() {
    println!("input: three calls in a row, for a new job with two map tasks and one reduce task");
    let mut job = job_with(&[Idle, Idle], &[Idle]);
    let mut tasks = [(); 3].map(|()| job.assign(Instant::now()));
    tasks[..2].sort();
    assert_eq!(tasks, [Some(Map(0)), Some(Map(1)), None], "the chosen tasks");
}

// milestone: 1 share-the-work: handle, assign, may_start, has_timed_out
/// A worker is told to wait if there is no task for it and the job is not done.
#[test]
fn a_worker_without_a_task_waits() {
    println!("input: a request while the map tasks are [Done, Running]");
    assert_eq!(ask(&mut job_with(&[Done, Running], &[Idle]), None), Reply::Wait, "the reply");
}

// milestone: 1 reassign-a-task: has_timed_out
/// Only a task that has been running for the timeout or longer has timed out.
#[test]
fn a_running_task_times_out() {
    let job = job_with(&[Idle], &[Idle]);
    for (description, state, expected) in [
        ("is idle", TaskState::Idle, false),
        ("is done", TaskState::Done, false),
        ("has been running for 5 s", running_for(5), false),
        ("has been running for 11 s", running_for(11), true),
        ("has been running for 60 s", running_for(60), true),
    ] {
        println!("input: the timeout is 10 s, and the task {description}");
        assert_eq!(job.has_timed_out(state, Instant::now()), expected, "the result");
    }
}

// milestone: 1 reassign-a-task: record_report
/// The second report of a task changes nothing.
#[test]
fn a_second_report_changes_nothing() {
    println!("input: Map(0) is done, Reduce(0) is running, and Map(0) is reported again");
    let mut job = job_with(&[Done], &[Running]);
    job.record_report(Map(0));
    let states = [Map(0), Reduce(0)].map(|task| status_of(&job, task));
    assert_eq!(states, [Done, Running].map(Some), "the states of Map(0) and Reduce(0)");
}

/// Lets the only task of each phase time out `times` times, and checks that it is reassigned.
fn check_reassignments(times: u32) {
    for (task, map) in [(Map(0), Idle), (Reduce(0), Done)] {
        let mut job = job_with(&[map], &[Idle]);
        job.assign(Instant::now());
        for worker in 1..=times {
            println!("input: {task:?} was given to its worker number {worker} 11 s ago");
            job.tasks.insert(task, running_for(11));
            assert_eq!(job.assign(Instant::now()), Some(task), "the chosen task");
        }
    }
}

// milestone: 1 reassign-a-task: assign, has_timed_out, may_start
/// A map or reduce task that has timed out is chosen again.
#[test]
fn a_task_that_has_timed_out_is_reassigned() {
    check_reassignments(1);
}

// milestone: 1 the-official-tests: assign, has_timed_out, may_start
/// A task is chosen again each time that it has timed out.
#[test]
fn reassignments_have_no_limit() {
    check_reassignments(20);
}
