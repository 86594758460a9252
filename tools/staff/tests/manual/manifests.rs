//! Checks that the labs' manifests are complete, both for submissions and for outside users.

use std::process::Command;

use test_support::output_to_string;

use super::pages::{read, workspace};

/// Returns the unconditional dependencies of the crate in this folder of the workspace.
fn dependencies(folder: &str) -> Vec<String> {
    let manifest = read(format!("{folder}/Cargo.toml"));
    let lines = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
    let table = lines.take_while(|line| !line.starts_with('['));
    table.filter_map(|line| line.strip_suffix(".workspace = true")).map(str::to_owned).collect()
}

/// The grader builds a submission with the reference solution's manifest, so that manifest must
/// list every dependency that a blank handout lets students use.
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

/// `cargo package` works for every library, so its manifest is complete for outside users.
#[test]
fn every_library_can_be_packed() {
    let labs = "labgob-layout labgob plain-text known-tokio labrpc raft-storage raft kvraft \
                shardctrler shardkv mapreduce linearizability";
    let real = "labrpc-tcp large-data raft-disk raft-durable kvraft-durable server-process \
                redis-front-end kv-cluster mapreduce-jobs";
    let folder = tempfile::tempdir().expect("a folder");
    for (root, libraries) in [(".", labs), ("real", real)] {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["package", "--quiet", "--offline", "--no-verify", "--exclude-lockfile"]);
        cargo.args(["--allow-dirty", "--target-dir"]).arg(folder.path());
        cargo.args(libraries.split(' ').flat_map(|name| ["-p", name]));
        let output = cargo.current_dir(workspace().join(root)).output().expect("cargo is there");
        assert!(output.status.success(), "{}", output_to_string(&output.stderr));
        for name in libraries.split(' ') {
            let packed = format!("package/{name}-{}.crate", env!("CARGO_PKG_VERSION"));
            assert!(folder.path().join(&packed).exists(), "{packed}");
        }
    }
}
