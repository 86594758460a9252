//! Lab 1. This script calls the scheduler directly, because its RPCs do not use `labrpc`.

use std::time::Duration;

use mapreduce::{Scheduler, Settings, Task, WorkerId};

use crate::recorder::Recorder;

struct Job {
    run: Recorder,
    scheduler: Scheduler,
    now: Duration,
}

impl Job {
    fn ask(&mut self, worker: WorkerId) {
        self.run.event(format!("worker {worker} asks for a task"));
        self.run.observe(format!("{:?}", self.scheduler.assign(worker, self.now)));
    }

    fn report(&mut self, worker: WorkerId, task: Task) {
        self.run.event(format!("worker {worker} reports {task:?}"));
        let is_new = self.scheduler.report(task, self.now);
        self.run.observe(if is_new { "the task is now done" } else { "nothing changes" });
    }

    fn wait(&mut self, seconds: u64) {
        self.run.event(format!("{seconds} seconds pass"));
        self.now += Duration::from_secs(seconds);
    }
}

#[tokio::test]
async fn failed_workers() {
    let run = Recorder::new();
    let scheduler = Scheduler::new(2, 1, Settings::default());
    let mut job = Job { run: run.clone(), scheduler, now: Duration::ZERO };
    run.begin(
        "A job has two map tasks and one reduce task. The answers are those of the scheduler.",
    );
    job.ask(1);
    job.ask(2);
    job.report(2, Task::Map(1));
    run.comment(
        "Worker 1 hangs. The reduce task needs its files, so worker 2 has to wait. After ten
         seconds the map task is reassigned (§3.3).",
    );
    job.wait(8);
    job.ask(2);
    job.wait(2);
    job.ask(2);
    job.report(2, Task::Map(0));
    job.ask(2);
    run.comment("Worker 1 was only slow. Its late report must not be taken for that of Reduce(0).");
    job.report(1, Task::Map(0));
    job.ask(1);
    run.comment("A worker that dies closes its connection, so its task is reassigned at once.");
    run.event("worker 2 disconnects");
    job.scheduler.forget(2);
    job.ask(1);
    job.report(1, Task::Reduce(0));
    job.ask(1);
    run.check("mapreduce/failed-workers.txt");
}
