//! Prints the text of `make help`.

use std::{
    io::{self, Write},
    path::Path,
};

use course::{Edition, Lab};
use xtask::{
    labs,
    targets::{self, MAINTAINERS_HEADING, Target},
    text::{TERMINAL_COLUMNS, wrap},
    workspace::WorkspaceKind,
};

use crate::{build::replacement_examples, find_target, process::Result, request::MakeInvocation};

/// The targets that the short overview describes. It only names the others.
const MAIN_TARGETS: [&str; 9] =
    ["next", "progress", "test-PART", "test", "hand-in", "hint", "logs", "handout", "grade"];

const HOW_TO_EXPLAIN: &str =
    "`make help TARGET=test-{first}` explains one target and its variables.\n";
const HOW_TO_SEE_MORE: &str =
    "`make help TARGET=next` explains one target, and `make help ALL=1` all of them.\n";
const EXIT_CODES: &str = "\
When something fails, make exits with status 2 and prints the status of the command as `Error N`:
  1 a test failed, 2 wrong usage, 3 the build failed, 4 no test matched,
  5 a fault of the machine or the test framework, 130 interrupted by Ctrl-C
";

pub(crate) fn run(request: &MakeInvocation) -> Result {
    let text = match &request.variable_text("TARGET")[..] {
        "" => overview(request.is_on("ALL")),
        name => match targets::all().find(|target| target.name == name && target.is_present()) {
            Some(target) => target_help_text(name, target),
            None => target_help_text(name, find_target(name)?.0),
        },
    };
    // A reader such as `head` may close the pipe early.
    io::stdout().write_all(text.as_bytes()).ok();
    Ok(())
}

/// Returns the text of `make help`. Unless it `is_complete`, it fits on one screen.
fn overview(is_complete: bool) -> String {
    let mut text = "make TARGET [VARIABLE=value ...]\n".to_owned();
    let kind = WorkspaceKind::current();
    let parts_of = |edition| {
        labs::part_names(labs::in_current_workspace().filter(|lab| lab.edition == edition))
    };
    if kind == WorkspaceKind::Reference {
        let [default, others @ ..] = Edition::ALL;
        text += &format!("PART is one of: {}\n", parts_of(default).join(" "));
        for edition in others {
            let (name, parts) = (edition.properties().name, parts_of(edition).join(" "));
            text += &format!("  or, for {name}: {parts}\n");
        }
    } else {
        let parts = labs::names_in_own_edition(Edition::ALL.map(parts_of).concat());
        text += &format!("PART is one of: {}\n", parts.join(" "));
    }
    for (heading, targets) in targets::groups_for(kind) {
        let present = targets.iter().filter(|target| target.is_present());
        let rows = if is_complete { present.map(row).collect() } else { short_rows(present) };
        if !rows.is_empty() && (is_complete || heading != MAINTAINERS_HEADING) {
            text += &format!("{}{heading}:\n{rows}", if is_complete { "\n" } else { "" });
        }
    }
    if let WorkspaceKind::OneLab(lab) = kind
        && let Some(step) = lab.steps().next().filter(|_| !lab.builds_on.is_empty())
    {
        text += &format!(
            "To build on your own earlier labs: make test-{} {}\n",
            step.name,
            replacement_examples(lab.prerequisites())
        );
    }
    if !is_complete {
        return text + HOW_TO_SEE_MORE;
    }
    text + &with_own_examples(&["\n", HOW_TO_EXPLAIN, EXIT_CODES].concat())
}

fn row(target: &Target) -> String {
    let examples = if target.name == "test-PART" { test_targets() } else { String::new() };
    format!("  {:15} {}\n{examples}", target.name, target.summary)
}

/// Lists the target that tests each step of the workspace's edition, such as `test-2A`.
fn test_targets() -> String {
    let labs = WorkspaceKind::current().edition().labs();
    let steps = labs.filter(|lab| lab.has_tests_in_workspace(Path::new("."))).flat_map(Lab::steps);
    let names: Vec<_> = steps.map(|step| format!("test-{}", step.name)).collect();
    wrap(&names.join(" "), "    ", "    ", TERMINAL_COLUMNS)
}

/// Returns a row for each main target, followed by the names of the others.
fn short_rows<'a>(targets: impl Iterator<Item = &'a Target>) -> String {
    let shown = targets.filter(|target| target.name != "help" && !target.name.ends_with("-build"));
    let (main, others): (Vec<_>, Vec<_>) = shown.partition(|it| MAIN_TARGETS.contains(&it.name));
    let names = others.iter().map(|target| target.name).collect::<Vec<_>>().join(", ");
    let prefix = if main.is_empty() { "  " } else { "  also " };
    let names = (!names.is_empty()).then(|| wrap(&names, prefix, "    ", TERMINAL_COLUMNS));
    main.into_iter().map(row).chain(names).collect()
}

/// Fills in the placeholders of a help text. `{first}` is a step that the user can test,
/// and a name such as `{2B}` is that step in the workspace's edition.
pub(crate) fn with_own_examples(text: &str) -> String {
    let kind = WorkspaceKind::current();
    let first = match kind {
        WorkspaceKind::OneLab(lab) => lab.steps().next().map(|step| step.name),
        _ => None,
    };
    let mut text = text.replace("{first}", first.unwrap_or("{2A}"));
    for step in Edition::default().labs().flat_map(Lab::steps) {
        let own = step.in_edition(kind.edition()).unwrap_or(step);
        text = text.replace(&format!("{{{}}}", step.name), own.name);
    }
    text
}

/// Returns the text of `make help TARGET=name`, which describes one target and its variables.
fn target_help_text(name: &str, target: &Target) -> String {
    let rows: String = target
        .variables
        .iter()
        .map(|(example, meaning)| format!("  {:22} {meaning}\n", with_own_examples(example)))
        .collect();
    let heading = if rows.is_empty() { "" } else { "\nVariables:\n" };
    format!("make {name}\n  {}\n{heading}{rows}", target.summary)
}
