//! What each milestone asks of a learner who fills in a guided handout.

use course::Step;

use crate::{
    Milestone,
    guides::{GUIDES, TASK_ADDITIONS},
    milestones_of,
};

/// The functions that one milestone needs in a guided handout.
#[derive(Debug, PartialEq, Eq)]
pub struct Guide {
    /// The name of the milestone's step, such as `2A`.
    pub step: &'static str,
    /// The milestone's [`section`](Milestone::section).
    pub section: &'static str,
    /// The functions that are new in this milestone. There are at most five.
    pub writes: &'static [Function],
    /// The functions of earlier milestones to which this one adds a rule.
    pub revises: &'static [Function],
    /// The given items that these functions use.
    pub given: &'static [&'static str],
}

/// A function of the reference solution that learners write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Function {
    /// The name of its file in the lab's `src`.
    pub file: &'static str,
    /// Its name, which no other function in that file has.
    pub name: &'static str,
    /// The body that it has in a handout, if code of an earlier milestone may call it. Otherwise the
    /// body is a `todo!`.
    pub placeholder: Option<&'static str>,
}

impl Function {
    /// Returns this function with `body` as its placeholder.
    pub const fn until_then(self, body: &'static str) -> Self {
        Function { placeholder: Some(body), ..self }
    }

    /// Returns whether both are the same function, whatever their placeholders.
    pub fn is(&self, other: &Function) -> bool {
        (self.file, self.name) == (other.file, other.name)
    }
}

impl Guide {
    /// Returns the guide of a milestone, or `None` if its lab has no guided handout.
    pub fn of(step: &Step, milestone: &Milestone) -> Option<&'static Guide> {
        let is_guided = step.lab().edition.properties().has_guided_handouts;
        GUIDES
            .iter()
            .find(|it| is_guided && (it.step, it.section) == (step.name, milestone.section))
    }

    /// Returns the guides of a step in order, each with the number of its milestone.
    pub fn all_of(step: &Step) -> impl Iterator<Item = (usize, &'static Guide)> {
        let numbered = (1..).zip(milestones_of(step));
        numbered.filter_map(move |(number, milestone)| Some((number, Guide::of(step, milestone)?)))
    }

    /// Returns the sentence that a guided handout adds to the milestone's task, if there is one.
    pub fn task_addition(&self) -> Option<&'static str> {
        TASK_ADDITIONS.iter().find(|it| (it.0, it.1) == (self.step, self.section)).map(|it| it.2)
    }

    /// Returns the functions to revise in a handout in which the learner writes `own_steps`. The
    /// functions of other steps are complete there.
    pub fn revises_in(&self, own_steps: &[&'static Step]) -> Vec<Function> {
        let own = || own_steps.iter().flat_map(|it| Guide::all_of(it)).flat_map(|it| it.1.writes);
        self.revises.iter().copied().filter(|function| own().any(|it| it.is(function))).collect()
    }
}

/// Lists functions by file, as in `rules.rs: tick, replicate; log.rs: compact`. Each name is put
/// between two `quote`s.
pub fn list_by_file(functions: &[Function], quote: &str) -> String {
    let describe = |of_file: &[Function]| {
        let names: Vec<_> = of_file.iter().map(|it| format!("{quote}{}{quote}", it.name)).collect();
        format!("{}: {}", of_file[0].file, names.join(", "))
    };
    let files = functions.chunk_by(|one, other| one.file == other.file);
    files.map(describe).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_addition_belongs_to_a_guide() {
        let additions: Vec<_> = GUIDES.iter().filter_map(Guide::task_addition).collect();
        assert_eq!(additions, TASK_ADDITIONS.iter().map(|it| it.2).collect::<Vec<_>>());
    }
}
