//! Builds the three screens of `lab next`: a task, a failure, and the end of a lab.

use milestones::{Purpose, questions_of};
use progress::{Mark, Outcome, SeedCounts};
use run_protocol::{
    Failure, FailureKind, TestCase,
    course::{Lab, Step},
    shell::variables_for_make_command,
};
use runner::{
    compiler_warnings::forgotten_awaits,
    failure::is_todo_panic,
    output::indented,
    screen::{Kind, Label, Row, Screen, stdout_has_colour},
    workspace::{self, Unwritten, WorkspaceKind},
};

use super::{
    check::{Checker, NewTick, Unmet},
    failed_check,
    overview::{self, LISTED_TICKS_MAX},
    requirements::{Place, Subject},
    stop::{Cause, Stop},
    unit_screen,
    unit_tests::{UNIT_TESTS_ID, UnitFailure},
};
use crate::{
    explaining::{
        explanation::Part,
        failure::{Report, more_row, replay_row},
        source_functions::function_at,
    },
    hints::pattern_of_hint,
    running::blocking_call::note_for_last_screen,
};

/// The number of rows in which a task tells how its check fails.
const STORY_ROWS_MAX: usize = 4;
/// A screen offers to skip a check once it has failed with this many versions of the code.
const FAILURES_BEFORE_SKIP: u32 = 3;
/// The parts of a failure's explanation that a task shows. The others look for a bug.
const PARTS_OF_TASK: [Part; 6] =
    [Part::Stack, Part::Summary, Part::Evidence, Part::Messages, Part::Prints, Part::LastEvents];

/// Draws a task that the learner has not begun. The code may only be missing, so its failed run
/// gets no rule and no cause. `example` is such a run, if a unit test has stopped the check.
pub(super) fn task(
    checker: &Checker,
    steps: &[&'static Step],
    stop: &Stop,
    example: Option<&Unmet>,
) -> String {
    let mut screen = Screen {
        overview: overview::up_to(checker, steps, stop, stop.place),
        news: news(checker),
        remarks: [forgotten_awaits(stop.place.step.lab()), notes(checker)].concat(),
        ..stop.place.task_screen()
    };
    screen.statement.extend(start_of_task(stop).map(|text| Label::Begin.row(text)));
    let (unmet, hint, skip) = match &stop.cause {
        Cause::Run(unmet) => {
            let hint = pattern_of_hint(&unmet.job.case);
            has_failed_often(checker, unmet.job.case.name, hint.as_deref());
            (Some(&**unmet), hint, None)
        }
        Cause::UnitTest(failure) => {
            let hint = hint_of_milestone(stop.place);
            let is_offered = has_failed_often(checker, &failure.test.name, hint.as_deref());
            let has_reached_todo = |it: &&Unmet| it.failure().is_some_and(is_todo_panic);
            let skip = is_offered.then(|| skip_unit_tests(checker, stop.place));
            (example.filter(|it| !has_reached_todo(it)), hint, skip)
        }
    };
    let mut report = unmet.map(failed_check::report).unwrap_or_default();
    if let Some(unmet) = unmet {
        let is_todo = unmet.failure().is_some_and(is_todo_panic);
        if !is_todo {
            screen.statement.push(story(unmet, report.explanation.lines_mut(Part::Message)));
        }
        let draw = report.draw_command.clone().map(|command| Label::Draw.row(command));
        let has_run = !is_todo || !report.explanation.lines_mut(Part::Prints).is_empty();
        let replay = has_run.then(|| replay_row(&unmet.job, &unmet.run));
        screen.footer.extend(draw.or(replay));
    }
    report.explanation.keep_only(&PARTS_OF_TASK);
    // The report has the hint too, and the run needs the row.
    let more = report.file.as_deref().map(|file| more_row(file, "the full report, and hints"));
    screen.footer.extend(more.or(hint.map(|pattern| hint_row(&pattern))).into_iter().chain(skip));
    Report { screen, ..report }.draw("")
}

/// Draws a check that fails although the learner has begun its milestone, or has passed it.
pub(super) fn failure(checker: &Checker, steps: &[&'static Step], stop: &Stop) -> String {
    let present = stop.present(checker, steps);
    let (mut report, has_task) = match &stop.cause {
        Cause::Run(unmet) => {
            (failed_run(checker, unmet, present), unmet.requirement.subject.is_rule())
        }
        Cause::UnitTest(failure) => (failed_unit_test(checker, failure, present), true),
    };
    let screen = &mut report.screen;
    screen.overview = overview::up_to(checker, steps, stop, present);
    screen.news = news(checker);
    if stop.outcome == Outcome::Broken {
        let note = format!("This is a check of {}, which has passed before.", stop.place.number());
        screen.statement.push(Label::Note.row(note));
    } else if has_task {
        // The functions of a task may be innocent of a failed run, so they stay off its screen.
        let count = if matches!(stop.cause, Cause::Run(_)) { 1 } else { usize::MAX };
        let rows = present.task_screen().statement.into_iter().take(count);
        screen.overview += &rows.fold("\n".to_owned(), |text, row| text + &row.to_string());
    }
    report.draw("")
}

/// Draws a failure of the only milestone that the command has checked.
pub(super) fn failure_of_one_milestone(checker: &Checker, unmet: &Unmet) -> String {
    failed_run(checker, unmet, unmet.place).draw("")
}

/// Returns the report of a failed run, for a learner who works on the milestone `present`.
fn failed_run(checker: &Checker, unmet: &Unmet, present: Place) -> Report {
    let (mut report, task) = (failed_check::report(unmet), present.task_screen());
    let (rule, skip) = (unmet.broken_rule(), skip_run(checker, unmet));
    let rows = task.statement.iter().chain(&skip).map(|row| indented(&row.to_string(), 4));
    report.add_to_file(&rows.collect::<String>());
    let screen = &mut report.screen;
    screen.title = task.title;
    if rule.is_some() {
        let is_written = |row: &Row| matches!(row.label, Label::Write | Label::Review);
        screen.remarks.extend(task.statement.into_iter().filter(is_written));
    } else {
        screen.footer.splice(1..1, task.footer);
    }
    screen.remarks.extend(notes(checker));
    let hint = pattern_of_hint(&unmet.job.case);
    let is_offered = has_failed_often(checker, unmet.job.case.name, hint.as_deref())
        || rule.is_some_and(|(_, rule)| rule.purpose == Purpose::NextLabTests);
    screen.footer.splice(1..1, skip.filter(|_| is_offered));
    report
}

/// Returns the report of a failed unit test, for a learner who works on the milestone `present`.
fn failed_unit_test(checker: &Checker, failure: &UnitFailure, present: Place) -> Report {
    let (hint, skip) = (hint_of_milestone(failure.place), skip_unit_tests(checker, failure.place));
    let more =
        checker.unit_tests.as_ref().and_then(|it| unit_screen::save_report(it, failure, &skip));
    let is_offered = has_failed_often(checker, &failure.test.name, hint.as_deref());
    let read = Label::Read.row(failure.place.section());
    let footer = [Some(read), more, is_offered.then_some(skip), hint.as_deref().map(hint_row)];
    let mut report = Report::default();
    report
        .explanation
        .lines_mut(Part::Message)
        .push(unit_screen::evidence(failure).trim_end().into());
    report.screen = Screen {
        title: present.task_screen().title,
        statement: vec![Label::Broken.row(&failure.test.sentence)],
        remarks: [forgotten_awaits(present.step.lab()), notes(checker)].concat(),
        footer: footer.into_iter().flatten().collect(),
        ..Screen::default()
    };
    report
}

/// Says that no milestone of `steps` holds the learner back, and what the learner can do now.
pub(super) fn end(checker: &Checker, steps: &[&'static Step], kind: WorkspaceKind) -> String {
    let (lab, own) = (steps[0].lab(), kind.learners_labs());
    let mut screen = Screen {
        kind: Kind::End,
        overview: overview::of_all(checker, steps),
        news: news(checker),
        remarks: [forgotten_awaits(lab), notes(checker)].concat(),
        ..Screen::default()
    };
    if steps.len() == lab.steps().count() && own.contains(&lab) {
        let mut open = Place::all(steps);
        open.retain(|place| checker.mark_of(place.step, place.milestone) == Mark::Skipped);
        let label = lab.label();
        screen.title = if !open.is_empty() {
            format!("Apart from what you skipped, Lab {label} passes.")
        } else if checker.unchecked.iter().any(|it| matches!(it.subject, Subject::Official)) {
            format!("Lab {label} passes the official tests that were not skipped.")
        } else {
            format!("Lab {label} passes its official tests.")
        };
        let soak = format!("make soak-{}", steps[steps.len() - 1].name);
        screen.footer = vec![
            Label::Soak.row(soak).with_remark("looks for rare failures"),
            Label::Submit.row("make hand-in").with_remark("packs the lab, and shows its points"),
            step_after(lab, &own),
        ];
        let skipped = open.iter().find(|place| !place.milestone.rules.is_empty());
        screen.footer.extend(skipped.map(|Place { step, milestone, .. }| {
            let name = format!("{}/{}", step.name, milestone.section);
            let command = format!("make next LAB={} ARGS=--milestone={name}", lab.name);
            Label::Try.row(command + &variables_for_make_command()).with_remark("a skipped rule")
        }));
    }
    screen.draw(stdout_has_colour())
}

/// Returns the row that says what follows `lab` for a learner who writes the labs in `own`.
fn step_after(lab: &Lab, own: &[&Lab]) -> Row {
    match lab.edition.labs().skip_while(|other| *other != lab).nth(1) {
        Some(next) if own.contains(&next) => {
            let label = next.label();
            Label::Next.row(format!("make next LAB={label}")).with_remark(next.title)
        }
        Some(next) => Label::Next
            .row(format!("in the full repository, make handout LAB={} OUT=folder", next.name)),
        None => {
            Label::Next.row("in the full repository, make cluster runs these labs as real servers")
        }
    }
}

/// Lists the milestones that the learner has just reached, and the seeds and the questions of a
/// finished part.
fn news(checker: &Checker) -> Vec<Row> {
    let name =
        |NewTick { place, .. }: &NewTick| format!("{} {}", place.number(), place.milestone.title);
    let mut rows = match &checker.new_ticks[..] {
        all @ [.., last] if all.len() > LISTED_TICKS_MAX => {
            vec![Label::New.row(format!("[x] {} milestones, up to {}", all.len(), name(last)))]
        }
        all => all.iter().map(|tick| Label::New.row(format!("[x] {}", name(tick)))).collect(),
    };
    rows.extend(seeds_of_official_tests(checker));
    let finished =
        checker.new_ticks.iter().rfind(|tick| tick.place.is_last()).map(|it| it.place.step);
    let questions =
        finished.and_then(|step| Some(format!("{}#{}", step.page, questions_of(step)?)));
    rows.extend(questions.map(|section| Label::Think.row(section)));
    rows
}

/// Says on how many seeds the official tests of the finished parts have passed, if they have seeds.
fn seeds_of_official_tests(checker: &Checker) -> Option<Row> {
    let mut steps: Vec<_> = checker.seed_counts.iter().map(|(step, _)| *step).collect();
    let lab = steps.first()?.lab();
    steps.sort_by_key(|step| lab.steps().position(|other| other == *step));
    steps.dedup();
    let names = steps.iter().map(|step| step.name).collect::<Vec<_>>().join(", ");
    let counts = checker.seed_counts.iter().flat_map(|(_, it)| [it.fewest, it.most]);
    let has_skips = checker.unchecked.iter().any(|it| it.subject == Subject::Official);
    let (which, counts) =
        (if has_skips { " that were not skipped" } else { "" }, SeedCounts::of(counts));
    let text = format!("The simulated official tests of {names}{which} pass on {counts}.");
    lab.programs.is_empty().then(|| Label::Note.row(text))
}

/// Returns the notes that belong on every screen.
fn notes(checker: &Checker) -> Vec<Row> {
    let blocking = note_for_last_screen().map(|note| Label::Note.row(note));
    checker.unit_tests.iter().filter_map(unit_screen::note).chain(blocking).collect()
}

/// Says where in the code a task begins, if that is known.
fn start_of_task(Stop { place, cause, is_new, .. }: &Stop) -> Option<String> {
    let first = || place.first_unwritten(place.new_functions());
    let Unwritten { function, file, line, is_todo } = match cause {
        Cause::UnitTest(failure) => match &failure.unwritten {
            Some(needed) => first().filter(|_| *is_new).unwrap_or_else(|| needed.clone()),
            None => {
                let (_, function) = unit_screen::suspects(failure).swap_remove(0);
                return Some(format!("{function}, which fails a unit test"));
            }
        },
        Cause::Run(unmet) => reached_todo(unmet.failure()).or_else(first)?,
    };
    let body = if is_todo { "`todo!`" } else { "placeholder" };
    let owner = if function.is_empty() { String::new() } else { format!(" of `{function}`") };
    Some(format!("the {body}{owner} in {file}:{line}"))
}

/// Returns the function whose `todo!` has caused a failure, if one has.
fn reached_todo(failure: Option<&Failure>) -> Option<Unwritten> {
    let Failure { file, line, .. } = failure.filter(|failure| is_todo_panic(failure))?;
    let function = function_at(&workspace::read_source(file), *line).unwrap_or_default().to_owned();
    Some(Unwritten { function, file: file.clone(), line: *line as usize, is_todo: true })
}

/// Tells in a few rows how a run has failed, given the lines of its message. A long first line loses
/// its beginning, because a test lists its steps there, and ends with the wrong result.
fn story(unmet: &Unmet, message: &[String]) -> Row {
    let fits = |text: &str| Label::SoFar.row(text).to_string().lines().count() <= STORY_ROWS_MAX;
    let has_panicked = unmet.failure().is_some_and(|it| it.kind == FailureKind::Panic);
    let start = if has_panicked { "The code panics at " } else { "" };
    let mut rest = message.first().map_or("", |line| line.trim());
    let mut text = format!("{start}{rest}");
    while !fits(&text)
        && let Some((_, shorter)) = rest.split_once(". ").or_else(|| rest.split_once(' '))
    {
        (rest, text) = (shorter, format!("… {shorter}"));
    }
    for line in message.iter().skip(1) {
        let separator = if text.ends_with(['.', ':']) { "" } else { ";" };
        let longer = format!("{text}{separator} {}", line.trim());
        if !fits(&longer) {
            break;
        }
        text = longer;
    }
    Label::SoFar.row(text)
}

/// Saves the check at which the command stops, and returns whether to offer to skip it.
fn has_failed_often(checker: &Checker, name: &str, hint: Option<&str>) -> bool {
    let saved = checker.saved.as_ref();
    saved.is_some_and(|it| it.save_latest_check(name, hint.unwrap_or("")) >= FAILURES_BEFORE_SKIP)
}

/// Returns the pattern for the hint of a milestone's first test.
fn hint_of_milestone(place: Place) -> Option<String> {
    let tests: Vec<TestCase> = place.requirements()?.into_iter().flat_map(|it| it.tests).collect();
    pattern_of_hint(tests.first()?)
}

fn hint_row(pattern: &str) -> Row {
    Label::Hint.row(format!("make hint TEST={pattern}"))
}

fn skip_unit_tests(checker: &Checker, place: Place) -> Row {
    skip_row(checker, place, UNIT_TESTS_ID).with_remark("if you leave our design")
}

/// Says how to go on without a failed check. Returns `None` if the code has panicked, hung or died,
/// because that is a bug in any design, and later tests would meet it again.
fn skip_run(checker: &Checker, unmet: &Unmet) -> Option<Row> {
    use FailureKind::{Deadlock, Died, Hang, Panic};
    let Unmet { place, requirement, job, .. } = unmet;
    if unmet.failure().is_some_and(|it| matches!(it.kind, Panic | Hang | Deadlock | Died)) {
        return None;
    }
    let name = match requirement.subject {
        Subject::Rule(rule) if unmet.broken_rule() == Some((*place, rule)) => rule.id,
        Subject::Rule(_) => job.case.name,
        Subject::Official | Subject::Extra => &requirement.id,
    };
    Some(skip_row(checker, *place, name))
}

/// Returns the command that goes on without the check that has this name.
fn skip_row(checker: &Checker, place: Place, name: &str) -> Row {
    let name = name.replace(' ', "-");
    if checker.saved.is_some() {
        return Label::Skip.row(format!("make next ARGS=--skip={name}"));
    }
    // Without saved results, the lab and the earlier choices have to be repeated.
    let names = [&checker.skipped[..], &[name]].concat().join(",");
    let (lab, variables) = (place.step.lab().name, variables_for_make_command());
    Label::Skip.row(format!("make next LAB={lab}{variables} ARGS=--skip={names}"))
}
