//! The search for an order in one part: Wing and Gong's, with Lowe's cache, as a loop that can be
//! paused anywhere.
//!
//! After any change here, run `cargo test -p linearizability random`, which compares the verdicts
//! on random histories with brute force.
//!
//! The search extends an order one operation at a time. Any operation called before the first
//! remaining return may come next. If none of them fits, an operation has returned that cannot be
//! placed, and no extension of the current order can fix that. The search then takes back the last
//! placed operation and tries the next candidate instead. Candidates are tried in three phases:
//!
//! 1. **Reads.** A read that fits is placed at once and for good. It changes nothing, so any
//!    continuation that works with the read placed later also works with it placed now. If the
//!    resulting configuration is already known, it has failed before, and so the current order
//!    fails too. The same holds for a change that can no longer have an effect
//!    ([`Model::is_obsolete`]).
//! 2. **Changes** that returned, which must be placed somewhere.
//! 3. **Pending** changes, which may never have happened.
//!
//! # What need not be tried
//!
//! If legal orders exist, consider those with the fewest pending changes. Among these, choose one
//! in which equivalent changes are in call order wherever possible (swapping two of them changes no
//! state; see `alike`). Then move its reads as early as they fit, which leaves the changes where
//! they are. The search may skip the following cases, because this order contains none of them:
//!
//! * A pending change that leaves the state unchanged. Without it, the order would have fewer
//!   pending changes.
//! * A change that overwrites the state directly after a pending change. The result is the same
//!   without the pending change. (It does not matter how the configuration was reached. If one path
//!   to it ends with that pending change, there is also a path without it.)
//! * A change placed before an equivalent change that was called earlier and did not return later.
//! * A state from which the next read in return order cannot become legal, if every remaining
//!   overwrite was called after that read returned ([`Model::can_become`]).
//!
//! # Which history needs what
//!
//! The plain algorithm (`benches/peer/porcupine.rs`) gives the same verdicts whenever it finishes.
//! `tests/pruning.rs` has a history for each of the last three rows.
//!
//! | what | without it |
//! | --- | --- |
//! | the window of [`bitset`](super::bitset) | each state of a long history on one key copies a bit for every operation |
//! | reads first | an illegal history of ten clients on a register is refuted in every order of its reads |
//! | `alike` | compare-and-set on a few values, with a fifth of the calls unanswered, may stay undecided |
//! | [`Model::forgets`] | every subset of the unanswered writes is tried |
//! | [`Model::can_become`] | ten clients that append equal values to one key stay undecided |
//!
//! Trying pending changes last has a cost. If many of them took effect at once and were seen late,
//! the plain algorithm finds an order sooner.
use std::cell::Cell;

use super::alike::EquivalentChangeOrder;
use super::bitset::Bitset;
use super::cache::{Cache, ConfigId, ROOT};
use super::history::Operation;
use super::list::{Event, List, Ring};
use super::model::Model;
use super::part::{NEVER, Part};
use super::report::{PartReport, Verdict};

/// How many maximal partial orders a report keeps. A page cannot show more, and each is as long as
/// the history.
pub const LINEARIZATIONS_MAX: usize = 64;

/// The maximum total number of operations in the partial orders that a report keeps. The first
/// order is kept even if it is longer.
const OPERATIONS_IN_ORDERS_MAX: usize = 1 << 20;

/// An entry on the search's stack: one operation of the order that is being built.
struct SearchFrame {
    operation: u32,
    config: ConfigId,
    /// Whether the operation was linearized as a read, in which case backtracking need not try an
    /// alternative to it.
    is_read: bool,
    /// The longest order recorded while this frame was on the stack, except for the orders that the
    /// frames above it still hold.
    longest: Option<PartialOrder>,
    /// If the operation is a pending change, the earliest return of any operation that was not
    /// linearized yet when this frame was pushed.
    first_return: u32,
}

/// A recorded partial order, as its length and the configuration that it leads to.
type PartialOrder = (u32, ConfigId);

/// Replaces `known` if `other` is longer.
fn keep_longer(known: &mut Option<PartialOrder>, other: Option<PartialOrder>) {
    if other.map(|(length, _)| length) > known.map(|(length, _)| length) {
        *known = other;
    }
}

/// The kind of operation that the search is currently trying.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SearchPhase {
    Reads,
    Changes,
    Pending,
}

/// The search for an order in one part.
pub struct Search<'a, M: Model> {
    model: &'a M,
    part: Part<'a, M>,
    list: List,
    alike: EquivalentChangeOrder,
    placed: Bitset,
    placed_pending: Bitset,
    cache: Cache<M::State>,
    stack: Vec<SearchFrame>,
    phase: SearchPhase,
    /// The next candidate to try: the rank of a call or return or, in [`SearchPhase::Pending`], the
    /// number of a pending change.
    cursor: u32,
    /// The earliest return of any operation that is not linearized yet. It is set when the cursor
    /// reaches that return.
    first_return: u32,
    /// The number of operations that returned but are not linearized yet.
    unplaced: usize,
    /// For every operation the longest order that contains it.
    longest: Vec<Option<PartialOrder>>,
    /// The latest return at which the search had to backtrack, and the longest order that reached
    /// that return.
    furthest: (u32, PartialOrder),
    /// The rank of the latest return among the reads that made the search abandon a state, because
    /// they could not become legal from that state.
    given_up: Cell<u32>,
    verdict: Option<Verdict>,
}

impl<'a, M: Model> Search<'a, M> {
    /// Prepares to search `part` for an order that starts in the state `init`.
    pub fn new(model: &'a M, part: Part<'a, M>, init: M::State) -> Self {
        let operations = part.operations.len();
        let list = List::new(model, &part);
        // Operations are numbered in call order, so the linearized operations that returned are
        // nearly the numbers from 0 to some n, which `bitset` stores compactly. Pending operations
        // therefore get a separate set.
        let (placed, placed_pending) = (Bitset::new(operations), Bitset::new(operations));
        let unplaced = part.by_return.len();
        let size = model.heap_size(&init);
        Self {
            alike: EquivalentChangeOrder::new(model, &part, &list),
            cache: Cache::new([&placed, &placed_pending], init, size),
            phase: SearchPhase::Reads,
            cursor: list.moments.first(),
            first_return: 0,
            longest: vec![None; operations],
            furthest: (0, (0, ROOT)),
            given_up: Cell::new(0),
            verdict: (unplaced == 0).then_some(Verdict::Ok),
            stack: Vec::new(),
            model,
            part,
            list,
            placed,
            placed_pending,
            unplaced,
        }
    }

    /// Returns the verdict, once there is one.
    pub fn verdict(&self) -> Option<Verdict> {
        self.verdict
    }

    /// Returns the number of states explored so far.
    pub fn explored(&self) -> u64 {
        self.cache.explored()
    }

    /// Returns the peak memory in bytes that exploring one more state may need.
    pub fn memory(&self) -> usize {
        self.cache.memory()
    }

    /// Returns the part that is being searched.
    pub fn part(&self) -> &Part<'a, M> {
        &self.part
    }

    /// After a failed search, returns the rank (position in time order) of a return after which no
    /// legal order exists, and whether it is certainly the first such return. An earlier one may
    /// exist if the search abandoned states because of what a later read saw.
    pub fn misfit(&self) -> (u32, bool) {
        let stopped = self.furthest.0;
        (stopped.max(self.given_up.get()), self.given_up.get() <= stopped)
    }

    /// Returns the order that was found, if any.
    pub fn found(&self) -> Option<Vec<u32>> {
        (self.verdict == Some(Verdict::Ok)).then(|| self.cache.path(self.current_config()))
    }

    /// Continues the search for at most `moves` steps. Stops early if more than `states_max` states
    /// have been explored, or if one more state could need more than `memory_max` bytes in total.
    pub fn advance(&mut self, moves: u64, states_max: u64, memory_max: usize) {
        for _ in 0..moves {
            if self.verdict.is_some() || self.explored() > states_max || self.memory() > memory_max
            {
                return;
            }
            match self.phase {
                SearchPhase::Reads | SearchPhase::Changes => self.try_next_completed_operation(),
                SearchPhase::Pending => self.try_next_pending_operation(),
            }
        }
    }

    /// Examines the call or return at the cursor, among the operations that returned. The cursor
    /// always reaches a return before the end of the list, because at least one of these operations
    /// is not linearized yet.
    fn try_next_completed_operation(&mut self) {
        match (self.list.event(self.cursor), self.phase) {
            (Event::Return(_), SearchPhase::Reads) => self.begin_phase(SearchPhase::Changes),
            (Event::Return(_), _) => {
                self.first_return = self.cursor;
                self.begin_phase(SearchPhase::Pending);
            }
            (Event::Call(operation), phase) => {
                let reads = self.list.traits(operation).reads;
                let is_candidate = match phase {
                    SearchPhase::Reads => reads || self.is_obsolete(operation),
                    SearchPhase::Changes | SearchPhase::Pending => !reads,
                };
                if is_candidate {
                    self.try_to_place(operation);
                } else {
                    self.skip_candidate();
                }
            }
        }
    }

    /// Returns whether the operation is legal and changes nothing, both in the current state and in
    /// every state that can follow it.
    fn is_obsolete(&self, operation: u32) -> bool {
        let Operation { input, output, .. } = self.part.operations[operation as usize];
        self.model.is_obsolete(self.cache.state(self.current_config()), input, output)
    }

    /// Tries the pending change at the cursor, or backtracks if no candidate is left.
    fn try_next_pending_operation(&mut self) {
        if self.cursor == self.list.pending.end()
            || self.part.call[self.cursor as usize] > self.first_return
        {
            self.record_partial_order();
            self.backtrack();
        } else {
            self.try_to_place(self.cursor);
        }
    }

    /// Switches to `phase`, and moves the cursor to that phase's first candidate.
    fn begin_phase(&mut self, phase: SearchPhase) {
        self.phase = phase;
        self.cursor = match phase {
            SearchPhase::Reads | SearchPhase::Changes => self.list.moments.first(),
            SearchPhase::Pending => self.list.pending.first(),
        };
    }

    /// Moves the cursor to the next candidate.
    fn skip_candidate(&mut self) {
        self.cursor = match self.phase {
            SearchPhase::Reads | SearchPhase::Changes => self.list.moments.after(self.cursor),
            SearchPhase::Pending => self.list.pending.after(self.cursor),
        };
    }

    /// Returns the cached configuration that the current partial order leads to.
    fn current_config(&self) -> ConfigId {
        self.stack.last().map_or(ROOT, |frame| frame.config)
    }

    /// Appends the operation to the current order, unless it is illegal there or a pruning rule
    /// excludes it.
    fn try_to_place(&mut self, operation: u32) {
        let Some(state) = self.state_after_placing(operation) else { return self.skip_candidate() };
        self.set_placed(operation, true);
        let (parent, size) = (self.current_config(), self.model.heap_size(&state));
        match self.cache.insert(
            [&self.placed, &self.placed_pending],
            state,
            parent,
            operation,
            size,
        ) {
            Some(config) => self.append_to_order(operation, config),
            None => {
                self.set_placed(operation, false);
                match self.phase {
                    SearchPhase::Reads => self.backtrack(),
                    SearchPhase::Changes | SearchPhase::Pending => self.skip_candidate(),
                }
            }
        }
    }

    /// Returns the state after appending `operation` to the current order, or `None` if it is
    /// illegal there or a pruning rule excludes it.
    fn state_after_placing(&self, operation: u32) -> Option<M::State> {
        let before = self.alike.required_predecessor(operation);
        if before != NEVER && !self.is_in_current_order(before) {
            return None;
        }
        let traits = self.list.traits(operation);
        let last_is_pending =
            self.stack.last().is_some_and(|frame| self.list.traits(frame.operation).is_pending);
        if traits.forgets && last_is_pending {
            return None;
        }
        let now = self.cache.state(self.current_config());
        let Operation { input, output, .. } = self.part.operations[operation as usize];
        let state = self.model.step(now, input, output)?;
        let is_idle = traits.is_pending && state == *now;
        (!is_idle && self.next_read_can_become_legal(&state, operation)).then_some(state)
    }

    /// Returns false if the next read can no longer become legal once `operation` has led to
    /// `state`.
    fn next_read_can_become_legal(&self, state: &M::State, operation: u32) -> bool {
        let first_other = |ring: &Ring| {
            let first = ring.first();
            if first == operation { ring.after(first) } else { first }
        };
        let read = first_other(&self.list.reads);
        if read == self.list.reads.end() {
            return true;
        }
        let forgets = first_other(&self.list.forgets);
        let is_free = forgets != self.list.forgets.end()
            && self.part.call[forgets as usize] < self.part.ret[read as usize];
        let Operation { input, output, .. } = self.part.operations[read as usize];
        let has_future = is_free || self.model.can_become(state, input, output);
        if !has_future {
            self.given_up.set(self.given_up.get().max(self.part.ret[read as usize]));
        }
        has_future
    }

    /// Returns whether the operation is already in the order that is being built.
    fn is_in_current_order(&self, operation: u32) -> bool {
        let is_pending = self.list.traits(operation).is_pending;
        let set = if is_pending { &self.placed_pending } else { &self.placed };
        set.contains(operation as usize)
    }

    /// Adds the operation to the set of linearized operations, or removes it.
    fn set_placed(&mut self, operation: u32, is_placed: bool) {
        let is_pending = self.list.traits(operation).is_pending;
        let set = if is_pending { &mut self.placed_pending } else { &mut self.placed };
        if is_placed { set.set(operation as usize) } else { set.clear(operation as usize) }
    }

    /// Appends the operation to the current order, which then leads to `config`.
    fn append_to_order(&mut self, operation: u32, config: ConfigId) {
        let is_read = self.phase == SearchPhase::Reads;
        self.stack.push(SearchFrame {
            operation,
            config,
            is_read,
            longest: None,
            first_return: self.first_return,
        });
        self.list.lift(operation);
        self.begin_phase(SearchPhase::Reads);
        self.unplaced -= usize::from(!self.list.traits(operation).is_pending);
        if self.unplaced == 0 {
            self.verdict = Some(Verdict::Ok);
        }
    }

    /// Removes the last change and the reads after it from the current order, and continues with
    /// the next candidate.
    fn backtrack(&mut self) {
        while let Some(SearchFrame { operation, first_return, is_read, .. }) = self.pop_frame() {
            let traits = self.list.traits(operation);
            self.set_placed(operation, false);
            self.list.unlift(operation);
            self.unplaced += usize::from(!traits.is_pending);
            if is_read {
                continue;
            }
            (self.phase, self.cursor) = if traits.is_pending {
                self.first_return = first_return;
                (SearchPhase::Pending, operation)
            } else {
                (SearchPhase::Changes, self.part.call[operation as usize])
            };
            return self.skip_candidate();
        }
        self.verdict = Some(Verdict::Illegal);
    }

    /// Remembers the current order if it is the longest so far that contains one of its operations,
    /// or if it gets further into the history than any earlier order.
    fn record_partial_order(&mut self) {
        let prefix = (self.stack.len() as u32, self.current_config());
        if (self.first_return, prefix.0) > (self.furthest.0, self.furthest.1.0) {
            self.furthest = (self.first_return, prefix);
        }
        if let Some(top) = self.stack.last_mut() {
            keep_longer(&mut top.longest, Some(prefix));
        }
    }

    /// Removes the top frame. Its longest order contains its own operation and those of all frames
    /// below it. Passing that order down only now keeps each step independent of the stack's depth.
    fn pop_frame(&mut self) -> Option<SearchFrame> {
        let frame = self.stack.pop()?;
        keep_longer(&mut self.longest[frame.operation as usize], frame.longest);
        if let Some(below) = self.stack.last_mut() {
            keep_longer(&mut below.longest, frame.longest);
        }
        Some(frame)
    }

    /// Returns the result. A search without a verdict reports Unknown.
    pub fn into_report(mut self) -> PartReport {
        let verdict = self.verdict.unwrap_or(Verdict::Unknown);
        let best = match verdict {
            Verdict::Ok => self.current_config(),
            Verdict::Illegal | Verdict::Unknown => self.furthest.1.1,
        };
        let best = self.order_leading_to(best);
        while self.pop_frame().is_some() {}
        let linearizations = match verdict {
            Verdict::Ok => vec![best.clone()],
            Verdict::Illegal | Verdict::Unknown => self.maximal_orders(),
        };
        let first_bad = (verdict == Verdict::Illegal && self.misfit().1).then(|| {
            let (Event::Call(bad) | Event::Return(bad)) = self.list.event(self.furthest.0);
            self.part.indices[bad as usize] as usize
        });
        PartReport {
            states_explored: self.explored(),
            verdict,
            best,
            linearizations,
            first_bad,
            ..PartReport::new_undecided(self.part.key, &self.part.indices)
        }
    }

    /// Returns the longest recorded order for each operation, without duplicates, longest first,
    /// and up to the limits on their number and total length.
    fn maximal_orders(&self) -> Vec<Vec<usize>> {
        let mut prefixes: Vec<PartialOrder> = self.longest.iter().flatten().copied().collect();
        prefixes.sort_by_key(|&(length, config)| (std::cmp::Reverse(length), config));
        prefixes.dedup();
        let longest = prefixes.first().map_or(1, |&(length, _)| length.max(1) as usize);
        prefixes.truncate(LINEARIZATIONS_MAX.min(OPERATIONS_IN_ORDERS_MAX / longest).max(1));
        let mut orders: Vec<_> =
            prefixes.iter().map(|&(_, config)| self.order_leading_to(config)).collect();
        orders.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        orders
    }

    /// Returns the operations that lead to `config`, as indices into the history.
    fn order_leading_to(&self, config: ConfigId) -> Vec<usize> {
        self.part.in_history(&self.cache.path(config))
    }
}
