//! Explains an illegal history by finding the first operation that fits into no legal order, and
//! other partial orders that are nearly as long as the best one.
use std::time::Instant;

use super::check::SEARCH_STEPS_PER_SLICE;
use super::history::Operation;
use super::model::Model;
use super::part::Part;
use super::report::{Budget, PartReport, Report, Verdict};
use super::search::Search;

/// To find alternative orders, this many operations are reordered. They are the last ones before
/// the operation that fits into no legal order.
const REORDERED_OPERATIONS_MAX: usize = 200;

/// The number of states that the search for alternative orders may explore, which takes a few
/// milliseconds.
const ALTERNATIVE_SEARCH_STATES_MAX: u64 = 5_000;

/// The memory limit, in bytes, for each search that looks for the first operation that cannot be
/// linearized.
const SEARCH_MEMORY_BYTES_MAX: usize = 200 << 20;

/// Returns a copy of the report with more [`linearizations`](PartReport::linearizations) for the
/// illegal part, if that part was decided without a search. They are alternative orders of what
/// happened shortly before [`first_bad`](PartReport::first_bad) returned. The end of that part's
/// [`best`](PartReport::best) order has only those pending operations that an answer needs.
pub fn explain<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &Report,
) -> Report {
    let mut report = report.clone();
    let illegal = report.parts.iter_mut().find(|part| part.verdict == Verdict::Illegal);
    if let Some(part) = illegal
        && let Some(bad) = part.first_bad
    {
        if part.states_explored == 0 {
            add_alternative_orders(model, history, part, bad);
        }
        part.set_first_bad(bad, without_unneeded_pending(model, history, &part.best));
    }
    report
}

/// Returns a legal `order` without those pending operations near its end that no answer needs. They
/// may never have happened, so the states after them are no evidence.
fn without_unneeded_pending<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    order: &[usize],
) -> Vec<usize> {
    let (far, near) = order.split_at(order.len().saturating_sub(REORDERED_OPERATIONS_MAX));
    let step =
        |state, &index: &usize| model.step(&state, &history[index].input, &history[index].output);
    let start = far.iter().try_fold(model.init(), step).expect("a reported order is legal");
    let mut near = near.to_vec();
    for place in (0..near.len()).rev() {
        let mut others = near[..place].iter().chain(&near[place + 1..]);
        if history[near[place]].is_pending() && others.try_fold(start.clone(), step).is_some() {
            near.remove(place);
        }
    }
    [far, &near].concat()
}

/// Adds alternative partial orders to `report`, by reordering the last operations before `bad`, the
/// first operation that cannot be linearized.
fn add_alternative_orders<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &mut PartReport,
    bad: usize,
) {
    let (far, near) =
        report.best.split_at(report.best.len().saturating_sub(REORDERED_OPERATIONS_MAX));
    let state = far.iter().fold(model.init(), |state, &index| {
        let Operation { input, output, .. } = &history[index];
        model.step(&state, input, output).expect("a reported order is legal")
    });
    let is_far = {
        let mut is_far = vec![false; history.len()];
        far.iter().for_each(|&index| is_far[index] = true);
        move |index: usize| is_far[index]
    };
    // Skip operations that were called long ago, had not returned yet, and are not needed in the
    // best order.
    let since = if far.is_empty() {
        0
    } else {
        near.iter().map(|&index| history[index].call).min().unwrap_or(0)
    };
    let is_near = |&index: &usize| {
        let Operation { call, ret, .. } = history[index];
        !is_far(index) && call <= history[bad].ret && (call >= since || ret <= history[bad].ret)
    };
    let indices =
        report.operations.iter().copied().filter(is_near).map(|index| index as u32).collect();
    // Search without pruning, because the orders that fail are the ones of interest.
    let unaided = WithoutPruning(model);
    let mut search =
        Search::new(&unaided, Part::new(history, report.key.as_deref(), indices), state);
    while search.verdict().is_none() && search.explored() <= ALTERNATIVE_SEARCH_STATES_MAX {
        search.advance(SEARCH_STEPS_PER_SLICE, ALTERNATIVE_SEARCH_STATES_MAX, usize::MAX);
    }
    report.states_explored += search.explored();
    let found = search.into_report().linearizations;
    let others: Vec<Vec<usize>> =
        found.into_iter().map(|order| far.iter().copied().chain(order).collect()).collect();
    let returned = |order: &[usize]| {
        order.iter().filter(|&&index| history[index].ret < history[bad].ret).count()
    };
    let all = returned(&report.best);
    let explains = |order: &&Vec<usize>| !order.contains(&bad) && returned(order) == all;
    let best = others.iter().filter(explains).chain([&report.best]).max_by_key(|order| order.len());
    let best = best.unwrap_or(&report.best).clone();
    report.linearizations = others;
    report.set_first_bad(bad, best);
}

/// Finds the first operation of `part` that cannot be linearized, given that the history up to the
/// moment `misfit` has no legal order. Returns the operation's number and a legal order of the
/// history before it returned, or `None` if that needs more states or time than `budget` has.
pub(super) fn find_first_illegal_operation<M: Model>(
    model: &M,
    part: &Part<'_, M>,
    misfit: u32,
    budget: &Budget,
) -> Option<(u32, Vec<u32>)> {
    // The history is legal before `fits` and illegal after `misfits`. Usually the return at
    // `misfits` is the first one that makes the history illegal, so it is tried first. If the
    // history is already illegal before that return, the interval is also halved, as in a binary
    // search.
    let (mut fits, mut misfits) = (0, misfit);
    let (mut left, begin) = (budget.states, Instant::now());
    let has_time = || begin.elapsed() < budget.wall;
    loop {
        match search_history_before(model, part, misfits, &mut left, has_time)? {
            Ok(order) => {
                let bad = part
                    .by_return
                    .iter()
                    .copied()
                    .find(|&number| part.ret[number as usize] == misfits)?;
                return Some((bad, order));
            }
            Err(earlier) => misfits = earlier,
        }
        let middle = fits + (misfits - fits) / 2;
        match search_history_before(model, part, middle, &mut left, has_time)? {
            Ok(_) => fits = middle,
            Err(earlier) => misfits = earlier,
        }
    }
}

/// Searches the history before the moment `now`. Returns `Ok` with a legal order, or `Err` with an
/// earlier moment after which no legal order exists. Returns `None` if the search exceeds the
/// memory limit, the time, or the `left` states that it may still explore.
fn search_history_before<M: Model>(
    model: &M,
    part: &Part<'_, M>,
    now: u32,
    left: &mut u64,
    has_time: impl Fn() -> bool,
) -> Option<Result<Vec<u32>, u32>> {
    let mut search = Search::new(model, part.before(now), model.init());
    while search.verdict().is_none()
        && has_time()
        && search.explored() <= *left
        && search.memory() <= SEARCH_MEMORY_BYTES_MAX
    {
        search.advance(SEARCH_STEPS_PER_SLICE, *left, SEARCH_MEMORY_BYTES_MAX);
    }
    *left = left.saturating_sub(search.explored());
    match search.verdict()? {
        Verdict::Ok => Some(Ok(search.found()?)),
        _ => Some(Err(search.misfit().0)),
    }
}

/// Wraps a model and disables all its search optimizations except for placing reads and obsolete
/// changes first.
pub(super) struct WithoutPruning<'a, M>(pub(super) &'a M);

impl<M: Model> Model for WithoutPruning<'_, M> {
    type State = M::State;
    type Input = M::Input;
    type Output = M::Output;

    fn init(&self) -> M::State {
        self.0.init()
    }

    fn step(&self, state: &M::State, input: &M::Input, output: &M::Output) -> Option<M::State> {
        self.0.step(state, input, output)
    }

    fn partition<'a>(&self, input: &'a M::Input) -> Option<&'a str> {
        self.0.partition(input)
    }

    fn only_reads(&self, input: &M::Input, output: &M::Output) -> bool {
        self.0.only_reads(input, output)
    }

    fn is_obsolete(&self, state: &M::State, input: &M::Input, output: &M::Output) -> bool {
        self.0.is_obsolete(state, input, output)
    }

    fn describe_operation(&self, input: &M::Input, output: &M::Output) -> String {
        self.0.describe_operation(input, output)
    }

    fn describe_state(&self, state: &M::State) -> String {
        self.0.describe_state(state)
    }
}
