//! Decides a history without a search when the order of all observed changes can be inferred from
//! the answers. This takes two sorts and a linear pass.
//!
//! After any change here, run `cargo test -p linearizability inference`, which compares the
//! verdicts on many small histories with brute force.
//!
//! # Which operations must be adjacent
//!
//! Suppose that a read saw a Put and the Appends after it. Then no other Put or Append lies between
//! that Put and that read, and each read in between saw a prefix of the same value. So in every
//! legal order, the observed changes of an epoch and the reads that saw them are adjacent and
//! sorted by level. They form a *block*. A change that no read saw is a block by itself. It may go
//! anywhere between other blocks, because every block starts by overwriting the state. Only the
//! block of the initial state overwrites nothing, so it comes first. Conversely, the model accepts
//! the blocks in any order that has that block first.
//!
//! # When the blocks can be ordered in real time
//!
//! Within a block, an operation must not have returned before an operation of an earlier level was
//! called. One pass over the levels checks this ([`BlockChecker::epoch_respects_real_time`]). Reads
//! of the same level can be ordered by call.
//!
//! Between blocks, let `first_return` be the first return of any operation in a block, and
//! `last_call` the last call. Block A must come before block B if and only if
//! `A.first_return < B.last_call`. If this relation has a cycle, it has a cycle of two blocks
//! (Gibbons and Korach 1997, for registers). To see this, take the block M with the latest
//! `last_call` in a longer cycle. Each block X of the cycle has
//! `X.first_return < successor(X).last_call <= M.last_call`, so all of them must come before M, and
//! M must come before its own successor. The blocks can therefore be ordered if and only if no two
//! of them must each come before the other, that is, no pair has `A.first_return < B.last_call` and
//! `B.first_return < A.last_call`. In such a pair, at least one block is *stretched*, meaning
//! `first_return < last_call`. (Otherwise
//! `A.first_return < B.last_call < B.first_return < A.last_call < A.first_return`.) One pass over
//! the moments finds such pairs ([`BlockChecker::blocks_can_be_ordered`]).
//!
//! # The first operation that fits nowhere
//!
//! The observations up to any moment also form a history. Operations that had not returned by then
//! are pending, and changes that no read had seen by then may be left out. If such a prefix has no
//! legal order, no longer prefix has one. A binary search therefore finds the first moment at which
//! there is none.
use super::inference::{End, INITIAL, Inferred};
use super::model::Model;
use super::part::{NEVER, Part};

/// The verdict that can be reached from the inferred order alone, without a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum InferenceVerdict {
    /// This order is legal.
    Ok(Vec<u32>),
    /// No order is legal. `order` explains everything seen before `bad` returned, and no order
    /// explains what was seen once it had returned.
    Illegal { bad: u32, order: Vec<u32> },
    /// Not enough could be inferred.
    Unclear,
}

/// A group of operations that must be adjacent in every legal order, according to the answers up to
/// some point in the history.
#[derive(Clone, Copy)]
struct OperationBlock {
    /// The rank (position in time order) of the block's first return, plus one so that 0 precedes
    /// every call and return. [`NEVER`] if none of the block's operations has returned.
    first_return: u32,
    /// The rank (position in time order) of the block's last call, plus one.
    last_call: u32,
    content: BlockContent,
}

/// The operations that a block consists of.
#[derive(Clone, Copy)]
enum BlockContent {
    /// The reads of one epoch (the period between two overwrites) and the changes that they saw, as
    /// a range in [`BlockChecker::seen`].
    Seen((usize, usize)),
    /// A change that no read saw.
    Unseen(u32),
}

/// One operation with its inferred position, and the ranks of its call and return.
#[derive(Clone, Copy)]
struct InferredOperation {
    number: u32,
    epoch: u32,
    /// A sort key within the epoch: twice the number of changes since the epoch began, plus one for
    /// a read, so that a read comes after the change that it saw.
    level: u32,
    call: u32,
    ret: u32,
    since: u32,
}

/// Everything inferred about a part, arranged so that any prefix of the history can be checked.
struct BlockChecker<'a, M: Model> {
    part: &'a Part<'a, M>,
    /// The operations whose position in the order was inferred, sorted by that position.
    seen: Vec<InferredOperation>,
    /// The range of `seen` that each epoch (the period between two overwrites) occupies.
    epochs: Vec<(usize, usize)>,
    /// The changes that returned, in call order.
    changes: Vec<InferredOperation>,
    /// For each moment, the latest call in any block that has a return before that moment and is
    /// stretched (see [`OperationBlock::has_return_before_call`]). This is a field so that the
    /// buffer can be reused.
    reach: Vec<u32>,
}

/// Decides whether `part` is linearizable, using only what was `inferred` from its answers.
pub(super) fn decide_by_inference<M: Model>(
    model: &M,
    part: &Part<'_, M>,
    inferred: &Inferred,
) -> InferenceVerdict {
    let mut blocks = BlockChecker::new(model, part, inferred);
    let whole = part.moments();
    let stopped_by = match inferred.end() {
        End::All => None,
        End::Impossible(read) | End::Unclear(read) => Some(read),
    };
    let known = stopped_by.map_or(whole, |read| part.ret[read as usize]);
    match (blocks.is_linearizable_before(known), inferred.end()) {
        (false, _) => blocks.find_first_illegal_return(known),
        (true, End::All) => InferenceVerdict::Ok(blocks.legal_order_before(known)),
        (true, End::Impossible(bad)) => {
            InferenceVerdict::Illegal { bad, order: blocks.legal_order_before(known) }
        }
        (true, End::Unclear(_)) => InferenceVerdict::Unclear,
    }
}

impl<'a, M: Model> BlockChecker<'a, M> {
    fn new(model: &M, part: &'a Part<'a, M>, inferred: &Inferred) -> Self {
        let (mut seen, mut changes) = (Vec::new(), Vec::new());
        for number in 0..part.operations.len() as u32 {
            let is_read = part.only_reads(model, number);
            let place = inferred.place(number);
            let at = number as usize;
            let operation = InferredOperation {
                number,
                epoch: place.map_or(INITIAL, |place| place.epoch),
                level: place.map_or(0, |place| 2 * place.level + u32::from(is_read)),
                call: part.call[at],
                ret: part.ret[at],
                since: inferred.since(number),
            };
            seen.extend(place.map(|_| operation));
            changes.extend((!is_read && operation.ret != NEVER).then_some(operation));
        }
        seen.sort_unstable_by_key(|seen| (seen.epoch, seen.level, seen.number));
        let mut epochs = Vec::new();
        for same in seen.chunk_by(|a, b| a.epoch == b.epoch) {
            let begin = epochs.last().map_or(0, |&(_, end)| end);
            epochs.push((begin, begin + same.len()));
        }
        Self { part, seen, epochs, changes, reach: vec![0; part.moments() as usize + 2] }
    }

    /// Returns whether everything seen before the moment `now` has a legal order.
    fn is_linearizable_before(&mut self, now: u32) -> bool {
        self.epochs.iter().all(|&epoch| self.epoch_respects_real_time(epoch, now))
            && self.blocks_can_be_ordered(now)
    }

    /// Returns the operations of an epoch whose position was known before the moment `now`, in
    /// their inferred order.
    fn operations_known_before(
        &self,
        (begin, end): (usize, usize),
        now: u32,
    ) -> impl Iterator<Item = &InferredOperation> {
        self.seen[begin..end].iter().filter(move |seen| seen.since < now)
    }

    /// Returns whether the inferred order within the epoch respects real time: no operation
    /// returned before an operation that precedes it was called.
    fn epoch_respects_real_time(&self, epoch: (usize, usize), now: u32) -> bool {
        let (mut level, mut last_call_below, mut last_call) = (0, 0, 0);
        self.operations_known_before(epoch, now).all(|seen| {
            if seen.level > level {
                (level, last_call_below) = (seen.level, last_call);
            }
            last_call = last_call.max(seen.call);
            seen.ret > last_call_below
        })
    }

    /// Returns the blocks that follow from the answers before the moment `now`.
    fn blocks_known_before(&self, now: u32) -> Vec<OperationBlock> {
        let seen = self.epochs.iter().filter_map(|&epoch| self.block_of_epoch(epoch, now));
        let unseen = self.changes.iter().filter(|change| change.ret < now && change.since >= now);
        seen.chain(unseen.map(|change| OperationBlock {
            first_return: change.ret + 1,
            last_call: change.call + 1,
            content: BlockContent::Unseen(change.number),
        }))
        .collect()
    }

    /// Returns the block of this epoch's operations whose position in the order can be inferred
    /// from the answers received before the moment `now`. Returns `None` if the epoch has no such
    /// operation.
    fn block_of_epoch(&self, epoch: (usize, usize), now: u32) -> Option<OperationBlock> {
        // Treat the initial epoch as if an operation had started it and returned before all others.
        let begun = if self.seen[epoch.0].epoch == INITIAL { 0 } else { NEVER };
        let mut block = OperationBlock {
            first_return: begun,
            last_call: 0,
            content: BlockContent::Seen(epoch),
        };
        for seen in self.operations_known_before(epoch, now) {
            if seen.ret < now {
                block.first_return = block.first_return.min(seen.ret + 1);
            }
            block.last_call = block.last_call.max(seen.call + 1);
        }
        (block.last_call > 0).then_some(block)
    }

    /// Returns whether the blocks can be ordered in real time, which is the case unless two blocks
    /// must each come before the other.
    fn blocks_can_be_ordered(&mut self, now: u32) -> bool {
        let blocks = self.blocks_known_before(now);
        self.compute_latest_calls(&blocks);
        let reach = |moment: u32| self.reach[moment as usize];
        blocks.iter().all(|block| {
            if block.has_return_before_call() {
                // This block is stretched: one of its operations returned before another was
                // called. Look for another stretched block that starts before this block and
                // overlaps it. An overlap with a block that starts later is found when that later
                // block is checked.
                reach(block.first_return) <= block.first_return
            } else {
                reach(block.last_call) <= block.first_return
            }
        })
    }

    /// Fills `reach`: for each moment, the latest call in any stretched block (see
    /// [`OperationBlock::has_return_before_call`]) whose first return is before that moment.
    fn compute_latest_calls(&mut self, blocks: &[OperationBlock]) {
        self.reach.fill(0);
        for block in blocks.iter().filter(|block| block.has_return_before_call()) {
            self.reach[block.first_return as usize + 1] = block.last_call;
        }
        let mut last = 0;
        for reach in &mut self.reach {
            last = last.max(*reach);
            *reach = last;
        }
    }

    /// Returns a legal order of everything seen before `now`, assuming that one exists.
    ///
    /// Each block is placed at its last call. If the block is not stretched and that moment lies
    /// within a stretched block, it is placed directly after that block. This puts every block
    /// before those that it must precede.
    fn legal_order_before(&mut self, now: u32) -> Vec<u32> {
        let blocks = self.blocks_known_before(now);
        self.compute_latest_calls(&blocks);
        let mut by_moment: Vec<_> = blocks
            .into_iter()
            .map(|block| {
                let reach = if block.has_return_before_call() {
                    0
                } else {
                    self.reach[block.last_call as usize]
                };
                (
                    block.last_call.max(reach),
                    reach > block.last_call,
                    block.last_call,
                    block.content,
                )
            })
            .collect();
        by_moment.sort_unstable_by_key(|&(moment, is_moved, last_call, _)| {
            (moment, is_moved, last_call)
        });
        let mut order = Vec::with_capacity(self.part.operations.len());
        for (.., content) in by_moment {
            match content {
                BlockContent::Seen(epoch) => {
                    order.extend(self.operations_known_before(epoch, now).map(|seen| seen.number));
                }
                BlockContent::Unseen(number) => order.push(number),
            }
        }
        order
    }

    /// Finds the first return after which no legal order exists, given that none exists at `now`.
    fn find_first_illegal_return(&mut self, now: u32) -> InferenceVerdict {
        let (mut fits, mut misfits) = (0, now);
        while misfits - fits > 1 {
            let middle = fits + (misfits - fits) / 2;
            if self.is_linearizable_before(middle) {
                fits = middle;
            } else {
                misfits = middle;
            }
        }
        let is_it = |&&number: &&u32| self.part.ret[number as usize] == fits;
        let bad = *self
            .part
            .by_return
            .iter()
            .find(is_it)
            .expect("a history can become illegal only when an operation returns");
        InferenceVerdict::Illegal { bad, order: self.legal_order_before(fits) }
    }
}

impl OperationBlock {
    /// Returns whether one of the block's operations returned before another was called, so that
    /// they cannot all take effect at one moment. Such a block is called *stretched*.
    fn has_return_before_call(&self) -> bool {
        self.first_return < self.last_call
    }
}
