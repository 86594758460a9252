//! Where handouts are built.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use runner::build;
use staff::handout::{Handout, Lab, Scope, find};
use test_support::text;
use toml_edit::{DocumentMut, value};
use xtask::files::Mirror;

use crate::absent;

/// One folder for all handouts. Cargo's build directory is the reference's, so what comes from outside is there already; the crates of a handout
/// have a version of their own, or cargo would take them for ours.
pub(super) struct Place {
    pub(super) reference: PathBuf,
    pub(super) workspace: PathBuf,
    build: PathBuf,
    target: PathBuf,
    /// Any other check of handouts in this workspace waits.
    _ours: File,
}

impl Place {
    pub(super) fn new() -> Self {
        let reference = find().expect("the tests run in the workspace");
        let directories = build::directories(&reference).expect("cargo knows the workspace");
        // As odd as what students call their folders.
        let own = directories.target_dir.join("hand outs it's ü");
        fs::create_dir_all(&own).expect("there is room");
        let ours = File::create(own.join("lock")).expect("there is room");
        ours.lock().expect("files can be locked");
        Place {
            reference,
            workspace: own.join("workspace"),
            build: directories.build_dir,
            target: own.join("target"),
            _ours: ours,
        }
    }

    /// Writes what differs, and removes what is too many.
    pub(super) fn write(&self, handout: &Handout, scope: &Scope) {
        let mut mirror = Mirror::new(&self.workspace);
        let mut write =
            |name: &Path, bytes: &[u8]| mirror.write(name, bytes).expect("a file can be written");
        for (path, bytes) in handout.files() {
            if path != Path::new("Cargo.toml") {
                write(path, bytes);
                continue;
            }
            let mut manifest: DocumentMut = text(bytes).parse().expect("a manifest");
            manifest["workspace"]["package"]["version"] = value("0.1.1");
            for (path, text) in absent::add(&self.reference, &mut manifest) {
                write(Path::new(&path), text.as_bytes());
            }
            write(path, manifest.to_string().as_bytes());
        }
        mirror.finish().expect("other files can be removed");
        self.remove_programs_of_others(scope);
    }

    /// Suites of labs that this handout has not: `lab` would take them for its own.
    fn remove_programs_of_others(&self, scope: &Scope) {
        for suite in scope.absent().map(Lab::suite) {
            let program = self.target.join("debug").join(suite);
            if program.exists() {
                fs::remove_file(program).expect("it is ours");
            }
        }
    }

    /// Builds what `make test-…` and `make watch-…` build, and looks at all tests. Returns how many third-party crates were compiled once more.
    pub(super) fn compile(&self, scope: &Scope) -> usize {
        let lab = scope.lab();
        let ends = [Lab::MAPREDUCE, Lab::SHARDKV].contains(&lab);
        let below =
            Lab::ALL.into_iter().filter(|&other| other <= lab && (other != Lab::MAPREDUCE || ends));
        let programs = build::programs(below.map(Lab::suite).chain([
            "ground-suite",
            "lab",
            "lab-watch",
            "lab-search",
        ]));
        self.cargo(&["fmt", "-p", lab.folder(), "-p", lab.suite(), "--check"]);
        let printed = self.cargo(&build::arguments(&programs));
        // What `make test` begins with.
        self.cargo(&["check", "--workspace", "--all-targets"]);
        // Those of a workspace say where they are.
        printed
            .lines()
            .filter(|line| line.trim_start().starts_with("Compiling ") && !line.ends_with(')'))
            .count()
    }

    fn cargo(&self, arguments: &[&str]) -> String {
        self.cargo_in(&self.workspace, arguments)
    }

    /// The copy of the handout that `RAFT=…` and its like have made.
    pub(super) fn copy_with(&self, others: &str) -> PathBuf {
        self.target.join("with-labs").join(others).join("workspace")
    }

    /// Calls cargo in a workspace. It must end well, and without a warning. Returns what it has printed.
    pub(super) fn cargo_in(&self, workspace: &Path, arguments: &[&str]) -> String {
        let mut cargo = self.command(env!("CARGO"));
        let output =
            cargo.current_dir(workspace).args(arguments).output().expect("cargo can be started");
        let printed = text(&output.stderr);
        let is_well = output.status.success() && !printed.contains("warning");
        assert!(is_well, "cargo {}:\n{printed}{}", arguments.join(" "), text(&output.stdout));
        printed
    }

    /// A program in the handout, which builds where the others do.
    pub(super) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.workspace).stdin(Stdio::null());
        command.env("CARGO_BUILD_BUILD_DIR", &self.build).env("CARGO_TARGET_DIR", &self.target);
        command.env("CARGO_NET_OFFLINE", "true").env("CARGO_TERM_COLOR", "never");
        // It is built to be looked at, and not to run for long.
        command.env("CARGO_PROFILE_DEV_DEBUG", "none").env("CARGO_PROFILE_DEV_OPT_LEVEL", "0");
        // Each handout differs a little from the one before, so it pays to keep what the compiler knows, also in CI.
        command.env("CARGO_INCREMENTAL", "1");
        // Backtraces make reports long.
        for name in [
            "RUST_BACKTRACE",
            "MAKEFLAGS",
            "MFLAGS",
            "MAKELEVEL",
            "LAB_SEED",
            "LAB_RUNS",
            "LAB_CLOCK",
        ] {
            command.env_remove(name);
        }
        command
    }

    /// The handout's own `lab`.
    pub(super) fn lab(&self, arguments: &[&str]) -> Output {
        let program = self.target.join("debug/lab");
        let mut command = self.command(program.to_str().expect("the path is UTF-8"));
        command.args(arguments).output().expect("lab can be started")
    }
}
