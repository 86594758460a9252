//! The grader builds a submission with the reference solution's manifest, so that manifest must
//! list every dependency that a blank handout lets students use.

use std::{fs, path::Path};

/// Returns the unconditional dependencies of the crate in this folder of the workspace.
fn dependencies(folder: &str) -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let manifest = fs::read_to_string(root.join(folder).join("Cargo.toml")).expect("a manifest");
    let lines = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
    let table = lines.take_while(|line| !line.starts_with('['));
    table.filter_map(|line| line.strip_suffix(".workspace = true")).map(str::to_owned).collect()
}

#[test]
fn the_services_provide_the_crates_of_their_blank_handouts() {
    let of_2026 = ["spring-2026/kvsrv1", "spring-2026/kvraft1", "spring-2026/shardkv1"];
    for folder in ["mapreduce", "kvraft", "shardctrler", "shardkv"].into_iter().chain(of_2026) {
        let (lab, provided) = (folder.trim_start_matches("spring-2026/"), dependencies(folder));
        let mut missing = dependencies(&format!("tools/handout/blank-solutions/{lab}"));
        assert!(!missing.is_empty(), "the blank {lab} lists no dependencies");
        missing.retain(|name| !provided.contains(name));
        assert!(missing.is_empty(), "{folder}/Cargo.toml lacks {missing:?}");
    }
}
