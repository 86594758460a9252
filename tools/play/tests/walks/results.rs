//! Every line of a schedule ends in a result that the page shows, and no action that a page offers
//! makes the reference solution fail.

use rand::{RngExt, SeedableRng, rngs::SmallRng};
use serde_json::json;
use test_support::{PlayPage, for_each_play_page, includes_repetitions};

/// The playable parts of Spring 2022, and Raft of Spring 2026.
const PARTS: [&str; 9] = ["2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B", "raft1"];
/// The number of random actions that are added to one schedule.
const ACTIONS_PER_SEED: usize = 8;

/// Returns the schedule's lines whose elements match `selector`, each with its visible result.
fn results(stage: &mut PlayPage, selector: &str) -> Vec<String> {
    let lines = stage.visit.evaluate(&format!(
        "[...document.querySelectorAll('#lines li{selector}')].map(({{ children }}) => `${{children[1].value}} => ${{children[3].innerText}}`)"
    ));
    serde_json::from_value(lines).expect("a list of texts")
}

/// Sends a request with the button *ask now*, and waits for the run.
fn ask(stage: &mut PlayPage, request: &str) {
    stage.visit.evaluate(&format!("element('call').value = {}", json!(request)));
    stage.visit.click("#ask button");
    stage.visit.evaluate("turn");
}

/// Returns the request that the page has filled in, and those that the manual lists for the part.
fn suggested_requests(stage: &mut PlayPage, part: &str) -> Vec<String> {
    let manual = include_str!("../../../../docs/src/play.md");
    let of_part = |part: &str| {
        let command = format!("`make play-{part}`");
        let row = manual.lines().find(|row| row.starts_with('|') && row.contains(&command));
        let cell = row.and_then(|row| row.split('|').nth(3)).expect("the part has a row");
        cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>()
    };
    if stage.is_true("element('ask').hidden") {
        return of_part(part);
    }
    // The row of this part refers to an earlier row.
    let inherited = if part == "4B" { of_part("3A") } else { Vec::new() };
    let filled_in = stage.visit.evaluate("element('call').value");
    [vec![filled_in.as_str().expect("a text").to_owned()], of_part(part), inherited].concat()
}

#[test]
fn each_line_shows_what_became_of_it() {
    let (never, waiting) = ("had no effect in this run", "still waiting when the run ends");
    let interrupted = "begun, but another line or the test ended or replaced it";
    for_each_play_page(&["2A", "3A", "4B"], |stage, part| {
        let lines: &[(&str, &str)] = match part {
            "2A" => &[
                ("servers: 4", "done"),
                ("client at 9 ms: calls start a", "refused: no server is the leader"),
                ("client at 900 ms: calls start a on 1", "refused: server 1 is not the leader"),
                ("client at 900 ms: calls start a on 0", "done: entry 1 on server 0"),
                ("1 at 1 s: crash for 100 ms", interrupted),
                ("1 at 1.05 s: crash", "done"),
                ("1 at 1.05 s: crash", never),
                ("2 at 1 s: reconnect", never),
                ("2 at 2 s: crash for 5 s", "done"),
                ("3 at 2 s: cut for 200 s", "begun, but the run ends first"),
                ("0 to 3 at 1 s: crash", "refused: a link can only be cut or reconnected"),
                (
                    "7 at 1 s: crash",
                    "had no effect, because there is no server `7`; the servers are 0, 1, 2, 3",
                ),
                ("0 at 9: crash", "had no effect, because `9` is not a time such as 900 ms"),
                ("append_entries 2 from 0 to 2: waits 9 s", waiting),
            ],
            "3A" => &[
                ("1 at 1300 ms: crash", "done"),
                ("2 at 1300 ms: crash", "done"),
                ("client 0 at 1400 ms: calls get x", waiting),
                (
                    "client 0 at 1500 ms: calls get x",
                    "not sent, because this client still waits for an earlier answer",
                ),
            ],
            _ => &[
                ("servers: 4", never),
                ("ctrler0 at 1200 ms: crash", "done"),
                ("ctrler0 at 1300 ms: restart", "done"),
                ("client 2 at 1000 ms: calls join 100", "refused: group 100 has already joined"),
            ],
        };
        stage.add_lines(&lines.iter().map(|(line, _)| *line).collect::<Vec<_>>().join("\n"));
        assert_eq!(stage.text("#outcome"), "✓ no invariant is broken", "{part}");
        let expected: Vec<_> =
            lines.iter().map(|(line, text)| format!("{line} => {text}")).collect();
        assert_eq!(results(stage, &format!(":nth-last-child(-n+{})", lines.len())), expected);
    });
}

/// Without a majority no request is answered, so none may have to wait for another.
#[test]
fn a_request_is_sent_while_an_earlier_one_waits() {
    for_each_play_page(&["3A", "4B"], |stage, part| {
        let (prefix, request) = if part == "3A" { ("", "get x") } else { ("ctrler", "leave 100") };
        stage.add_lines(&format!("{prefix}1 at 1800 ms: crash\n{prefix}2 at 1800 ms: crash"));
        for _ in 0..2 {
            stage.visit.evaluate("goToMoment(1900000)");
            ask(stage, request);
        }
        let unanswered = "operations.filter(({ to }) => to === null).map(({ from }) => ev.t[from])";
        assert_eq!(stage.visit.evaluate(unanswered), json!([1_901_000, 1_901_000]), "{part}");
    });
}

/// Each request is made at the moment at which the page opens. The one that the page fills in must
/// also be accepted there, and must not spoil the page's own requests.
#[test]
fn every_suggested_request_passes_on_the_reference() {
    for_each_play_page(&PARTS, |stage, part| {
        let opening = stage.visit.evaluate("playbackState.now");
        for (place, request) in suggested_requests(stage, part).iter().enumerate() {
            stage.visit.evaluate(&format!("goToMoment({opening})"));
            ask(stage, request);
            assert_eq!(stage.text("#outcome"), "✓ no invariant is broken", "{part}: {request}");
            let unexpected = if place == 0 { ":not(.done)" } else { ":not(.done, .refused)" };
            assert_eq!(results(stage, unexpected), [""; 0], "{part}: {request}");
        }
    });
}

/// Clicks a random item in the menu of a random server, link or message, if that menu has any.
fn choose_from_a_menu(stage: &mut PlayPage, rng: &mut SmallRng) {
    let selector = [".server", ".server", ".link-hit", ".message"][rng.random_range(0..4)];
    let [message, target, item] = rng.random::<[u16; 3]>();
    stage.visit.evaluate(&format!(
        "(async (pick) => {{
           if ('{selector}' === '.message') {{
             const step = pick([...messages.send, ...messages.reply].filter((at) => at >= 0 && plain[at] < end.plain - 50000), {message});
             goToMoment(plain[step]);
           }}
           pick(document.querySelectorAll('{selector}'), {target})?.dispatchEvent(new MouseEvent('click'));
           await new Promise((done) => setTimeout(done));
           if (!acts.hidden) pick(acts.querySelectorAll('button'), {item})?.click();
           closeMenu();
           await turn;
         }})((list, number) => list[number % list.length])"
    ));
}

/// Adds random actions to the page's schedule, and then ends all faults.
fn apply_random_actions(stage: &mut PlayPage, part: &str, seed: u64) {
    let (mut rng, requests) = (SmallRng::seed_from_u64(seed), suggested_requests(stage, part));
    let check = |stage: &mut PlayPage, unexpected: &str| {
        let about = format!("{part}, seed {seed}: {:#?}", results(stage, ""));
        assert_eq!(stage.text("#outcome"), "✓ no invariant is broken", "{about}");
        assert_eq!(results(stage, ":is(.unknown, :has(small:empty))"), [""; 0], "{about}");
        assert_eq!(results(stage, unexpected), [""; 0], "{about}");
        stage.assert_no_errors();
    };
    let count = |stage: &mut PlayPage| results(stage, "").len();
    let wanted = count(stage) + ACTIONS_PER_SEED;
    while count(stage) < wanted {
        let before = count(stage);
        stage.visit.evaluate(&format!("goToMoment({})", rng.random_range(1_000..2_400_000)));
        if !requests.is_empty() && rng.random_ratio(1, 4) {
            ask(stage, &requests[rng.random_range(0..requests.len())]);
        } else {
            choose_from_a_menu(stage, &mut rng);
        }
        // A later action may take the effect from an earlier one, but a new one must have an effect.
        // The exception is a slow server, which may already be slow or have no messages.
        let added = results(stage, &format!(":nth-child(n+{}).never", before + 1));
        assert!(
            added.iter().all(|line| line.contains(": slow ")),
            "{part}, seed {seed}: {added:?}"
        );
        check(stage, ".wrong");
    }
    // A request may wait as long as faults last, and no longer. In 4B, a key also needs a group.
    let servers = "serverLanes().map((lane) => data.lanes[lane].name)";
    let join = if part == "4B" { "last client at 6000 ms: calls join 100" } else { "" };
    stage.visit.evaluate(&format!(
        "addLinesAndRun([...{servers}.map((name) => `${{name}} at 5000 ms: restart`), '{join}',
           `${{{servers}[0]}} at 12000 ms: reconnect`].join('\\n'))"
    ));
    check(stage, ".waiting");
}

#[test]
fn no_random_action_from_the_menus_fails_the_reference() {
    let seeds = if includes_repetitions() { 6 } else { 1 };
    // In Spring 2026, `raft1` opens the page of 3C. The other three differ from it as in Lab 2.
    let steps = ["raft1/TestPlay3A", "raft1/TestPlay3B", "raft1/TestPlay3D"];
    let parts: Vec<&str> = PARTS.into_iter().chain(steps).collect();
    for_each_play_page(&parts, |stage, part| {
        let place = parts.iter().position(|other| *other == part).expect("it is listed") as u64;
        for seed in (0..seeds).map(|round| 100 * round + place) {
            apply_random_actions(stage, part.split('/').next().unwrap_or(part), seed);
            stage.visit.evaluate("enqueue(() => runTriedSchedule(0))");
        }
    });
}
