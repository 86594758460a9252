//! Generates histories from a seed, for benchmarks and for testing the checker.
use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::history::Operation;
use super::kv::{Input, Op, Output};

/// The parameters for generating a random history, such as its numbers of clients, operations and
/// keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    /// The number of clients. Each runs one operation at a time.
    pub clients: usize,
    /// The total number of operations.
    pub operations: usize,
    /// The number of keys, which are chosen uniformly.
    pub keys: usize,
    /// The percentage of calls that get no answer. Half of those take effect after a random delay.
    /// A Get without an answer is not recorded.
    pub lost: u32,
    /// The random seed. The same seed gives the same history.
    pub seed: u64,
}

impl Default for Shape {
    /// Resembles the labs' tests: ten clients, ten keys, and no lost answers.
    fn default() -> Self {
        Self { clients: 10, operations: 10_000, keys: 10, lost: 0, seed: 1 }
    }
}

/// The maximum delay, in steps of the generator's clock, before an unanswered request takes effect.
const UNANSWERED_EFFECT_DELAY_MAX: u64 = 1_000;

/// An operation in progress.
struct RunningOperation {
    input: Input,
    call: u64,
    /// The operation's result, which is set once the operation has taken effect.
    output: Option<Output>,
}

/// Generates a linearizable key/value history. Clients call, a store executes each operation at
/// some later moment, and then the call returns. As in the labs' random-keys tests, half of the
/// operations are Appends, a tenth are Puts, and the rest are Gets. All written values are
/// distinct.
pub fn linearizable(shape: &Shape) -> Vec<Operation<Input, Output>> {
    let mut random = SmallRng::seed_from_u64(shape.seed);
    let mut store = vec![String::new(); shape.keys];
    let mut open: Vec<Option<RunningOperation>> = (0..shape.clients).map(|_| None).collect();
    let mut late: BTreeMap<u64, Vec<Input>> = BTreeMap::new();
    let mut history = Vec::with_capacity(shape.operations);
    let mut called = 0;
    for now in 0.. {
        if history.len() == shape.operations {
            break;
        }
        for input in late.remove(&now).unwrap_or_default() {
            execute(&mut store, &input);
        }
        let client = random.random_range(0..shape.clients);
        match &mut open[client] {
            None if called == shape.operations => {}
            None => {
                let input = random_request(&mut random, shape.keys, client, called);
                let is_lost = shape.lost > 0 && random.random_range(0..100) < shape.lost;
                if !is_lost {
                    open[client] = Some(RunningOperation { input, call: now, output: None });
                    called += 1;
                } else if input.op != Op::Get {
                    history.push(Operation::pending(client, input.clone(), String::new(), now));
                    called += 1;
                    if random.random_bool(0.5) {
                        late.entry(now + random.random_range(1..=UNANSWERED_EFFECT_DELAY_MAX))
                            .or_default()
                            .push(input);
                    }
                }
            }
            Some(RunningOperation { input, output: output @ None, .. }) => {
                *output = Some(execute(&mut store, input));
            }
            slot => {
                let Some(RunningOperation { input, call, output: Some(output) }) = slot.take()
                else {
                    continue;
                };
                history.push(Operation { client, input, output, call, ret: now });
            }
        }
    }
    history
}

/// Generates a history with one wrong answer near the middle: a Get whose value lacks its last
/// character.
///
/// # Panics
///
/// Panics if no Get read anything.
pub fn illegal(shape: &Shape) -> Vec<Operation<Input, Output>> {
    let mut history = linearizable(shape);
    let middle = history.len() / 2;
    let wrong =
        find_nonempty_get(&mut history, middle, |_| true).expect("a Get that read something");
    wrong.output.pop();
    history
}

/// Generates a history with one stale answer after the fraction `share` (0 to 1) of the operations.
/// A Get returns the same value as an earlier Get, although a Get between the two has read another
/// value.
///
/// # Panics
///
/// Panics if there are no three such Gets after that point.
pub fn stale(shape: &Shape, share: f64) -> Vec<Operation<Input, Output>> {
    let mut history = linearizable(shape);
    let from = (history.len() as f64 * share) as usize;
    let first =
        find_nonempty_get(&mut history, from, |_| true).expect("a Get that read something").clone();
    let is_next = |earlier: &Operation<Input, Output>, later: &Operation<Input, Output>| {
        later.input.key == earlier.input.key
            && later.output != first.output
            && earlier.ret < later.call
    };
    let second = find_nonempty_get(&mut history, from, |other| is_next(&first, other))
        .expect("a second")
        .clone();
    let third =
        find_nonempty_get(&mut history, from, |other| is_next(&second, other)).expect("a third");
    third.output = first.output;
    history
}

/// Returns the first Get at or after index `from` that read a non-empty value and satisfies
/// `is_it`.
fn find_nonempty_get(
    history: &mut [Operation<Input, Output>],
    from: usize,
    is_it: impl Fn(&Operation<Input, Output>) -> bool,
) -> Option<&mut Operation<Input, Output>> {
    let reads = |operation: &Operation<Input, Output>| {
        operation.input.op == Op::Get && !operation.output.is_empty()
    };
    history.iter_mut().skip(from).find(|operation| reads(operation) && is_it(operation))
}

/// Generates a random Get, Put or Append. `client` and `number` make the written value unique.
fn random_request(random: &mut SmallRng, keys: usize, client: usize, number: usize) -> Input {
    let op = match random.random_range(0..10) {
        0..5 => Op::Append,
        5 => Op::Put,
        _ => Op::Get,
    };
    let value = if op == Op::Get { String::new() } else { format!("x {client} {number} y") };
    Input { op, key: random.random_range(0..keys).to_string(), value }
}

fn execute(store: &mut [String], input: &Input) -> Output {
    let value = &mut store[input.key.parse::<usize>().expect("generated keys are numbers")];
    match input.op {
        Op::Get => return value.clone(),
        Op::Put => value.clone_from(&input.value),
        Op::Append => value.push_str(&input.value),
    }
    String::new()
}
