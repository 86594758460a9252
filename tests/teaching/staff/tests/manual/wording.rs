//! One word per idea, and each figure once.

use regex_lite::Regex;

use super::pages::{Page, all_pages, files, page, pages, regex};

/// What the field has another word for, and that word.
const WORDS: [(&str, &str); 27] = [
    (r"bench|the house|rooms?|the book", "test framework; crate structure; documentation"),
    (r"promis(?:es?|ed|ing)", "invariant"),
    (r"(?:strict )?siblings?", "extra test"),
    (r"bug zoo|mistakes?|survived", "mutation test, mutant, error; undetected"),
    (r"accidents?|what goes wrong", "fault"),
    (r"calm(?:ly)?", "fault-free"),
    (r"small worlds?", "bounded scenario"),
    (r"headlines?", "failure message"),
    (r"stor(?:y|ies)", "event summary"),
    (r"memory of (?:its |the )?requests", "session table"),
    (r"hand-?overs?|hands? over", "shard transfer"),
    (r"givers?", "source"),
    (r"takers?", "destination"),
    (r"pull\w* (?:the|its) plug", "power failure"),
    (r"a life|lives of", "incarnation"),
    (r"puts? way|put's way", "request path"),
    (r"crates from outside", "third-party crates"),
    (r"second solutions?", "alternative implementation"),
    (r"mend(?:s|ed|ing)?", "fix"),
    (r"anew", "again"),
    (r"in turns", "alternating"),
    (r"beside", "compared with, next to"),
    (r"stands? in", "is in"),
    (r"told", "reported"),
    (r"who notices", "detected by"),
    (r"who|whom", "the caller, the server, the student"),
    (r"whoever", "every caller, each server that"),
];

/// From here on a page is what a program has written: names of tests and messages of runs.
pub(super) const GENERATED: &str = "<!-- generated -->";

/// What people have written of a page. Code is quoted: names that people type, sources, and output, which another test compares.
fn prose(page: &Page) -> Vec<(usize, String)> {
    let (quoted, target) = (regex("`[^`]*`"), regex(r"\]\([^)]*\)"));
    let text = page.text.split(GENERATED).next().unwrap_or_default();
    let mut is_code = false;
    let mut lines = Vec::new();
    for (at, line) in text.lines().enumerate() {
        is_code ^= line.starts_with("```");
        let line = if is_code { line.split_once('#').map_or("", |(_, said)| said) } else { line };
        let line = quoted.replace_all(line, "_");
        lines.push((at + 1, target.replace_all(&line, "]").into_owned()));
    }
    lines
}

/// Goal: a reader who knows the field learns no words of ours. Method: look for each that has a better one.
#[test]
fn pages_use_the_words_of_the_field() {
    let words: Vec<(Regex, &str)> =
        WORDS.iter().map(|(words, better)| (regex(&format!(r"(?i)\b(?:{words})\b")), *better)).collect();
    let any: Vec<&str> = WORDS.iter().map(|(words, _)| *words).collect();
    let (any, mut found) = (regex(&format!(r"(?i)\b(?:{})\b", any.join("|"))), Vec::new());
    for page in &all_pages() {
        for (at, line) in prose(page).into_iter().filter(|(_, line)| any.is_match(line)) {
            for (word, better) in &words {
                found.extend(
                    word.find(&line).map(|word| format!("{}:{at}: {}: {better}", page.path, word.as_str())),
                );
            }
        }
    }
    assert!(found.is_empty(), "{} words:\n{}", found.len(), found.join("\n"));
}

/// Of those words, the ones that mean nothing else in code, and some that only code has had.
const IN_CODE: &str = "told|whoever|anew|mend(?:s|ed|ing)?|beside|headlines?|stor(?:y|ies)|accidents?|pilot|perils|givers?|takers?|life|calm";
/// Old names that programs of earlier releases may use, and keys of traces: how the file's path begins, and the word.
const RELEASED: [(&str, &str); 14] = [
    ("labrpc/", "calm"),
    ("labrpc/src/lib.rs", "pilot"),
    ("raft/given/persister.rs", "life"),
    ("raft/src/trace.rs", "life"),
    ("tests/framework/cluster/src/changes.rs", "life"),
    ("tests/framework/simulator/src/recorder.rs", "life"),
    ("tests/framework/simulator/src/scheduler/", "calm"),
    ("tests/isolation/stand-ins/raft/src/process.rs", "life"),
    ("tests/suites/foundation/src/sim/fixtures.rs", "life"),
    ("tests/framework/clients/src/history.rs", "beside"),
    ("tests/framework/linearizability/src/lib.rs", "told"),
    ("tests/framework/linearizability/src/tests/models.rs", "told"),
    ("tests/framework/simulator/src/lib.rs", "perils"),
    ("tests/suites/lab2-raft/src/churn.rs", "accidents"),
];

/// Goal: the same for names and comments. Method: all sources, without their strings: keys of stored formats never change.
#[test]
fn code_uses_the_words_of_the_field() {
    let (word, string) =
        (regex(&format!("(?i)(?:^|[^a-z])({IN_CODE})(?:$|[^a-z])")), regex(r#""(?:[^"\\]|\\.)*""#));
    let mut found = Vec::new();
    for Page { path, text } in files().iter().filter(|path| path.ends_with(".rs")).map(|path| page(path)) {
        for (at, line) in text.lines().enumerate() {
            let Some(word) =
                word.captures(&string.replace_all(line, "")).map(|found| found[1].to_lowercase())
            else {
                continue;
            };
            if !RELEASED.iter().any(|(place, old)| path.starts_with(place) && *old == word) {
                found.push(format!("{path}:{}: {word}", at + 1));
            }
        }
    }
    assert!(found.is_empty(), "{} words:\n{}", found.len(), found.join("\n"));
}

/// The measured figures: numbers with a unit, in the tables of their page.
fn figures(page: &Page) -> Vec<String> {
    let figure = regex(r"\d[\d,.]* (?:ms|µs|s|MB|times)\b|\d{1,3}(?:,\d{3})+|\d+\.\d+");
    let rows = page.text.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| what"));
    let cells = rows.flat_map(|row| row.split(" | ").skip(1).map(str::to_owned).collect::<Vec<_>>());
    let all = cells
        .flat_map(|cell| figure.find_iter(&cell).map(|found| found.as_str().to_owned()).collect::<Vec<_>>());
    // Short ones mean something else elsewhere.
    all.filter(|figure| figure.chars().filter(char::is_ascii_digit).count() > 2).collect()
}

/// Goal: a measured figure is in one place, so that no two can disagree. Method: look for each on all other pages; README may quote some.
#[test]
fn figures_are_in_one_place() {
    let figures = figures(&page("docs/src/figures.md"));
    assert!(figures.len() > 30, "only {} figures", figures.len());
    let pages = pages();
    for page in pages.iter().filter(|page| page.path != "docs/src/figures.md" && page.path != "README.md") {
        for (at, line) in prose(page) {
            let again = figures.iter().find(|figure| {
                let alone = format!(r"(?:^|[^\d.,]){}(?:$|[^\d,]|[,.](?:\D|$))", figure.replace('.', r"\."));
                line.contains(figure.as_str()) && regex(&alone).is_match(&line)
            });
            assert_eq!(again, None, "{}:{at}: this figure is in docs/src/figures.md", page.path);
        }
    }
}

/// Goal: the figures that README shows are the measured ones. Method: each number with a unit in that section is on the page of figures.
#[test]
fn readme_quotes_figures_as_they_are() {
    let (readme, measured) = (page("README.md").text, page("docs/src/figures.md").text);
    let (_, section) = readme.split_once("\n## Figures\n").expect("README has headline figures");
    let section = section.split("\n## ").next().unwrap_or_default();
    let figure = regex(r"\d[\d,.]* (?:to \d+ )?(?:ms|s|MB|times|puts per second)\b");
    let quoted: Vec<&str> = figure.find_iter(section).map(|found| found.as_str()).collect();
    assert!(quoted.len() > 1, "README shows no figures");
    for quote in quoted {
        let number = quote.split(" puts").next().unwrap_or_default();
        assert!(measured.contains(number), "README shows {quote}, which is not in docs/src/figures.md");
    }
}
