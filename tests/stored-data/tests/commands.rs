//! Checks that the command lines that scripts may use still work. `data/commands.txt` lists all
//! command lines of the first release, commit d9b76f1. Those of `lab` are checked where that
//! program is built, in `tools/staff/tests/manual/commands.rs`.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::{Command, Output},
};

/// The released `make` targets, variables and `lab` commands, one per line.
const RELEASED_COMMANDS: &str = include_str!("../data/commands.txt");

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("it is in the workspace")
}

/// Returns the rest of each recorded line that starts with `kind`.
fn released_entries(kind: &str) -> impl Iterator<Item = &'static str> {
    RELEASED_COMMANDS.lines().filter_map(move |line| line.strip_prefix(kind)?.strip_prefix(' '))
}

/// Returns a program's standard output, followed by its standard error.
fn stdout_and_stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// Every released `make` target still exists, and its variables are still read. This inspects
/// make's database of rules, and builds nothing.
#[test]
fn make_has_all_targets_and_variables() {
    let mut make = Command::new("make");
    make.args(["--print-data-base", "--question", "--no-print-directory", "help"]);
    make.env_remove("MAKEFLAGS").current_dir(root());
    let rules = stdout_and_stderr(&make.output().expect("make is there"));
    for target in released_entries("make") {
        assert!(
            rules.lines().any(|line| line.starts_with(&format!("{target}:"))),
            "`make {target}` no longer exists"
        );
    }
    let files = rules
        .lines()
        .find_map(|line| line.strip_prefix("MAKEFILE_LIST := "))
        .expect("make tells it");
    let texts = files
        .split_whitespace()
        .map(|file| fs::read_to_string(root().join(file)).expect("make reads it"));
    let text: String = texts.collect();
    let is_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let words: BTreeSet<&str> = text.split(|letter| !is_name(letter)).collect();
    for variable in released_entries("variable") {
        assert!(words.contains(variable), "no makefile reads {variable}=");
    }
}
