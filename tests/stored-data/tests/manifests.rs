//! The grader builds a submission with the reference solution's manifest, so that manifest must
//! list every dependency that a blank handout lets students use.

use std::{fs, path::Path};

/// Returns the unconditional dependencies of the crate in this folder of the workspace.
fn dependencies(folder: &str) -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let manifest = fs::read_to_string(root.join(folder).join("Cargo.toml")).expect("a manifest");
    let lines = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
    let table = lines.take_while(|line| !line.starts_with('['));
    table.filter_map(|line| line.strip_suffix(".workspace = true")).map(str::to_owned).collect()
}

#[test]
fn the_services_provide_the_crates_of_their_blank_handouts() {
    for lab in ["kvraft", "shardctrler", "shardkv"] {
        let provided = dependencies(lab);
        let mut missing = dependencies(&format!("tools/handout/blank-solutions/{lab}"));
        assert!(!missing.is_empty(), "the blank {lab} lists no dependencies");
        missing.retain(|name| !provided.contains(name));
        assert!(missing.is_empty(), "{lab}/Cargo.toml lacks {missing:?}");
    }
}
