//! Lab 1. This script calls the coordinator's state directly, because its RPCs do not use `labrpc`.

use std::time::{Duration, Instant};

use mapreduce::{Job, Request, Task};

use crate::recorder::Recorder;

struct Script {
    run: Recorder,
    job: Job,
    now: Instant,
}

impl Script {
    fn ask(&mut self, worker: u32, finished: Option<Task>) {
        let report = finished.map(|task| format!("reports {task:?} and ")).unwrap_or_default();
        self.run.event(format!("worker {worker} {report}asks for a task"));
        self.run.observe(format!("{:?}", self.job.handle(&Request { worker, finished }, self.now)));
    }

    fn wait(&mut self, seconds: u64) {
        self.run.event(format!("{seconds} seconds pass"));
        self.now += Duration::from_secs(seconds);
    }
}

#[tokio::test]
async fn failed_workers() {
    let run = Recorder::new();
    let job = Job::new(&["a.txt".into(), "b.txt".into()], 1, Duration::from_secs(10)).unwrap();
    let mut script = Script { run: run.clone(), job, now: Instant::now() };
    run.begin("A job has two map tasks and one reduce task. The answers are the coordinator's.");
    script.ask(1, None);
    script.ask(2, None);
    run.comment(
        "Worker 1 hangs. The reduce task needs its files, so worker 2 has to wait. After ten
         seconds the map task is reassigned (§3.3).",
    );
    script.ask(2, Some(Task::Map(1)));
    script.wait(10);
    script.ask(2, None);
    script.ask(2, Some(Task::Map(0)));
    run.comment("Worker 1 was only slow. Its late report must not be taken for that of Reduce(0).");
    script.ask(1, Some(Task::Map(0)));
    run.comment("Worker 2 dies. To the coordinator, that looks like another hang.");
    script.wait(10);
    script.ask(1, None);
    script.ask(1, Some(Task::Reduce(0)));
    run.check("mapreduce/failed-workers.txt");
}
