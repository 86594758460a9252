//! Finds out by trial which kinds of isolation work here. The kernel, a container, an administrator
//! or a file system may each rule one out.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::Path,
    process::{Command, Stdio},
};

use nix::unistd::geteuid;

use super::{
    FIRST_RUN_UID, HELPER_ARGUMENT, ISOLATION_NOTE_PREFIX, Limits, READABLE_SYSTEM_PATHS,
    ReservedUids, Sandbox, current_executable, helper::PROBE_ARGUMENT,
};

/// The text that the sandbox helper prints if it cannot access a path that its sandbox should
/// allow.
pub(super) const ACCESS_DENIED_OUTPUT: &str = "locked out";

/// The file that contains 1 if AppArmor denies namespaces to ordinary users, as on Ubuntu 24.04.
const APPARMOR_SETTING_FILE: &str = "proc/sys/kernel/apparmor_restrict_unprivileged_userns";
/// The paths that Docker, Podman, systemd and Kubernetes create in a container.
const CONTAINER_MARKERS: [&str; 4] =
    [".dockerenv", "run/.containerenv", "run/systemd/container", "var/run/secrets/kubernetes.io"];

/// The first Landlock ABI that restricts all of truncation, TCP, signals and abstract sockets.
const LANDLOCK_ABI_WITH_SIGNALS: u32 = 6;
/// The first Landlock ABI that restricts Unix sockets that have a path.
const LANDLOCK_ABI_WITH_SOCKETS: u32 = 9;

/// Limits that allow only the helper's two processes and one thread. If the grader counts towards
/// them too, that thread cannot start.
const TIGHTEST_PROCESS_LIMITS: Limits =
    Limits { cpu_seconds: 60, memory_mb: 512, file_mb: 1, processes: 3 };

/// The isolation mechanisms that work on this machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Capabilities {
    pub(super) namespaces: bool,
    /// Whether a run can have its own root file system. Some containers allow namespaces, but no
    /// mounts.
    pub(crate) private_root: bool,
    /// The Landlock ABI in use, or 0 if Landlock does not work.
    pub(super) landlock_abi: u32,
    /// Whether each run can have its own UID.
    pub(super) users: bool,
    /// Whether the kernel counts the processes of a user namespace separately from the user's other
    /// processes, as it does from Linux 5.14 on.
    pub(super) is_namespace_counted: bool,
}

impl Capabilities {
    /// Tries each kind of isolation in its own process, for runs that write below `folder` and read
    /// `inputs`.
    pub(crate) fn probe(folder: &Path, inputs: Option<&Path>) -> io::Result<Self> {
        let plain = Sandbox::new(&Self::default(), folder).allow_reading(inputs);
        let with = |change: fn(&mut Sandbox)| {
            let mut sandbox = plain.clone();
            change(&mut sandbox);
            run_probe(&sandbox)
        };
        let mut landlock = with(|sandbox| sandbox.landlock = true)?;
        if landlock.as_deref() == Some(ACCESS_DENIED_OUTPUT) && probe_reports_denied_access(&plain)?
        {
            // Landlock is not the cause of the denial, so ask for its ABI without those paths.
            landlock = run_probe(&Sandbox {
                landlock: true,
                read: Vec::new(),
                write: Vec::new(),
                ..plain.clone()
            })?;
        }
        let private_root =
            with(|sandbox| (sandbox.namespaces, sandbox.private_root) = (true, true))?.is_some();
        let namespaces = private_root || with(|sandbox| sandbox.namespaces = true)?.is_some();
        let users =
            geteuid().is_root() && with(|sandbox| sandbox.uid = Some(FIRST_RUN_UID))?.is_some();
        let is_namespace_counted = namespaces
            && !geteuid().is_root()
            && with(|sandbox| {
                (sandbox.namespaces, sandbox.is_namespace_counted) = (true, true);
                sandbox.limits = Some(TIGHTEST_PROCESS_LIMITS);
            })?
            .is_some();
        Ok(Self {
            namespaces,
            is_namespace_counted,
            private_root,
            landlock_abi: landlock.and_then(|abi| abi.parse().ok()).unwrap_or(0),
            users,
        })
    }

    /// Reserves a UID for each of `runs` concurrent runs, if separate UIDs are supported.
    ///
    /// # Errors
    /// If other graders leave too few UIDs free.
    pub(crate) fn reserve_uids(&self, runs: usize) -> io::Result<ReservedUids> {
        if self.users { ReservedUids::reserve(runs) } else { Ok(ReservedUids::default()) }
    }

    /// Returns whether a run can leave processes behind, which must then be found and killed.
    pub(crate) fn can_leave_orphaned_processes(&self) -> bool {
        !self.namespaces
    }

    /// Returns notes for the report about the sandbox mechanisms that this machine lacks.
    pub(crate) fn missing_isolation_notes(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        let mut gap = |text: &str| gaps.push(format!("{ISOLATION_NOTE_PREFIX}{text}"));
        if self.landlock_abi == 0 {
            gap(&format!("no Landlock here: {}", self.describe_access_without_landlock()));
        } else if self.landlock_abi < LANDLOCK_ABI_WITH_SIGNALS {
            gap("this kernel supports only part of Landlock, the sandbox that restricts runs");
        }
        let files = self.describe_access_without_private_root();
        if !self.namespaces {
            let more = match (self.landlock_abi >= LANDLOCK_ABI_WITH_SIGNALS, self.users) {
                (true, _) => ", except for TCP",
                (false, true) => "",
                (false, false) => {
                    ", and can kill the grading user's processes, including this grader"
                }
            };
            let fix = apparmor_advice(Path::new("/"), geteuid().is_root());
            gap(&format!(
                "no namespaces here: {files}; runs can use the network{more}; runs can see each \
                 other's processes, and a process that leaves its process group is killed only \
                 after the run{fix}"
            ));
        } else if !self.private_root {
            gap(&format!("no private root file system here: {files}"));
        }
        if !cfg!(target_os = "linux") {
            gap("the memory of a run is not limited on this system");
        }
        if !self.users && !self.is_namespace_counted {
            gap("the number of processes is not limited here");
        }
        gaps
    }

    /// Describes what runs can do on this machine if Landlock is missing.
    fn describe_access_without_landlock(&self) -> &'static str {
        match (self.private_root, self.users) {
            (true, true) => {
                "runs can read /proc, and use sockets in the folders that they may read"
            }
            (true, false) => {
                "a run can search its own memory through /proc to forge results, and use sockets \
                 in the folders that it may read"
            }
            (false, true) => {
                "runs can read and change all files that are open to every user, which may \
                 include the hidden seeds, and a build can read all files"
            }
            (false, false) => {
                "runs can read and change all of the grading user's files, and a run can change \
                 its own memory through /proc to forge results. Grade in a disposable container"
            }
        }
    }

    /// Describes what runs can do on this machine if they see its whole file system.
    fn describe_access_without_private_root(&self) -> String {
        let (metadata, sockets) = if self.users {
            (
                "times and attributes of files that every user may write",
                ", and connect to Unix sockets that are open to every user",
            )
        } else {
            (
                "permissions, times and attributes of the grading user's files",
                ", and connect to that user's Unix sockets, such as Docker's or systemd's, which \
                 can run commands outside the sandbox",
            )
        };
        let sockets = if self.landlock_abi < LANDLOCK_ABI_WITH_SOCKETS { sockets } else { "" };
        format!("runs can see which files exist, and change the {metadata}{sockets}")
    }
}

impl Sandbox {
    /// Turns Landlock off if it denies access to paths that this sandbox allows, and returns
    /// whether it was turned off. Such denials happen on folders shared with a host, such as
    /// `/mnt/c` in WSL and the bind mounts of Docker Desktop.
    pub(crate) fn disable_landlock_if_broken(&mut self) -> io::Result<bool> {
        let without = Self { landlock: false, ..self.clone() };
        let is_broken = self.landlock
            && probe_reports_denied_access(self)?
            && !probe_reports_denied_access(&without)?;
        self.landlock &= !is_broken;
        Ok(is_broken)
    }
}

/// Returns the sentence to add to the note about missing namespaces, which may be empty.
///
/// AppArmor's setting does not apply to root. A container shows the setting of its host, but denies
/// namespaces itself, so changing the setting would only weaken the host.
fn apparmor_advice(root_folder: &Path, is_root_user: bool) -> &'static str {
    let in_container = CONTAINER_MARKERS.iter().any(|path| root_folder.join(path).exists());
    let setting = fs::read_to_string(root_folder.join(APPARMOR_SETTING_FILE));
    if !is_root_user && !in_container && setting.is_ok_and(|text| text.trim() == "1") {
        ". AppArmor denies namespaces to ordinary users; to allow them, run \
         `sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0`"
    } else {
        ""
    }
}

/// Returns whether a process in this sandbox is denied access to a path that it should be able to
/// use.
fn probe_reports_denied_access(sandbox: &Sandbox) -> io::Result<bool> {
    Ok(run_probe(sandbox)?.as_deref() == Some(ACCESS_DENIED_OUTPUT))
}

/// Returns whether this process, which must already be in the sandbox, is denied access to a path
/// that the sandbox allows. It opens every readable path, and writes and reads a file in every
/// writable folder. Other errors, such as a full disk, are ignored here and reported when they
/// affect a build or a run.
pub(super) fn cannot_access_allowed_paths(sandbox: &Sandbox) -> bool {
    let write_and_read = |folder: &Path| {
        let file = tempfile::Builder::new().prefix(".probe").tempfile_in(folder)?;
        fs::write(&file, "probe")?;
        fs::read(&file).map(drop)
    };
    let own = sandbox
        .read
        .iter()
        .filter(|path| !READABLE_SYSTEM_PATHS.iter().any(|system| path == &Path::new(system)));
    let reads = own.map(|path| File::open(path).map(drop));
    let folders = sandbox.write.iter().filter(|path| !path.is_file());
    let mut trials = reads.chain(folders.map(|folder| write_and_read(folder)));
    trials.any(|trial| trial.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied))
}

/// Starts the sandbox helper only to test this sandbox. Returns what the helper printed, or `None`
/// if it failed.
fn run_probe(sandbox: &Sandbox) -> io::Result<Option<String>> {
    let mut command = Command::new(current_executable()?);
    command.arg(HELPER_ARGUMENT).arg(serde_json::to_string(sandbox)?).arg(PROBE_ARGUMENT);
    let output = command.env_clear().stdin(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Ok(output.status.success().then_some(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_ordinary_user_outside_a_container_gets_advice_about_apparmor() {
        let root = tempfile::tempdir().expect("a folder can be made");
        let root = root.path();
        let write = |path, text| fs::write(root.join(path), text).expect("a file can be written");
        fs::create_dir_all(root.join("proc/sys/kernel")).expect("a folder can be made");
        write(APPARMOR_SETTING_FILE, "0\n");
        assert_eq!(apparmor_advice(root, false), "");
        write(APPARMOR_SETTING_FILE, "1\n");
        assert_ne!(apparmor_advice(root, false), "");
        assert_eq!(apparmor_advice(root, true), "");
        write(".dockerenv", "");
        assert_eq!(apparmor_advice(root, false), "");
    }

    /// The tests of grading cannot simulate an older Landlock.
    #[test]
    fn sockets_are_reported_unless_a_private_root_or_landlock_protects_them() {
        for (private_root, landlock_abi, is_reported) in
            [(false, 8, true), (false, 9, false), (true, 8, false)]
        {
            let machine = Capabilities {
                namespaces: true,
                private_root,
                landlock_abi,
                ..Capabilities::default()
            };
            let notes = machine.missing_isolation_notes().concat();
            assert_eq!(notes.contains("Unix sockets"), is_reported, "{machine:?}: {notes}");
        }
    }
}
