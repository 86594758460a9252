//! The command-line interface of a suite's program.

use std::{env, process::ExitCode};

use run_protocol::{
    Clock, FaultSelection, LIST_ARGUMENT, RUN_ARGUMENT, RunSpec, TestListing, TraceMode,
};

use crate::{
    careless,
    case::Case,
    record::report_start_failure,
    run,
    system::{entropy, sealed::protect_process_memory},
    wire::RunOutput,
};

/// The exit status for invalid arguments.
const USAGE_EXIT_CODE: u8 = 2;
/// The exit status if no test has the requested name.
const UNKNOWN_TEST_EXIT_CODE: u8 = 4;

/// The `main` function of a suite with these tests, given in the course's order.
///
/// `lab` starts the program once to list the tests, and once for every run. In a debugger, start it
/// with `debug TEST [SEED]`. The run then happens in the same process and has no limit on CPU or
/// wall time.
pub fn suite_main(mut cases: Vec<Case>) -> ExitCode {
    cases.push(careless::DETERMINISM_CHECK_CASE);
    let arguments: Vec<String> =
        env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned()).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        [LIST_ARGUMENT] => print_test_list(&cases),
        [RUN_ARGUMENT] => run_for_parent_process(&cases),
        ["debug", test] => run_for_debugger(&cases, test, "1"),
        ["debug", test, seed] => run_for_debugger(&cases, test, seed),
        _ => report_error(
            USAGE_EXIT_CODE,
            "use `lab test` to run the tests of this suite; to run one test directly, pass these arguments, which are meant for a debugger: debug TEST [SEED]",
        ),
    }
}

/// Prints an error message and returns `code` as the exit status.
fn report_error(code: u8, why: &str) -> ExitCode {
    eprintln!("error: {why}");
    code.into()
}

/// Prints the suite's tests as JSON.
fn print_test_list(cases: &[Case]) -> ExitCode {
    let tests = cases.iter().map(|case| case.about).collect();
    println!("{}", TestListing::new(entropy::is_seedable(), tests).to_json());
    ExitCode::SUCCESS
}

/// Performs the run that the parent process specifies over the socket, and then exits.
fn run_for_parent_process(cases: &[Case]) -> ExitCode {
    protect_process_memory();
    let (wire, spec) = match RunOutput::connect_to_parent() {
        Ok(accepted) => accepted,
        Err(error) => {
            return report_error(
                USAGE_EXIT_CODE,
                &format!(
                    "this program must be started by `lab test` or `lab grade`; it could not read which test to run: {error}"
                ),
            );
        }
    };
    let case =
        cases.iter().find(|case| case.about.part == spec.part && case.about.name == spec.test);
    let Some(case) = case else {
        return report_error(
            UNKNOWN_TEST_EXIT_CODE,
            &format!("part {} has no test called {}", spec.part, spec.test),
        );
    };
    match wire.exit_when_parent_exits() {
        Ok(()) => run::run_on_new_thread(*case, spec, wire),
        Err(error) => {
            report_start_failure(&wire, &spec, &format!("cannot start a thread: {error}"));
        }
    }
    // Exit instead of returning, so that cleanup left by the code under test does not run.
    std::process::exit(0);
}

/// Performs one run on the virtual clock and prints it to the terminal. `test` is a name, or a part
/// and a name as in `4A/TestBasic`.
fn run_for_debugger(cases: &[Case], test: &str, seed: &str) -> ExitCode {
    let Ok(seed) = seed.parse() else {
        return report_error(
            USAGE_EXIT_CODE,
            &format!("`{seed}` is not a seed, because it is not a number"),
        );
    };
    let is_meant = |case: &&Case| {
        let about = case.about;
        about.name == test || test.split_once('/') == Some((about.part, about.name))
    };
    let Some(case) = cases.iter().find(is_meant) else {
        let names: Vec<&str> = cases.iter().map(|case| case.about.name).collect();
        return report_error(
            UNKNOWN_TEST_EXIT_CODE,
            &format!("no test here is called `{test}`\n  the tests are: {}", names.join(", ")),
        );
    };
    let spec = RunSpec {
        nonce: String::new(),
        part: case.about.part.into(),
        test: case.about.name.into(),
        seed: case.about.seed.unwrap_or(seed),
        clock: case.about.effective_clock(Clock::Virtual),
        trace: TraceMode::Off,
        // There is no limit, because the run may be paused at a breakpoint.
        wall_limit_seconds: f64::INFINITY,
        seconds_max: None,
        play: FaultSelection::Chance,
        strict: case.about.kind.is_strict(),
        is_graded: false,
        has_blocking_note: false,
    };
    let wire = RunOutput::terminal();
    run::run_on_new_thread(*case, spec, wire.clone());
    if wire.has_failed() { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
