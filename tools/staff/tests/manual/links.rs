//! Checks the links to pages, files and sections.

use std::{fs, path::Path, process::Command};

use milestones::{milestones_of, questions_of};
use run_protocol::course::STEPS;
use serde_json::{Value, json};
use staff::handout::{anchors, resolve_link_target};

use super::pages::{Page, all_file_paths, captures, chapters, read_page, regex, workspace};

/// Returns an error message if the link is dead.
fn link_error(page: &Page, link: &str) -> Option<String> {
    let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
    let folder = Path::new(&page.path).parent().unwrap_or(Path::new(""));
    let path = if target.is_empty() {
        page.path.clone().into()
    } else {
        resolve_link_target(folder, target)
    };
    if !workspace().join(&path).exists() {
        return Some(format!("{}: the target of {link} does not exist", page.path));
    }
    let is_section = anchor.is_empty()
        || path.extension().is_none_or(|extension| extension != "md")
        || anchors(&super::pages::read_page(&path.to_string_lossy()).text)
            .iter()
            .any(|heading| heading == anchor);
    (!is_section).then(|| format!("{}: {link}: the page has no such section", page.path))
}

/// Every relative link leads to an existing file and section.
#[test]
fn no_link_is_dead() {
    let (link, mut followed, mut dead) = (regex(r"\]\(([^)\s]+)\)"), 0, Vec::new());
    // Links in templates and handout pages are relative to where those pages end up, so skip them.
    let is_source = |path: &str| {
        path.contains("/src/") && !path.starts_with("docs/") || path.ends_with("/STRUCTURE.md")
    };
    let is_page = |path: &String| path.ends_with(".md") && !is_source(path);
    for page in all_file_paths().into_iter().filter(is_page).map(|path| read_page(&path)) {
        let links = link.captures_iter(&page.text).map(|found| found[1].to_owned());
        for link in links.filter(|link| !link.contains("://")) {
            followed += 1;
            dead.extend(link_error(&page, &link));
        }
    }
    assert!(followed > 300, "only {followed} links");
    assert!(dead.is_empty(), "{}", dead.join("\n"));
}

/// `make next` sends the learner to a section of the step's page, so exactly one must match.
#[test]
fn every_milestone_has_a_section_on_the_page_of_its_step() {
    for step in &STEPS {
        let anchors = anchors(&read_page(step.page).text);
        assert!(!milestones_of(step).is_empty(), "step {} has no milestones", step.name);
        for section in milestones_of(step).iter().map(|it| it.section).chain(questions_of(step)) {
            let count = anchors.iter().filter(|anchor| *anchor == section).count();
            assert_eq!(count, 1, "headings for {}#{section}", step.page);
        }
    }
}

/// The book's preprocessor adds each Markdown file to which a chapter links as a chapter, so that
/// mdBook renders it, and redirects that file's own links.
#[test]
fn the_book_renders_every_markdown_file_that_it_links_to() {
    let chapter = |page: Page| json!({"Chapter": {"path": page.path.trim_start_matches("docs/src/"), "content": page.text}});
    let book = json!([{}, {"items": chapters().into_iter().map(chapter).collect::<Vec<_>>()}]);
    let input = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&input, book.to_string()).expect("it can be written");
    let mut python = Command::new("python3");
    python.arg(workspace().join("docs/links.py")).env_remove("GITHUB_SHA");
    let Ok(output) = python.stdin(input.reopen().expect("it exists")).output() else {
        return test_support::skip("python3 is not installed");
    };
    assert!(output.status.success(), "{}", test_support::output_to_string(&output.stderr));
    let book: Value = serde_json::from_slice(&output.stdout).expect("the book is JSON");
    let items = book["items"].as_array().expect("a list");
    let linked = captures(r"\]\([./]*(files/[^)#]*-md)\.html", &book.to_string());
    assert!(linked.contains("files/raft/README-md"), "{linked:?}");
    for page in linked {
        let is_page = |item: &Value| item["Chapter"]["path"] == format!("{page}.md");
        assert!(items.iter().any(is_page), "{page} is not a chapter");
    }
}
