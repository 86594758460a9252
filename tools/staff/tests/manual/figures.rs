//! Compares the README's figures with the page of measurements.

use super::pages::{read_page, regex};

/// Every measured value in the README also appears in `figures.md`.
#[test]
fn numbers_in_the_readme_match_the_measurements() {
    let (readme, measured) = (read_page("README.md").text, read_page("docs/src/figures.md").text);
    let figure = regex(r"\d[\d,.]* (?:to \d+ )?(?:ms|s|MB|times|puts per second)\b");
    let quoted: Vec<&str> = figure.find_iter(&readme).map(|found| found.as_str()).collect();
    assert!(quoted.len() > 1, "README shows no figures");
    for quote in quoted {
        let number = quote.split(" puts").next().unwrap_or_default();
        assert!(
            measured.contains(number),
            "README shows {quote}, which is not in docs/src/figures.md"
        );
    }
}
