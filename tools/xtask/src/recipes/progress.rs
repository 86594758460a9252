//! `make progress`: shows which parts pass, and what to do next.

use std::path::Path;

use course::{Lab, Step};
use xtask::{
    progress::{Status, lab_tested_last},
    workspace::WorkspaceKind,
};

use crate::process::{Failure, Result, print};

/// Implements `make progress`. It only reads files, so it works even if no lab compiles.
pub(crate) fn run() -> Result {
    let (root, labs) = (Path::new("."), WorkspaceKind::current().learners_labs());
    let Some(current) = lab_tested_last(root, &labs).or(labs.first().copied()) else {
        return Err(Failure::usage_error(
            "every lab is already solved here; create a workspace of your own with \
             `make handout LAB=2026 OUT=folder`, and run `make progress` there",
        ));
    };
    let steps = labs.iter().flat_map(|lab| lab.steps());
    let steps: Vec<_> = steps.map(|step| (step, Status::read(root, step))).collect();
    let next = next_step(&steps, current);
    for lab in labs {
        print(format_args!("Lab {}: {} ({}/src)", lab.label(), lab.title, lab.solution_folder));
        for (step, status) in steps.iter().filter(|(step, _)| step.lab() == lab) {
            let mark = if next.is_some_and(|(next, _)| next == step) { '>' } else { ' ' };
            print(format_args!("{mark} {:7} {:25} {}", step.name, step.title, describe(status)));
        }
    }
    print("");
    if next.is_none_or(|(step, _)| step.lab() != current) {
        let (label, name) = (current.label(), current.name);
        print(format_args!("Lab {label} passes. To pack and grade it: make hand-in LAB={name}"));
    }
    match next {
        None => print("All parts pass. `make soak-PART` looks for rare failures."),
        Some((step, status)) => {
            print(format_args!("read: {}", step.page));
            if let Status::Current { failures, .. } = status
                && let Some(replay) = failures.first()
            {
                print(format_args!("run:  {replay}"));
            } else {
                print(format_args!("run:  make test-{}", step.name));
            }
        }
    }
    Ok(())
}

/// Returns the first step that does not pass. The search starts at the lab that the learner is
/// working on, so that somebody who skips MapReduce is not sent back to it until the end.
fn next_step<'a>(
    steps: &'a [(&'static Step, Status)],
    current: &Lab,
) -> Option<&'a (&'static Step, Status)> {
    let from_current = steps.iter().skip_while(|(step, _)| step.lab() != current);
    let next = from_current.chain(steps).find(|(_, status)| !status.passes())?;
    // Every edit outdates a lab's finished steps, so repeat those only when the others pass.
    let unfinished = steps.iter().find(|(step, status)| {
        step.lab() == next.0.lab()
            && !status.passes()
            && *status != Status::Outdated { had_passed: true }
    });
    unfinished.or(Some(next))
}

fn describe(status: &Status) -> String {
    match status {
        Status::NotRun => "not run yet".into(),
        Status::Outdated { had_passed: true } => {
            "passed, but not run since the code changed".into()
        }
        Status::Outdated { had_passed: false } => "not run since the code changed".into(),
        Status::Current { total, .. } if status.passes() => format!("all {total} tests pass"),
        Status::Current { passed, failures, total } => {
            let unknown = total.saturating_sub(passed + failures.len());
            let counts = [(failures.len(), "FAILED"), (*passed, "passed"), (unknown, "not run")];
            let counts = counts.iter().filter(|(count, _)| *count > 0);
            counts.map(|(count, what)| format!("{count} {what}")).collect::<Vec<_>>().join(", ")
        }
    }
}
