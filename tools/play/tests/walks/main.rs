//! Tests the page of `lab play` in a real browser. If no browser is installed, the tests print a
//! note and pass.
//!
//! The tests click on what is visible, and wait only for conditions, never for a fixed time. `make
//! check-zoo` has the tests that need a buggy solution, and `make check-handout` those that edit
//! source files.

mod diagram;
mod file;
mod fingers;
mod recorded;
mod results;
mod stage;
mod verdicts;

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    process::{Command, Stdio},
};

use serde_json::Value;
use test_support::{BrowserPage, PlayPage, PlayServer, for_each_play_page, play_figure_8};

/// A script may read the address and close the pipe. The server keeps running, because it prints
/// nothing more.
#[test]
fn the_server_prints_only_its_address() {
    let mut command = Command::new(test_support::lab_program_path());
    command.args(["play", "--no-browser", "2A"]).stdout(Stdio::piped());
    let mut program = command.spawn().expect("lab can be started");
    let (mut said, mut address) =
        (BufReader::new(program.stdout.take().expect("it was asked for")), String::new());
    said.read_line(&mut address).expect("it says where it is");
    let (host, path) = address
        .trim()
        .strip_prefix("http://")
        .and_then(|rest| rest.split_once('/'))
        .expect("an address");
    let mut page = TcpStream::connect(host).expect("it listens");
    write!(page, "GET /{path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")
        .expect("it listens");
    let mut answer = String::new();
    page.read_to_string(&mut answer).expect("it answers");
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    program.kill().expect("a child of ours");
    program.wait().expect("a child of ours");
    let mut rest = String::new();
    said.read_to_string(&mut rest).expect("the pipe is closed");
    assert_eq!(rest, "");
}

/// Two clicks crash the leader and show a new one, and one more click undoes that.
#[test]
fn two_clicks_crash_the_leader_and_show_a_new_one() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    let first = stage.leader_name();
    stage.visit.click(".server.leader");
    stage.visit.click("#acts button");
    let leader = "document.querySelector('.server.leader')?.dataset.server";
    stage.visit.wait_for(&format!("({leader} ?? '{first}') !== '{first}'"));
    assert!(stage.is_true(&format!("document.querySelector(`[data-server='{first}'].down`)")));
    assert_eq!(stage.visit.evaluate("document.querySelectorAll('#lines li').length"), 1);
    stage.visit.click("#undo");
    stage
        .visit
        .wait_for(&format!("{leader} === '{first}' && !document.querySelector('#lines li')"));
}

/// In every part of Lab 2, a user can drop a message, crash the leader, undo that, and try a
/// different fault instead.
#[test]
fn a_user_can_inject_and_undo_faults_in_lab_2() {
    for_each_play_page(&["2A", "2B", "2C", "2D"], inject_and_undo_faults);
}

/// In Labs 3 and 4, a user can drop a message, crash the leader, undo that, and try a different
/// fault instead.
#[test]
fn a_user_can_inject_and_undo_faults_in_labs_3_and_4() {
    for_each_play_page(&["3A", "3B", "4A", "4B"], inject_and_undo_faults);
}

/// Drops a message, crashes the leader and undoes both by clicking, and checks the page each time.
fn inject_and_undo_faults(stage: &mut PlayPage, part: &str) {
    assert_eq!(stage.visit.evaluate("answer.failure"), Value::Null, "{part}");
    assert_eq!(
        stage.visit.evaluate("[...document.querySelectorAll('#lines li:not(.done) textarea')].map((one) => one.value).join()"),
        "",
        "{part}: every line of the default schedule must take effect"
    );
    // Click the last message, because its dot is on top if several dots overlap.
    let last = ".message:last-child";
    let name = stage.visit.evaluate(&format!("document.querySelector('{last}').dataset.message"));
    let name = name.as_str().expect("it has a name").to_owned();
    stage.click_menu_item(last, ": lost");
    let last = "document.querySelector('#lines li:last-child textarea').value";
    assert_eq!(stage.visit.evaluate(last), format!("{name}: lost"), "{part}");
    assert!(stage.is_true("messages.why.some((why) => strings[why] === 'request lost')"), "{part}");
    let leader = stage.leader_name();
    stage.click_server_menu_item(&leader, ": crash");
    stage.step_until(&format!("document.querySelector(`[data-server='{leader}'].down`)"));
    let group = format!("data.lanes.find((lane) => lane.name === '{leader}').group");
    stage.click_until("#election", &format!(
        "data.lanes.some((lane, at) => lane.group === {group} && lane.kind === 'server' && serverStateAt(at, playbackState.now).role === 'leader')"
    ));
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 1");
    assert_eq!(
        stage.visit.evaluate(last),
        format!("{name}: lost"),
        "{part}: undo must remove only the crash, and keep the lost message"
    );
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 0");
    stage.click_server_menu_item(&leader, ": cut");
    assert_eq!(
        stage.visit.evaluate("triedSchedules.map((one) => one.parent).join()"),
        "-1,0,1,0",
        "{part}: another branch"
    );
}

/// At the end of each lab's default schedule, the page shows that the clients got their answers.
#[test]
fn the_page_shows_that_clients_received_replies() {
    for_each_play_page(&["2B", "3A", "4B"], |stage, part| {
        let is_seen = match part {
            "2B" => "logsAt.some((list) => lastItem(list)?.length > 0)",
            _ => "clients.textContent.includes('✓')",
        };
        stage.visit.evaluate("goToMoment(end.plain)");
        assert!(stage.is_true(is_seen), "{part}");
        assert!(!stage.is_true("document.querySelector('.server.down')"), "{part}");
        assert!(!stage.is_true("operations.some((operation) => operation.to === null)"), "{part}");
    });
}

/// For the failed run from the debugging guide, the page shows the cause: no majority is connected.
/// The last links are cut by the second event that a search for `partition` finds.
#[test]
fn a_failed_run_shows_its_cause() {
    let served = PlayServer::new(&["TestFixtureNoMajority3A", "--seed=1"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    assert_eq!(stage.text("#outcome"), "✕ test took longer than 120 seconds");
    assert!(
        stage.is_true("strings[ev.name[firstEventAfter(playbackState.now) - 1]] === 'failure'")
    );
    stage.visit.press_key("/");
    stage.visit.type_text("partition");
    stage.visit.press_key("Enter");
    stage.visit.press_key("Enter");
    assert_eq!(stage.visit.evaluate("document.querySelectorAll('.link.cut').length"), 8);
    assert_eq!(
        stage.visit.evaluate("document.querySelectorAll('.link:not(.cut)[data-link]').length"),
        2
    );
    // In Lab 4B, shards never arrive because their old group has lost its majority.
    let served = PlayServer::new(&["TestFixtureStuckShard4B", "--seed=1"]);
    stage.navigate_to(&served.address);
    assert_eq!(stage.text("#outcome"), "✕ get('0') has no answer after 3 s");
    let cut =
        "[...document.querySelectorAll('.server.cut')].map((one) => one.dataset.server).join()";
    assert_eq!(stage.visit.evaluate(cut), "server-100-0,server-100-1");
    assert_eq!(
        stage.visit.evaluate("document.querySelectorAll('#shards .entry:not(.committed)').length"),
        10
    );
}

/// Keys that are typed into the request field are text, not shortcuts, and Enter sends the request.
#[test]
fn a_client_request_can_be_typed() {
    let served = PlayServer::new(&["3A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.visit.evaluate("element('call').select()");
    stage.visit.type_text("append x 12");
    stage.visit.press_key("Enter");
    stage.visit.wait_for("triedSchedules.length === 2");
    assert!(stage.is_true("lastItem(runRequest.lines).text.endsWith(': calls append x 12')"));
    stage.visit.evaluate("goToMoment(end.plain)");
    assert!(stage.is_true("operations.length === 4 && operations.every((one) => one.to !== null)"));
}

/// The search starts at the time that is shown, and its result is added to the tried schedules. Any
/// lost reply makes the counter count twice. The first reply has already arrived at that time, so
/// the search must drop the second.
#[test]
fn a_search_starts_at_the_shown_time() {
    let served = PlayServer::new(&["TestWorldCounter", "--seed=1"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.visit.evaluate("goToMoment(plain[messages.back[0]])");
    stage.visit.click("#find");
    stage.visit.wait_for("triedSchedules.length === 2 && searched.textContent");
    assert!(stage.is_true(
        "lastItem(runRequest.lines).text === 'reply to add 2 from client to counter: lost'"
    ));
    assert_eq!(stage.text("#outcome"), "✕ the counter was asked to add 2 times, but it counts 3");
    assert!(
        stage.is_true("triedSchedules[1].parent === 0 && finder.disabled"),
        "the search must be disabled for a run that already fails"
    );
    stage.assert_no_errors();
}

/// A search that finds nothing reports how much it has tried. It starts shortly before the end of a
/// run of the reference solution.
#[test]
fn a_search_reports_how_much_it_has_tried() {
    for_each_play_page(&["2A", "2C", "3A", "4A", "4B"], |stage, part| {
        stage.visit.evaluate("goToMoment(end.plain - 50000)");
        stage.visit.click("#find");
        stage.visit.wait_for("!finding && searched.textContent");
        let printed = stage.text("#searched");
        assert!(
            printed.contains(" schedules ") && printed.ends_with("none breaks an invariant."),
            "{part}: {printed}"
        );
        assert!(stage.is_true("triedSchedules.length === 1"), "{part}");
        stage.assert_no_errors();
    });
}

/// A running search is killed when the user stops it, reloads the page, or presses Ctrl-C.
#[cfg(target_os = "linux")]
#[test]
fn an_abandoned_search_is_killed() {
    let served = PlayServer::new(&["4B"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    stage.visit.click("#find");
    let processes = served.suspend_search();
    stage.visit.click("#find");
    stage.visit.wait_for("!finding && searched.textContent.startsWith('Stopped after ')");
    test_support::wait_until_all_exit(&processes);

    stage.visit.click("#find");
    let processes = served.suspend_search();
    stage.navigate_to(&served.address);
    test_support::wait_until_all_exit(&processes);

    stage.visit.click("#find");
    let processes = served.suspend_search();
    drop(served);
    test_support::wait_until_all_exit(&processes);
}

/// Dragging the end of an arrow to the right delays the message, and the runs with and without the
/// delay can be compared.
#[test]
fn dragging_an_arrow_delays_its_message_and_the_runs_can_be_compared() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    // Zoom in until an arrow is long enough to be dragged.
    (0..12).for_each(|_| stage.visit.press_key("+"));
    drag_arrow_end(&mut stage, BrowserPage::drag);
    stage.visit.click("#tries li:first-child button[aria-label^=Compare]");
    stage.visit.wait_for("element('compared').textContent.startsWith('The same until ')");
    assert!(
        stage.is_true("view.parted === playbackState.now"),
        "the page must show the time at which the two runs diverge"
    );
}

/// Drags the end of an arrow 60 pixels to the right, which must add a line to the schedule.
fn drag_arrow_end(stage: &mut PlayPage, drag: impl Fn(&mut BrowserPage, (f64, f64), (f64, f64))) {
    let arrow = "arrowsDrawn.find((one) => one.end === 'head' && one.x1 - one.x0 > DRAGGABLE_ARROW_PIXELS_MIN && one.x1 < view.width - 100)";
    stage.visit.wait_for(&format!("!waiting && {arrow}"));
    let place = stage.visit.evaluate(&format!(
        "(() => {{ const box = canvas.getBoundingClientRect(), one = {arrow}; return [box.x + one.x1, box.y + one.y1]; }})()"
    ));
    let [x, y] = [0, 1].map(|at| place[at].as_f64().expect("a number"));
    drag(&mut stage.visit, (x, y), (x + 60.0, y));
    stage.visit.wait_for("/: waits [1-9]\\d* ms$/.test(runRequest.lines[0]?.text)");
    assert!(stage.is_true("document.querySelector('#lines li.done')"));
}

/// Figure 8 can be played with clicks alone, and the reference does not commit an entry of an older
/// term by counting replicas.
#[test]
fn a_user_can_click_through_the_figure_8_scenario() {
    let served = PlayServer::new(&["2C"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    assert_eq!(play_figure_8(&mut stage), "✓ no invariant is broken");
}

/// The page works without a mouse. Tab selects the leader, Enter and the arrow keys crash it, and
/// `u` undoes the crash.
#[test]
fn the_page_works_with_the_keyboard_alone() {
    let served = PlayServer::new(&["2C"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    let is_leader = "document.activeElement.matches('.server.leader')";
    for _ in 0..100 {
        if stage.is_true(is_leader) {
            break;
        }
        stage.visit.press_key("Tab");
    }
    assert!(stage.is_true(is_leader), "Tab must reach the leader");
    for key in ["Enter", "ArrowDown", "Enter"] {
        stage.visit.press_key(key);
    }
    stage.visit.wait_for("triedSchedules.length === 2");
    assert!(stage.is_true("lastItem(runRequest.lines).text.endsWith(': crash for 500 ms')"));
    let has_crashed = "document.activeElement.matches('.server.down')";
    assert!(stage.is_true(has_crashed), "the keyboard focus must stay on that server");
    stage.visit.press_key("u");
    stage.visit.wait_for("current === 0 && runRequest.lines.length === 3");
}
