//! Gives source files the names by which the code refers to them.
//!
//! macOS and Windows ignore letter case in file names, so `mod log;` finds `Log.rs` there. The same
//! code must get the same points on Linux.

use std::path::{Path, PathBuf};

use itertools::Itertools;

use super::Files;
use crate::tokens::{Token, tokenize};

/// The number of a lab's module declarations that are followed, which is far above the number of
/// files that it may have.
const DECLARATIONS_MAX: usize = 2000;
/// No file has a longer path than this, so modules inside longer names need not be looked for.
const PATH_BYTES_MAX: usize = 4096;

/// Renames each file below `src` that a module finds only if letter case is ignored. Returns a note
/// for each.
pub(super) fn correct_file_names(files: &mut Files, src: &Path) -> Vec<String> {
    let is_program = |path: &&PathBuf| {
        path.parent() == Some(&src.join("bin"))
            || path.starts_with(src) && path.ends_with("main.rs")
    };
    let roots = files.keys().filter(is_program).cloned().chain([src.join("lib.rs")]);
    // Each entry is a file, and the folder of its submodules.
    let mut waiting = roots.map(|file| (file.clone(), parent(&file))).collect_vec();
    let (mut visited, mut notes) = (Vec::new(), Vec::new());
    let mut declarations_left = DECLARATIONS_MAX;
    while let Some((file, folder)) = waiting.pop() {
        let Some(source) = files.get(&file).filter(|_| !visited.contains(&file)) else { continue };
        let tokens = tokenize(&file, source).unwrap_or_default();
        for candidates in declared_modules(&tokens, &file, &folder, declarations_left) {
            declarations_left -= 1;
            if candidates.iter().all(|(path, _)| !files.contains_key(path)) {
                notes.extend(rename_similar_file(files, &candidates));
            }
            waiting.extend(candidates);
        }
        visited.push(file);
    }
    notes
}

/// The files in which the compiler looks for a module, each with the folder of its submodules.
type Candidates = Vec<(PathBuf, PathBuf)>;

/// Returns the first `limit` modules that `file` declares without a body. `folder` contains its
/// submodules.
fn declared_modules(tokens: &[Token], file: &Path, folder: &Path, limit: usize) -> Vec<Candidates> {
    let words = tokens.iter().map(|token| token.text.as_str()).collect_vec();
    // `blocks` has an entry for each open brace, with the name of the module that it begins.
    let (mut found, mut blocks, mut explicit_path) = (Vec::new(), Vec::<Option<&str>>::new(), None);
    for end in 1..=words.len() {
        match words[..end] {
            [.., "#", "[", "path", "=", text] => explicit_path = Some(text.trim_matches('"')),
            [.., "mod", name, "{"] => blocks.push(Some(name)),
            [.., "{"] => blocks.push(None),
            [.., "}"] => drop(blocks.pop()),
            [.., "mod", name, ";"] => {
                let inline_bytes: usize = blocks.iter().flatten().map(|name| name.len()).sum();
                if found.len() == limit || inline_bytes > PATH_BYTES_MAX {
                    break;
                }
                let inline: PathBuf = blocks.iter().flatten().collect();
                let own = folder.join(&inline).join(name.trim_start_matches("r#"));
                let is_top_level = inline.as_os_str().is_empty();
                let base = if is_top_level { parent(file) } else { folder.join(inline) };
                found.push(match explicit_path.take().map(|path| base.join(path)) {
                    Some(path) => vec![(path.clone(), parent(&path))],
                    None => {
                        vec![(own.with_extension("rs"), own.clone()), (own.join("mod.rs"), own)]
                    }
                });
            }
            _ => {}
        }
    }
    found
}

/// Renames the only file that differs from a candidate in letter case, if there is one.
fn rename_similar_file(files: &mut Files, candidates: &Candidates) -> Option<String> {
    let pairs = files.keys().cartesian_product(candidates);
    let similar = pairs.filter(|(path, (wanted, _))| path.as_os_str().eq_ignore_ascii_case(wanted));
    let (old, new) =
        similar.map(|(old, (new, _))| (old.clone(), new.clone())).exactly_one().ok()?;
    let source = files.remove(&old)?;
    let note = format!("{} was used as {}", old.display(), new.display());
    files.insert(new, source);
    Some(note)
}

fn parent(file: &Path) -> PathBuf {
    file.parent().unwrap_or(file).to_owned()
}
