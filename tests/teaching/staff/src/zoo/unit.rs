//! Runs the unit tests of a crate: what no student writes, and no lab's test runs, is tested there.

use std::{io, path::Path, process::Stdio};

use protocol::Kind;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Command,
};

use super::results::{Detection, Verdict, Verdicts};

/// The end of what the tests' program says of a test after a minute. All of a crate take some seconds.
const HANGS: &str = " has been running for over 60 seconds";

/// Some messages show whole values.
const MESSAGE_CHARACTERS: usize = 200;

/// Runs `program`, which has the tests of `krate`. Of several that fail, one of the `expected` counts, or else any.
pub(super) async fn verdicts(
    program: &Path,
    copy: &Path,
    krate: &Path,
    expected: &[String],
) -> io::Result<Verdicts> {
    let mut command = Command::new(program);
    command.current_dir(copy.join(krate)).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut running = command.kill_on_drop(true).spawn()?;
    let stdout = running.stdout.take().ok_or_else(|| io::Error::other("a pipe is missing"))?;
    let (mut lines, mut said) = (BufReader::new(stdout).lines(), String::new());
    let mut failure = None;
    while let Some(line) = lines.next_line().await? {
        if let Some(test) = line.strip_suffix(HANGS) {
            failure = Some((test.trim_start_matches("test ").to_owned(), HANGS.trim().to_owned()));
            running.kill().await?;
            break;
        }
        said += &line;
        said.push('\n');
    }
    let passed = running.wait().await?.success();
    let all = match failure.or_else(|| failed(&said, expected)) {
        Some((test, message)) => Verdict::Detected(Detection {
            test,
            part: krate.display().to_string(),
            kind: Kind::Extra,
            early: false,
            seed: 1,
            seeds: 1,
            message,
            first_bad: None,
        }),
        None if passed => Verdict::Undetected { seeds: 1 },
        None => return Err(io::Error::other(format!("the unit tests of {} have crashed", krate.display()))),
    };
    // Those of the labs are not run.
    let none = Verdict::Undetected { seeds: 0 };
    Ok(Verdicts { all, plain: none.clone(), official: none })
}

/// The test that failed, and the first line of its message. They are listed as they have ended: of several, the first by name counts.
fn failed(said: &str, expected: &[String]) -> Option<(String, String)> {
    let failures = said.split("\n---- ").skip(1).filter_map(|text| {
        let (test, text) = text.split_once(" stdout ----")?;
        let mut lines = text.lines().skip_while(|line| !line.contains(" panicked at ")).skip(1);
        let message = lines.next().unwrap_or_default().chars().take(MESSAGE_CHARACTERS).collect();
        Some((test.to_owned(), message))
    });
    failures.min_by_key(|(test, _)| (!expected.contains(test), test.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expected_failure_counts_before_others() {
        const SAID: &str = "running 3 tests\ntest a ... FAILED\n\nfailures:\n\n\
            ---- a stdout ----\n\nthread 'a' (7) panicked at src/a.rs:1:2:\nno leader\n  left: 1\n\n\
            ---- b::c stdout ----\nseed 3\nthread 'b::c' (8) panicked at src/b.rs:1:2:\ntwo leaders\n\n\
            failures:\n    a\n    b::c\n";
        let failed = |expected: &str| failed(SAID, &[expected.to_owned()]).expect("two have failed");
        assert_eq!(failed("b::c"), ("b::c".into(), "two leaders".into()));
        assert_eq!(failed("d"), ("a".into(), "no leader".into()));
    }
}
