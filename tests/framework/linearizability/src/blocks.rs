//! The verdict where the order of all that was seen is inferred from the answers: no search, two sorts and a walk.
//!
//! Small histories in great numbers, judged by brute force as well, guard every change here: `cargo test -p linearizability inference`.
//!
//! # What must stand together
//!
//! Say a read saw a Put and the Appends after it. Then between that Put and that read there is no other Put, no other Append, and
//! each read there saw a beginning of the same value. So, in every legal order, the changes of an epoch that were seen, and the reads
//! that saw them, stand together, in the order of their levels: a *block*. A change that nobody saw is a block by itself: it may stand
//! anywhere between other blocks, since every block begins by forgetting what was before it. Only the block of the initial state cannot forget,
//! and so comes first. The other way round, blocks in any order, with that one first, are legal for the model.
//!
//! # When real time allows it
//!
//! Within a block: an operation must not have returned before one of an earlier level was called. That is checked by a walk along
//! the levels ([`Blocks::levels_fit`]); reads of one level may go by call.
//!
//! Between blocks: let `first_return` be the first return of any operation of a block, `last_call` the last call. Block A must
//! come before block B exactly if `A.first_return < B.last_call`. This relation has a cycle exactly if it has one of two blocks
//! (Gibbons and Korach 1997 for registers): in a longer cycle take the block M with the last `last_call`; each block X of the cycle
//! has `X.first_return < successor(X).last_call <= M.last_call`, so all must come before M, and M before its own successor. So the
//! blocks can be ordered exactly if no two of them must each come before the other:
//! `A.first_return < B.last_call` and `B.first_return < A.last_call`. One of the two then is *stretched*, `first_return < last_call`
//! (else `A.first_return < B.last_call < B.first_return < A.last_call < A.first_return`), and one walk over
//! the moments finds such pairs ([`Blocks::do_not_cross`]).
//!
//! # The first operation that fits nowhere
//!
//! What was seen up to some moment is a history as well: operations that had not returned by then are pending, and
//! changes that nobody had seen by then may be left out. If it has no legal order, no longer one has. So the moment from which on there is none
//! is found by halving.
use super::inference::{End, INITIAL, Inferred};
use super::model::Model;
use super::part::{NEVER, Part};

/// What the blocks say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// This order is legal.
    Ok(Vec<u32>),
    /// None is. `order` is one of what was seen before `bad` returned; there is none of what was seen after.
    Illegal { bad: u32, order: Vec<u32> },
    /// Not enough could be inferred.
    Unclear,
}

/// Operations that stand together, at some moment.
#[derive(Clone, Copy)]
struct Block {
    /// One more than a rank, so that there is a moment before all. [`NEVER`] if none has returned.
    first_return: u32,
    /// Likewise.
    last_call: u32,
    content: Content,
}

#[derive(Clone, Copy)]
enum Content {
    /// What was seen of an epoch, which begins and ends there in [`Blocks::seen`].
    Seen((usize, usize)),
    /// A change that nobody saw.
    Unseen(u32),
}

/// An operation as the walks need it.
#[derive(Clone, Copy)]
struct Seen {
    number: u32,
    epoch: u32,
    /// Twice the level, and one more for a read: it comes after the change that it saw.
    level: u32,
    call: u32,
    ret: u32,
    since: u32,
}

/// All that was inferred about a part, ready to be looked at from any moment.
struct Blocks<'a, M: Model> {
    part: &'a Part<'a, M>,
    /// The operations that have a place, by place.
    seen: Vec<Seen>,
    /// Where each epoch begins and ends in `seen`.
    epochs: Vec<(usize, usize)>,
    /// The changes that returned, by call.
    changes: Vec<Seen>,
    /// For each moment the last call of the stretched blocks that have a return before it. Kept to be used again.
    reach: Vec<u32>,
}

/// Decides `part` by what was `inferred` from its answers.
pub(super) fn decide<M: Model>(model: &M, part: &Part<'_, M>, inferred: &Inferred) -> Finding {
    let mut blocks = Blocks::new(model, part, inferred);
    let whole = part.moments();
    let stopped_by = match inferred.end() {
        End::All => None,
        End::Impossible(read) | End::Unclear(read) => Some(read),
    };
    let known = stopped_by.map_or(whole, |read| part.ret[read as usize]);
    match (blocks.fit(known), inferred.end()) {
        (false, _) => blocks.first_misfit(known),
        (true, End::All) => Finding::Ok(blocks.order(known)),
        (true, End::Impossible(bad)) => Finding::Illegal { bad, order: blocks.order(known) },
        (true, End::Unclear(_)) => Finding::Unclear,
    }
}

impl<'a, M: Model> Blocks<'a, M> {
    fn new(model: &M, part: &'a Part<'a, M>, inferred: &Inferred) -> Self {
        let (mut seen, mut changes) = (Vec::new(), Vec::new());
        for number in 0..part.operations.len() as u32 {
            let is_read = part.only_reads(model, number);
            let place = inferred.place(number);
            let at = number as usize;
            let operation = Seen {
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

    /// True if what was seen before the moment `now` has a legal order.
    fn fit(&mut self, now: u32) -> bool {
        self.epochs.iter().all(|&epoch| self.levels_fit(epoch, now)) && self.do_not_cross(now)
    }

    /// The operations of an epoch that were seen before `now`, in the order of their levels.
    fn seen_before(&self, (begin, end): (usize, usize), now: u32) -> impl Iterator<Item = &Seen> {
        self.seen[begin..end].iter().filter(move |seen| seen.since < now)
    }

    /// True if no operation of the epoch returned before one of an earlier level was called.
    fn levels_fit(&self, epoch: (usize, usize), now: u32) -> bool {
        let (mut level, mut last_call_below, mut last_call) = (0, 0, 0);
        self.seen_before(epoch, now).all(|seen| {
            if seen.level > level {
                (level, last_call_below) = (seen.level, last_call);
            }
            last_call = last_call.max(seen.call);
            seen.ret > last_call_below
        })
    }

    /// The blocks as they were at `now`.
    fn at(&self, now: u32) -> Vec<Block> {
        let seen = self.epochs.iter().filter_map(|&epoch| self.block(epoch, now));
        let unseen = self.changes.iter().filter(|change| change.ret < now && change.since >= now);
        seen.chain(unseen.map(|change| Block {
            first_return: change.ret + 1,
            last_call: change.call + 1,
            content: Content::Unseen(change.number),
        }))
        .collect()
    }

    /// The block of an epoch, if anything of it was seen before `now`.
    fn block(&self, epoch: (usize, usize), now: u32) -> Option<Block> {
        // As if what begins the initial epoch had returned before all else.
        let begun = if self.seen[epoch.0].epoch == INITIAL { 0 } else { NEVER };
        let mut block = Block { first_return: begun, last_call: 0, content: Content::Seen(epoch) };
        for seen in self.seen_before(epoch, now) {
            if seen.ret < now {
                block.first_return = block.first_return.min(seen.ret + 1);
            }
            block.last_call = block.last_call.max(seen.call + 1);
        }
        (block.last_call > 0).then_some(block)
    }

    /// True if no two blocks must each come before the other.
    fn do_not_cross(&mut self, now: u32) -> bool {
        let blocks = self.at(now);
        self.fill_reach(&blocks);
        let reach = |moment: u32| self.reach[moment as usize];
        blocks.iter().all(|block| {
            if block.is_stretched() {
                // The other one begins before this one, and does not end before this one begins; or it finds this one so.
                reach(block.first_return) <= block.first_return
            } else {
                reach(block.last_call) <= block.first_return
            }
        })
    }

    /// For each moment: the last call of all stretched blocks whose first return is before it.
    fn fill_reach(&mut self, blocks: &[Block]) {
        self.reach.fill(0);
        for block in blocks.iter().filter(|block| block.is_stretched()) {
            self.reach[block.first_return as usize + 1] = block.last_call;
        }
        let mut last = 0;
        for reach in &mut self.reach {
            last = last.max(*reach);
            *reach = last;
        }
    }

    /// A legal order of what was seen before `now`, if there is one.
    ///
    /// A stretched block stands where its last call is. Any other can stand where its own last call is; where that is within a stretched
    /// one, right after that. So a block that must precede another one does.
    fn order(&mut self, now: u32) -> Vec<u32> {
        let blocks = self.at(now);
        self.fill_reach(&blocks);
        let mut by_moment: Vec<_> = blocks
            .into_iter()
            .map(|block| {
                let reach = if block.is_stretched() { 0 } else { self.reach[block.last_call as usize] };
                (block.last_call.max(reach), reach > block.last_call, block.last_call, block.content)
            })
            .collect();
        by_moment.sort_unstable_by_key(|&(moment, is_moved, last_call, _)| (moment, is_moved, last_call));
        let mut order = Vec::with_capacity(self.part.operations.len());
        for (.., content) in by_moment {
            match content {
                Content::Seen(epoch) => order.extend(self.seen_before(epoch, now).map(|seen| seen.number)),
                Content::Unseen(number) => order.push(number),
            }
        }
        order
    }

    /// Finds the return from which on there is no legal order; there is none before `now`.
    fn first_misfit(&mut self, now: u32) -> Finding {
        let (mut fits, mut misfits) = (0, now);
        while misfits - fits > 1 {
            let middle = fits + (misfits - fits) / 2;
            if self.fit(middle) {
                fits = middle;
            } else {
                misfits = middle;
            }
        }
        let is_it = |&&number: &&u32| self.part.ret[number as usize] == fits;
        let bad = *self.part.by_return.iter().find(is_it).expect("only a return takes orders away");
        Finding::Illegal { bad, order: self.order(fits) }
    }
}

impl Block {
    /// True if it cannot take place in one moment.
    fn is_stretched(&self) -> bool {
        self.first_return < self.last_call
    }
}
