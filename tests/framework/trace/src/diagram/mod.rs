//! Renders a trace as a space-time diagram. This module has the page's data and the scripts that
//! draw it.
//!
//! | file | purpose |
//! | --- | --- |
//! | `data` | encodes the events for the page in as few bytes as possible |
//! | `lanes` | assigns the lanes and their order |
//! | `messages` | encodes the messages for the page |
//! | `spans` | finds when each server was leader, candidate, down or cut off |
//! | `cuts` | finds when each link was cut, and when a server was cut off or in a minority |
//! | `once` | interns repeated values |
//! | `suspects` | finds the events that show a problem |
//! | `model.js`, `draw.js`, `texts.js`, `folds.js`, `arrows.js`, `state.js`, `find.js`, `controls.js` | drawing |
//!
//! The scripts insert strings as text, never as markup, and no `<` from a trace reaches the file.
//! See [`page_data_as_json`].
//!
//! This module must not depend on how a run is executed. Start reading at [`render_page`].

mod cuts;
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

const HTML_TEMPLATE: &str = include_str!("page.html");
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

/// Returns the whole page, which opens from disk and loads no other resources. `history` is the
/// path of the clients' history page, relative to this page.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn render_page(trace: &Trace, history: Option<String>) -> serde_json::Result<String> {
    let data = page_data_as_json(trace, history)?;
    Ok(fill_page_template(
        HTML_TEMPLATE,
        &[("/*STYLE*/", STYLE), ("/*DATA*/", &data), ("/*SCRIPT*/", SCRIPT)],
    ))
}

/// Returns the page's data as JSON that is safe inside an HTML script element. It contains no `<`,
/// and therefore no `</script>` or `<!--`.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn page_data_as_json(trace: &Trace, history: Option<String>) -> serde_json::Result<String> {
    /// The complete data of the page, including its interned contents, which is serialized as one
    /// JSON object.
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

/// Returns the page's data for one of several runs that share their interned contents in `said`.
///
/// # Errors
/// If the trace cannot be encoded.
pub fn page_data_with_shared_contents(trace: &Trace, said: &mut Said) -> serde_json::Result<Value> {
    serde_json::to_value(Page::new(trace, None, said))
}

/// Replaces each marker in the template with its part. The markers must appear in the given order.
/// Only the template is searched, so a marker inside a part is left alone.
///
/// # Panics
/// Panics if a marker is missing.
pub fn fill_page_template(template: &str, parts: &[(&str, &str)]) -> String {
    let (mut page, mut rest) = (String::new(), template);
    for (mark, part) in parts {
        let (head, tail) = rest
            .split_once(mark)
            .unwrap_or_else(|| panic!("the page template lacks the marker {mark}"));
        page.push_str(head);
        page.push_str(part);
        rest = tail;
    }
    page + rest
}

#[cfg(test)]
mod tests;
