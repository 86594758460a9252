//! Renders the results of `--figure2` as an HTML page. Each box of the paper's figures gets a
//! section, and each rule is green (obeyed), red (broken) or grey (untested).

use html_escape::encode_text;

use super::{FailedRun, RuleResults, RuleState};

/// The start of the HTML page, including its style sheet.
const HTML_HEAD: &str = r#"<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,">
<title>Figure 2</title>
<style>
:root { color-scheme: light dark; font: 16px/1.4 system-ui, sans-serif; }
body { max-width: 72rem; margin: 1rem auto; padding: 0 1rem; }
main { columns: 26rem; }
section { break-inside: avoid; display: flow-root; }
h2 { font-size: 1.1rem; margin: 0.8rem 0 0.3rem; }
p { margin: 0.25rem 0; padding: 0.3rem 0.6rem; border-left: 0.4rem solid; overflow-wrap: anywhere; }
small, code, q { display: block; }
code { user-select: all; }
.kept { border-color: #2a9d4a; background: #2a9d4a22; }
.broken { border-color: #d33; background: #dd333333; }
.unmet { border-color: #888; background: #88888822; }
</style>
"#;

/// Returns the whole page. `count` is the line that summarizes the rows.
pub(super) fn render_html_page(rows: &[RuleResults], count: &str) -> String {
    let mut page = format!("{HTML_HEAD}<h1>{count}</h1>\n<main>\n");
    for rows in rows.chunk_by(|a, b| figure_box_name(a) == figure_box_name(b)) {
        let sentences: String = rows.iter().map(rule_as_html).collect();
        page += &format!(
            "<section>\n<h2>{}</h2>\n{sentences}</section>\n",
            encode_text(figure_box_name(&rows[0]))
        );
    }
    page + "</main>\n"
}

/// Returns a rule's box in the figure, such as `RequestVote` for `Figure 2, RequestVote 2; §5.2`.
fn figure_box_name(row: &RuleResults) -> &str {
    let place = &row.sentence.place;
    let place = place.split_once(", ").map_or(place.as_str(), |(_figure, rest)| rest);
    place
        .split(|letter: char| !letter.is_alphabetic() && letter != ' ')
        .next()
        .unwrap_or_default()
        .trim_end()
}

/// Renders one rule and its state as an HTML paragraph.
fn rule_as_html(row: &RuleResults) -> String {
    let details = |run: &FailedRun| {
        let command = run.stage.as_ref().unwrap_or(&run.replay);
        format!("<q>{}</q><code>{}</code>", encode_text(&run.message), encode_text(command))
    };
    let (class, state, details) = match row.state() {
        RuleState::Obeyed(times) => ("kept", format!("kept {times} ×"), String::new()),
        RuleState::Untested => ("unmet", "untested".to_owned(), String::new()),
        RuleState::Broken(run) => ("broken", "broken".to_owned(), details(run)),
        RuleState::Suspected(run) => ("broken", "suspected".to_owned(), details(run)),
    };
    let (says, place) = (encode_text(&row.sentence.says), encode_text(&row.sentence.place));
    format!("<p class=\"{class}\">{says}<small><b>{state}</b> · {place}</small>{details}</p>\n")
}
