//! Builds the page, which loads no external resources.

use run_protocol::{TestCase, shell::variables_for_make_command};
use serde_json::json;

use crate::{
    faults::OfferedActions,
    program::{RunRequest, RunResponse, TestProgram},
    steps::Step,
};

const HTML_TEMPLATE: &str = include_str!("page/page.html");
const STYLE_SHEET: &str = include_str!("page/page.css");
/// The page's scripts, in dependency order. In the page, they come after the diagram's scripts.
const SCRIPTS: &str = concat!(
    include_str!("page/time.js"),
    include_str!("page/servers.js"),
    include_str!("page/shards.js"),
    include_str!("page/logs.js"),
    include_str!("page/stage.js"),
    include_str!("page/lines.js"),
    include_str!("page/runs.js"),
    include_str!("page/steps.js"),
    include_str!("page/hand.js"),
    include_str!("page/tries.js"),
    include_str!("page/save.js"),
    include_str!("page/find.js"),
    include_str!("page/code.js"),
    include_str!("page/begin.js")
);

/// Returns the page with its first run embedded. For a page without a server, `runs` holds every
/// run that can be requested. See `pages`.
pub(crate) fn render_page(
    program: &TestProgram,
    (order, outline): (&RunRequest, &Step),
    answer: &RunResponse,
    runs: &str,
) -> serde_json::Result<String> {
    let TestCase { part, name, .. } = program.case;
    let (seed, solutions) = (order.seed, variables_for_make_command());
    let play = json!({
        "test": name, "part": part, "seed": seed.to_string(), "schedule": order.schedule, "answer": answer,
        "randomDecisions": program.random_decisions, "outline": outline, "moment": order.moment, "isSaved": !runs.is_empty(),
        "offered": OfferedActions::of_test(part, name),
        "testCommand": format!("make test-{part} TEST={part}/{name} SEED={seed}{solutions}"),
    });
    let play = play.to_string().replace('<', "\\u003c");
    let style = format!("{}{STYLE_SHEET}", trace::diagram::STYLE);
    let script = format!("{}{SCRIPTS}", trace::diagram::SCRIPT);
    let parts = [
        ("/*STYLE*/", &*style),
        ("/*DATA*/", &answer.data),
        ("/*PLAY*/", &play),
        ("/*SCRIPT*/", &script),
        ("/*RUNS*/", runs),
    ];
    Ok(trace::diagram::fill_page_template(HTML_TEMPLATE, &parts))
}

/// Returns the response that the page receives for a new schedule.
pub(crate) fn run_response_json(answer: &RunResponse) -> serde_json::Result<String> {
    let data = if answer.data.is_empty() { "null" } else { &answer.data };
    Ok(format!("{{\"answer\":{},\"data\":{data}}}", serde_json::to_string(answer)?))
}
