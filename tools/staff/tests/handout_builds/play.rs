//! Checks `make play-2A` in a blank handout, while a solution is being written there.
//!
//! After every save the page must rebuild and show the new code's behaviour, even if the solution
//! has nothing but the interface. A compile error must be shown with its file and line. A run that
//! is saved as a test must give the same result as in the browser. The test saves the classic Raft
//! over the empty one, breaks it, and repairs it.
//!
//! In a guided handout, the page of a finished part must need nothing from a later part.

use std::{fs, path::Path};

use milestones::Guide;
use staff::handout::{HandoutScope, Lab};
use test_support::{PlayPage, PlayServer, assert_contains_all};

use crate::{commands::run_make, guided::fill_in, workspace::Workspace};

/// An edit that makes a new leader panic with an index out of bounds.
const LEADER_PANIC_EDIT: [&str; 2] =
    ["state.next_index.fill(next);", "state.next_index[self.peers.len()] = next;"];

/// Checks `make play-2A` in a blank handout, or does nothing if there is no browser.
pub(super) fn check_play_page(workspace: &Workspace) {
    let mut command = workspace.command("make");
    command.args(["play-2A", "ARGS=--no-browser"]);
    let served = PlayServer::spawn(command);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    assert_eq!(
        stage.text("#outcome"),
        "✓ no invariant is broken",
        "an empty solution must not break any invariant"
    );

    let raft = workspace.folder.join("raft/src");
    copy_solution_into_handout(
        &workspace.reference.join("tests/solutions/classic-raft/src"),
        &raft,
    );
    stage.wait_until_true("messages.send.length > 0");
    crash_leader_and_wait_for_election(&mut stage);

    let (library, election) = (raft.join("lib.rs"), raft.join("election.rs"));
    let (text, rules) = (read(&library), read(&election));
    fs::write(&library, format!("{text}const HALF: usize = \"half\";\n"))
        .expect("it can be written");
    let line = text.lines().count() + 1;
    stage.wait_until_true(&format!(
        "element('compiler').textContent.includes('raft/src/lib.rs:{line}')"
    ));

    assert!(stage.is_true("element('outcome').className === 'pending'"), "the verdict is outdated");
    stage.add_lines("2 at 1 ms: cut for 1 ms");
    stage.navigate_to(&served.address);
    assert!(stage.is_true("element('outcome').className === 'pending'"), "also after a reload");
    stage.visit.click("#undo");
    stage.wait_until_true("runRequest.lines.length === 1");

    fs::write(&library, text).expect("it can be written");
    fs::write(&election, rules.replace(LEADER_PANIC_EDIT[0], LEADER_PANIC_EDIT[1]))
        .expect("it can be written");
    stage.wait_until_true("element('outcome').textContent.includes('index out of bounds')");
    assert_contains_all(&stage.text("#outcome"), &["raft/src/election.rs:"]);

    let test = save_as_test(&mut stage, "one step too far");
    let test: Vec<&str> = test.split_whitespace().skip(1).collect();
    assert_contains_all(&run_make(workspace, 2, &test), &["index out of bounds"]);
    fs::write(&election, rules).expect("it can be written");
    stage.wait_until_true("element('outcome').className === ''");
    assert_contains_all(&run_make(workspace, 0, &test), &["... Passed"]);
    stage.wait_until_true(
        "element('code').textContent === '' && element('outcome').className === ''",
    );
    assert_contains_all(&stage.text("#tries li"), &["with earlier code"]);
    stage.visit.click("#undo");
    stage.wait_until_true("runRequest.lines.length === 0");

    // This solution writes no events itself. They are derived from its `status()`.
    run_make(
        workspace,
        0,
        &["test-2B", "TEST=TestRejoin2B", "SEED=1", "TRACE=target/rejoin.jsonl"],
    );
    let logs =
        run_make(workspace, 0, &["logs", "FILE=target/rejoin.jsonl", "ARGS=--list --index 2"]);
    assert_contains_all(
        &logs,
        &["log ends with entry 2 of term", "committed up to 2", "applied up to 2"],
    );
}

/// Plays a guided Raft at the end of 2A and of 2B, which saves nothing and has no later function.
pub(super) fn check_menus_of_half_finished_raft(workspace: &Workspace) {
    let scope = HandoutScope::guided(Lab::RAFT, None).expect("Raft has a guided handout");
    workspace.write_handout(&scope);
    let mut reached = 0;
    for step in &scope.steps()[..2] {
        reached += Guide::all_of(step).count();
        fill_in(workspace, &scope, reached);
        for file in ["rules.rs", "request_vote.rs"] {
            let (path, mark) =
                (workspace.folder.join("raft/src").join(file), "self.unsaved.term_or_vote = true;");
            assert_contains_all(&read(&path), &[mark]);
            fs::write(&path, read(&path).replace(mark, "")).expect("it can be written");
        }
        let mut command = workspace.command("make");
        command.args([&format!("play-{}", step.name), "ARGS=--no-browser"]);
        let served = PlayServer::spawn(command);
        let Some(mut stage) = PlayPage::open(&served) else { return };
        stage.disable_autoplay();
        let leader = format!("[data-server='{}']", stage.leader_name());
        for target in [&leader, ".server.follower", ".link-hit", ".message"] {
            assert!(take_every_item(&mut stage, target, true) > 0, "{target} has no menu");
        }
        if !stage.is_true("element('ask').hidden") {
            stage.visit.click("#ask button");
            stage.visit.evaluate("turn");
            assert_eq!(stage.text("#outcome"), "✓ no invariant is broken", "{}", step.name);
        }
    }
}

/// Takes each item in the menu of the element `target` and undoes it, and returns their number. If
/// `repeats` is true, it also takes the items that this menu has once the first has taken effect.
fn take_every_item(stage: &mut PlayPage, target: &str, repeats: bool) -> usize {
    let now = stage.visit.evaluate("playbackState.now");
    let open = format!(
        "goToMoment({now}); document.querySelector(\"{target}\")?.dispatchEvent(new MouseEvent('click'))"
    );
    let mut taken = 0;
    loop {
        let button = format!("#acts:not([hidden]) button:nth-of-type({})", taken + 1);
        stage.visit.evaluate(&format!("closeMenu(); {open}"));
        if !stage.is_true(&format!("document.querySelector('{button}')")) {
            stage.visit.evaluate("closeMenu()");
            return taken;
        }
        stage.visit.click(&button);
        let schedule =
            stage.visit.evaluate("turn.then(() => formatScheduleLines(runRequest.lines))");
        assert_eq!(stage.text("#outcome"), "✓ no invariant is broken", "{schedule}");
        if repeats {
            stage.visit.evaluate(&format!("goToMoment({now} + 5000)"));
            take_every_item(stage, target, false);
        }
        stage.visit.click("#undo");
        stage.visit.evaluate("turn");
        taken += 1;
    }
}

pub(super) fn read(file: &Path) -> String {
    fs::read_to_string(file).expect("it is there")
}

/// Copies a solution's source files over those of the handout.
pub(super) fn copy_solution_into_handout(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).expect("it is there") {
        let entry = entry.expect("it is there");
        if entry.file_type().expect("it is there").is_file() {
            fs::write(to.join(entry.file_name()), read(&entry.path())).expect("it can be written");
        }
    }
}

/// Crashes the leader and waits for another. The page must recognise leaders by their messages.
fn crash_leader_and_wait_for_election(stage: &mut PlayPage) {
    let leader = "document.querySelector('.server.leader')?.dataset.server";
    stage.step_until(leader);
    let first = stage.leader_name();
    stage.click_server_menu_item(&first, ": crash");
    stage.step_until(&format!("({leader} ?? '{first}') !== '{first}'"));
}

/// Saves the run as a test, and returns the command that runs it.
pub(super) fn save_as_test(stage: &mut PlayPage, name: &str) -> String {
    stage.visit.click("#save-test");
    stage.visit.type_text(name);
    stage.visit.press_key("Enter");
    stage.visit.wait_for("/aved/.test(element('kept').textContent)");
    let printed = stage.text("#kept");
    printed.strip_prefix("Saved. To run it: ").unwrap_or_else(|| panic!("{printed}")).to_owned()
}
