//! Extra tests for races between handlers. The virtual clock hides those between threads from the
//! official tests.

mod rules;

use std::{
    sync::Arc,
    task::{Context, Waker},
    time::Duration,
};

use kvsrv1::KvClerk;
use labrpc::{Latency, Server, Service};
use simulator::{Case, Lock, Preempter, RuleGuard, Sim, cases};
use tokio::time::sleep;

use crate::{Reliability::Reliable, SERVER_NAME, Tester, client::result_name, interface};

const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestRacingPuts" racing_handlers "Test: two Puts with one version arrive together";
    "kvsrv1" Extra "TestPreemptedPut" preempted_put "Test: a Put is preempted between two locks";
};

pub(crate) fn cases() -> Vec<Case> {
    [CASES, rules::server_and_lock::CASES].concat()
}

/// Two Puts with the same version arrive at the same instant, and only one may succeed. With any
/// design, their handlers alternate wherever they wait. If the server has a mutex at which a thread
/// can be paused, the test also makes the checks of `TestPreemptedPut`, which is skipped otherwise.
async fn racing_handlers(sim: Sim) {
    let (tester, services) = start_server(&sim, Latency::None);
    let preempter = find_server_mutex(&tester, &services).await;
    tester.create_client().check_racing_puts(&mut tester.create_client()).await;
    if let Ok(preempter) = preempter {
        check_preempted_puts(&tester, &services, preempter, Sim::judge_rule).await;
    }
    tester.end_section();
}

/// Of two Puts with the same version, exactly one must succeed. The handler of the first is paused
/// after each unlock of the server's mutex in turn, and the second arrives during the pause.
async fn preempted_put(sim: Sim) {
    let (tester, services) = start_server(&sim, Latency::Jitter);
    let preempter = find_server_mutex(&tester, &services).await;
    let preempter = preempter.unwrap_or_else(|why| sim.skip(why));
    let judge = |sim: &Sim| sim.judge_other_rule("kvsrv1-put-is-atomic");
    check_preempted_puts(&tester, &services, preempter, judge).await;
    tester.end_section();
}

/// Starts a server that is not on the network yet, and prints the test's title.
fn start_server(sim: &Sim, latency: Latency) -> (Tester, Arc<Server>) {
    let tester = Tester::new(sim, 1, Reliable, latency);
    let services = interface::start_server();
    tester.begin(sim.title());
    (tester, Arc::new(services))
}

async fn check_preempted_puts(
    tester: &Tester,
    services: &Arc<Server>,
    preempter: Preempter,
    judge: fn(&Sim) -> RuleGuard,
) {
    const UNLOCKS_MAX: usize = 4;
    let preempter = Arc::new(preempter);
    let [mut first, mut second] = [(); 2].map(|()| tester.create_client());
    for (version, nth) in (0..).zip(1..=UNLOCKS_MAX) {
        let preempter = Lock::new(Some(preempter.clone()));
        intercept_requests(tester, services, move |request| {
            let preempter = preempter.lock().take();
            async move {
                let Some(preempter) = preempter else { return request.handle().await };
                let pause = sleep(Duration::from_millis(10));
                preempter.run_with_preemption(nth, request.handle(), pause).await.output
            }
        });
        let (one, other) = tokio::join!(biased; first.put("k", "first", version), async {
            sleep(Duration::from_millis(5)).await;
            second.put("k", "second", version).await
        });
        let _judging = one.and(other).is_ok().then(|| judge(tester.sim()));
        tester.sim().check(
            one.is_ok() != other.is_ok(),
            format_args!(
                "The handler of a Put with version {version} was paused after it had unlocked the \
                 server's mutex, and a second Put with that version arrived. They returned {} and \
                 {}, but exactly one must succeed.",
                result_name(&one),
                result_name(&other)
            ),
        );
    }
}

/// Puts the server on the network, and finds the mutex that the handler of a Get acquires. Each
/// solution has its own RPCs, so this function records a request of the clerk and repeats it.
async fn find_server_mutex(
    tester: &Tester,
    services: &Arc<Server>,
) -> Result<Preempter, &'static str> {
    let last_request = Arc::new(Lock::new(None));
    let recorded = last_request.clone();
    intercept_requests(tester, services, move |request| {
        *recorded.lock() = Some(request.clone());
        request.handle()
    });
    tester.create_client().get("k").await.ok();
    let Some(get) = last_request.lock().take() else {
        tester.sim().fail("Get returned without asking the server");
    };
    let replies_at_once = move || {
        let handler = std::pin::pin!(get.clone().handle());
        handler.poll(&mut Context::from_waker(Waker::noop())).is_ready()
    };
    if !replies_at_once() {
        return Err("this test needs a server whose handlers reply without waiting");
    }
    tester.sim().try_preemption(move || _ = replies_at_once())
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
