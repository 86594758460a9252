//! The programs that the tests of each lab need.
//!
//! This repeats part of `protocol::course`, which the driver cannot link because it has to build
//! that crate first. A test compares the two tables.

use std::path::Path;

/// One lab, or the foundation that all labs share.
#[derive(Debug)]
pub struct Lab {
    /// The names of its parts.
    pub parts: &'static [&'static str],
    /// The crate that students write, which is also its folder.
    pub solution: &'static str,
    /// The folder of the crate with its tests.
    pub suite_folder: &'static str,
    /// The program with its tests, followed by the programs that those tests start.
    pub programs: &'static [&'static str],
    /// The programs that run one server or clerk each, for `ISOLATE=1`.
    pub hosts: &'static [&'static str],
}

/// The foundation and the labs, in the order of the course.
pub const LABS: [Lab; 6] = [
    Lab {
        parts: &["labrpc", "labgob", "sim"],
        solution: "",
        suite_folder: "tests/suites/ground-suite",
        programs: &["ground-suite"],
        hosts: &[],
    },
    Lab {
        parts: &["1"],
        solution: "mapreduce",
        suite_folder: "tests/suites/mapreduce-suite",
        programs: &["mapreduce-suite", "mrcoordinator", "mrsequential", "mrworker"],
        hosts: &[],
    },
    Lab {
        parts: &["2A", "2B", "2C", "2D"],
        solution: "raft",
        suite_folder: "tests/suites/raft-suite",
        programs: &["raft-suite"],
        hosts: &["raft-host"],
    },
    Lab {
        parts: &["3A", "3B"],
        solution: "kvraft",
        suite_folder: "tests/suites/kvraft-suite",
        programs: &["kvraft-suite"],
        hosts: &["kvraft-host"],
    },
    Lab {
        parts: &["4A"],
        solution: "shardctrler",
        suite_folder: "tests/suites/shardctrler-suite",
        programs: &["shardctrler-suite"],
        hosts: &["shardctrler-host"],
    },
    Lab {
        parts: &["4B"],
        solution: "shardkv",
        suite_folder: "tests/suites/shardkv-suite",
        programs: &["shardkv-suite"],
        hosts: &["shardctrler-host", "shardkv-host"],
    },
];

impl Lab {
    /// Returns whether this is one of Labs 2 to 4, whose servers run in the simulator.
    pub fn has_servers(&self) -> bool {
        !self.hosts.is_empty()
    }

    /// Returns whether `name` is one of its parts, such as `2A`, or its number, such as `2`.
    pub fn is_named(&self, name: &str) -> bool {
        self.parts.iter().any(|part| *part == name || (self.has_servers() && part[..1] == *name))
    }
}

/// Returns the labs in the current folder. A handout has only the labs up to its own.
pub fn present() -> impl Iterator<Item = &'static Lab> {
    LABS.iter().filter(|lab| Path::new(lab.suite_folder).is_dir())
}

/// Returns what may follow `test-` in the current folder: parts, and whole labs after their parts.
pub fn part_names() -> Vec<&'static str> {
    let all = [
        "1", "2A", "2B", "2C", "2D", "2", "3A", "3B", "3", "4A", "4B", "4", "labrpc", "labgob",
        "sim",
    ];
    all.into_iter().filter(|name| present().any(|lab| lab.is_named(name))).collect()
}
