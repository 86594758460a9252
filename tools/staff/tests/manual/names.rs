//! Checks that the files, tests, variables and options that the pages mention exist.

use std::collections::HashSet;

use super::pages::{
    Page, all_file_paths, all_source_text, captures, chapters_with_prefix, code_spans_and_blocks,
    pages, regex,
};

/// A word with one of these extensions is taken to be a file name.
const FILE_EXTENSION_PATTERN: &str = r"\.(?:rs|md|toml|sh|py|yml|yaml|schedule)$";

/// Files that readers or programs create, so the repository does not contain them.
const GENERATED_FILES: &[&str] = &[
    "TestPlay2A.schedule",
    "HANDOUT.md",
    "STRUCTURE.md",
    "grade.json",
    "my-own.schedule",
    "policy.toml",
    "summary.md",
    "try/summary.md",
    "kvserver.toml",
    "file.toml",
    "raft/lib.rs",
    "source/policy.toml",
];

/// Upper-case words that are not variables: placeholders and Redis commands.
const NON_VARIABLE_WORDS: &[&str] = &[
    "READWRITE",
    "APPEND",
    "CRATE",
    "DECR",
    "ECHO",
    "EXISTS",
    "GETRANGE",
    "GETSET",
    "PART",
    "PTTL",
    "QUIT",
    "SETNX",
    "STOP",
    "STRLEN",
    "UNLINK",
    "UNWATCH",
];

/// Options of third-party programs.
const THIRD_PARTY_OPTIONS: [&str; 7] =
    ["--cacert", "--cert", "--jq", "--key", "--network", "--tls", "--open"];

/// Every file name in a code span is the end of the path of a file in the workspace.
#[test]
fn documented_files_exist() {
    let (files, is_file) = (all_file_paths(), regex(FILE_EXTENSION_PATTERN));
    let mut missing = Vec::new();
    let exists =
        |name: &str| files.iter().any(|file| file == name || file.ends_with(&format!("/{name}")));
    for page in pages() {
        let lines = code_spans_and_blocks(&page.text);
        let words = lines.iter().flat_map(|line| line.split([' ', '=', ',', ':', '(', ')', '\'']));
        for word in
            words.filter(|word| is_file.is_match(word) && !word.contains(['*', '$', '<', '…', '~']))
        {
            let name =
                word.trim_start_matches("../").trim_start_matches("./").trim_start_matches('/');
            if !GENERATED_FILES.contains(&name) && !exists(name) {
                missing.push(format!("{}: {word}", page.path));
            }
        }
    }
    assert!(missing.is_empty(), "files that do not exist:\n{}", missing.join("\n"));
}

/// Every upper-case name in a code span occurs in some source file.
#[test]
fn documented_variables_occur_in_the_sources() {
    let (sources, variable) = (all_source_text(), regex(r"\b([A-Z][A-Z_]{2,}[A-Z])\b"));
    let known: HashSet<&str> = sources
        .split(|character: char| !character.is_ascii_uppercase() && character != '_')
        .collect();
    let mut unknown = Vec::new();
    for page in pages() {
        let lines = code_spans_and_blocks(&page.text);
        let mentioned =
            lines.iter().flat_map(|line| variable.find_iter(line)).map(|found| found.as_str());
        let mentioned =
            mentioned.filter(|name| !known.contains(name) && !NON_VARIABLE_WORDS.contains(name));
        unknown.extend(mentioned.map(|name| format!("{}: {name}", page.path)));
    }
    assert!(unknown.is_empty(), "variables that nothing reads:\n{}", unknown.join("\n"));
}

/// Every option in a code span occurs in the sources, either literally or as a clap field.
#[test]
fn documented_options_exist() {
    let (sources, option) = (all_source_text(), regex(r"(?:^|\s)--([a-z][a-z0-9-]+)"));
    for page in pages() {
        for line in code_spans_and_blocks(&page.text) {
            for found in option.captures_iter(&line) {
                let (flag, field) = (format!("--{}", &found[1]), found[1].replace('-', "_") + ":");
                let is_known = THIRD_PARTY_OPTIONS.contains(&flag.as_str())
                    || sources.contains(&flag)
                    || sources.contains(&field);
                assert!(is_known, "{}: no program has {flag}", page.path);
            }
        }
    }
}

/// Every test that a chapter mentions is registered in a suite.
#[test]
fn documented_tests_exist() {
    // `TestMine` is the prefix of the user's own tests, and `TestCase` is a type.
    let known: HashSet<&str> = test_support::all_test_cases()
        .iter()
        .map(|case| case.name)
        .chain(["TestMine", "TestCase"])
        .collect();
    let mut mentioned = 0;
    for Page { path, text } in chapters_with_prefix("") {
        for name in captures("(Test[A-Z][0-9A-Za-z]+)", &text) {
            assert!(known.contains(&*name), "{path}: there is no test {name}");
            mentioned += 1;
        }
    }
    assert!(mentioned > 0, "no chapter names a test");
}
