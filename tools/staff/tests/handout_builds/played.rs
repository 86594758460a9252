//! `make play-2A` in a blank handout, while somebody writes a solution there.
//!
//! Goal: at every save the page builds, and shows what the new code does: of a solution that has nothing but the interface, too. What does not build is reported
//! with file and line, and a run that is kept as a test fails and passes as it did on the stage. Method: the classic Raft is saved over the empty one, then
//! broken, and repaired; a mouse does the rest.

use std::{fs, path::Path};

use test_support::{Served, Stage, contains};

use crate::{place::Place, tools::typed};

/// A step too far: the new leader panics.
const MISTAKE: [&str; 2] =
    ["state.next_index.fill(next);", "state.next_index[self.peers.len()] = next;"];

/// Does all of it, if there is a browser.
pub(super) fn examine(place: &Place) {
    let mut make = place.command("make");
    make.args(["play-2A", "ARGS=--no-browser"]);
    let served = Served::by(make);
    let Some(mut stage) = Stage::open(&served) else { return };
    stage.stands_still();
    assert_eq!(
        stage.text("#outcome"),
        "✓ no invariant is broken",
        "nothing is written, and nothing is wrong"
    );

    let raft = place.workspace.join("raft/src");
    save_solution(&place.reference.join("tests/solutions/classic-raft/src"), &raft);
    stage.shows("messages.send.length > 0");
    another_leader(&mut stage);

    let (library, election) = (raft.join("lib.rs"), raft.join("election.rs"));
    let (text, rules) = (read(&library), read(&election));
    fs::write(&library, format!("{text}const HALF: usize = \"half\";\n"))
        .expect("it can be written");
    let line = text.lines().count() + 1;
    stage.shows(&format!("element('compiler').textContent.includes('raft/src/lib.rs:{line}')"));

    fs::write(&library, text).expect("it can be written");
    fs::write(&election, rules.replace(MISTAKE[0], MISTAKE[1])).expect("it can be written");
    stage.shows("element('outcome').textContent.includes('index out of bounds')");
    contains(&stage.text("#outcome"), &["raft/src/election.rs:"]);

    let test = keep(&mut stage);
    let test: Vec<&str> = test.split_whitespace().skip(1).collect();
    contains(&typed(place, 2, &test), &["index out of bounds"]);
    fs::write(&election, rules).expect("it can be written");
    stage.shows("element('outcome').className === ''");
    contains(&typed(place, 0, &test), &["... Passed"]);

    // This solution writes no events: they come from its `status()`.
    typed(place, 0, &["test-2B", "TEST=TestRejoin2B", "SEED=1", "TRACE=target/rejoin.jsonl"]);
    let logs = typed(place, 0, &["logs", "FILE=target/rejoin.jsonl", "ARGS=--list --index 2"]);
    contains(&logs, &["log ends with entry 2 of term", "committed up to 2", "applied up to 2"]);
}

pub(super) fn read(file: &Path) -> String {
    fs::read_to_string(file).expect("it is there")
}

/// All that is not linked from the reference: that the handout has.
pub(super) fn save_solution(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).expect("it is there") {
        let entry = entry.expect("it is there");
        if entry.file_type().expect("it is there").is_file() {
            fs::write(to.join(entry.file_name()), read(&entry.path())).expect("it can be written");
        }
    }
}

/// Only messages say who leads.
fn another_leader(stage: &mut Stage) {
    let leader = "document.querySelector('.server.leader')?.dataset.server";
    stage.steps_until(leader);
    let first = stage.leader();
    stage.server(&first, ": crash");
    stage.steps_until(&format!("({leader} ?? '{first}') !== '{first}'"));
}

/// Keeps the run as a test. The command that runs it.
fn keep(stage: &mut Stage) -> String {
    stage.visit.click("#save-test");
    stage.visit.write("one step too far");
    stage.visit.press("Enter");
    stage.visit.wait_for("element('kept').textContent");
    let printed = stage.text("#kept");
    printed.strip_prefix("Saved. It runs by: ").unwrap_or_else(|| panic!("{printed}")).to_owned()
}
