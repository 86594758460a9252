//! The baseline for the benchmark: a Rust implementation of Porcupine's published algorithm (Wing
//! and Gong, Lowe, with the state hashed along with the set as in current Porcupine), using the
//! models of Porcupine's own tests. Like our checker, it uses one core and stops at the first
//! illegal part of a history. It checks the parts one after another.
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Instant;

use linearizability::kv::{Input, KvModel, Op};
use linearizability::{Model, Operation};

/// The key/value model of Porcupine's tests: the state is the whole value, copied at each step.
pub(crate) struct StringKvModel;

impl Model for StringKvModel {
    type State = String;
    type Input = Input;
    type Output = String;

    fn init(&self) -> String {
        String::new()
    }

    fn step(&self, state: &String, input: &Input, output: &String) -> Option<String> {
        match input.op {
            Op::Get => (state == output).then(|| state.clone()),
            Op::Put => Some(input.value.clone()),
            Op::Append => Some([state.as_str(), &input.value].concat()),
        }
    }

    fn partition<'a>(&self, input: &'a Input) -> Option<&'a str> {
        KvModel.partition(input)
    }

    fn describe_operation(&self, input: &Input, output: &String) -> String {
        KvModel.describe_operation(input, output)
    }

    fn describe_state(&self, state: &String) -> String {
        state.clone()
    }
}

/// A node of the linked list: the call or the return of an operation.
#[derive(Clone, Copy)]
struct EventNode {
    operation: usize,
    /// For a call, the index of its return.
    matching: Option<usize>,
    next: usize,
    previous: usize,
}

/// The operations of one independent part of a history, such as those on one key.
type PartOperations<'a, M> = Vec<&'a Operation<<M as Model>::Input, <M as Model>::Output>>;

/// A cache entry: the set of operations linearized so far, one bit each, and the state that they
/// lead to.
type CacheEntry<S> = (Vec<u64>, S);

/// Returns whether the history is linearizable, or `None` if `deadline` passes first.
pub(crate) fn check<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    deadline: Instant,
) -> Option<bool> {
    let mut parts: Vec<(Option<&str>, PartOperations<'_, M>)> = Vec::new();
    let mut numbers = HashMap::new();
    for operation in history {
        let key = model.partition(&operation.input);
        let number = *numbers.entry(key).or_insert(parts.len());
        if number == parts.len() {
            parts.push((key, Vec::new()));
        }
        parts[number].1.push(operation);
    }
    parts.sort_by_key(|&(key, _)| key);
    for (_, part) in &parts {
        if !check_part(model, part, deadline)? {
            return Some(false);
        }
    }
    Some(true)
}

/// Builds a circular linked list of all calls and returns in time order. The last node is the
/// list's head.
fn build_event_list<I, O>(part: &[&Operation<I, O>]) -> Vec<EventNode> {
    let mut moments: Vec<_> = part
        .iter()
        .enumerate()
        .flat_map(|(number, operation)| {
            [(operation.call, false, number), (operation.ret, true, number)]
        })
        .collect();
    moments.sort_unstable();
    let head = moments.len();
    let mut nodes: Vec<_> = moments
        .iter()
        .enumerate()
        .map(|(at, &(_, _, operation))| EventNode {
            operation,
            matching: None,
            next: at + 1,
            previous: if at == 0 { head } else { at - 1 },
        })
        .collect();
    nodes.push(EventNode {
        operation: usize::MAX,
        matching: None,
        next: 0,
        previous: head.saturating_sub(1),
    });
    let mut calls = vec![0; part.len()];
    for (at, &(_, returned, operation)) in moments.iter().enumerate() {
        if returned {
            nodes[calls[operation]].matching = Some(at);
        } else {
            calls[operation] = at;
        }
    }
    nodes
}

fn unlink(nodes: &mut [EventNode], at: usize) {
    let EventNode { next, previous, .. } = nodes[at];
    nodes[previous].next = next;
    nodes[next].previous = previous;
}

fn relink(nodes: &mut [EventNode], at: usize) {
    let EventNode { next, previous, .. } = nodes[at];
    nodes[previous].next = at;
    nodes[next].previous = at;
}

/// Hashes a set of linearized operations and a state into a key for the cache.
fn cache_key<S: Hash>(placed: &[u64], state: &S) -> u64 {
    let set =
        placed.iter().fold(0_u64, |hash, word| (hash ^ word).wrapping_mul(0xff51_afd7_ed55_8ccd));
    let mut hasher = DefaultHasher::new();
    state.hash(&mut hasher);
    set ^ hasher.finish()
}

/// Returns whether one part of a history is linearizable, or `None` if `deadline` passes first.
fn check_part<M: Model>(
    model: &M,
    part: &[&Operation<M::Input, M::Output>],
    deadline: Instant,
) -> Option<bool> {
    let mut nodes = build_event_list(part);
    let head = nodes.len() - 1;
    let mut placed = vec![0_u64; part.len().div_ceil(64)];
    let mut cache: HashMap<u64, Vec<CacheEntry<M::State>>> = HashMap::new();
    let mut calls: Vec<(usize, M::State)> = Vec::new();
    let mut state = model.init();
    let mut at = nodes[head].next;
    let mut moves = 0_u32;
    while nodes[head].next != head {
        moves = moves.wrapping_add(1);
        if moves.is_multiple_of(1_024) && Instant::now() > deadline {
            return None;
        }
        let EventNode { operation, matching, next, .. } = nodes[at];
        let Some(matching) = matching else {
            let Some((call, before)) = calls.pop() else { return Some(false) };
            state = before;
            let operation = nodes[call].operation;
            placed[operation / 64] &= !(1 << (operation % 64));
            let Some(matching) = nodes[call].matching else { unreachable!("calls have returns") };
            relink(&mut nodes, matching);
            relink(&mut nodes, call);
            at = nodes[call].next;
            continue;
        };
        let call = std::mem::replace(&mut at, next);
        let Operation { input, output, .. } = part[operation];
        let Some(after) = model.step(&state, input, output) else { continue };
        placed[operation / 64] |= 1 << (operation % 64);
        let bucket = cache.entry(cache_key(&placed, &after)).or_default();
        if bucket.iter().any(|(known, state)| *known == placed && *state == after) {
            placed[operation / 64] &= !(1 << (operation % 64));
            continue;
        }
        bucket.push((placed.clone(), after.clone()));
        calls.push((call, std::mem::replace(&mut state, after)));
        unlink(&mut nodes, call);
        unlink(&mut nodes, matching);
        at = nodes[head].next;
    }
    Some(true)
}
