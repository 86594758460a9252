//! Files, tests, variables and options that the pages name.

use std::collections::HashSet;

use super::pages::{Page, chapters, code, files, found, pages, regex, sources};

/// Endings of files that a page may name, and that must be there.
const ENDINGS: &str = r"\.(?:rs|md|toml|sh|py|yml|yaml|schedule)$";

/// Files that readers write, or that programs write.
const WRITTEN: &[&str] = &[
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

/// What readers replace by names of their own, and commands of Redis.
const PLACES: &[&str] = &[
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

/// Options of programs that are not ours.
const FOREIGN: [&str; 7] = ["--cacert", "--cert", "--jq", "--key", "--network", "--tls", "--open"];

/// Goal: no page names a file that is not there. Method: whatever looks like one in code ends the path of a file of the workspace.
#[test]
fn files_exist() {
    let (files, is_file) = (files(), regex(ENDINGS));
    let mut missing = Vec::new();
    let exists =
        |name: &str| files.iter().any(|file| file == name || file.ends_with(&format!("/{name}")));
    for page in pages() {
        let lines = code(&page.text);
        let words = lines.iter().flat_map(|line| line.split([' ', '=', ',', ':', '(', ')', '\'']));
        for word in
            words.filter(|word| is_file.is_match(word) && !word.contains(['*', '$', '<', '…', '~']))
        {
            let name =
                word.trim_start_matches("../").trim_start_matches("./").trim_start_matches('/');
            if !WRITTEN.contains(&name) && !exists(name) {
                missing.push(format!("{}: {word}", page.path));
            }
        }
    }
    assert!(missing.is_empty(), "files that do not exist:\n{}", missing.join("\n"));
}

/// Goal: no page names a variable that nothing reads. Method: whatever looks like one in code is in some source.
#[test]
fn variables_are_read() {
    let (sources, variable) = (sources(), regex(r"\b([A-Z][A-Z_]{2,}[A-Z])\b"));
    let known: HashSet<&str> =
        sources.split(|one: char| !one.is_ascii_uppercase() && one != '_').collect();
    let mut unknown = Vec::new();
    for page in pages() {
        let lines = code(&page.text);
        let named =
            lines.iter().flat_map(|line| variable.find_iter(line)).map(|found| found.as_str());
        let named = named.filter(|name| !known.contains(name) && !PLACES.contains(name));
        unknown.extend(named.map(|name| format!("{}: {name}", page.path)));
    }
    assert!(unknown.is_empty(), "variables that nothing reads:\n{}", unknown.join("\n"));
}

/// Goal: no page names an option that no program has. Method: it is typed somewhere in the sources, or is the name of a field.
#[test]
fn options_exist() {
    let (sources, option) = (sources(), regex(r"(?:^|\s)--([a-z][a-z0-9-]+)"));
    for page in pages() {
        for line in code(&page.text) {
            for found in option.captures_iter(&line) {
                let (typed, field) = (format!("--{}", &found[1]), found[1].replace('-', "_") + ":");
                let is_known = FOREIGN.contains(&typed.as_str())
                    || sources.contains(&typed)
                    || sources.contains(&field);
                assert!(is_known, "{}: no program has {typed}", page.path);
            }
        }
    }
}

/// Goal: every test that a chapter names can be run. Method: compare with the table of all tests.
#[test]
fn tests_exist() {
    // The beginning of the names of one's own tests, and a type.
    let known: HashSet<&str> = test_support::cases()
        .iter()
        .map(|case| case.name)
        .chain(["TestMine", "TestCase"])
        .collect();
    let mut named = 0;
    for Page { path, text } in chapters("") {
        for name in found("(Test[A-Z][0-9A-Za-z]+)", &text) {
            assert!(known.contains(&*name), "{path}: there is no test {name}");
            named += 1;
        }
    }
    assert!(named > 0, "no chapter names a test");
}
