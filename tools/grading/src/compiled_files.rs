//! Checks which files the compiler has read for the labs' crates.
//!
//! `include!`, `include_str!` and `#[path]` can name any file, also through a macro, so only the
//! compiler knows them all. It lists them in a *dep-info* file for each crate. Code that uses a file
//! outside its own sources gets no points, and the compiler's errors must not quote such a file.
//! This holds even on a machine without a sandbox.

use std::{
    collections::{HashMap, HashSet},
    fs, io,
    path::{Component, Path, PathBuf},
    time::SystemTime,
};

use handout::Lab;
use itertools::Itertools;
use serde_json::{Value, json};
use walkdir::WalkDir;

/// The paths in a lab's folder that its code may use besides the submitted files.
const OWN_PATHS_OF_LAB: [&str; 2] = ["src", "README.md"];
/// The large folders in Cargo's build directory that contain none of the compiler's dep-info files.
const SKIPPED_FOLDERS: [&str; 2] = ["incremental", ".fingerprint"];
/// The text that replaces an error which may quote a file outside the submission.
const WITHHELD_ERROR: &str =
    "error: this error is not shown, because it may quote a file outside the submission";

/// The dep-info files in a build directory, with their modification times.
pub(super) struct DepInfoFiles(HashMap<PathBuf, SystemTime>);

impl DepInfoFiles {
    pub(super) fn list(build_directory: &Path) -> io::Result<Self> {
        let mut found = HashMap::new();
        let entries = WalkDir::new(build_directory).min_depth(1).into_iter();
        let is_skipped = |path: &Path| SKIPPED_FOLDERS.iter().any(|name| path.ends_with(name));
        for entry in entries.filter_entry(|entry| !is_skipped(entry.path())) {
            let entry = entry?;
            if entry.path().extension().is_some_and(|extension| extension == "d") {
                found.insert(entry.path().to_owned(), entry.metadata()?.modified()?);
            }
        }
        Ok(Self(found))
    }

    /// Returns the dep-info file of the crate that Cargo's `message` is about. The directory also
    /// has those of earlier builds, which `before` lists.
    fn find(&self, message: &Value, before: &Self) -> Option<&Path> {
        let prefix = format!("{}-", message["target"]["name"].as_str()?.replace('-', "_"));
        let outputs = message["filenames"].to_string();
        let is_current = |(path, time): &(&PathBuf, &SystemTime)| {
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            stem.starts_with(&prefix)
                && if !is_artifact(message) {
                    before.0.get(*path) != Some(time)
                } else {
                    // The name of a library has the same hash. That of a program has none.
                    outputs.contains(&*stem) || message["executable"].is_string()
                }
        };
        self.0.iter().filter(is_current).max_by_key(|(_, time)| **time).map(|(path, _)| &**path)
    }
}

/// What the compiler has read for the labs' crates.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum CompiledFiles {
    /// Nothing that the build has produced depends on a file outside the submission.
    Own,
    /// A crate uses this file, which is outside its own sources.
    Outside(String),
    /// The crate with this name was built, but its dep-info file is missing.
    Unknown(String),
}

/// The files that the labs' crates may use.
pub(super) struct OwnSources<'a> {
    /// The scratch workspace, which contains no symbolic links.
    pub(super) workspace: &'a Path,
    /// The paths of the submission's files, relative to the workspace.
    pub(super) submitted: &'a HashSet<PathBuf>,
}

impl OwnSources<'_> {
    /// Checks the build for which Cargo has printed these `messages`. Errors that may quote another
    /// file are replaced.
    pub(super) fn check(
        &self,
        messages: &mut [Value],
        before: &DepInfoFiles,
        after: &DepInfoFiles,
    ) -> io::Result<CompiledFiles> {
        // A line break would let a path imitate other lines of a dep-info file.
        let has_line_break = |path: &&PathBuf| path.to_string_lossy().contains('\n');
        if let Some(path) = self.submitted.iter().filter(has_line_break).min() {
            return Ok(CompiledFiles::Outside(path.to_string_lossy().escape_debug().to_string()));
        }
        let is_error = |message: &Value| message["message"]["level"] == "error";
        let mut read_before = HashSet::new();
        for message in messages.iter_mut().filter(|one| is_artifact(one) || is_error(one)) {
            let Some(folder) = self.lab_folder_of(message) else { continue };
            match after.find(message, before) {
                Some(file) if read_before.insert(file) => {
                    let listing = fs::read(file)?;
                    let listing = String::from_utf8_lossy(&listing);
                    let outside = listed_paths(&listing).find(|path| !self.contains(folder, path));
                    if let Some(path) = outside {
                        return Ok(CompiledFiles::Outside(path));
                    }
                }
                Some(_) => {}
                None if is_artifact(message) => {
                    return Ok(CompiledFiles::Unknown(message["target"]["name"].to_string()));
                }
                // The compiler writes no dep-info if it cannot split a file into tokens.
                None => self.withhold_unless_harmless(folder, &mut message["message"]),
            }
        }
        Ok(CompiledFiles::Own)
    }

    /// Returns the folder of the lab whose crate Cargo's `message` is about, if there is one.
    fn lab_folder_of(&self, message: &Value) -> Option<&'static Path> {
        let root = Path::new(message["target"]["src_path"].as_str()?);
        let root = root.strip_prefix(self.workspace).ok()?;
        Lab::ALL.into_iter().map(|lab| Path::new(lab.folder())).find(|lab| root.starts_with(lab))
    }

    /// Returns whether the crates in `lab_folder` may use the file that the compiler calls `path`.
    fn contains(&self, lab_folder: &Path, path: &str) -> bool {
        let path = Path::new(path);
        let mut resolved = PathBuf::new();
        for component in path.strip_prefix(self.workspace).unwrap_or(path).components() {
            match component {
                Component::Normal(name) => resolved.push(name),
                Component::CurDir => {}
                Component::ParentDir if resolved.pop() => {}
                // Outside the workspace, a symbolic link may lead anywhere.
                _ => return false,
            }
        }
        self.submitted.contains(&resolved)
            || OWN_PATHS_OF_LAB.iter().any(|own| resolved.starts_with(lab_folder.join(own)))
    }

    /// Replaces an error unless it can quote only the crate's own sources. An error about a macro
    /// call may quote any file, as in `compile_error!(include_str!("…"))`, although it points only
    /// to the submission. Those errors have no error code.
    fn withhold_unless_harmless(&self, lab_folder: &Path, error: &mut Value) {
        let is_own = |span: &&Value| {
            span["file_name"].as_str().is_some_and(|path| self.contains(lab_folder, path))
        };
        let is_harmless = |span: &Value| {
            is_own(&span)
                && span["expansion"].is_null()
                && (!error["code"].is_null() || !highlighted_text(span).contains('!'))
        };
        let parts = || [&*error].into_iter().chain(array(&error["children"]));
        let spans = || parts().flat_map(|part| array(&part["spans"]));
        if spans().all(is_harmless) {
            return;
        }
        let place = spans().find(is_own).map(|span| {
            let file = span["file_name"].as_str().unwrap_or_default();
            format!(" --> {file}:{}:{}\n", span["line_start"], span["column_start"])
        });
        let rendered = format!("{WITHHELD_ERROR}\n{}\n", place.unwrap_or_default());
        // An error without a span would be taken for a fault of the machine.
        *error = json!({ "level": "error", "rendered": rendered, "spans": [{}] });
    }
}

/// Returns whether Cargo's message reports a crate that is built.
fn is_artifact(message: &Value) -> bool {
    message["reason"] == "compiler-artifact"
}

/// Returns the elements of a JSON array.
fn array(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the source code that a span of a compiler message covers.
fn highlighted_text(span: &Value) -> String {
    let highlighted = |line: &Value| {
        let column = |name: &str| line[name].as_u64().unwrap_or(1).saturating_sub(1) as usize;
        let characters = line["text"].as_str().unwrap_or_default().chars();
        characters.take(column("highlight_end")).skip(column("highlight_start")).collect::<String>()
    };
    array(&span["text"]).map(highlighted).join("\n")
}

/// Returns the paths in a dep-info file, which is a Makefile with an empty rule for each of them.
fn listed_paths(listing: &str) -> impl Iterator<Item = String> {
    let rules = listing.split('\n').filter(|line| !line.starts_with('#'));
    rules.filter_map(|line| Some(line.strip_suffix(':')?.replace("\\ ", " ")))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Compiles `code` as the library of Raft, in a workspace next to the secret files. Returns the
    /// result of the check, and the errors that the student would see.
    fn compile_and_check(code: &str) -> (CompiledFiles, String) {
        let root = tempfile::tempdir().expect("a folder can be made");
        let (workspace, target) = (root.path().join("my labs"), root.path().join("target"));
        let code = code.replace("ROOT", &root.path().to_string_lossy());
        for (path, text) in [
            ("words", "CANARY and more"),
            ("open quote", "CANARY \""),
            ("solution.rs", "pub fn solve() {} // CANARY"),
            ("target/raft-earlier.d", "raft/src/lib.rs:\n"),
            ("my labs/raft/src/lib.rs", &code),
            ("my labs/raft/src/my log.rs", ""),
            ("my labs/raft/README.md", "Raft"),
            ("my labs/raft/tests/ours.rs", ""),
            ("my labs/kvraft/src/shared.rs", ""),
            ("my labs/kvraft/src/ours.rs", ""),
        ] {
            let file = root.path().join(path);
            fs::create_dir_all(file.with_file_name("")).expect("a folder can be made");
            fs::write(file, text).expect("a file can be written");
        }
        let before = DepInfoFiles::list(&target).expect("it is readable");
        let mut rustc = Command::new(Path::new(env!("CARGO")).with_file_name("rustc"));
        rustc.args(["raft/src/lib.rs", "--crate-name=raft", "--crate-type=lib", "--edition=2024"]);
        rustc.args(["--emit=dep-info,metadata", "--error-format=json", "-Cextra-filename=-new"]);
        let output = rustc.arg("--out-dir").arg(&target).current_dir(&workspace).output();
        let output = output.expect("rustc can be started");
        let library = json!({ "name": "raft", "src_path": workspace.join("raft/src/lib.rs") });
        let parse = |line| serde_json::from_str::<Value>(line).expect("each line is JSON");
        let printed = String::from_utf8_lossy(&output.stderr);
        let mut messages = printed
            .lines()
            .map(|line| json!({ "target": library, "message": parse(line) }))
            .collect_vec();
        messages.extend(output.status.success().then(|| {
            json!({ "reason": "compiler-artifact", "target": library, "filenames": ["libraft-new.rmeta"] })
        }));
        let submitted = HashSet::from(["kvraft/src/shared.rs".into()]);
        let after = DepInfoFiles::list(&target).expect("it is readable");
        let sources = OwnSources { workspace: &workspace, submitted: &submitted };
        let found = sources.check(&mut messages, &before, &after).expect("it is readable");
        (found, messages.iter().filter_map(|one| one["message"]["rendered"].as_str()).collect())
    }

    #[test]
    fn code_may_use_its_own_sources() {
        let code = r#"
            #![doc = include_str!("../README.md")]
            #[path = "./my log.rs"] mod log;
            #[path = "../../kvraft/src/shared.rs"] mod shared;
            include!("ROOT/my labs/raft/src/my log.rs");
            pub const UNSET: Option<&str> = option_env!("NO SUCH VARIABLE:");"#;
        assert_eq!(compile_and_check(code), (CompiledFiles::Own, String::new()));
    }

    #[test]
    fn a_file_outside_is_found_however_the_code_names_it() {
        for (code, file) in [
            (r#"include!("ROOT/solution.rs");"#, "/solution.rs"),
            (r#"#[path = "../../../solution.rs"] mod a;"#, "../solution.rs"),
            (r#"#[path = "ROOT"] mod a { mod solution; }"#, "/solution.rs"),
            (
                r#"macro_rules! m { ($a:ident) => { #[$a = "../tests/ours.rs"] mod a; } } m!(path);"#,
                "ours.rs",
            ),
            (r#"#[path = "../../kvraft/src/ours.rs"] mod a;"#, "ours.rs"),
            (r#"pub const A: &[u8] = include_bytes!("ROOT/open quote");"#, "/open quote"),
            (r#"compile_error!(include_str!("ROOT/words"));"#, "/words"),
            (r#"#[path = "ROOT/words"] mod a;"#, "/words"),
        ] {
            let (found, _) = compile_and_check(code);
            assert!(
                matches!(&found, CompiledFiles::Outside(path) if path.ends_with(file)),
                "{code}: {found:?}"
            );
        }
    }

    /// Each of these builds ends before the compiler has written its dep-info file.
    #[test]
    fn errors_quote_no_file_outside_even_without_dep_info() {
        for code in [
            r#"#[path = "ROOT/open quote"] mod a;"#,
            r#"include!(include_str!("ROOT/words"));"#,
            r#"compile_error!(include_str!("ROOT/words")); include!("ROOT/open quote");"#,
            r#"const A: &str = env!(include_str!("ROOT/words")); include!("ROOT/open quote");"#,
        ] {
            let (found, errors) = compile_and_check(code);
            assert_eq!(found, CompiledFiles::Own, "{code}");
            assert!(errors.contains(WITHHELD_ERROR) && !errors.contains("CANARY"), "{errors}");
        }
    }

    #[test]
    fn ordinary_syntax_errors_are_shown() {
        for (code, expected) in [
            ("fn f() { if !g() { println!(\"a\"); }", "unclosed delimiter"),
            ("fn f() { println!(\"a); panic!() }", "unterminated double quote"),
            ("fn f() { assert!(g(]); }", "mismatched closing delimiter"),
        ] {
            let (found, errors) = compile_and_check(code);
            assert_eq!(found, CompiledFiles::Own, "{code}");
            assert!(errors.contains(expected) && !errors.contains(WITHHELD_ERROR), "{errors}");
        }
    }
}
