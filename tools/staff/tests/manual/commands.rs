//! Compares the page about commands with the Makefile and with `lab --help`.

use std::{collections::BTreeSet, process::Command};

use runner::select::select;
use test_support::{expect, text};

use super::pages::{Page, code, found, page, pages, regex, workspace};

type Words = BTreeSet<String>;

fn commands() -> Page {
    page("docs/src/commands.md")
}

/// Returns the options in a text, except those that every command has.
fn options(text: &str) -> Words {
    found(r"(--[a-z][a-z-]*)", text)
        .into_iter()
        .filter(|one| one != "--help" && one != "--version")
        .collect()
}

/// Returns the options that `lab COMMAND --help` lists.
fn options_of(command: &str) -> Words {
    let help = expect(0, &[command, "--help"]);
    let lines = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
    lines.flat_map(|line| options(line.split("  ").next().unwrap_or_default())).collect()
}

/// Returns the subcommands of `lab`, including those that are separate programs.
fn all_commands() -> Words {
    let help = expect(0, &["--help"]);
    let (_, list) = help.split_once("Commands:\n").expect("it lists its commands");
    let (own, rest) = list.split_once("\n\n").expect("a line is empty after them");
    let own = found(r"(?m)^  ([a-z-]+) ", own).into_iter().filter(|name| name != "help");
    own.chain(found(r"lab ([a-z]+(?:-[a-z]+)?)[,\n]", rest)).collect()
}

/// Returns the targets in make's own database.
fn targets() -> Words {
    let arguments = ["--print-data-base", "--question", "--no-builtin-rules", "help"];
    let output = Command::new("make")
        .args(arguments)
        .env_remove("MAKEFLAGS")
        .current_dir(workspace())
        .output();
    let database = text(&output.expect("there is a make").stdout);
    // The database also lists plain files, each below a line that marks it as not a target.
    let lines = database.lines().zip(database.lines().skip(1));
    let rules = lines.filter(|(before, _)| *before != "# Not a target:").map(|(_, line)| line);
    let rules = rules.collect::<Vec<_>>().join("\n");
    let targets = found(r"(?m)^([a-z][A-Za-z0-9]*(?:-[A-Za-z0-9]+)*):(?:[^=]|$)", &rules);
    assert!(targets.len() > 50, "only {} targets", targets.len());
    targets
}

/// The page has a row for every command, with the same options as its `--help`.
#[test]
fn options_are_those_of_the_help() {
    let page = commands();
    let (variables, rows) = page.text.split_once("## Commands of lab").expect("it has the section");
    let mut listed = Words::new();
    for row in rows.lines().filter(|line| line.starts_with("| `lab ")) {
        let command = found("^. `lab ([a-z-]+)`", row).pop_first().expect("a command");
        let written = if command == "test" {
            options(variables.split_once("## Variables").expect("it has the section").1)
        } else {
            options(row)
        };
        assert_eq!(written, options_of(&command), "options of `lab {command}`: page, help");
        listed.insert(command);
    }
    assert_eq!(listed, all_commands(), "commands: page, help");
}

/// The page lists exactly the Makefile's targets. Targets that differ only in the part share a row.
#[test]
fn targets_are_those_of_make() {
    let kind =
        regex("^(test|soak|watch|explore|play)-(?:[1-4][A-D]?|labrpc|labgob|sim|mr|[a-z]+1)$");
    let whole = |target: String| match kind.captures(&target) {
        Some(found) => format!("{}-PART", &found[1]),
        None => target,
    };
    let page = commands();
    let (_, table) = page.text.split_once("## Targets of make").expect("it has the section");
    let (table, _) = table.split_once("\n## ").expect("another section follows");
    let rows: String = table
        .lines()
        .filter(|line| line.starts_with("| `make "))
        .map(|row| row.to_owned() + "\n")
        .collect();
    let written = found("`make ([a-zA-Z0-9-]+)`", &rows);
    assert_eq!(written, targets().into_iter().map(whole).collect::<Words>(), "page, make");
}

/// Every `make` target, `lab` command and `lab` option that a page mentions exists.
#[test]
fn pages_name_known_commands() {
    let (targets, commands) = (targets(), all_commands());
    let target = regex(r"(?:^|[\s`;])make (?:-C \S+ )?([a-z][A-Za-z0-9]*(?:-[A-Za-z0-9]+)*)");
    let command = regex(r"(?:^|\s)(?:target/debug/)?lab ([a-z][a-z-]*)([^|;`]*)");
    for page in pages() {
        for line in code(&page.text) {
            // Ignore the shell comment.
            let typed = line.split(" # ").next().unwrap_or_default();
            for found in target.captures_iter(typed) {
                let name = found[1].replace("PART", "2A");
                assert!(
                    targets.contains(&name),
                    "{}: there is no target {name}: {typed}",
                    page.path
                );
            }
            for found in command.captures_iter(typed) {
                assert!(
                    commands.contains(&found[1]),
                    "{}: there is no command: {typed}",
                    page.path
                );
                let unknown: Vec<String> =
                    options(&found[2]).difference(&options_of(&found[1])).cloned().collect();
                assert!(unknown.is_empty(), "{}: {unknown:?} in {typed}", page.path);
            }
        }
    }
}

/// The page lists the same exit codes as `lab --help`.
#[test]
fn exit_codes_are_those_of_the_help() {
    let (page, help) = (commands(), expect(0, &["--help"]));
    let (_, help) = help.split_once("Exit codes:").expect("it lists them");
    let (_, page) = page.text.split_once("## Exit codes").expect("it has the section");
    assert_eq!(found(r"(?m)^\| (\d+) \|", page), found(r"(?m)^  (\d+) ", help), "page, help");
}

/// Every command like `make test-2B TEST=…` on a page selects at least one test.
#[test]
fn commands_find_their_tests() {
    let command = regex(r"make (?:test|soak|watch)-(\w+)[^`\n]* TEST=('[^']+'|[^\s`]+)");
    let (all, mut found) = (test_support::cases(), 0);
    for Page { path, text } in pages().into_iter().filter(|page| page.path != "CONTRIBUTING.md") {
        for command in
            command.captures_iter(&text).filter(|command| !command[2].contains("TestMine"))
        {
            let pattern = format!("{}/{}", &command[1], command[2].trim_matches('\''));
            assert!(
                select(&all, &[pattern], true).is_ok(),
                "{path}: `{}` finds no test",
                &command[0]
            );
            found += 1;
        }
    }
    assert!(found > 20, "only {found} commands");
}
