//! Checks that a saved test, a copied command and a saved schedule repeat the run that the page of
//! `make play` has shown, for each playable part and for an official test with random faults.

use std::fs;

use run_protocol::course::Edition;
use test_support::{PlayPage, PlayServer};

use crate::{
    commands::run_make,
    play::{read, save_as_test},
    workspace::{Workspace, run},
};

/// The file into which each replay writes its trace.
const TRACE_FILE: &str = "target/replay.jsonl";

/// A run that has been played, with the shell commands that must repeat it.
struct PlayedRun {
    events: Vec<String>,
    commands: [String; 3],
}

/// Does nothing if there is no browser. All labs of the workspace must be solved.
pub(super) fn check_replays_of_played_runs(workspace: &Workspace, edition: Edition) {
    let list_file = workspace.folder.join("tests/suites/my-tests/src/lib.rs");
    let list = read(&list_file);
    let parts = edition.labs().filter(|lab| lab.is_playable()).flat_map(|lab| lab.parts);
    let mut targets: Vec<Vec<String>> = parts.map(|part| vec![format!("play-{part}")]).collect();
    if edition == Edition::default() {
        targets.push(["play", "TEST=TestUnreliableAgree2C"].map(str::to_owned).into());
    }
    let (mut browser, mut played): (Option<PlayPage>, _) = (None, Vec::new());
    for target in &targets {
        let mut command = workspace.command("make");
        command.args(target).args(["SEED=4711", "ARGS=--no-browser"]);
        let served = PlayServer::spawn(command);
        match &mut browser {
            Some(page) => page.navigate_to(&served.address),
            None => browser = PlayPage::open(&served),
        }
        let Some(page) = &mut browser else { return };
        played.push(play_and_keep(workspace, page, played.len()));
    }
    let page = browser.as_mut().expect("every edition has a playable part");
    // This fails on a warning.
    workspace.run_cargo(&["build", "--workspace", "--bin", "own-suite"]);
    run(workspace.command("rustfmt").arg("--check").arg(&list_file));
    for PlayedRun { events, commands } in &played {
        for command in commands {
            fs::remove_file(workspace.folder.join(TRACE_FILE)).ok();
            run(workspace.command("sh").args(["-c", command]).env("TRACE", TRACE_FILE));
            let diagram = run_make(workspace, 0, &["view", &format!("FILE={TRACE_FILE}")]);
            page.visit.navigate_to(&format!(
                "file://{}",
                workspace.folder.join(diagram.trim()).display()
            ));
            assert!(
                page.events() == *events,
                "another run: {}",
                command.lines().last().unwrap_or_default()
            );
        }
    }
    // Later checks must not find the saved tests.
    fs::write(&list_file, list).expect("it can be written");
}

/// Cuts a server off, and keeps the resulting run in each way. `number` makes its names unique.
fn play_and_keep(workspace: &Workspace, page: &mut PlayPage, number: usize) -> PlayedRun {
    page.disable_autoplay();
    let server = page.visit.evaluate("data.lanes.findLast(({ kind }) => kind === 'server').name");
    page.add_lines(&format!("{} at 903 ms: cut for 200 ms", server.as_str().expect("a name")));
    assert_eq!(page.text("#outcome"), "✓ no invariant is broken");
    let (events, copied) = (page.events(), page.click_and_receive("#copy"));
    let schedule = page.click_and_receive("#save");
    let first_line = schedule.lines().next().and_then(|line| line.strip_prefix("# "));
    let of_schedule = first_line.expect("the first line names the command").to_owned();
    let file = of_schedule.trim_end_matches('\'').rsplit(' ').next().expect("it names the file");
    fs::write(workspace.folder.join(file), &schedule).expect("it can be written");
    let of_test = save_as_test(page, &format!("replay {number}"));
    assert!(!of_test.contains("SEED"), "{of_test}");
    PlayedRun { events, commands: [of_test, copied, of_schedule] }
}
