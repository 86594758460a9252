//! Builds the suites' programs with Cargo.

use std::{
    io,
    path::{Path, PathBuf},
    process::Stdio,
};

use run_protocol::course::{Lab, lab_of_crate};
use tokio::{process::Command, task::spawn_blocking};
pub use xtask::build_steps::{BuildOutput, cargo_build_arguments};
use xtask::{
    build_steps::Build,
    cargo::{self, JSON_MESSAGES_FLAG, Metadata, last_executable, test_executables},
    grading_warnings, labs,
    optimisation::options_for_editing,
    workspace::WorkspaceKind,
};

use crate::output::print_note;

/// Returns the programs that these suites need: the suites themselves, and the programs they start.
pub fn programs_needed_by_suites<'a>(suites: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let started = |suite: &'a str| lab_of_crate(suite).map_or(&[][..], |lab| lab.programs);
    let with_programs = |suite| std::iter::once(suite).chain(started(suite).iter().copied());
    let mut programs: Vec<&str> = suites.into_iter().flat_map(with_programs).collect();
    programs.sort_unstable();
    programs.dedup();
    programs
}

/// Builds these programs in the workspace at `root`, after an edit. Returns `None` if the build
/// failed, in which case Cargo has printed the errors.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build(root: &Path, programs: &[&str]) -> io::Result<Option<BuildOutput>> {
    build_and_advise(command_after_edit(root, programs), root, programs, true).await
}

/// Builds the cargo tests of `lab` that the option `target` selects, without printing anything.
/// Returns their executable, or `None` if they do not compile.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build_tests_of_lab(
    root: &Path,
    lab: &Lab,
    target: &str,
) -> io::Result<Option<PathBuf>> {
    let arguments = ["test", "--no-run", JSON_MESSAGES_FLAG, "--package", lab.solution, target];
    let mut command = cargo_command(root, &arguments);
    let output = command.args(options_for_editing(root, lab)).output().await?;
    Ok(test_executables(&output.stdout).pop().filter(|_| output.status.success()))
}

/// Returns the command with which a person can run those tests without compiling them again.
pub fn command_for_tests_of_lab(root: &Path, lab: &Lab, target: &str) -> String {
    let options = options_for_editing(root, lab).into_iter().map(|option| format!(" {option}"));
    format!("cargo test -p {} {target}{}", lab.solution, options.collect::<String>())
}

/// Like `build`, but for a copy of a workspace. The copy's crates must have a different version
/// than the original's. The programs go into `target`, and third-party crates are reused from the
/// build directory `shared`.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build_workspace_copy(
    root: &Path,
    programs: &[&str],
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let mut command = cargo_command(root, &cargo_build_arguments(programs));
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    Ok(build_and_return_output(command).await?.map(|output| output.folder))
}

/// Like `build_workspace_copy`, but builds the unit tests of the crate in `folder` with all its
/// features, and returns their executable.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build_unit_tests(
    root: &Path,
    folder: &Path,
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let manifest = folder.join("Cargo.toml").display().to_string();
    let arguments = ["test", "--no-run", "--lib", "--all-features", "--manifest-path", &manifest];
    let mut command = cargo_command(root, &arguments);
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    Ok(build_and_return_messages(command).await?.and_then(|messages| last_executable(&messages)))
}

/// Our large crates that have their own `opt-level` in `Cargo.toml`, each with its parent folder.
const CRATES_OPTIMISED_BY_NAME: [(&str, &str); 7] = [
    ("labrpc", "."),
    ("raft", "."),
    ("kvraft", "."),
    ("run-protocol", "tests/framework"),
    ("referee", "tests/framework"),
    ("simulator", "tests/framework"),
    ("trace", "tests/framework"),
];

/// Builds these programs with full debug information, and our own crates without optimization. The
/// artifacts are kept next to the usual ones in `shared`.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build_for_debugger(
    root: &Path,
    programs: &[&str],
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let mut command = cargo_command(root, &cargo_build_arguments(programs));
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    command.env("CARGO_PROFILE_DEV_DEBUG", "full").env("CARGO_PROFILE_DEV_OPT_LEVEL", "0");
    // The variable above does not affect crates that have their own level in `Cargo.toml`. A handout
    // may lack some of them, and cargo would warn about those.
    for (name, folder) in CRATES_OPTIMISED_BY_NAME {
        if root.join(folder).join(name).is_dir() {
            command.arg(format!("--config=profile.dev.package.{name}.opt-level=0"));
        }
    }
    Ok(build_and_advise(command, root, programs, false).await?.map(|output| output.folder))
}

/// Cargo's output for a build that failed.
#[derive(Debug)]
pub struct CompileErrors(pub String);

/// Like [`build`], but prints nothing. If the build fails, Cargo's errors are returned instead.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build_quietly(
    root: &Path,
    programs: &[&str],
) -> io::Result<Result<PathBuf, CompileErrors>> {
    let _build = start_build(root, false).await;
    let output = command_after_edit(root, programs).arg(JSON_MESSAGES_FLAG).output().await?;
    let built = BuildOutput::parse(&output.stdout).filter(|_| output.status.success());
    let errors = || CompileErrors(String::from_utf8_lossy(&output.stderr).into_owned());
    Ok(built.map(|built| built.folder).ok_or_else(errors))
}

/// Asks cargo for the target and build directories of the workspace at `root`.
///
/// # Errors
/// Fails if cargo cannot be started, or rejects a manifest.
pub fn query_cargo_directories(root: &Path) -> io::Result<Metadata> {
    Metadata::query_in_folder(root)
}

/// Calls [`Build::start`] on another thread, because it may wait for another build. Returns `None`
/// if a manifest is broken, which cargo will report.
async fn start_build(root: &Path, saves_results: bool) -> Option<Build> {
    let root = root.to_owned();
    let start = move || Some(Build::start(Metadata::query_in_folder(&root).ok()?, saves_results));
    spawn_blocking(start).await.ok()?
}

/// Returns a quiet cargo command that runs in `root` and is killed when dropped.
fn cargo_command(root: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::from(cargo::command());
    command.current_dir(root).stdin(Stdio::null()).kill_on_drop(true);
    command.args(arguments).arg("--quiet");
    command
}

/// Returns the command that builds these programs as `make next` does.
fn command_after_edit(root: &Path, programs: &[&str]) -> Command {
    let mut command = cargo_command(root, &cargo_build_arguments(programs));
    let labs = WorkspaceKind::of(root).learners_labs();
    let edited = labs.into_iter().rfind(|lab| programs.contains(&lab.suite));
    command.args(edited.into_iter().flat_map(|lab| options_for_editing(root, lab)));
    command
}

/// Runs `command` with the same steps, warnings and advice as `make`.
async fn build_and_advise(
    command: Command,
    root: &Path,
    programs: &[&str],
    saves_results: bool,
) -> io::Result<Option<BuildOutput>> {
    let build = start_build(root, saves_results).await;
    let output = build_and_return_output(command).await?;
    let Some(build) = build else { return Ok(output) };
    let lines = if let Some(output) = &output {
        build.record_sources(programs, output);
        grading_warnings::find(root, &labs::learners_labs_used_by(root, programs))
    } else {
        let advice = build.explain_failure(programs, &[]);
        advice.unwrap_or_else(|full_disk| vec![format!("error: {full_disk}")])
    };
    lines.iter().for_each(|line| print_note(line));
    Ok(output)
}

async fn build_and_return_output(command: Command) -> io::Result<Option<BuildOutput>> {
    Ok(build_and_return_messages(command).await?.as_deref().and_then(BuildOutput::parse))
}

/// Runs a build, and returns cargo's JSON messages if it succeeds.
async fn build_and_return_messages(mut command: Command) -> io::Result<Option<Vec<u8>>> {
    // The JSON messages give the paths of the executables. Errors are still rendered as text.
    command.arg(JSON_MESSAGES_FLAG);
    // Use `spawn`, because `output` would capture the errors instead of showing them.
    let child =
        command.stdout(Stdio::piped()).stderr(Stdio::inherit()).spawn().map_err(|error| {
            let program = command.as_std().get_program().display();
            io::Error::new(
                error.kind(),
                format!("`{program}`, which builds everything, cannot be started: {error}"),
            )
        })?;
    let output = child.wait_with_output().await?;
    Ok(output.status.success().then_some(output.stdout))
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        time::UNIX_EPOCH,
    };

    use super::*;

    #[tokio::test]
    async fn a_file_with_an_old_modification_time_is_compiled() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let (root, main) = (folder.path(), folder.path().join("src/main.rs"));
        let manifest = "[package]\nname = \"backdated\"\nedition = \"2024\"\n[workspace]\n";
        fs::write(root.join("Cargo.toml"), manifest).expect("it can be written");
        fs::create_dir(root.join("src")).expect("it can be made");
        for (source, compiles) in [("fn main() {}", true), ("fn main() {", false)] {
            fs::write(&main, source).expect("it can be written");
            File::open(&main).and_then(|file| file.set_modified(UNIX_EPOCH)).expect("it is ours");
            let built = build_quietly(root, &["backdated"]).await.expect("cargo can be started");
            assert_eq!(built.is_ok(), compiles, "{built:?}");
        }
    }

    #[test]
    fn only_the_needed_programs_are_built() {
        assert_eq!(programs_needed_by_suites(["raft-suite", "raft-suite"]), ["raft-suite"]);
        let both = programs_needed_by_suites(["shardkv-suite", "mapreduce-suite"]);
        assert_eq!(
            both,
            ["mapreduce-suite", "mrcoordinator", "mrsequential", "mrworker", "shardkv-suite"]
        );
        assert_eq!(
            cargo_build_arguments(&["a", "b"]),
            ["build", "--workspace", "--bin", "a", "--bin", "b"]
        );
    }
}
