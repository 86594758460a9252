//! The test that preempts an RPC handler. It is the same for every service built on Raft.

use std::{sync::Arc, time::Duration};

use labrpc::{Network, Server, Service};
use simulator::{Lock, Preempter, Sim};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

use crate::CALL_TIMEOUT;

/// How many unlocks of Raft's mutex are tried as preemption points. A handler that polls Raft
/// unlocks the mutex again and again, but it has called `Start` within this many unlocks.
const PREEMPTION_POINTS_MAX: usize = 6;
/// How many calls are timed to learn how long a call takes.
const TIMED_CALL_COUNT: usize = 4;
/// An upper bound on how much the time to commit a command varies because of network delays.
const COMMIT_TIME_JITTER_MAX: Duration = Duration::from_millis(15);
/// Extra time for a preempted handler to reply. It is longer than the pause of a handler that polls
/// for its result, but shorter than a handler's usual timeout.
const REPLY_GRACE_PERIOD: Duration = Duration::from_millis(250);

/// A leader whose handlers can be preempted, in a group with a reliable network.
pub struct PreemptedLeader {
    sim: Sim,
    name: String,
    get_state: Box<dyn Fn() -> (u64, bool) + Send + Sync>,
    next: Arc<Lock<Option<PreemptionPlan>>>,
}

/// How to preempt the next handler.
struct PreemptionPlan {
    /// The handler is preempted after its `nth` unlock of Raft's mutex.
    nth: usize,
    pause: Duration,
    began: oneshot::Sender<()>,
    /// Reports whether the handler reached its `nth` unlock and was preempted.
    ended: oneshot::Sender<bool>,
}

impl PreemptedLeader {
    /// Replaces the server `name` in the network with a wrapper whose handlers can be preempted.
    /// `services` holds all of the server's RPC services, `raft` is the RPC service of its Raft
    /// instance, and `get_state` returns that instance's term and whether it is the leader.
    pub fn new(
        sim: &Sim,
        net: &Network,
        name: String,
        (services, raft): (Server, Service),
        get_state: impl Fn() -> (u64, bool) + Clone + Send + Sync + 'static,
    ) -> Self {
        let asked = get_state.clone();
        let preemption = sim.preemption(move || _ = asked());
        let next = Arc::default();
        let handlers = preempting_service(sim.clone(), services, preemption, Arc::clone(&next));
        net.add_server(&name, Server::new().with(raft).with(handlers));
        PreemptedLeader { sim: sim.clone(), name, get_state: Box::new(get_state), next }
    }

    /// Repeats `call`, preempting its handler after the first unlock of Raft's mutex, then after
    /// the second, and so on. Each preemption lasts long enough for a command to be applied. Fails
    /// if the handler does not reply afterwards. `what` is the name of the operation.
    pub async fn check_replies_when_preempted<C, F: Future<Output = C>>(
        &self,
        what: &str,
        client: C,
        call: impl Fn(C) -> F,
    ) -> C {
        // The first call is not timed, because messages to the replaced server are lost.
        let mut client = call(client).await;
        let mut slowest = Duration::ZERO;
        for _ in 0..TIMED_CALL_COUNT {
            let start = Instant::now();
            client = call(client).await;
            slowest = slowest.max(start.elapsed());
        }
        for nth in 1..=PREEMPTION_POINTS_MAX {
            let (outcome, returned) = tokio::join!(biased; self.preempt_next_handler(nth, slowest), timeout(CALL_TIMEOUT, call(client)));
            // If a timeout has made up for the missed result, the solution is only slow.
            let _judging = returned.is_ok().then(|| self.sim.judge_rule());
            let was_preempted =
                outcome.unwrap_or_else(|times| self.fail_for_missing_reply(what, times));
            client = returned.unwrap_or_else(|_| {
                self.sim.fail(format!("a {what} did not return after its handler had been paused"))
            });
            if !was_preempted {
                break;
            }
        }
        client
    }

    /// Preempts the next handler after its `nth` unlock of Raft's mutex. Returns `false` if the
    /// handler finished before that unlock, or if it did not reply because leadership changed.
    /// The error holds the times for [`Self::fail_for_missing_reply`].
    async fn preempt_next_handler(
        &self,
        nth: usize,
        slowest: Duration,
    ) -> Result<bool, [Duration; 3]> {
        let ((began, has_begun), (ended, has_ended)) = (oneshot::channel(), oneshot::channel());
        let (pause, before) = (slowest + COMMIT_TIME_JITTER_MAX, (self.get_state)());
        let limit = pause + 2 * slowest + REPLY_GRACE_PERIOD;
        *self.next.lock() = Some(PreemptionPlan { nth, pause, began, ended });
        if timeout(limit, has_begun).await.is_err() {
            self.sim.skip(format!(
                "no handler could be preempted, because the clerk sent no request to server {}, which was the leader",
                self.name
            ));
        }
        match timeout(limit, has_ended).await {
            Ok(was_preempted) => Ok(was_preempted.unwrap_or(false)),
            Err(_) if before.1 && (self.get_state)() == before => Err([pause, limit, slowest]),
            // After an election, a handler is allowed to wait indefinitely.
            Err(_) => Ok(false),
        }
    }

    /// Fails the run because a preempted handler did not reply. `times` holds the length of the
    /// preemption, the time allowed for the reply, and the duration of the slowest normal call.
    fn fail_for_missing_reply(&self, what: &str, times: [Duration; 3]) -> ! {
        let [pause, limit, slowest] = times.map(|time| time.as_millis());
        self.sim.fail(format!(
            "the handler of a {what} on server {} missed its result: the command was applied before the handler began to wait for it\n\
             the test paused the handler's thread for {pause} ms after a call into Raft, and the handler has not replied within {limit} ms; a normal call takes up to {slowest} ms\n\
             to fix this, hold the service's lock from before the call of `start` until the handler has registered to wait for its result",
            self.name
        ))
    }
}

/// Forwards requests to `services`, and preempts a handler if `next` holds a plan for it.
fn preempting_service(
    sim: Sim,
    services: Server,
    preemption: Preempter,
    next: Arc<Lock<Option<PreemptionPlan>>>,
) -> Service {
    let (services, preemption) = (Arc::new(services), Arc::new(preemption));
    Service::elsewhere(move |service, request| {
        let (services, service) = (services.clone(), service.to_owned());
        let handler = async move {
            let handler = services.try_dispatch(&service, tarpc::context::current(), request);
            handler.unwrap_or_else(|error| panic!("labrpc: {error}")).await
        };
        let Some(PreemptionPlan { nth, pause, began, ended }) = next.lock().take() else {
            return Box::pin(handler);
        };
        let (sim, preemption) = (sim.clone(), preemption.clone());
        Box::pin(async move {
            began.send(()).ok();
            let meanwhile = async {
                sim.narrate(format!(
                    "the test pauses the RPC handler after the handler has unlocked Raft's mutex \
                     {nth} time(s)"
                ));
                sleep(pause).await;
            };
            let preempted = preemption.run_with_preemption(nth, handler, meanwhile).await;
            ended.send(preempted.meanwhile.is_some()).ok();
            preempted.output
        })
    })
}
