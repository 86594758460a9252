//! The sequential specification, which describes what a single client would see.
use std::fmt::Debug;
use std::hash::Hash;

use super::inference::Inferred;
use super::part::Part;

/// The behaviour of a service when operations run one at a time.
pub trait Model: Sized {
    /// The service's state, which is everything that later outputs depend on. It is cloned, hashed
    /// and compared for every explored state, so keep these three operations cheap.
    type State: Clone + Eq + Hash + Debug;
    /// A client's request.
    type Input: Clone + Debug;
    /// The answer to a request.
    type Output: Clone + Debug;

    /// The state before the first operation (of every part, if the history is partitioned).
    fn init(&self) -> Self::State;

    /// Returns the state after `input` was answered with `output`, or `None` if this output is
    /// illegal in this state.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: &Self::Output,
    ) -> Option<Self::State>;

    /// Returns the key of the independent part that this operation belongs to. Operations in
    /// different parts must not affect each other. By default there is one part.
    fn partition<'a>(&self, input: &'a Self::Input) -> Option<&'a str> {
        let _ = input;
        None
    }

    /// Returns true if this operation with this answer never changes a state in which the answer is
    /// legal. This is optional, but it makes the search much shorter, because where such an
    /// operation fits, no other position has to be tried.
    fn only_reads(&self, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (input, output);
        false
    }

    /// Returns true if this operation with this answer is legal and changes nothing, both in
    /// `state` and in every state that can follow it. This is optional. The search then treats the
    /// operation like a read.
    fn is_obsolete(&self, state: &Self::State, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (state, input, output);
        false
    }

    /// Returns true if this operation with this answer is legal in every state and always leads to
    /// the same state, as an overwrite does. This is optional. It lets the search look ahead to
    /// what later reads require (see [`can_become`](Self::can_become)) and skip changes that are
    /// overwritten before any read sees them.
    fn forgets(&self, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (input, output);
        false
    }

    /// Returns false only if this read ([`only_reads`](Self::only_reads)) cannot become legal from
    /// `state` without an operation that [`forgets`](Self::forgets). This is optional. The search
    /// abandons such states at once.
    fn can_become(&self, state: &Self::State, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (state, input, output);
        true
    }

    /// Assigns a class to each operation of `part`, or returns `None` if classes are unknown.
    /// Operations of one class must be interchangeable: legal in the same states, and leading to
    /// the same states. This is optional. The search tries only one order of such operations.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        let _ = part;
        None
    }

    /// Returns the constraints that the answers in `part` put on **every** legal order of its
    /// operations. Returns `None` if the model cannot derive enough of them, in which case the
    /// checker searches for an order. See [`inference`](super::inference).
    fn infer(&self, part: &Part<'_, Self>) -> Option<Inferred> {
        let _ = part;
        None
    }

    /// Estimates a state's memory in bytes, excluding `size_of::<State>()` and anything shared with
    /// the state it came from. This counts towards the limit in the [`Budget`](super::Budget).
    fn heap_size(&self, state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// Formats an operation for display, such as `get('k') -> 'v'`.
    fn describe_operation(&self, input: &Self::Input, output: &Self::Output) -> String;

    /// Formats a state for display.
    fn describe_state(&self, state: &Self::State) -> String;
}
