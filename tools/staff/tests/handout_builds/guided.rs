//! Fills our functions into each guided lab, one milestone after the other.

use std::{fs, path::Path};

use milestones::{Guide, list_by_file, milestones_of};
use run_protocol::course::Step;
use staff::handout::{Handout, HandoutScope, Lab};
use test_support::output_to_string;

use crate::{commands::run_make, play::read, workspace::Workspace};

/// Checks that `make next` always stops at the first milestone whose new functions are missing, and
/// names them.
pub(super) fn check_milestones(workspace: &Workspace, lab: Lab) {
    let scope = HandoutScope::guided(lab, None).expect("the lab has a guided handout");
    workspace.write_handout(&scope);
    let guides = scope
        .steps()
        .into_iter()
        .flat_map(|step| Guide::all_of(step).map(move |(number, guide)| (step, number, guide)));
    let guides: Vec<(&Step, usize, &Guide)> = guides.collect();
    let mut faults = Vec::new();
    for (reached, (step, number, guide)) in guides.iter().enumerate() {
        if guide.writes.is_empty() {
            continue;
        }
        fill_in(workspace, &scope, reached);
        let output = workspace.command("make").args(["next", "SEED=1"]).output();
        let output = output.expect("make can be started");
        let screen = output_to_string(&output.stdout);
        println!("--- before milestone {number} of {}:\n{screen}", step.name);
        let (part, state) = (
            format!("Part {}, {}:\n", step.name, step.title),
            format!("\n{}.{number} {}\ntask: ", step.name, milestones_of(step)[number - 1].title),
        );
        let functions = format!("write:  {}", list_by_file(&guide.writes[..1], ""));
        let words = screen.split_whitespace().collect::<Vec<_>>().join(" ");
        if ![part, state, functions].iter().all(|text| screen.contains(text))
            || !words.contains(guide.task_addition().unwrap_or_default())
            || screen
                .lines()
                .any(|line| line.starts_with("note: ") && !line.contains("official tests"))
        {
            let errors = output_to_string(&output.stderr);
            faults.push(format!("milestone {number} of {} is not next\n{errors}", step.name));
        }
    }
    assert!(faults.is_empty(), "{lab}:\n{}", faults.join("\n"));
    fill_in(workspace, &scope, guides.len());
    let screen = run_make(workspace, 0, &["next", "SEED=1"]);
    assert!(
        screen.contains("passes its official tests") && !screen.contains("unit test"),
        "{screen}"
    );
}

/// Gives the workspace our functions of its first `reached` milestones.
pub(super) fn fill_in(workspace: &Workspace, scope: &HandoutScope, reached: usize) {
    let lab = Handout::lab_folder_after(&workspace.reference, scope, reached).expect("a handout");
    let sources = Path::new(scope.lab().folder()).join("src");
    for (path, bytes) in lab.files().filter(|(path, _)| path.starts_with(&sources)) {
        let path = workspace.folder.join(path);
        if read(&path).as_bytes() != bytes {
            fs::write(path, bytes).expect("it can be written");
        }
    }
}
