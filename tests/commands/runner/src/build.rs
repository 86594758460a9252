//! How cargo makes the suites' programs.

use std::{
    env, io,
    path::{Path, PathBuf},
    process::Stdio,
};

use protocol::course::lab_with;
use tokio::process::Command;
use xtask::cargo::{JSON_MESSAGES, Metadata, last_executable};

/// The programs that tests of these suites need: they themselves, and what they start.
pub fn programs<'a>(suites: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let started = |suite: &'a str| lab_with(suite).map_or(&[][..], |lab| lab.programs);
    let with_programs = |suite| std::iter::once(suite).chain(started(suite).iter().copied());
    let mut programs: Vec<&str> = suites.into_iter().flat_map(with_programs).collect();
    programs.sort_unstable();
    programs.dedup();
    programs
}

/// Cargo's arguments that build these programs. The whole workspace is named with them: only then has each third-party crate the same
/// features whatever is built, and is compiled once. The build driver does the same.
pub fn arguments<'a>(programs: &[&'a str]) -> Vec<&'a str> {
    ["build", "--workspace"].into_iter().chain(programs.iter().flat_map(|name| ["--bin", *name])).collect()
}

/// Builds these programs, in the workspace at `root`. Returns the folder where they stand; `None`: they
/// did not build, and cargo has said why.
///
/// # Errors
/// If cargo cannot be started.
pub async fn build(root: &Path, programs: &[&str]) -> io::Result<Option<PathBuf>> {
    folder_of(cargo(root, &arguments(programs))).await
}

/// The same for a copy of a workspace, whose crates must have a version of their own. Its programs come into `target`; third-party crates are those in
/// `shared`, which need not be built again.
///
/// # Errors
/// If cargo cannot be started.
pub async fn of_copy(
    root: &Path,
    programs: &[&str],
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let mut command = cargo(root, &arguments(programs));
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    folder_of(command).await
}

/// The same for the unit tests of the crate in `folder`, with all its features. Returns their program.
///
/// # Errors
/// If cargo cannot be started.
pub async fn unit_tests(
    root: &Path,
    folder: &Path,
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let manifest = folder.join("Cargo.toml").display().to_string();
    let arguments = ["test", "--no-run", "--lib", "--all-features", "--manifest-path", &manifest];
    let mut command = cargo(root, &arguments);
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    program_of(command).await
}

/// Builds them with all that a debugger wants to know, and our own crates as they are written, next to the usual ones in `shared`.
///
/// # Errors
/// If cargo cannot be started.
pub async fn for_debugger(
    root: &Path,
    programs: &[&str],
    shared: &Path,
    target: &Path,
) -> io::Result<Option<PathBuf>> {
    let mut command = cargo(root, &arguments(programs));
    command.env("CARGO_BUILD_BUILD_DIR", shared).env("CARGO_TARGET_DIR", target);
    command.env("CARGO_PROFILE_DEV_DEBUG", "full").env("CARGO_PROFILE_DEV_OPT_LEVEL", "0");
    folder_of(command).await
}

/// The same as [`build`], without a word on standard error: if they do not build, what cargo says is the answer.
///
/// # Errors
/// If cargo cannot be started.
pub async fn quietly(root: &Path, programs: &[&str]) -> io::Result<Result<PathBuf, String>> {
    let mut command = cargo(root, &arguments(programs));
    let output = command.arg(JSON_MESSAGES).output().await?;
    let said = || String::from_utf8_lossy(&output.stderr).into_owned();
    Ok(if output.status.success() {
        last_executable(&output.stdout)
            .and_then(|program| Some(program.parent()?.to_owned()))
            .ok_or_else(said)
    } else {
        Err(said())
    })
}

/// Asks cargo for the target and build directories of the workspace at `root`.
///
/// # Errors
/// Fails if cargo cannot be started, or rejects a manifest.
pub fn directories(root: &Path) -> io::Result<Metadata> {
    Metadata::of(root)
}

fn cargo(root: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root).stdin(Stdio::null()).kill_on_drop(true);
    command.args(arguments).arg("--quiet");
    command
}

/// Lets cargo build, and asks where to.
async fn folder_of(command: Command) -> io::Result<Option<PathBuf>> {
    Ok(program_of(command).await?.and_then(|program| program.parent().map(Path::to_owned)))
}

/// Lets cargo build, and asks for the last program.
async fn program_of(mut command: Command) -> io::Result<Option<PathBuf>> {
    // Errors are written for people all the same, and we learn where the programs are.
    command.arg(JSON_MESSAGES);
    // `output` would keep the errors to itself.
    let child = command.stdout(Stdio::piped()).stderr(Stdio::inherit()).spawn().map_err(|error| {
        let program = command.as_std().get_program().display();
        io::Error::new(
            error.kind(),
            format!("`{program}`, which builds everything, cannot be started: {error}"),
        )
    })?;
    let output = child.wait_with_output().await?;
    Ok(if output.status.success() { last_executable(&output.stdout) } else { None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_tests_need_is_built() {
        assert_eq!(programs(["raft-suite", "raft-suite"]), ["raft-suite"]);
        let both = programs(["shardkv-suite", "mapreduce-suite"]);
        assert_eq!(both, ["mapreduce-suite", "mrcoordinator", "mrsequential", "mrworker", "shardkv-suite"]);
        assert_eq!(arguments(&["a", "b"]), ["build", "--workspace", "--bin", "a", "--bin", "b"]);
    }
}
