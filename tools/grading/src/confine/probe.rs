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
    CONFINE_ARGUMENT, Confinement, GAP, SYSTEM, UID_FIRST, Users, own_program, stage::PROBE,
};

/// The answer of a probe that was denied access to a path that its confinement allows.
pub(super) const LOCKED_OUT: &str = "locked out";

/// The isolation mechanisms that work on this machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Means {
    pub(super) namespaces: bool,
    pub(super) landlock: bool,
    /// Each run can have its own UID.
    pub(super) users: bool,
    /// Processes of a run can be counted apart from all others.
    counted: bool,
    /// The kernel supports every Landlock feature that we use.
    whole_landlock: bool,
}

impl Means {
    /// Tries each kind of isolation in its own process, for runs that write below `folder` and read
    /// `inputs`.
    pub(crate) fn probe(folder: &Path, inputs: Option<&Path>) -> io::Result<Self> {
        let plain = Confinement::new(&Self::default(), folder).reading(inputs);
        let with = |change: fn(&mut Confinement)| {
            let mut confinement = plain.clone();
            change(&mut confinement);
            answer(&confinement)
        };
        let mut landlock = with(|confinement| confinement.landlock = true)?;
        if landlock.as_deref() == Some(LOCKED_OUT) && !is_denied(&plain)? {
            landlock = None;
        }
        let namespaces = with(|confinement| confinement.namespaces = true)?.is_some();
        let users =
            geteuid().is_root() && with(|confinement| confinement.uid = Some(UID_FIRST))?.is_some();
        Ok(Self {
            namespaces,
            counted: users || namespaces && !geteuid().is_root(),
            landlock: landlock.as_deref().is_some_and(|answer| answer != "none"),
            whole_landlock: landlock.as_deref() != Some("part"),
            users,
        })
    }

    /// Reserves a UID for each of `runs` concurrent runs, if separate UIDs are supported.
    ///
    /// # Errors
    /// If other graders leave too few UIDs free.
    pub(crate) fn users_for(&self, runs: usize) -> io::Result<Users> {
        if self.users { Users::take(runs) } else { Ok(Users::default()) }
    }

    /// Returns whether a run can leave processes behind, which must then be found and killed.
    pub(crate) fn can_leave_processes(&self) -> bool {
        !self.namespaces
    }

    /// Returns notes for the report about missing isolation.
    pub(crate) fn gaps(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        let mut gap = |text: &str| gaps.push(format!("{GAP}{text}"));
        if !self.landlock && !self.users {
            gap(
                "no Landlock here: runs can read and change whatever the user can who grades, and their own memory. Grade in a container that is thrown away",
            );
        } else if !self.landlock {
            gap(
                "no Landlock here: runs can read and change whatever everybody can, hidden seeds included if their file is so open",
            );
        } else if !self.whole_landlock {
            gap("this kernel knows Landlock in part only");
        }
        if !self.namespaces {
            let more = match (self.landlock, self.users) {
                (true, _) => "",
                (false, true) => "; they have the network",
                (false, false) => {
                    "; they have the network, and can kill whatever the user can, this grader too"
                }
            };
            gap(&format!(
                "no namespaces here: runs see each other, and processes that leave their group are killed only after the run{more}"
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

impl Confinement {
    /// Turns Landlock off if it denies access to paths that this confinement allows, and returns
    /// whether it did. That happens on folders shared with a host, such as `/mnt/c` in WSL and the
    /// bind mounts of Docker Desktop.
    pub(crate) fn drop_broken_landlock(&mut self) -> io::Result<bool> {
        let without = Self { landlock: false, ..self.clone() };
        let is_broken = self.landlock && is_denied(self)? && !is_denied(&without)?;
        self.landlock &= !is_broken;
        Ok(is_broken)
    }
}

fn is_denied(confinement: &Confinement) -> io::Result<bool> {
    Ok(answer(confinement)?.as_deref() == Some(LOCKED_OUT))
}

/// Runs in the confined process: opens every readable path, and writes and reads a file in every
/// writable folder. Only a denial counts. A full disk, for example, is reported when it matters.
pub(super) fn is_locked_out(confinement: &Confinement) -> bool {
    let write_and_read = |folder: &Path| {
        let file = tempfile::Builder::new().prefix(".probe").tempfile_in(folder)?;
        fs::write(&file, "probe")?;
        fs::read(&file).map(drop)
    };
    let own = confinement
        .read
        .iter()
        .filter(|path| !SYSTEM.iter().any(|system| path == &Path::new(system)));
    let reads = own.map(|path| File::open(path).map(drop));
    let mut trials = reads.chain(confinement.write.iter().map(|folder| write_and_read(folder)));
    trials.any(|trial| trial.is_err_and(|error| error.kind() == ErrorKind::PermissionDenied))
}

/// Runs the sandbox helper as a probe, and returns its output if it succeeded.
fn answer(confinement: &Confinement) -> io::Result<Option<String>> {
    let mut command = Command::new(own_program()?);
    command.arg(CONFINE_ARGUMENT).arg(serde_json::to_string(confinement)?).arg(PROBE);
    let output = command.env_clear().stdin(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Ok(output.status.success().then_some(text))
}
