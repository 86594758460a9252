//! Removes the code of the real servers from a student's sources.
//!
//! That takes a parser, which uses stack space for each level of the syntax tree. A chain such as
//! `!!!x` or `a + b + c` adds levels without any brackets, so the parser gets only files whose
//! depth is known to fit on its stack.

use std::{mem, path::Path, thread};

use super::Files;
use crate::tokens::{Token, tokenize};

/// The limit on [`syntax_depth_bound`] for a file that is parsed.
const SYNTAX_DEPTH_MAX: usize = 4000;
/// The size of the parser's stack. Without optimisation, a level of `&&&T` needs 40 KB. Only the
/// part that is used takes memory.
const STACK_BYTES: usize = SYNTAX_DEPTH_MAX * (128 << 10);

/// Removes the code that needs a feature of the real servers from the files below `folder`. A file
/// that cannot be parsed is left as it is, for the compiler to judge.
pub(super) fn remove(files: &mut Files, folder: &Path) {
    let (mut withheld, mut needs_parser) = (Files::new(), false);
    for (path, bytes) in files.iter_mut().filter(|(path, _)| path.starts_with(folder)) {
        if String::from_utf8_lossy(bytes).contains("feature") && can_be_parsed(path, bytes) {
            needs_parser = true;
        } else {
            // The empty file stays, because it may be removed with its module.
            withheld.insert(path.clone(), mem::take(bytes));
        }
    }
    if needs_parser {
        thread::scope(|scope| {
            let parse = || handout::remove_real_servers(files, folder).ok();
            // A machine that cannot start a thread cannot build either, and that is reported.
            thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, parse).ok();
        });
    }
    withheld.retain(|path, _| files.contains_key(path));
    files.append(&mut withheld);
}

fn can_be_parsed(path: &Path, source: &[u8]) -> bool {
    // The parser's positions do not count a byte order mark or a shebang, so edits would go astray.
    let has_preamble = source.starts_with("\u{feff}".as_bytes())
        || source.starts_with(b"#!") && !source.starts_with(b"#![");
    !has_preamble
        && tokenize(path, source)
            .is_ok_and(|tokens| syntax_depth_bound(&tokens) <= SYNTAX_DEPTH_MAX)
}

/// The code inside one pair of brackets, as far as it has been read.
#[derive(Default)]
struct Block {
    /// The greatest depth of the statements before the current one.
    earlier: usize,
    /// The number of tokens in the current statement, without those inside its brackets.
    tokens: usize,
    /// The greatest depth of the code inside the current statement's brackets.
    inner: usize,
}

impl Block {
    fn depth(&self) -> usize {
        self.earlier.max(self.tokens + self.inner)
    }
}

/// Returns a bound on the depth of the syntax tree, in which each token between two semicolons
/// counts as a level.
fn syntax_depth_bound(tokens: &[Token]) -> usize {
    let (mut block, mut enclosing) = (Block::default(), Vec::new());
    for token in tokens {
        match token.text.as_str() {
            ";" => block = Block { earlier: block.depth(), ..Block::default() },
            "(" | "[" | "{" => enclosing.push(mem::take(&mut block)),
            ")" | "]" | "}" => {
                let inner = block.depth();
                block = enclosing.pop().expect("the brackets of a scanned file are balanced");
                (block.tokens, block.inner) = (block.tokens + 2, block.inner.max(inner));
            }
            _ => block.tokens += 1,
        }
    }
    block.depth()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_counts_on_both_sides_of_its_brackets() {
        let bound = |text: &str| {
            syntax_depth_bound(&tokenize(Path::new("a.rs"), text.as_bytes()).expect("it is Rust"))
        };
        assert_eq!(["a + b; c", "!!(a + b)", "(a + b) + c", "(a; b; c)"].map(bound), [3, 7, 7, 3]);
    }

    #[test]
    fn a_file_with_a_shebang_is_left_as_it_is() {
        let text = "#!/bin/éééé\n#[cfg(feature = \"tcp\")]\nmod tcp;\n";
        let mut files = Files::from([("src/lib.rs".into(), text.into())]);
        remove(&mut files, Path::new("src"));
        assert_eq!(String::from_utf8_lossy(&files[Path::new("src/lib.rs")]), text);
    }

    #[test]
    fn the_reference_raft_loses_the_same_code_as_in_a_handout() {
        let root = handout::find_workspace_root().expect("the tests run in the workspace");
        let (folder, mut files) = (Path::new("raft/src"), Files::new());
        crate::scratch::read_folder(&root, folder, &mut files).expect("it can be read");
        let mut expected = files.clone();
        handout::remove_real_servers(&mut expected, folder).expect("it is valid Rust");
        remove(&mut files, folder);
        assert!(files == expected, "the files are {:?}", files.keys());
    }
}
