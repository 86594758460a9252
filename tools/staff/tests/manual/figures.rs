//! Checks that each measured figure appears on one page only.

use super::pages::{Page, pages, read_page, regex};

/// Marks the start of the generated part of a page.
pub(super) const GENERATED_SECTION_MARKER: &str = "<!-- generated -->";

/// Returns the numbered lines of hand-written prose, without code and generated text.
fn prose_lines(page: &Page) -> Vec<(usize, String)> {
    let (quoted, target) = (regex("`[^`]*`"), regex(r"\]\([^)]*\)"));
    let text = page.text.split(GENERATED_SECTION_MARKER).next().unwrap_or_default();
    let mut is_code = false;
    let mut lines = Vec::new();
    for (line_number, line) in text.lines().enumerate() {
        is_code ^= line.starts_with("```");
        let line =
            if is_code { line.split_once('#').map_or("", |(_, comment)| comment) } else { line };
        let line = quoted.replace_all(line, "_");
        lines.push((line_number + 1, target.replace_all(&line, "]").into_owned()));
    }
    lines
}

/// Returns the numbers with a unit in the tables of a page.
fn measurements_in_tables(page: &Page) -> Vec<String> {
    let figure = regex(r"\d[\d,.]* (?:ms|µs|s|MB|times)\b|\d{1,3}(?:,\d{3})+|\d+\.\d+");
    let rows =
        page.text.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| what"));
    let cells =
        rows.flat_map(|row| row.split(" | ").skip(1).map(str::to_owned).collect::<Vec<_>>());
    let all = cells.flat_map(|cell| {
        figure.find_iter(&cell).map(|found| found.as_str().to_owned()).collect::<Vec<_>>()
    });
    // A short number could appear on another page by coincidence.
    all.filter(|figure| figure.chars().filter(char::is_ascii_digit).count() > 2).collect()
}

/// No page other than the README repeats a measured value, so that pages cannot disagree.
#[test]
fn each_measurement_appears_on_only_one_page() {
    let figures = measurements_in_tables(&read_page("docs/src/figures.md"));
    assert!(figures.len() > 30, "only {} figures", figures.len());
    let pages = pages();
    for page in
        pages.iter().filter(|page| page.path != "docs/src/figures.md" && page.path != "README.md")
    {
        for (line_number, line) in prose_lines(page) {
            let repeated = figures.iter().find(|figure| {
                let whole_number = format!(
                    r"(?:^|[^\d.,]){}(?:$|[^\d,]|[,.](?:\D|$))",
                    figure.replace('.', r"\.")
                );
                line.contains(figure.as_str()) && regex(&whole_number).is_match(&line)
            });
            assert_eq!(
                repeated, None,
                "{}:{line_number}: this repeats a figure from docs/src/figures.md",
                page.path
            );
        }
    }
}

/// Every measured value in the README also appears in `figures.md`.
#[test]
fn numbers_in_the_readme_match_the_measurements() {
    let (readme, measured) = (read_page("README.md").text, read_page("docs/src/figures.md").text);
    let (_, section) = readme.split_once("\n## Figures\n").expect("README has headline figures");
    let section = section.split("\n## ").next().unwrap_or_default();
    let figure = regex(r"\d[\d,.]* (?:to \d+ )?(?:ms|s|MB|times|puts per second)\b");
    let quoted: Vec<&str> = figure.find_iter(section).map(|found| found.as_str()).collect();
    assert!(quoted.len() > 1, "README shows no figures");
    for quote in quoted {
        let number = quote.split(" puts").next().unwrap_or_default();
        assert!(
            measured.contains(number),
            "README shows {quote}, which is not in docs/src/figures.md"
        );
    }
}
