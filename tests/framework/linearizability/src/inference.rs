//! What answers imply for the order: which operation came directly before which.
//!
//! A read of a value that grows by appending shows the whole order of the appends in it (the idea of Elle, Kingsbury and Alvaro
//! 2020). A [`Model`](super::Model) that can take its answers apart says so here, one answer after the other, by return; what follows from
//! it is the business of `blocks`.
//!
//! An *epoch* begins with an operation that forgets the state before it (a Put), or with the initial state. A *level* is the number of
//! operations since then that have changed it. A model may only record what is so in **every** legal order: the read of `x` saw
//! just this Put and just these Appends after it, because no others spell its value.
use super::part::NEVER;

/// The place of an operation: its epoch, and its level there. A read has the level of the last change that it saw.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The number of the epoch.
    pub epoch: u32,
    /// How many changes after the epoch's begin; the begin has 0.
    pub level: u32,
}

/// The epoch of the initial state. Nothing begins it, so it comes before everything else.
pub const INITIAL: u32 = 0;

/// The place of a read of the initial state, and what the first change of it follows.
pub const START: Place = Place { epoch: INITIAL, level: 0 };

/// What was inferred so far about one part.
#[derive(Debug)]
pub struct Inferred {
    places: Vec<Option<Place>>,
    since: Vec<u32>,
    /// The highest level of each epoch so far.
    heights: Vec<u32>,
    end: End,
}

/// How far the answers could be taken apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// All of them.
    All,
    /// What this operation saw contradicts what was inferred before, or nothing can make it.
    Impossible(u32),
    /// This operation can have seen different changes: nothing is inferred from here on.
    Unclear(u32),
}

/// Two answers that contradict each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contradiction;

impl Inferred {
    /// Nothing is inferred yet about so many operations.
    pub fn new(operations: usize) -> Self {
        Self {
            places: vec![None; operations],
            since: vec![NEVER; operations],
            heights: vec![0],
            end: End::All,
        }
    }

    /// `change`, an operation that forgets what was before it, begins an epoch. `since` is the rank of the return that shows
    /// it (the first one, if several do). Returns its place.
    pub fn begins(&mut self, change: u32, since: u32) -> Result<Place, Contradiction> {
        match self.places[change as usize] {
            Some(place) if place.level == 0 => Ok(place),
            Some(_) => Err(Contradiction),
            None => {
                let place = Place { epoch: self.heights.len() as u32, level: 0 };
                self.heights.push(0);
                self.put(change, place, since);
                Ok(place)
            }
        }
    }

    /// `change` comes after `before`, with no other change between. Returns its place.
    pub fn follows(&mut self, before: Place, change: u32, since: u32) -> Result<Place, Contradiction> {
        let place = Place { epoch: before.epoch, level: before.level + 1 };
        let height = &mut self.heights[place.epoch as usize];
        match self.places[change as usize] {
            Some(known) if known == place => Ok(place),
            None if *height == before.level => {
                *height += 1;
                self.put(change, place, since);
                Ok(place)
            }
            _ => Err(Contradiction),
        }
    }

    /// `read`, which changes nothing, saw the state after the change at `last`. `since` is the rank of its return.
    pub fn saw(&mut self, read: u32, last: Place, since: u32) {
        self.put(read, last, since);
    }

    /// Nothing more will be inferred.
    pub fn ends(&mut self, end: End) {
        self.end = end;
    }

    /// How far the answers could be taken apart.
    pub fn end(&self) -> End {
        self.end
    }

    /// The operation's place, if it was inferred.
    pub fn place(&self, operation: u32) -> Option<Place> {
        self.places[operation as usize]
    }

    /// The rank of the return that showed the operation's place; [`NEVER`] if none did.
    pub fn since(&self, operation: u32) -> u32 {
        self.since[operation as usize]
    }

    fn put(&mut self, operation: u32, place: Place, since: u32) {
        self.places[operation as usize] = Some(place);
        self.since[operation as usize] = since;
    }
}
