//! The top-level check. It first infers what it can from the answers, and then searches the
//! remaining parts (usually one per key) in turns: each search runs for a short slice, and then the
//! next one continues. The first illegal part ends the check.
//!
//! Turns are used instead of threads so that the outcome does not depend on scheduling and one core
//! is enough. Most parts of a real history are decided in their first turn or two, so a part whose
//! search explodes gets its turns at the end, alone.
use std::collections::HashMap;
use std::hash::BuildHasherDefault;
use std::time::Instant;

use super::blocks::{InferenceVerdict, decide_by_inference};
use super::cache::FastHasher;
use super::explain::find_first_illegal_operation;
use super::history::Operation;
use super::model::Model;
use super::part::Part;
use super::report::{Budget, Limit, PartReport, Report, Verdict};
use super::search::Search;

/// How many steps the search of one part of the history makes before the next part's search
/// continues. This many steps take about a tenth of a millisecond.
pub(super) const SEARCH_STEPS_PER_SLICE: u64 = 1_024;

/// Decides whether `history` is linearizable with respect to `model`.
///
/// The operations may be in any order. The report depends only on the arguments, unless the
/// budget's wall time runs out.
///
/// # Panics
///
/// Panics if an operation returned before it was called.
pub fn check<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    budget: &Budget,
) -> Report {
    let begin = Instant::now();
    let (mut is_illegal, mut limit) = (false, None);
    let mut part_checks: Vec<_> = partition_by_key(model, history)
        .into_iter()
        .map(|(key, mut indices)| {
            if begin.elapsed() >= budget.wall {
                limit = Some(Limit::Wall);
            }
            if is_illegal || limit.is_some() {
                indices.sort_unstable_by_key(|&index| (history[index as usize].call, index));
                return PartCheck::Decided(PartReport::new_undecided(key, &indices));
            }
            let part_check = start_check(model, Part::new(history, key, indices));
            is_illegal = part_check.verdict() == Some(Verdict::Illegal);
            part_check
        })
        .collect();
    let mut states_explored = 0;
    if !is_illegal && limit.is_none() {
        (states_explored, limit) = search_round_robin(&mut part_checks, budget, begin);
    }
    let parts: Vec<_> = part_checks
        .into_iter()
        .map(|part_check| {
            let states = budget.states.saturating_sub(states_explored);
            let wall = budget.wall.saturating_sub(begin.elapsed());
            part_check.into_report(model, &Budget { states, wall, ..*budget })
        })
        .collect();
    let worst = |verdict| parts.iter().any(|part| part.verdict == verdict).then_some(verdict);
    let verdict =
        worst(Verdict::Illegal).or_else(|| worst(Verdict::Unknown)).unwrap_or(Verdict::Ok);
    let stopped_by = limit.filter(|_| verdict == Verdict::Unknown);
    Report { verdict, parts, states_explored, stopped_by }
}

/// Splits the history by key. Returns each key with the indices of its operations.
fn partition_by_key<'a, M: Model>(
    model: &M,
    history: &'a [Operation<M::Input, M::Output>],
) -> Vec<(Option<&'a str>, Vec<u32>)> {
    let mut numbers: HashMap<Option<&str>, usize, BuildHasherDefault<FastHasher>> =
        HashMap::default();
    let mut parts: Vec<(_, Vec<u32>)> = Vec::new();
    for (index, operation) in (0..).zip(history) {
        let key = model.partition(&operation.input);
        let number = *numbers.entry(key).or_insert(parts.len());
        if number == parts.len() {
            parts.push((key, Vec::new()));
        }
        parts[number].1.push(index);
    }
    parts.sort_unstable_by_key(|&(key, _)| key);
    parts
}

/// The check of one part of the history, which either has its verdict or is still searching.
enum PartCheck<'a, M: Model> {
    Decided(PartReport),
    Searched(Box<Search<'a, M>>),
}

impl<M: Model> PartCheck<'_, M> {
    fn verdict(&self) -> Option<Verdict> {
        match self {
            Self::Decided(report) => Some(report.verdict),
            Self::Searched(search) => search.verdict(),
        }
    }

    fn memory_bytes(&self) -> usize {
        match self {
            Self::Decided(_) => 0,
            Self::Searched(search) => search.memory(),
        }
    }

    /// Returns the part's report. If the part is illegal but the first operation that cannot be
    /// linearized is not known yet, finding that operation may use the budget that is `left`.
    fn into_report(self, model: &M, left: &Budget) -> PartReport {
        let search = match self {
            Self::Decided(report) => return report,
            Self::Searched(search) => search,
        };
        let misfit = search.misfit();
        let found = match (search.verdict(), misfit) {
            (Some(Verdict::Illegal), (moment, false)) => {
                find_first_illegal_operation(model, search.part(), moment, left)
            }
            _ => None,
        };
        let found = found.map(|(bad, order)| {
            let part = search.part();
            (part.indices[bad as usize] as usize, part.in_history(&order))
        });
        let mut report = search.into_report();
        if let Some((bad, order)) = found {
            report.set_first_bad(bad, order);
        }
        report
    }
}

/// Decides a part by inference from its answers, or prepares a search.
fn start_check<'a, M: Model>(model: &'a M, part: Part<'a, M>) -> PartCheck<'a, M> {
    let finding = model
        .infer(&part)
        .map_or(InferenceVerdict::Unclear, |inferred| decide_by_inference(model, &part, &inferred));
    match finding {
        InferenceVerdict::Unclear => {
            PartCheck::Searched(Box::new(Search::new(model, part, model.init())))
        }
        InferenceVerdict::Ok(order) => {
            let best = part.in_history(&order);
            let linearizations = vec![best.clone()];
            PartCheck::Decided(PartReport {
                verdict: Verdict::Ok,
                best,
                linearizations,
                ..PartReport::new_undecided(part.key, &part.indices)
            })
        }
        InferenceVerdict::Illegal { bad, order } => {
            let best = part.in_history(&order);
            let linearizations = vec![best.clone()];
            let first_bad = Some(part.indices[bad as usize] as usize);
            let verdict = Verdict::Illegal;
            PartCheck::Decided(PartReport {
                verdict,
                best,
                linearizations,
                first_bad,
                ..PartReport::new_undecided(part.key, &part.indices)
            })
        }
    }
}

/// Advances the searches round-robin until all parts are decided, one is illegal, or the budget is
/// spent. Returns the number of explored states and the limit that was reached, if any.
fn search_round_robin<M: Model>(
    part_checks: &mut [PartCheck<'_, M>],
    budget: &Budget,
    begin: Instant,
) -> (u64, Option<Limit>) {
    let mut explored = 0;
    let mut memory: usize = part_checks.iter().map(PartCheck::memory_bytes).sum();
    while part_checks.iter().any(|part_check| part_check.verdict().is_none()) {
        for part_check in part_checks.iter_mut() {
            let PartCheck::Searched(search) = part_check else { continue };
            if search.verdict().is_some() {
                continue;
            }
            let states_before = search.explored();
            let memory_of_others = memory - search.memory();
            search.advance(
                SEARCH_STEPS_PER_SLICE,
                states_before + (budget.states - explored),
                budget.memory.saturating_sub(memory_of_others),
            );
            explored += search.explored() - states_before;
            memory = memory_of_others + search.memory();
            if search.verdict() == Some(Verdict::Illegal) {
                return (explored, None);
            }
            let limits = [
                (explored > budget.states, Limit::States),
                (memory > budget.memory, Limit::Memory),
                (begin.elapsed() >= budget.wall, Limit::Wall),
            ];
            if let Some((_, limit)) = limits.into_iter().find(|&(is_reached, _)| is_reached) {
                return (explored, Some(limit));
            }
        }
    }
    (explored, None)
}
