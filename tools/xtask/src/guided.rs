//! Tells a learner in a guided handout which functions a milestone needs.

use std::path::Path;

use course::Step;
use milestones::{Function, Guide, Milestone, list_by_file};

use crate::{
    original_files::read_text,
    text::{TERMINAL_COLUMNS, wrap},
    workspace::{first_step_to_write, is_guided},
};

/// The environment variable with the driver's path. Once every milestone is reached, `lab next`
/// replaces itself with the driver, which runs the unit tests. The driver cannot wait for `lab`
/// instead, because a signal for `make` would then not reach `lab`.
pub const DRIVER_FOR_UNIT_TESTS_VARIABLE: &str = "LAB_DRIVER_FOR_UNIT_TESTS";

/// Returns the lines that name the functions of a milestone. There are none unless `root` is a
/// guided handout whose lab still has these functions.
pub fn describe_functions(root: &Path, step: &Step, milestone: &Milestone) -> String {
    let lab = step.lab();
    let Some(guide) = Guide::of(step, milestone).filter(|_| is_guided(root)) else {
        return String::new();
    };
    let first = first_step_to_write(root, lab);
    let own_steps: Vec<_> = lab.steps().skip_while(|step| Some(*step) != first).collect();
    let revises = guide.revises_in(&own_steps);
    let exists = |function: &Function| {
        let source = read_text(&root.join(lab.solution_folder).join("src").join(function.file));
        ['(', '<'].iter().any(|next| source.contains(&format!("fn {}{next}", function.name)))
    };
    if own_steps.iter().all(|own| *own != step) || !guide.writes.iter().chain(&revises).all(exists)
    {
        return String::new();
    }
    let lists = [
        ("write:  ", list_by_file(guide.writes, "")),
        ("review: ", list_by_file(&revises, "")),
        ("given:  ", guide.given.join(", ")),
    ];
    let lists = lists.iter().filter(|(_, list)| !list.is_empty());
    lists
        .map(|(label, list)| wrap(list, label, &" ".repeat(label.len()), TERMINAL_COLUMNS))
        .collect()
}
