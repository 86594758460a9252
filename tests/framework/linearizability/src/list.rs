//! The operations that the search has not linearized yet, sorted in each of the ways that it needs.
//! They are kept in circular linked lists ("rings") with O(1) removal and O(1) undo.
//!
//! An unlinked node keeps its own two pointers, which is all that is needed to undo removals in
//! reverse order (Knuth's *dancing links*).
use super::model::Model;
use super::part::{NEVER, Part};

/// A circular doubly linked list of some of the numbers below a bound. The bound itself is the
/// sentinel, which comes after the last number and before the first.
#[derive(Debug)]
pub struct Ring {
    next: Vec<u32>,
    previous: Vec<u32>,
}

impl Ring {
    /// Creates a ring of these numbers below `bound`, in this order.
    pub fn new(bound: u32, numbers: impl Iterator<Item = u32>) -> Self {
        let mut ring = Self {
            next: vec![bound; bound as usize + 1],
            previous: vec![bound; bound as usize + 1],
        };
        let mut last = bound;
        for number in numbers {
            ring.next[last as usize] = number;
            ring.previous[number as usize] = last;
            last = number;
        }
        ring.next[last as usize] = bound;
        ring.previous[bound as usize] = last;
        ring
    }

    /// Returns the sentinel, which comes after all other numbers.
    pub fn end(&self) -> u32 {
        self.next.len() as u32 - 1
    }

    /// Returns the first remaining number, or the sentinel if there is none.
    pub fn first(&self) -> u32 {
        self.after(self.end())
    }

    /// Returns the number after `number`.
    pub fn after(&self, number: u32) -> u32 {
        self.next[number as usize]
    }

    /// Removes `number` from the list. It keeps its own links, so that `relink` can put it back.
    fn unlink(&mut self, number: u32) {
        let (previous, next) = (self.previous[number as usize], self.next[number as usize]);
        self.next[previous as usize] = next;
        self.previous[next as usize] = previous;
    }

    /// Puts back a number that `unlink` removed. Numbers must be put back in the reverse order of
    /// their removal.
    fn relink(&mut self, number: u32) {
        let (previous, next) = (self.previous[number as usize], self.next[number as usize]);
        self.next[previous as usize] = number;
        self.previous[next as usize] = number;
    }
}

/// A call or a return. It holds the operation's number in call order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The operation was called.
    Call(u32),
    /// The operation returned.
    Return(u32),
}

/// The properties of an operation that matter to the search: whether it is pending, only reads the
/// state, or overwrites the state. These are not Rust traits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traits {
    /// Whether the operation never returned.
    pub is_pending: bool,
    /// Whether the operation only reads the state. See [`Model::only_reads`].
    pub reads: bool,
    /// Whether the operation overwrites the state. See [`Model::forgets`].
    pub forgets: bool,
}

/// The lists of all operations that the search has not linearized yet. Reads that never returned
/// constrain nothing and are omitted.
#[derive(Debug)]
pub struct List {
    /// All calls and returns in time order. Each is encoded as twice the number of its operation,
    /// plus one for a return.
    events: Vec<u32>,
    call: Vec<u32>,
    ret: Vec<u32>,
    traits: Vec<Traits>,
    /// The calls and returns of the operations that returned, in time order.
    pub moments: Ring,
    /// The operations that never returned, in call order.
    pub pending: Ring,
    /// The reads, in return order.
    pub reads: Ring,
    /// The operations that overwrite the state, in call order.
    pub forgets: Ring,
}

impl List {
    /// Creates a list of all operations of a part.
    pub fn new<M: Model>(model: &M, part: &Part<'_, M>) -> Self {
        let operations = part.operations.len() as u32;
        let traits: Vec<_> = (0..operations)
            .map(|number| Traits {
                is_pending: part.ret[number as usize] == NEVER,
                reads: part.only_reads(model, number),
                forgets: part.forgets(model, number),
            })
            .collect();
        let of = |number: u32| traits[number as usize];
        let mut events = vec![0; part.moments() as usize];
        for number in 0..operations {
            events[part.call[number as usize] as usize] = 2 * number;
            if !of(number).is_pending {
                events[part.ret[number as usize] as usize] = 2 * number + 1;
            }
        }
        let returned = |&moment: &u32| !of(events[moment as usize] / 2).is_pending;
        let is_pending = |&number: &u32| of(number).is_pending && !of(number).reads;
        Self {
            moments: Ring::new(part.moments(), (0..part.moments()).filter(returned)),
            pending: Ring::new(operations, (0..operations).filter(is_pending)),
            reads: Ring::new(
                operations,
                part.by_return.iter().copied().filter(|&number| of(number).reads),
            ),
            forgets: Ring::new(operations, (0..operations).filter(|&number| of(number).forgets)),
            call: part.call.clone(),
            ret: part.ret.clone(),
            events,
            traits,
        }
    }

    /// Returns the call or return at this position in time order.
    pub fn event(&self, moment: u32) -> Event {
        let event = self.events[moment as usize];
        if event.is_multiple_of(2) { Event::Call(event / 2) } else { Event::Return(event / 2) }
    }

    /// Returns the properties of an operation.
    pub fn traits(&self, operation: u32) -> Traits {
        self.traits[operation as usize]
    }

    /// Removes an operation from all lists, because the search has linearized it.
    pub fn lift(&mut self, operation: u32) {
        let Traits { is_pending, reads, forgets } = self.traits(operation);
        if is_pending {
            self.pending.unlink(operation);
        } else {
            self.moments.unlink(self.call[operation as usize]);
            self.moments.unlink(self.ret[operation as usize]);
        }
        if reads {
            self.reads.unlink(operation);
        }
        if forgets {
            self.forgets.unlink(operation);
        }
    }

    /// Puts an operation back into the lists from which `lift` removed it. Operations must be put
    /// back in the reverse order of their removal.
    pub fn unlift(&mut self, operation: u32) {
        let Traits { is_pending, reads, forgets } = self.traits(operation);
        if is_pending {
            self.pending.relink(operation);
        } else {
            self.moments.relink(self.ret[operation as usize]);
            self.moments.relink(self.call[operation as usize]);
        }
        if reads {
            self.reads.relink(operation);
        }
        if forgets {
            self.forgets.relink(operation);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kv::{Input, KvModel, Op};
    use crate::{Operation, PENDING};

    fn numbers_in_ring(ring: &Ring) -> Vec<u32> {
        std::iter::successors(Some(ring.first()), |&number| Some(ring.after(number)))
            .take_while(|&number| number != ring.end())
            .collect()
    }

    /// Goal: `unlift` restores every list that `lift` changed. Method: remove all operations in
    /// every possible order, and undo the removals. One of the operations never returned.
    #[test]
    fn unlift_undoes_lift() {
        let operation = |(op, call, ret)| {
            let input = Input { op, key: String::new(), value: String::new() };
            Operation { client: 0, input, output: String::new(), call, ret }
        };
        let history = [(Op::Get, 0, 5), (Op::Put, 5, 5), (Op::Append, 6, PENDING), (Op::Get, 6, 7)]
            .map(operation);
        let part: Part<'_, KvModel> = Part::new(&history, None, vec![0, 1, 2, 3]);
        let mut list = List::new(&KvModel, &part);
        let rings = |list: &List| {
            [&list.moments, &list.pending, &list.reads, &list.forgets].map(numbers_in_ring)
        };
        let whole = [vec![0, 1, 2, 3, 5, 6], vec![2], vec![0, 3], vec![1]];
        assert_eq!(rings(&list), whole);
        for order in
            [[0, 1, 2, 3], [0, 2, 1, 3], [3, 1, 0, 2], [1, 2, 0, 3], [2, 0, 3, 1], [2, 1, 0, 3]]
        {
            for operation in order {
                list.lift(operation);
            }
            assert!(rings(&list).iter().all(Vec::is_empty));
            for &operation in order.iter().rev() {
                list.unlift(operation);
            }
            assert_eq!(rings(&list), whole, "after {order:?}");
        }
        assert_eq!((list.event(2), list.event(3)), (Event::Return(0), Event::Return(1)));
    }
}
