//! `lab next`: checks the milestones of a lab in order, and shows the first that is not reached.

mod check;
mod screen;

use std::io;

use milestones::{Milestone, milestones_of};
use protocol::course::Step;
use runner::{
    exit::{FAILED, PASSED},
    output::{print_line, print_note},
    signals::TerminationSignals,
    usage::exit_if_dry_run,
    workspace::{self, WorkspaceKind, progress::milestones::Outcome},
};

use self::check::Checker;
use super::{cli::NextArgs, plan::RequestError, workers};

/// Runs `lab next`, and returns its exit status.
pub(super) fn run(args: &NextArgs) -> io::Result<u8> {
    let kind =
        workspace::find_root().map_or(WorkspaceKind::Reference, |root| WorkspaceKind::of(&root));
    let mut steps = kind.steps_named(&args.name);
    let Some(lab) = steps.first().map(|step| step.lab()) else {
        let reason = format!("`{}` is not one of this workspace's labs or parts", args.name);
        return Ok(RequestError::Usage(reason).print());
    };
    steps.retain(|step| step.lab() == lab);
    let checker = match Checker::new(&steps, args) {
        Ok(checker) => checker,
        Err(refusal) => return Ok(refusal.print()),
    };
    exit_if_dry_run();
    workers::new_runtime(1)?.block_on(async {
        let mut signals = TerminationSignals::new()?;
        let work = async {
            if args.all {
                list_all_results(&checker, &steps).await
            } else if args.brief {
                name_next_milestone(&checker, &steps).await
            } else {
                show_next_milestone(&checker, &steps, kind).await
            }
        };
        tokio::select! {
            // Dropping `work` kills the runs that it has started.
            code = signals.next() => Ok(code),
            code = work => code,
        }
    })
}

/// Returns the milestones of these steps in order, each with its step and its index in that step.
fn milestones<'a>(
    steps: &'a [&'static Step],
) -> impl Iterator<Item = (&'static Step, usize, &'static Milestone)> + 'a {
    steps.iter().flat_map(|&step| {
        milestones_of(step)
            .iter()
            .enumerate()
            .map(move |(index, milestone)| (step, index, milestone))
    })
}

async fn show_next_milestone(
    checker: &Checker,
    steps: &[&'static Step],
    kind: WorkspaceKind,
) -> io::Result<u8> {
    for (step, index, milestone) in milestones(steps) {
        let result = checker.check(step, milestone).await?;
        if result.outcome != Outcome::Reached {
            print_line(&screen::open_milestone(steps, step, index, &result))?;
            return Ok(if result.outcome == Outcome::NotBegun { PASSED } else { FAILED });
        }
    }
    print_line(&screen::all_reached(steps, kind)).map(|()| PASSED)
}

/// Prints one line about the first milestone that is not known to be reached, if there is one.
async fn name_next_milestone(checker: &Checker, steps: &[&'static Step]) -> io::Result<u8> {
    for (step, index, milestone) in milestones(steps) {
        let is_reached = if milestone.is_last_of(step) {
            checker.has_passed_official_tests(step)
        } else {
            checker.check(step, milestone).await?.outcome == Outcome::Reached
        };
        if !is_reached {
            return print_line(&screen::one_line(step, index)).map(|()| PASSED);
        }
    }
    Ok(PASSED)
}

async fn list_all_results(checker: &Checker, steps: &[&'static Step]) -> io::Result<u8> {
    let mut code = PASSED;
    for (step, _, milestone) in milestones(steps).filter(|(step, _, it)| !it.is_last_of(step)) {
        let result = checker.check(step, milestone).await?;
        let is_reached = result.outcome == Outcome::Reached;
        let word = if is_reached { "passed" } else { "FAILED" };
        print_line(&format!("{word}  {}  {}", step.name, milestone.title))?;
        if !is_reached {
            result.report.lines().for_each(print_note);
            code = FAILED;
        }
    }
    Ok(code)
}
