//! Tests of how the coordinator handles its workers' requests and reports.

use std::{num::NonZeroU32, sync::Arc};

use tarpc::client::{self, NewClient};
use tempfile::TempDir;
use tokio::io::AsyncReadExt;

use super::*;
use crate::{
    Address,
    checkpoint::Checkpoint,
    coordinator_process::{GRACE_MAX, Server},
    greeting,
    journal::{self, Event, Journal},
    rpc::{CoordinatorClient, TaskOrder},
    transport::{Listener, REPLY, REQUEST, Wire, connect, transport},
};

/// Creates the server for a job with one map task and one reduce task, in its own directory.
fn server() -> (Arc<Server>, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let input = folder.path().join("input");
    std::fs::write(&input, "a b").expect("the write succeeds");
    let options = Options {
        files: vec![input],
        reduces: NonZeroU32::MIN,
        listen: Address::Unix(folder.path().join("socket")),
        split_bytes: None,
        checkpoint: Some(folder.path().join("save")),
        settings: Settings::default(),
        keep: false,
        overwrite: false,
        journal: None,
        workers: 0,
        mix_builds: false,
    };
    let job = Job::plan(&options).expect("a file to read");
    let place = Workplace::of(folder.path(), job.number);
    job.save(Vec::new, &place).expect("the write succeeds");
    let journal = Journal::open(Some(&folder.path().join("journal"))).expect("the write succeeds");
    (Server::new(job, Vec::new(), place, options.settings, journal), folder)
}

/// Reports a result and returns the state of the job afterwards.
fn report_task_result(service: &Service, task: Task, result: Result<u64, &str>) -> End {
    let result = result.map_err(str::to_owned);
    service.take_report(Report { job: service.job.number, task, result });
    service.state().end.clone()
}

const MAP_TASK: Task = Task::Map(0);
const DISK_FULL: Result<u64, &str> = Err("the disk is full");

/// Connects a worker, runs `say`, and disconnects. Returns after the service has noticed the
/// disconnection.
async fn run_worker_session(server: &Arc<Server>, say: impl AsyncFnOnce(&CoordinatorClient)) {
    let (ours, theirs) = tokio::io::duplex(1000);
    server.service.state().statistics.connections += 1;
    let worker = async {
        let mut wire: Box<dyn Wire> = Box::new(theirs);
        greeting::exchange(&mut wire).await.expect("the coordinator sends its greeting");
        let NewClient { client, dispatch } =
            CoordinatorClient::new(client::Config::default(), transport(wire, REPLY, REQUEST));
        drop(tokio::spawn(dispatch));
        say(&client).await;
    };
    tokio::join!(server.clone().receive(Box::new(ours)), worker);
}

/// A late failure does not end the job if another worker has completed the task.
#[tokio::test]
async fn a_late_failure_of_a_finished_task_is_ignored() {
    let (server, _folder) = server();
    let service = &server.service;
    assert_eq!(report_task_result(service, MAP_TASK, Ok(3)), End::Running);
    assert_eq!(
        report_task_result(service, MAP_TASK, DISK_FULL),
        End::Running,
        "another worker has completed the task"
    );
}

/// While one report waits for the disk, the coordinator still serves other workers. The test keeps
/// a save in progress, behind which the report's own save has to wait.
#[tokio::test]
async fn workers_are_served_while_a_report_is_being_saved() {
    let (server, _folder) = server();
    let (saving, mut is_saving) = tokio::sync::mpsc::unbounded_channel();
    let (finish, is_finished) = std::sync::mpsc::channel::<()>();
    let saver = Arc::clone(&server);
    let slow_save = std::thread::spawn(move || {
        let wait = || {
            saving.send(()).expect("the test is waiting");
            is_finished.recv().ok();
            Vec::new()
        };
        saver.service.job.save(wait, &saver.service.place)
    });
    is_saving.recv().await;
    let service = &server.service;
    run_worker_session(&server, async |client| {
        let report = Report { job: service.job.number, task: MAP_TASK, result: Ok(3) };
        let other_worker = async {
            while service.state().scheduler.done().is_empty() {
                tokio::task::yield_now().await;
            }
            let order = service.order(2).await;
            assert!(matches!(order, Order::Run(order) if order.task == Task::Reduce(0)));
            drop(finish);
        };
        let (reported, ()) =
            tokio::join!(client.report(tarpc::context::current(), report), other_worker);
        reported.expect("the report is answered once it is saved");
    })
    .await;
    slow_save.join().expect("the thread does not panic").expect("the write succeeds");
}

/// Work done for a coordinator that was killed does not count towards this job.
#[tokio::test]
async fn a_report_for_another_job_is_ignored() {
    let (server, _folder) = server();
    let service = &server.service;
    let job = service.job.number.wrapping_add(1);
    for result in [Ok(3), Err("the disk is full".into())] {
        service.take_report(Report { job, task: MAP_TASK, result });
    }
    assert!(
        !service.state().scheduler.done().contains(&MAP_TASK)
            && service.state().end == End::Running
    );
}

/// Every request is answered within a few seconds, because networks close idle connections. In this
/// test, a second worker asks while the first is running the only task.
#[tokio::test(start_paused = true)]
async fn a_waiting_worker_is_answered_in_time() {
    let (server, _folder) = server();
    let service = &server.service;
    assert!(matches!(service.order(1).await, Order::Run(_)));
    let start = Instant::now();
    assert!(matches!(service.order(2).await, Order::Wait));
    assert_eq!(start.elapsed(), WAIT_MAX);
}

/// A waiting worker gets a silent worker's task as soon as it times out, rather than at the next
/// request. In this test, a worker starts waiting two seconds before the timeout.
#[tokio::test(start_paused = true)]
async fn a_waiting_worker_gets_a_task_as_soon_as_it_times_out() {
    let (server, _folder) = server();
    let service = &server.service;
    assert!(matches!(service.order(1).await, Order::Run(_)));
    tokio::time::advance(Duration::from_secs(8)).await;
    assert!(
        matches!(service.order(2).await, Order::Run(_)),
        "the waiting worker must get the task"
    );
    assert_eq!(service.start.elapsed(), Settings::default().timeout);
}

/// The coordinator does not wait ten seconds for a worker that has disconnected. In this test, one
/// worker takes the task and leaves, and another asks at once. The journal must record every step.
#[tokio::test(start_paused = true)]
async fn a_disconnected_worker_loses_its_task() {
    let (server, folder) = server();
    let service = &server.service;
    let take = async |worker: &CoordinatorClient| {
        let order = worker
            .ask(tarpc::context::current())
            .await
            .expect("the coordinator answers the request");
        let Order::Run(TaskOrder { job, task, .. }) = order else { panic!("{order:?}") };
        (job, task)
    };
    run_worker_session(&server, async |worker| assert_eq!(take(worker).await.1, MAP_TASK)).await;
    run_worker_session(&server, async |worker| {
        let (job, task) = take(worker).await;
        for result in [Err("no room".into()), Ok(1)] {
            worker
                .report(tarpc::context::current(), Report { job, task, result })
                .await
                .expect("the coordinator receives the report");
        }
    })
    .await;
    assert_eq!(service.start.elapsed(), Duration::ZERO);
    let (map, own) = (MAP_TASK, Some(std::process::id()));
    let entries: Vec<_> = journal::read(&folder.path().join("journal"));
    let events = [
        (None, Event::Began { maps: 1, reduces: 1, done: Vec::new() }),
        (own, Event::Given(map)),
        (own, Event::Left),
        (own, Event::Given(map)),
        (own, Event::Failed(map, "no room".into())),
        (own, Event::Reported(map)),
        (own, Event::Left),
    ];
    assert_eq!(
        entries.into_iter().map(|entry| (entry.worker, entry.event)).collect::<Vec<_>>(),
        events
    );
}

/// A failed job is over, and users see the original cause rather than a consequence. In this test,
/// two workers fail, and then a worker asks for a task.
#[tokio::test]
async fn a_failed_job_reports_its_first_failure() {
    let (server, _folder) = server();
    let service = &server.service;
    report_task_result(service, MAP_TASK, DISK_FULL);
    let end = report_task_result(service, MAP_TASK, Err("the job has gone"));
    assert_eq!(end, End::Failed("the disk is full".into()));
    let order = service.order(1).await;
    assert!(
        matches!(&order, Order::Exit { failure: Some(why) } if why == "the disk is full"),
        "{order:?}"
    );
}

/// The coordinator runs until all workers know that the job is over, and no longer. In this test,
/// one worker is connected, and another is expected.
#[tokio::test(start_paused = true)]
async fn the_coordinator_waits_until_the_last_worker_has_left() {
    let (server, _folder) = server();
    let know = async |expected| {
        tokio::time::timeout(GRACE_MAX, server.until_all_workers_left(expected)).await.is_ok()
    };
    assert!(!know(1).await, "the expected worker has not connected yet");
    let short = async |_: &CoordinatorClient| tokio::time::sleep(GRACE_MAX / 2).await;
    let (noticed, ()) = tokio::join!(know(1), run_worker_session(&server, short));
    assert!(noticed, "the coordinator must notice that the worker has left");
    run_worker_session(&server, async |_| {
        assert!(!know(1).await, "the worker is still connected");
    })
    .await;
    assert!(know(1).await, "the only expected worker has left");
    assert!(!know(2).await, "the second expected worker has not connected yet");
}

/// A restarted coordinator does not have to repeat finished tasks. The test completes a task of
/// each kind and reads the checkpoint.
#[tokio::test]
async fn finished_tasks_are_checkpointed() {
    let (server, folder) = server();
    let service = &server.service;
    let tasks = [MAP_TASK, Task::Reduce(0)];
    for done in 0..=tasks.len() {
        let saved = Checkpoint::new(folder.path().join("save"))
            .load(&service.job.plan)
            .expect("the checkpoint is valid");
        assert_eq!(saved.expect("the checkpoint exists").done, tasks[..done]);
        if let Some(task) = tasks.get(done) {
            report_task_result(service, *task, Ok(1));
        }
    }
}

/// However many workers connect, file descriptors remain for the checkpoint. The test allows only
/// one connection.
#[tokio::test(start_paused = true)]
async fn connections_beyond_the_limit_wait() {
    let (server, folder) = server();
    let service = &server.service;
    let address = Address::Unix(folder.path().join("socket"));
    std::fs::create_dir(service.place.own()).expect("the job's directory can be created");
    let listener =
        Listener::bind(&address, &service.place).await.expect("the socket's path is unused");
    let accepting = server.clone();
    let accepting = tokio::spawn(async move { accepting.accept_workers(&listener, 1).await });
    let first = connect(&address).await.expect("the first connection is within the limit");
    let Address::Unix(path) = &address else { unreachable!("the address is a Unix socket") };
    let mut second =
        tokio::net::UnixStream::connect(path).await.expect("the socket queues the connection");
    // Give the accept loop many chances to admit the second worker.
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
    assert_eq!(service.state().statistics.connections, 1, "only the first worker may be admitted");
    drop(first);
    let greeted = tokio::time::timeout(GRACE_MAX, second.read_u8()).await;
    greeted
        .expect("the second worker is admitted when the first leaves")
        .expect("the coordinator sends its greeting");
    accepting.abort();
}

/// A failure to write the checkpoint is reported. The test puts a directory at the checkpoint's
/// path.
#[tokio::test]
async fn a_failed_checkpoint_ends_the_job() {
    let (server, folder) = server();
    let service = &server.service;
    let save = folder.path().join("save");
    std::fs::remove_file(&save).expect("the checkpoint exists");
    std::fs::create_dir(&save).expect("the write succeeds");
    let end = report_task_result(service, MAP_TASK, Ok(1));
    assert!(matches!(&end, End::Failed(why) if why.ends_with("save is a directory")), "{end:?}");
}
