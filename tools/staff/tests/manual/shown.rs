//! Checks that commands print what the pages show.
//!
//! The tests run two kinds of code block. In the first kind, a command follows a `$` and its output
//! is below it. The second kind is in the sections called *See it*, whose text describes
//! events.

use std::{collections::BTreeSet, path::PathBuf, process::Command};

use regex_lite::{Regex, escape};
use serde_json::Value;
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

/// The events that the sections "See it" describe, in order. Each row starts with the test or the
/// target that its section runs, and with the fault that the text asks the reader to add.
#[rustfmt::skip]
const PROMISED_EVENTS: [(&str, &str, &[&str]); 17] = [
    ("TestReElection2A", "", &["t=522000; server=0; event=elected; term=1", "t=1048000; server=0; event=disconnect",
        "t=1492000; server=1; event=elected; term=2", "t=1523000; server=0; event=steps down; term=2"]),
    ("TestRejoin2B", "", &["t=1047000; server=0; event=disconnect", "server=0; event=appended as leader; index=4; term=1",
        "t=1448000; server=2; event=by majority; index=2; term=2", "server=0; log=1:1 2:1 3:1 4:1 5:1; term=1",
        "t=3046000; server=0; event=stored; role=follower; log=1:1 2:2"]),
    ("TestFigure82C", "", &["t=571000; server=0; event=commands; to=2", "t=574000; server=0; event=crash",
        "t=1048000; server=4; event=elected; commit=1", "t=1051000; server=4; event=commands; from=2; to=3"]),
    ("TestSnapshotInstallCrash2D", "", &["event=taken by the service; index=9", "server=1; event=installed from the leader; index=9",
        "server=1; event=commands; from=10", "event=taken by the service; index=19"]),
    ("TestLeaderFromSnapshot3B", "", &["event=installed from the leader"]),
    ("TestJoinLeave", "", &["event=installed; gid=101; shard=5", "event=installed; gid=101; shard=7"]),
    ("TestUncertainPut", "", &["outcome=maybe", "outcome=maybe"]),
    ("TestFirstCommand4A", "", &["event=return; output=1", "event=return; output=2", "event=return; output=3"]),
    ("TestFirstMove5A", "", &["operation=change_config_to", "op=query(); output=configuration 2"]),
    ("play-2A", "0 at 600 ms: crash", &["server=0; event=elected", "server=0; event=crash", "event=elected; term=2"]),
    ("play-2B", "", &["event=appended as leader; index=3", "event=by majority; index=3", "event=by leader; index=3"]),
    // A test of `lab play` clicks through the steps of this schedule.
    ("play-2C", "", &["server=0; event=appended as leader", "server=1; event=stored"]),
    ("play-2D", "1 at 802 ms: crash for 500 ms", &["event=taken by the service", "server=1; event=installed from the leader"]),
    ("play-3A", "", &["op=Append", "why=reply lost", "event=send; from=client 1", "event=by majority; index=3", "op=Get; output=12"]),
    ("play-3B", "", &["server=1; event=taken by the service; index=7", "t=2000000; server=1; event=comes up; commit=7",
        "event=deliver late", "server=1; event=commands; from=8; to=8", "server=1; event=elected", "op=Get; output=1234567"]),
    ("play-4A", "", &["shards=[1, 1, 1, 1, 1, 2, 2, 2, 2, 2]", "shards=[2, 2, 2, 2, 2, 2, 2, 2, 2, 2]"]),
    ("play-4B", "", &["event=served; gid=100; shard=7", "event=carried; keys=a", "event=served; gid=101; shard=7", "op=Get; output=12"]),
];

/// Returns the fault and the events of a row of [`PROMISED_EVENTS`].
fn promise_of(run: &str) -> (&'static str, &'static [&'static str]) {
    let row = PROMISED_EVENTS.iter().find(|(name, ..)| *name == run);
    row.map(|&(_, fault, events)| (fault, events)).unwrap_or_else(|| panic!("{run} needs a row"))
}

/// Asserts that the last trace has the events that are promised for `run`.
fn assert_promised_events(shell: &Shell, run: &str) {
    let trace = read(shell.trace_path());
    let mut events = trace.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    for promised in promise_of(run).1 {
        let is_promised = |event: Value| {
            let mut fields = promised.split("; ").filter_map(|field| field.split_once('='));
            fields.all(|(name, value)| event[name].to_string().trim_matches('"') == value)
        };
        assert!(events.any(is_promised), "{run}: the trace lacks this event here: {promised}");
    }
}

/// Runs the commands of each section "See it". Every time in the section's text must be that of a
/// promised event. If a command prints only a number, the text must contain that number.
#[test]
fn documented_example_runs_have_the_described_events() {
    let (shell, mut runs) = (Shell::new(), BTreeSet::new());
    let section = regex(r"(?s)\n#+ (?:See|Play) it[^\n]*\n(.*?)(?:\n#|$)");
    let play = regex(r"`make (play-(\w+))(?: SCHEDULE=(\S+))?`");
    for Page { path: page, text } in pages() {
        for section in section.captures_iter(&text) {
            if let Some(command) = play.captures(&section[1]) {
                let schedule = command.get(3).map(|file| file.as_str());
                check_played_run(&shell, &command[1], &command[2], schedule);
                runs.insert(command[1].to_owned());
            }
            let [_, lines, prose] = section[1].splitn(3, "```\n").collect::<Vec<_>>()[..] else {
                continue;
            };
            for line in lines.lines() {
                let printed = shell.run(line, None);
                assert!(
                    !printed.trim().is_empty() && !printed.contains("error"),
                    "{page}: {line}\n{printed}"
                );
                let is_number = printed.trim().parse::<u64>().is_ok();
                assert!(!is_number || prose.contains(printed.trim()), "{page}: {line}\n{printed}");
            }
            let test = &regex(r"TEST=(\w+)").captures(lines).expect("a test is run")[1];
            assert_promised_events(&shell, test);
            for time in regex(r"(\d+)\.(\d{3}) s\b").captures_iter(prose) {
                let ms: u64 = format!("{}{}", &time[1], &time[2]).parse().expect("a number");
                let is_then = |event: &&str| event.starts_with(&format!("t={ms}000;"));
                assert!(promise_of(test).1.iter().any(is_then), "{page}: no event at {}", &time[0]);
            }
            runs.insert(test.to_owned());
        }
    }
    assert_eq!(runs, PROMISED_EVENTS.iter().map(|(run, ..)| (*run).to_owned()).collect());
}

/// Checks the run that a command such as `make play-3A SCHEDULE=file` opens.
fn check_played_run(shell: &Shell, target: &str, part: &str, schedule: Option<&str>) {
    let of_book = Some(format!("docs/pages/{part}.schedule"));
    let of_book = of_book.filter(|file| workspace().join(file).exists());
    assert_eq!(schedule, of_book.as_deref(), "{target} must open the run that the book embeds");
    let text = read(of_book.unwrap_or(format!("tools/play/src/schedules/{part}.schedule")));
    let (before_steps, file) =
        (text.split("#>>").next().unwrap_or_default(), shell.folder.path().join("schedule"));
    std::fs::write(&file, format!("{before_steps}{}", promise_of(target).0))
        .expect("it can be written");
    let options = format!("--seed=1 --trace={TRACE_PATH_IN_DOCS} --schedule={}", file.display());
    let printed = shell.run(&format!("lab test {part}/TestPlay{part} {options}"), None);
    assert!(printed.contains("1 passed") && !printed.contains("never reached"), "{printed}");
    assert_promised_events(shell, target);
}
