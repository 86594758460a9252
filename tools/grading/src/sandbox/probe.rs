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
/// How to lift that restriction.
const APPARMOR_ADVICE: &str = "AppArmor denies namespaces to ordinary users; to allow them, run \
    `sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0`";
/// The paths that Docker, Podman, systemd and Kubernetes create in a container.
const CONTAINER_MARKERS: [&str; 4] =
    [".dockerenv", "run/.containerenv", "run/systemd/container", "var/run/secrets/kubernetes.io"];

/// The first Landlock ABI that we use, which is that of Linux 5.19. The one before it forbids all
/// renames between folders, which the compiler needs.
const LANDLOCK_ABI_MIN: u32 = 2;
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
            landlock_abi: landlock.as_deref().map_or(0, usable_landlock_abi),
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

    /// Returns what is missing and how to get it, if too few mechanisms work here to grade other
    /// people's code.
    pub(crate) fn describe_missing_sandbox(&self) -> Option<String> {
        let (missing, fix) = self.missing_protection()?;
        Some(if !cfg!(target_os = "linux") {
            describe_refusal(
                "the sandbox needs Linux",
                "grade on Linux, for example in a virtual machine",
            )
        } else if !self.namespaces && is_restricted_by_apparmor(Path::new("/"), geteuid().is_root())
        {
            describe_refusal(missing, APPARMOR_ADVICE)
        } else {
            describe_refusal(missing, fix)
        })
    }

    /// Returns the essential protection that this machine lacks, and how to get it on Linux.
    fn missing_protection(&self) -> Option<(&'static str, &'static str)> {
        if self.landlock_abi == 0 && !self.private_root {
            Some((
                "neither Landlock nor namespaces with a private root hide this machine's files",
                "grade outside a container on Linux 5.12 or later, as root or with user \
                 namespaces, or as root in a container on Linux 5.19 or later with Landlock \
                 enabled and TMPDIR on a local disk",
            ))
        } else if !self.namespaces && !self.users {
            Some((
                "there are no namespaces, and runs cannot have their own UID, so they could \
                 reach this user's sockets and change the permissions of this user's files",
                "allow user namespaces, or grade as root with the right to change UIDs",
            ))
        } else {
            None
        }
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
            let is_restricted = is_restricted_by_apparmor(Path::new("/"), geteuid().is_root());
            let fix = if is_restricted { format!(". {APPARMOR_ADVICE}") } else { String::new() };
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
                 include the hidden seeds"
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

/// Returns the Landlock ABI that the probe has printed, or 0 if grading cannot use it.
fn usable_landlock_abi(printed: &str) -> u32 {
    printed.parse().ok().filter(|&abi| abi >= LANDLOCK_ABI_MIN).unwrap_or(0)
}

/// Returns the message with which grading stops if the sandbox is `missing` something.
pub(crate) fn describe_refusal(missing: &str, fix: &str) -> String {
    format!(
        "other people's code is not graded without a sandbox: {missing}\n\
         fix: {fix}. If you trust the code or will discard this machine, add \
         --allow-missing-sandbox (with make, ARGS=--allow-missing-sandbox)"
    )
}

/// Returns whether AppArmor is what denies namespaces to this user.
///
/// AppArmor's setting does not apply to root. A container shows the setting of its host, but denies
/// namespaces itself, so changing the setting would only weaken the host.
fn is_restricted_by_apparmor(root_folder: &Path, is_root_user: bool) -> bool {
    let in_container = CONTAINER_MARKERS.iter().any(|path| root_folder.join(path).exists());
    let setting = fs::read_to_string(root_folder.join(APPARMOR_SETTING_FILE));
    !is_root_user && !in_container && setting.is_ok_and(|text| text.trim() == "1")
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
        assert!(!is_restricted_by_apparmor(root, false));
        write(APPARMOR_SETTING_FILE, "1\n");
        assert!(is_restricted_by_apparmor(root, false));
        assert!(!is_restricted_by_apparmor(root, true));
        write(".dockerenv", "");
        assert!(!is_restricted_by_apparmor(root, false));
    }

    #[test]
    fn a_sandbox_must_hide_files_and_separate_runs_from_the_user() {
        for (landlock_abi, namespaces, private_root, users, is_enough) in [
            (0, true, true, false, true),
            (2, true, false, false, true),
            (2, false, false, true, true),
            (9, false, false, false, false),
            (0, true, false, true, false),
            (0, false, false, true, false),
        ] {
            let machine = Capabilities {
                namespaces,
                private_root,
                landlock_abi,
                users,
                ..Default::default()
            };
            assert_eq!(machine.describe_missing_sandbox().is_none(), is_enough, "{machine:?}");
        }
    }

    #[test]
    fn a_landlock_that_forbids_the_renames_of_the_compiler_is_not_used() {
        assert_eq!(["1", "2", ACCESS_DENIED_OUTPUT].map(usable_landlock_abi), [0, 2, 0]);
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
