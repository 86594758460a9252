//! The folder in which handouts are built.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use run_protocol::course::Edition;
use runner::build;
use staff::handout::{Handout, HandoutScope, Lab, find_workspace_root};
use test_support::output_to_string;
use xtask::{
    cargo::Metadata,
    files::{FolderSynchronizer, create_target_folder},
    freshness,
};

use crate::commands::run_make;

/// A folder in which handouts are built, one after the other. Its first build starts from the
/// reference's compiled crates, as a student's does.
pub(super) struct Workspace {
    pub(super) reference: PathBuf,
    pub(super) folder: PathBuf,
    target: PathBuf,
    /// A lock file that makes concurrent checks of handouts wait for this one.
    _lock: File,
}

impl Workspace {
    pub(super) fn new(name: &str) -> Self {
        let reference = find_workspace_root().expect("the tests run in the workspace");
        // Use spaces, a quote and a non-ASCII letter, as students' folder names may do.
        let own = test_support::build_programs_once().with_file_name("hand outs it's ü").join(name);
        fs::create_dir_all(&own).expect("the folder is writable");
        let lock = File::create(own.join("lock")).expect("the folder is writable");
        lock.lock().expect("files can be locked");
        let (folder, target) = (own.join("workspace"), own.join("target"));
        let workspace = Workspace { reference, folder, target, _lock: lock };
        // The build of a failed run would keep `make reuse` from copying the framework.
        workspace.remove_build();
        workspace.reuse_build_of_reference();
        workspace
    }

    /// Removes all that was compiled here, which takes several gigabytes.
    pub(super) fn remove_build(&self) {
        if self.target.exists() {
            fs::remove_dir_all(&self.target).expect("the folder can be removed");
        }
    }

    /// Makes the folder contain exactly these files. Unchanged files are not touched.
    pub(super) fn synchronize_files<'a>(
        &self,
        files: impl Iterator<Item = (&'a Path, &'a [u8])>,
        scope: &HandoutScope,
    ) {
        let mut mirror = FolderSynchronizer::new(&self.folder);
        files.for_each(|(path, bytes)| mirror.write(path, bytes).expect("it can be written"));
        mirror.finish().expect("other files can be removed");
        self.remove_omitted_suites(scope);
    }

    /// Writes a handout, and returns it.
    pub(super) fn write_handout(&self, scope: &HandoutScope) -> Handout {
        let handout = Handout::new(&self.reference, scope).expect("a handout");
        self.synchronize_files(handout.files(), scope);
        handout
    }

    /// Copies the reference's compiled crates, and checks that the framework then needs no build.
    fn reuse_build_of_reference(&self) {
        self.write_handout(&HandoutScope::course(Edition::default()));
        // Copy the compiled build driver, so that `make` need not compile it again. A driver is named
        // after a checksum of its sources, so `make` cannot run an outdated copy.
        let drivers = test_support::build_programs_once().with_file_name("xtask");
        if drivers.exists() {
            create_target_folder(&self.target).expect("the folder is writable");
            run(Command::new("cp").arg("-R").arg(drivers).arg(&self.target));
        }
        run_make(self, 0, &["reuse", &setting("FROM", &self.reference)]);
        let printed = self.run_cargo(&build::cargo_build_arguments(&["lab"]));
        assert!(!printed.contains("Compiling"), "the reference's build is not reused:\n{printed}");
    }

    /// Removes the suites that earlier handouts built and this one omits, because `lab` would run
    /// them.
    fn remove_omitted_suites(&self, scope: &HandoutScope) {
        for suite in scope.omitted_labs().map(Lab::suite_crate_name) {
            let program = self.programs_folder().join(suite);
            if program.exists() {
                fs::remove_file(program).expect("the file can be removed");
            }
        }
    }

    /// Returns the folder with the programs that were built in the handout.
    pub(super) fn programs_folder(&self) -> PathBuf {
        self.target.join("debug")
    }

    /// Returns the `--cache` in which the reference grades the handout's archives.
    pub(super) fn grading_cache(&self) -> PathBuf {
        self.target.join("grade")
    }

    /// Builds the programs of `make test-…` and `make watch-…`.
    pub(super) fn compile(&self, scope: &HandoutScope) {
        let lab = scope.lab();
        let suites = lab.prerequisites().chain([lab]).map(Lab::suite_crate_name);
        let programs = build::programs_needed_by_suites(suites.chain([
            "ground-suite",
            "lab",
            "lab-watch",
            "lab-search",
        ]));
        self.run_cargo(&[
            "fmt",
            "-p",
            lab.solution_crate_name(),
            "-p",
            lab.suite_crate_name(),
            "--check",
        ]);
        // `make` would compile again what plain cargo has built from sources that it has not seen.
        let metadata = Metadata::query(&mut self.command(env!("CARGO"))).expect("it is valid");
        drop(freshness::reveal_hidden_changes(&metadata).expect("the record can be written"));
        self.run_cargo(&build::cargo_build_arguments(&programs));
    }

    /// Runs cargo in the handout, as `run_cargo_in` does.
    pub(super) fn run_cargo(&self, arguments: &[&str]) -> String {
        self.run_cargo_in(&self.folder, arguments)
    }

    /// Returns the copy of the handout that a variable such as `RAFT=…` has created.
    pub(super) fn folder_of_copy_with_replacements(&self, others: &str) -> PathBuf {
        self.target.join("with-labs").join(others).join("workspace")
    }

    /// Runs cargo in a workspace and returns its standard error. It must succeed without a warning.
    pub(super) fn run_cargo_in(&self, workspace: &Path, arguments: &[&str]) -> String {
        let mut cargo = self.command(env!("CARGO"));
        let output =
            cargo.current_dir(workspace).args(arguments).output().expect("cargo can be started");
        let printed = output_to_string(&output.stderr);
        let is_clean = output.status.success() && !printed.contains("warning");
        assert!(
            is_clean,
            "cargo {}:\n{printed}{}",
            arguments.join(" "),
            output_to_string(&output.stdout)
        );
        printed
    }

    /// Returns a command that runs in the handout.
    pub(super) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.folder).stdin(Stdio::null());
        command.env("CARGO_BUILD_BUILD_DIR", &self.target).env("CARGO_TARGET_DIR", &self.target);
        command.env("CARGO_NET_OFFLINE", "true").env("CARGO_TERM_COLOR", "never");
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

    /// Runs the handout's own `lab`.
    pub(super) fn run_lab(&self, arguments: &[&str]) -> Output {
        let program = self.programs_folder().join("lab");
        let mut command = self.command(program.to_str().expect("the path is UTF-8"));
        command.args(arguments).output().expect("lab can be started")
    }
}

/// Returns `make` in another workspace than the handout.
pub(super) fn make_in(folder: &Path) -> Command {
    let mut make = Command::new("make");
    make.current_dir(folder).env_remove("MAKEFLAGS");
    make
}

/// Returns the argument that sets a variable of `make` to a path.
pub(super) fn setting(name: &str, path: &Path) -> String {
    format!("{name}={}", path.display())
}

/// Runs a command that must succeed, and returns its standard output.
#[track_caller]
pub(super) fn run(command: &mut Command) -> String {
    let output = command.output().expect("the program can be started");
    let printed = output_to_string(&output.stdout);
    assert!(output.status.success(), "{command:?}\n{printed}{}", output_to_string(&output.stderr));
    printed
}
