//! `lab explore`: selects the scenarios, searches them and reports the result.

use std::{io, time::Instant};

use run_protocol::{TestCase, TestKind, course};
use runner::{
    exit::{FAILED, NOTHING_MATCHED, PASSED},
    output::print_note,
    suites,
};
use search::{Search, SearchOptions};

use crate::{answer::CommandResult, cli, found::replay_and_save};

/// Explores, reports, and returns the exit code.
pub(crate) async fn explore(args: &cli::ExploreArgs) -> io::Result<u8> {
    let scenarios = matching_scenarios(&args.patterns);
    let name = args.patterns.join(" ");
    if scenarios.is_empty() {
        print_note(&format!(
            "error: there is no scenario to explore for `{name}`\n  the scenarios are: {}",
            all_scenario_names()
        ));
        return Ok(NOTHING_MATCHED);
    }
    runner::usage::exit_if_dry_run();
    let started = Instant::now();
    let options = SearchOptions {
        faults: args.faults,
        seed: args.seed,
        time: args.seconds,
        unreduced: args.unreduced,
        jobs: args.jobs(),
        start: None,
    };
    let with_suites =
        scenarios.into_iter().filter_map(|case| Some((case, suites::suite_containing(&case)?)));
    let mut search = Search::new(&options, with_suites);
    let found = search.search_all_levels(|text| print_note(&text)).await?;
    let report = match &found {
        Some((case, found)) => Some(replay_and_save(case, args.seed, found, None).await?),
        None => None,
    };
    let sentence = if found.is_some() {
        String::new()
    } else {
        format!("{name}: {}", search.describe_tried_schedules())
    };
    CommandResult::new(report, search.run_count(), started.elapsed(), sentence).print(args.json)?;
    Ok(if found.is_some() { FAILED } else { PASSED })
}

/// Returns the scenarios that any of these patterns matches by part, lab or name, or by a part and
/// the end of a name, as in `raft1/3A`.
fn matching_scenarios(patterns: &[String]) -> Vec<TestCase> {
    let matches = |case: &TestCase, pattern: &String| {
        let is_step = pattern
            .split_once('/')
            .is_some_and(|(part, ending)| case.part == part && case.name.ends_with(ending));
        is_step || course::name_selects_test(pattern, case.part, case.name) || case.name == *pattern
    };
    let is_selected = |case: &TestCase| {
        case.kind == TestKind::World && patterns.iter().any(|pattern| matches(case, pattern))
    };
    suites::cases().into_iter().filter(is_selected).collect()
}

/// Returns the names of all scenarios, separated by commas, for an error message.
fn all_scenario_names() -> String {
    let scenarios = suites::cases().into_iter().filter(|case| case.kind == TestKind::World);
    let names: Vec<&str> = scenarios.map(|case| case.name).collect();
    if names.is_empty() { "none in this build".to_owned() } else { names.join(", ") }
}
