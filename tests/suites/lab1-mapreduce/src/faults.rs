//! Faults of real jobs: processes die at any moment, stand still, come back, and say things twice.

use std::{collections::BTreeMap, time::Duration};

use mapreduce::{
    Address, Task,
    rpc::{CoordinatorClient, Order, Report},
};
use nix::sys::signal::Signal;
use rand::RngExt;
use simulator::{Case, Sim, cases};
use tarpc::context;

use super::{interface::SOCKET, process::Process, rig::Rig};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "kill workers" kill_workers "*** Starting kill workers test.";
    "1" Extra "kill coordinator" kill_coordinator "*** Starting kill coordinator test.";
    "1" Extra "checkpoint spares work" checkpoint_spares_work "*** Starting checkpoint spares work test.";
    "1" Extra "stopped worker" stopped_worker "*** Starting stopped worker test.";
    "1" Extra "no half output" no_half_output "*** Starting no half output test.";
    "1" Extra "straggler" straggler "*** Starting straggler test.";
    "1" Extra "crash before rename" crash_before_rename "*** Starting crash before rename test.";
    "1" Extra "reported twice" reported_twice "*** Starting reported twice test.";
};

const ROUNDS: usize = 20;
/// The number of result files of a job, unless an option sets it.
const REDUCES: usize = 10;

/// Goal: a worker may die at any instant. Method: twenty jobs; in each, workers are killed at random and replaced.
async fn kill_workers(sim: Sim) {
    let rig = Rig::new(&sim, "kill workers");
    let correct = rig.sequential("wc").await;
    let mut rng = sim.rng("kills");
    for round in 0..ROUNDS {
        let _step = rig.round(format!("round {round}"));
        let coordinator = rig.coordinator(&["--workers=9"]);
        let mut workers: Vec<Process> = (0..3).map(|_| slow_worker(&rig)).collect();
        for _ in 0..6 {
            tokio::time::sleep(Duration::from_millis(rng.random_range(0..25))).await;
            let victim = rng.random_range(0..workers.len());
            std::mem::replace(&mut workers[victim], slow_worker(&rig)).kill().await;
        }
        rig.end_well([coordinator].into_iter().chain(workers)).await;
        rig.check_merged("wc", &correct);
        rig.check_clean();
    }
    rig.passed();
}

/// Slow, because then more of it can be interrupted.
fn slow_worker(rig: &Rig) -> Process {
    rig.early_worker("wc", &["--threads=1", "--no-combine"])
}

/// Goal: a coordinator may die at any instant, and its successor goes on. Method: twenty jobs; in each the coordinator is killed at
/// random three times, and started again with the same arguments. The workers stay.
async fn kill_coordinator(sim: Sim) {
    let rig = Rig::new(&sim, "kill coordinator");
    let correct = rig.sequential("wc").await;
    let mut rng = sim.rng("kills");
    for round in 0..ROUNDS {
        let _step = rig.round(format!("round {round}"));
        rig.remove_outputs();
        let workers = [(); 2].map(|()| slow_worker(&rig));
        let start = || rig.coordinator(&["--checkpoint=save", "--workers=2"]);
        for _ in 0..3 {
            let coordinator = start();
            tokio::time::sleep(Duration::from_millis(rng.random_range(0..60))).await;
            coordinator.kill().await;
            if is_over(&rig) {
                break;
            }
        }
        if !is_over(&rig) {
            rig.end_well([start()]).await;
        }
        rig.end_well(workers).await;
        rig.check_merged("wc", &correct);
        rig.check_clean();
    }
    rig.passed();
}

/// Whether a coordinator was killed only after its last act, as happens on a fast machine. A successor would begin the job again, and wait for workers that
/// have left.
fn is_over(rig: &Rig) -> bool {
    !rig.exists("save") && (0..REDUCES).all(|reduce| rig.exists(&format!("mr-out-{reduce}")))
}

/// Goal: what is done and written down is not done again. Method: map calls that leave a file each; the coordinator is killed when
/// three are done. At most the two under way are done twice.
async fn checkpoint_spares_work(sim: Sim) {
    let rig = Rig::new(&sim, "checkpoint spares work");
    let workers = [(); 2].map(|()| rig.early_worker("jobcount", &["--threads=1"]));
    let coordinator = rig.coordinator(&["--checkpoint=save"]);
    let calls = || rig.names().iter().filter(|name| name.starts_with("mr-worker-jobcount")).count();
    // The next call begins when the report of the last one has been answered.
    rig.until("three maps are done, and written down", || calls() >= 5).await;
    coordinator.kill().await;
    let coordinator = rig.coordinator(&["--checkpoint=save", "--workers=2"]);
    rig.end_well([coordinator].into_iter().chain(workers)).await;
    let (calls, files) = (calls(), rig.files.len());
    rig.check((files..=files + 2).contains(&calls), &format!("--- {calls} map calls for {files} files"));
    check_counted(&rig, calls, "as many as files of map calls are left");
    rig.check_clean();
    rig.passed();
}

/// Goal: a worker that stands still loses its task after ten seconds, and does no harm when it goes on. Method: one file, so that
/// there is no other task to compare with.
async fn stopped_worker(sim: Sim) {
    let rig = Rig::new(&sim, "stopped worker");
    let stopped = stop_one(&rig, 1, &[]).await;
    stopped.was_taken_over(&rig);
    rig.passed();
}

/// Goal: a file of results is there whole or not at all: its reader does not know when a worker began to write. Method: reduce calls that
/// take three seconds; meanwhile, look at the results again and again: what was seen once may not change. Error: results are written where they belong, and
/// not renamed to it when they are whole.
async fn no_half_output(sim: Sim) {
    let rig = Rig::new(&sim, "no half output");
    let mut coordinator = rig.coordinator(&["--workers=3"]);
    let workers = [(); 3].map(|()| rig.early_worker("early_exit", &["--threads=1"]));
    let mut seen: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    while coordinator.exit_within(Duration::from_millis(5)).await.is_none() {
        look_at_results(&rig, &mut seen);
    }
    look_at_results(&rig, &mut seen);
    rig.check(!seen.is_empty(), "--- there is no result");
    rig.end_well(workers).await;
    rig.check_clean();
    rig.passed();
}

fn look_at_results(rig: &Rig, seen: &mut BTreeMap<String, Vec<u8>>) {
    for name in rig.names().into_iter().filter(|name| name.starts_with("mr-out-")) {
        let Ok(now) = std::fs::read(rig.folder().join(&name)) else { continue };
        let before = seen.entry(name.clone()).or_insert_with(|| now.clone());
        let (had, has) = (before.len(), now.len());
        let message =
            format!("--- {name} was there with {had} bytes, and has other {has} bytes now: it was not whole");
        rig.check(*before == now, &message);
    }
}

/// Goal: a task that takes much longer than the others is given to a second worker, long before its time is up. Method: two files, and
/// so much time that only a backup can be faster. Backup tasks (section 3.6 of the paper) are optional: where the coordinator starts none, nothing is
/// tested, and the test says so.
async fn straggler(sim: Sim) {
    let rig = Rig::new(&sim, "straggler");
    let stopped = stop_one(&rig, 2, &["--timeout=100"]).await;
    if stopped.waited < WOKEN_AFTER {
        stopped.was_taken_over(&rig);
    } else {
        rig.sim.skip("no task was given to a second worker; backup tasks are optional (§3.6)");
    }
    rig.passed();
}

/// What came of a job in which a worker was stopped.
struct Stopped {
    /// When there was a result, after the worker was stopped.
    waited: Duration,
    files: usize,
}

/// A worker that was stopped goes on after this long.
const WOKEN_AFTER: Duration = Duration::from_secs(20);
/// The application takes so long at most, and two seconds at least: nobody has failed before.
const TASK_TIME_MAX: Duration = Duration::from_secs(5);

impl Stopped {
    /// Another worker has come to the result: later than a task may take, and before the first one went on.
    fn was_taken_over(&self, rig: &Rig) {
        let (waited, expected) = (self.waited, TASK_TIME_MAX..WOKEN_AFTER);
        rig.check(expected.contains(&waited), &format!("--- the result came after {waited:?}"));
        check_counted(rig, self.files + 1, "one for each file, and one more for the worker that was stopped");
    }
}

/// A job over so many files, in which a worker is stopped for twenty seconds while it has one of them.
async fn stop_one(rig: &Rig, files: usize, options: &[&str]) -> Stopped {
    let mut coordinator = rig.coordinator_of(&rig.files[..files], options);
    let sleeper = rig.early_worker("jobcount", &["--threads=1"]);
    let own = format!("mr-worker-jobcount-{}-0", sleeper.pid());
    rig.until("the first worker has a task", || rig.exists(&own)).await;
    sleeper.signal(Signal::SIGSTOP);
    let stopped = rig.sim.now();
    let other = rig.early_worker("jobcount", &["--threads=1"]);
    let ended = async {
        rig.until("there is a result", || !rig.merged().is_empty()).await;
        rig.sim.now() - stopped
    };
    let going_on = async {
        tokio::time::sleep(WOKEN_AFTER).await;
        sleeper.signal(Signal::SIGCONT);
    };
    let (waited, ()) = tokio::join!(ended, going_on);
    let status = coordinator.exit().await;
    rig.check(status.success(), &format!("--- the coordinator: {status}"));
    rig.end_well([other, sleeper]).await;
    Stopped { waited, files }
}

/// The application `jobcount` counts how often map calls began; its only line says so.
fn check_counted(rig: &Rig, calls: usize, why: &str) {
    let merged = rig.merged();
    let found = match merged.as_slice() {
        [] => "there is no output".to_owned(),
        [line] => format!("the output says {} map calls", line.trim_start_matches("a ")),
        lines => format!("the output has {} lines instead of one", lines.len()),
    };
    rig.check(merged == [format!("a {calls}")], &format!("--- {found}; there should be {calls}: {why}"));
}

/// Goal: a worker that dies between writing its files and giving them their names leaves nothing. Method: it dies before the nth
/// rename, of a map task's ten and of a reduce task's one; another worker finishes the job.
async fn crash_before_rename(sim: Sim) {
    let rig = Rig::new(&sim, "crash before rename");
    let files = &rig.files[..2];
    let correct = rig.sequential_of("wc", files).await;
    for renames in [1, 2, 10, 11, 20, 21, 25, 30] {
        let _step = rig.round(format!("death before rename {renames}"));
        let coordinator = rig.coordinator_of(files, &[]);
        let mut victim = rig.early_worker("wc", &["--threads=1", &format!("--die-before-rename={renames}")]);
        if victim.exit().await.success() {
            // It has done the whole job with fewer renames of the kind that are counted.
            rig.end_well([coordinator]).await;
            rig.check_merged("wc", &correct);
            rig.sim
                .skip("this worker does not count its renames by `Fuse::burn`, and so cannot be ended there");
        }
        rig.check(rig.merged().is_empty() || renames > 21, "--- there is a result before its rename");
        let worker = rig.early_worker("wc", &["--threads=1"]);
        rig.end_well([coordinator, worker]).await;
        rig.check_merged("wc", &correct);
        rig.check_clean();
    }
    rig.passed();
}

/// Goal: a completion that is reported twice counts once, and a worker that leaves with a task is not waited for. Method: a client of
/// our own takes a task and leaves; when another worker has done it, the client reports it too, again and again. Before that it has
/// reported much of another job.
async fn reported_twice(sim: Sim) {
    let rig = Rig::new(&sim, "reported twice");
    let correct = rig.sequential("wc").await;
    let coordinator = rig.coordinator(&[]);
    rig.until("the coordinator listens", || rig.exists(SOCKET)).await;
    let first = connect(&rig).await;
    let order = first.ask(context::current()).await.expect("the coordinator answers");
    let Order::Run(order) = order else { sim.fail(format!("the first order is {order:?}")) };
    let Task::Map(taken) = order.task else { sim.fail(format!("the first task is {:?}", order.task)) };
    drop(first);
    let client = connect(&rig).await;
    // Reports of another job say nothing about ours.
    for map in 0..rig.files.len() {
        let task = Task::Map(u32::try_from(map).expect("there are not so many books"));
        let report = Report { job: order.job ^ 1, task, result: Ok(1) };
        client.report(context::current(), report).await.expect("the coordinator answers");
    }
    let worker = slow_worker(&rig);
    let is_there = || {
        let names = rig.names();
        let mut jobs = names.iter().filter(|name| name.starts_with("mr-job-"));
        jobs.any(|job| rig.exists(&format!("{job}/intermediate/mr-{taken}-0")))
    };
    rig.until("the task is done by another", is_there).await;
    // The last one does not exist.
    for task in [order.task, order.task, order.task, Task::Map(1000)] {
        let report = Report { job: order.job, task, result: Ok(1) };
        client.report(context::current(), report).await.expect("the coordinator answers");
    }
    rig.end_well([coordinator, worker]).await;
    rig.check_merged("wc", &correct);
    rig.check_clean();
    rig.passed();
}

async fn connect(rig: &Rig) -> CoordinatorClient {
    let address = Address::Unix(rig.folder().join(SOCKET));
    mapreduce::worker::client(&address).await.expect("the coordinator listens")
}
