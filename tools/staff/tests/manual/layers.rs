//! The real programs call the labs, and the labs know nothing of the real programs.

use std::{collections::BTreeMap, fs, path::Path};

use staff::handout::Lab;
use toml_edit::DocumentMut;
use xtask::files::list_files_to_copy;

use super::pages::{read, workspace};

fn read_toml(path: impl AsRef<Path>) -> DocumentMut {
    read(path).parse().expect("it is valid")
}

/// Returns the versions of each package in a lock file.
fn locked_versions(path: &str) -> BTreeMap<String, Vec<String>> {
    let mut versions = BTreeMap::<_, Vec<_>>::new();
    for package in read_toml(path)["package"].as_array_of_tables().expect("it lists packages") {
        let [name, version] =
            ["name", "version"].map(|key| package[key].as_str().expect("a string").to_owned());
        versions.entry(name).or_default().push(version);
    }
    versions
}

#[test]
fn no_lab_has_features() {
    for folder in Lab::ALL.map(Lab::folder).map(Path::new) {
        let manifest = folder.join("Cargo.toml");
        assert!(!read_toml(&manifest).contains_key("features"), "{}", manifest.display());
        let files = list_files_to_copy(&workspace().join(folder), folder, &|_| false);
        for (name, path) in files.expect("it can be listed") {
            let text = fs::read_to_string(path).unwrap_or_default();
            let gate = text.lines().find(|line| line.contains("cfg") && line.contains("feature"));
            assert_eq!(gate, None, "{}", name.display());
        }
    }
}

/// A lock file lists every dependency, including optional ones and those of tests.
#[test]
fn nothing_in_the_workspace_of_the_labs_depends_on_a_real_program() {
    let (labs, real) = (locked_versions("Cargo.lock"), read_toml("real/Cargo.toml"));
    for member in real["workspace"]["members"].as_array().expect("it lists members") {
        let folder = Path::new("real").join(member.as_str().expect("a string"));
        let manifest = read_toml(folder.join("Cargo.toml"));
        let name = manifest["package"]["name"].as_str().expect("a string");
        assert!(!labs.contains_key(name), "{name}");
    }
}

/// The real programs must run on the code with which the labs are tested.
#[test]
fn both_workspaces_use_the_same_versions_of_the_core_crates() {
    let [labs, real] = ["Cargo.lock", "real/Cargo.lock"].map(locked_versions);
    for name in ["bincode", "serde", "tarpc", "tokio"] {
        assert_eq!(labs[name], real[name], "{name}");
    }
}
