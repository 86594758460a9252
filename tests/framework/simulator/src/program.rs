//! The command-line interface of a suite's program.

use std::{env, process::ExitCode};

use protocol::{Clock, LIST_ARGUMENT, Listing, Play, RUN_ARGUMENT, RunSpec, TraceMode};

use crate::{
    careless,
    case::Case,
    record::report_start_failure,
    run,
    system::{entropy, sealed::seal},
    wire::Wire,
};

/// The exit status for invalid arguments.
const USAGE: u8 = 2;
/// The exit status if no test has the requested name.
const NOTHING_MATCHED: u8 = 4;

/// The `main` function of a suite with these tests, given in the course's order.
///
/// `lab` starts the program once to list the tests, and once for every run. In a debugger, start it
/// with `debug TEST [SEED]`. The run then happens in the same process and has no limit on CPU or
/// wall time.
pub fn program(mut cases: Vec<Case>) -> ExitCode {
    cases.push(careless::CASE);
    let arguments: Vec<String> =
        env::args_os().skip(1).map(|argument| argument.to_string_lossy().into_owned()).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments[..] {
        [LIST_ARGUMENT] => list(&cases),
        [RUN_ARGUMENT] => one_run(&cases),
        ["debug", test] => debug(&cases, test, "1"),
        ["debug", test, seed] => debug(&cases, test, seed),
        _ => refuse(
            USAGE,
            "the tests of a suite are run by `lab test`; for a debugger: debug TEST [SEED]",
        ),
    }
}

/// Prints an error message and returns `code` as the exit status.
fn refuse(code: u8, why: &str) -> ExitCode {
    eprintln!("error: {why}");
    code.into()
}

/// Prints the suite's tests as JSON.
fn list(cases: &[Case]) -> ExitCode {
    let tests = cases.iter().map(|case| case.about).collect();
    println!("{}", Listing::new(entropy::is_seedable(), tests).to_json());
    ExitCode::SUCCESS
}

/// Performs the run that the parent process specifies over the socket, and then exits.
fn one_run(cases: &[Case]) -> ExitCode {
    seal();
    let (wire, spec) = match Wire::accept() {
        Ok(accepted) => accepted,
        Err(error) => {
            return refuse(
                USAGE,
                &format!(
                    "cannot read the specification of the run, which must be started by `lab test` or `lab grade` ({error})"
                ),
            );
        }
    };
    let case =
        cases.iter().find(|case| case.about.part == spec.part && case.about.name == spec.test);
    let Some(case) = case else {
        return refuse(NOTHING_MATCHED, &format!("no test is called {} {}", spec.part, spec.test));
    };
    match wire.end_with_parent() {
        Ok(()) => run::on_a_fresh_thread(*case, spec, wire),
        Err(error) => {
            report_start_failure(&wire, &spec, &format!("cannot start a thread: {error}"));
        }
    }
    // Exit instead of returning, so that cleanup left by the code under test does not run.
    std::process::exit(0);
}

/// Performs one run on the virtual clock and prints it to the terminal. `test` is a name, or a part
/// and a name as in `4A/TestBasic`.
fn debug(cases: &[Case], test: &str, seed: &str) -> ExitCode {
    let Ok(seed) = seed.parse() else {
        return refuse(USAGE, &format!("`{seed}` is not a seed, because it is not a number"));
    };
    let is_meant = |case: &&Case| {
        let about = case.about;
        about.name == test || test.split_once('/') == Some((about.part, about.name))
    };
    let Some(case) = cases.iter().find(is_meant) else {
        let names: Vec<&str> = cases.iter().map(|case| case.about.name).collect();
        return refuse(
            NOTHING_MATCHED,
            &format!("no test here is called `{test}`\n  the tests are: {}", names.join(", ")),
        );
    };
    let spec = RunSpec {
        nonce: String::new(),
        part: case.about.part.into(),
        test: case.about.name.into(),
        seed,
        clock: case.about.clock(Clock::Virtual),
        trace: TraceMode::Off,
        // There is no limit, because the run may be paused at a breakpoint.
        wall_limit_seconds: f64::INFINITY,
        seconds_max: None,
        play: Play::Chance,
        strict: case.about.kind.is_strict(),
    };
    let wire = Wire::terminal();
    run::on_a_fresh_thread(*case, spec, wire.clone());
    if wire.has_failed() { ExitCode::FAILURE } else { ExitCode::SUCCESS }
}
