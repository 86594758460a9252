//! Prints the text of `make help`.

use std::io::{self, Write};

use course::{Edition, Lab};
use xtask::{
    labs,
    targets::{self, Target},
    workspace::WorkspaceKind,
};

use crate::{build::replacement_examples, find_target, process::Result, request::MakeInvocation};

const FOOTER: &str = "
`make help TARGET=test-{first}` explains one target and its variables.
When something fails, make exits with status 2 and prints the status of the command as `Error N`:
  1 a test failed, 2 wrong usage, 3 the build failed, 4 no test matched,
  5 a fault of the machine or the test framework, 130 interrupted by Ctrl-C
";

pub(crate) fn run(request: &MakeInvocation) -> Result {
    let text = match &request.variable_text("TARGET")[..] {
        "" => overview(),
        name => match targets::all().find(|target| target.name == name && target.is_present()) {
            Some(target) => target_help_text(name, target),
            None => target_help_text(name, find_target(name)?.0),
        },
    };
    // A reader such as `head` may close the pipe early.
    io::stdout().write_all(text.as_bytes()).ok();
    Ok(())
}

/// Returns the text of `make help`, which lists all targets.
fn overview() -> String {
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
        let rows: String =
            present.map(|target| format!("  {:15} {}\n", target.name, target.summary)).collect();
        if !rows.is_empty() {
            text += &format!("\n{heading}:\n{rows}");
        }
    }
    if let WorkspaceKind::OneLab(lab) = kind
        && let Some(step) = lab.steps().next().filter(|_| !lab.builds_on.is_empty())
    {
        text += &format!(
            "\nTo build on your own solutions of earlier labs: make test-{} {}\n",
            step.name,
            replacement_examples(lab.prerequisites())
        );
    }
    text + &with_own_examples(FOOTER)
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
