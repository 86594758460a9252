//! Finds places where a submission could keep state that outlives its servers.
//!
//! A crashed server must lose everything that it has not saved. In a normal run, however, all
//! servers share a process, so a `static` survives. The first seed of each test always runs with
//! one process per server, but shared state could still hide a bug that shows on one seed in fifty.
//! A submission with such a place therefore gets one process per server in all runs. For an honest
//! solution, that only costs time.

use super::{
    submission::Files,
    tokens::{Token, tokenize},
};

/// The keywords that declare global variables.
const GLOBAL_VARIABLE_KEYWORDS: [&str; 2] = ["static", "thread_local"];
/// Library modules and functions through which safe Rust can reach other state that outlives a
/// server: files, other processes, connections, the working directory, panic hooks, and event
/// subscribers.
const STATEFUL_LIBRARY_ITEMS: [&str; 11] = [
    "fs",
    "process",
    "net",
    "os",
    "set_current_dir",
    "set_hook",
    "take_hook",
    "update_hook",
    "set_global_default",
    "set_default",
    "set_logger",
];

/// Describes the first piece of code that could keep global state, or returns `None` if there
/// is none. A file that cannot be scanned counts as such code. Only files that differ from those in
/// `pristine` are searched.
pub(super) fn find_global_state(files: &Files, pristine: &Files) -> Option<String> {
    let mut changed = files.iter().filter(|(path, bytes)| pristine.get(*path) != Some(*bytes));
    changed.find_map(|(path, bytes)| match tokenize(path, bytes) {
        Ok(tokens) => first_global_state(&tokens).map(|Token { line, text, .. }| {
            let file = path.display();
            format!(
                "{file}:{line}: `{text}`: this global state could survive the crash of a server"
            )
        }),
        Err(error) => Some(format!("{error} and may contain global state")),
    })
}

fn first_global_state(tokens: &[Token]) -> Option<&Token> {
    let is_path = |at: usize| {
        let mut neighbours = tokens[at.saturating_sub(1)..].iter().take(3);
        tokens[at].is_imported || neighbours.any(|token| token.text == "::")
    };
    let is_global_state = |(at, token): &(usize, &Token)| {
        GLOBAL_VARIABLE_KEYWORDS.contains(&token.text.as_str())
            || STATEFUL_LIBRARY_ITEMS.contains(&token.name()) && is_path(*at)
    };
    tokens.iter().enumerate().find(is_global_state).map(|(_, token)| token)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use handout::{self, Lab};

    /// Searches a `raft/src/lib.rs` with this text for global state, and returns the note without
    /// the explanation that follows a place.
    fn global_state_in_source(text: &str) -> Option<String> {
        let files = [("raft/src/lib.rs".into(), text.into())].into();
        let note = find_global_state(&files, &Files::new())?;
        note.split(": this global state").next().map(str::to_owned)
    }

    #[test]
    fn global_state_is_found_and_similar_words_are_not() {
        let hidden = "/// a static\nfn f(x: &'static str) {}\nmod m { macro_rules! m { () => { static M: u8 = 1; } } }";
        assert_eq!(global_state_in_source(hidden).as_deref(), Some("raft/src/lib.rs:3: `static`"));
        assert_eq!(
            global_state_in_source("fn f() { std::fs::write(\"a\", \"b\"); }").as_deref(),
            Some("raft/src/lib.rs:1: `fs`")
        );
        for (code, word) in [
            ("fn f() { std::process::Command::new(\"sleep\").spawn(); }", "process"),
            ("use tokio::{io, net::TcpStream};", "net"),
            ("use std::env::set_current_dir as go;", "set_current_dir"),
            ("use std::env;\nfn f() { env::set_current_dir(\"7\"); }", "set_current_dir"),
            ("use std::{os, rc};", "os"),
            ("fn f() { std::panic::update_hook(|_, _| ()); }", "update_hook"),
            ("fn f() { tracing::subscriber::set_global_default(7); }", "set_global_default"),
        ] {
            assert!(
                global_state_in_source(code)
                    .is_some_and(|found| found.ends_with(&format!("`{word}`"))),
                "{code}"
            );
        }
        assert_eq!(
            global_state_in_source(
                "struct A { net: u8 }\nimpl A { fn process(&self) { self.process(); let fs = self.net; } }"
            ),
            None
        );
        assert_eq!(
            global_state_in_source(
                "// static\nfn f(x: &'static str) -> &'static [u8] { b\"static\" }"
            ),
            None
        );
    }

    #[test]
    fn adjacent_punctuation_neither_hides_nor_invents_global_state() {
        for code in [
            "use std::collections::*;\nfn process(net: u8) {}",
            "fn f() -> impl Sized + use<> { let net = 1; }",
            "fn f(x: Vec<&'static str>) { g::<net>(); }",
        ] {
            assert_eq!(global_state_in_source(code), None, "{code}");
        }
        for code in ["use a::*;static A: u8 = 1;", "use std::r#fs;"] {
            assert!(global_state_in_source(code).is_some(), "{code}");
        }
    }

    /// In the second file, a lexer that ignores shebangs would see one long string.
    #[test]
    fn a_shebang_hides_nothing() {
        for first in ["#!/bin/sh \"", "\u{feff}#!/bin/sh \"", "#! x /*", "#![allow(unused)]"] {
            for last in ["", "// \" */"] {
                let found = global_state_in_source(&format!("{first}\nstatic A: u8 = 1;\n{last}"));
                let found = found.unwrap_or_default();
                assert!(found.starts_with("raft/src/lib.rs:2: `static`"), "{first}: {found}");
            }
        }
    }

    #[test]
    fn a_source_that_cannot_be_scanned_may_have_global_state() {
        for code in ["no Rust }", "#!/**/ \"\nstatic A: u8 = 1; // \""] {
            let found = global_state_in_source(code).unwrap_or_default();
            assert!(found.starts_with("raft/src/lib.rs could not be scanned"), "{code}: {found}");
        }
    }

    /// The reference Raft is not reported as having global state. Otherwise students whose code
    /// resembles it, or who start from a handout with its types, would get the slower isolated runs
    /// and wait longer for grading than others.
    #[test]
    fn the_reference_raft_has_no_global_state() {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let student_files = super::super::student_files::StudentFileRules::load();
        let pristine = super::super::scratch::read_original_files(&root).expect("it can be read");
        let is_students = |path: &Path| student_files.may_be_student_work(Lab::RAFT, path);
        let files: Files = pristine.into_iter().filter(|(path, _)| is_students(path)).collect();
        assert!(files.len() > 10);
        assert_eq!(find_global_state(&files, &Files::new()), None);
    }
}
