//! One independent part of a history, such as the operations on one key. Its operations are
//! numbered in call order, and its calls and returns (its *moments*) are numbered in time order.
//!
//! A rank is a moment's position among all calls and returns of the part, with calls before returns
//! that have the same stamp. All ranks therefore differ, and A must come before B if and only if
//! `ret(A) < call(B)`. Operations that touch are concurrent (see [`crate`]).
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hash};

use super::cache::FastHasher;
use super::history::Operation;
use super::model::Model;

/// The rank (position in time order) of an event that never happens, such as the return of a
/// pending operation.
pub const NEVER: u32 = u32::MAX;

/// The operations of one independent part of a history, such as those on one key, in call order. An
/// operation's number is its position in this order.
pub struct Part<'a, M: Model> {
    /// The part's key; `None` if the model does not partition.
    pub key: Option<&'a str>,
    /// Where each operation is in the history.
    pub indices: Vec<u32>,
    /// The operations.
    pub operations: Vec<&'a Operation<M::Input, M::Output>>,
    /// The rank of each operation's call, which is its position among all calls and returns in time
    /// order.
    pub call: Vec<u32>,
    /// The rank (position in time order) of each operation's return; [`NEVER`] for a pending
    /// operation.
    pub ret: Vec<u32>,
    /// The operations that returned, in return order.
    pub by_return: Vec<u32>,
}

impl<'a, M: Model> Part<'a, M> {
    /// Creates the part of `history` that consists of these indices.
    ///
    /// # Panics
    ///
    /// Panics if an operation returned before it was called, or if there are 2^31 or more
    /// operations.
    pub fn new(
        history: &'a [Operation<M::Input, M::Output>],
        key: Option<&'a str>,
        mut indices: Vec<u32>,
    ) -> Self {
        assert!(
            indices.len() < 1 << 31,
            "{} operations are too many for one part of a history",
            indices.len()
        );
        indices.sort_unstable_by_key(|&index| (history[index as usize].call, index));
        let operations: Vec<_> = indices.iter().map(|&index| &history[index as usize]).collect();
        let mut returns: Vec<(u64, u32)> = Vec::with_capacity(operations.len());
        for (number, operation) in (0..).zip(&operations) {
            let Operation { call, ret, .. } = operation;
            assert!(
                call <= ret,
                "operation {number} returned at timestamp {ret}, before its call at timestamp {call}"
            );
            if !operation.is_pending() {
                returns.push((*ret, number));
            }
        }
        returns.sort_unstable();
        let (call, ret) = rank_calls_and_returns(&operations, &returns);
        let by_return = returns.into_iter().map(|(_, number)| number).collect();
        Self { key, indices, operations, call, ret, by_return }
    }

    /// Returns the part as it was known just before the moment `now`. It contains the operations
    /// called by then, which are pending if they had not returned.
    pub fn before(&self, now: u32) -> Self {
        let known = self.call.partition_point(|&call| call < now);
        let by_return: Vec<_> = self
            .by_return
            .iter()
            .copied()
            .take_while(|&number| self.ret[number as usize] < now)
            .collect();
        // The new part keeps exactly the calls and returns before `now`, so their ranks (positions
        // in time order) do not change.
        let (call, mut ret) = (self.call[..known].to_vec(), vec![NEVER; known]);
        by_return.iter().for_each(|&number| ret[number as usize] = self.ret[number as usize]);
        Self {
            key: self.key,
            indices: self.indices[..known].to_vec(),
            operations: self.operations[..known].to_vec(),
            call,
            ret,
            by_return,
        }
    }

    /// Returns the number of calls and returns. Every rank except [`NEVER`] is smaller than this
    /// number.
    pub fn moments(&self) -> u32 {
        (self.operations.len() + self.by_return.len()) as u32
    }

    /// Returns whether operation `number` only reads; see [`Model::only_reads`].
    pub fn only_reads(&self, model: &M, number: u32) -> bool {
        let Operation { input, output, .. } = self.operations[number as usize];
        model.only_reads(input, output)
    }

    /// Returns whether operation `number` overwrites the state; see [`Model::forgets`].
    pub fn forgets(&self, model: &M, number: u32) -> bool {
        let Operation { input, output, .. } = self.operations[number as usize];
        model.forgets(input, output)
    }

    /// Returns a class number for each operation. Operations for which `key` returns equal values
    /// get the same number.
    pub fn classes<K: Eq + Hash>(
        &self,
        key: impl Fn(&'a M::Input, &'a M::Output) -> K,
    ) -> Vec<u32> {
        let mut classes: HashMap<K, u32, BuildHasherDefault<FastHasher>> = HashMap::default();
        let number = |operation: &&'a Operation<M::Input, M::Output>| {
            let next = classes.len() as u32;
            *classes.entry(key(&operation.input, &operation.output)).or_insert(next)
        };
        self.operations.iter().map(number).collect()
    }

    /// Returns the indices of these operations in the history.
    pub fn in_history(&self, numbers: &[u32]) -> Vec<usize> {
        numbers.iter().map(|&number| self.indices[number as usize] as usize).collect()
    }
}

/// Computes the rank (position in time order) of every call and return, by merging the sorted calls
/// with the sorted returns.
fn rank_calls_and_returns<I, O>(
    operations: &[&Operation<I, O>],
    returns: &[(u64, u32)],
) -> (Vec<u32>, Vec<u32>) {
    let (mut call, mut ret) = (Vec::with_capacity(operations.len()), vec![NEVER; operations.len()]);
    let mut returned = 0;
    for operation in operations {
        while returned < returns.len() && returns[returned].0 < operation.call {
            ret[returns[returned].1 as usize] = (call.len() + returned) as u32;
            returned += 1;
        }
        call.push((call.len() + returned) as u32);
    }
    for (at, &(_, number)) in returns.iter().enumerate().skip(returned) {
        ret[number as usize] = (call.len() + at) as u32;
    }
    (call, ret)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PENDING;
    use crate::register::{RegisterInput, RegisterModel, RegisterOutput};

    /// Returns a register read for each pair of call and return timestamps.
    fn history_of_reads(intervals: &[(u64, u64)]) -> Vec<Operation<RegisterInput, RegisterOutput>> {
        let read = |&(call, ret)| Operation {
            client: 0,
            input: RegisterInput::Read,
            output: RegisterOutput::Unknown,
            call,
            ret,
        };
        intervals.iter().map(read).collect()
    }

    /// Goal: calls come before returns of the same stamp, operations are numbered in call order,
    /// and a pending operation has no rank for its return.
    #[test]
    fn calls_and_returns_are_ranked_in_time_order() {
        let history = history_of_reads(&[(5, 9), (0, 5), (5, 5), (7, PENDING), (9, 9)]);
        let part: Part<'_, RegisterModel> = Part::new(&history, None, vec![0, 1, 2, 3, 4]);
        assert_eq!(part.indices, [1, 0, 2, 3, 4]);
        assert_eq!(part.call, [0, 1, 2, 5, 6]);
        assert_eq!(part.ret, [3, 7, 4, NEVER, 8]);
        assert_eq!((part.by_return.as_slice(), part.moments()), ([0, 2, 1, 4].as_slice(), 9));
    }

    /// Goal: a reversed interval is reported as an error in the recording.
    #[test]
    #[should_panic(
        expected = "operation 1 returned at timestamp 3, before its call at timestamp 4"
    )]
    fn a_return_before_its_call_is_refused() {
        let history = history_of_reads(&[(0, 5), (4, 3)]);
        let _part: Part<'_, RegisterModel> = Part::new(&history, None, vec![0, 1]);
    }
}
