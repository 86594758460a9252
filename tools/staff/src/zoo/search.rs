//! `lab zoo --search`: measures which mutants `lab explore` finds without any test, and how far
//! `lab shrink` reduces the failures that tests find.

use std::{io, path::Path};

use run_protocol::TestKind;
use runner::output::print_line;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Error,
    patch::{MutantCategory, MutantDefinition},
    results::{self, Detection, MutantResultsFile, Verdict, Verdicts, WORK_DIR},
    test_mutant, trial,
    workspace::MutantWorkspace,
};
use crate::cli;

/// The maximum number of faults to explore. This number and the time limit below are the documented
/// values.
const EXPLORED_FAULTS_MAX: &str = "3";
const EXPLORATION_SECONDS: &str = "60";
/// The time limit for shrinking.
const SHRINK_SECONDS: &str = "30";

/// The search results for one mutant.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct MutantSearchOutcome {
    #[serde(rename = "bug")]
    mutant: String,
    patch: String,
    explored: SearchReport,
    /// The result of shrinking, or `None` if no failing test is known.
    shrunk: Option<SearchReport>,
    /// Whether the shrunk run failed with the same message as the original.
    same: bool,
    /// Whether the official tests missed the mutant with every seed.
    missed: bool,
}

/// The result that `lab explore` or `lab shrink` reported.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct SearchReport {
    /// The first line of the failure, or `None` if there was no failure.
    #[serde(rename = "headline")]
    message: Option<String>,
    decisions: usize,
    /// The number of lines in the event summary.
    events: usize,
    runs: u64,
    seconds: f64,
}

impl SearchReport {
    fn from_json(json: &Value) -> Option<SearchReport> {
        let found = &json["found"];
        let length = |field: &str| found[field].as_array().map_or(0, Vec::len);
        Some(SearchReport {
            message: found["headline"].as_str().map(str::to_owned),
            decisions: length("decisions"),
            events: length("story"),
            runs: json["runs"].as_u64()?,
            seconds: json["seconds"].as_f64()?,
        })
    }
}

/// Builds each mutant in turn, runs both searches on it, and prints the results.
pub(super) async fn run(
    options: &cli::MutationTestArgs,
    root: &Path,
    patches: &[&MutantDefinition],
) -> Result<(), Error> {
    let mut tested = MutantResultsFile::open(root)?;
    let file = root.join(WORK_DIR).join("searched.jsonl");
    let earlier: Vec<MutantSearchOutcome> = results::read(&file);
    let mut all = Vec::new();
    let searched = patches.iter().filter(|patch| patch.group == MutantCategory::Lab);
    let searched = searched.filter_map(|patch| Some((*patch, explorable_lab_parts(patch)?)));
    for (patch, parts) in searched.step_by(options.every.get()) {
        let stored = earlier
            .iter()
            .rfind(|stored| stored.mutant == patch.name && stored.patch == patch.content_hash());
        if let Some(stored) = stored.filter(|_| options.resume) {
            all.push(stored.clone());
            continue;
        }
        let verdicts = match tested.get(patch) {
            Some(outcome) => outcome.verdicts,
            None => match test_mutant(options, root, patch).await {
                Ok(outcome) => tested.add(outcome)?.verdicts,
                Err(Error::BuildFailed(name)) => {
                    print_line(&format!("{name}: does not build"))?;
                    continue;
                }
                Err(error) => return Err(error),
            },
        };
        let workspace = MutantWorkspace::new(root, patch);
        let outcome = explore_and_shrink_mutant(
            patch,
            &workspace.build().await?,
            &workspace.copy,
            &parts,
            &verdicts,
        )
        .await?;
        results::append(&file, &outcome)?;
        print_line(&format_outcome(&outcome))?;
        all.push(outcome);
    }
    print_line(&summary(&all)).map_err(Error::Io)
}

/// Returns the parts for which `lab explore` may find the mutant. Returns `None` for Lab 1, whose
/// processes cannot be scheduled, and for bugs that only show with several threads.
fn explorable_lab_parts(patch: &MutantDefinition) -> Option<Vec<String>> {
    let parts: Vec<String> = patch.tests.iter().filter(|test| test.len() <= 2).cloned().collect();
    (!parts.is_empty() && !parts.iter().any(|part| part == "1")).then_some(parts)
}

async fn explore_and_shrink_mutant(
    patch: &MutantDefinition,
    suites: &Path,
    folder: &Path,
    parts: &[String],
    verdicts: &Verdicts,
) -> io::Result<MutantSearchOutcome> {
    let detection = match &verdicts.all {
        Verdict::Detected(detection) if detection.kind != TestKind::Threaded => Some(detection),
        _ => None,
    };
    let missed = matches!(verdicts.official, Verdict::Undetected { .. });
    let explore = vec![
        "explore",
        "--faults",
        EXPLORED_FAULTS_MAX,
        "--seconds",
        EXPLORATION_SECONDS,
        "--json",
        "--",
    ];
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
    let explored = run_lab_search(suites, folder, &[explore, parts].concat()).await?;
    let explored = explored.ok_or_else(|| {
        io::Error::other(format!("{}: `lab explore` printed no result", patch.name))
    })?;
    let shrunk = match detection {
        Some(Detection { part, test, seed, .. }) => {
            let (test, seed) = (format!("{part}/{test}"), seed.to_string());
            let shrink =
                ["shrink", "--seconds", SHRINK_SECONDS, "--json", "--seed", &seed, "--", &test];
            run_lab_search(suites, folder, &shrink).await?
        }
        None => None,
    };
    let same = match (&shrunk, detection) {
        (Some(SearchReport { message: Some(shrunk), .. }), Some(detection)) => {
            failure_signature(shrunk) == failure_signature(&detection.message)
        }
        _ => false,
    };
    Ok(MutantSearchOutcome {
        mutant: patch.name.clone(),
        patch: patch.content_hash(),
        explored,
        shrunk,
        same,
        missed,
    })
}

/// Returns the name of the broken invariant, or else the message, without any digits.
fn failure_signature(message: &str) -> String {
    let name = message
        .split_once("): ")
        .filter(|(name, _)| name.contains('§'))
        .map_or(message, |(name, _)| name);
    name.split(|c: char| c.is_ascii_digit()).collect()
}

async fn run_lab_search(
    suites: &Path,
    folder: &Path,
    arguments: &[&str],
) -> io::Result<Option<SearchReport>> {
    let output =
        trial::lab_command(suites, folder)?.args(arguments).kill_on_drop(true).output().await?;
    let last = output.stdout.split(|byte| *byte == b'\n').rfind(|line| !line.is_empty());
    Ok(last.and_then(|line| SearchReport::from_json(&serde_json::from_slice(line).ok()?)))
}

fn format_outcome(outcome: &MutantSearchOutcome) -> String {
    let describe = |report: &SearchReport| match &report.message {
        Some(message) => {
            format!(
                "{} decisions, {} runs, {:.1} s: {message}",
                report.decisions, report.runs, report.seconds
            )
        }
        None => format!("no failure in {} runs, {:.1} s", report.runs, report.seconds),
    };
    let mut text = format!("{}: explored: {}", outcome.mutant, describe(&outcome.explored));
    if let Some(shrunk) = &outcome.shrunk {
        let same = if outcome.same { "" } else { " (with a different failure message)" };
        text += &format!("\n    shrunk: {}{same}", describe(shrunk));
    }
    text
}

fn summary(all: &[MutantSearchOutcome]) -> String {
    let is_found = |outcome: &&MutantSearchOutcome| outcome.explored.message.is_some();
    let found: Vec<&SearchReport> =
        all.iter().filter(is_found).map(|outcome| &outcome.explored).collect();
    let missed: Vec<&MutantSearchOutcome> = all.iter().filter(|outcome| outcome.missed).collect();
    let not_found: Vec<&str> = all
        .iter()
        .filter(|outcome| !is_found(outcome))
        .map(|outcome| outcome.mutant.as_str())
        .collect();
    let exploration = format!(
        "{} of {} mutants found by exploration alone, with a median of {} scheduling decisions; \
         of the {} mutants that the official tests miss, exploration found {}\n\
         not found by exploration: {}",
        found.len(),
        all.len(),
        median(found.iter().map(|report| report.decisions as f64).collect()),
        missed.len(),
        missed.iter().filter(|outcome| is_found(outcome)).count(),
        not_found.join(", ")
    );
    let shrunk: Vec<&SearchReport> =
        all.iter().filter_map(|outcome| outcome.shrunk.as_ref()).collect();
    let median_of = |field: fn(&SearchReport) -> f64| {
        median(shrunk.iter().map(|report| field(report)).collect())
    };
    format!(
        "{exploration}\n{} failing runs were shrunk, to a median of {} scheduling decisions \
         and {} lines of event summary, in a median of {:.1} s; \
         {} of these runs still fail with the same message",
        shrunk.len(),
        median_of(|report| report.decisions as f64),
        median_of(|report| report.events as f64),
        median_of(|report| report.seconds),
        all.iter().filter(|outcome| outcome.same).count(),
    )
}

fn median(mut numbers: Vec<f64>) -> f64 {
    numbers.sort_by(f64::total_cmp);
    numbers.get(numbers.len() / 2).copied().unwrap_or_default()
}
