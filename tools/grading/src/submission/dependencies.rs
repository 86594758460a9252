//! Checks the third-party crates that a submission uses. Only the lab's own dependencies are
//! available, because nothing can be downloaded.

use std::{collections::BTreeMap, path::Path};

use anyhow::{Result, bail};
use toml::{Table, Value};

use super::Files;
use crate::tokens;
use handout::Lab;

/// Maps the name of each dependency to whether it is available in a graded build. Optional
/// dependencies are not.
type CrateAvailability = BTreeMap<String, bool>;

/// Fails if the sources in `files` use a crate that the student's manifest or ours lists, but that
/// a graded build does not have. The student's manifest is not used for the build, but this check
/// explains a missing crate better than the compiler would. Returns a note for the report if that
/// manifest is invalid or lists additional crates that are unused.
pub(super) fn check(
    lab: Lab,
    theirs: Option<&[u8]>,
    files: &Files,
    pristine: &Files,
) -> Result<Option<String>> {
    let name = format!("{}/Cargo.toml", lab.folder());
    let ours = pristine
        .get(Path::new(&name))
        .and_then(|bytes| crates_in_manifest(bytes))
        .unwrap_or_default();
    let asked = theirs.map(crates_in_manifest);
    let is_no_toml = asked.as_ref().is_some_and(Option::is_none);
    let mut extra = asked.flatten().unwrap_or_default();
    extra.retain(|one, _| !ours.contains_key(one));
    let absent =
        ours.iter().filter(|(_, is_there)| !**is_there).chain(&extra).map(|(one, _)| one.as_str());
    if let Some((place, one)) = first_use(absent.collect(), lab, files) {
        let there: Vec<&str> =
            ours.iter().filter(|(_, is_there)| **is_there).map(|(one, _)| one.as_str()).collect();
        bail!(
            "{place} uses the crate {one}, which this lab does not have. The available crates are {}",
            there.join(", ")
        );
    }
    let extra: Vec<&str> = extra.keys().map(String::as_str).collect();
    Ok(match extra.as_slice() {
        _ if is_no_toml => Some(format!("{name}: ignored; it is not valid TOML")),
        [] => None,
        extra => Some(format!(
            "{name} asks for {}, which no source uses, so the manifest is ignored",
            extra.join(", ")
        )),
    })
}

/// Returns the first place where one of these crates is used, and the name of that crate.
fn first_use<'a>(absent: Vec<&'a str>, lab: Lab, files: &Files) -> Option<(String, &'a str)> {
    let sources = files.iter().filter(|(path, _)| path.starts_with(lab.folder()));
    let sources: Vec<_> = sources.map(|(path, bytes)| (path, tokens::tokenize(bytes))).collect();
    let is_module = |name: &str| {
        let is_it = |pair: &[tokens::Token]| pair[0].text == "mod" && pair[1].text == name;
        sources.iter().any(|(_, tokens)| tokens.windows(2).any(is_it))
    };
    let absent: Vec<(&str, String)> =
        absent.into_iter().map(|one| (one, one.replace('-', "_"))).collect();
    let absent: Vec<_> = absent.into_iter().filter(|(_, name)| !is_module(name)).collect();
    sources.iter().find_map(|(path, tokens)| {
        (0..tokens.len()).find_map(|at| {
            let root = tokens::path_root_at(tokens, at)?;
            let (one, _) = absent.iter().find(|(_, name)| name == root)?;
            Some((format!("{}:{}", path.display(), tokens[at].line), *one))
        })
    })
}

/// Returns the crates that a manifest's code could use, or `None` if it is not valid TOML.
fn crates_in_manifest(manifest: &[u8]) -> Option<CrateAvailability> {
    let manifest: Table = str::from_utf8(manifest).ok()?.parse().ok()?;
    let targets = manifest.get("target").and_then(Value::as_table);
    let of_targets = targets.into_iter().flat_map(Table::values).filter_map(Value::as_table);
    let tables =
        of_targets.chain([&manifest]).filter_map(|table| table.get("dependencies")?.as_table());
    let is_there = |value: &Value| value.get("optional").and_then(Value::as_bool) != Some(true);
    Some(tables.flatten().map(|(name, value)| (name.clone(), is_there(value))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lab's original manifest in these tests.
    const ORIGINAL_MANIFEST: &str = "[dependencies]\nbytes = \"1\"\nanyhow = { version = \"1\", optional = true }\n[target.'cfg(unix)'.dependencies]\nnix = \"1\"\n";

    /// Checks the dependencies of a Raft submission with the manifest `theirs` and one source file.
    fn check_raft_submission(theirs: &str, source: &str) -> Result<Option<String>> {
        let pristine = [("raft/Cargo.toml".into(), ORIGINAL_MANIFEST.into())].into();
        check(
            Lab::RAFT,
            Some(theirs.as_bytes()),
            &[("raft/src/lib.rs".into(), source.into())].into(),
            &pristine,
        )
    }

    /// A submission is refused only if its code uses an unavailable crate, and the message lists
    /// only crates that are available. The test tries crates that are used, only listed in the
    /// manifest, optional, or named like something else in the code.
    #[test]
    fn an_unavailable_crate_is_an_error_only_if_the_code_uses_it() {
        let wants = "[dependencies]\ntime = \"1\"\nfast-map = \"1\"\n";
        for source in [
            "",
            "// time::now()",
            "use tokio::{time::Instant, sync};",
            "fn f() { tokio::time::now(); x.time(); let time = \"time::now\"; }",
            "mod time; mod fast_map; use time::now;",
        ] {
            let note = check_raft_submission(wants, source).expect(source).expect("it is named");
            assert_eq!(
                note,
                "raft/Cargo.toml asks for fast-map, time, which no source uses, so the manifest is ignored"
            );
        }
        for (source, expected) in [
            ("\nuse time::now;", "raft/src/lib.rs:2 uses the crate time, "),
            ("fn f() { ::time::now() }", "lib.rs:1 uses the crate time, "),
            ("fn f() -> fast_map::Map<u8> {}", "uses the crate fast-map, "),
            ("extern crate time;", "uses the crate time, "),
            (
                "use anyhow::Result;",
                "uses the crate anyhow, which this lab does not have. The available crates are bytes, nix",
            ),
        ] {
            let refusal = check_raft_submission(wants, source).expect_err(source).to_string();
            assert!(refusal.contains(expected), "{refusal}");
        }
        assert_eq!(
            check_raft_submission(ORIGINAL_MANIFEST, "use bytes::Bytes; use nix::unistd;").ok(),
            Some(None)
        );
        assert!(
            check_raft_submission("[dependencies", "")
                .expect("it does not count")
                .is_some_and(|note| note.contains("not valid TOML"))
        );
    }
}
