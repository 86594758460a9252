//! Checks the structure of the chapters, and the source code that they quote.

use std::path::Path;

use staff::handout::Lab;

use super::pages::{Page, chapters_with_prefix, read, regex};

/// The summary links to every chapter, and every table has at least one row.
#[test]
fn chapters_are_in_the_summary_and_have_no_empty_tables() {
    let (summary, empty_table) = (read("docs/src/SUMMARY.md"), regex(r"(?m)^\|(?: -+ \|)+\n[^|]"));
    for Page { path, text } in chapters_with_prefix("") {
        let name = path.trim_start_matches("docs/src/");
        assert!(
            name == "SUMMARY.md" || summary.contains(&format!("({name})")),
            "{name} is missing from SUMMARY.md"
        );
        let line = empty_table.find(&text).map(|found| text[..found.start()].lines().count() + 1);
        assert_eq!(line, None, "{path}: a table without rows");
    }
}

/// Every chapter about a lab has the same headings in the same order.
#[test]
fn lab_chapters_have_the_same_headings() {
    let headings = ["## Idea", "## Files", "## Pitfalls", "## The official tests", "## Beyond"];
    let labs = chapters_with_prefix("lab-");
    assert_eq!(labs.len(), 9);
    for Page { path, text } in labs {
        assert_eq!(
            text.lines().filter(|line| headings.contains(line)).collect::<Vec<_>>(),
            headings,
            "{path}"
        );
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
    assert!(row.find_iter(&text).count() >= 6, "too few rows of the reading order were recognised");
}

/// A lab's page quotes the suite's `interface.rs` exactly, from the end of the imports to the first
/// implementation.
#[test]
fn lab_pages_quote_the_test_interface() {
    for lab in Lab::ALL.into_iter().filter(|lab| lab.has_guided_style()) {
        let source = read(format!("{}/src/interface.rs", lab.course_table_entry().suite_folder));
        let imports = source.rfind("\nuse ").unwrap_or(0);
        let (_, items) = source[imports..].split_once("\n\n").expect("items follow the imports");
        let interface = items.split("\nimpl ").next().unwrap_or_default().trim_end();
        let first =
            if lab == Lab::MAPREDUCE { "pub const COORDINATOR" } else { "pub trait Server" };
        assert!(interface.contains(first), "{}: {interface}", lab.suite_crate_name());
        let page = format!("{}/README.md", lab.folder());
        assert!(
            read(&page).contains(&format!("```rust\n{interface}\n```\n")),
            "{page} does not quote:\n{interface}"
        );
    }
}
