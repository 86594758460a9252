//! Tests the linearizability checker's HTML page in a real browser. If no browser is installed, the
//! tests print a note and pass.

use std::path::Path;

use linearizability::{
    Annotation, AnnotationKind, Budget, Caption, Operation, Verdict, check,
    generate::{Shape, illegal, linearizable},
    kv::{Input, KvModel, Op},
    write_html,
};

/// The browser option that grants 3000 ms of virtual time. The page draws in animation frames,
/// which a headless browser produces only with this option.
const VIRTUAL_TIME_OPTION: &str = "--virtual-time-budget=3000";

/// Markup that causes an error or an extra element if the page fails to escape it.
const HTML_INJECTION: &str =
    "</script><script>throw 1</script><img id='broken-out' src=x onerror='throw 2'><!--";

/// Returns an operation on the key `k`. `text` is the value that a Get returns or that a write
/// sends. `call` and `ret` are the start and end times.
fn key_value_operation(
    client: usize,
    op: Op,
    text: &str,
    call: u64,
    ret: u64,
) -> Operation<Input, String> {
    let (value, output) = if op == Op::Get { ("", text) } else { (text, "") };
    Operation {
        client,
        input: Input { op, key: "k".into(), value: value.into() },
        output: output.into(),
        call,
        ret,
    }
}

/// Returns a history with one stale read, and with values that contain markup.
fn history_with_stale_read() -> Vec<Operation<Input, String>> {
    vec![
        key_value_operation(0, Op::Put, HTML_INJECTION, 1, 2),
        key_value_operation(1, Op::Append, "second", 4, 6),
        key_value_operation(2, Op::Get, HTML_INJECTION, 7, 9),
        key_value_operation(1, Op::Put, "third", 8, 20),
        Operation::pending(
            3,
            key_value_operation(3, Op::Append, "never answered", 0, 0).input,
            String::new(),
            3,
        ),
    ]
}

/// Checks `history`, asserts that the verdict is `expected`, and writes the history's HTML page to
/// `path`.
fn write_page(path: &Path, history: &[Operation<Input, String>], expected: Verdict) {
    let report = check(&KvModel, history, &Budget::default());
    assert_eq!(report.verdict, expected, "{report:?}");
    let annotations = [
        Annotation {
            at: 3,
            until: Some(8),
            text: HTML_INJECTION.into(),
            kind: AnnotationKind::Partition,
        },
        Annotation {
            at: 5,
            until: None,
            text: "server 2 leads".into(),
            kind: AnnotationKind::Leader,
        },
    ];
    write_html(path, &KvModel, history, &report, &annotations, &Caption::titled(HTML_INJECTION))
        .expect("a page in a temporary directory");
}

fn assert_loaded_without_errors(dom: &str, log: &str) {
    assert!(dom.contains("data-state=\"ready\""), "the script did not run to its end: {log}");
    assert!(dom.contains("<pre id=\"errors\" role=\"alert\"></pre>"), "errors on the page: {log}");
    assert!(!log.contains("CONSOLE"), "the page wrote to the browser console: {log}");
    assert!(!dom.contains("<img"), "text was not escaped, and became HTML");
}

/// Returns the start tag of the element with this id.
fn start_tag_by_id<'a>(dom: &'a str, id: &str) -> &'a str {
    let at = dom.find(&format!("id=\"{id}\"")).unwrap_or_else(|| panic!("no element {id}"));
    let begin = dom[..at].rfind('<').expect("an element begins with <");
    &dom[begin..begin + dom[begin..].find('>').expect("a tag ends with >")]
}

/// The page of a history that is not linearizable loads without errors, and marks the operation
/// whose result is impossible in every order.
#[test]
fn the_page_marks_the_first_bad_operation() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let page = directory.path().join("illegal.html");
    write_page(&page, &history_with_stale_read(), Verdict::Illegal);
    let Some((dom, log)) =
        test_support::load_page_in_browser(&page, directory.path(), &[VIRTUAL_TIME_OPTION])
    else {
        return;
    };
    assert_loaded_without_errors(&dom, &log);
    let marker = start_tag_by_id(&dom, "first-bad");
    assert!(marker.contains("data-operation=\"2\""), "{marker}");
    assert!(marker.contains("cannot be placed: client 2, get('k') -"), "{marker}");
    assert!(
        !marker.contains("hidden"),
        "the marked operation should be visible when the page opens: {marker}"
    );
    assert!(!start_tag_by_id(&dom, "why").contains("hidden"), "the reason is shown");
}

/// A script that inspects the marked operation, zooms, scrolls, and switches to another key and
/// back.
const INTERACTION_SCRIPT: &str = r#"<script>
const middle = (box) => ({ clientX: box.left + box.width / 2, clientY: box.top + box.height / 2, bubbles: true, cancelable: true });
const note = (name, text) => { document.body.dataset[name] = text; };
updateTooltip(new PointerEvent("pointermove", middle(element("first-bad").getBoundingClientRect())));
note("tip", tip.textContent);
const before = view.scale;
element("zoom-in").click();
chart.dispatchEvent(new WheelEvent("wheel", { deltaY: -100, ...middle(chart.getBoundingClientRect()) }));
note("zoomed", String(view.scale > before));
element("fit").click();
note("fitted", String(x(0) >= GUTTER_WIDTH && x(axisEnd) <= view.width));
element("part").value = String(ALL_PARTS);
element("part").dispatchEvent(new Event("change"));
note("all", String(data.operations.every(isDrawn)));
window.dispatchEvent(new KeyboardEvent("keydown", { key: "b" }));
note("back", String(view.part === data.operations[data.first_bad].part));
draw();
</script>"#;

/// Hovering, zooming, the part selector and the keyboard shortcuts work.
#[test]
fn the_page_responds_to_mouse_and_keyboard() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let page = directory.path().join("read.html");
    let other_key = Operation {
        input: Input { key: "other".into(), ..key_value_operation(0, Op::Put, "x", 1, 2).input },
        ..key_value_operation(0, Op::Put, "x", 30, 31)
    };
    write_page(&page, &[history_with_stale_read(), vec![other_key]].concat(), Verdict::Illegal);
    let text = std::fs::read_to_string(&page)
        .expect("written above")
        .replace("</body>", &format!("{INTERACTION_SCRIPT}</body>"));
    std::fs::write(&page, text).expect("a temporary directory");
    let Some((dom, log)) =
        test_support::load_page_in_browser(&page, directory.path(), &[VIRTUAL_TIME_OPTION])
    else {
        return;
    };
    assert_loaded_without_errors(&dom, &log);
    let body = &dom[dom.find("<body").expect("a body")..];
    let body = &body[..body.find("<header").expect("a header")];
    assert!(
        body.contains("no order explains this answer") && body.contains("client 2, key 'k'"),
        "{body}"
    );
    for shown in
        ["data-zoomed=\"true\"", "data-fitted=\"true\"", "data-all=\"true\"", "data-back=\"true\""]
    {
        assert!(body.contains(shown), "{shown}: {body}");
    }
}

/// The page can draw histories of 5,000 operations. If the history is linearizable, no operation is
/// marked.
#[test]
fn large_histories_load() {
    let shape = Shape { operations: 5_000, keys: 5, seed: 3, ..Shape::default() };
    for (history, verdict) in
        [(linearizable(&shape), Verdict::Ok), (illegal(&shape), Verdict::Illegal)]
    {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let page = directory.path().join("large.html");
        write_page(&page, &history, verdict);
        let Some((dom, log)) =
            test_support::load_page_in_browser(&page, directory.path(), &[VIRTUAL_TIME_OPTION])
        else {
            return;
        };
        assert_loaded_without_errors(&dom, &log);
        assert_eq!(dom.contains("id=\"first-bad\""), verdict == Verdict::Illegal);
    }
}

/// Thirty clients write at the same time. Then the last of them reads a value that differs from
/// theirs in one emoji.
#[test]
fn the_wrong_answer_is_in_view_and_a_search_visits_simultaneous_operations() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("many.html");
    let writes = (0..30).map(|client| key_value_operation(client, Op::Put, "a😀", 1, 2));
    let history: Vec<_> = writes.chain([key_value_operation(29, Op::Get, "a😁", 3, 4)]).collect();
    write_page(&file, &history, Verdict::Illegal);
    let address = format!("file://{}", file.display());
    let Some(mut page) = test_support::BrowserPage::open(&address, (1280, 800)) else { return };
    let differences =
        "[...document.querySelectorAll('#evidence mark')].map((one) => one.textContent).join()";
    assert_eq!(page.evaluate(differences), "😁,😀");
    let missing = "splitAtDifference('x 3 33 yx 3 34 yx 3 36 y', 'x 3 33 yx 3 36 y')[1].join('')";
    assert_eq!(page.evaluate(missing), "x 3 34 y", "an appended element must not be split");

    page.press_key("/");
    page.type_text("put");
    let is_in_view = "((top) => top >= 0 && top + BOX <= innerHeight)
        (chart.getBoundingClientRect().top + laneTop(data.operations[view.chosen].client))";
    for index in 0..30 {
        page.press_key("Enter");
        assert_eq!(page.evaluate("view.chosen"), index);
        assert_eq!(page.evaluate(is_in_view), true, "operation {index}");
    }
    page.evaluate("element('jump').click(); view.chosen = data.first_bad");
    assert_eq!(page.evaluate(is_in_view), true);
}
