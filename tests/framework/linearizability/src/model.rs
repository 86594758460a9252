//! The sequential specification: what one client alone would see.
use std::fmt::Debug;
use std::hash::Hash;

use super::inference::Inferred;
use super::part::Part;

/// What the service does when operations come one after the other.
pub trait Model: Sized {
    /// Everything later outputs depend on. Cloned, hashed and compared for every explored state, so keep all three cheap.
    type State: Clone + Eq + Hash + Debug;
    /// What a client asks.
    type Input: Clone + Debug;
    /// What it is answered.
    type Output: Clone + Debug;

    /// The state before the first operation (of every part, if the history is partitioned).
    fn init(&self) -> Self::State;

    /// The state after `input` was answered by `output`. `None`: this output is illegal in this state.
    fn step(&self, state: &Self::State, input: &Self::Input, output: &Self::Output) -> Option<Self::State>;

    /// The key of the independent part this operation belongs to. Operations of different parts must not influence each
    /// other. Default: one part.
    fn partition<'a>(&self, input: &'a Self::Input) -> Option<&'a str> {
        let _ = input;
        None
    }

    /// True if this operation, answered so, never changes any state in which the answer is legal. Not needed for the verdict,
    /// but it makes the search much shorter: where such an operation fits, no other place for it needs to be tried.
    fn only_reads(&self, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (input, output);
        false
    }

    /// True if this operation, answered so, is legal in every state, and leads to the same state from each. Not needed for the verdict: the
    /// search then looks for what later reads demand (see [`can_become`](Self::can_become)), and leaves out what is
    /// forgotten unseen.
    fn forgets(&self, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (input, output);
        false
    }

    /// False only if no operations, among which none [`forgets`](Self::forgets), lead from `state` to one in which this read
    /// ([`only_reads`](Self::only_reads)) is legal. Not needed for the verdict: such states are given up at once.
    fn can_become(&self, state: &Self::State, input: &Self::Input, output: &Self::Output) -> bool {
        let _ = (state, input, output);
        true
    }

    /// Numbers the operations of `part` so that two with the same number can stand for each other: legal in the same states, and leading
    /// to the same. Not needed for the verdict: of such operations, the search tries one order only. `None`: unknown.
    fn alike(&self, part: &Part<'_, Self>) -> Option<Vec<u32>> {
        let _ = part;
        None
    }

    /// What the answers in `part` imply for the order of its operations, in **every** legal order. `None`: nothing that
    /// spares the search. See [`inference`](super::inference).
    fn infer(&self, part: &Part<'_, Self>) -> Option<Inferred> {
        self.tell(part)
    }

    /// The released name of [`infer`](Self::infer).
    #[doc(hidden)]
    fn tell(&self, part: &Part<'_, Self>) -> Option<Inferred> {
        let _ = part;
        None
    }

    /// What a state takes in memory besides `size_of::<State>()` and what it shares with the state it came from, in bytes, roughly: for the
    /// limit in the [`Budget`](super::Budget).
    fn heap_size(&self, state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// One operation for the reader, such as `get('k') -> 'v'`.
    fn describe_operation(&self, input: &Self::Input, output: &Self::Output) -> String;

    /// One state for the reader.
    fn describe_state(&self, state: &Self::State) -> String;
}
