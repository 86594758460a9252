//! Tests of the page's data. Its appearance is covered by the browser test.
use super::{get, put};
use crate::generate::{Shape, illegal};
use crate::kv::KvModel;
use crate::{Annotation, AnnotationKind, Budget, Caption, Operation, check, write_html};

/// Checks a history and writes its page. Returns the page's HTML and its embedded JSON data.
fn render_page(
    history: &[super::KvOperation],
    annotations: &[Annotation],
    title: &str,
) -> (String, serde_json::Value) {
    render_page_with_caption(history, annotations, &Caption::titled(title))
}

/// Like `render_page`, but takes a whole caption instead of only a title.
fn render_page_with_caption(
    history: &[super::KvOperation],
    annotations: &[Annotation],
    caption: &Caption,
) -> (String, serde_json::Value) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = directory.path().join("page.html");
    let report = check(&KvModel, history, &Budget::default());
    write_html(&path, &KvModel, history, &report, annotations, caption)
        .expect("a page in a temporary directory");
    let html = std::fs::read_to_string(path).expect("just written");
    let begin = html.find("id=\"data\">").expect("the data") + "id=\"data\">".len();
    let json = &html[begin..begin + html[begin..].find("</script>").expect("an end")];
    let data = serde_json::from_str(json).expect("the embedded data is complete, valid JSON");
    (html, data)
}

/// Goal: no string in a history can break out of the page's embedded JSON. Method: use strings that
/// look like the end of the script element and like the template's placeholders.
#[test]
fn texts_are_escaped() {
    let hostile = "</script><b>&\"'/*SCRIPT*//*DATA*/<!--\u{2028}";
    let (html, data) = render_page(&[put("k", hostile, 1, 2)], &[], hostile);
    assert_eq!(data["title"], hostile);
    assert_eq!(data["operations"][0]["text"], format!("put('k', '{hostile}')"));
    assert!(!html.contains("<b>&") && html.matches("</html>").count() == 1);
}

/// Goal: the page makes no network requests.
#[test]
fn the_page_is_self_contained() {
    let (html, _) = render_page(&[put("k", "x", 1, 2)], &[], "title");
    for reference in ["http:", "https:", "//cdn", "src=", "@import", "url(", "fetch("] {
        assert!(!html.contains(reference), "{reference}");
    }
}

/// Goal: timestamps become positions on the axis, pending operations end after all others, and the
/// explanation lists the states that the illegal operation could have seen.
#[test]
fn the_page_has_positions_annotations_and_an_explanation() {
    let pending = Operation::pending(
        4,
        put("other", "x", 0, 0).input,
        String::new(),
        5_000_000_000_000_000_003,
    );
    let history =
        [put("k", "old", 10, 20), put("k", "new", 30, 40), get("k", "old", 50, 60), pending];
    let crash =
        Annotation { at: 20, until: Some(30), text: "crash".into(), kind: AnnotationKind::Crash };
    let moment =
        Annotation { at: 30, until: None, text: "leads".into(), kind: AnnotationKind::Leader };
    let (_, data) = render_page(&history, &[crash, moment], "title");
    assert_eq!(data["stamps"].as_array().expect("a list").len(), 7);
    assert_eq!(data["stamps"][6], "5000000000000000003");
    assert_eq!(
        (&data["operations"][1]["from"], &data["operations"][1]["to"]),
        (&2.into(), &3.into())
    );
    assert_eq!(
        (&data["operations"][3]["from"], &data["operations"][3]["to"]),
        (&6.into(), &7.into())
    );
    assert_eq!(data["operations"][3]["pending"], true);
    assert_eq!(
        (&data["annotations"][0]["from"], &data["annotations"][0]["to"]),
        (&1.into(), &2.into())
    );
    assert_eq!(
        (&data["annotations"][1]["from"], &data["annotations"][1]["to"]),
        (&2.into(), &().into())
    );
    assert_eq!(
        [0_usize, 1, 2, 3].map(|operation| &data["operations"][operation]["part"]),
        [0, 0, 0, 1]
    );
    assert_eq!(
        (&data["parts"][0]["first_bad"], &data["parts"][1]["first_bad"]),
        (&2.into(), &().into())
    );
    assert_eq!((&data["verdict"], &data["first_bad"]), (&"illegal".into(), &2.into()));
    assert_eq!(data["explanation"]["operation"], "get('k') -> 'old'");
    assert_eq!(
        data["explanation"]["heading"],
        "The first operation on key 'k' that cannot be placed"
    );
    assert_eq!(data["explanation"]["states"], serde_json::json!(["'new'"]));
}

/// Goal: the page shows times in seconds, but only if all of them are known.
#[test]
fn stamps_are_shown_as_times() {
    let history = [put("k", "old", 1, 2), get("k", "old", 3, 4)];
    let caption = |micros: &[u64]| Caption {
        micros: micros.to_vec(),
        run: "the run".into(),
        replay: "the command".into(),
        view: Some("view.html".into()),
        ..Caption::titled("title")
    };
    let (_, data) = render_page_with_caption(&history, &[], &caption(&[10, 20, 20, 40]));
    assert_eq!(data["micros"], serde_json::json!([10, 20, 20, 40]));
    assert_eq!(
        ["run", "replay", "view"].map(|field| &data[field]),
        ["the run", "the command", "view.html"]
    );
    let (_, data) = render_page_with_caption(&history, &[], &caption(&[10, 20, 20]));
    assert_eq!(data["micros"], serde_json::json!([]));
}

/// Goal: long values do not make an enormous page.
#[test]
fn long_texts_are_abbreviated() {
    let (html, data) = render_page(&[put("k", &"long ".repeat(100_000), 1, 2)], &[], "title");
    assert!(html.len() < 60_000, "{} bytes", html.len());
    let text = data["operations"][0]["text"].as_str().expect("a text");
    assert!(
        text.starts_with("put('k', 'long ")
            && text.ends_with("long ')")
            && text.contains(" characters …"),
        "{text}"
    );
}

/// Goal: the page for 10,000 operations is small enough for a browser, but still shows the illegal
/// operation in full. Method: use the worst cases, with one key and with ten.
#[test]
fn the_page_of_a_long_history_stays_small() {
    for keys in [1, 10] {
        let shape = Shape { clients: 50, keys, ..Shape::default() };
        let (html, data) = render_page(&illegal(&shape), &[], "title");
        assert!(html.len() < 5_000_000, "{} bytes for {keys} keys", html.len());
        let bad = data["first_bad"].as_u64().expect("a wrong answer") as usize;
        let text = data["operations"][bad]["text"].as_str().expect("a text");
        assert!(
            text.starts_with("get('") && (text.len() < 160 || text.contains(" characters …")),
            "{text}"
        );
        assert!(!data["explanation"]["states"].as_array().expect("a list").is_empty());
    }
}

/// Goal: every kind of annotation has its own colour. Method: check that the style sheet defines a
/// colour for the name of each kind.
#[test]
fn annotations_have_colours() {
    use AnnotationKind::{Crash, Leader, Note, Partition, Restart};
    let kinds = [Partition, Crash, Restart, Leader, Note];
    let marks = kinds.map(|kind| Annotation { at: 1, until: None, text: String::new(), kind });
    let (html, data) = render_page(&[put("k", "x", 1, 2)], &marks, "title");
    let names: Vec<_> =
        (0..kinds.len()).filter_map(|mark| data["annotations"][mark]["kind"].as_str()).collect();
    assert_eq!(names, ["partition", "crash", "restart", "leader", "note"]);
    assert!(names.iter().all(|name| html.contains(&format!("--{name}: #"))), "{names:?}");
}

/// Goal: if an answer could have seen many states, the latest are listed, and all maximal partial
/// orders are offered. Method: use a read during ten puts, and the published history with two
/// orders.
#[test]
fn the_latest_states_and_all_orders_are_shown() {
    let puts =
        (0..10).map(|number| put("k", &number.to_string(), 10 * number + 2, 10 * number + 3));
    let history: Vec<_> = puts.chain([get("k", "x", 1, 200)]).collect();
    let (_, data) = render_page(&history, &[], "title");
    assert_eq!(
        data["explanation"]["states"],
        serde_json::json!(["'4'", "'5'", "'6'", "'7'", "'8'", "'9'"])
    );
    let (_, data) = render_page(&super::partial::history_of_test_vector_9()[..7], &[], "title");
    let orders = data["parts"][0]["orders"].as_array().expect("a list");
    let lengths = orders.iter().map(|order| order["operations"].as_array().map_or(0, Vec::len));
    assert_eq!(lengths.collect::<Vec<_>>(), [6, 3]);
}
