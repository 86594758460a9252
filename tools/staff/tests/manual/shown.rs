//! Checks that commands print what the pages show.
//!
//! The tests run two kinds of code block. In the first kind, a command follows a `$` and its output
//! is below it. The second kind is in the sections called *See it*, whose text gives the times of
//! events.

use std::{path::PathBuf, process::Command};

use regex_lite::{Regex, escape};
use tempfile::TempDir;
use test_support::output_to_string;

use super::pages::{Page, pages, read, regex, workspace};

/// The trace file that the pages' commands write.
const TRACE_PATH_IN_DOCS: &str = "/tmp/t.jsonl";

/// Patterns for output that varies between runs, each with its placeholder.
const VARYING_OUTPUT_PATTERNS: [(&str, &str); 2] = [
    (r#""process":\d+"#, r#""process":0"#),
    // The wall time in a table of runs.
    (r"(?m)^(Test\w+ +\d+ +\d+ +\d+ % +)\d+\.\d{3}", "${1}0.000"),
];

/// A shell in the workspace root, with `lab` on its `PATH`.
struct Shell {
    folder: TempDir,
}

impl Shell {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().expect("a temporary folder can be made") }
    }

    fn trace_path(&self) -> PathBuf {
        self.folder.path().join("t.jsonl")
    }

    /// Runs a command line and returns its output.
    fn run(&self, line: &str, seed: Option<&str>) -> String {
        let trace = self.trace_path().display().to_string();
        let path = std::env::var("PATH").expect("PATH is set");
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec 2>&1; {}", line.replace(TRACE_PATH_IN_DOCS, &trace))]);
        command
            .current_dir(workspace())
            .env("PATH", format!("{}:{path}", test_support::build_programs_once().display()));
        for name in [
            "LAB_RUNS",
            "LAB_JOBS",
            "LAB_CLOCK",
            "LAB_SEED",
            "RUST_BACKTRACE",
            "MAKEFLAGS",
            "MAKELEVEL",
        ] {
            command.env_remove(name);
        }
        command.envs(seed.map(|seed| ("LAB_SEED", seed)));
        output_to_string(&command.output().expect("sh can be started").stdout)
            .replace(&trace, TRACE_PATH_IN_DOCS)
    }
}

fn mask_varying_output(text: &str) -> String {
    VARYING_OUTPUT_PATTERNS.iter().fold(text.to_owned(), |text, (pattern, placeholder)| {
        regex(pattern).replace_all(&text, *placeholder).into_owned()
    })
}

/// Converts expected output to a regular expression. A line `…` matches any lines, and `…` inside a
/// line matches any text.
fn output_pattern(lines: &[&str]) -> Regex {
    let line = |line: &&str| match *line {
        "…" => "(?:.*\n)*".to_owned(),
        line => escape(line).replace('…', ".*") + "\n",
    };
    regex(&format!("(?m)^{}", lines.iter().map(line).collect::<String>()))
}

/// Each command after a `$` prints exactly the output that the page shows below it.
#[test]
fn commands_print_the_documented_output() {
    let (shell, block, seed) =
        (Shell::new(), regex(r"(?s)```\n(\$ .*?)```"), regex(r"(?m)^seed (\d+) "));
    let mut compared = 0;
    for Page { path: page, text } in pages() {
        for block in block
            .captures_iter(&text)
            .map(|found| found.get(1).expect("the pattern has a group").as_str())
        {
            let mut printed = String::new();
            let mut expected = Vec::new();
            for line in block.lines() {
                match line.strip_prefix("$ ") {
                    Some(command) => {
                        let seed = seed.captures(block).map(|found| found[1].to_owned());
                        printed = shell.run(command, seed.as_deref());
                        expected.clear();
                    }
                    None => expected.push(line),
                }
            }
            let (expected, printed) =
                (mask_varying_output(&expected.join("\n")), mask_varying_output(&printed));
            let lines: Vec<&str> = expected.lines().collect();
            assert!(
                output_pattern(&lines).is_match(&printed),
                "{page} shows\n{block}\nbut the command printed\n{printed}"
            );
            compared += 1;
        }
    }
    assert!(compared >= 5, "only {compared} blocks");
}

/// Runs the commands of each section with the heading "See it". Every timestamp in the section's
/// text must be the time of an event. If a command prints only a number, the text must contain that
/// number.
#[test]
fn documented_example_runs_match_their_traces() {
    let (shell, timestamp, event) = (Shell::new(), regex(r"(\d+\.\d+) s\b"), regex(r#""t":(\d+)"#));
    let mut checked_times = 0;
    for Page { path: page, text } in pages() {
        let Some((_, section)) = text.split_once("\n## See it\n") else { continue };
        let section = section.split("\n## ").next().unwrap_or_default();
        let (_, rest) = section.split_once("```\n").expect("the section has a code block");
        let (lines, prose) = rest.split_once("```\n").expect("the block ends");
        for line in lines.lines() {
            let printed = shell.run(line, None);
            assert!(
                !printed.trim().is_empty() && !printed.contains("error"),
                "{page}: {line}\n{printed}"
            );
            let is_number = printed.trim().parse::<u64>().is_ok();
            assert!(!is_number || prose.contains(printed.trim()), "{page}: {line}\n{printed}");
        }
        let trace = read(shell.trace_path());
        let times: Vec<f64> = event
            .captures_iter(&trace)
            .map(|t| t[1].parse::<f64>().expect("the capture is a number") / 1e6)
            .collect();
        for found in timestamp.captures_iter(prose) {
            let (digits, time) = (found[1].len() - found[1].find('.').unwrap_or(0) - 1, &found[1]);
            let has_event = times.iter().any(|t| format!("{t:.digits$}") == time);
            assert!(has_event, "{page}: the trace has no event at {time} s");
            checked_times += 1;
        }
    }
    assert!(checked_times >= 10, "only {checked_times} times were checked");
}
