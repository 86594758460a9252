//! Delivers a call, following the same steps as the course's labrpc.

use std::{
    future::poll_fn,
    sync::{Arc, atomic::Ordering},
    task::Poll,
    time::Duration,
};

use tarpc::context::Context;
use tokio::{
    runtime::Handle,
    time::{Instant, sleep, sleep_until},
};

use crate::{
    call::{Call, EncodedReply, PendingCall},
    constants::LIVENESS_INTERVAL,
    faults::{DeliveryDecision, FaultModes, MessageDirection},
    observer::{
        RequestFields, record_arrived, record_handler_returned, record_held, record_missing_reply,
        record_reply_delivered, record_sent, record_undeliverable,
    },
    server::Server,
    state::{KeptRequest, Shared},
    tasks,
};

/// Accepts a request from its sender and counts it. From here on, calls are concurrent and
/// unordered, even those of one end. The call fails if the network has been shut down.
pub(crate) fn send(
    shared: &Arc<Shared>,
    end: usize,
    service: Arc<str>,
    context: Context,
    (method, fields): (&str, RequestFields<'_>),
    bytes: Vec<u8>,
) -> PendingCall {
    let (call, latency) = {
        let mut state = shared.lock_state();
        if state.closed {
            return PendingCall::failed();
        }
        shared.total_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        let (id, listener) = (state.calls, state.ends[end].listener.clone());
        state.calls += 1;
        let sent_at = tasks::sender();
        let mut call =
            Call { id, name: None, end, service, context, bytes, sent_at, listener, reply: None };
        record_sent(&state, &call, method, fields);
        state.check_request_rate(&call, method);
        state.check_deadline(&call);
        call.name = state.request_name(&call, method);
        let latency = state.link_latency(&call.name, MessageDirection::Request);
        (call, latency)
    };
    if let Some(listener) = &call.listener {
        listener.sends(call.id);
        if let RequestFields::Typed(contents) = fields {
            listener.asks(call.id, contents);
        }
    }
    PendingCall::new(call.id, deliver(shared.clone(), call, latency))
}

/// Carries one call to its server, and the reply back.
async fn deliver(shared: Arc<Shared>, mut call: Call, latency: Duration) -> EncodedReply {
    let to = deliver_request(&shared, &mut call, latency).await?;
    let reply = run_handler(&shared, &mut call, &to).await?;
    deliver_reply(&shared, &mut call, &to.modes, reply).await
}

/// Carries a request to its server. Returns `None` if it does not arrive while its caller waits.
async fn deliver_request(
    shared: &Arc<Shared>,
    call: &mut Call,
    latency: Duration,
) -> Option<Route> {
    wait_for_link_latency(latency).await;
    if is_dropped_while_held(shared, call, MessageDirection::Request, &call.bytes).await {
        return record_missing_reply(call.id, "request lost");
    }
    let (mut route, decision) = match accept_and_route(shared, call) {
        Ok(accepted) => accepted,
        Err((delay, why)) => {
            sleep_or_yield(delay).await;
            return record_missing_reply(call.id, why);
        }
    };
    if decision.copy.is_some() {
        deliver_duplicate(shared, call, route.slot, None, decision.copy);
    }
    if let Some(delay) = decision.delay {
        sleep_or_yield(delay).await;
    }
    if decision.lost {
        let late = shared.lock_state().decide_late_arrival(&call.name, &route.modes);
        let lost = record_missing_reply(call.id, "request lost");
        if late.is_some() {
            deliver_duplicate(shared, call, route.slot, Some(route.server), late);
        }
        return lost;
    }
    // As in the course's labrpc, a delayed request still goes to the server that was chosen before
    // the delay. With `Faults`, it goes to the server that is now registered under the
    // destination's name.
    if route.modes.faults.is_some() {
        let Some(server) = shared.lock_state().server_at(route.slot).1 else {
            return record_missing_reply(call.id, "undeliverable");
        };
        route.server = server;
    }
    Some(route)
}

/// Runs the handler of a request that has arrived, and returns its reply. Returns `None` if the end
/// is disabled or the server is gone by then.
async fn run_handler(shared: &Shared, call: &mut Call, to: &Route) -> EncodedReply {
    record_arrived(shared, call, "deliver");
    let mut handler = call.dispatch(&to.server, to.name.clone());
    let reply = tokio::select! {
        biased;
        reply = &mut handler => reply,
        () = wait_until_end_or_server_is_dead(shared, call.end, to) => {
            // Let the handler run to completion, and drop its result.
            tasks::on_behalf_of(to.name.clone(), || tokio::spawn(handler));
            return record_missing_reply(call.id, "died in its handler");
        }
    };
    // Without this check, a crashed server could acknowledge data that it saved to storage which
    // has already been replaced.
    if is_end_or_server_dead(shared, call.end, to) {
        call.listener.iter().for_each(|listener| listener.discards(call.id));
        return record_missing_reply(call.id, "died before its reply");
    }
    Some(reply)
}

/// The destination of a request, and the modes that the network had when it accepted the request.
struct Route {
    slot: usize,
    /// The name of the server.
    name: Arc<str>,
    server: Arc<Server>,
    modes: FaultModes,
}

/// Reads all the network state that affects this call, once and under one lock.
///
/// Returns `Err` with a delay and a reason if the request cannot be delivered. The call fails only
/// after that delay, because otherwise a caller that retries would loop forever without time
/// advancing.
fn accept_and_route(
    shared: &Shared,
    call: &Call,
) -> Result<(Route, DeliveryDecision), (Duration, &'static str)> {
    let mut state = shared.lock_state();
    let modes = state.modes;
    let Some((slot, name, server)) = state.current_destination(call.end) else {
        record_undeliverable(call.id);
        return Err((state.failure_delay(&call.name, modes.long_delays), "undeliverable"));
    };
    if let Some(held) = &mut state.ends[call.end].held
        && held.keeps.as_mut().is_some_and(|keeps| keeps(call.bytes.len()))
    {
        held.kept.push_back(KeptRequest { call: call.duplicate_without_caller(), slot, server });
        return Err((state.failure_delay(&call.name, false), "kept back"));
    }
    let decision = state.decide_delivery(&call.name, MessageDirection::Request, &modes);
    Ok((Route { slot, name, server, modes }, decision))
}

/// Spawns a task that passes a duplicate of the request to [`deliver_and_drop_reply`].
fn deliver_duplicate(
    shared: &Arc<Shared>,
    call: &Call,
    slot: usize,
    only_to: Option<Arc<Server>>,
    delay: Option<Duration>,
) {
    let duplicate = call.duplicate_without_caller();
    Handle::current().spawn(deliver_and_drop_reply(
        shared.clone(),
        duplicate,
        slot,
        only_to,
        delay,
    ));
}

/// Delivers a duplicate or late request, and drops its reply. The request goes to the server that
/// is registered in `slot` when it arrives. If `only_to` is set, the request is delivered only if
/// that server is still registered there and the end is enabled.
///
/// The report of a hang shows the handler, but not the task that carries the request, because that
/// task belongs to no server.
pub(crate) async fn deliver_and_drop_reply(
    shared: Arc<Shared>,
    mut call: Call,
    slot: usize,
    only_to: Option<Arc<Server>>,
    delay: Option<Duration>,
) {
    if let Some(delay) = delay {
        sleep_or_yield(delay).await;
    }
    let (name, server) = {
        let state = shared.lock_state();
        if only_to
            .is_some_and(|server| state.is_end_disabled_or_server_gone(call.end, slot, &server))
        {
            return;
        }
        state.server_at(slot)
    };
    if let Some(server) = server {
        record_arrived(&shared, &call, "deliver late");
        call.dispatch(&server, name).await;
        record_handler_returned(&mut call, false);
    }
}

/// Returns whether the end is disabled, or the server that received its request is gone.
fn is_end_or_server_dead(shared: &Shared, end: usize, to: &Route) -> bool {
    shared.lock_state().is_end_disabled_or_server_gone(end, to.slot, &to.server)
}

/// Returns once a liveness check finds that the call's end is disabled or its server is gone.
/// Checks happen every 100 ms. A check can fail only after the test has changed the network, so no
/// timer is set before such a change.
async fn wait_until_end_or_server_is_dead(shared: &Shared, end: usize, to: &Route) {
    let start = Instant::now();
    loop {
        let changed = shared.changed.notified();
        if is_end_or_server_dead(shared, end, to) {
            let checks = start.elapsed().as_nanos() / LIVENESS_INTERVAL.as_nanos();
            sleep_until(start + LIVENESS_INTERVAL * (checks as u32 + 1)).await;
            // If the end and the server are available again by the time of the check, the call
            // continues as if nothing had happened.
            if is_end_or_server_dead(shared, end, to) {
                return;
            }
        } else {
            changed.await;
        }
    }
}

/// Carries a reply back to the caller. There is no liveness check after the delay, so a delayed
/// reply arrives even if its end has been disabled or its server deleted in the meantime.
async fn deliver_reply(
    shared: &Shared,
    call: &mut Call,
    modes: &FaultModes,
    reply: Vec<u8>,
) -> EncodedReply {
    record_handler_returned(call, true);
    if is_dropped_while_held(shared, call, MessageDirection::Reply, &reply).await {
        return record_missing_reply(call.id, "reply lost");
    }
    let (DeliveryDecision { lost, delay, .. }, latency) = {
        let mut state = shared.lock_state();
        let decision = state.decide_delivery(&call.name, MessageDirection::Reply, modes);
        let latency =
            modes.faults.is_none().then(|| state.link_latency(&call.name, MessageDirection::Reply));
        (decision, latency)
    };
    if let Some(delay) = delay {
        sleep_or_yield(delay).await;
    }
    if lost {
        return record_missing_reply(call.id, "reply lost");
    }
    if let Some(latency) = latency {
        wait_for_link_latency(latency).await;
    }
    shared.total_bytes.fetch_add(reply.len() as u64, Ordering::Relaxed);
    record_reply_delivered(shared, call, &reply);
    Some(reply)
}

/// Waits for as long as the test holds this message back. Returns true if the test then drops it.
async fn is_dropped_while_held(
    shared: &Shared,
    call: &Call,
    direction: MessageDirection,
    bytes: &[u8],
) -> bool {
    let (failure, delay, held) = {
        let mut state = shared.lock_state();
        let message = || state.message(call.end, bytes, direction == MessageDirection::Reply);
        let delay = state.delay.as_ref().and_then(|delay| delay(message()));
        let is_lost = state.is_lost.as_ref().is_some_and(|is_lost| is_lost(message()));
        let failure = is_lost.then(|| state.failure_delay(&call.name, false));
        (failure, delay, state.release_signal_if_held(call.end, direction))
    };
    if let Some(failure) = failure {
        sleep_or_yield(failure).await;
        return true;
    }
    if let Some(delay) = delay {
        record_held(call.id, delay);
        sleep(delay).await;
    }
    match held {
        Some(released) => released.await.is_err(),
        None => false,
    }
}

/// Waits for the time that one message takes on a healthy link. A value below one millisecond only
/// yields to other tasks: see [`Chance::Takes`](crate::Chance::Takes).
async fn wait_for_link_latency(time: Duration) {
    if time.as_millis() == 0 {
        yield_repeatedly(time.subsec_micros()).await;
    } else {
        sleep(time).await;
    }
}

/// Sleeps for `delay`. If that is zero, still yields to other tasks once.
async fn sleep_or_yield(delay: Duration) {
    if delay.is_zero() { yield_repeatedly(1).await } else { sleep(delay).await }
}

/// Yields to all other ready tasks, `rounds` times.
fn yield_repeatedly(mut rounds: u32) -> impl Future<Output = ()> {
    poll_fn(move |cx| {
        if rounds == 0 {
            return Poll::Ready(());
        }
        rounds -= 1;
        cx.waker().wake_by_ref();
        Poll::Pending
    })
}
