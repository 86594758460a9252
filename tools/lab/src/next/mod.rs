//! `lab next`: checks the milestones of a lab in order, and shows the first that is not reached.
//!
//! | file | job |
//! | --- | --- |
//! | `walk` | chooses the milestones to check |
//! | `stop` | tells a new task from a failed attempt |
//! | `check` | decides whether the rules of one milestone hold |
//! | `requirements` | finds the tests of a milestone, and the rule that a run has broken |
//! | `runs` | runs their tests on a fixed number of seeds |
//! | `more_seeds` | runs the official tests on further seeds, before their step is ticked |
//! | `overlap` | runs tests of real processes together, also across milestones |
//! | `unit_tests`, `unit_runs` | check the functions of a guided lab, before any simulation |
//! | `screen` | builds the screen of a task, of a failure, or of the end of a lab |
//! | `overview`, `failed_check`, `unit_screen`, `status_line` | write the parts of the output |

mod check;
mod failed_check;
mod more_seeds;
mod overlap;
mod overview;
pub(crate) mod requirements;
mod runs;
mod screen;
mod status_line;
mod stop;
mod unit_runs;
mod unit_screen;
mod unit_tests;
mod walk;

use std::io;

use progress::{Mark, Outcome};
use run_protocol::{
    TestCase,
    course::{Step, lab_of_part},
};
use runner::{
    exit::{FAILED, PASSED},
    failure::is_todo_panic,
    output::{print_line, print_note},
    seed,
    signals::TerminationSignals,
    usage::exit_if_dry_run,
    workspace::{self, WorkspaceKind},
};

pub(crate) use self::failed_check::BrokenRule;
use self::{
    check::{Checker, Scope, Unmet},
    requirements::{Place, breaks_unneeded_rule, is_official},
    stop::Cause,
    unit_tests::{UNIT_TESTS_ID, UnitTests},
};
use crate::{
    cli::NextArgs,
    running::{
        blocking_call::note_for_last_screen,
        plan::{Job, Plan, RequestError},
        replay,
        report::JobOutcome,
        saved_results::SavedResults,
        session::JobContext,
        workers,
    },
};

/// Runs `lab next`, and returns its exit status.
pub(super) fn run(args: &NextArgs) -> io::Result<u8> {
    let kind =
        workspace::find_root().map_or(WorkspaceKind::Reference, |root| WorkspaceKind::of(&root));
    let Request { steps, places, skipped } = match Request::new(args, kind) {
        Ok(request) => request,
        Err(reason) => return Ok(RequestError::Usage(reason).print()),
    };
    exit_if_dry_run();
    // These two options look ahead, so their failures must not count as attempts.
    let looks_ahead = args.all || args.milestone.is_some();
    let saved = if looks_ahead { None } else { SavedResults::open(steps[0].lab()) };
    let mut checker =
        Checker::new(saved, &steps, args.seed.unwrap_or_else(seed::random), args.jobs);
    checker.reuses_passes = args.seed.is_none();
    skipped.iter().for_each(|(step, id)| checker.set_skipped(step, id, true));
    if !checker.skipped.iter().any(|id| id == UNIT_TESTS_ID) {
        checker.unit_tests = UnitTests::find(steps[0].lab());
    }
    workers::new_runtime(1)?.block_on(async {
        let mut signals = TerminationSignals::new()?;
        let work = async {
            if looks_ahead {
                list_results(&mut checker, &places, args.milestone.is_some()).await
            } else if args.brief {
                let place = walk::first_open_milestone_for_watch(&mut checker, &steps).await?;
                place
                    .map_or(Ok(()), |place| print_line(&overview::one_line(place)))
                    .map(|()| PASSED)
            } else {
                show_next_milestone(&mut checker, &steps, kind).await
            }
        };
        tokio::select! {
            // Dropping `work` kills the runs that it has started.
            code = signals.next() => Ok(code),
            code = work => code,
        }
    })
}

/// What the command line selects.
struct Request {
    /// The steps, which belong to one lab. There is at least one.
    steps: Vec<&'static Step>,
    places: Vec<Place>,
    /// The requirements that `--skip` names.
    skipped: Vec<(&'static Step, String)>,
}

impl Request {
    /// Checks the arguments, and that all tests have been built.
    fn new(args: &NextArgs, kind: WorkspaceKind) -> Result<Self, String> {
        let mut steps = kind.steps_named(&args.name);
        let Some(lab) = steps.first().map(|step| step.lab()) else {
            return Err(format!("`{}` is not one of this workspace's labs or parts", args.name));
        };
        steps.retain(|step| step.lab() == lab);
        let mut places = Place::all(&steps);
        if let Some(name) = &args.milestone {
            places = vec![milestone_named(name, &places)?];
        }
        let (mut runs, mut skipped) = (Vec::new(), Vec::new());
        let mut unknown = args.skip.clone();
        if unknown.extract_if(.., |id| id == UNIT_TESTS_ID).count() > 0 {
            skipped.extend(lab.steps().map(|step| (step, UNIT_TESTS_ID.to_owned())));
        }
        for place in &places {
            let requirements = place.requirements().ok_or_else(|| {
                format!(
                    "the tests of the milestone `{}` are not in this build; run `make next LAB={}`",
                    place.milestone.title, lab.name
                )
            })?;
            for requirement in requirements {
                runs.extend(requirement.tests.iter().map(|case| (*case, 0)));
                let is_named = |name: &String| {
                    let mut of_rule =
                        requirement.tests.iter().filter(|_| requirement.subject.is_rule());
                    *name == requirement.id
                        || of_rule.any(|case| case.name.replace(' ', "-") == *name)
                };
                if args.skip.iter().any(is_named) {
                    unknown.retain(|name| !is_named(name));
                    skipped.push((place.step, requirement.id));
                }
            }
        }
        if let Some(id) = unknown.first() {
            return Err(format!("Lab {} has no rule `{id}` among these milestones", lab.label()));
        }
        workers::warn_about_machine_and_build(&Plan::of_runs(&runs, args.jobs));
        Ok(Self { steps, places, skipped })
    }
}

/// Returns the only one of `places` that has this anchor, which may follow its step and a slash.
fn milestone_named(name: &str, places: &[Place]) -> Result<Place, String> {
    let full_name = |place: &Place| format!("{}/{}", place.step.name, place.milestone.section);
    let list = |places: &[Place]| places.iter().map(full_name).collect::<Vec<_>>().join(", ");
    let mut named = places.to_vec();
    named.retain(|it| it.milestone.section == name || full_name(it).eq_ignore_ascii_case(name));
    match named[..] {
        [place] => Ok(place),
        [] => Err(format!("there is no milestone `{name}`; there are {}", list(places))),
        _ => {
            Err(format!("several parts have a milestone `{name}`; choose one of {}", list(&named)))
        }
    }
}

async fn show_next_milestone(
    checker: &mut Checker,
    steps: &[&'static Step],
    kind: WorkspaceKind,
) -> io::Result<u8> {
    let Some(mut stop) = walk::first_open_milestone(checker, steps).await? else {
        checker.saved.iter().for_each(SavedResults::clear_latest_check);
        print_line(screen::end(checker, steps, kind).trim_end())?;
        return Ok(PASSED);
    };
    if stop.outcome != Outcome::NotBegun {
        if let Cause::Run(unmet) = &mut stop.cause {
            trace_failure(unmet).await?;
        }
        print_line(screen::failure(checker, steps, &stop).trim_end())?;
        return Ok(FAILED);
    }
    let mut example = None;
    let unmet = match &mut stop.cause {
        Cause::Run(unmet) => Some(&mut **unmet),
        Cause::UnitTest(_) if stop.is_new => {
            example = checker.example_of_failure(stop.place).await?;
            example.as_mut()
        }
        Cause::UnitTest(_) => None,
    };
    // An official test would take too long to repeat, and a `todo!` needs no explanation.
    if let Some(Unmet { job, run, .. }) = unmet
        && !is_official(&job.case)
        && !run.record.failure.as_ref().is_some_and(is_todo_panic)
    {
        let session = JobContext::new(Plan::of_runs(&[], None))?;
        replay::rerun_failure_with_tracing(&session, job, run).await;
    }
    print_line(screen::task(checker, steps, &stop, example.as_ref()).trim_end())?;
    Ok(PASSED)
}

/// Checks the rules of each milestone, and prints one line for each. If `explains` is true, a
/// failure gets its full screen.
async fn list_results(checker: &mut Checker, places: &[Place], explains: bool) -> io::Result<u8> {
    let mut code = PASSED;
    let has_rules = |place: &&Place| !place.milestone.rules.is_empty();
    if !places.iter().any(|place| has_rules(&place)) {
        print_note("note: there are no rules to check; `make next` runs the official tests");
    }
    checker.plan_ahead(places, Scope::Rules);
    for &place in places.iter().filter(has_rules) {
        let unmet = checker.check(place, Scope::Rules).await?;
        let word = match unmet {
            Some(_) => "FAILED",
            None if checker.mark_of(place.step, place.milestone) != Mark::Reached => "open  ",
            None => "passed",
        };
        let has_more = place.is_last() || checker.unit_tests.is_some();
        let limit = if unmet.is_none() && has_more { " (only its rules)" } else { "" };
        print_line(&format!("{word}  {}  {}{limit}", place.step.name, place.milestone.title))?;
        overview::remarks(checker, |other| other == place).lines().for_each(print_note);
        let Some(mut unmet) = unmet else { continue };
        code = FAILED;
        if explains {
            trace_failure(&mut unmet).await?;
            print_line(screen::failure_of_one_milestone(checker, &unmet).trim_end())?;
        } else {
            failed_check::in_brief(&unmet).lines().for_each(print_note);
        }
    }
    if !explains || code == PASSED {
        note_for_last_screen().inspect(|note| print_note(&format!("note: {note}")));
    }
    Ok(code)
}

/// Repeats the failed run to collect the evidence for its report.
async fn trace_failure(unmet: &mut Unmet) -> io::Result<()> {
    let Unmet { job, run, .. } = unmet;
    let session = JobContext::new(Plan::of_runs(&[], None))?;
    replay::rerun_failure_with_tracing(&session, job, run).await;
    replay::locate_tasks_before_failure(&session, job, run).await;
    unmet.fail_if_code_is_not_at_fault()
}

/// Checks the rules of the steps up to the one that contains the official test `failed`, and
/// returns the first failed run of an extra test that may explain it. This is for `lab test`.
pub(super) async fn first_failed_rule(plan: &Plan, failed: &TestCase) -> Option<(Job, JobOutcome)> {
    let lab = lab_of_part(failed.part);
    let last = lab.steps().position(|step| step.contains_test(failed.part, failed.name))?;
    let steps: Vec<_> = lab.steps().take(last + 1).collect();
    let mut checker = Checker::new(SavedResults::open(lab), &steps, plan.seed, Some(plan.jobs));
    for place in Place::all(&steps) {
        // If a rule cannot be checked, the official test's own failure is explained instead.
        if let Some(Unmet { job, run, .. }) = checker.check(place, Scope::ExtraTests).await.ok()?
            && !breaks_unneeded_rule(&job.case, &run)
        {
            return Some((job, run));
        }
    }
    None
}
