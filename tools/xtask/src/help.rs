//! Prints the text of `make help`.

use std::io::{self, Write};

use course::Edition;
use xtask::{
    labs,
    targets::{self, Target},
};

use crate::{find_target, process::Result, request::MakeInvocation};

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
    for edition in Edition::ALL {
        let parts =
            labs::part_names(labs::in_current_workspace().filter(|lab| lab.edition == edition))
                .join(" ");
        match edition {
            _ if parts.is_empty() => {}
            Edition::Spring2022 => text += &format!("PART is one of: {parts}\n"),
            _ => text += &format!("  or, for Spring {}: {parts}\n", edition.year()),
        }
    }
    for (heading, targets) in targets::groups() {
        let present = targets.iter().filter(|target| target.is_present());
        let rows: String =
            present.map(|target| format!("  {:15} {}\n", target.name, target.summary)).collect();
        if !rows.is_empty() {
            text += &format!("\n{heading}:\n{rows}");
        }
    }
    let example = match labs::in_current_workspace()
        .filter(|lab| lab.is_playable())
        .last()
        .map(|lab| lab.solution)
    {
        Some("kvraft") => "test-3A RAFT=$HOME/raft/raft",
        Some("shardctrler") => "test-4A RAFT=$HOME/raft/raft",
        Some("shardkv") => "test-4B SHARDCTRLER=$HOME/controller/shardctrler",
        _ => return text + FOOTER,
    };
    text + &format!("\nTo build on your own solution of an earlier lab: make {example}\n") + FOOTER
}

/// Returns the text of `make help TARGET=name`, which describes one target and its variables.
fn target_help_text(name: &str, target: &Target) -> String {
    let rows: String = target
        .variables
        .iter()
        .map(|(example, meaning)| format!("  {example:22} {meaning}\n"))
        .collect();
    let heading = if rows.is_empty() { "" } else { "\nVariables:\n" };
    format!("make {name}\n  {}\n{heading}{rows}", target.summary)
}
