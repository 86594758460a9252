//! Asks cargo for the locations of the workspace, its packages and its build output.
//!
//! Environment variables, configuration files and the version of cargo all change where it puts
//! its output, so no tool should guess.

use std::{
    env, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::json::Json;

/// The flag that makes cargo report its artifacts as JSON, and errors as text for people.
pub const JSON_MESSAGES_FLAG: &str = "--message-format=json-render-diagnostics";

/// Returns a command that runs cargo. If cargo started this process, the command uses that same
/// cargo executable.
pub fn command() -> Command {
    Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// Returns the last executable in the output of a cargo command run with [`JSON_MESSAGES_FLAG`].
pub fn last_executable(messages: &[u8]) -> Option<PathBuf> {
    let messages = String::from_utf8_lossy(messages);
    messages
        .lines()
        .rev()
        .find_map(|line| Json::parse(line)?.string("executable").map(PathBuf::from))
}

/// Returns the test executables in the output of a cargo command run with [`JSON_MESSAGES_FLAG`].
pub fn test_executables(messages: &[u8]) -> Vec<PathBuf> {
    let messages = String::from_utf8_lossy(messages);
    let is_test = |artifact: &Json| artifact.field("profile").is_some_and(|it| it.is_true("test"));
    let tests = messages.lines().filter_map(Json::parse).filter(is_test);
    let mut executables: Vec<_> =
        tests.filter_map(|artifact| artifact.string("executable").map(PathBuf::from)).collect();
    executables.sort();
    executables
}

/// What `cargo metadata` reports about a workspace.
#[derive(Clone, Debug)]
pub struct Metadata {
    /// The folder of the workspace's manifest.
    pub root: PathBuf,
    /// The folder for finished programs and documentation.
    pub target_dir: PathBuf,
    /// The folder for intermediate files, such as compiled dependencies.
    pub build_dir: PathBuf,
    /// The members of the workspace.
    pub packages: Vec<Package>,
}

/// A member of a workspace.
#[derive(Clone, Debug)]
pub struct Package {
    /// The name in its manifest.
    pub name: String,
    /// The folder of its manifest.
    pub folder: PathBuf,
}

impl Metadata {
    /// Asks cargo about a workspace other than the current one. The environment variables that set
    /// cargo's output folders are ignored, because they are meant for the current workspace.
    ///
    /// # Errors
    /// See [`Metadata::query`].
    pub fn query_other_workspace(folder: &Path) -> io::Result<Self> {
        let mut cargo = command();
        for name in ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR", "CARGO_BUILD_BUILD_DIR"] {
            cargo.env_remove(name);
        }
        Self::query(cargo.current_dir(folder))
    }

    /// Asks cargo about the workspace that contains `folder`.
    ///
    /// # Errors
    /// See [`Metadata::query`].
    pub fn query_in_folder(folder: &Path) -> io::Result<Self> {
        Self::query(command().current_dir(folder))
    }

    /// Runs `cargo`, a command without arguments, to get the metadata. This needs no network.
    ///
    /// # Errors
    /// Fails if cargo cannot be started or rejects a manifest. The error has cargo's message.
    pub fn query(cargo: &mut Command) -> io::Result<Self> {
        cargo.args(["metadata", "--no-deps", "--format-version=1"]).stdin(Stdio::null());
        let output = cargo.output().map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("`cargo`, which builds everything, cannot be started: {error}"),
            )
        })?;
        if !output.status.success() {
            let message = String::from_utf8_lossy(&output.stderr);
            return Err(io::Error::other(message.trim().trim_start_matches("error: ")));
        }
        Self::parse(&String::from_utf8_lossy(&output.stdout)).ok_or_else(|| {
            io::Error::other("the output of `cargo metadata` is not in the expected format")
        })
    }

    fn parse(text: &str) -> Option<Self> {
        let json = Json::parse(text)?;
        let target_dir = json.string("target_directory")?;
        let package = |package: &Json| {
            Some(Package {
                name: package.string("name")?.into(),
                folder: Path::new(package.string("manifest_path")?).parent()?.into(),
            })
        };
        Some(Self {
            root: json.string("workspace_root")?.into(),
            target_dir: target_dir.into(),
            build_dir: json.string("build_directory").unwrap_or(target_dir).into(),
            packages: json.array("packages").iter().filter_map(package).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_executable_is_found_among_the_messages() {
        let messages =
            br#"{"reason":"compiler-artifact","target":{"name":"labgob"},"executable":null}
{"reason":"compiler-artifact","target":{"name":"raft-suite"},"executable":"/t/debug/raft-suite"}
{"reason":"build-finished","success":true}
"#;
        assert_eq!(last_executable(messages), Some(PathBuf::from("/t/debug/raft-suite")));
        assert_eq!(last_executable(b"rubbish\n"), None);
    }
}
