//! Blank handouts: of our design there is nothing.

use std::{collections::HashMap, fs, path::Path, rc::Rc};

use proc_macro2::{TokenStream, TokenTree};
use regex_lite::Regex;
use runner::workspace::sources;
use staff::handout::{Lab, Scope, find};

use super::handout::made;

/// So many tokens in a row are no coincidence.
const TOKENS: usize = 30;

/// Tokens as numbers. Most files are in several handouts, and are read once.
#[derive(Default)]
struct Tokens {
    names: Vec<String>,
    numbers: HashMap<String, u32>,
    files: HashMap<String, Rc<[u32]>>,
}

impl Tokens {
    /// All tokens of a file, one after the other. Comments are none.
    fn of(&mut self, text: &str) -> Rc<[u32]> {
        if let Some(known) = self.files.get(text) {
            return known.clone();
        }
        let code: String = text
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"))
            .flat_map(|line| [line, "\n"])
            .collect();
        let mut all = Vec::new();
        self.add(code.parse().unwrap_or_else(|error| panic!("no Rust: {error}\n{text}")), &mut all);
        let all: Rc<[u32]> = all.into();
        self.files.insert(text.to_owned(), all.clone());
        all
    }

    fn add(&mut self, stream: TokenStream, all: &mut Vec<u32>) {
        for token in stream {
            match token {
                TokenTree::Group(group) => {
                    let [open, close] = match group.delimiter() {
                        proc_macro2::Delimiter::Parenthesis => ["(", ")"],
                        proc_macro2::Delimiter::Brace => ["{", "}"],
                        proc_macro2::Delimiter::Bracket => ["[", "]"],
                        proc_macro2::Delimiter::None => ["", ""],
                    };
                    all.push(self.number(open));
                    self.add(group.stream(), all);
                    all.push(self.number(close));
                }
                // Documentation is prose; what stands in it is looked for as text.
                other => all.push(self.number(&other.to_string())),
            }
        }
    }

    fn number(&mut self, token: &str) -> u32 {
        if let Some(known) = self.numbers.get(token) {
            return *known;
        }
        let number = u32::try_from(self.names.len()).expect("fewer words than that");
        self.names.push(token.to_owned());
        self.numbers.insert(token.to_owned(), number);
        number
    }

    fn text(&self, run: &[u32]) -> String {
        run.iter().map(|token| self.names[*token as usize].as_str()).collect::<Vec<_>>().join(" ")
    }
}

/// The sources of a solution, by file.
fn solution(root: &Path, folder: &Path, all: &mut Vec<(String, String)>) {
    for place in sources(&root.join(folder)).expect("the solution can be read") {
        let path = folder.join(place.file_name().expect("a file has a name"));
        if place.is_dir() {
            solution(root, &path, all);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            all.push((path.display().to_string(), fs::read_to_string(place).expect("it is text")));
        }
    }
}

/// Goal: a blank handout gives nothing of our solution away, of this lab or of those above. Method: no thirty tokens in a row of any file are
/// those of a file of the solution; only what the course gives is left out of the comparison.
#[test]
fn a_blank_handout_has_nothing_of_the_solution() {
    // The stand-in for a Raft has them too. The last one has the types of the course's `common.go`.
    const GIVEN: [&str; 5] = [
        // What the judge has in the place of a lab: its interface, and a pipe.
        "tests/isolation/stand-ins/",
        // Examples of tests, which the book shows too.
        "tests/suites/my-tests/",
        "/given/",
        "src/place.rs",
        "shardctrler/src/config.rs",
    ];
    let root = find().expect("the tests run in the workspace");
    let mut tokens = Tokens::default();
    // Any page that shows a type begins with the same words.
    let formatter = tokens.number("Formatter");
    for lab in Lab::ALL {
        let mut ours = Vec::new();
        for other in Lab::ALL.into_iter().filter(|other| *other >= lab) {
            solution(&root, &Path::new(other.folder()).join("src"), &mut ours);
        }
        // The lab's service as a real process is none of the lab.
        ours.retain(|(path, _)| !path.contains("/program/"));
        ours.retain(|(path, _)| !GIVEN.iter().any(|given| path.contains(given)));
        let ours: Vec<(String, Rc<[u32]>)> =
            ours.into_iter().map(|(path, text)| (path, tokens.of(&text))).collect();
        assert!(
            ours.iter().map(|(_, tokens)| tokens.len()).sum::<usize>() > 1000,
            "there is no solution"
        );
        let windows = ours
            .iter()
            .flat_map(|(path, tokens)| tokens.windows(TOKENS).map(move |run| (run, path)));
        let windows: HashMap<&[u32], &String> = windows.collect();
        let handout = made(Scope::blank(lab));
        let page = Path::new(lab.folder()).join("README.md");
        let page = handout
            .files()
            .find_map(|(path, bytes)| (path == page).then(|| String::from_utf8_lossy(bytes)));
        let first = if lab == Lab::MAPREDUCE { "pub const COORDINATOR" } else { "pub trait Server" };
        assert!(page.is_some_and(|page| page.contains(first)), "{}: no interface", lab.folder());
        for (path, bytes) in handout.files() {
            let is_rust = path.extension().is_some_and(|extension| extension == "rs");
            // What it builds on is finished, and so ours.
            let below = Lab::ALL.into_iter().filter(|other| *other < lab).map(Lab::folder);
            let is_below = below.chain(["labgob", "labrpc"]).any(|folder| path.starts_with(folder));
            if !is_rust
                || is_below
                || GIVEN.iter().any(|given| path.to_string_lossy().contains(given))
            {
                continue;
            }
            let theirs = tokens.of(&String::from_utf8_lossy(bytes));
            for run in theirs.windows(TOKENS) {
                let found = windows.get(run).filter(|_| !run.contains(&formatter));
                // Where a given file is, every lab's crate has to say.
                let found = found.filter(|_| !tokens.text(run).contains("../given/"));
                assert!(
                    found.is_none(),
                    "{}: {} stands in {}",
                    path.display(),
                    tokens.text(run),
                    found.expect("it is there")
                );
            }
        }
    }
}

/// Goal: the chapters of a blank handout name no function of ours, and no section that has gone or has lost its subject. Method: each `Type::function` must be
/// in its code, and each link within a page must have its heading.
#[test]
fn its_chapters_name_what_it_has() {
    let function = Regex::new(r"`([A-Z]\w+)::[a-z_]+").expect("a valid expression");
    let section = Regex::new(r"\]\(#([^)]+)\)").expect("a valid expression");
    for lab in Lab::ALL {
        let handout = made(Scope::blank(lab));
        let texts = |kind: &'static str| {
            let files = handout
                .files()
                .filter(move |(path, _)| path.extension().is_some_and(|is| is == kind));
            files.map(|(path, bytes)| (path, String::from_utf8_lossy(bytes)))
        };
        // The framework's invariants are called like types of the solution.
        let code = texts("rs").filter(|(path, _)| !path.starts_with("tests/framework/trace"));
        let code: String = code.map(|(_, text)| text).collect();
        for (path, page) in texts("md").filter(|(path, _)| path.starts_with("docs")) {
            let place = format!("{}: {}", lab.folder(), path.display());
            // Other pages have examples with types of their own.
            for found in function.captures_iter(&page).filter(|_| place.contains("/lab-")) {
                assert!(code.contains(&found[1]), "{place}: {}", &found[0]);
            }
            let words =
                |text: &str| text.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
            let headings: Vec<String> =
                page.lines().filter(|line| line.starts_with('#')).map(words).collect();
            for found in section.captures_iter(&page) {
                assert!(headings.contains(&words(&found[1])), "{place}: {}", &found[0]);
            }
            assert!(lab.folder() == "shardkv" || !page.contains("Where was the shard?"), "{place}");
        }
    }
}
