//! A trace as a space-time diagram: what a page knows of it, and the scripts that draw it.
//!
//! | file | its question |
//! | --- | --- |
//! | `data` | what does the page need to know of every event, in as few bytes as possible? |
//! | `lanes` | who has a line of its own, and in which order? |
//! | `messages` | what does it need to know of every message? |
//! | `spans` | who led, asked for votes, was down or cut off, from when to when? |
//! | `once` | what is said again and again? |
//! | `suspects` | which events are wrong? |
//! | `model.js`, `draw.js`, `texts.js`, `folds.js`, `arrows.js`, `state.js`, `find.js`, `controls.js` | and how does it look? |
//!
//! The scripts set texts as text, never as markup, and no `<` of a trace reaches the file: see [`json`].
//!
//! This module must not know how a run is made. Start reading at [`page`].

mod data;
mod lanes;
mod messages;
mod once;
mod spans;
mod suspects;

use serde::Serialize;
use serde_json::Value;

use self::data::Page;
pub use self::data::Said;
use crate::Trace;

const TEMPLATE: &str = include_str!("page.html");
/// The style sheet of the diagram.
pub const STYLE: &str = include_str!("page.css");
/// The scripts of the diagram. They expect the elements of `page.html`.
pub const SCRIPT: &str = concat!(
    include_str!("model.js"),
    include_str!("draw.js"),
    include_str!("texts.js"),
    include_str!("folds.js"),
    include_str!("arrows.js"),
    include_str!("state.js"),
    include_str!("find.js"),
    include_str!("controls.js")
);

/// The whole page, which opens from disk and loads nothing. `history`: where the page about the clients' history is, as seen from this one.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn page(trace: &Trace, history: Option<String>) -> serde_json::Result<String> {
    let data = json(trace, history)?;
    Ok(assemble(TEMPLATE, &[("/*STYLE*/", STYLE), ("/*DATA*/", &data), ("/*SCRIPT*/", SCRIPT)]))
}

/// What the page knows of a trace, as JSON that is safe in an HTML script element: without `<` there is no `</script>` and no `<!--`.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn json(trace: &Trace, history: Option<String>) -> serde_json::Result<String> {
    #[derive(Serialize)]
    struct Whole {
        #[serde(flatten)]
        page: Page,
        #[serde(flatten)]
        said: Said,
    }
    let mut said = Said::default();
    let page = Page::new(trace, history, &mut said);
    Ok(serde_json::to_string(&Whole { page, said })?.replace('<', "\\u003c"))
}

/// The same for one of several runs, which have in common what is said in them.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn one_of_several(trace: &Trace, said: &mut Said) -> serde_json::Result<Value> {
    serde_json::to_value(Page::new(trace, None, said))
}

/// Puts parts into a template, each in the place of its mark, which must come in this order. The template is cut before anything is put in: a part
/// that contains a mark must not be replaced in turn.
///
/// # Panics
/// If a mark is missing.
pub fn assemble(template: &str, parts: &[(&str, &str)]) -> String {
    let (mut page, mut rest) = (String::new(), template);
    for (mark, part) in parts {
        let (head, tail) = rest.split_once(mark).unwrap_or_else(|| panic!("the template has no {mark}"));
        page.push_str(head);
        page.push_str(part);
        rest = tail;
    }
    page + rest
}

#[cfg(test)]
mod tests;
