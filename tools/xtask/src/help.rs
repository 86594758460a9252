//! Prints the text of `make help`.

use std::io::{self, Write};

use course::Edition;
use xtask::{
    labs,
    targets::{self, Target},
    workspace::WorkspaceKind,
};

use crate::{build::replacement_examples, find_target, process::Result, request::MakeInvocation};

const FOOTER: &str = "
`make help TARGET=test-2A` explains one target and its variables.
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
    let [older, newer] = Edition::ALL.map(parts_of);
    if kind == WorkspaceKind::Reference {
        text += &format!("PART is one of: {}\n", older.join(" "));
        text += &format!("  or, for Spring 2026: {}\n", newer.join(" "));
    } else {
        let parts = labs::names_in_own_edition([older, newer].concat());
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

/// Adapts the examples in a help text, which are written for Spring 2022, to this workspace.
pub(crate) fn with_own_examples(text: &str) -> String {
    let kind = WorkspaceKind::current();
    let mut text = text.to_owned();
    if kind.edition() == Edition::Spring2026 {
        text = text.replace("2A", "3A").replace("2B", "3B");
    }
    if let WorkspaceKind::OneLab(lab) = kind
        && let Some(step) = lab.steps().next()
    {
        let own = format!("test-{}", step.name);
        text = text.replace("test-2A", &own).replace("test-3A", &own);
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
