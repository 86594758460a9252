//! `make progress` and `make next`: show how far the learner has come, and what to do next.

use std::path::Path;

use ::milestones::milestones_of;
use course::{Lab, Step};
use xtask::{
    progress::{
        CodeVersion, Status, lab_tested_last,
        milestones::{self, checklist},
    },
    workspace::WorkspaceKind,
};

use super::{
    lab::{check_replacements, warn_about_grading},
    suite_programs,
};
use crate::{
    build::BuildConfiguration,
    process::{CommandRunExt, Failure, Result, print},
    request::MakeInvocation,
};

const ALL_PARTS_PASS: &str = "All parts pass. `make soak-PART` looks for rare failures.";

/// The saved results of all steps that the learner writes.
struct Overview {
    labs: Vec<&'static Lab>,
    /// The lab that was tested last, or else the first one.
    current: &'static Lab,
    steps: Vec<(&'static Step, Status)>,
}

impl Overview {
    /// Reads the results. `target` is the target of `make`, for the error message.
    fn read(target: &str) -> Result<Self> {
        let (root, labs) = (Path::new("."), WorkspaceKind::current().learners_labs());
        let Some(current) = lab_tested_last(root, &labs).or(labs.first().copied()) else {
            return Err(Failure::usage_error(format!(
                "every lab is already solved here; create a workspace of your own with \
                 `make handout LAB=2026 OUT=folder`, and run `make {target}` there"
            )));
        };
        let steps = labs.iter().flat_map(|lab| lab.steps());
        let steps = steps.map(|step| (step, Status::read(root, step))).collect();
        Ok(Self { labs, current, steps })
    }
}

/// Implements `make next`: builds the lab that the learner is working on, and starts `lab next`.
pub(crate) fn check_milestones(request: &MakeInvocation) -> Result {
    let lab = if request.get("LAB").is_some() {
        lab_named(&request.variable_text("LAB"))?
    } else {
        let Overview { current, steps, .. } = Overview::read("next")?;
        let Some((step, _)) = next_step(&steps, current) else {
            print(ALL_PARTS_PASS);
            return Ok(());
        };
        step.lab()
    };
    check_replacements(request, lab.parts[0])?;
    warn_about_grading(lab.parts[0]);
    let names = [suite_programs([lab].into_iter()), vec!["lab"]].concat();
    let mut command = BuildConfiguration::new(request)?.build_programs(&names)?.lab_command("next");
    command.args(request.variables_as_options(&["SEED", "JOBS"])).args(&request.args);
    command.args(["--", lab.name]).replace_process()
}

/// Returns the lab that `LAB=name` selects.
fn lab_named(name: &str) -> Result<&'static Lab> {
    let kind = WorkspaceKind::current();
    kind.steps_named(name).first().map(|step| step.lab()).ok_or_else(|| {
        let labs: Vec<String> = match kind {
            WorkspaceKind::Reference => course::LABS.iter().map(|lab| lab.name.into()).collect(),
            _ => kind.learners_labs().into_iter().map(Lab::label).collect(),
        };
        Failure::usage_error(format!("there is no lab `{name}`; the labs are {}", labs.join(", ")))
    })
}

/// Implements `make progress`. It only reads files, so it works even if no lab compiles.
pub(crate) fn show() -> Result {
    let Overview { labs, current, steps } = Overview::read("progress")?;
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
        None => print(ALL_PARTS_PASS),
        Some((step, status)) => print_milestones_and_commands(step, status),
    }
    Ok(())
}

/// Prints the milestones of the step that comes next, and what to read and run.
fn print_milestones_and_commands(step: &Step, status: &Status) {
    let root = Path::new(".");
    let (index, is_current) =
        milestones::first_not_reached(root, step, CodeVersion::read(root, step.lab()));
    let age = if is_current { "" } else { ", as last checked before your latest changes" };
    print(format_args!("The milestones of {}{age}:\n{}", step.name, checklist(step, index)));
    print(format_args!("read: {}#{}", step.page, milestones_of(step)[index].section));
    let tests = match status {
        Status::Current { failures, .. } if !failures.is_empty() => failures[0].clone(),
        _ => format!("make test-{}", step.name),
    };
    print(format_args!("run:  make next\n  or: {tests}"));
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
