//! Tests the page of `lab view` in a real browser. If no browser is installed, the tests print a
//! note and pass.
//!
//! The tests count the elements that were drawn. They never check how long drawing took.

use std::{
    fmt::Write as _,
    io::Write as _,
    process::{Command, Output},
};

use tempfile::TempDir;
use test_support::load_page_in_browser;

/// Markup that causes an error or an extra element if the page fails to escape it.
const HTML_INJECTION: &str = "</script><script>throw 1</script><img src=x onerror='throw 2'><!--";

/// The first line of a trace file.
const TRACE_HEADER: &str =
    r#"{"trace":1,"part":"2A","test":"TestMine","seed":7,"clock":"virtual"}"#;

/// A script that zooms, scrolls, folds, filters and clicks on the election. It records what is
/// drawn in attributes of the body.
const INTERACTION_SCRIPT: &str = r#"<script>
const note = (name, value) => { document.body.dataset[name] = String(value); };
const loadMs = performance.now();
note("all", `${arrowsDrawn.length} ${marksDrawn.length}`);
selectNextElection();
showRange(positionOfEvent(view.selected) - 3000, positionOfEvent(view.selected) + 3000);
draw();
note("near", `${arrowsDrawn.length} ${marksDrawn.length}`);
note("election", marksDrawn.some((mark) => mark.at === view.selected && topicOf(mark.at) === "LEADER"));
note("leads", element("all").textContent.includes("leader"));
const box = canvas.getBoundingClientRect(), mark = marksDrawn.find((one) => one.at === view.selected);
const there = { clientX: box.left + mark.x, clientY: box.top + mark.y, bubbles: true, cancelable: true };
canvas.dispatchEvent(new PointerEvent("pointermove", there));
note("tip", !tip.hidden && tip.textContent.includes("leads term"));
handleCanvasClick({ clientX: box.left + 300, clientY: there.clientY });
note("clicked", view.selected !== mark.at && view.cursor !== null);
handleCanvasClick(there);
note("again", view.selected === mark.at);
const before = view.scale;
canvas.dispatchEvent(new WheelEvent("wheel", { deltaY: -100, ...there }));
note("zoomed", view.scale > before);
setFold(true);
draw();
setFold(false);
showWholeRun();
draw();
topicShown[data.topics.indexOf("NET")] = false;
draw();
note("filtered", document.body.dataset.messages);
note("cycle", `${Math.round(performance.now() - loadMs)}`);
</script>"#;

/// Runs `lab` with these arguments in `folder`.
fn run_lab(folder: &TempDir, arguments: &[&str]) -> Output {
    Command::new(test_support::lab_program_path())
        .args(arguments)
        .current_dir(folder.path())
        .output()
        .expect("lab can be started")
}

/// Runs `lab`, asserts that it exits with status `code`, and returns its standard output and
/// standard error.
#[track_caller]
fn run_lab_expecting_status(code: i32, folder: &TempDir, arguments: &[&str]) -> (String, String) {
    let output = run_lab(folder, arguments);
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (stdout, stderr) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "lab {arguments:?}\n{stdout}{stderr}");
    (stdout, stderr)
}

/// Creates a temporary folder with a file `run.jsonl` that contains `trace`.
fn folder_with_trace(trace: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory");
    std::fs::write(folder.path().join("run.jsonl"), trace).expect("a temporary directory");
    folder
}

/// Runs `lab view` on `run.jsonl`, loads the page with the script [`INTERACTION_SCRIPT`], and
/// returns the start tag of its body. Returns `None` if no browser is installed.
fn body_tag_after_interaction(folder: &TempDir) -> Option<String> {
    let (stdout, _) = run_lab_expecting_status(0, folder, &["view", "run.jsonl"]);
    assert_eq!(stdout, "run.html\n", "the path of the page should be printed");
    let page = folder.path().join("run.html");
    let text = std::fs::read_to_string(&page).expect("just written");
    std::fs::write(&page, text.replace("</body>", &format!("{INTERACTION_SCRIPT}</body>")))
        .expect("a temporary directory");
    let (dom, log) = load_page_in_browser(&page, folder.path(), &[])?;
    assert!(dom.contains("data-state=\"ready\""), "the script did not run to its end: {log}");
    assert!(dom.contains("<pre id=\"errors\" role=\"alert\"></pre>"), "errors on the page: {log}");
    assert!(!log.contains("CONSOLE"), "the page wrote to the browser console: {log}");
    assert!(!dom.contains("<img"), "text was not escaped, and became HTML");
    let body = &dom[dom.find("<body").expect("a body")..];
    Some(body[..body.find('>').expect("it ends")].to_owned())
}

/// Returns the numbers that the script recorded under this name.
fn numbers_recorded_by_script(body: &str, name: &str) -> Vec<u64> {
    let begin = format!("data-{name}=\"");
    let at =
        body.find(&begin).unwrap_or_else(|| panic!("the script did not record {name}: {body}"))
            + begin.len();
    let text = &body[at..at + body[at..].find('"').expect("an end")];
    text.split(' ')
        .map(|number| number.parse().unwrap_or_else(|_| panic!("{name}: {text}")))
        .collect()
}

/// The page of a real run shows the election's messages as arrows, its LEADER event as a mark, and
/// the leader in the state table.
#[test]
fn the_page_shows_an_election() {
    let folder = folder_with_trace("");
    run_lab_expecting_status(
        0,
        &folder,
        &["test", "TestInitialElection2A", "--seed=1", "--trace=run.jsonl"],
    );
    let Some(body) = body_tag_after_interaction(&folder) else { return };
    for name in ["election", "leads", "tip", "clicked", "again", "zoomed"] {
        assert!(body.contains(&format!("data-{name}=\"true\"")), "{name}: {body}");
    }
    let near = numbers_recorded_by_script(&body, "near");
    assert!(
        near[0] >= 4 && near[1] >= 4,
        "expected at least 4 arrows (two vote requests and their replies) and 4 marks: {body}"
    );
    assert_eq!(
        numbers_recorded_by_script(&body, "filtered"),
        [0],
        "hiding NET should hide all messages: {body}"
    );
}

/// Returns a trace of five servers with `events` lines, and an election every thousand lines.
fn synthetic_trace(events: u64) -> String {
    let mut trace = format!("{TRACE_HEADER}\n");
    for at in 0..events {
        let (t, call, server) = (at * 137, at / 4, at / 4 % 5);
        let hop = ["send", "deliver", "reply", "return"][usize::try_from(at % 4).expect("small")];
        if at % 1000 == 999 {
            writeln!(
                trace,
                r#"{{"t":{t},"topic":"LEADER","event":"elected","server":"{server}","role":"leader","term":{at},"commit":{at},"log":"{at}:1"}}"#
            )
        } else if at % 4 == 0 {
            let to = (server + 1 + at % 3) % 5;
            writeln!(
                trace,
                r#"{{"t":{t},"topic":"NET","event":"send","call":{call},"from":"{server}","to":"{to}","method":"m","bytes":9}}"#
            )
        } else if at % 7 == 0 {
            writeln!(
                trace,
                r#"{{"t":{t},"topic":"COMMIT","event":"by majority","server":"{server}","role":"leader","term":1,"commit":{at},"index":{at},"log":"{at}:1"}}"#
            )
        } else {
            writeln!(trace, r#"{{"t":{t},"topic":"NET","event":"{hop}","call":{call}}}"#)
        }
        .expect("a String takes everything");
    }
    trace
}

/// Even with 200,000 events, the page draws no more than a screen can show, at any zoom level.
/// Times are printed, but not checked.
#[test]
fn the_page_of_a_huge_trace_draws_only_the_events_that_fit_on_screen() {
    let folder = folder_with_trace(&synthetic_trace(200_000));
    let Some(body) = body_tag_after_interaction(&folder) else { return };
    let (all, near) =
        (numbers_recorded_by_script(&body, "all"), numbers_recorded_by_script(&body, "near"));
    assert!((100..10_000).contains(&all[0]), "arrows when zoomed out: {body}");
    assert!((20..10_000).contains(&all[1]), "marks when zoomed out: {body}");
    assert!((10..1_000).contains(&near[0]), "arrows when zoomed in: {body}");
    assert!(body.contains("data-election=\"true\""), "{body}");
    let size = std::fs::metadata(folder.path().join("run.html")).expect("the page").len();
    assert!(size < 20_000_000, "{size} bytes");
    let cycle = numbers_recorded_by_script(&body, "cycle")[0];
    writeln!(std::io::stderr(), "200,000 events: a page of {size} bytes, six views in {cycle} ms")
        .expect("stderr");
}

/// The page of a failed test opens at the failure, lists damaged lines, and escapes markup.
#[test]
fn the_page_opens_at_the_failure() {
    let hostile = serde_json::Value::from(HTML_INJECTION);
    let folder = folder_with_trace(&format!(
        "{TRACE_HEADER}\n\
         {{\"t\":1,\"topic\":\"LEADER\",\"event\":{hostile},\"server\":{hostile},\"role\":\"leader\",\"term\":1}}\n\
         {{broken\n\
         {{\"t\":9000000,\"topic\":\"TEST\",\"event\":\"failure\",\"why\":{hostile},\"file\":\"a.rs\",\"line\":3}}\n"
    ));
    let (_, stderr) =
        run_lab_expecting_status(0, &folder, &["view", "run.jsonl", "--out=other.html"]);
    assert!(stderr.contains("run.jsonl, line 3: "), "{stderr}");
    let Some((dom, log)) =
        load_page_in_browser(&folder.path().join("other.html"), folder.path(), &[])
    else {
        return;
    };
    assert!(dom.contains("data-state=\"ready\"") && !log.contains("CONSOLE"), "{log}");
    assert!(dom.contains("FAILURE: &lt;/script&gt;"), "the failure is shown");
    assert!(
        dom.contains("<h2 id=\"moment\">At 9.000 s</h2>"),
        "the page should open at the failure"
    );
    assert!(
        dom.contains("1 unreadable lines of the trace are omitted, starting with line 3"),
        "the page should report the damaged line"
    );
    assert!(!dom.contains("<img"), "text was not escaped, and became HTML");
}

/// A test that fails at once has its title and its failure at nearly the same place.
#[test]
fn no_label_overlaps_that_of_the_failure() {
    const SCRIPT: &str = r#"<script>
const labels = [];
CanvasRenderingContext2D.prototype.fillText = function (text, left) {
  if (text.includes("LABEL")) labels.push({ text, left, right: left + this.measureText(text).width });
};
showWholeRun();
draw();
const failure = labels.find(({ text }) => text.includes("FAILURE"));
document.body.dataset.labels = labels.filter(({ left, right }) => left < failure.right && right > failure.left).length;
</script></body>"#;
    let text = format!("LABEL{}", " that is wide".repeat(6));
    let folder = folder_with_trace(&format!(
        r#"{TRACE_HEADER}
{{"t":0,"topic":"LEADER","event":"elected","server":"0","role":"leader","term":1}}
{{"t":990000,"topic":"TEST","event":"begin","title":"{text}"}}
{{"t":1000000,"topic":"TEST","event":"failure","why":"{text}","file":"a.rs","line":3}}
"#
    ));
    run_lab_expecting_status(0, &folder, &["view", "run.jsonl"]);
    let page = folder.path().join("run.html");
    let html = std::fs::read_to_string(&page).expect("just written");
    std::fs::write(&page, html.replace("</body>", SCRIPT)).expect("a temporary directory");
    let Some((dom, _)) = load_page_in_browser(&page, folder.path(), &[]) else { return };
    assert_eq!(numbers_recorded_by_script(&dom, "labels"), [1], "labels at the failure's place");
}

/// Invalid files are explained, and exit with status 2.
#[test]
fn bad_files_are_refused() {
    let folder = folder_with_trace("{\"trace\":99}\n");
    let write =
        |name: &str, text: &str| std::fs::write(folder.path().join(name), text).expect("a file");
    write("prose.txt", "no trace at all\n");
    write("good.jsonl", &format!("{TRACE_HEADER}\n"));
    write("good.html", &format!("{TRACE_HEADER}\n"));
    for (arguments, complaint) in [
        (&["view", "missing.jsonl"][..], "missing.jsonl: No such file"),
        (&["view", "run.jsonl"], "a trace of version 99"),
        (&["view", "prose.txt"], "not a trace"),
        (&["view", "good.jsonl", "--out=no/such/folder.html"], "cannot be written"),
        (&["view", "good.html"], "would overwrite the trace"),
    ] {
        let (stdout, stderr) = run_lab_expecting_status(2, &folder, arguments);
        assert!(stderr.contains(complaint) && stdout.is_empty(), "{arguments:?}: {stderr}{stdout}");
    }
}

/// A trace without events gives a valid, empty page.
#[test]
fn an_empty_trace_produces_a_valid_empty_page() {
    let folder = folder_with_trace(&format!("{TRACE_HEADER}\n"));
    run_lab_expecting_status(0, &folder, &["view", "run.jsonl"]);
    let Some((dom, log)) =
        load_page_in_browser(&folder.path().join("run.html"), folder.path(), &[])
    else {
        return;
    };
    assert!(dom.contains("data-state=\"ready\"") && !log.contains("CONSOLE"), "{log}");
}
