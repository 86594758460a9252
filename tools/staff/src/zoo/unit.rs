//! Runs a crate's unit tests, or a script. These cover the code that students do not write and that
//! no lab test runs.

use std::{io, path::Path};

use run_protocol::TestKind;
use tokio::process::Command;

use super::{
    patch::MutantDefinition,
    results::{Detection, Verdict, Verdicts},
    trial::TestProcess,
};

/// The end of the message that the test harness prints after a test has run for a minute. All of a
/// crate's tests together normally take a few seconds.
const SLOW_TEST_SUFFIX: &str = " has been running for over 60 seconds";

/// The length limit of a message, because some messages print entire values.
const MAX_MESSAGE_CHARS: usize = 200;

/// Runs the unit tests of `krate`, or the script of a mutant.
pub(super) async fn run_unit_tests_or_script(
    mut tests: Command,
    krate: &Path,
    patch: &MutantDefinition,
) -> io::Result<Verdicts> {
    let (mut process, mut lines) = TestProcess::start(&mut tests)?;
    let mut output = String::new();
    let mut failure = None;
    while let Some(line) = lines.next_line().await? {
        if let Some(test) = line.strip_suffix(SLOW_TEST_SUFFIX) {
            failure = Some((
                test.trim_start_matches("test ").to_owned(),
                SLOW_TEST_SUFFIX.trim().to_owned(),
            ));
            process.0.kill().await?;
            break;
        }
        output += &line;
        output.push('\n');
    }
    let passed = process.0.wait().await?.success();
    let script = patch.script.as_ref().filter(|_| !passed);
    let script_failure =
        script.map(|script| (script.run.clone(), output.lines().last().unwrap_or_default().into()));
    let all = match failure
        .or_else(|| failed_test_and_message(&output, &patch.expect))
        .or(script_failure)
    {
        Some((test, message)) => Verdict::Detected(Detection {
            test,
            part: krate.display().to_string(),
            kind: TestKind::Extra,
            early: false,
            seed: 1,
            seeds: 1,
            message,
            first_bad: None,
        }),
        None if passed => Verdict::Undetected { seeds: 1 },
        None => {
            return Err(io::Error::other(format!("the unit tests of {} crashed", krate.display())));
        }
    };
    // The labs' tests are not run for this mutant.
    let none = Verdict::Undetected { seeds: 0 };
    Ok(Verdicts { all, plain: none.clone(), official: none })
}

/// Returns the failed test and the first line of its message. If several failed, an `expected` test
/// is preferred, and then the first by name.
fn failed_test_and_message(output: &str, expected: &[String]) -> Option<(String, String)> {
    let failed = output.lines().filter_map(|line| {
        line.strip_prefix("test ")?.strip_suffix(" ... FAILED")?.split(' ').next()
    });
    let test = failed.min_by_key(|test| (!expected.iter().any(|name| name == test), *test))?;
    // Messages are printed at the end, so they are missing if a later test aborts the program.
    let text = output.split(&format!("\n---- {test} stdout ----")).nth(1).unwrap_or_default();
    let message = text.lines().skip_while(|line| !line.contains(" panicked at ")).nth(1);
    let message = message.unwrap_or("no message").chars().take(MAX_MESSAGE_CHARS);
    Some((test.to_owned(), message.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_expected_test_is_reported_if_several_tests_fail() {
        const CARGO_TEST_OUTPUT: &str = "test a ... FAILED\ntest b::c - should panic ... FAILED\n\nfailures:\n\n\
            ---- a stdout ----\n\nthread 'a' (7) panicked at src/a.rs:1:2:\nno leader\n  left: 1\n\n\
            ---- b::c stdout ----\nseed 3\nthread 'b::c' (8) panicked at src/b.rs:1:2:\ntwo leaders\n\n\
            failures:\n    a\n    b::c\n";
        assert_eq!(
            failed_test_and_message("test a ... FAILED\n", &[]),
            Some(("a".into(), "no message".into()))
        );
        let failed = |expected: &str| {
            failed_test_and_message(CARGO_TEST_OUTPUT, &[expected.to_owned()])
                .expect("two tests failed")
        };
        assert_eq!(failed("b::c"), ("b::c".into(), "two leaders".into()));
        assert_eq!(failed("d"), ("a".into(), "no leader".into()));
    }
}
