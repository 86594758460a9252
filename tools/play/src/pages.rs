//! Builds a page that needs no server, because it contains every run that can be requested.
//!
//! A run shares most of its events with its parent, the run with one fault fewer. It is therefore
//! stored as a difference from its parent, and all children of one parent (the runs that extend
//! its schedule) are compressed together.
//!
//! The page has one line for each run that can have children. The first run comes first, then the
//! runs with one fault, then those with two, in the order in which they were executed. Each line is
//! JSON, compressed with `deflate-raw` and encoded as base64:
//!
//! | field | contents |
//! | --- | --- |
//! | `first` | the index of the run's first child among all runs |
//! | `lines` | for each child, the lines that it adds to the schedule |
//! | `runs` | the children, encoded by [`encode_as_difference`] and [`transpose_runs`] |
//!
//! The last line holds the interned values that all runs share. See [`Said`].

use std::{
    collections::VecDeque,
    fs,
    io::{self, Write},
    path::Path,
};

use base64::{Engine, engine::general_purpose::STANDARD};
use flate2::{Compression, write::DeflateEncoder};
use futures::{StreamExt, stream};
use runner::{output::print_line, replace::check_may_overwrite};
use search::cpu_core_count;
use serde_json::{Value, json};
use trace::{Trace, diagram::Said};

use crate::{
    faults::{Fault, faults_to_offer},
    page,
    program::{InitialRun, RunRequest, RunResponse, TestProgram},
    steps::Step,
};

/// The lines that a run adds to its parent's schedule.
#[derive(Clone)]
struct ScheduleExtension<'a> {
    lines: String,
    /// The earliest time at which another fault may be added. Combinations with an earlier fault
    /// are reached through other parents.
    from_ms: u64,
    /// How many more faults can follow.
    left: usize,
    /// The corresponding step, if the schedule is played in steps.
    step: Option<&'a Step>,
}

/// A run that can have children, which are runs that extend its schedule by a fault or a step.
struct ExtendableRun<'a> {
    added: ScheduleExtension<'a>,
    schedule: String,
    /// The data that the page receives for this run.
    news: Value,
    faults: Vec<Fault>,
}

/// Text near the top of an HTML file that shows that `lab play` wrote it, so it may be overwritten.
const PLAY_PAGE_MARKER: &str = "<link rel=\"icon\" href=\"data:,\">\n<title>Play</title>";

/// Writes a page that opens with the first run, and prints its path.
///
/// # Errors
/// Fails if the schedule is invalid, a run cannot be executed, or the path holds something other
/// than such a page.
pub(crate) async fn save_standalone_page(
    program: &TestProgram,
    first: &InitialRun,
    faults_max: usize,
    file: &Path,
) -> io::Result<()> {
    check_may_overwrite(file, PLAY_PAGE_MARKER)?;
    let order = RunRequest { faults: faults_max, ..first.order.clone() };
    let outline = first.outline_of_saved_page(first.outline.clone(), faults_max);
    let page = render_standalone_page(program, &order, &outline, |_, _| {}).await?;
    fs::write(file, page).map_err(|error| {
        io::Error::other(format!("{} cannot be written: {error}", file.display()))
    })?;
    print_line(&file.display().to_string())
}

/// Returns a page that opens with the requested run. For the children of each run, it calls
/// `report_progress` with how many of them have been executed, and how many there are.
///
/// # Errors
/// Fails if the schedule is invalid, or a run cannot be executed.
pub(crate) async fn render_standalone_page(
    program: &TestProgram,
    order: &RunRequest,
    outline: &Step,
    report_progress: impl Fn(usize, usize),
) -> io::Result<String> {
    let answer = program.run_valid_schedule(order).await?;
    let runs = execute_all_reachable_runs(program, order, outline, report_progress).await?;
    Ok(page::render_page(program, (order, outline), &answer, &runs)?)
}

/// Executes all runs that can follow this one, through the schedule's steps and with up to
/// `order.faults` additional faults. Returns the page's lines.
async fn execute_all_reachable_runs(
    program: &TestProgram,
    order: &RunRequest,
    outline: &Step,
    report_progress: impl Fn(usize, usize),
) -> io::Result<String> {
    let (mut page, mut said, mut count) = (String::new(), Said::default(), 1);
    let added = ScheduleExtension {
        lines: String::new(),
        from_ms: 0,
        left: order.faults,
        step: Some(outline),
    };
    let first = ExtendableRun::new(
        program.run_and_return_trace(order).await?,
        order.schedule.clone(),
        added,
        &mut said,
    )?;
    let mut waiting = VecDeque::from([Some(first)]);
    while let Some(parent) = waiting.pop_front() {
        // A run without children gets an empty line.
        let Some(parent) = parent else {
            page.push('\n');
            continue;
        };
        let asked = parent.possible_extensions(order.faults).into_iter().map(|added| {
            let schedule = format!("{}{}", parent.schedule, added.lines);
            let order = RunRequest { schedule, ..order.clone() };
            async move { (program.run_and_return_trace(&order).await, order.schedule, added) }
        });
        let asked: Vec<_> = asked.collect();
        let child_count = asked.len();
        let mut done = stream::iter(asked).buffered(cpu_core_count());
        let (mut lines, mut differences) = (Vec::new(), Vec::new());
        while let Some((traced, schedule, added)) = done.next().await {
            let run = ExtendableRun::new(traced?, schedule, added, &mut said)?;
            lines.push(run.added.lines.trim_end().to_owned());
            differences.push(encode_as_difference(&parent.news, &run.news));
            waiting.push_back((!run.possible_extensions(0).is_empty()).then_some(run));
            report_progress(lines.len(), child_count);
        }
        page += &compress_and_encode(
            &json!({ "first": count, "lines": lines, "runs": transpose_runs(&differences) }),
        )?;
        count += lines.len();
    }
    Ok(page + &compress_and_encode(&serde_json::to_value(said)?)?)
}

impl<'a> ExtendableRun<'a> {
    fn new(
        (answer, trace): (RunResponse, Trace),
        schedule: String,
        added: ScheduleExtension<'a>,
        said: &mut Said,
    ) -> io::Result<Self> {
        let calls = schedule.matches(": calls ").count();
        let command = char::from(b'a' + (calls % 26) as u8);
        let is_next = |fault: &Fault| {
            let about = fault.line.rsplit_once(": ").map_or("", |(about, _)| about);
            // Allow only one fault per message, or per server and time.
            fault.at_ms >= added.from_ms && !schedule.lines().any(|line| line.starts_with(about))
        };
        let mut faults = if added.left > 0 { faults_to_offer(&trace, command) } else { Vec::new() };
        faults.retain(is_next);
        let data = trace::diagram::page_data_with_shared_contents(&trace, said)?;
        let mut news = json!({ "answer": answer, "data": data });
        // Reset the measured wall time, so that the same sources always produce the same page.
        news["answer"]["milliseconds"] = 0.into();
        // The page already has the lines, in the order of their results.
        for result in news["answer"]["results"].as_array_mut().into_iter().flatten() {
            *result = json!({ "kind": result["kind"], "text": result["text"] });
        }
        // The text of a step would be wrong, unless a failure has ended the run before the step.
        // A redundant fault is allowed, for example a step may reconnect all servers.
        let mut unreached = answer.results.iter().filter_map(|one| one.unreached_decision.as_ref());
        if added.step.is_some_and(|step| !step.text.is_empty())
            && answer.failure.is_none()
            && let Some(line) = unreached.find(|line| added.lines.contains(*line))
        {
            return Err(io::Error::other(format!(
                "a step adds this line to the schedule, but the line had no effect on the run: {line}"
            )));
        }
        Ok(ExtendableRun { added, schedule, news, faults })
    }

    /// Returns the faults and steps that can be added to this run's schedule next. After a step,
    /// `faults_max` faults are allowed again.
    fn possible_extensions(&self, faults_max: usize) -> Vec<ScheduleExtension<'a>> {
        let steps =
            self.added.step.into_iter().flat_map(|step| &step.next).map(|step| ScheduleExtension {
                lines: step.schedule.clone(),
                from_ms: step.start_ms,
                left: faults_max,
                step: Some(step),
            });
        let faults = self.faults.iter().map(|fault| ScheduleExtension {
            lines: format!("{}\n", fault.line),
            from_ms: fault.at_ms,
            left: self.added.left - 1,
            step: None,
        });
        steps.chain(faults).collect()
    }
}

/// Returns a run as a difference from its parent. Each list is stored as the lengths of the common
/// prefix and suffix, followed by the items between them.
fn encode_as_difference(parent: &Value, run: &Value) -> Value {
    match (parent, run) {
        (Value::Object(parent), Value::Object(fields)) => fields
            .iter()
            .map(|(name, value)| (name.clone(), encode_as_difference(&parent[name], value)))
            .collect(),
        (Value::Array(parent), Value::Array(items)) => {
            let is_same = |(one, other): &(&Value, &Value)| one == other;
            let first = parent.iter().zip(items).take_while(is_same).count();
            let last = parent[first..]
                .iter()
                .rev()
                .zip(items[first..].iter().rev())
                .take_while(is_same)
                .count();
            let own = items[first..items.len() - last].iter().cloned();
            [first.into(), last.into()].into_iter().chain(own).collect()
        }
        _ => run.clone(),
    }
}

/// Transposes the runs, so that each field becomes a list of its values in all runs. Similar values
/// are then adjacent and compress better.
fn transpose_runs(runs: &[Value]) -> Value {
    match runs.first() {
        Some(Value::Object(fields)) => {
            let column = |name: &String| {
                transpose_runs(&runs.iter().map(|run| run[name].clone()).collect::<Vec<_>>())
            };
            fields.keys().map(|name| (name.clone(), column(name))).collect()
        }
        _ => runs.into(),
    }
}

/// Compresses and encodes one line of the page.
fn compress_and_encode(line: &Value) -> io::Result<String> {
    let mut bytes = DeflateEncoder::new(Vec::new(), Compression::best());
    bytes.write_all(line.to_string().as_bytes())?;
    Ok(STANDARD.encode(bytes.finish()?) + "\n")
}
