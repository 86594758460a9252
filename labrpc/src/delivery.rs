//! The path of a call, step by step as in the original.

use std::{
    future::{poll_fn, ready},
    sync::{Arc, atomic::Ordering},
    task::Poll,
    time::Duration,
};

use labgob::fields::Contents;
use tarpc::context::Context;
use tokio::{
    runtime::Handle,
    sync::oneshot,
    time::{Instant, sleep, sleep_until},
};
use tracing::trace;

use crate::{
    call::Call,
    constants::LIVENESS_INTERVAL,
    faults::{Leg, Modes, Passage},
    held::Kept,
    observer,
    pending::{PendingCall, Reply},
    server::Server,
    state::Shared,
    tasks,
};

/// Takes a request from its sender and counts it. From here calls are concurrent and unordered, also those of one end.
/// There is no answer if the network has ended.
pub(crate) fn send(
    shared: &Arc<Shared>,
    end: usize,
    service: Arc<str>,
    context: Context,
    (method, contents): (&str, Option<&dyn Contents>),
    bytes: Vec<u8>,
) -> PendingCall {
    let (call, hop) = {
        let mut state = shared.state();
        if state.closed {
            return PendingCall::new(ready(None));
        }
        shared.total_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        let (id, listener) = (state.calls, state.ends[end].listener.clone());
        state.calls += 1;
        let sent_at = tasks::sender();
        let mut call = Call { id, name: None, end, service, context, bytes, sent_at, listener, reply: None };
        observer::sent(&state, &call, method, contents);
        state.note_pace(&call, method);
        call.name = state.request_name(&call, method);
        let hop = state.hop(&call.name, Leg::Request);
        (call, hop)
    };
    if let (Some(listener), Some(contents)) = (&call.listener, contents) {
        listener.asks(call.id, contents);
    }
    PendingCall::new(deliver(shared.clone(), call, hop))
}

/// One call from the network's queue to its reply.
///
/// Its size matters: above a kilobyte the allocator is slower, and a thousand calls need more than the processor's cache.
#[expect(clippy::manual_async_fn, reason = "an async fn keeps room for its arguments twice")]
fn deliver(shared: Arc<Shared>, mut call: Call, hop: Duration) -> impl Future<Output = Reply> + Send {
    async move {
        travel(hop).await;
        let held = shared.state().hold(call.end, Leg::Request);
        if is_lost(held).await {
            return no_reply(call.id, "request lost");
        }
        let Route { slot, name, server, modes, passage } = match take(&shared, &call) {
            Ok(route) => route,
            Err((delay, why)) => {
                pause(delay).await;
                return no_reply(call.id, why);
            }
        };
        if let Some(delay) = passage.copy {
            Handle::current().spawn(deliver_unanswered(shared.clone(), call.copy(), slot, None, Some(delay)));
        }
        if let Some(delay) = passage.delay {
            pause(delay).await;
        }
        if passage.lost {
            let late = shared.state().late_request(&call.name, &modes);
            let reply = no_reply(call.id, "request lost");
            if late.is_some() {
                Handle::current().spawn(deliver_unanswered(shared, call, slot, Some(server), late));
            }
            return reply;
        }
        // As in the original, a delay does not change where a request goes. With faults it does.
        let server = if modes.faults.is_none() { Some(server) } else { shared.state().server_at(slot).1 };
        let Some(server) = server else { return no_reply(call.id, "undeliverable") };
        observer::arrived(&shared, &call, "deliver");
        let mut handler = call.dispatch(&server, name.clone());
        let is_dead = || shared.state().is_dead(call.end, slot, &server);
        let reply = tokio::select! {
            biased;
            reply = &mut handler => reply,
            () = found_dead(&shared, is_dead) => {
                // The handler runs on to its end, and its result is dropped.
                tasks::on_behalf_of(name, || tokio::spawn(handler));
                return no_reply(call.id, "died in its handler");
            }
        };
        // Or a server being crashed could acknowledge what it saved into storage that has been replaced.
        if is_dead() {
            call.listener.iter().for_each(|listener| listener.discards(call.id));
            return no_reply(call.id, "died before its reply");
        }
        deliver_reply(&shared, &mut call, &modes, reply).await
    }
}

/// Where a request goes, and what happens to it on the way there.
struct Route {
    slot: usize,
    /// The name of the server.
    name: Arc<str>,
    server: Arc<Server>,
    modes: Modes,
    passage: Passage,
}

/// Reads, at once and once only, all that decides about this call.
///
/// `Err`: the request goes nowhere, for this reason. Its caller learns it after a delay: one that repeats its request
/// would do so without end in no time.
fn take(shared: &Shared, call: &Call) -> Result<Route, (Duration, &'static str)> {
    let mut state = shared.state();
    let modes = state.modes;
    let Some((slot, name, server)) = state.route(call.end) else {
        return Err((state.failure_delay(&call.name, modes.long_delays), "undeliverable"));
    };
    let held = &mut state.ends[call.end].held;
    if held.keeps.as_mut().is_some_and(|keeps| keeps(call.bytes.len())) {
        held.kept.push_back(Kept { call: call.copy(), slot, server });
        return Err((state.failure_delay(&call.name, false), "kept back"));
    }
    let passage = state.passage(&call.name, Leg::Request, &modes);
    Ok(Route { slot, name, server, modes, passage })
}

/// Delivers a request whose reply is dropped: a copy, or one that is late. It goes to the server that has the name when
/// it arrives; with `only_to`, only if that is the same one and the end is enabled. Reports of a hang show its handler,
/// but not the task that carries it: that one belongs to no server.
pub(crate) async fn deliver_unanswered(
    shared: Arc<Shared>,
    mut call: Call,
    slot: usize,
    only_to: Option<Arc<Server>>,
    delay: Option<Duration>,
) {
    if let Some(delay) = delay {
        pause(delay).await;
    }
    let (name, server) = {
        let state = shared.state();
        if only_to.is_some_and(|server| state.is_dead(call.end, slot, &server)) {
            return;
        }
        state.server_at(slot)
    };
    if let Some(server) = server {
        observer::arrived(&shared, &call, "deliver late");
        call.dispatch(&server, name).await;
        observer::answered(&mut call, false);
    }
}

/// Looks every 100 ms whether the call is still alive, and returns when it is dead. A call can only die when a test
/// changes the network: until then no look would find anything, so there is no timer for it.
async fn found_dead(shared: &Shared, is_dead: impl Fn() -> bool) {
    let start = Instant::now();
    loop {
        let changed = shared.changed.notified();
        if is_dead() {
            let looks = start.elapsed().as_nanos() / LIVENESS_INTERVAL.as_nanos();
            Box::pin(sleep_until(start + LIVENESS_INTERVAL * (looks as u32 + 1))).await;
            // A call that is alive again by then has never been dead.
            if is_dead() {
                return;
            }
        } else {
            changed.await;
        }
    }
}

/// The way back. There is no liveness check after the delay: a reply that was held back is delivered even if its end
/// has been disabled or its server deleted in the meantime.
async fn deliver_reply(shared: &Shared, call: &mut Call, modes: &Modes, reply: Vec<u8>) -> Reply {
    observer::answered(call, true);
    let held = shared.state().hold(call.end, Leg::Reply);
    if is_lost(held).await {
        return no_reply(call.id, "reply lost");
    }
    let (Passage { lost, delay, .. }, hop) = {
        let mut state = shared.state();
        let passage = state.passage(&call.name, Leg::Reply, modes);
        let hop = modes.faults.is_none().then(|| state.hop(&call.name, Leg::Reply));
        (passage, hop)
    };
    if let Some(delay) = delay {
        pause(delay).await;
    }
    if lost {
        return no_reply(call.id, "reply lost");
    }
    if let Some(hop) = hop {
        travel(hop).await;
    }
    shared.total_bytes.fetch_add(reply.len() as u64, Ordering::Relaxed);
    observer::returned(shared, call, &reply);
    Some(reply)
}

/// There is no answer, for this reason.
fn no_reply(call: u64, why: &str) -> Reply {
    trace!(target: "labrpc", topic = "NET", call, why, "drop");
    None
}

/// Waits as long as a test holds this message. True: the test has lost it.
async fn is_lost(held: Option<oneshot::Receiver<()>>) -> bool {
    match held {
        Some(released) => released.await.is_err(),
        None => false,
    }
}

/// Takes a healthy link. Below a millisecond no time passes: see [`Chance::Takes`](crate::Chance::Takes).
async fn travel(time: Duration) {
    if time.as_millis() == 0 { let_others_go_first(time.as_micros()).await } else { sleep(time).await }
}

/// Waits; also a wait of nothing lets the others go first.
async fn pause(delay: Duration) {
    if delay.is_zero() { let_others_go_first(1).await } else { sleep(delay).await }
}

/// Goes to the back of the queue of ready tasks, `rounds` times over.
async fn let_others_go_first(mut rounds: u128) {
    poll_fn(|cx| {
        if rounds == 0 {
            return Poll::Ready(());
        }
        rounds -= 1;
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
