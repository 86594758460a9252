//! Checks the dependencies between crates, and the build profiles, against cargo's metadata.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    process::Command,
};

use run_protocol::course;
use serde_json::Value;
use toml_edit::DocumentMut;

use super::pages::{read, workspace};

type DependencyGraph = BTreeMap<String, BTreeSet<String>>;

fn run_cargo(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO")).args(arguments).current_dir(workspace()).output();
    let output = output.expect("cargo can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("cargo writes text")
}

/// The tokio wrapper, which other crates import under the name `tokio`.
const TOKIO_WRAPPER_CRATE: &str = "known-tokio";

/// Returns cargo's metadata for each crate of the workspace.
fn packages() -> Vec<Value> {
    let metadata = run_cargo(&["metadata", "--no-deps", "--format-version=1", "--offline"]);
    let metadata: Value = serde_json::from_str(&metadata).expect("cargo writes JSON");
    metadata["packages"].as_array().expect("there are packages").clone()
}

/// Returns each crate's dependencies within the workspace, without dev-dependencies.
fn dependency_graph() -> DependencyGraph {
    let uses = |package: &Value| {
        let list = package["dependencies"].as_array().expect("a list");
        let own = list.iter().filter(|entry| entry["kind"].is_null() && entry["path"].is_string());
        own.filter_map(|entry| entry["name"].as_str())
            .filter(|name| *name != TOKIO_WRAPPER_CRATE)
            .map(str::to_owned)
            .collect()
    };
    packages()
        .iter()
        .filter_map(|entry| Some((entry["name"].as_str()?.to_owned(), uses(entry))))
        .collect()
}

/// No tool depends on a lab or a suite, so the tools compile even if a student's code does not.
#[test]
fn tools_and_the_tests_of_raft_do_not_depend_on_labs() {
    let graph = dependency_graph();
    let reachable_from = |from: &str| {
        let (mut seen, mut next) = (BTreeSet::new(), vec![from.to_owned()]);
        while let Some(name) = next.pop() {
            next.extend(graph[&name].iter().filter(|used| seen.insert((*used).clone())).cloned());
        }
        seen
    };
    let is_tool = |package: &Value| {
        let manifest = package["manifest_path"].as_str().expect("a package has a manifest");
        Path::new(manifest).starts_with(workspace().join("tools"))
    };
    let tools: Vec<Value> = packages().into_iter().filter(is_tool).collect();
    assert!(!tools.is_empty(), "no package is in the folder `tools`");
    // An edit of a lab would otherwise recompile its tests.
    let tests = course::LABS.iter().filter_map(|lab| lab.separate_tests_folder?.rsplit('/').next());
    let names = tools.iter().filter_map(|package| package["name"].as_str()).chain(tests);
    for tool in names {
        let mut labs = reachable_from(tool);
        labs.retain(|name| course::lab_of_crate(name).is_some());
        assert!(labs.is_empty(), "{tool} depends on {labs:?}");
    }
    let of_generator = reachable_from("handout");
    assert!(!of_generator.contains("run-protocol"), "the first task waits for {of_generator:?}");
    assert!(
        reachable_from("linearizability").is_empty(),
        "the checker must not depend on other workspace crates"
    );
}

/// The dev profile optimises exactly the third-party crates that the simulated suites link, and the
/// few in which grading and the handout generator spend their time. It also optimises all our own
/// crates that the simulator links.
#[test]
fn dependencies_of_the_suites_are_optimised() {
    // Lab 1 runs in real time, so optimisation would not speed up its tests.
    let suites = course::foundation_and_labs()
        .filter(|lab| lab.programs.is_empty() && lab.has_tests_in_workspace(&workspace()))
        .map(|lab| lab.suite);
    let suites: Vec<&str> = suites.flat_map(|name| ["-p", name]).collect();
    let arguments =
        ["tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--format={p}"];
    let tree = run_cargo(&[&arguments[..], &suites].concat());
    let (ours, others): (Vec<&str>, Vec<&str>) =
        tree.lines().filter(|line| !line.is_empty()).partition(|line| line.contains(" (/"));
    let names = |lines: Vec<&str>| -> BTreeSet<String> {
        lines.iter().filter_map(|line| line.split(' ').next().map(str::to_owned)).collect()
    };
    let (ours, linked) = (names(ours), names(others));
    let of_simulator = run_cargo(&[&arguments[..], &["-p", "simulator"]].concat());
    let of_simulator = names(of_simulator.lines().filter(|line| line.contains(" (/")).collect());
    let manifest = read("Cargo.toml");
    let manifest: DocumentMut = manifest.parse().expect("the manifest is valid TOML");
    let packages =
        manifest["profile"]["dev"]["package"].as_table_like().expect("there are overrides");
    let mut optimised: BTreeSet<String> = packages
        .iter()
        .filter(|(_, entry)| entry.get("opt-level").and_then(toml_edit::Item::as_integer) > Some(0))
        .map(|(name, _)| name.to_owned())
        .collect();
    assert_eq!(of_simulator.difference(&optimised).next(), None, "the simulator links this crate");
    optimised.retain(|name| {
        !ours.contains(name) && !["regex-lite", "sha2", "zlib-rs"].contains(&&**name)
    });
    assert_eq!(
        optimised, linked,
        "`[profile.dev.package]` in Cargo.toml (left) must list the crates that the suites link (right)"
    );
}

/// The table of labs names crates that exist.
#[test]
fn the_table_of_labs_matches_the_workspace() {
    for lab in course::LABS.iter().filter(|lab| lab.has_tests_in_workspace(&workspace())) {
        for (name, folder) in [(lab.suite, lab.suite_folder), (lab.solution, lab.solution_folder)] {
            let manifest = read(format!("{folder}/Cargo.toml"));
            assert!(manifest.contains(&format!("name = {name:?}")), "{lab:?}");
        }
    }
}

/// `make test` runs both `cargo test` and `cargo build`. If a dev-dependency enabled a feature of a
/// crate that the labs depend on, the labs and the whole framework would be compiled twice.
#[test]
fn dev_dependencies_add_no_features_to_dependencies_of_the_labs() {
    let tree = |selection: &[&str]| -> BTreeSet<String> {
        let tree = ["tree", "--locked", "--prefix=none", "--format={p} [{f}]"];
        let text = run_cargo(&[&tree, selection].concat());
        text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
    };
    let name = |line: &str| line.split(' ').next().map(str::to_owned);
    let below_labs: BTreeSet<_> =
        tree(&["-p", "shardkv-suite", "--edges=normal"]).iter().map(|line| name(line)).collect();
    let with_tests = tree(&["--workspace"]);
    let mut changed = tree(&["--workspace", "--edges=no-dev"]);
    changed.retain(|line| below_labs.contains(&name(line)) && !with_tests.contains(line));
    assert_eq!(changed, BTreeSet::new(), "`cargo test` builds these crates with other features");
}

/// CI must name every check of `make test-all`. It runs `check-workspace` as its two halves, of
/// which `new-user` has `make test`.
#[test]
fn ci_runs_all_checks() {
    let ci = read(".ci/run");
    let checks = xtask::targets::SLOW_CHECKS.into_iter().chain(["new-user", "test-tools"]);
    let missing: Vec<&str> = checks
        .filter(|check| !ci.split([' ', '\n', '(', ')']).any(|word| word == *check))
        .collect();
    assert!(missing.is_empty(), "CI does not run {missing:?}");
}

/// Folders with crates that can replace a reference solution.
const REPLACEMENT_FOLDERS: [&str; 2] = ["tests/solutions", "tests/isolation/forwarders"];

/// A replacement crate declares every feature that any crate requests from the lab. Otherwise cargo
/// refuses to build anything.
#[test]
fn replacement_crates_declare_all_requested_features() {
    let packages = packages();
    let features = packages
        .iter()
        .filter_map(|package| package["features"].as_object())
        .flat_map(|all| all.values());
    let requested: BTreeSet<&str> =
        features.filter_map(Value::as_array).flatten().filter_map(Value::as_str).collect();
    let folders = REPLACEMENT_FOLDERS
        .iter()
        .flat_map(|folder| fs::read_dir(workspace().join(folder)).expect("the folder exists"));
    let manifests =
        folders.map(|folder| folder.expect("the folder can be listed").path().join("Cargo.toml"));
    let stand_in = workspace().join(xtask::copy::STAND_IN_RAFT_FOLDER).join("Cargo.toml");
    for path in manifests.filter(|path| path.is_file()).chain([stand_in]) {
        let manifest: DocumentMut = read(&path).parse().expect("the manifest is valid TOML");
        let name = manifest["package"]["name"].as_str().expect("the package has a name");
        let required =
            requested.iter().filter_map(|feature| feature.strip_prefix(name)?.strip_prefix('/'));
        let missing: Vec<&str> = required
            .filter(|feature| manifest.get("features").and_then(|all| all.get(feature)).is_none())
            .collect();
        assert!(missing.is_empty(), "{}: no feature {missing:?}", path.display());
    }
}
