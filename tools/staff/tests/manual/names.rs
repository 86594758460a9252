//! Checks that the files, tests, variables and options that the pages mention exist.

use std::collections::HashSet;

use super::pages::{
    Page, all_file_paths, captures, chapters, code_spans_and_blocks, pages, regex,
    sources_without_comments,
};

/// A word with one of these extensions is taken to be a file name.
const FILE_EXTENSION_PATTERN: &str = r"\.(?:rs|md|toml|sh|py|yml|yaml|schedule)$";

/// Files that readers or programs create, so the repository does not contain them.
const GENERATED_FILES: &[&str] = &[
    "TestPlay2A.schedule",
    "HANDOUT.md",
    "STRUCTURE.md",
    "grade.json",
    "hand-in.toml",
    "my-own.schedule",
    "policy.toml",
    "summary.md",
    "target/statistics.md",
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
    "CONDITION",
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

/// Options of third-party programs that the pages mention by themselves.
const THIRD_PARTY_OPTIONS: &[&str] =
    &["cacert", "cert", "git", "key", "network", "path", "release", "tls"];

/// Third-party programs. The options on a line with one of them are not checked.
const THIRD_PARTY_PROGRAMS: [&str; 5] = ["cargo", "gh", "git", "multipass", "xcode-select"];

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

/// Every upper-case name in a code span occurs in code, and not only in a comment.
#[test]
fn documented_variables_occur_in_the_sources() {
    let (sources, variable) =
        (sources_without_comments().concat(), regex(r"\b([A-Z][A-Z_]{2,}[A-Z])\b"));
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

/// Every option in a code span is declared for one of our programs, unless it belongs to a
/// third-party program. `commands.rs` also checks that `lab` accepts it where it is used.
#[test]
fn documented_options_are_declared() {
    let declaration = regex(r"(?s)#\[arg\((.*?)\)\]\s+(?:pub\S* )?(\w+):");
    let long = regex(r#"\blong\b(?: = "([a-z0-9-]+)")?"#);
    let mut declared: HashSet<String> = ["help", "version"].map(str::to_owned).into();
    for source in sources_without_comments().iter().filter(|source| source.contains("#[arg(")) {
        declared.extend(declaration.captures_iter(source).filter_map(|field| {
            let explicit_name = long.captures(&field[1])?.get(1);
            Some(explicit_name.map_or(&field[2], |name| name.as_str()).replace('_', "-"))
        }));
    }
    let is_ours =
        |line: &&String| !line.split(' ').any(|word| THIRD_PARTY_PROGRAMS.contains(&word));
    let (option, mut unknown) = (regex(r"(?:^|[\s='])--([a-z][a-z0-9-]+)"), Vec::new());
    for page in pages() {
        for line in code_spans_and_blocks(&page.text).iter().filter(is_ours) {
            for found in option.captures_iter(line) {
                if !declared.contains(&found[1]) && !THIRD_PARTY_OPTIONS.contains(&&found[1]) {
                    unknown.push(format!("{}: --{} in {line}", page.path, &found[1]));
                }
            }
        }
    }
    assert!(unknown.is_empty(), "options that no program declares:\n{}", unknown.join("\n"));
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
    for Page { path, text } in chapters() {
        for name in captures("(Test[A-Z][0-9A-Za-z]+)", &text) {
            assert!(known.contains(&*name), "{path}: there is no test {name}");
            mentioned += 1;
        }
    }
    assert!(mentioned > 0, "no chapter names a test");
}
