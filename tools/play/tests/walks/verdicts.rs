//! The verdict on the page belongs to the schedule on the page, and the user's faults survive
//! mistakes. `make check-handout` has the tests that edit source files.

use std::{fs, process::Command};

use test_support::{PlayPage, PlayServer, assert_contains_all, run_lab_expecting_refusal};

/// Replaces the text of the schedule's last line, and waits for the result.
fn edit_last_line(stage: &mut PlayPage, text: &str) {
    stage.visit.evaluate("document.querySelector('#lines li:last-child textarea').select()");
    stage.visit.type_text(text);
    stage.visit.press_key("Enter");
    stage.visit.evaluate("turn");
}

#[test]
fn an_invalid_line_has_no_verdict_and_can_be_undone() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.add_lines("0 at 900 ms: crash");
    assert_eq!(stage.leader_name(), "", "without playback, the crash must show at once");
    for (line, why) in [
        ("0 at 900 ms: crsh", "unknown action"),
        ("client at 900 ms: calls strat a", "expected a call"),
        ("client at 900 ms: calls start a on 7", "no server `7`"),
    ] {
        edit_last_line(&mut stage, line);
        assert_contains_all(&stage.text("#lines li.wrong"), &[why]);
        assert_contains_all(&stage.text("#outcome"), &["Line 1 is invalid"]);
        assert!(stage.is_true("!document.querySelector('#keeping button:enabled, #find:enabled')"));
        stage.visit.click("#undo");
        stage.visit.wait_for("runRequest.lines[0].text === '0 at 900 ms: crash'");
        assert_eq!(stage.text("#outcome"), "✓ no invariant is broken");
    }
    stage.add_lines("1 at 1900 ms: crash\n2 at 1900 ms: crash");
    assert_contains_all(&stage.text("#tries li:last-child"), &["at the end nobody"]);
    stage.add_lines("0 at 900 ms: new disk after 500 ms");
    assert_contains_all(&stage.text("#outcome"), &["skipped: ", "DISK=1"]);
    stage.assert_no_errors();
}

#[test]
fn a_reload_keeps_the_schedule_and_a_double_click_removes_one_line() {
    let served = PlayServer::new(&["2B"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.add_lines("0 at 900 ms: crash");
    let events = stage.events();
    stage.navigate_to(&served.address);
    assert_eq!(stage.events(), events);
    for clicks in [1, 2] {
        stage.visit.evaluate(&format!(
            "document.querySelector('#lines button').dispatchEvent(new MouseEvent('click', {{ detail: {clicks} }})); turn"
        ));
        assert_eq!(stage.visit.evaluate("runRequest.lines.length"), 3);
    }
    // The space bar presses the focused button, and does not start the run.
    stage.visit.evaluate("element('undo').focus()");
    (0..2).for_each(|_| stage.visit.press_key(" "));
    stage.visit.wait_for("current === 0 && !playbackState.playing");

    stage.visit.evaluate("goToMoment(end.plain - 50000)");
    stage.visit.click("#find");
    stage.visit.wait_for("!finding && searched.textContent");
    stage.add_lines("1 at 900 ms: cut");
    assert_eq!(stage.text("#searched"), "", "the search was about another schedule");

    drop(served);
    // This notice moves the buttons.
    stage.visit.wait_for("element('code').textContent.includes('has exited')");
    stage.visit.click("#save-page");
    stage.visit.wait_for("element('kept').textContent === 'Not saved: `lab play` has exited'");
    stage.assert_no_errors();
}

/// The press of the mouse button ends the edit, which starts a run. The button is released only
/// after the server has answered another request for a run.
#[test]
fn a_click_that_ends_an_edit_acts_once_on_the_edited_schedule() {
    let empty = tempfile::NamedTempFile::new().expect("a temporary file");
    let served = PlayServer::new(&["2B", "--schedule", &empty.path().display().to_string()]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.add_lines("0 at 900 ms: crash\n1 at 900 ms: cut");
    stage.visit.evaluate("window.saved = []; download = (name, text) => saved.push(text)");
    let mut edit_and_click = |line: &str, selector: &str, count| {
        stage.visit.evaluate("document.querySelector('#lines textarea').select()");
        stage.visit.type_text(line);
        stage.visit.click_with(selector, count, |page| {
            page.evaluate("runSchedule([]).then(() => {})");
        });
        stage.visit.evaluate("turn.then(() => formatScheduleLines(runRequest.lines))")
    };
    let schedule = edit_and_click("0 at 1 s: cut", "#lines li:last-child input", 1);
    assert_eq!(schedule, "0 at 1 s: cut\n# 1 at 900 ms: cut\n");
    edit_and_click("0 at 2 s: cut", "#save", 2);
    edit_and_click("0 at 3 s: cut", "#ask button", 2);
    edit_and_click("0 at 4 s: cut", "#lines li:last-child textarea", 1);
    assert!(stage.is_true("document.activeElement.matches('#lines li:nth-child(3):last-child *')"));
    let saved = stage.visit.evaluate("saved.map((text) => text.split('\\n')[1]).join()");
    assert_eq!(saved, "0 at 2 s: cut");
}

#[test]
fn a_click_that_ends_an_edit_can_disable_or_remove_the_edited_line() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.add_lines("0 at 900 ms: crash\n1 at 900 ms: cut");
    for (line, selector, expected) in [
        ("0 at 1 s: crash", "#lines input", "# 0 at 1 s: crash\n1 at 900 ms: cut\n"),
        ("0 at 2 s: crash", "#lines input", "0 at 2 s: crash\n1 at 900 ms: cut\n"),
        ("0 at 3 s: crash", "#lines button", "1 at 900 ms: cut\n"),
    ] {
        stage.visit.evaluate("document.querySelector('#lines textarea').select()");
        stage.visit.type_text(line);
        stage.visit.click(selector);
        let schedule = "turn.then(() => formatScheduleLines(runRequest.lines))";
        assert_eq!(stage.visit.evaluate(schedule), expected);
    }
    stage.assert_no_errors();
}

#[test]
fn undo_returns_to_what_was_shown_last_and_leaves_no_failure() {
    let served = PlayServer::new(&["TestWorldCounter", "--seed=1"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.add_lines("reply to add 2 from client to counter: lost");
    for (button, has_failure) in [
        ("#lines button", false),
        ("#undo", true),
        ("#jump", true),
        ("#undo", false),
        ("#redo", true),
        ("#tries button", false),
        ("#undo", true),
    ] {
        stage.visit.click(button);
        let panels = "turn.then(() => ['outcome', 'failure', 'what'].map((id) => element(id).textContent).join())";
        let shown = stage.visit.evaluate(panels).to_string();
        assert_eq!(shown.contains("it counts 3"), has_failure, "after {button}: {shown}");
        assert_eq!(stage.text("#failure"), "", "the verdict must not be repeated");
    }
}

#[test]
fn two_tests_cannot_be_saved_under_one_name() {
    let root = tempfile::tempdir().expect("a temporary folder can be made");
    let list = "mod a;\nfn cases() {\n    all\n}\n";
    for (file, text) in
        [("Cargo.toml", ""), ("labrpc/Cargo.toml", ""), ("tests/suites/my-tests/src/lib.rs", list)]
    {
        let file = root.path().join(file);
        fs::create_dir_all(file.with_file_name("")).expect("it can be made");
        fs::write(file, text).expect("it can be written");
    }
    for (name, result) in [("run 1", "Saved. "), ("run1", "already has a test TestMineRun12A")] {
        // Saving starts a rebuild, which cannot succeed here. So each name gets a new server.
        let mut command = Command::new(test_support::lab_program_path());
        command.args(["play", "--no-browser", "2A"]).current_dir(&root);
        let served = PlayServer::spawn(command);
        let Some(mut stage) = PlayPage::open(&served) else { return };
        stage.visit.click("#save-test");
        stage.visit.type_text(name);
        stage.visit.evaluate("[1, 2].forEach(() => element('naming').requestSubmit())");
        stage.visit.wait_for("element('kept').textContent && !isSavingTest");
        assert_contains_all(&stage.text("#kept"), &[result]);
    }
}

#[test]
fn a_schedule_file_with_an_invalid_line_is_refused_in_the_terminal() {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let option = format!("--schedule={}", file.path().display());
    for (line, why) in [
        ("0 at 900 ms: crsh", "line 2: unknown action"),
        ("client at 9 ms: calls pot x", "`client at 9 ms: calls pot x`: expected"),
    ] {
        fs::write(&file, format!("# A remark.\n{line}\n")).expect("it can be written");
        assert_contains_all(
            &run_lab_expecting_refusal(2, &["play", "3A", "--no-browser", &option]),
            &[why],
        );
    }
}
