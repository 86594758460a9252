//! The clerks that run throughout the test, and the history that they record.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use kv_cluster::{AnyClerk, Command};
use linearizability::{
    Operation, Stamps,
    kv::{Input, Op},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use redis_protocol::resp2::types::BytesFrame;
use torture::commands::Request;

use crate::cluster::Connections;

/// How long a key stays in use. Replacing keys keeps their values and histories short.
pub(crate) const KEY_LIFETIME: Duration = Duration::from_secs(3);
/// The number of keys in use at any time.
pub(crate) const ACTIVE_KEY_COUNT: u32 = 6;
/// The longest pause between two calls of a client. It is short, so that calls are in progress when
/// a fault happens. The exact rate of calls does not matter.
pub(crate) const THINK_TIME_MAX: Duration = Duration::from_millis(15);
/// Some calls are abandoned after this time. Such a call may still take effect, and its client
/// continues with a new identity.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_millis(700);

/// The history that all clients record.
#[derive(Debug, Default)]
pub(crate) struct HistoryRecorder {
    /// All calls of the clerks, in no particular order.
    operations: Mutex<Vec<Operation<Input, String>>>,
    /// All calls of the Redis clients.
    requests: Mutex<Vec<Operation<Request, Option<BytesFrame>>>>,
    /// The number of Redis writes whose outcome is unknown.
    pub(crate) unknown: AtomicUsize,
    /// The logical clock that orders all events.
    pub(crate) stamps: Stamps,
    /// The real time of each timestamp of the logical clock, in microseconds since the start.
    micros: Mutex<Vec<u64>>,
    answers: AtomicU64,
    /// Set when the clients should finish.
    pub(crate) is_over: AtomicBool,
}

impl HistoryRecorder {
    /// Returns the next timestamp of the logical clock, and records the real time that has passed
    /// since `since`.
    pub(crate) fn next_timestamp(&self, since: Instant) -> u64 {
        let mut micros = self.micros.lock().unwrap_or_else(PoisonError::into_inner);
        micros.push(since.elapsed().as_micros() as u64);
        self.stamps.next()
    }

    /// Returns the number of calls that have been answered.
    pub(crate) fn answer_count(&self) -> u64 {
        self.answers.load(Ordering::Relaxed)
    }

    /// Waits until some more calls have been answered, so that a busy machine still makes progress
    /// between faults. The wait is limited, because the keys' shards may have no owner.
    pub(crate) async fn wait_for_progress(&self) {
        /// The number of answers to wait for.
        const ANSWERS_TO_AWAIT: u64 = 20;
        const WAIT_MAX: Duration = Duration::from_secs(15);
        let (before, since) = (self.answer_count(), Instant::now());
        while self.answer_count() < before + ANSWERS_TO_AWAIT && since.elapsed() < WAIT_MAX {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Prints an event, with the time and the number of answered calls.
    pub(crate) fn print_event(&self, since: Instant, what: &str) {
        println!(
            "{:7.1} s  {:8} answers  {what}",
            since.elapsed().as_secs_f64(),
            self.answer_count()
        );
    }

    /// Returns the real time of each timestamp of the logical clock, in microseconds since the
    /// start.
    pub(crate) fn real_times_in_micros(&self) -> Vec<u64> {
        self.micros.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Counts an answered call.
    pub(crate) fn increment_answer_count(&self) {
        self.answers.fetch_add(1, Ordering::Relaxed);
    }

    /// Locks and returns the recorded calls of the clerks.
    pub(crate) fn lock_clerk_operations(&self) -> MutexGuard<'_, Vec<Operation<Input, String>>> {
        self.operations.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Locks and returns the recorded calls of the Redis clients.
    pub(crate) fn lock_redis_operations(
        &self,
    ) -> MutexGuard<'_, Vec<Operation<Request, Option<BytesFrame>>>> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A client that uses a lab's clerk.
pub(crate) struct Client {
    /// The client's number.
    pub(crate) number: usize,
    /// Direct connections to the servers.
    pub(crate) connections: Connections,
    /// The shared history.
    pub(crate) recorder: Arc<HistoryRecorder>,
    /// When the run started.
    pub(crate) since: Instant,
}

impl Client {
    /// Sends random operations until the run is over. Then reads this client's share of all keys,
    /// so that the checker notices any lost write.
    pub(crate) async fn run(self, seed: u64, clients: usize) {
        let mut rng = SmallRng::seed_from_u64(seed ^ (self.number as u64) << 32);
        let mut clerk = self.connections.create_clerk();
        let mut count = 0;
        while !self.recorder.is_over.load(Ordering::Relaxed) {
            count += 1;
            let input = self.random_input(&mut rng, count);
            let time_limit = rng.random_ratio(1, 8).then_some(CALL_TIMEOUT);
            if !self.call(&mut clerk, input, time_limit).await {
                clerk = self.connections.create_clerk();
            }
            tokio::time::sleep(THINK_TIME_MAX.mul_f64(rng.random())).await;
        }
        let last = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
        let keys = (0..=last)
            .flat_map(|generation| (0..ACTIVE_KEY_COUNT).map(move |key| key_name(key, generation)));
        for key in keys.skip(self.number).step_by(clients) {
            self.call(&mut clerk, Input { op: Op::Get, key, value: String::new() }, None).await;
        }
    }

    /// Chooses an operation. Half of the keys get only appends, so that one read shows all their
    /// writes.
    fn random_input(&self, rng: &mut SmallRng, count: u64) -> Input {
        let key = rng.random_range(0..ACTIVE_KEY_COUNT);
        let op = match rng.random_range(0..10) {
            // Every fourth client only reads. Such a client keeps calling a deposed leader as long
            // as that leader answers, which exposes stale reads.
            _ if self.number.is_multiple_of(4) => Op::Get,
            0..3 => Op::Get,
            3..5 if key.is_multiple_of(2) => Op::Put,
            _ => Op::Append,
        };
        let generation = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
        let value = if op == Op::Get { String::new() } else { format!("{}.{count} ", self.number) };
        Input { op, key: key_name(key, generation), value }
    }

    /// Makes one call and records it. Returns `false` if the call timed out.
    async fn call(&self, clerk: &mut AnyClerk, input: Input, time_limit: Option<Duration>) -> bool {
        let (key, value) = (input.key.clone(), input.value.clone());
        let command = match input.op {
            Op::Get => Command::Get { key },
            Op::Put => Command::Put { key, value },
            Op::Append => Command::Append { key, value },
        };
        let call = self.recorder.next_timestamp(self.since);
        let answer = clerk.submit(command);
        let answer = match time_limit {
            Some(time_limit) => tokio::time::timeout(time_limit, answer).await.ok(),
            None => Some(answer.await),
        };
        match answer {
            Some(output) => {
                let ret = self.recorder.next_timestamp(self.since);
                self.recorder.increment_answer_count();
                self.recorder.lock_clerk_operations().push(Operation {
                    client: self.number,
                    input,
                    output,
                    call,
                    ret,
                });
                true
            }
            // A read without a reply has no effect on the history.
            None if input.op == Op::Get => false,
            None => {
                self.recorder.lock_clerk_operations().push(Operation::pending(
                    self.number,
                    input,
                    String::new(),
                    call,
                ));
                false
            }
        }
    }
}

fn key_name(key: u32, generation: u64) -> String {
    format!(
        "{}{key} in generation {generation}",
        if key.is_multiple_of(2) { "mixed " } else { "appended " }
    )
}
