//! Extra tests for races between handlers. The virtual clock hides those between threads from the
//! official tests.

pub(crate) mod lost_messages;
mod rules;

use std::{pin::pin, sync::Arc, time::Duration};

use futures::FutureExt;
use labrpc::{Latency, Server, Service};
use run_protocol::Clock;
use simulator::{Case, Lock, Preempter, Sim, cases};
use tokio::{
    task::{coop, yield_now},
    time::sleep,
};

pub use self::rules::slow_peers::UncertainPut;
use crate::{
    Reliability::Reliable,
    SERVER_NAME, Tester,
    harness::{api::KvClerk, client::result_name, solution::start_server},
};

const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestRacingPuts" racing_handlers "Test: two Puts with one version arrive together";
    "kvsrv1" Extra "TestPreemptedPut" preempted_put "Test: a Put is preempted between two locks";
};

/// The key that `find_server_lock` creates.
const KEY: &str = "k";
/// How long the handler of the first Put is paused.
const PAUSE: Duration = Duration::from_millis(10);

/// The kind of lock at which the server's handlers can be paused.
enum ServerLock {
    Blocking(Preempter),
    Async,
}

pub(crate) fn cases() -> Vec<Case> {
    [lost_messages::CASES, CASES, rules::server_and_lock::CASES, rules::slow_peers::CASES].concat()
}

/// Two Puts with the same version arrive at the same instant, and only one may succeed. With any
/// design, their handlers alternate wherever they wait.
async fn racing_handlers(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::None);
    tester.create_client().check_racing_puts(&mut tester.create_client()).await;
    tester.end_section();
}

/// Of two Puts with the same version, exactly one must succeed. The handler of the first is paused
/// at each use of the server's lock in turn, and the second arrives during the pause.
async fn preempted_put(sim: Sim) {
    let tester = Tester::new(&sim, 1, Reliable, Latency::Jitter);
    let services = Arc::new(start_server());
    tester.begin(sim.title());
    let lock = find_server_lock(&tester, &services).await;
    let lock = lock.unwrap_or_else(|why| sim.skip_for_design(why));
    check_preempted_puts(&tester, &services, lock).await;
    tester.end_section();
}

async fn check_preempted_puts(tester: &Tester, services: &Arc<Server>, lock: ServerLock) {
    const UNLOCKS_MAX: usize = 4;
    let lock = Arc::new(lock);
    let [mut first, mut second] = [(); 2].map(|()| tester.create_client());
    let creations = (1..=UNLOCKS_MAX).map(|nth| (format!("new-{nth}"), 0, nth));
    let updates = (1..).zip(1..=UNLOCKS_MAX).map(|(version, nth)| (KEY.to_owned(), version, nth));
    for (key, version, nth) in creations.chain(updates) {
        let lock = Lock::new(Some(lock.clone()));
        intercept_requests(tester, services, move |request| {
            let lock = lock.lock().take();
            async move {
                match lock.as_deref() {
                    None => request.handle().await,
                    Some(ServerLock::Async) => {
                        let task = tokio::spawn(pause_at_await(nth, request.handle()));
                        task.await.expect("the handler does not panic")
                    }
                    Some(ServerLock::Blocking(mutex)) => {
                        mutex.run_with_preemption(nth, request.handle(), sleep(PAUSE)).await.output
                    }
                }
            }
        });
        let (one, other) = tokio::join!(biased; first.put(&key, "first", version), async {
            sleep(PAUSE / 2).await;
            second.put(&key, "second", version).await
        });
        let _judging = tester.judge_rule_if(one.or(other).is_ok());
        tester.sim().check(
            one.is_ok() != other.is_ok(),
            format_args!(
                "The handler of a Put with version {version} was paused at a use of the server's \
                 lock, and a second Put with that version arrived. They returned {} and {}, \
                 but exactly one must succeed.",
                result_name(&one),
                result_name(&other)
            ),
        );
    }
}

/// Runs `handler`, and pauses it when it awaits one of tokio's locks for the `nth` time. Each such
/// await costs one unit of the task's budget, and yields if none is left. So this function needs a
/// task of its own.
async fn pause_at_await<T>(nth: usize, handler: impl Future<Output = T>) -> T {
    yield_now().await;
    let budget = use_up_budget().await;
    yield_now().await;
    for _ in nth..=budget {
        coop::consume_budget().await;
    }
    let mut handler = pin!(handler);
    if let Some(output) = handler.as_mut().now_or_never() {
        return output;
    }
    sleep(PAUSE).await;
    handler.await
}

/// Uses up the budget that tokio gives this task until it yields, and returns how much was left.
async fn use_up_budget() -> usize {
    let mut units = 0;
    while coop::has_budget_remaining() {
        coop::consume_budget().await;
        units += 1;
    }
    units
}

/// Puts the server on the network, and finds the lock that the handler of a Get acquires. Each
/// solution has its own RPCs, so this function records a request of the clerk and repeats it.
async fn find_server_lock(
    tester: &Tester,
    services: &Arc<Server>,
) -> Result<ServerLock, &'static str> {
    let last_request = Arc::new(Lock::new(None));
    let recorded = last_request.clone();
    intercept_requests(tester, services, move |request| {
        *recorded.lock() = Some(request.clone());
        request.handle()
    });
    // The search for a mutex needs a handler that holds it for long, as copying this value does.
    let mut client = tester.create_client();
    client.put(KEY, &"x".repeat(64 * 1024), 0).await.ok();
    *last_request.lock() = None;
    client.get(KEY).await.ok();
    let Some(get) = last_request.lock().take() else {
        tester.sim().fail("Get returned without asking the server");
    };
    let replies_at_once = move || get.clone().handle().now_or_never().is_some();
    if !replies_at_once() {
        return Err("this test needs a server whose handlers reply without waiting");
    }
    use_up_budget().await;
    if !replies_at_once() && tester.sim().clock() == Clock::Virtual {
        return Ok(ServerLock::Async);
    }
    tester.sim().try_preemption(move || _ = replies_at_once()).map(ServerLock::Blocking)
}

/// An encoded request that has arrived at the server.
#[derive(Clone)]
struct Request {
    services: Arc<Server>,
    service: String,
    bytes: Vec<u8>,
}

impl Request {
    /// Runs the server's handler, and returns the encoded reply.
    async fn handle(self) -> Vec<u8> {
        let handler =
            self.services.try_dispatch(&self.service, tarpc::context::current(), self.bytes);
        handler.unwrap_or_else(|error| panic!("labrpc: {error}")).await
    }
}

/// Passes all further requests for the server to `reply`.
fn intercept_requests<F: Future<Output = Vec<u8>> + Send + 'static>(
    tester: &Tester,
    services: &Arc<Server>,
    reply: impl Fn(Request) -> F + Send + Sync + 'static,
) {
    let services = services.clone();
    let interceptor = Service::elsewhere(move |service, bytes| {
        Box::pin(reply(Request { services: services.clone(), service: service.into(), bytes }))
    });
    tester.net().add_server(SERVER_NAME, Server::new().with(interceptor));
}
