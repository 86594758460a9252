//! The single table of the course's labs, with the crates and programs that belong to each.
//!
//! The build driver has its own list of the programs, because it builds the code that reads this
//! table. A test compares the two.

/// One lab of the course, or the foundation that all of them share.
#[derive(Debug, PartialEq, Eq)]
pub struct Lab {
    /// The lab's name for `make` and `lab test`. Empty for the foundation, which has only parts.
    pub name: &'static str,
    /// The names of its parts, as the tests use them.
    pub parts: &'static [&'static str],
    /// The name of the solution's crate and of its folder. Empty for the foundation.
    pub solution: &'static str,
    /// The Go package that the official output names.
    pub go_package: &'static str,
    /// The name of the tests' crate and of its program.
    pub suite: &'static str,
    /// That crate's folder, relative to the workspace root.
    pub suite_folder: &'static str,
    /// Programs of the solution that the tests start.
    pub programs: &'static [&'static str],
    /// Programs that run one server or clerk each, for isolated runs.
    pub server_programs: &'static [&'static str],
    /// The suites with tests that depend on the internals of this lab's reference solution (their
    /// feature `inside`).
    pub known_to: &'static [&'static str],
}

/// The tests of `labgob`, `labrpc` and the simulator.
pub const FOUNDATION: Lab = Lab {
    name: "",
    parts: &["labrpc", "labgob", "sim"],
    solution: "",
    go_package: "tests/suites/ground-suite",
    suite: "ground-suite",
    suite_folder: "tests/suites/ground-suite",
    programs: &[],
    server_programs: &[],
    known_to: &[],
};

/// The labs. Each builds on those before it.
pub const LABS: [Lab; 5] = [
    Lab {
        name: "1",
        parts: &["1"],
        solution: "mapreduce",
        go_package: "6.824/mr",
        suite: "mapreduce-suite",
        suite_folder: "tests/suites/mapreduce-suite",
        programs: &["mrcoordinator", "mrsequential", "mrworker"],
        server_programs: &[],
        known_to: &["mapreduce-suite"],
    },
    Lab {
        name: "2",
        parts: &["2A", "2B", "2C", "2D"],
        solution: "raft",
        go_package: "6.824/raft",
        suite: "raft-suite",
        suite_folder: "tests/suites/raft-suite",
        programs: &[],
        server_programs: &["raft-host"],
        known_to: &[],
    },
    Lab {
        name: "3",
        parts: &["3A", "3B"],
        solution: "kvraft",
        go_package: "6.824/kvraft",
        suite: "kvraft-suite",
        suite_folder: "tests/suites/kvraft-suite",
        programs: &[],
        server_programs: &["kvraft-host"],
        known_to: &["kvraft-suite", "shardctrler-suite", "shardkv-suite"],
    },
    Lab {
        name: "4A",
        parts: &["4A"],
        solution: "shardctrler",
        go_package: "6.824/shardctrler",
        suite: "shardctrler-suite",
        suite_folder: "tests/suites/shardctrler-suite",
        programs: &[],
        server_programs: &["shardctrler-host"],
        known_to: &["shardctrler-suite", "shardkv-suite"],
    },
    Lab {
        name: "4B",
        parts: &["4B"],
        solution: "shardkv",
        go_package: "6.824/shardkv",
        suite: "shardkv-suite",
        suite_folder: "tests/suites/shardkv-suite",
        programs: &[],
        server_programs: &["shardctrler-host", "shardkv-host"],
        known_to: &[],
    },
];

/// The suite for the user's own tests.
pub const MY_TESTS: &str = "own-suite";

/// Returns whether this is the name of one of the user's own tests, or a pattern for them.
pub fn is_my_test(name: &str) -> bool {
    name.contains("TestMine")
}

/// Returns the foundation and the labs, in the course's order.
pub fn all() -> impl Iterator<Item = &'static Lab> {
    std::iter::once(&FOUNDATION).chain(&LABS)
}

/// Returns the lab that a part belongs to, or the foundation for any other name.
pub fn lab_of(part: &str) -> &'static Lab {
    LABS.iter().find(|lab| lab.parts.contains(&part)).unwrap_or(&FOUNDATION)
}

/// Returns the lab whose solution or suite is this crate.
pub fn lab_with(name: &str) -> Option<&'static Lab> {
    all().find(|lab| lab.suite == name || (lab.solution == name && !name.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::package;

    /// Crates and parts map to their lab, and other names do not.
    #[test]
    fn each_crate_and_part_has_its_lab() {
        let lab = |name: &str| lab_with(name).map(|lab| lab.name);
        assert_eq!(
            ["raft", "raft-suite", "ground-suite", ""].map(lab),
            [Some("2"), Some("2"), Some(""), None]
        );
        let packages = ["labrpc", "labgob", "2D", "4B"].map(package);
        assert_eq!(packages, ["6.824/labrpc", "6.824/labgob", "6.824/raft", "6.824/shardkv"]);
    }

    /// `make test-sim` ends with `ok` and the name of a folder that exists.
    #[test]
    fn the_package_of_the_foundation_is_its_folder() {
        let workspace = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
        assert!(workspace.join(package("sim")).join("Cargo.toml").is_file(), "{}", package("sim"));
    }
}
