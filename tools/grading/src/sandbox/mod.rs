//! The sandbox. It uses what the kernel offers to unprivileged users, and a little more as root.
//!
//! The programs `lab-staff` and `lab-hand-in` act as the sandbox helper when they are started with
//! `__confine`, followed by a [`Sandbox`] and a program. The helper drops privileges step by step
//! and then starts that program, which inherits the restrictions:
//!
//! | mechanism | what it restricts | available to |
//! | --- | --- | --- |
//! | limits ([`limits`]) | CPU time, memory, file sizes, core dumps | everybody |
//! | a private folder | leftover files | everybody |
//! | closing descriptors | files and sockets that the grader inherited | everybody |
//! | namespaces ([`helper`]) | leftover processes, signals, network | most hosts, few containers |
//! | a private root (`private_root`) | which files and sockets exist | the same, from Linux 5.12 |
//! | Landlock ([`landlock`]) | access to other files, network, signals | Linux 5.19, fully 7.1 |
//! | a separate UID | the same, by file permissions; the number of processes | root |
//!
//! [`probe`] finds out which mechanisms work. The report lists the mechanisms that do not, and
//! other people's code is refused if too few remain.
//!
//! On a machine that supports all mechanisms, each has tests in `tools/staff/tests/grade` that fail
//! without it:
//!
//! * Landlock: `grading_as_root_without_namespaces`.
//! * A private root, and closing descriptors: the tests in `sandbox.rs` and `machines.rs`.
//! * Namespaces: `detached_processes_are_killed_when_their_run_ends`.
//! * A separate UID: `the_number_of_processes_is_limited`.
//! * Limits: `the_number_of_processes_is_limited`, `an_endlessly_growing_file_ends_the_run`,
//!   `core_dumps_are_disabled_and_open_files_are_limited` and `cpu_time_is_limited`.

mod helper;
#[cfg(target_os = "linux")]
mod landlock;
mod limits;
#[cfg(target_os = "linux")]
mod private_root;
mod probe;
mod users;

use std::{
    ffi::{OsStr, OsString},
    io,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use serde::{Deserialize, Serialize};
use tokio::process::Command;

pub(crate) use helper::main;
pub(super) use limits::Limits;
pub(super) use probe::{Capabilities, describe_refusal};
pub(super) use users::ReservedUids;

/// The hidden argument with which `lab-staff` or `lab-hand-in` starts itself as the sandbox helper.
pub(crate) const HELPER_ARGUMENT: &str = "__confine";
/// The start of the message that the helper prints if it cannot start the program.
pub(super) const SETUP_FAILURE_MESSAGE: &str = "lab: the sandbox could not be set up";

/// The first UID used for runs.
const FIRST_RUN_UID: u32 = 65_000;

/// The restrictions under which a program runs: the files that it may access, its UID and its
/// resource limits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Sandbox {
    /// Whether to create new namespaces, for example for processes and the network.
    namespaces: bool,
    /// Whether to hide all paths except those in `read` and `write`. This requires `namespaces`.
    private_root: bool,
    /// Whether to use Landlock, as far as the kernel supports it.
    landlock: bool,
    /// The UID with which the program runs.
    uid: Option<u32>,
    limits: Option<Limits>,
    /// Whether the program gets a user namespace whose processes the kernel counts separately.
    #[serde(default)]
    is_namespace_counted: bool,
    /// The working directory.
    folder: PathBuf,
    /// The paths that the program may read and execute.
    read: Vec<PathBuf>,
    /// The paths that the program may read and change.
    write: Vec<PathBuf>,
}

impl Sandbox {
    /// Creates a sandbox for a program that works in `folder` and may change nothing else.
    pub(super) fn new(capabilities: &Capabilities, folder: &Path) -> Self {
        Self {
            namespaces: capabilities.namespaces,
            private_root: capabilities.private_root,
            landlock: capabilities.landlock_abi > 0,
            uid: None,
            limits: None,
            is_namespace_counted: capabilities.is_namespace_counted,
            folder: folder.to_owned(),
            read: READABLE_SYSTEM_PATHS.map(PathBuf::from).to_vec(),
            write: vec![folder.to_owned()],
        }
    }

    /// Sets a working directory other than the writable folder.
    pub(super) fn with_working_directory(mut self, folder: &Path) -> Self {
        folder.clone_into(&mut self.folder);
        self
    }

    /// Sets the resource limits.
    pub(super) fn with_limits(mut self, limits: Limits) -> Self {
        self.limits = Some(limits);
        self
    }

    /// Runs the program as `uid`, if given, and makes that user the owner of the folder.
    pub(super) fn with_user(mut self, uid: Option<u32>) -> io::Result<Self> {
        if let Some(uid) = uid {
            std::os::unix::fs::chown(&self.folder, Some(uid), Some(uid))?;
        }
        self.uid = uid;
        Ok(self)
    }

    /// Also allows reading and executing these paths.
    pub(super) fn allow_reading<P: Into<PathBuf>>(
        mut self,
        paths: impl IntoIterator<Item = P>,
    ) -> Self {
        self.read.extend(paths.into_iter().map(Into::into));
        self
    }

    /// Also allows changing these paths.
    pub(super) fn allow_writing<P: Into<PathBuf>>(
        mut self,
        paths: impl IntoIterator<Item = P>,
    ) -> Self {
        self.write.extend(paths.into_iter().map(Into::into));
        self
    }

    /// Returns the command that starts `program` in this sandbox. The caller may append arguments.
    /// Only `environment` is passed on, because the grader's own environment contains secrets.
    pub(super) fn command(
        &self,
        program: &Path,
        environment: &[(OsString, OsString)],
    ) -> io::Result<Command> {
        let mut command = Command::new(current_executable()?);
        command.arg(HELPER_ARGUMENT).arg(serde_json::to_string(self)?).arg(program);
        command.env_clear().envs(environment.iter().map(|(name, value)| (name, value)));
        Ok(command)
    }
}

/// Fails with a fix if this machine has too little of a sandbox to grade other people's code.
pub(super) fn require_sandbox() -> io::Result<()> {
    let folder = tempfile::tempdir()?;
    let missing = Capabilities::probe(folder.path(), None)?.describe_missing_sandbox();
    missing.map_or(Ok(()), |problem| Err(io::Error::other(problem)))
}

/// Returns a path to the running executable that works even if its file has been replaced.
pub(super) fn current_executable() -> io::Result<PathBuf> {
    let image = Path::new("/proc/self/exe");
    if image.exists() { Ok(image.to_owned()) } else { std::env::current_exe() }
}

/// Returns the named variables from this process's environment.
pub(super) fn inherited_env_vars(names: &[&str]) -> Vec<(OsString, OsString)> {
    names.iter().filter_map(|name| Some((OsString::from(name), std::env::var_os(name)?))).collect()
}

/// The folders in which a sandboxed program looks for other programs. The user's `PATH` may reach
/// the system's programs only through links that a private root hides, so its folders are resolved
/// and the standard ones are appended.
pub(super) static PROGRAM_FOLDERS: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).filter(|folder| folder.is_absolute());
    let resolved = folders.filter_map(|folder| folder.canonicalize().ok());
    resolved.chain(["/usr/bin", "/bin"].map(PathBuf::from)).collect()
});

/// Builds the entry for `PATH`, with the folder `first` before the [`PROGRAM_FOLDERS`].
pub(super) fn path_env_var(first: Option<PathBuf>) -> (OsString, OsString) {
    let folders = first.iter().chain(&*PROGRAM_FOLDERS);
    env_var_entry("PATH", std::env::join_paths(folders).unwrap_or_default())
}

/// Builds one entry of an environment.
pub(super) fn env_var_entry(name: &str, value: impl AsRef<OsStr>) -> (OsString, OsString) {
    (name.into(), value.as_ref().to_owned())
}

/// The prefix of each note that reports a sandbox mechanism that this machine cannot provide.
pub(super) const ISOLATION_NOTE_PREFIX: &str = "isolation: ";

/// The system paths that every sandbox may read: programs, libraries and the files that they need,
/// but no user's files. `/proc` is excluded, because a process could use it to write to its own
/// memory and forge results. `/etc` is limited to what the loader and the compiler need, because a
/// build running as root could read all the rest. Homebrew's programs need its own loader and
/// libraries, but not its folders for settings and data.
pub(super) const READABLE_SYSTEM_PATHS: [&str; 22] = [
    "/bin",
    "/etc/alternatives",
    "/etc/group",
    "/etc/ld.so.cache",
    "/etc/ld.so.conf",
    "/etc/ld.so.conf.d",
    "/etc/localtime",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/home/linuxbrew/.linuxbrew/Cellar",
    "/home/linuxbrew/.linuxbrew/bin",
    "/home/linuxbrew/.linuxbrew/lib",
    "/home/linuxbrew/.linuxbrew/opt",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/opt",
    "/sbin",
    "/usr",
    "/dev/urandom",
    "/dev/random",
];

/// Returns the system folder, if any, that makes this file readable by every run and build.
pub(super) fn world_readable_folder(file: &Path) -> Option<&'static str> {
    let file = file.canonicalize().unwrap_or_else(|_| file.to_owned());
    READABLE_SYSTEM_PATHS.into_iter().find(|folder| file.starts_with(folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A build that runs as root could read such a file, and the compiler would print it.
    #[test]
    fn the_readable_system_paths_contain_no_secrets() {
        for secret in ["/etc/shadow", "/etc/ssh", "/home", "/proc", "/root", "/run", "/var"] {
            let found =
                READABLE_SYSTEM_PATHS.iter().find(|path| Path::new(secret).starts_with(path));
            assert_eq!(found, None, "{secret}");
        }
    }
}
