//! The folder in which handouts are built.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use runner::build;
use staff::handout::{HandoutScope, Lab, find_workspace_root};
use test_support::output_to_string;
use toml_edit::{DocumentMut, value};
use xtask::files::FolderSynchronizer;

use crate::omitted;

/// The folder in which all handouts are built, one after the other. It shares the reference's build
/// directory, which already has the third-party crates. The handout's crates get a version of their
/// own, so that cargo does not confuse them with the reference's.
pub(super) struct Workspace {
    pub(super) reference: PathBuf,
    pub(super) folder: PathBuf,
    build: PathBuf,
    target: PathBuf,
    /// A lock file that makes concurrent checks of handouts wait for this one.
    _lock: File,
}

impl Workspace {
    pub(super) fn new() -> Self {
        let reference = find_workspace_root().expect("the tests run in the workspace");
        let directories =
            build::query_cargo_directories(&reference).expect("cargo knows the workspace");
        // Use spaces, a quote and a non-ASCII letter, as students' folder names may do.
        let own = directories.target_dir.join("hand outs it's ü");
        fs::create_dir_all(&own).expect("the folder is writable");
        let lock = File::create(own.join("lock")).expect("the folder is writable");
        lock.lock().expect("files can be locked");
        Workspace {
            reference,
            folder: own.join("workspace"),
            build: directories.build_dir,
            target: own.join("target"),
            _lock: lock,
        }
    }

    /// Makes the folder contain exactly these files. Unchanged files are not touched.
    pub(super) fn synchronize_files<'a>(
        &self,
        files: impl Iterator<Item = (&'a Path, &'a [u8])>,
        scope: &HandoutScope,
    ) {
        let mut mirror = FolderSynchronizer::new(&self.folder);
        let mut write =
            |name: &Path, bytes: &[u8]| mirror.write(name, bytes).expect("a file can be written");
        for (path, bytes) in files {
            if path != Path::new("Cargo.toml") {
                write(path, bytes);
                continue;
            }
            let mut manifest: DocumentMut = output_to_string(bytes).parse().expect("a manifest");
            manifest["workspace"]["package"]["version"] = value("0.1.1");
            for (path, text) in omitted::add_placeholder_crates(&self.reference, &mut manifest) {
                write(Path::new(&path), text.as_bytes());
            }
            write(path, manifest.to_string().as_bytes());
        }
        mirror.finish().expect("other files can be removed");
        self.remove_omitted_suites(scope);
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

    /// Builds the programs of `make test-…` and `make watch-…`. Returns how many third-party crates
    /// had to be compiled again.
    pub(super) fn compile(&self, scope: &HandoutScope) -> usize {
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
        let printed = self.run_cargo(&build::cargo_build_arguments(&programs));
        // Cargo prints the path of a workspace's own crates in parentheses.
        printed
            .lines()
            .filter(|line| line.trim_start().starts_with("Compiling ") && !line.ends_with(')'))
            .count()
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

    /// Returns a command that runs in the handout and uses the shared build directory.
    pub(super) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.folder).stdin(Stdio::null());
        command.env("CARGO_BUILD_BUILD_DIR", &self.build).env("CARGO_TARGET_DIR", &self.target);
        command.env("CARGO_NET_OFFLINE", "true").env("CARGO_TERM_COLOR", "never");
        // The programs run only briefly, so build them as quickly as possible.
        command.env("CARGO_PROFILE_DEV_DEBUG", "none").env("CARGO_PROFILE_DEV_OPT_LEVEL", "0");
        // Each handout differs little from the previous one, so incremental builds help even in CI.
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

    /// Runs the handout's own `lab`.
    pub(super) fn run_lab(&self, arguments: &[&str]) -> Output {
        let program = self.programs_folder().join("lab");
        let mut command = self.command(program.to_str().expect("the path is UTF-8"));
        command.args(arguments).output().expect("lab can be started")
    }
}
