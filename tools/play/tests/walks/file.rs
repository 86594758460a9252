//! Tests saved pages, which are opened from disk with the network turned off.

use std::{fs, path::Path};

use test_support::{PlayPage, PlayServer, run_lab_expecting_code};

/// A JavaScript expression for all events of the current run, with their times, servers and
/// details.
const ALL_EVENTS_EXPRESSION: &str = "Array.from({ length: COUNT }, (_, at) => [ev.t[at], ev.lane[at], ...[ev.name, ev.label, ev.detail].map((column) => strings[column[at]])].join())";

/// Opens a file without a network. If there is no browser, prints a note and returns `None`.
fn open_page_offline(file: &Path) -> Option<PlayPage> {
    let mut stage = PlayPage::open_address(&format!("file://{}", file.display()))?;
    stage.visit.emulate_network_and_cpu(true, 1);
    stage.disable_autoplay();
    Some(stage)
}

/// In a saved page of one megabyte, a reader can crash the leader, drop a vote, do both, and undo.
/// The events equal those of `lab play` with the same schedule.
#[test]
fn a_saved_page_combines_two_faults_without_a_server() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("raft.html");
    run_lab_expecting_code(0, &["play", "2A", "--faults=2", "--save", &file.display().to_string()]);
    assert!(fs::metadata(&file).expect("it is written").len() <= 1_000_000);
    let Some(mut stage) = open_page_offline(&file) else { return };
    let first = stage.visit.evaluate(ALL_EVENTS_EXPRESSION);

    let leader = stage.leader_name();
    stage.click_server_menu_item(&leader, ": crash");
    stage.click_until(
        "#election",
        &format!(
            "!['', '{leader}'].includes(document.querySelector('.server.leader')?.dataset.server ?? '')"
        ),
    );
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 0");
    assert_eq!(stage.visit.evaluate(ALL_EVENTS_EXPRESSION), first);

    stage.click_until("#previous", "document.querySelector('[data-message^=request_vote]')");
    stage.click_menu_item("[data-message^=request_vote]", ": lost");
    stage.click_until("#next", "document.querySelector('.server.leader')");
    stage.click_server_menu_item(&leader, ": crash");
    let both = stage.visit.evaluate(ALL_EVENTS_EXPRESSION);
    let schedule = stage.visit.evaluate("formatScheduleLines(runRequest.lines)");
    assert_eq!(schedule.as_str().map(|text| text.lines().count()), Some(2), "{schedule}");
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 2 && runRequest.lines.length === 1");
    stage.assert_no_errors();

    let by_hand = folder.path().join("by-hand.schedule");
    fs::write(&by_hand, schedule.as_str().expect("a text")).expect("it can be written");
    let served =
        PlayServer::new(&["TestPlay2A", "--seed=1", "--schedule", &by_hand.display().to_string()]);
    stage.visit.emulate_network_and_cpu(false, 1);
    stage.navigate_to(&served.address);
    assert_eq!(stage.visit.evaluate(ALL_EVENTS_EXPRESSION), both);
}

/// The files from both save buttons open without the server.
#[test]
fn a_saved_page_opens_from_disk() {
    let served = PlayServer::new(&["2B"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    let leader = stage.leader_name();
    let pages = ["buildStandalonePage()", "fetchAllRuns().then(buildStandalonePage)"]
        .map(|page| stage.visit.evaluate(page));
    drop(served);
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    for (page, offers) in pages.iter().zip([0, 3]) {
        let file = folder.path().join("saved.html");
        fs::write(&file, page.as_str().expect("a page is text")).expect("it can be written");
        stage.navigate_to(&format!("file://{}", file.display()));
        assert_eq!(stage.leader_name(), leader);
        assert!(stage.is_true(
            "runRequest.lines.length === 3 && !document.querySelector('#lines input:enabled')"
        ));
        stage.visit.click(".server.leader");
        stage.visit.wait_for("!acts.hidden");
        assert_eq!(stage.visit.evaluate("acts.querySelectorAll('button').length"), offers);
    }
}

/// Clicks through each choice of Figure 8, and compares the final logs with the documentation. A
/// log is written as the terms of its entries, and a star marks a committed entry.
#[test]
fn figure_8_ends_with_the_documented_logs() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("figure-8.html");
    let schedule = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/pages/2C.schedule");
    run_lab_expecting_code(
        0,
        &[
            "play",
            "2C",
            "--faults=0",
            "--schedule",
            schedule,
            "--save",
            &file.display().to_string(),
        ],
    );
    let Some(mut stage) = open_page_offline(&file) else { return };
    let logs = "serverLanes().map((lane) => { const { length, commit, termOf } = serverStateAt(lane, end.plain);
        return Array.from({ length }, (_, at) => termOf(at + 1) + (at < commit ? '*' : '')).join(' '); }).join()";
    for (choices, expected) in [
        (&[1][..], "1*,1*,1*,1*,1*"),
        (&[2, 1], "2*,2*,2*,2*,2*"),
        (&[2, 2], "1,1,1,2,1"),
        (&[2, 2, 1], "2,2,2,2,2"),
        (&[2, 2, 2], "1* 3*,1* 3*,1* 3*,1* 3*,1* 3*"),
    ] {
        stage.navigate_to(&format!("file://{}", file.display()));
        for (done, choice) in choices.iter().enumerate() {
            stage.visit.click(&format!("#choices button:nth-child({choice})"));
            stage.visit.wait_for(&format!("triedSchedules.length === {}", done + 2));
        }
        assert_eq!(stage.visit.evaluate(logs), expected, "{choices:?}");
    }
}
