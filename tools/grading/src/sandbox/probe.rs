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
    FIRST_RUN_UID, ISOLATION_NOTE_PREFIX, OUTER_HELPER_ARGUMENT, READABLE_SYSTEM_PATHS,
    ReservedUids, Sandbox, current_executable, helper::PROBE_ARGUMENT,
};

/// The text that the sandbox helper prints if it cannot access a path that its sandbox should
/// allow.
pub(super) const ACCESS_DENIED_OUTPUT: &str = "locked out";

/// The file that contains 1 if AppArmor denies namespaces to ordinary users, as on Ubuntu 24.04.
const APPARMOR_SETTING_FILE: &str = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";

/// The isolation mechanisms that work on this machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Capabilities {
    pub(super) namespaces: bool,
    pub(super) landlock: bool,
    /// Whether each run can have its own UID.
    pub(super) users: bool,
    /// Whether the processes of a run can be counted separately from all other processes.
    counted: bool,
    /// Whether the kernel supports every Landlock feature that we use.
    whole_landlock: bool,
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
        if landlock.as_deref() == Some(ACCESS_DENIED_OUTPUT)
            && !probe_reports_denied_access(&plain)?
        {
            landlock = None;
        }
        let namespaces = with(|sandbox| sandbox.namespaces = true)?.is_some();
        let users =
            geteuid().is_root() && with(|sandbox| sandbox.uid = Some(FIRST_RUN_UID))?.is_some();
        Ok(Self {
            namespaces,
            counted: users || namespaces && !geteuid().is_root(),
            landlock: landlock.as_deref().is_some_and(|run_probe| run_probe != "none"),
            whole_landlock: landlock.as_deref() != Some("part"),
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
        if !self.landlock && !self.users {
            gap("no Landlock here: runs can read and change all of the grading user's files, and \
                 a run can change its own memory through /proc to forge results. Grade in a \
                 disposable container");
        } else if !self.landlock {
            gap(
                "no Landlock here: runs can read and change all files that are open to every user, which may include the hidden seeds",
            );
        } else if !self.whole_landlock {
            gap("this kernel supports only part of Landlock, the sandbox that restricts runs");
        }
        if !self.namespaces {
            let more = match (self.landlock, self.users) {
                (true, _) => "",
                (false, true) => "; runs can use the network",
                (false, false) => {
                    "; runs can use the network, and can kill the grading user's processes, including this grader"
                }
            };
            let fix = apparmor_advice(Path::new(APPARMOR_SETTING_FILE));
            gap(&format!(
                "no namespaces here: runs can see each other's processes, and a process that leaves its process group is killed only after the run{more}{fix}"
            ));
        }
        if !cfg!(target_os = "linux") {
            gap("the memory of a run is not limited on this system");
        }
        if !self.counted {
            gap("the number of processes is not limited here");
        }
        gaps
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
fn apparmor_advice(setting: &Path) -> &'static str {
    if fs::read_to_string(setting).is_ok_and(|text| text.trim() == "1") {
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
    let mut trials = reads.chain(sandbox.write.iter().map(|folder| write_and_read(folder)));
    trials.any(|trial| trial.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied))
}

/// Starts the sandbox helper only to test this sandbox. Returns what the helper printed, or `None`
/// if it failed.
fn run_probe(sandbox: &Sandbox) -> io::Result<Option<String>> {
    let mut command = Command::new(current_executable()?);
    command.arg(OUTER_HELPER_ARGUMENT).arg(serde_json::to_string(sandbox)?).arg(PROBE_ARGUMENT);
    let output = command.env_clear().stdin(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Ok(output.status.success().then_some(text))
}
