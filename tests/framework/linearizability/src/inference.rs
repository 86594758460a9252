//! Records what the answers imply about the order, namely which operation directly preceded which.
//!
//! A read of a value that grows by appending reveals the order of all the appends in it (the idea
//! of Elle, Kingsbury and Alvaro 2020). A [`Model`](super::Model) that can decompose its answers
//! records the result here, one answer at a time in return order. The `blocks` module draws the
//! conclusions.
//!
//! An *epoch* begins with the initial state or with an operation that overwrites the state (a Put).
//! A *level* is the number of changes since then. A model may only record facts that hold in
//! **every** legal order. For example, the read of `x` saw exactly this Put and these Appends after
//! it, because no other combination produces its value.
use super::part::NEVER;

/// An operation's inferred position in the order. It consists of an epoch, which begins when the
/// state is overwritten, and a level, which counts the changes within the epoch. A read has the
/// level of the last change that it saw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The number of the epoch.
    pub epoch: u32,
    /// The number of changes since the epoch began. The operation that begins it has level 0.
    pub level: u32,
}

/// The number of the first epoch, which lasts from the initial state until the first overwrite. No
/// operation begins it, so it comes before all others.
pub const INITIAL: u32 = 0;

/// The position of a read of the initial state. The first change to that state directly follows
/// this position.
pub const START: Place = Place { epoch: INITIAL, level: 0 };

/// What the answers examined so far imply about the order of operations in one part of a history.
#[derive(Debug)]
pub struct Inferred {
    places: Vec<Option<Place>>,
    since: Vec<u32>,
    /// For each epoch (the period between two overwrites), the number of changes inferred so far.
    heights: Vec<u32>,
    end: End,
}

/// Why inference ended: either every answer was traced back to the changes that produced it, or one
/// answer could not be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// Every answer was traced back to the changes that produced it.
    All,
    /// This operation's answer contradicts earlier inferences, or no combination of changes
    /// produces it.
    Impossible(u32),
    /// This operation's answer is ambiguous, so inference stopped here.
    Unclear(u32),
}

/// Two answers that contradict each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contradiction;

impl Inferred {
    /// Creates an empty record for this many operations.
    pub fn new(operations: usize) -> Self {
        Self {
            places: vec![None; operations],
            since: vec![NEVER; operations],
            heights: vec![0],
            end: End::All,
        }
    }

    /// Records that `change` overwrites the state and so begins a new epoch, and returns its
    /// position in the order. `since` is the rank (position in time order) of the first return that
    /// reveals this.
    pub fn begins(&mut self, change: u32, since: u32) -> Result<Place, Contradiction> {
        match self.places[change as usize] {
            Some(place) if place.level == 0 => Ok(place),
            Some(_) => Err(Contradiction),
            None => {
                let place = Place { epoch: self.heights.len() as u32, level: 0 };
                self.heights.push(0);
                self.set_position(change, place, since);
                Ok(place)
            }
        }
    }

    /// Records that `change` is the next change after the position `before`, and returns the
    /// position of `change`.
    pub fn follows(
        &mut self,
        before: Place,
        change: u32,
        since: u32,
    ) -> Result<Place, Contradiction> {
        let place = Place { epoch: before.epoch, level: before.level + 1 };
        let height = &mut self.heights[place.epoch as usize];
        match self.places[change as usize] {
            Some(known) if known == place => Ok(place),
            None if *height == before.level => {
                *height += 1;
                self.set_position(change, place, since);
                Ok(place)
            }
            _ => Err(Contradiction),
        }
    }

    /// Records that `read` saw the state after the change at `last`. `since` is the rank of the
    /// read's return.
    pub fn saw(&mut self, read: u32, last: Place, since: u32) {
        self.set_position(read, last, since);
    }

    /// Records why inference has ended.
    pub fn ends(&mut self, end: End) {
        self.end = end;
    }

    /// Returns why inference ended.
    pub fn end(&self) -> End {
        self.end
    }

    /// Returns the operation's position in the order, if it was inferred.
    pub fn place(&self, operation: u32) -> Option<Place> {
        self.places[operation as usize]
    }

    /// Returns the rank (position in time order) of the return whose answer revealed the
    /// operation's [`Place`], or [`NEVER`] if no answer did.
    pub fn since(&self, operation: u32) -> u32 {
        self.since[operation as usize]
    }

    /// Stores an operation's inferred position, and the rank of the return that revealed it.
    fn set_position(&mut self, operation: u32, place: Place, since: u32) {
        self.places[operation as usize] = Some(place);
        self.since[operation as usize] = since;
    }
}
