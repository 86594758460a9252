//! Tests of what a worker sends to a coordinator, and to its successor after a crash. The
//! coordinators are mocks.

use std::{fs, num::NonZeroUsize, path::PathBuf};

use futures::StreamExt;
use tarpc::server::{BaseChannel, Channel};
use tempfile::TempDir;
use tokio::{
    net::UnixListener,
    sync::mpsc::{UnboundedSender, unbounded_channel},
};

use super::*;
use crate::{
    Address, Application, Emit, Functions, Split, Task, Values, greeting,
    rpc::Coordinator,
    transport::{REPLY, REQUEST, Wire, transport},
    workplace::Workplace,
};

const JOB_ID: u64 = 7;

/// A request from the worker.
#[derive(Debug)]
enum WorkerRequest {
    Ask,
    Report(Report),
}

/// A mock coordinator that always gives the same order, and never answers a report.
#[derive(Clone)]
struct MockCoordinator {
    order: Order,
    silence: Duration,
    heard: UnboundedSender<WorkerRequest>,
}

impl Coordinator for MockCoordinator {
    async fn ask(self, _: context::Context) -> Order {
        self.heard.send(WorkerRequest::Ask).expect("the test still receives the requests");
        if !self.silence.is_zero() {
            tokio::time::sleep(self.silence).await;
        }
        self.order
    }

    async fn report(self, _: context::Context, report: Report) {
        self.heard
            .send(WorkerRequest::Report(report))
            .expect("the test still receives the requests");
        std::future::pending::<()>().await;
    }
}

/// A job directory with a socket on which mock coordinators listen.
struct Fixture {
    folder: TempDir,
    socket: UnixListener,
    /// The delay before each answer.
    silence: Duration,
}

impl Fixture {
    fn new() -> Fixture {
        let folder = tempfile::tempdir().expect("a folder");
        fs::create_dir(Workplace::of(folder.path(), JOB_ID).own())
            .expect("the job's directory can be created");
        fs::write(folder.path().join("input"), "a b").expect("an input");
        let socket = UnixListener::bind(folder.path().join("socket")).expect("a socket");
        Fixture { folder, socket, silence: Duration::ZERO }
    }

    /// Starts a worker that waits for coordinators and uses `map` as its map function.
    fn start_worker(
        &self,
        map: impl Fn() + Send + Sync + 'static,
    ) -> tokio::task::JoinHandle<Result<()>> {
        tokio::spawn(run(app(map), options(&self.folder, Duration::from_secs(60))))
    }

    /// Runs the next mock coordinator until it has received `count` requests or the worker
    /// disconnects.
    async fn collect_worker_requests(&self, order: Order, count: usize) -> Vec<WorkerRequest> {
        let (heard, mut all) = unbounded_channel();
        let mut wire: Box<dyn Wire> = Box::new(self.socket.accept().await.expect("a worker").0);
        greeting::exchange(&mut wire).await.expect("the worker sends its greeting");
        let mock = MockCoordinator { order, silence: self.silence, heard };
        let requests =
            BaseChannel::with_defaults(transport(wire, REQUEST, REPLY)).execute(mock.serve());
        let mut received = Vec::new();
        tokio::select! {
            () = requests.for_each_concurrent(None, |request| request) => {}
            () = async {
                while received.len() < count {
                    received.extend(all.recv().await);
                }
            } => {}
        }
        // The worker may have disconnected before its last requests were collected.
        while received.len() < count
            && let Ok(last) = all.try_recv()
        {
            received.push(last);
        }
        received
    }
}

fn app(map: impl Fn() + Send + Sync + 'static) -> Box<dyn Application> {
    Box::new(Functions {
        map: move |_: &str, _: &[u8], _: &mut Emit<'_>| map(),
        reduce: |_: &str, _: &Values| String::new(),
    })
}

/// Returns options for a worker that waits up to `retry` for a coordinator in `folder`.
fn options(folder: &TempDir, retry: Duration) -> Options {
    Options {
        coordinator: Address::Unix(folder.path().join("socket")),
        threads: NonZeroUsize::MIN,
        retry,
        combine: false,
        die_before_rename: None,
    }
}

fn map_task() -> Order {
    let split = Some(Split { file: PathBuf::from("input"), range: None });
    Order::Run(TaskOrder { job: JOB_ID, task: Task::Map(0), split, maps: 1, reduces: 1 })
}

/// A user who starts the worker first gets an error. The test uses a directory in which no
/// coordinator has ever run.
#[tokio::test]
async fn a_missing_coordinator_is_an_error() {
    let folder = tempfile::tempdir().expect("a folder");
    let error = run(app(|| ()), options(&folder, Duration::ZERO))
        .await
        .expect_err("no coordinator is running")
        .to_string();
    assert!(error.starts_with("no coordinator at "), "{error}");
}

/// Finished work is not repeated when a coordinator dies. In this test, the coordinator dies before
/// it answers the report.
#[tokio::test]
async fn an_unanswered_report_is_sent_first_to_the_next_coordinator() {
    let fixture = Fixture::new();
    let worker = fixture.start_worker(|| ());
    let first = fixture.collect_worker_requests(map_task(), 2).await;
    assert!(
        matches!(
            &first[..],
            [WorkerRequest::Ask, WorkerRequest::Report(Report { result: Ok(_), .. })]
        ),
        "{first:?}"
    );
    let next = fixture.collect_worker_requests(map_task(), 1).await;
    assert!(
        matches!(&next[..], [WorkerRequest::Report(Report { task: Task::Map(0), .. })]),
        "{next:?}"
    );
    worker.abort();
}

/// A late worker does no harm. In this test, the job ends and its directory is removed while the
/// worker is running one of its tasks.
#[tokio::test]
async fn no_report_is_sent_for_a_finished_job() {
    let fixture = Fixture::new();
    let own = Workplace::of(fixture.folder.path(), JOB_ID).own().to_owned();
    let worker =
        fixture.start_worker(move || fs::remove_dir_all(&own).expect("the job's directory exists"));
    let received = fixture.collect_worker_requests(map_task(), 2).await;
    assert!(matches!(received[..], [WorkerRequest::Ask, WorkerRequest::Ask]), "{received:?}");
    worker.abort();
}

/// A failure that would recur on every worker ends the job, with the reason. In this test, the
/// application panics without printing to the terminal.
#[tokio::test]
async fn a_panic_is_reported() {
    let fixture = Fixture::new();
    let worker = fixture.start_worker(|| panic::resume_unwind(Box::new("out of luck")));
    let received = fixture.collect_worker_requests(map_task(), 2).await;
    let [WorkerRequest::Ask, WorkerRequest::Report(Report { result: Err(reason), .. })] =
        &received[..]
    else {
        panic!("{received:?}")
    };
    assert!(reason.ends_with("the application panicked: out of luck"), "{reason}");
    worker.abort();
}

/// A worker that cannot find its job's files fails with an error, but only at the second task,
/// because at the first the job may have just ended. In this test, the job has no directory.
#[tokio::test]
async fn a_worker_in_another_directory_fails_at_its_second_task() {
    let fixture = Fixture::new();
    fs::remove_dir(Workplace::of(fixture.folder.path(), JOB_ID).own())
        .expect("the job's directory is empty");
    let worker = fixture.start_worker(|| ());
    let received = fixture.collect_worker_requests(map_task(), 3).await;
    assert!(matches!(received[..], [WorkerRequest::Ask, WorkerRequest::Ask]), "{received:?}");
    let error = worker
        .await
        .expect("no panic")
        .expect_err("the worker cannot find the job's files")
        .to_string();
    assert!(error.contains("runs in another directory"), "{error}");
}

/// A worker exits successfully if one of its threads has learned that the job is over. In this
/// test, the worker has two threads, and the coordinator exits without answering the second.
#[tokio::test]
async fn a_worker_exits_when_one_thread_learns_that_the_job_is_over() {
    let fixture = Fixture::new();
    let two = NonZeroUsize::MIN.saturating_add(1);
    let options = Options { threads: two, ..options(&fixture.folder, Duration::ZERO) };
    let worker = tokio::spawn(run(app(|| ()), options));
    fixture.collect_worker_requests(Order::Exit { failure: None }, usize::MAX).await;
    drop(fixture.socket);
    worker.await.expect("no panic").expect("the job is over");
}

/// A worker waits for a stalled coordinator as long as the connection is open. In this test, the
/// coordinator answers after a minute, with a distinctive failure message, which proves that the
/// worker has received the answer.
#[tokio::test(start_paused = true)]
async fn late_answers_are_waited_for() {
    let fixture = Fixture { silence: Duration::from_secs(60), ..Fixture::new() };
    let worker = tokio::spawn(run(app(|| ()), options(&fixture.folder, Duration::ZERO)));
    fixture
        .collect_worker_requests(Order::Exit { failure: Some("no room".into()) }, usize::MAX)
        .await;
    let error = worker.await.expect("no panic").expect_err("the job has failed").to_string();
    assert_eq!(error, "the job has failed: no room");
}
