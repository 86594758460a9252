//! Pages that need no server: opened from disk, with the network off.

use std::{fs, path::Path};

use test_support::{Served, Stage, expect};

/// Every event of the run that is shown, with its time, its server, and all that is said of it.
const EVENTS: &str = "Array.from({ length: COUNT }, (_, at) => [ev.t[at], ev.lane[at], ...[ev.name, ev.label, ev.detail].map((column) => strings[column[at]])].join())";

/// A file as somebody opens it who has nothing else. `None`, said on stderr, without a browser.
fn opened(file: &Path) -> Option<Stage> {
    let mut stage = Stage::at(&format!("file://{}", file.display()))?;
    stage.visit.suffers(true, 1);
    stage.stands_still();
    Some(stage)
}

/// Goal: a reader who has a browser and one file of a megabyte can crash the leader, lose a vote, do both, and go back; and sees what the code does. Method: the
/// events are those of `lab play` by the same schedule.
#[test]
fn two_faults_need_no_server() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("raft.html");
    expect(0, &["play", "2A", "--faults=2", "--save", &file.display().to_string()]);
    assert!(fs::metadata(&file).expect("it is written").len() <= 1_000_000);
    let Some(mut stage) = opened(&file) else { return };
    let first = stage.visit.ask(EVENTS);

    let leader = stage.leader();
    stage.server(&leader, ": crash");
    stage.clicks_until(
        "#election",
        &format!(
            "!['', '{leader}'].includes(document.querySelector('.server.leader')?.dataset.server ?? '')"
        ),
    );
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 0");
    assert_eq!(stage.visit.ask(EVENTS), first);

    stage.clicks_until("#previous", "document.querySelector('[data-message^=request_vote]')");
    stage.does("[data-message^=request_vote]", ": lost");
    stage.clicks_until("#next", "document.querySelector('.server.leader')");
    stage.server(&leader, ": crash");
    let both = stage.visit.ask(EVENTS);
    let schedule = stage.visit.ask("textOf(order.lines)");
    assert_eq!(schedule.as_str().map(|text| text.lines().count()), Some(2), "{schedule}");
    stage.visit.click("#undo");
    stage.visit.wait_for("current === 2 && order.lines.length === 1");
    stage.is_well();

    let by_hand = folder.path().join("by-hand.schedule");
    fs::write(&by_hand, schedule.as_str().expect("a text")).expect("it can be written");
    let served =
        Served::new(&["TestPlay2A", "--seed=1", "--schedule", &by_hand.display().to_string()]);
    stage.visit.suffers(false, 1);
    stage.go(&served.address);
    assert_eq!(stage.visit.ask(EVENTS), both);
}

/// Goal: a student's run can be handed in, or sent to a friend. Method: what the two buttons save is opened without the server.
#[test]
fn a_saved_page_opens_from_disk() {
    let served = Served::new(&["2B"]);
    let Some(mut stage) = Stage::open(&served) else { return };
    let leader = stage.leader();
    let pages = ["savedPage()", "allRuns().then(savedPage)"].map(|page| stage.visit.ask(page));
    drop(served);
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    for (page, offers) in pages.iter().zip([0, 3]) {
        let file = folder.path().join("saved.html");
        fs::write(&file, page.as_str().expect("a page is text")).expect("it can be written");
        stage.go(&format!("file://{}", file.display()));
        assert_eq!(stage.leader(), leader);
        assert!(
            stage.holds(
                "order.lines.length === 3 && !document.querySelector('#lines input:enabled')"
            )
        );
        stage.visit.click(".server.leader");
        stage.visit.wait_for("!acts.hidden");
        assert_eq!(stage.visit.ask("acts.querySelectorAll('button').length"), offers);
    }
}

/// Goal: what the documentation says of Figure 8 is what happens. Method: each choice is clicked on, and the logs at the end have entries of these terms; a
/// star: committed.
#[test]
fn figure_8_ends_as_its_text_says() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let file = folder.path().join("figure-8.html");
    let schedule = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/pages/2C.schedule");
    expect(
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
    let Some(mut stage) = opened(&file) else { return };
    let logs = "serverLanes().map((lane) => { const { length, commit, termOf } = serverAt(lane, end.plain);
        return Array.from({ length }, (_, at) => termOf(at + 1) + (at < commit ? '*' : '')).join(' '); }).join()";
    for (choices, expected) in [
        (&[1][..], "1*,1*,1*,1*,1*"),
        (&[2, 1], "2*,2*,2*,2*,2*"),
        (&[2, 2], "1,1,1,2,1"),
        (&[2, 2, 1], "2,2,2,2,2"),
        (&[2, 2, 2], "1* 3*,1* 3*,1* 3*,1* 3*,1* 3*"),
    ] {
        stage.go(&format!("file://{}", file.display()));
        for (done, choice) in choices.iter().enumerate() {
            stage.visit.click(&format!("#choices button:nth-child({choice})"));
            stage.visit.wait_for(&format!("tries.length === {}", done + 2));
        }
        assert_eq!(stage.visit.ask(logs), expected, "{choices:?}");
    }
}
