//! Finds the settings in a student's manifest that the code may need, but that grading ignores.
//!
//! They never cost points by themselves, because only the compiler knows which code is built. They
//! explain a failed build, and `lab hand-in` warns about them.

use std::{
    cell::LazyCell,
    collections::{HashMap, HashSet},
    path::Path,
};

use handout::Lab;
use itertools::Itertools;
use toml_edit::{DocumentMut, Item, TableLike};
use xtask::build_settings::{BuildSettings, Dependency, Difference};

use super::Files;
use crate::{
    policy::AllowedCrates,
    result::BuildOutcome,
    tokens::{ScanError, path_root_at, tokenize},
};

/// A reason why a submission may not compile in grading, although it compiles for the student.
#[derive(Clone, Debug)]
pub(crate) struct BuildRisk {
    pub(crate) message: String,
    /// The name in the code of the crate that is missing, if that is the reason.
    missing_crate: Option<String>,
}

/// Returns the outcome of a build that has failed with these `errors`.
pub(crate) fn explain_failed_build(risks: &[BuildRisk], errors: &str) -> BuildOutcome {
    let is_unresolved = |name: &String| {
        errors.contains(&format!("crate `{name}`"))
            || errors.contains(&format!("crate for `{name}`"))
    };
    if let Some(risk) = risks.iter().find(|risk| risk.missing_crate.iter().any(is_unresolved)) {
        return BuildOutcome::Refused(risk.message.clone());
    }
    let notes: String = risks.iter().map(|risk| format!("note: {}\n", risk.message)).collect();
    BuildOutcome::Failed(notes + errors)
}

/// Compares the manifest of `lab` in `submitted`, which also has its sources and may have the
/// workspace's manifest, with the one in `pristine`. Also returns a note for the report if the
/// student's manifest is invalid, or adds crates that are unused.
pub(super) fn check(
    lab: Lab,
    submitted: &Files,
    pristine: &Files,
    allowed: &AllowedCrates,
) -> (Vec<BuildRisk>, Option<String>) {
    let path = format!("{}/Cargo.toml", lab.folder());
    let mut manifest = parse(pristine, &path).unwrap_or_default();
    allowed.add_to(&mut manifest);
    let graded = build_settings(&manifest, pristine);
    let Some(own) = parse(submitted, &path) else {
        let is_invalid = submitted.contains_key(Path::new(&path));
        return (Vec::new(), is_invalid.then(|| format!("{path}: ignored; it is not valid TOML")));
    };
    let (mut risks, mut unused) = (Vec::new(), Vec::new());
    let used = LazyCell::new(|| UsedCrates::scan(submitted));
    for difference in build_settings(&own, submitted).differences_from(&graded) {
        let in_code = difference.crate_name().map(|name| name.replace('-', "_"));
        let user = in_code.as_ref().and_then(|name| used.describe_use(name));
        match (difference, user) {
            (Difference::AddedCrate { name }, Some(user)) => {
                let message = format!(
                    "{user} the crate {name}, which this lab does not have. The available crates \
                     are {}",
                    graded.dependencies.keys().join(", ")
                );
                risks.push(BuildRisk { message, missing_crate: in_code });
            }
            (Difference::AddedCrate { name }, None) => unused.push(name),
            (_, None) if in_code.is_some() => {}
            (other, _) => {
                risks.push(BuildRisk { message: format!("{path} {other}"), missing_crate: None });
            }
        }
    }
    let names = unused.join(", ");
    let note = format!("{path} asks for {names}, which no source uses, so the manifest is ignored");
    (risks, (!unused.is_empty()).then_some(note))
}

/// The crates that the paths in a submission's sources start with.
#[derive(Default)]
struct UsedCrates {
    /// The file and line of the first path that starts with each name.
    places: HashMap<String, String>,
    /// The error of the first file that could not be scanned. Nothing is known about that file, so
    /// every crate counts as possibly used.
    unscanned: Option<ScanError>,
}

impl UsedCrates {
    fn scan(files: &Files) -> Self {
        let (mut used, mut modules) = (Self::default(), HashSet::new());
        for (path, bytes) in files.iter().filter(|(path, _)| !path.ends_with("Cargo.toml")) {
            let tokens = tokenize(path, bytes).unwrap_or_else(|error| {
                used.unscanned.get_or_insert(error);
                Vec::new()
            });
            let declarations = tokens.windows(2).filter(|pair| pair[0].text == "mod");
            modules.extend(declarations.map(|pair| pair[1].name().to_owned()));
            for (at, token) in tokens.iter().enumerate() {
                if let Some(name) = path_root_at(&tokens, at) {
                    let place = || format!("{}:{}", path.display(), token.line);
                    used.places.entry(name.to_owned()).or_insert_with(place);
                }
            }
        }
        used.places.retain(|name, _| !modules.contains(name));
        used
    }

    /// Returns the start of a sentence that says which code uses or may use the crate `name`, or
    /// `None` if no code does.
    fn describe_use(&self, name: &str) -> Option<String> {
        let found = self.places.get(name).map(|place| format!("{place} uses"));
        found.or_else(|| Some(format!("{} and may use", self.unscanned.as_ref()?)))
    }
}

fn parse(files: &Files, path: &str) -> Option<DocumentMut> {
    plain_text::decode(files.get(Path::new(path))?).ok()?.parse().ok()
}

/// Reads a lab's manifest. Inherited settings come from the workspace's manifest in `files`.
fn build_settings(manifest: &DocumentMut, files: &Files) -> BuildSettings {
    let (manifest, root) = (manifest.as_item(), parse(files, "Cargo.toml").unwrap_or_default());
    let inherited = |table: &str, key: &str, own: &Item| {
        own.get("workspace").and(root.get("workspace")?.get(table)?.get(key))
    };
    let dependency = |(name, own): (&str, &Item)| {
        let entry = inherited("dependencies", name, own).unwrap_or(own);
        let version = entry.get("version").unwrap_or(entry).as_str().map(str::to_owned);
        let version = version.filter(|_| entry.get("path").is_none());
        let features = [own, entry].map(|entry| strings(entry.get("features"))).concat();
        (name.to_owned(), Dependency { version, features })
    };
    let tables = entries(manifest.get("target")).map(|(_, target)| target).chain([manifest]);
    let required = tables
        .flat_map(|table| entries(table.get("dependencies")))
        .filter(|(_, entry)| entry.get("optional").and_then(Item::as_bool) != Some(true));
    let edition = manifest.get("package").and_then(|package| package.get("edition"));
    let edition =
        edition.and_then(|own| inherited("package", "edition", own).unwrap_or(own).as_str());
    BuildSettings {
        edition: edition.map(str::to_owned),
        default_features: strings(manifest.get("features").and_then(|all| all.get("default"))),
        dependencies: required.map(dependency).collect(),
    }
}

fn entries(table: Option<&Item>) -> impl Iterator<Item = (&str, &Item)> {
    table.and_then(Item::as_table_like).into_iter().flat_map(TableLike::iter)
}

fn strings(array: Option<&Item>) -> Vec<String> {
    let values = array.and_then(Item::as_array).into_iter().flatten();
    values.filter_map(|value| Some(value.as_str()?.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKSPACE: &str = "[workspace]\npackage.edition = '2024'\n[workspace.dependencies]\n\
        rand = { version = '0.10', features = ['std'] }\ntokio = { path = 'a', version = '0.1' }";
    const ORIGINAL_MANIFEST: &str = "package.edition.workspace = true\n[dependencies]\n\
        rand.workspace = true\ntokio.workspace = true\nanyhow = { version = '1', optional = true }\n\
        [target.'cfg(unix)'.dependencies]\nnix = '1'\n";

    /// Returns the risks and the note for a Raft with this manifest and one source file.
    fn check_raft(manifest: &str, source: &str) -> (String, Option<String>) {
        let files = |list: [(&str, &str); 2]| list.map(|(path, text)| (path.into(), text.into()));
        let pristine = files([("raft/Cargo.toml", ORIGINAL_MANIFEST), ("Cargo.toml", WORKSPACE)]);
        let submitted = files([("raft/Cargo.toml", manifest), ("raft/src/lib.rs", source)]);
        let (risks, note) =
            check(Lab::RAFT, &submitted.into(), &pristine.into(), &AllowedCrates::default());
        (risks.iter().map(|risk| &risk.message).join("\n"), note)
    }

    /// The test tries crates that are used, only listed in the manifest, optional in ours, or named
    /// like something else in the code.
    #[test]
    fn an_unavailable_crate_is_a_risk_only_if_the_code_uses_it() {
        let manifest = "[dependencies]\ntime = '1'\nfast-map = '1'\nanyhow = '1'";
        for source in [
            "",
            "// time::now()",
            "use tokio::{time::Instant, sync};",
            "fn f() { tokio::time::now(); x.time(); let time = \"time::now\"; }",
            "mod time; mod fast_map; use time::now;",
            "use tokio::{sync::*, {time::Instant}}; fn f() { <T>::time::<u8>(); }",
        ] {
            let note = "raft/Cargo.toml asks for anyhow, fast-map, time, which no source uses, so \
                        the manifest is ignored";
            assert_eq!(check_raft(manifest, source), (String::new(), Some(note.into())));
        }
        for (source, expected) in [
            ("\nuse time::now;", "raft/src/lib.rs:2 uses the crate time, "),
            ("fn f() { ::time::now() }", "lib.rs:1 uses the crate time, "),
            ("fn f() -> fast_map::Map<u8> {}", "uses the crate fast-map, "),
            ("extern crate time;", "uses the crate time, "),
            ("use anyhow::Result;", "not have. The available crates are nix, rand, tokio"),
        ] {
            let (risks, _) = check_raft(manifest, source);
            assert!(risks.contains(expected), "{source}: {risks}");
        }
        let (_, note) = check_raft("[dependencies", "");
        assert_eq!(note.as_deref(), Some("raft/Cargo.toml: ignored; it is not valid TOML"));
    }

    #[test]
    fn a_crate_is_found_after_any_other_syntax() {
        for source in [
            "use std::collections::*;\nfn f() { time::now() }",
            "#!/bin/sh \"\nfn f() { time::now() }",
            "fn f() -> impl Sized + use<> {\ntime::now() }",
            "fn f() {\nlet x=&::time::now(); }",
            "fn f() {\ng::<::time::Instant>(); }",
            "fn f() {\nreturn ::time::now(); }",
            "fn f(\nx: &'a ::time::Instant) {}",
            "fn f() {\nr#time::now() }",
            "use {std::fmt,\ntime::now};",
        ] {
            let (risks, _) = check_raft("[dependencies]\ntime = '1'", source);
            assert!(
                risks.starts_with("raft/src/lib.rs:2 uses the crate time"),
                "{source}: {risks}"
            );
        }
    }

    #[test]
    fn a_source_that_cannot_be_scanned_may_use_any_crate() {
        let (risks, note) = check_raft("[dependencies]\ntime = '1'\nrand = '0.8'", "\n}");
        assert_eq!(note, None);
        for part in ["raft/src/lib.rs could not be scanned", "may use the crate time", "rand 0.8"] {
            assert!(risks.contains(part), "`{part}` is missing in {risks}");
        }
        assert_eq!(check_raft(ORIGINAL_MANIFEST, "}"), (String::new(), None));
    }

    #[test]
    fn other_settings_are_risks_unless_they_are_compatible() {
        let risks = |manifest| check_raft(manifest, "use rand::Rng; use tokio::spawn;").0;
        for manifest in [
            ORIGINAL_MANIFEST,
            "[dependencies]\nrand = { version = '^0.10.1', features = ['std'] }\ntokio = '1'",
            "[dependencies]\nrand = '*'\nnix = '2'\n[dev-dependencies]\nrand = '0.8'",
        ] {
            assert_eq!(risks(manifest), "", "{manifest}");
        }
        for (manifest, expected) in [
            ("\u{feff}[dependencies]\r\nrand = '0.8.5'", "rand 0.8, but grading uses rand 0.10"),
            ("dependencies.rand = { workspace = true, features = ['log'] }", "`log` of rand"),
            ("package.edition = '2021'", "Rust 2021, but grading uses Rust 2024"),
            ("features.default = ['fast']", "turns on the feature `fast`"),
        ] {
            assert!(risks(manifest).contains(expected), "{manifest}: {}", risks(manifest));
        }
    }
}
