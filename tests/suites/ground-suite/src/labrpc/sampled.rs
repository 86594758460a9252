//! TestSampledModes: samples every mode of the network, and compares the results with the
//! probabilities and delays of the course's network model.
//!
//! # What "within 1 %" means
//!
//! A correct network must not fail this test, not even once in thousands of runs. Each tolerance is
//! therefore compared with the standard deviation (sigma) of the measured quantity. 5 sigma is
//! exceeded once in 1.7 million runs, and 6 sigma once in 500 million.
//!
//! | what | expected | samples | sigma | tolerance | in sigmas |
//! | --- | --- | --- | --- | --- | --- |
//! | requests kept | 0.9 | 100,000 | 0.00095 | 0.00900 | 9.5 |
//! | replies kept | 0.9 | 90,000 | 0.00100 | 0.00900 | 9.0 |
//! | round trips kept | 0.81 | 100,000 | 0.00124 | 0.00810 | 6.5 |
//! | replies held back | 2/3 | 200,000 | 0.00105 | 0.00667 | 6.3 |
//! | request delay | 13 | 100,000 | 0.0246 | 0.130 | 5.3 |
//! | dead delay | 49.5 | 100,000 | 0.0913 | 0.495 | 5.4 |
//! | long dead delay | 3499.5 | 100,000 | 6.39 | 35.0 | 5.5 |
//! | time held back | 699.75 | 133,333 | 1.21 | 7.00 | 5.8 |
//!
//! Every tolerance is 1 % of the expected value. For losses, that is 1 % of the rate at which
//! messages are *kept*, which is a little stricter than one percentage point. 1 % of the loss rate
//! would be 0.001, or one sigma, so one run in three would fail. The hold time varies so much that
//! it needs 200,000 calls.
//!
//! Delays also have bounds, which no sample may exceed. Both bounds must be hit exactly if they are
//! likely enough. The rarest are those of the long dead delay (the time until a call to an
//! unreachable server fails, with long delays on), which are expected 14 times each and missed once
//! in 1.6 million runs. The longest hold of 2199 ms needs two draws with a chance of one in 2000
//! each, so the test only requires a hold above 2160 ms, which is expected 27 times.
//!
//! # What the clock adds
//!
//! On the virtual clock each hop may take 1 ms, and the test cannot see which hops did. The modes
//! are therefore sampled on a network without hop latency, where every delay is exactly the drawn
//! one and everything else takes no time. The test checks this too. The hop latency is sampled
//! separately.

use std::{
    ops::{Range, RangeInclusive},
    time::Duration,
};

use futures::future::join_all;
use labrpc::{Latency, Network};
use run_protocol::Clock;
use simulator::{Case, Sim, cases};
use tarpc::context;
use tokio::{
    runtime::Builder,
    time::{Instant, sleep},
};

use super::{
    make_connected_end,
    probe::{Client, NetworkWithProbe, ProbeRequest, ProbeResponse, ProbeServer},
};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Extra slow "TestSampledModes" delay_and_loss_statistics "";
};

const CALLS_PER_MEASUREMENT: usize = 100_000;
/// The number of sequential calls per client. All clients run concurrently, because the long delays
/// must fit into the 120 s of a run.
const CALLS_PER_CLIENT: usize = 5;

/// The timing and outcome of one call.
struct CallTiming {
    id: usize,
    called: Instant,
    ended: Instant,
    answered: bool,
    /// When its handler was started, if ever.
    started: Option<Instant>,
}

impl CallTiming {
    /// Milliseconds from the call to its completion.
    fn total_ms(&self) -> u64 {
        millis(self.ended - self.called)
    }

    /// Milliseconds from the call to the start of its handler.
    fn request_ms(&self) -> Option<u64> {
        self.started.map(|at| millis(at - self.called))
    }

    /// Milliseconds from the start of the handler, which takes no time, to the end of the call.
    fn reply_ms(&self) -> Option<u64> {
        self.started.map(|at| millis(self.ended - at))
    }
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis() as u64
}

/// Goal: delays, losses and reorderings match the course's network model.
/// Method: each mode of the network is sampled with at least 100,000 calls, and rates and means
/// must be within 1 % of the expected values.
async fn delay_and_loss_statistics(sim: Sim) {
    check_reliable_network(&sim).await;
    check_unreliable(&sim).await;
    check_undeliverable(&sim, "dead delay", false, 0..=99).await;
    check_undeliverable(&sim, "long dead delay", true, 0..=6999).await;
    check_reordering(&sim).await;
    check_late_requests(&sim).await;
}

/// Returns the setup's only client, whose endpoint is connected and enabled.
fn connected_clients(setup: &NetworkWithProbe) -> Vec<Client> {
    vec![setup.client.clone()]
}

/// Checks that a reliable network on the virtual clock delivers every message, each in 0 or 1 ms.
async fn check_reliable_network(sim: &Sim) {
    let samples =
        measure_calls(sim, "healthy", Latency::Jitter, CALLS_PER_MEASUREMENT, connected_clients)
            .await;
    sim.check(samples.iter().all(|s| s.answered), "a reliable network lost a message");
    check_range(sim, "request latency", samples.iter().filter_map(CallTiming::request_ms), 0..=1);
    check_range(sim, "reply latency", samples.iter().filter_map(CallTiming::reply_ms), 0..=1);
    check_range(sim, "healthy round trip", samples.iter().map(CallTiming::total_ms), 0..=2);
}

/// Checks the delays and loss rates of an unreliable network.
async fn check_unreliable(sim: &Sim) {
    let set_up = |setup: &NetworkWithProbe| {
        setup.net.reliable(false);
        connected_clients(setup)
    };
    let samples =
        measure_calls(sim, "unreliable", Latency::None, CALLS_PER_MEASUREMENT, set_up).await;
    // If a request is lost, its call fails after the request's delay, so the duration of the call
    // is that delay.
    let waits = || samples.iter().map(|s| s.request_ms().unwrap_or(s.total_ms()));
    check_range(sim, "request delay", waits(), 0..=26);
    check_mean(sim, "request delay", waits(), 13.0);
    let arrived = samples.iter().filter(|s| s.started.is_some()).count();
    let answered = samples.iter().filter(|s| s.answered).count();
    check_rate(sim, "requests kept", arrived, CALLS_PER_MEASUREMENT, 0.9);
    check_rate(sim, "replies kept", answered, arrived, 0.9);
    check_rate(sim, "round trips kept", answered, CALLS_PER_MEASUREMENT, 0.81);
    // An unreliable network does not delay replies. Even if a reply is lost, the call ends as soon
    // as the handler returns, so this time is always 0.
    check_range(sim, "reply delay", samples.iter().filter_map(CallTiming::reply_ms), 0..=0);
}

/// Returns three endpoints that reach no server: one is disabled, one is not connected, and one is
/// connected to a server that does not exist.
fn clients_that_reach_no_server(setup: &NetworkWithProbe) -> Vec<Client> {
    let net = &setup.net;
    net.enable("end", false);
    let unbound = net.make_end("unbound");
    net.enable("unbound", true);
    let misdirected = make_connected_end::<ProbeRequest, ProbeResponse>(net, "astray", "nobody");
    vec![
        setup.client.clone(),
        unbound.client::<ProbeRequest, ProbeResponse>().into(),
        misdirected.into(),
    ]
}

/// Checks that calls that reach no server fail after a time in `range`, in milliseconds. `long`
/// turns on the network's long delays.
async fn check_undeliverable(sim: &Sim, label: &str, long: bool, range: RangeInclusive<u64>) {
    let mean = *range.end() as f64 / 2.0;
    let set_up = move |setup: &NetworkWithProbe| {
        setup.net.long_delays(long);
        clients_that_reach_no_server(setup)
    };
    let samples = measure_calls(sim, label, Latency::None, CALLS_PER_MEASUREMENT, set_up).await;
    sim.check(
        samples.iter().all(|s| s.started.is_none()),
        format!("{label}: an undeliverable request was delivered"),
    );
    sim.check(
        samples.iter().all(|s| !s.answered),
        format!("{label}: an undeliverable request was answered"),
    );
    check_range(sim, label, samples.iter().map(CallTiming::total_ms), range);
    check_mean(sim, label, samples.iter().map(CallTiming::total_ms), mean);
}

/// Checks that the `long_reordering` mode delays replies, even on a reliable network, and does not
/// affect requests.
async fn check_reordering(sim: &Sim) {
    let set_up = |setup: &NetworkWithProbe| {
        setup.net.long_reordering(true);
        connected_clients(setup)
    };
    let samples =
        measure_calls(sim, "reordering", Latency::None, 2 * CALLS_PER_MEASUREMENT, set_up).await;
    sim.check(samples.iter().all(|s| s.answered), "a reply that was held back never came");
    check_range(
        sim,
        "reordering: request delay",
        samples.iter().filter_map(CallTiming::request_ms),
        0..=0,
    );
    let (held, prompt): (Vec<u64>, Vec<u64>) =
        samples.iter().filter_map(CallTiming::reply_ms).partition(|&ms| ms > 0);
    check_range(sim, "reordering: prompt replies", prompt.iter().copied(), 0..=0);
    check_rate(sim, "replies held back", held.len(), samples.len(), 2.0 / 3.0);
    let (min, max) = min_max(held.iter().copied()).unwrap_or_default();
    sim.check(
        min == 200 && (2160..=2199).contains(&max),
        format!("replies are held back for {min} to {max} ms, expected a minimum of 200 and a maximum between 2160 and 2199"),
    );
    // The reply's delay in milliseconds is 200 plus a random number in `0..=n`, where `n` is itself
    // a random number in `0..=1999`. The mean of `n` is 999.5, so the mean delay is
    // 200 + 999.5 / 2.
    check_mean(sim, "time held back", held.into_iter(), 699.75);
}

/// Checks the `late_requests` mode, which is not part of the course. Callers see the same results
/// at the same times as on an ordinary unreliable network, but the requests that seem lost are
/// delivered later.
async fn check_late_requests(sim: &Sim) {
    let set_up = |setup: &NetworkWithProbe| {
        setup.net.reliable(false);
        setup.net.late_requests(true);
        connected_clients(setup)
    };
    let samples =
        measure_calls(sim, "late requests", Latency::None, CALLS_PER_MEASUREMENT, set_up).await;
    sim.check(samples.iter().all(|s| s.started.is_some()), "a late request never arrived");
    check_range(sim, "late requests: whole call", samples.iter().map(CallTiming::total_ms), 0..=26);
    let late: Vec<&CallTiming> = samples.iter().filter(|s| s.started > Some(s.ended)).collect();
    check_rate(
        sim,
        "requests not late",
        CALLS_PER_MEASUREMENT - late.len(),
        CALLS_PER_MEASUREMENT,
        0.9,
    );
    sim.check(late.iter().all(|s| !s.answered), "a request that arrived too late was answered");
    // The exact minimum and maximum each occur ten times per run on average, so each is missing
    // once in 22,000 runs. That is too often, so the check accepts values near them.
    let delays = late.iter().filter_map(|s| Some(millis(s.started? - s.ended)));
    let (min, max) = min_max(delays).unwrap_or_default();
    sim.check(
        (27..=36).contains(&min) && (990..=999).contains(&max),
        format!("a late request takes {min} to {max} ms, expected a minimum between 27 and 36 and a maximum between 990 and 999"),
    );
}

/// Returns the minimum and the maximum.
fn min_max(values: impl Iterator<Item = u64>) -> Option<(u64, u64)> {
    values.fold(None, |bounds, value| {
        let (min, max) = bounds.unwrap_or((value, value));
        Some((min.min(value), max.max(value)))
    })
}

/// Checks that the smallest value equals the range's lower bound, and the largest value equals its
/// upper bound.
fn check_range(
    sim: &Sim,
    label: &str,
    values: impl Iterator<Item = u64>,
    range: RangeInclusive<u64>,
) {
    let bounds = min_max(values);
    sim.check(
        bounds == Some((*range.start(), *range.end())),
        format!(
            "{label}: the minimum and maximum are {bounds:?} ms, expected the bounds of {range:?}"
        ),
    );
}

fn check_mean(sim: &Sim, label: &str, values: impl Iterator<Item = u64>, expected: f64) {
    let (sum, count) = values.fold((0, 0_u64), |(sum, count), value| (sum + value, count + 1));
    check_near(sim, label, sum as f64 / count as f64, expected);
}

fn check_rate(sim: &Sim, label: &str, hits: usize, total: usize, expected: f64) {
    check_near(sim, label, hits as f64 / total as f64, expected);
}

/// Checks that `found` is within 1 % of `expected`.
fn check_near(sim: &Sim, label: &str, found: f64, expected: f64) {
    let near = (found - expected).abs() <= 0.01 * expected;
    sim.check(near, format!("{label}: {found:.5} on average, expected {expected:.5} within 1 %"));
}

/// Makes calls through a separate network. It always uses the virtual clock, because only there can
/// delays be measured exactly. `set_up` sets the modes and returns the endpoints, which are used in
/// turn.
async fn measure_calls(
    sim: &Sim,
    mode: &str,
    latency: Latency,
    calls: usize,
    set_up: impl Fn(&NetworkWithProbe) -> Vec<Client> + Send + 'static,
) -> Vec<CallTiming> {
    let _step = sim.begin_step(format!("sampling: {mode}"));
    let seed = sim.seed(mode);
    let work = async move {
        let setup = NetworkWithProbe::make(Network::new(seed, latency), calls);
        let ends = set_up(&setup);
        run_clients(&setup.probe, &ends, calls).await
    };
    match sim.clock() {
        Clock::Virtual => work.await,
        Clock::Real => on_virtual_clock(work).await,
    }
}

async fn on_virtual_clock<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    let run = || {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.expect("a runtime can be built").block_on(work)
    };
    tokio::task::spawn_blocking(run).await.expect("sampling does not panic")
}

async fn run_clients(probe: &ProbeServer, ends: &[Client], calls: usize) -> Vec<CallTiming> {
    let clients = (0..calls / CALLS_PER_CLIENT).map(|i| {
        let ids = i * CALLS_PER_CLIENT..(i + 1) * CALLS_PER_CLIENT;
        tokio::spawn(run_client(ends[i % ends.len()].clone(), ids))
    });
    let samples =
        join_all(clients).await.into_iter().flat_map(|done| done.expect("no client panics"));
    let mut samples: Vec<CallTiming> = samples.collect();
    // A request may arrive long after its caller has seen it fail.
    sleep(Duration::from_millis(1000)).await;
    for sample in &mut samples {
        sample.started = probe.handler_start_time(sample.id);
    }
    samples
}

async fn run_client(client: Client, ids: Range<usize>) -> Vec<CallTiming> {
    let mut samples = Vec::with_capacity(ids.len());
    for id in ids {
        let called = Instant::now();
        let answered = client.mark(context::current(), id).await.is_ok();
        samples.push(CallTiming { id, called, ended: Instant::now(), answered, started: None });
    }
    samples
}
