//! Clients that never rest, and what they have seen.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use kvraft::kv::Command;
use linearizability::{
    Operation, Stamps,
    kv::{Input, Op},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use redis_protocol::resp2::types::BytesFrame;
use shardkv::real_server::AnyClerk;
use torture::commands::Request;

use crate::cluster::Reach;

/// A key is in use for so long: then its history is over, and nobody's answers get longer for ever.
pub(crate) const KEY_LIFETIME: Duration = Duration::from_secs(3);
/// So many keys are in use at a time.
pub(crate) const KEYS: u32 = 6;
/// A client rests so long between two calls: what counts is what happens during a fault, not how often.
pub(crate) const REST_MAX: Duration = Duration::from_millis(15);
/// Some clients lose patience after this. What they asked for may still happen, and they come back as somebody else.
pub(crate) const PATIENCE: Duration = Duration::from_millis(700);

/// What clients did and saw.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    /// Every call of a clerk, in no order.
    operations: Mutex<Vec<Operation<Input, String>>>,
    /// Every call by the protocol of Redis.
    requests: Mutex<Vec<Operation<Request, Option<BytesFrame>>>>,
    /// How many of those were writes of which nobody knows what has become.
    pub(crate) unknown: AtomicUsize,
    /// The order of all events.
    pub(crate) stamps: Stamps,
    /// When each stamp was taken, in microseconds.
    micros: Mutex<Vec<u64>>,
    answers: AtomicU64,
    /// Everybody should come to an end.
    pub(crate) is_over: AtomicBool,
}

impl Seen {
    /// The next stamp; its time is noted.
    pub(crate) fn stamp(&self, since: Instant) -> u64 {
        let mut micros = self.micros.lock().unwrap_or_else(PoisonError::into_inner);
        micros.push(since.elapsed().as_micros() as u64);
        self.stamps.next()
    }

    /// How many calls have been answered.
    pub(crate) fn answers(&self) -> u64 {
        self.answers.load(Ordering::Relaxed)
    }

    /// Waits until clients have some answers more: on a busy machine there would be harm alone. Not for ever: their keys may be nobody's.
    pub(crate) async fn more_answers(&self) {
        const COUNT: u64 = 20;
        const PATIENCE: Duration = Duration::from_secs(15);
        let (before, since) = (self.answers(), Instant::now());
        while self.answers() < before + COUNT && since.elapsed() < PATIENCE {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Prints what happens, with the time, and how far the clients are.
    pub(crate) fn tell(&self, since: Instant, what: &str) {
        println!("{:7.1} s  {:8} answers  {what}", since.elapsed().as_secs_f64(), self.answers());
    }

    /// When each stamp was taken.
    pub(crate) fn micros(&self) -> Vec<u64> {
        self.micros.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// One more call has been answered.
    pub(crate) fn is_answered(&self) {
        self.answers.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn operations(&self) -> MutexGuard<'_, Vec<Operation<Input, String>>> {
        self.operations.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn requests(&self) -> MutexGuard<'_, Vec<Operation<Request, Option<BytesFrame>>>> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A client.
pub(crate) struct Client {
    /// Its number.
    pub(crate) number: usize,
    /// The servers, straight.
    pub(crate) reach: Reach,
    /// What all have seen.
    pub(crate) seen: Arc<Seen>,
    /// When the run began.
    pub(crate) since: Instant,
}

impl Client {
    /// Gets, puts and appends until all is over. Then reads what is there of every `number`-th key of `clients`: whatever was promised is still so.
    pub(crate) async fn run(self, seed: u64, clients: usize) {
        let mut rng = SmallRng::seed_from_u64(seed ^ (self.number as u64) << 32);
        let mut clerk = self.reach.clerk();
        let mut count = 0;
        while !self.seen.is_over.load(Ordering::Relaxed) {
            count += 1;
            let input = self.random_input(&mut rng, count);
            let patience = rng.random_ratio(1, 8).then_some(PATIENCE);
            if !self.call(&mut clerk, input, patience).await {
                clerk = self.reach.clerk();
            }
            tokio::time::sleep(REST_MAX.mul_f64(rng.random())).await;
        }
        let last = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
        let keys =
            (0..=last).flat_map(|generation| (0..KEYS).map(move |key| key_name(key, generation)));
        for key in keys.skip(self.number).step_by(clients) {
            self.call(&mut clerk, Input { op: Op::Get, key, value: String::new() }, None).await;
        }
    }

    /// Half of the keys are only appended to: there an answer shows all that was ever written.
    fn random_input(&self, rng: &mut SmallRng, count: u64) -> Input {
        let key = rng.random_range(0..KEYS);
        let op = match rng.random_range(0..10) {
            // Who only reads never notices that its server leads nobody any more, unless the server does.
            _ if self.number.is_multiple_of(4) => Op::Get,
            0..3 => Op::Get,
            3..5 if key.is_multiple_of(2) => Op::Put,
            _ => Op::Append,
        };
        let generation = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
        let value = if op == Op::Get { String::new() } else { format!("{}.{count} ", self.number) };
        Input { op, key: key_name(key, generation), value }
    }

    /// One call, noted whatever becomes of it. `false`: the client has lost patience.
    async fn call(&self, clerk: &mut AnyClerk, input: Input, patience: Option<Duration>) -> bool {
        let (key, value) = (input.key.clone(), input.value.clone());
        let command = match input.op {
            Op::Get => Command::Get { key },
            Op::Put => Command::Put { key, value },
            Op::Append => Command::Append { key, value },
        };
        let call = self.seen.stamp(self.since);
        let answer = clerk.submit(command);
        let answer = match patience {
            Some(patience) => tokio::time::timeout(patience, answer).await.ok(),
            None => Some(answer.await),
        };
        match answer {
            Some(output) => {
                let ret = self.seen.stamp(self.since);
                self.seen.is_answered();
                self.seen.operations().push(Operation {
                    client: self.number,
                    input,
                    output,
                    call,
                    ret,
                });
                true
            }
            // A read without an answer says nothing.
            None if input.op == Op::Get => false,
            None => {
                self.seen.operations().push(Operation::pending(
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
