//! Compares what the stage of `lab play` shows with the trace of the same run.

use std::{collections::BTreeSet, fs};

use serde_json::{Value, json};
use test_support::{PlayPage, PlayServer, assert_contains_all};

use crate::recorded::{Exchange, Recorded, runs_to_compare, text, time};

/// How many messages with each caption are looked at in one run.
const MESSAGES_PER_CAPTION: usize = 5;

/// Opens the page of a server, in the browser if there is one already.
fn open_stage<'a>(
    browser: &'a mut Option<PlayPage>,
    served: &PlayServer,
) -> Option<&'a mut PlayPage> {
    match browser {
        Some(stage) => stage.navigate_to(&served.address),
        None => *browser = PlayPage::open(served),
    }
    browser.as_mut()
}

#[test]
fn captions_leaders_and_shards_agree_with_the_trace() {
    let (mut browser, mut captions) = (None, BTreeSet::new());
    for (test, passes) in runs_to_compare() {
        let (run, served) =
            (Recorded::new(test, passes, &[]), PlayServer::new(&[test, "--seed=1"]));
        let Some(stage) = open_stage(&mut browser, &served) else { return };
        assert_eq!(stage.text("#outcome").starts_with('✓'), passes, "{test}");
        captions.extend(check_stage(stage, &run, test));
    }
    let all = ["I lead", "my vote", "no vote", "ok", "refused", "vote for me", "write this"];
    assert_eq!(captions, all.into(), "the runs must have messages of every kind");
}

/// These schedules make a crashed instance commit, and assign a shard twice before it has moved.
#[test]
fn the_stage_shows_nothing_that_did_not_happen() {
    let stuck = "client 0 at 600 ms: calls join 100\nserver-100-0 at 900 ms: crash\nserver-100-1 at 900 ms: crash\n\
        client 0 at 1000 ms: calls join 101\nclient 0 at 1200 ms: calls leave 100\n";
    let mut browser = None;
    for (test, schedule) in [
        (
            "3A/TestPlay3A",
            "client 0 at 800 ms: calls put x 1\nclient 1 at 1000 ms: calls append x 2\n0 at 1003 ms: crash\n",
        ),
        ("4A/TestPlay4A", "client at 800 ms: calls join 100\nclient at 900 ms: calls join 101\n"),
        ("4B/TestPlay4B", stuck),
    ] {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        fs::write(&file, schedule).expect("it can be written");
        let option = format!("--schedule={}", file.path().display());
        let (run, served) =
            (Recorded::new(test, true, &[&option]), PlayServer::new(&[test, &option]));
        let Some(stage) = open_stage(&mut browser, &served) else { return };
        check_stage(stage, &run, test);
        assert_eq!(run.shards_at(u64::MAX).is_empty(), test.starts_with('3'), "{test}");
    }
}

/// Compares the stage with the trace at many moments. Returns the captions that it has compared.
fn check_stage(stage: &mut PlayPage, run: &Recorded, test: &str) -> Vec<&'static str> {
    for now in run.moments(&["LEADER", "CRASH", "SHARD"], 40) {
        // The events of one millisecond are spread over it.
        let shown = stage.visit.evaluate(&format!(
            "goToMoment({now} + 999); ((all) => [all('.server.leader').map((one) => one.dataset.server).sort(),
               all('#shards:not([hidden]) .entry').map((one) => [Number(one.textContent) || 0, !one.matches('.committed')])
             ])((selector) => [...document.querySelectorAll(selector)])"
        ));
        let mut shards = run.shards_at(now);
        // Lab 4A has no groups, so no data moves.
        shards.iter_mut().for_each(|(_, awaits)| *awaits &= !test.starts_with("4A"));
        assert_eq!(shown, json!([run.leaders_at(now), shards]), "{test} at {now}");
    }
    let mut compared = Vec::new();
    for exchange in run.exchanges() {
        for (name, [leaves, arrives], caption) in expected_captions(&exchange) {
            let is_needed =
                compared.iter().filter(|other| **other == caption).count() < MESSAGES_PER_CAPTION;
            // A message is certainly on the stage between two different milliseconds.
            if is_needed && time(leaves) < time(arrives) {
                let selector = json!(format!("[data-message='{name}'] .words"));
                let look = format!(
                    "goToMoment({} - 1); document.querySelector({selector})?.textContent",
                    time(arrives)
                );
                assert_eq!(stage.visit.evaluate(&look), caption, "{test}: {name}");
                compared.push(caption);
            }
        }
    }
    stage.assert_no_errors();
    compared
}

/// Returns the name, the first and last event, and the caption of a request of the reference's Raft
/// and of its reply, if both have arrived.
fn expected_captions<'a>(
    Exchange { name, steps }: &Exchange<'a>,
) -> Vec<(String, [&'a Value; 2], &'static str)> {
    if !steps.contains_key("return") {
        return Vec::new();
    }
    let [request, reply] = ["send", "reply"].map(|step| text(steps[step], "says"));
    let (asks, answers) = if name.starts_with("request_vote") {
        ("vote for me", if reply.contains("vote_granted=true") { "my vote" } else { "no vote" })
    } else if name.starts_with("append_entries") {
        let term = |text: &'a str| text.split([' ', '(']).find(|word| word.starts_with("term="));
        let is_accepted = reply.contains("success=true")
            || reply.contains("conflict=-") && term(reply) == term(request);
        (
            if request.contains("entries[]") { "I lead" } else { "write this" },
            if is_accepted { "ok" } else { "refused" },
        )
    } else {
        return Vec::new();
    };
    vec![
        (name.clone(), [steps["send"], steps["deliver"]], asks),
        (format!("reply to {name}"), [steps["reply"], steps["return"]], answers),
    ]
}

/// The description of this page promises a late copy of a request, and an answer from the server
/// that has restarted.
#[test]
fn a_duplicated_request_is_on_the_stage() {
    let schedule = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/pages/3B.schedule");
    let served = PlayServer::new(&["3B", "--schedule", schedule]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.visit.evaluate("goToMoment(2300000)");
    assert_eq!(stage.text("[data-message$='submit 3 from client 1 to 0'] .words"), "a late copy");
    stage.visit.evaluate("goToMoment(end.plain)");
    assert_eq!(stage.leader_name(), "1");
}

/// A new leader gets far ahead of one that is cut off with an entry of its own.
#[test]
fn the_table_of_logs_shows_a_conflicting_entry() {
    let served = PlayServer::new(&["2A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    let old = stage.leader_name();
    let commands: String =
        (0..12).map(|n| format!("client at {} ms: calls start c{n}\n", 2000 + 10 * n)).collect();
    stage.add_lines(&format!(
        "{old} at 700 ms: cut\nclient at 710 ms: calls start lost\n{commands}"
    ));
    stage.visit.evaluate("goToMoment(end.plain)");
    let first_entries = "[...document.querySelectorAll('#logs tr:has(td)')].map((row) => row.querySelector('.entry')?.title).sort()";
    let committed = "entry 1 of term 2, committed";
    assert_eq!(
        stage.visit.evaluate(first_entries),
        json!(["entry 1 of term 1", committed, committed])
    );
    assert_contains_all(&stage.text("#logs tr"), &["1…"]);
}

#[test]
fn a_value_is_marked_if_and_only_if_it_is_cut_short() {
    let served = PlayServer::new(&["3A"]);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    stage.disable_autoplay();
    let long = "v".repeat(83);
    stage.add_lines(&format!(
        "extra client at 700 ms: calls put y a[1]\nextra client at 710 ms: calls get y\n\
         client 1 at 1500 ms: calls put z {long}\nclient 1 at 1600 ms: calls get z"
    ));
    stage.visit.evaluate("goToMoment(end.plain)");
    let expected = [
        "client 0 Get x ✓ 12",
        &format!("client 1 Get z ✓ …{}", &long[..40]),
        "extra client (client 2) Get y ✓ a[1]",
    ];
    assert_eq!(stage.text("#clients"), expected.concat());
}
