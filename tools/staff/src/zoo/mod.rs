//! `lab zoo`: mutation tests. Puts one classic bug at a time into the reference, and finds out
//! which test detects it.
//!
//! | file | job |
//! | --- | --- |
//! | `patch` | reads the mutants |
//! | `workspace` | puts a mutant into a copy of the reference, and builds it |
//! | `trial`, `unit` | find the first failing lab test, or the failing unit test or script |
//! | `results` | stores the results of this invocation and earlier ones |
//! | `search` | measures what exploration finds without tests, and how far failures shrink |
//! | `page` | formats the terminal output and the documentation page |

mod page;
mod patch;
mod results;
mod search;
#[cfg(test)]
mod tests;
mod trial;
mod unit;
mod workspace;

use std::{
    fs, io,
    path::Path,
    time::{Duration, Instant},
};

use protocol::Kind;
use runner::{
    exit::{BUILD_FAILED, FAILED, PASSED, USAGE},
    output::{line, note},
    signals::Signals,
};
use tokio::runtime::Builder;

use self::{
    patch::{Group, Patch},
    results::{HERE, Outcome, Results, Verdict},
    trial::Trial,
    workspace::Scratch,
};
use super::cli;

/// The folder of mutants, relative to the workspace.
const FOLDER: &str = "tests/mutants";
/// The number of seeds that a harmless change must pass.
const HARMLESS_SEEDS: u64 = 20;
/// The number of runs that a harmless change must pass on the real clock, at a minute each.
const HARMLESS_RUNS: u64 = 1;
/// The number of runs in which real-clock tests may detect a mutant. Seeds are not reproducible on
/// that clock, and a mutant that needs more runs counts as undetected.
const REAL_TIME_RUNS: u64 = 3;

/// Why the command stopped early.
enum Stop {
    /// The command line was invalid, or a patch does not apply.
    Refused(String),
    /// The reference does not build with these patches.
    NoBuild(String),
    /// A file could not be written, or a program could not be started.
    Io(io::Error),
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        Stop::Io(error)
    }
}

impl From<String> for Stop {
    fn from(reason: String) -> Self {
        Stop::Refused(reason)
    }
}

/// Tests every selected mutant, and returns the exit code.
pub(super) fn run(options: cli::Zoo) -> io::Result<u8> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let ended = runtime.block_on(async {
        let mut signals = Signals::new()?;
        tokio::select! {
            // Dropping the other future stops its processes. The next invocation restores the copy.
            code = signals.next() => Ok(code),
            code = conduct(&options) => code,
        }
    });
    match ended {
        Ok(code) => Ok(code),
        Err(Stop::Refused(reason)) => Ok(error(&reason, USAGE)),
        Err(Stop::NoBuild(name)) => Ok(error(
            &format!("with these patches the reference does not build, fix them: {name}"),
            BUILD_FAILED,
        )),
        Err(Stop::Io(cause)) => Err(cause),
    }
}

fn error(reason: &str, code: u8) -> u8 {
    note(&format!("error: {reason}"));
    code
}

async fn conduct(options: &cli::Zoo) -> Result<u8, Stop> {
    let root =
        handout::find().ok_or_else(|| Stop::Refused("no workspace found here or above".into()))?;
    let all = patch::read_all(&root.join(FOLDER))?;
    let patches = patch::choose(&all, &options.names)?;
    // Check all patches first, so that a stale one is not discovered after half an hour.
    for patch in &patches {
        patch.changes(&root)?;
    }
    if let Some(class) = &options.submissions {
        return hand_in(&root, &patches, class);
    }
    if options.search {
        return search::conduct(options, &root, &patches).await.map(|()| PASSED);
    }
    let mut results = Results::open(&root)?;
    let mut rows = Vec::new();
    let mut unbuilt = Vec::new();
    let mut untried = Vec::new();
    for patch in patches {
        let outcome = match results.known(patch).filter(|_| options.resume || options.known) {
            Some(known) => known,
            None if options.known => {
                untried.push(patch.name.as_str());
                continue;
            }
            None => match attempt(options, &root, patch).await {
                Ok(outcome) => results.add(outcome)?,
                // Continue, because the results of the other mutants are still useful.
                Err(Stop::NoBuild(name)) => {
                    unbuilt.push(name);
                    continue;
                }
                Err(stop) => return Err(stop),
            },
        };
        line(&page::line(&outcome))?;
        rows.push((patch, outcome));
    }
    if !untried.is_empty() {
        note(&format!(
            "not tried since they or the reference have changed: {}",
            untried.join(", ")
        ));
    }
    let code = report(options, (&root, &all), &rows, untried.len())?;
    if unbuilt.is_empty() { Ok(code) } else { Err(Stop::NoBuild(unbuilt.join(", "))) }
}

/// Writes each mutant as a submission of its own.
fn hand_in(root: &Path, patches: &[&Patch], class: &Path) -> Result<u8, Stop> {
    // Require a new folder, because leftovers from another invocation would be graded too.
    fs::create_dir(class)
        .map_err(|error| format!("{} cannot be made: {error}", class.display()))?;
    let of_labs: Vec<_> = patches.iter().filter(|patch| patch.group != Group::Given).collect();
    for patch in &of_labs {
        Scratch::new(root, patch).hand_in(&class.join(patch.name.replace('/', "-")))?;
    }
    line(&format!("{}: {} submissions", class.display(), of_labs.len()))?;
    Ok(PASSED)
}

/// Builds the reference with this patch, and tests it until a test fails.
async fn attempt(options: &cli::Zoo, root: &Path, patch: &Patch) -> Result<Outcome, Stop> {
    let started = Instant::now();
    let scratch = Scratch::new(root, patch);
    let outcome = |verdicts, built_after: Duration| Outcome {
        mutant: patch.name.clone(),
        patch: patch.digest(),
        verdicts,
        build_seconds: built_after.as_secs_f64(),
        seconds: started.elapsed().as_secs_f64(),
    };
    if let Some(krate) = patch.unit_tested() {
        let tests = scratch.build_unit_tests(krate).await?;
        let built_after = started.elapsed();
        return Ok(outcome(unit::verdicts(tests, krate, patch).await?, built_after));
    }
    let suites = scratch.build().await?;
    let built_after = started.elapsed();
    let real_time = patch.programs().contains(&"mapreduce-suite");
    let harmless_seeds = if real_time { HARMLESS_RUNS } else { HARMLESS_SEEDS };
    let seeds =
        if real_time { options.seeds.get().min(REAL_TIME_RUNS) } else { options.seeds.get() };
    let trial = Trial {
        suites,
        folder: scratch.copy,
        patterns: patch.tests.clone(),
        seed: options.seed,
        seeds: if patch.group == Group::Harmless { seeds.min(harmless_seeds) } else { seeds },
        jobs: options.jobs,
        real_time,
    };
    let mut verdicts = if patch.group == Group::Alternative {
        trial.official().await?
    } else {
        trial.verdicts(options.official_seeds.get()).await?
    };
    if let Verdict::Detected(detection) = &mut verdicts.all
        && !trial.real_time
        && detection.kind != Kind::Threaded
    {
        let traces = root.join(HERE).join("traces");
        fs::create_dir_all(&traces)?;
        let trace = traces.join(patch.name.replace('/', "-") + ".jsonl");
        detection.first_bad = Some(trial.first_bad(detection, &trace).await?);
    }
    Ok(outcome(verdicts, built_after))
}

fn report(
    options: &cli::Zoo,
    (root, all): (&Path, &[Patch]),
    rows: &[(&Patch, Outcome)],
    untried: usize,
) -> Result<u8, Stop> {
    if let Some(file) = &options.markdown {
        let cannot = |error| format!("cannot write {}: {error}", file.display());
        fs::write(file, page::markdown(rows, all, untried)).map_err(cannot)?;
        if options.names.is_empty() {
            results::publish(root, rows.iter().map(|(_, outcome)| outcome))?;
        }
    }
    line(&page::summary(rows))?;
    let as_it_should = |(patch, outcome): &(&Patch, Outcome)| match &outcome.verdicts.all {
        Verdict::Detected(detection) => {
            patch.group != Group::Harmless && patch.is_named_by(detection)
        }
        // An undetected mutant must explain why in `uncaught`.
        Verdict::Undetected { .. } => patch.group == Group::Harmless || patch.uncaught.is_some(),
    };
    Ok(if rows.iter().all(as_it_should) { PASSED } else { FAILED })
}
