//! Checks that blank handouts reveal nothing of our design.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    fs,
    path::Path,
    rc::Rc,
};

use proc_macro2::{TokenStream, TokenTree};
use regex_lite::Regex;
use run_protocol::course::Edition;
use runner::workspace::list_source_entries;
use staff::handout::{Handout, HandoutScope, Lab, find_workspace_root};

use super::handout::handout_of;

/// If two files share this many consecutive tokens, one is assumed to be copied from the other.
const COPIED_TOKENS_MIN: usize = 30;
/// Replaces `COPIED_TOKENS_MIN` for the labs of Spring 2026, whose prescribed signatures are longer
/// than that.
const COPIED_TOKENS_MIN_2026: usize = 50;
/// The stubs that declare a whole trait which our solutions declare too.
const STUBS_WITH_TRAITS: [&str; 2] =
    ["spring-2026/kvraft1/src/rsm.rs", "spring-2026/kvsrv1/src/server.rs"];

/// Maps tokens to numbers. Files are cached, because most of them are in several handouts.
#[derive(Default)]
struct TokenInterner {
    names: Vec<String>,
    numbers: HashMap<String, u32>,
    files: HashMap<String, Rc<[u32]>>,
}

impl TokenInterner {
    /// Returns the tokens of a file, without its comments.
    fn tokenize(&mut self, text: &str) -> Rc<[u32]> {
        if let Some(known) = self.files.get(text) {
            return known.clone();
        }
        let code: String = text
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"))
            .flat_map(|line| [line, "\n"])
            .collect();
        let mut all = Vec::new();
        self.append_tokens(
            code.parse().unwrap_or_else(|error| panic!("invalid Rust: {error}\n{text}")),
            &mut all,
        );
        let all: Rc<[u32]> = all.into();
        self.files.insert(text.to_owned(), all.clone());
        all
    }

    fn append_tokens(&mut self, stream: TokenStream, all: &mut Vec<u32>) {
        for token in stream {
            match token {
                TokenTree::Group(group) => {
                    let [open, close] = match group.delimiter() {
                        proc_macro2::Delimiter::Parenthesis => ["(", ")"],
                        proc_macro2::Delimiter::Brace => ["{", "}"],
                        proc_macro2::Delimiter::Bracket => ["[", "]"],
                        proc_macro2::Delimiter::None => ["", ""],
                    };
                    all.push(self.intern(open));
                    self.append_tokens(group.stream(), all);
                    all.push(self.intern(close));
                }
                other => all.push(self.intern(&other.to_string())),
            }
        }
    }

    /// Returns the number that represents `token`. A new token gets the next free number.
    fn intern(&mut self, token: &str) -> u32 {
        if let Some(known) = self.numbers.get(token) {
            return *known;
        }
        let number = u32::try_from(self.names.len()).expect("there are few distinct tokens");
        self.names.push(token.to_owned());
        self.numbers.insert(token.to_owned(), number);
        number
    }

    /// Converts a sequence of token numbers back to source text.
    fn source_text(&self, run: &[u32]) -> String {
        run.iter().map(|token| self.names[*token as usize].as_str()).collect::<Vec<_>>().join(" ")
    }
}

/// Appends the path and the text of each Rust file below `folder`.
fn read_sources(root: &Path, folder: &Path, all: &mut Vec<(String, String)>) {
    for place in list_source_entries(&root.join(folder)).expect("the solution can be read") {
        let path = folder.join(place.file_name().expect("a file has a name"));
        if place.is_dir() {
            read_sources(root, &path, all);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            all.push((path.display().to_string(), fs::read_to_string(place).expect("it is text")));
        }
    }
}

/// The paths of code that a blank handout may share with our solutions.
const PROVIDED_PATHS: [&str; 10] = [
    // The crates that replace a lab in isolated runs repeat its interface.
    "tests/isolation/forwarders/",
    // So does the in-memory log that replaces Raft.
    "tests/stand-in-raft/src/lib.rs",
    // The example tests, which the documentation shows too.
    "tests/suites/my-tests/",
    "mapreduce/src/given/",
    "mapreduce/src/bin/",
    "mapreduce/src/rpc.rs",
    "shardkv/src/place.rs",
    // The types of the course's `common.go`.
    "shardctrler/src/config.rs",
    // The types and the configuration that Spring 2026 provides.
    "spring-2026/kvsrv1/src/api.rs",
    "spring-2026/shardkv1/src/shardcfg.rs",
];

/// Recognises the files that share no run of tokens with any of our solutions. Most files are of
/// that kind and occur in every handout, so the answers are cached.
struct SharedRuns {
    runs: HashSet<Vec<u32>>,
    answers: HashMap<*const u32, bool>,
}

impl SharedRuns {
    fn of_all_solutions(root: &Path, tokens: &mut TokenInterner) -> Self {
        let (mut sources, mut runs) = (Vec::new(), HashSet::new());
        for folder in BTreeSet::from(Lab::ALL.map(Lab::folder)) {
            read_sources(root, &Path::new(folder).join("src"), &mut sources);
        }
        for (_, text) in sources {
            runs.extend(tokens.tokenize(&text).windows(COPIED_TOKENS_MIN).map(<[u32]>::to_vec));
        }
        Self { runs, answers: HashMap::new() }
    }

    /// The interner keeps every file, so the address of its tokens identifies it.
    fn occur_in(&mut self, file: &Rc<[u32]>) -> bool {
        let has_run = || file.windows(COPIED_TOKENS_MIN).any(|run| self.runs.contains(run));
        *self.answers.entry(file.as_ptr()).or_insert_with(has_run)
    }
}

/// A blank handout reveals nothing of our solution, either of its own lab or of an omitted one. No
/// file in it may share a run of `COPIED_TOKENS_MIN` tokens with a file of those solutions. Only
/// the code that the course provides is exempt.
#[test]
fn a_blank_handout_contains_no_code_from_our_solutions() {
    let root = find_workspace_root().expect("the tests run in the workspace");
    let mut tokens = TokenInterner::default();
    // All `Display` implementations begin alike, and so do all functions that lock a mutex.
    let common = ["Formatter", "PoisonError"].map(|name| tokens.intern(name));
    let mut shared = SharedRuns::of_all_solutions(&root, &mut tokens);
    let courses = Edition::ALL.map(HandoutScope::course);
    for scope in Lab::ALL.map(HandoutScope::blank).into_iter().chain(courses) {
        let (lab, mut solved) = (scope.lab(), scope.folders());
        solved.retain(|folder| *folder != lab.folder() && !scope.is_course());
        let mut ours = Vec::new();
        let folders = BTreeSet::from(Lab::ALL.map(Lab::folder));
        for folder in folders.into_iter().filter(|folder| !solved.contains(folder)) {
            read_sources(&root, &Path::new(folder).join("src"), &mut ours);
        }
        ours.retain(|(path, _)| !PROVIDED_PATHS.iter().any(|provided| path.contains(provided)));
        let ours: Vec<(String, Rc<[u32]>)> =
            ours.into_iter().map(|(path, text)| (path, tokens.tokenize(&text))).collect();
        assert!(
            ours.iter().map(|(_, tokens)| tokens.len()).sum::<usize>() > 1000,
            "there is no solution"
        );
        let is_2026 = |path: &str| path.starts_with("spring-2026/");
        let windows = ours.iter().flat_map(|(path, tokens)| {
            let length = if is_2026(lab.folder()) || is_2026(path) {
                COPIED_TOKENS_MIN_2026
            } else {
                COPIED_TOKENS_MIN
            };
            tokens.windows(length).map(move |run| (run, path))
        });
        let windows: HashMap<&[u32], &String> = windows.collect();
        let handout = handout_of(scope);
        assert_pages_show_interface(handout, lab);
        for (path, bytes) in handout.files() {
            let is_rust = path.extension().is_some_and(|extension| extension == "rs");
            // The labs that this lab builds on are handed out with our solutions.
            let earlier = Lab::ALL.into_iter().map(Lab::folder).filter(|f| solved.contains(f));
            let is_earlier = earlier.chain(["labgob", "labrpc"]).any(|f| path.starts_with(f));
            if !is_rust
                || is_earlier
                || STUBS_WITH_TRAITS.iter().any(|stub| path == Path::new(stub))
                || PROVIDED_PATHS.iter().any(|provided| path.to_string_lossy().contains(provided))
            {
                continue;
            }
            let theirs = tokens.tokenize(&String::from_utf8_lossy(bytes));
            if !shared.occur_in(&theirs) {
                continue;
            }
            for run in
                theirs.windows(COPIED_TOKENS_MIN).chain(theirs.windows(COPIED_TOKENS_MIN_2026))
            {
                let is_common = || common.iter().any(|token| run.contains(token));
                let found = windows.get(run).filter(|_| !is_common());
                assert!(
                    found.is_none(),
                    "{}: `{}` is also in {}",
                    path.display(),
                    tokens.source_text(run),
                    found.expect("it is there")
                );
            }
        }
    }
}

fn assert_pages_show_interface(handout: &Handout, lab: Lab) {
    let readme = Path::new(lab.folder()).join("README.md");
    let pages =
        handout.files().filter(|(path, _)| *path == readme || *path == Path::new(&lab.task_page()));
    let page: String = pages.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
    let first = if lab == Lab::MAPREDUCE { "pub const COORDINATOR" } else { "pub trait Server" };
    assert!(!lab.has_guided_style() || page.contains(first), "{lab}: no interface");
}

/// The chapters of a blank handout mention only functions that are in its code.
#[test]
fn chapters_mention_only_functions_in_the_handout() {
    let function = Regex::new(r"`([A-Z]\w+)::[a-z_]+").expect("a valid expression");
    for lab in Lab::ALL {
        let handout = handout_of(HandoutScope::blank(lab));
        let texts = |kind: &'static str| {
            let files = handout
                .files()
                .filter(move |(path, _)| path.extension().is_some_and(|is| is == kind));
            files.map(|(path, bytes)| (path, String::from_utf8_lossy(bytes)))
        };
        // The framework's invariants have the same names as some types of the solution.
        let code = texts("rs").filter(|(path, _)| !path.starts_with("tests/framework/trace"));
        let code: String = code.map(|(_, text)| text).collect();
        for (path, page) in texts("md").filter(|(path, _)| path.starts_with("docs")) {
            let place = format!("{}: {}", lab.folder(), path.display());
            // Other pages have examples with types of their own.
            let is_about_lab =
                lab.course_table_entry().steps().any(|step| path == Path::new(step.page));
            for found in function.captures_iter(&page).filter(|_| is_about_lab) {
                assert!(code.contains(&found[1]), "{place}: {}", &found[0]);
            }
            assert!(lab.folder() == "shardkv" || !page.contains("Where was the shard?"), "{place}");
        }
    }
}
