//! Tests saved pages, which are opened from disk with the network turned off.

use std::{fs, path::Path};

use test_support::{PlayPage, PlayServer, run_lab_expecting_code};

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
    let first = stage.events();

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
    assert_eq!(stage.events(), first);

    stage.click_until("#previous", "document.querySelector('[data-message^=request_vote]')");
    stage.click_menu_item("[data-message^=request_vote]", ": lost");
    stage.click_until("#next", "document.querySelector('.server.leader')");
    stage.click_server_menu_item(&leader, ": crash");
    let both = stage.events();
    let schedule = stage.visit.evaluate("formatScheduleLines(runRequest.lines)");
    assert_eq!(schedule.as_str().map(|text| text.lines().count()), Some(2), "{schedule}");
    assert_eq!(stage.visit.evaluate("document.querySelectorAll('#lines .done').length"), 2);
    // The second fault was recorded only in runs with the first, which therefore cannot be removed.
    stage.visit.wait_for("document.querySelector('#lines li:last-child button:enabled')");
    let offered = "Promise.all([...document.querySelectorAll('#lines button')].map(async (button, place) =>
        button.disabled !== await isRunInSavedPage(runRequest.lines.toSpliced(place, 1)))).then(String)";
    assert_eq!(stage.visit.evaluate(offered), "true,true");
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 2 && runRequest.lines.length === 1");
    stage.assert_no_errors();

    let by_hand = folder.path().join("by-hand.schedule");
    fs::write(&by_hand, schedule.as_str().expect("a text")).expect("it can be written");
    let served =
        PlayServer::new(&["TestPlay2A", "--seed=1", "--schedule", &by_hand.display().to_string()]);
    stage.visit.emulate_network_and_cpu(false, 1);
    stage.navigate_to(&served.address);
    assert_eq!(stage.events(), both);
}

/// The files from both save buttons open without the server.
#[test]
fn a_saved_page_opens_from_disk() {
    let served = PlayServer::new(&["2B"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    let leader = stage.leader_name();
    let events = stage.events();
    let pages = ["#save-page", "#save-all"].map(|button| stage.click_and_receive(button));
    drop(served);
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    for (page, offers) in pages.iter().zip([0, 3]) {
        let file = folder.path().join("saved.html");
        fs::write(&file, page).expect("it can be written");
        stage.navigate_to(&format!("file://{}", file.display()));
        assert_eq!((stage.leader_name(), stage.events()), (leader.clone(), events.clone()));
        assert_eq!(stage.text("#kept"), "", "a saved page must not show the progress of saving");
        assert!(stage.is_true(
            "runRequest.lines.length === 3 && !document.querySelector('#lines input:enabled')"
        ));
        stage.visit.click(".server.leader");
        stage.visit.wait_for("!acts.hidden");
        assert_eq!(stage.visit.evaluate("acts.querySelectorAll('button').length"), offers);
        assert_eq!(stage.text("#about").contains("crash a server"), offers > 0);
        stage.navigate_to(&format!("file://{}?again#t=1.2", file.display()));
        assert_eq!(stage.text("#now"), "1.200 s");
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
    stage.visit.click("#play");
    stage.visit.wait_for("!playbackState.playing");
    assert_eq!(stage.text("#now"), "0.640 s", "playback must stop for the first choice");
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

/// The description of this run asks the reader to crash a follower, and promises a snapshot for it.
#[test]
fn a_follower_that_starts_again_gets_a_snapshot() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("2D.html");
    run_lab_expecting_code(0, &["play", "2D", "--save", &file.display().to_string()]);
    let Some(mut stage) = open_page_offline(&file) else { return };
    let has_snapshot = |stage: &mut PlayPage| stage.events().concat().contains("installs snapshot");
    assert!(!has_snapshot(&mut stage));
    stage.click_menu_item(".server.follower", ": crash for 500 ms");
    assert!(has_snapshot(&mut stage));
}

/// A saved page lacks the faults of most heartbeats and moments, and offers others in their place.
#[test]
fn a_label_in_a_saved_page_names_the_fault_that_it_adds() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("2A.html");
    run_lab_expecting_code(0, &["play", "2A", "--save", &file.display().to_string()]);
    let Some(mut stage) = open_page_offline(&file) else { return };
    let heartbeat = |number| format!("[data-message='append_entries {number} from 0 to 1']");
    let first_sent =
        "plain[messages.send.find((_, m) => nameOfMessage(m) === 'append_entries 1 from 0 to 1')]";
    for (micros, target, expected) in [
        (first_sent, heartbeat(1), "drop it: append_entries 1 from 0 to 1: lost"),
        (
            "624500",
            heartbeat(2),
            "drop a similar one (append_entries 6): append_entries 6 from 0 to 1: lost",
        ),
        ("624500", ".server.leader".to_owned(), "crash it (at 1.025 s): 0 at 1025 ms: crash"),
    ] {
        stage.visit.evaluate(&format!("closeMenu(); goToMoment({micros})"));
        stage.visit.click(&target);
        stage.visit.wait_for("!acts.hidden");
        let first =
            "((item) => `${item.textContent}: ${item.title}`)(acts.querySelector('button'))";
        assert_eq!(stage.visit.evaluate(first), expected);
    }
}

/// The counter fails the run long before the schedule's last line, as an unwritten lab would.
#[test]
fn a_run_that_fails_before_its_last_line_can_be_saved() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let [schedule, page] =
        ["schedule", "page.html"].map(|name| folder.path().join(name).display().to_string());
    let lines = "#> Twice.\nreply to add 2 from client to counter: lost\n\
        add 8 from client to counter: lost\n#>> Late.\nadd 9 from client to counter: lost\n";
    fs::write(&schedule, lines).expect("it can be written");
    let arguments =
        ["play", "TestWorldCounter", "--faults=0", "--schedule", &schedule, "--save", &page];
    run_lab_expecting_code(0, &arguments);
    test_support::assert_contains_all(
        &fs::read_to_string(page).expect("it is saved"),
        &["it counts 3"],
    );
}

/// Only a line that the run never reaches prevents saving, and only in a step with a description.
#[test]
fn a_step_with_a_redundant_line_can_be_saved() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let [schedule, page] =
        ["schedule", "page.html"].map(|name| folder.path().join(name).display().to_string());
    let arguments = |test| ["play", test, "--faults=0", "--schedule", &schedule, "--save", &page];
    let reconnect_all = "#> Cut.\n0 at 900 ms: cut\n#>> Reconnect.\n0 at 1200 ms: reconnect\n\
        1 at 1200 ms: reconnect\n2 at 1200 ms: reconnect\n";
    for (test, lines) in [
        ("2A", reconnect_all),
        ("2A", "#> Start.\n#>>\n7 at 900 ms: crash\n"),
        ("TestInitialElection2A", "#> Start.\n#>> This test has three servers.\nservers: 4\n"),
    ] {
        fs::write(&schedule, lines).expect("it can be written");
        run_lab_expecting_code(0, &arguments(test));
    }
    fs::write(&schedule, "#> Start.\n#>> Crash.\n7 at 900 ms: crash\n").expect("it can be written");
    test_support::assert_contains_all(
        &test_support::run_lab_expecting_refusal(5, &arguments("2A")),
        &["had no effect on the run: 7 at 900 ms: crash"],
    );
}
