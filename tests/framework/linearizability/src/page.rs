//! The HTML page that explains a verdict. It is a single file that opens from disk and makes no
//! network requests.
//!
//! Everything on the page is computed here from the history and the report ([`data`], [`order`]).
//! The scripts only display it: `page.js` draws, and `page_controls.js` handles user input. Strings
//! are never interpreted as markup, because the scripts insert them as text and [`text`] escapes
//! every `<`.
mod caption;
mod data;
mod order;
mod space;
mod text;

use std::io;
use std::path::Path;

pub use caption::Caption;

use super::annotation::Annotation;
use super::explain::explain;
use super::history::Operation;
use super::model::Model;
use super::report::Report;

const HTML_TEMPLATE: &str = include_str!("page.html");
const STYLE_SHEET: &str = include_str!("page.css");
const SCRIPT: &str = concat!(include_str!("page.js"), include_str!("page_controls.js"));

/// Writes the page, replacing any existing file. It has a lane per client and one for the
/// annotations, and shows the orders that were found and the first operation that fits into none
/// (the element `first-bad`). `report` must be the report for `history`. `caption` describes the
/// run.
pub fn write_html<M: Model>(
    path: &Path,
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    report: &Report,
    annotations: &[Annotation],
    caption: &Caption,
) -> io::Result<()> {
    let explained = explain(model, history, report);
    let page = data::Page::new(model, history, &explained, annotations, caption);
    let json = serde_json::to_string(&page)?;
    std::fs::write(path, fill_page_template(&text::escape_for_script_element(&json)))
}

/// Inserts the style, script and data into the template. The template is split before anything is
/// inserted, so that a placeholder inside a history is not replaced too.
fn fill_page_template(json: &str) -> String {
    let (head, rest) =
        HTML_TEMPLATE.split_once("/*STYLE*/").expect("the template has a place for the style");
    let (middle, rest) =
        rest.split_once("/*DATA*/").expect("the template has a place for the data");
    let (last, tail) =
        rest.split_once("/*SCRIPT*/").expect("the template has a place for the script");
    [head, STYLE_SHEET, middle, json, last, SCRIPT, tail].concat()
}
