//! The verdict on the page belongs to the schedule on the page, and the user's faults survive
//! mistakes. `make check-handout` has the tests that edit source files.

use std::fs;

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
