//! Checks the structure of the chapters, and the source code that they quote.

use std::{collections::BTreeSet, path::Path};

use staff::handout::Lab;

use super::pages::{Page, all_file_paths, captures, chapters, read, regex};

/// The summary links to every chapter, and every table has at least one row.
#[test]
fn chapters_are_in_the_summary_and_have_no_empty_tables() {
    let (summary, empty_table) = (read("docs/src/SUMMARY.md"), regex(r"(?m)^\|(?: -+ \|)+\n[^|]"));
    for Page { path, text } in chapters() {
        let name = path.trim_start_matches("docs/src/");
        assert!(
            name == "SUMMARY.md" || summary.contains(&format!("({name})")),
            "{name} is missing from SUMMARY.md"
        );
        let line = empty_table.find(&text).map(|found| text[..found.start()].lines().count() + 1);
        assert_eq!(line, None, "{path}: a table without rows");
    }
}

/// Every file in the reading order exists, and the stated line counts are right to within a fifth.
#[test]
fn the_suggested_reading_order_lists_existing_files_with_correct_line_counts() {
    let text = read("docs/src/reading-order.md");
    let row = regex(r"(?m)^\| .* \| \[[^\]]+\]\(\.\./\.\./([^)]+)\) \| (.+) \| ([\d,]+) \|$");
    for found in row.captures_iter(&text) {
        let first = Path::new(&found[1]);
        let others = found[2].split('`').filter(|name| name.ends_with(".rs"));
        let files = others.map(|name| first.with_file_name(name)).chain([first.to_owned()]);
        let counted: usize = files.map(|file| read(file).lines().count()).sum();
        let stated: usize = found[3].replace(',', "").parse().expect("the capture is a number");
        assert!(
            stated.abs_diff(counted) * 5 < counted,
            "{}: {counted} lines, not {stated}",
            &found[1]
        );
    }
    for lab in Lab::ALL {
        let overview = format!("{}/src/lib.rs", lab.folder());
        assert!(row.captures_iter(&text).any(|found| found[1] == overview), "{lab} has no row");
    }
}

/// A lab's page quotes the suite's `interface.rs` exactly, from the end of the imports to the first
/// implementation.
#[test]
fn lab_pages_quote_the_test_interface() {
    for lab in Lab::ALL.into_iter().filter(|lab| lab.has_guided_style()) {
        let source =
            read(format!("{}/src/interface.rs", lab.course_table_entry().interface_folder()));
        let imports = source.rfind("\nuse ").unwrap_or(0);
        let (_, items) = source[imports..].split_once("\n\n").expect("items follow the imports");
        let interface = items.split("\nimpl ").next().unwrap_or_default().trim_end();
        let first =
            if lab == Lab::MAPREDUCE { "pub const COORDINATOR" } else { "pub trait Server" };
        assert!(interface.contains(first), "{}: {interface}", lab.suite_crate_name());
        let page = lab.course_table_entry().task_page;
        assert!(
            read(page).contains(&format!("```rust\n{interface}\n```\n")),
            "{page} does not quote:\n{interface}"
        );
    }
}

/// Every Rust block on the page of patterns is an excerpt of the compiled example, apart from its
/// indentation.
#[test]
fn rust_patterns_are_excerpts_of_the_example() {
    let unindent = |text: &str| -> String {
        text.lines().flat_map(|line| ["\n", line.trim_start()]).chain(["\n"]).collect()
    };
    let is_example = |path: &String| path.starts_with("labrpc/examples/patterns/");
    let sources = all_file_paths().into_iter().filter(is_example).map(|path| unindent(&read(path)));
    let sources: Vec<String> = sources.collect();
    let blocks = captures(r"(?s)```rust\n(.*?)```", &read("docs/src/rust-patterns.md"));
    assert!(blocks.len() >= sources.len(), "only {} blocks", blocks.len());
    for block in blocks {
        let excerpt = unindent(&block);
        assert!(sources.iter().any(|source| source.contains(&excerpt)), "no file has:\n{block}");
    }
}

/// The page of each lab that is new in Spring 2026 lists the methods of its blank solution, with
/// the same number of arguments.
#[test]
fn pages_of_2026_list_the_methods_of_the_blank_solutions() {
    let is_new = |lab: &Lab| !lab.first_lab_with_same_solution().has_guided_style();
    for lab in Lab::ALL.into_iter().filter(is_new) {
        let folder = format!("tools/handout/blank-solutions/{}/src", lab.solution_crate_name());
        let is_stub = |path: &String| path.starts_with(&folder) && !path.ends_with("shardcfg.rs");
        let source: String = all_file_paths().into_iter().filter(is_stub).map(read).collect();
        let declared = captures(r"pub (?:async )?fn (\w+\([^)]*)", &source);
        let page = read(lab.task_page());
        let (_, section) = page.split_once("\n## Interface\n").expect("the page has this section");
        let listed =
            captures(r"`(\w+\([^)]*)\)`", section.split("\n## ").next().unwrap_or(section));
        assert_eq!(arities(&listed), arities(&declared), "{lab}: the page (left) and the code");
    }
}

/// Converts texts such as `submit(&self, command` to names and argument counts, without `self`.
fn arities(calls: &BTreeSet<String>) -> BTreeSet<(&str, usize)> {
    let is_argument = |text: &&str| !text.trim().is_empty() && !text.ends_with("self");
    let calls = calls.iter().filter_map(|call| call.split_once('('));
    calls.map(|(name, list)| (name, list.split(',').filter(is_argument).count())).collect()
}
