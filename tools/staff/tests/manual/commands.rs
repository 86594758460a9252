//! Compares the page about commands with the Makefile and with `lab --help`.

use std::{collections::BTreeSet, process::Command};

use regex_lite::Captures;
use run_protocol::course::{Edition, STEPS};
use runner::select::select;
use test_support::{output_to_string, run_lab_expecting_code};

use super::pages::{
    Page, captures, code_spans_and_blocks, pages, read, read_page, regex, workspace,
};

type Names = BTreeSet<String>;

/// Returns the documentation page about commands.
fn commands_page() -> Page {
    read_page("docs/src/commands.md")
}

/// Returns the options in a text, except those that every command has.
fn options_in_text(text: &str) -> Names {
    captures(r"(--[a-z][a-z-]*)", text)
        .into_iter()
        .filter(|option| option != "--help" && option != "--version")
        .collect()
}

/// Returns the options that `lab COMMAND --help` lists.
fn options_in_help(command: &str) -> Names {
    let help = run_lab_expecting_code(0, &[command, "--help"]);
    let lines = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
    lines.flat_map(|line| options_in_text(line.split("  ").next().unwrap_or_default())).collect()
}

/// Returns the subcommands of `lab`, including those that are separate programs.
fn all_commands() -> Names {
    let help = run_lab_expecting_code(0, &["--help"]);
    let (_, list) = help.split_once("Commands:\n").expect("the help lists the commands");
    let (built_in, rest) = list.split_once("\n\n").expect("a blank line ends the list");
    let built_in =
        captures(r"(?m)^  ([a-z-]+) ", built_in).into_iter().filter(|name| name != "help");
    built_in.chain(captures(r"lab ([a-z]+(?:-[a-z]+)?)[,\n]", rest)).collect()
}

/// Returns the targets in make's own database.
fn makefile_target_names() -> Names {
    let arguments = ["--print-data-base", "--question", "--no-builtin-rules", "help"];
    let output = Command::new("make")
        .args(arguments)
        .env_remove("MAKEFLAGS")
        .current_dir(workspace())
        .output();
    let database = output_to_string(&output.expect("make can be started").stdout);
    // The database also lists plain files, each below a line that marks it as not a target.
    let lines = database.lines().zip(database.lines().skip(1));
    let rules = lines.filter(|(before, _)| *before != "# Not a target:").map(|(_, line)| line);
    let rules = rules.collect::<Vec<_>>().join("\n");
    let targets = captures(r"(?m)^([a-z][A-Za-z0-9]*(?:-[A-Za-z0-9]+)*):(?:[^=]|$)", &rules);
    assert!(targets.len() > 50, "only {} targets", targets.len());
    targets
}

/// The table of variables has the same options as `lab test --help`.
#[test]
fn documented_test_options_match_the_help() {
    let page = commands_page();
    let (_, table) = page.text.split_once("## Variables").expect("the page has this section");
    let (table, _) = table.split_once("\n## ").expect("another section follows");
    assert_eq!(
        options_in_text(table),
        options_in_help("test"),
        "the page (left) and the help (right) differ"
    );
}

/// The tables of the page and of `CONTRIBUTING.md` together list exactly the Makefile's targets.
/// Targets that differ only in the part, or in the ending `-build`, share a row.
#[test]
fn documented_targets_match_the_makefile() {
    let per_part =
        regex("^(test|soak|watch|explore|play)-(?:[1-5][A-D]?|labrpc|labgob|sim|mr|[a-z]+1)$");
    let builds_a_lab = regex("^(mr|shardkv|[a-z]+1)-build$");
    let generalise = |target: String| {
        builds_a_lab.replace(&per_part.replace(&target, "${1}-PART"), "${1}").into_owned()
    };
    let text = commands_page().text + &read("CONTRIBUTING.md");
    let first_cells = Vec::from_iter(captures(r"(?m)^\| (`make [^|]*)\|", &text)).concat();
    assert_eq!(
        captures("`make ([a-zA-Z0-9-]+)`", &first_cells),
        makefile_target_names().into_iter().map(generalise).collect::<Names>(),
        "the pages (left) and the Makefile (right) differ"
    );
}

/// Returns whether a handout has this target for one of its steps or labs, as in `test-5A`.
fn is_target_of_a_step(target: &str) -> bool {
    let (verb, name) = target.split_once('-').unwrap_or_default();
    ["test", "soak", "watch", "explore", "play"].contains(&verb)
        && STEPS.iter().any(|step| step.name == name || step.lab().label() == name)
}

/// Every `make` target, `lab` command and `lab` option that a page mentions exists.
#[test]
fn pages_mention_only_existing_commands() {
    let (targets, commands) = (makefile_target_names(), all_commands());
    let target = regex(r"(?:^|[\s`;])make (?:-C \S+ )?([a-z][A-Za-z0-9]*(?:-[A-Za-z0-9]+)*)");
    let command = regex(r"(?:^|\s)(?:target/debug/)?lab ([a-z][a-z-]*)([^|;`]*)");
    for page in pages() {
        for command_line in &code_spans_and_blocks(&page.text) {
            for found in target.captures_iter(command_line) {
                let name = found[1].replace("PART", "2A");
                assert!(
                    targets.contains(&name) || is_target_of_a_step(&name),
                    "{}: there is no target {name}: {command_line}",
                    page.path
                );
            }
            for found in command.captures_iter(command_line) {
                assert!(
                    commands.contains(&found[1]),
                    "{}: unknown command in {command_line}",
                    page.path
                );
                let unknown: Vec<String> = options_in_text(&found[2])
                    .difference(&options_in_help(&found[1]))
                    .cloned()
                    .collect();
                assert!(unknown.is_empty(), "{}: {unknown:?} in {command_line}", page.path);
            }
        }
    }
}

/// The page lists the same exit codes as `lab --help`.
#[test]
fn documented_exit_codes_match_the_help() {
    let (page, help) = (commands_page(), run_lab_expecting_code(0, &["--help"]));
    let (_, help) = help.split_once("Exit codes:").expect("the help lists the exit codes");
    let (_, page) = page.text.split_once("## Exit codes").expect("the page has this section");
    assert_eq!(
        captures(r"(?m)^\| (\d+) \|", page),
        captures(r"(?m)^  (\d+) ", help),
        "the page (left) and the help (right) differ"
    );
}

/// Every command like `make test-2B TEST=…` on a page selects at least one test of some edition.
#[test]
fn documented_commands_select_a_test() {
    let command = regex(r"make (?:test|soak|watch)-(\w+)[^`\n]* TEST=('[^']+'|[^\s`]+)");
    let is_concrete =
        |command: &Captures<'_>| &command[2] != "NAME" && !command[2].contains("TestMine");
    let (all, mut found) = (test_support::all_test_cases(), 0);
    for Page { path, text } in pages().into_iter().filter(|page| page.path != "CONTRIBUTING.md") {
        for command in command.captures_iter(&text).filter(is_concrete) {
            let pattern = format!("{}/{}", &command[1], command[2].trim_matches('\''));
            let with_year = Edition::ALL.map(|edition| format!("{}-{pattern}", edition.year()));
            let mut patterns = with_year.into_iter().chain([pattern]);
            assert!(
                patterns.any(|pattern| select(&all, &[pattern], true).is_ok()),
                "{path}: `{}` finds no test",
                &command[0]
            );
            found += 1;
        }
    }
    assert!(found > 10, "only {found} commands");
}
