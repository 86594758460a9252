//! Compares what the diagram of `lab view` draws on its canvas with the trace.

use std::collections::BTreeSet;

use serde_json::json;
use test_support::BrowserPage;

use crate::recorded::{Recorded, runs_to_compare, text, time};

/// Defines `look`, which draws the diagram and returns its calls of the canvas: where each straight
/// line starts, the filled rectangles, the circles and the texts.
const CANVAS_RECORDER: &str = "
window.look = () => {
  const pen = canvas.getContext('2d'), seen = { lines: new Set(), boxes: [], circles: [], texts: [] };
  const spy = (name, record) => { pen[name] = (...values) => { record(...values); CanvasRenderingContext2D.prototype[name].apply(pen, values); }; };
  let path = [];
  spy('beginPath', () => { path = []; });
  spy('moveTo', (...point) => path.push(point));
  spy('lineTo', (...point) => path.push(point));
  spy('stroke', () => { if (path.length === 2) seen.lines.add(String(path[0])); });
  spy('fillRect', (left, top, width, height) => seen.boxes.push({ left, top, width, height, colour: pen.fillStyle }));
  spy('arc', (left, y, radius) => seen.circles.push({ left, y, radius, colour: pen.strokeStyle }));
  spy('fillText', (text, left) => seen.texts.push({ text, left, right: left + pen.measureText(text).width }));
  draw();
  return seen;
};
window.eventOfLine = new Map(Array.from(ev.line, (line, at) => [line, at]));
window.yOfEndpoint = (name) => laneCentreY(Math.max(0, data.lanes.findIndex((lane) => lane.name === name)));
0";

/// The number of requests in a view in which every message must have its arrow.
const CLOSE_VIEW_REQUESTS: usize = 60;

/// Opens the diagram of a run, in the browser if there is one already.
fn open_diagram<'a>(
    browser: &'a mut Option<BrowserPage>,
    run: &Recorded,
) -> Option<&'a mut BrowserPage> {
    assert!(run.lab.run(&["view", &run.file.display().to_string()]).status.success());
    let address = format!("file://{}", run.file.with_extension("html").display());
    match browser {
        Some(page) => page.navigate_to(&address),
        None => *browser = BrowserPage::open(&address, (1280, 800)),
    }
    let page = browser.as_mut()?;
    page.evaluate(CANVAS_RECORDER);
    Some(page)
}

#[test]
fn the_arrows_and_the_leaders_agree_with_the_trace() {
    let mut browser = None;
    for (test, passes) in runs_to_compare().chain([("kvraft1/TestOnePartition4B", true)]) {
        let run = Recorded::new(test, passes, &[]);
        let Some(page) = open_diagram(&mut browser, &run) else { return };
        page.evaluate("setFold(false)");
        check_arrows(page, &run, test);
        check_leaders(page, &run, test);
        assert_eq!(page.evaluate("element('errors').textContent"), "", "{test}");
    }
}

/// In the whole run, each request has an arrow or is counted as left out. In a close view of its
/// end, each request and each reply has an arrow.
fn check_arrows(page: &mut BrowserPage, run: &Recorded, test: &str) {
    let exchanges = run.exchanges();
    let start = |step: &str, end: &str| -> Vec<_> {
        let with_step =
            exchanges.iter().filter_map(|it| Some((it.steps.get(step)?, it.steps["send"])));
        with_step.map(|(event, send)| json!([event["#"], text(send, end)])).collect()
    };
    let (requests, replies) = (start("send", "from"), start("reply", "to"));
    let mut count_arrows = |view: &str, starts: &[_]| {
        page.evaluate(&format!(
            "{view}; (({{ lines }}) => [{}.filter(([line, name]) => lines.has(String([x(positionOfEvent(eventOfLine.get(line))), yOfEndpoint(name)]))).length,
               ...element('status').textContent.match(/\\d+/g).slice(0, 2).map(Number)])(look())",
            json!(starts)
        ))
    };
    let counts = count_arrows("showWholeRun()", &requests);
    assert_eq!(
        counts,
        json!([counts[0], counts[0], requests.len()]),
        "{test}: arrows, and the two counts"
    );
    let last = &requests[requests.len().saturating_sub(CLOSE_VIEW_REQUESTS)..];
    let is_later = |reply: &&serde_json::Value| reply[0].as_u64() > last[0][0].as_u64();
    let starts: Vec<_> = last.iter().chain(replies.iter().filter(is_later)).cloned().collect();
    let view =
        format!("showRange(positionOfEvent(eventOfLine.get({})) - 1, endPosition())", last[0][0]);
    assert_eq!(count_arrows(&view, &starts)[0], starts.len(), "{test}: arrows at the end");
}

/// Exactly the leaders have a solid bar. It looks just after each moment, because the events of one
/// millisecond are spread over it.
fn check_leaders(page: &mut BrowserPage, run: &Recorded, test: &str) {
    for now in run.moments(&["LEADER", "CRASH"], 12) {
        let bars = page.evaluate(&format!(
            "showRange({now}, {now} + 1000); (({{ boxes }}, left) => data.lanes.filter((_, lane) => boxes.some((box) => box.height === BAR_HEIGHT
               && box.colour.startsWith('#') && box.top === laneCentreY(lane) - BAR_HEIGHT / 2 && box.left <= left && left < box.left + box.width
             )).map(({{ name }}) => name))(look(), x({now} + 999))"
        ));
        let bars: BTreeSet<&str> =
            bars.as_array().expect("a list").iter().filter_map(|it| it.as_str()).collect();
        assert_eq!(bars, run.leaders_at(now), "{test} at {now}");
    }
}

/// Ticks one topic at a time. Each lane must have a mark at or next to each of its events in the
/// trace and no other mark, and the picture must say how many events share a mark with another.
#[test]
fn a_filter_shows_all_events_of_its_topic() {
    let (mut browser, run) = (None, Recorded::new("2C/TestFigure8Unreliable2C", true, &[]));
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let topics: BTreeSet<&str> = run.events.iter().map(|event| text(event, "topic")).collect();
    for topic in topics.into_iter().filter(|topic| !matches!(*topic, "NET" | "TEST" | "DATA")) {
        let events = run.events.iter().filter(|event| event["topic"] == topic);
        let events: Vec<_> = events.map(|event| json!([event["#"], event["server"]])).collect();
        let seen = page.evaluate(&format!(
            "for (const box of element('topics').querySelectorAll('input')) if (box.checked !== (box.labels[0].textContent === '{topic}')) box.click();
             (({{ texts }}, events) => {{
               const isNear = (mark, event) => mark.y === event.y && Math.abs(mark.x - event.x) < MARK_SIZE;
               return [events.filter((event) => !marksDrawn.some((mark) => isNear(mark, event))).length,
                 marksDrawn.filter((mark) => !events.some((event) => isNear(mark, event))).length,
                 marksDrawn.length + parseInt(texts.find(({{ text }}) => text.endsWith(' more events'))?.text ?? '0')];
             }})(look(), {}.map(([line, name]) => ({{ x: x(positionOfEvent(eventOfLine.get(line))), y: yOfEndpoint(name) }})))",
            json!(events)
        ));
        assert_eq!(seen, json!([0, 0, events.len()]), "{topic}: missing, extra and all events");
    }
    page.evaluate(
        "topicShown.fill(true); laneShown.fill(false, 1); element('search').value = 'leads term'",
    );
    let found = "Array.from({ length: 9 }, () => (search(1), ev.lane[view.selected])).join('')";
    assert_eq!(page.evaluate(found), "000000000", "a search must skip hidden lanes");
}

/// This test disconnects a candidate, and then opens its link to one voter.
#[test]
fn a_server_that_is_drawn_as_cut_off_exchanges_no_requests() {
    let (mut browser, run) = (None, Recorded::new("2B/TestShorterLogLoses2B", true, &[]));
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let is_cut_off = "(lane, at) => hasSpanAt('cut', lane, positionOfEvent(at))";
    let contradictions = format!(
        "messages.deliver.filter((at, m) => at >= 0 && [messages.from[m], messages.to[m]].some((lane) => ({is_cut_off})(lane, at))).length"
    );
    assert_eq!(page.evaluate(&contradictions), 0);
    assert_eq!(page.evaluate("spans.some(({ kind }) => kind === 'cut')"), true);
}

#[test]
fn a_failure_is_in_view_with_its_cause() {
    let (mut browser, run) = (None, Recorded::new("3A/TestFixtureNoMajority3A", false, &[]));
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let minorities = "look().texts.filter(({ text }) => text === 'in a minority').length";
    assert_eq!(page.evaluate(minorities), 5, "no three of the five servers reach each other");

    let run = Recorded::new("3A/TestFixtureStale3A", false, &[]);
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let ringed = "((rings) => barsDrawn.filter(({ left, top, width }) => rings.some((ring) => Math.abs(ring.left - left - width) < 2
        && ring.y > top && ring.y < top + 9)).map(({ operation }) => operationLines(operation)[0]).join())
        (look().circles.filter(({ radius, colour }) => radius === 8 && colour === colours.lost))";
    assert_eq!(page.evaluate(ringed), "client 1: Get k");
    let label = "view.width = 300; showWholeRun(); look().texts.filter(({ text, left, right }) =>
        text.startsWith('FAILURE') && text.endsWith('…') && left >= GUTTER_WIDTH && right <= view.width).length";
    assert_eq!(page.evaluate(label), 1, "a label that does not fit must be shortened at its end");
}

#[test]
fn a_search_finds_messages_and_the_lanes_of_shards_show_their_moves() {
    let (mut browser, run) = (None, Recorded::new("4B/TestMissChange", true, &[]));
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let in_lanes =
        "look(); marksDrawn.some(({ at }) => data.lanes[ev.lane[at]]?.kind === 'shards')";
    assert_eq!(page.evaluate(in_lanes), true);
    let exchanges = run.exchanges();
    let append =
        exchanges.iter().find(|it| it.name.starts_with("append_entries")).expect("there is one");
    let lost = exchanges
        .iter()
        .find(|it| it.steps.contains_key("drop"))
        .expect("some servers are shut down");
    let by_line = format!("line {}", lost.steps["send"]["#"]);
    for (query, exchange) in [("append_entries", append), ("lost", lost), (&by_line, lost)] {
        ["Escape", "/"].into_iter().for_each(|key| page.press_key(key));
        page.type_text(query);
        page.press_key("Enter");
        let (shown, send) = (page.evaluate("element('what').textContent"), exchange.steps["send"]);
        let [from, to, method, says] =
            ["from", "to", "method", "says"].map(|field| text(send, field));
        let sent = format!("sent at {:.3} s", time(send) as f64 / 1e6);
        let expected = [&format!("{from} → {to}: {method}"), says, &sent];
        test_support::assert_contains_all(shown.as_str().expect("a text"), &expected);
    }
}

/// In this test, a caller learns only seconds later that its request was undeliverable, often after
/// the end of the run. Every other request arrives at once.
#[test]
fn an_undeliverable_request_is_lost_even_if_its_caller_never_learns_it() {
    let (mut browser, run) = (None, Recorded::new("2B/TestBackup2B", true, &[]));
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let lacks = |step| run.exchanges().iter().filter(|it| !it.steps.contains_key(step)).count();
    let lost = "messages.send.map((_, m) => messageLines(m).join()).filter((text) => text.includes('LOST') && !text.includes('gave up')).length";
    assert_eq!(page.evaluate(lost), lacks("deliver"));
    assert!(
        run.exchanges()
            .iter()
            .any(|it| !["deliver", "drop"].iter().any(|step| it.steps.contains_key(step)))
    );
}

#[test]
fn the_operations_of_fifteen_clients_are_all_drawn() {
    let run = Recorded::new("3A/TestPersistPartitionUnreliableLinearizable3A", true, &[]);
    let mut browser = None;
    let Some(page) = open_diagram(&mut browser, &run) else { return };
    let mut look = |from: u64, to: u64| {
        page.evaluate(&format!(
            "setFold(false); showRange({from}, {to}); draw(); [barsDrawn.length, .../(\\d+) of (\\d+) operations/.exec(element('status').textContent).slice(1).map(Number)]"
        ))
    };
    let close = look(900_000, 1_100_000);
    assert_eq!(close, json!([close[0], close[0], close[0]]), "bars, and the two counts");
    let calls = run.events.iter().filter(|it| it["topic"] == "CLIENT" && it["event"] == "call");
    let whole = look(0, run.events.last().map_or(0, time) + 1000);
    assert_eq!(whole, json!([whole[0], whole[0], calls.count()]));
}
