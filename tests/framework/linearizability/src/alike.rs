//! Finds interchangeable changes (operations that modify the state), so that the search tries only
//! one order of them.
use super::list::List;
use super::model::Model;
use super::part::{NEVER, Part};

/// Maps each change (an operation that modifies the state) to the change that must be linearized
/// before it: an equivalent change that was called earlier and did not return later.
///
/// If an order has such a pair reversed, the two can be swapped. They are legal in the same states
/// and lead to the same states, so the swap changes no state. It also respects real time. An
/// operation that the later change moves past did not begin after the earlier change returned, and
/// so not after the later one returned. An operation that the earlier change moves past did not end
/// before the later change began, and so not before the earlier one began.
pub(super) struct EquivalentChangeOrder {
    before: Vec<u32>,
}

impl EquivalentChangeOrder {
    pub(super) fn new<M: Model>(model: &M, part: &Part<'_, M>, list: &List) -> Self {
        let mut before = vec![NEVER; part.operations.len()];
        let classes = model.alike(part).unwrap_or_default();
        // For each class of equivalent changes, this holds the last change that returned and the
        // last change that is pending.
        let mut last =
            vec![(NEVER, NEVER); classes.iter().max().map_or(0, |&class| class as usize + 1)];
        for (number, class) in (0..).zip(classes) {
            let traits = list.traits(number);
            if traits.reads {
                continue;
            }
            let (returned, pending) = &mut last[class as usize];
            let ret = |number: u32| part.ret[number as usize];
            if traits.is_pending {
                before[number as usize] = if *pending == NEVER { *returned } else { *pending };
                *pending = number;
            } else {
                if *returned != NEVER && ret(*returned) < ret(number) {
                    before[number as usize] = *returned;
                }
                *returned = number;
            }
        }
        Self { before }
    }

    /// Returns the change that must be placed before `operation`, or [`NEVER`] if there is none.
    pub(super) fn required_predecessor(&self, operation: u32) -> u32 {
        self.before[operation as usize]
    }
}
