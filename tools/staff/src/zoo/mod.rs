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
//! | `report` | formats the terminal output and the Markdown table |
//! | `error` | lists the errors that stop the command |

mod error;
mod patch;
mod report;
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
    time::{Duration, Instant, UNIX_EPOCH},
};

use run_protocol::TestKind;
use runner::{
    exit::{BUILD_FAILED, FAILED, PASSED, USAGE_ERROR},
    output::{print_line, print_note},
    signals::TerminationSignals,
};
use tokio::runtime::Builder;

use self::{
    error::Error,
    patch::{MutantCategory, MutantDefinition},
    results::{MutantOutcome, MutantResultsFile, Verdict, WORK_DIR},
    trial::MutantTestPlan,
    workspace::MutantWorkspace,
};
use super::cli;

/// The folder of mutants, relative to the workspace.
const MUTANTS_DIR: &str = "tests/mutants";
/// The number of seeds that a harmless change must pass.
const SEEDS_PER_HARMLESS_CHANGE: u64 = 20;
/// The number of runs that a harmless change must pass on the real clock. Each run takes a minute.
const REAL_TIME_RUNS_PER_HARMLESS_CHANGE: u64 = 1;
/// The number of runs in which real-clock tests may detect a mutant. Seeds are not reproducible on
/// that clock, and a mutant that needs more runs counts as undetected.
const REAL_TIME_RUNS: u64 = 3;

/// Tests every selected mutant, and returns the exit code.
pub(super) fn run(options: cli::MutationTestArgs) -> io::Result<u8> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(async {
        let mut signals = TerminationSignals::new()?;
        tokio::select! {
            // When a signal arrives, the other future is dropped, which stops its processes. The
            // next invocation restores the workspace copy.
            code = signals.next() => Ok(code),
            code = test_mutants(&options) => code,
        }
    });
    let (error, code) = match result {
        Ok(code) => return Ok(code),
        Err(Error::Io(error)) => return Err(error),
        Err(error @ Error::BuildFailed(_)) => (error, BUILD_FAILED),
        Err(error) => (error, USAGE_ERROR),
    };
    print_note(&format!("error: {error}"));
    Ok(code)
}

async fn test_mutants(options: &cli::MutationTestArgs) -> Result<u8, Error> {
    let root = handout::find_workspace_root().ok_or(Error::NoWorkspace)?;
    let all = patch::read_all(&root.join(MUTANTS_DIR))?;
    let mut patches = patch::select_mutants(&all, &options.names)?;
    // Check all patches first, so that a stale one is not discovered after half an hour.
    for patch in &patches {
        patch.changed_files(&root)?;
    }
    if let Some(class_dir) = &options.submissions {
        return write_submissions(&root, &patches, class_dir);
    }
    if options.search {
        return search::run(options, &root, &patches).await.map(|()| PASSED);
    }
    let mut results = MutantResultsFile::open(&root)?;
    let mut rows = Vec::new();
    let mut failed_builds = Vec::new();
    let mut without_result = Vec::new();
    if options.refresh.is_some() {
        results.sort_for_refresh(&mut patches);
    }
    let started = Instant::now();
    for patch in patches {
        let is_time_over = |minutes| started.elapsed().as_secs() / 60 >= minutes;
        let runs_nothing = options.known || options.refresh.is_some_and(is_time_over);
        let recorded = results.get(patch).filter(|_| runs_nothing || options.resume);
        let outcome = match recorded {
            Some(recorded) => recorded,
            None if runs_nothing => {
                without_result.push(patch.name.as_str());
                continue;
            }
            None => match test_mutant(options, &root, patch).await {
                Ok(outcome) => results.add(outcome)?,
                // Continue, because the results of the other mutants are still useful.
                Err(Error::BuildFailed(name)) => {
                    failed_builds.push(name);
                    continue;
                }
                Err(error) => return Err(error),
            },
        };
        print_line(&report::format_outcome_line(&outcome))?;
        rows.push((patch, outcome));
    }
    rows.sort_by_cached_key(|(patch, _)| all.iter().position(|other| other.name == patch.name));
    if !without_result.is_empty() {
        print_note(&format!("these mutants have no result: {}", without_result.join(", ")));
    }
    let code = report_outcomes(options, &rows)?;
    if failed_builds.is_empty() {
        Ok(code)
    } else {
        Err(Error::BuildFailed(failed_builds.join(", ")))
    }
}

/// Writes each mutant as a separate submission.
fn write_submissions(
    root: &Path,
    patches: &[&MutantDefinition],
    class_dir: &Path,
) -> Result<u8, Error> {
    // Require a new folder, because leftovers from another invocation would be graded too.
    fs::create_dir(class_dir).map_err(|source| Error::File {
        action: "create",
        path: class_dir.to_owned(),
        source,
    })?;
    let mut lab_mutants = patches.to_vec();
    lab_mutants
        .retain(|patch| patch.group != MutantCategory::Provided && !patch.is_in_real_workspace());
    for patch in &lab_mutants {
        MutantWorkspace::new(root, patch)
            .write_submission(&class_dir.join(patch.name.replace('/', "-")))?;
    }
    print_line(&format!("{}: {} submissions", class_dir.display(), lab_mutants.len()))?;
    Ok(PASSED)
}

/// Builds the reference with this patch, and tests it until a test fails.
async fn test_mutant(
    options: &cli::MutationTestArgs,
    root: &Path,
    patch: &MutantDefinition,
) -> Result<MutantOutcome, Error> {
    let started = Instant::now();
    let workspace = MutantWorkspace::new(root, patch);
    let outcome = |verdicts, build_time: Duration| MutantOutcome {
        mutant: patch.name.clone(),
        patch: patch.content_hash(),
        verdicts,
        build_seconds: build_time.as_secs_f64(),
        seconds: started.elapsed().as_secs_f64(),
        tested_at: UNIX_EPOCH.elapsed().ok().map(|time| time.as_secs()),
    };
    if let Some(krate) = patch.unit_test_crate() {
        let tests = workspace.build_unit_tests(krate).await?;
        let build_time = started.elapsed();
        return Ok(outcome(unit::run_unit_tests_or_script(tests, krate, patch).await?, build_time));
    }
    let suites = workspace.build().await?;
    let build_time = started.elapsed();
    let real_time = patch.required_programs().contains(&"mapreduce-suite");
    let harmless_seeds =
        if real_time { REAL_TIME_RUNS_PER_HARMLESS_CHANGE } else { SEEDS_PER_HARMLESS_CHANGE };
    let seeds =
        if real_time { options.seeds.get().min(REAL_TIME_RUNS) } else { options.seeds.get() };
    let trial = MutantTestPlan {
        suites,
        folder: workspace.copy,
        patterns: patch.tests.clone(),
        seed: options.seed,
        seeds: if patch.group == MutantCategory::Harmless {
            seeds.min(harmless_seeds)
        } else {
            seeds
        },
        jobs: options.jobs,
        real_time,
    };
    let mut verdicts = if patch.group == MutantCategory::Alternative {
        trial.run_official_tests().await?
    } else {
        trial.run_for_verdicts(options.official_seeds.get()).await?
    };
    if let Verdict::Detected(detection) = &mut verdicts.all
        && !trial.real_time
        && detection.kind != TestKind::Threaded
    {
        let traces = root.join(WORK_DIR).join("traces");
        fs::create_dir_all(&traces)?;
        let trace = traces.join(patch.name.replace('/', "-") + ".jsonl");
        detection.first_bad = Some(trial.find_first_bad_event(detection, &trace).await?);
    }
    Ok(outcome(verdicts, build_time))
}

/// Prints the summary, writes the Markdown table if requested, and returns the exit code.
fn report_outcomes(
    options: &cli::MutationTestArgs,
    rows: &[(&MutantDefinition, MutantOutcome)],
) -> Result<u8, Error> {
    if let Some(file) = &options.markdown {
        let write_error = |source| Error::File { action: "write", path: file.clone(), source };
        fs::write(file, report::markdown_table(rows)).map_err(write_error)?;
    }
    print_line(&report::summary(rows))?;
    let is_expected =
        |(patch, outcome): &(&MutantDefinition, MutantOutcome)| match &outcome.verdicts.all {
            Verdict::Detected(detection) => {
                patch.group != MutantCategory::Harmless
                    && patch.is_expected_first_bad_event(detection)
            }
            // An undetected mutant must explain why in `uncaught`.
            Verdict::Undetected { .. } => {
                patch.group == MutantCategory::Harmless || patch.uncaught.is_some()
            }
        };
    Ok(if rows.iter().all(is_expected) { PASSED } else { FAILED })
}
