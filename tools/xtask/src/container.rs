//! Tells where a folder is stored, and whether a container will take it along when it is deleted.

use std::{env, fs, path::Path};

/// The only folder that survives when a Codespace is rebuilt.
const CODESPACE_FOLDER: &str = "/workspaces";
/// The folder at which `.devcontainer/devcontainer.json` mounts a volume.
const VOLUME_FOLDER: &str = "/volume";
/// The types of a container's own file system.
const CONTAINER_FILE_SYSTEMS: [&str; 2] = ["overlay", "fuse.fuse-overlayfs"];

/// The file systems of a machine.
#[derive(Debug)]
pub struct Mounts {
    /// The kernel's mount table, which is empty on macOS.
    pub table: String,
    /// Whether the machine is a GitHub Codespace.
    pub is_codespace: bool,
}

/// The reason why a folder will be lost, and what to do about it.
#[derive(Debug)]
pub struct RiskOfLoss {
    /// A sentence that names the folder.
    pub reason: String,
    /// The advice, which names a better folder if there is one.
    pub fix: String,
}

impl Mounts {
    /// Reads the mounts of this machine.
    pub fn of_this_machine() -> Self {
        Self {
            table: fs::read_to_string("/proc/self/mounts").unwrap_or_default(),
            is_codespace: env::var_os("CODESPACES").is_some_and(|value| value == "true"),
        }
    }

    /// Returns the type of the file system that contains an absolute path, such as `ext4`.
    pub fn file_system_of(&self, path: &Path) -> Option<&str> {
        let mounts = self.table.lines().filter_map(|line| {
            let mut fields = line.split(' ').skip(1);
            Some((fields.next()?.replace(r"\040", " "), fields.next()?))
        });
        let around = mounts.filter(|(point, _)| path.starts_with(point));
        around.max_by_key(|(point, _)| point.len()).map(|(_, kind)| kind)
    }

    /// Returns `None` if the folder, which need not exist yet, outlives this container.
    pub fn risk_of_loss(&self, folder: &Path) -> Option<RiskOfLoss> {
        let absolute = std::path::absolute(folder).ok()?;
        let real = absolute.ancestors().find_map(|existing| {
            Some(existing.canonicalize().ok()?.join(absolute.strip_prefix(existing).ok()?))
        })?;
        let event = if self.is_codespace {
            "Codespace is rebuilt"
        } else {
            "container is rebuilt or removed"
        };
        self.is_lost(&real).then(|| RiskOfLoss {
            reason: format!("{} is deleted when this {event}", folder.display()),
            fix: match self.lasting_folder() {
                Some(lasting) => format!("keep your workspace in {lasting}/my-labs"),
                None => "keep your workspace in a volume, or push your work often".to_owned(),
            },
        })
    }

    /// Returns the folder in which this container keeps files, if it is known to have one.
    pub fn lasting_folder(&self) -> Option<&'static str> {
        let has_volume = || self.is_lost("/".as_ref()) && !self.is_lost(VOLUME_FOLDER.as_ref());
        if self.is_codespace {
            Some(CODESPACE_FOLDER)
        } else {
            has_volume().then_some(VOLUME_FOLDER)
        }
    }

    fn is_lost(&self, path: &Path) -> bool {
        if self.is_codespace {
            return !path.starts_with(CODESPACE_FOLDER);
        }
        self.file_system_of(path).is_some_and(|kind| CONTAINER_FILE_SYSTEMS.contains(&kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONTAINER: &str = "overlay / overlay rw 0 0\n/dev/sda /workspaces ext4 rw 0 0\n";

    #[test]
    fn a_folder_that_goes_with_its_container_gets_advice() {
        let with_volume = format!("{CONTAINER}/dev/sda /volume ext4 rw 0 0\n");
        for (table, is_codespace, folder, advice) in [
            ("", false, "/nobody/my-labs", None),
            ("/dev/sda / ext4 rw 0 0\n", false, "/nobody/my-labs", None),
            (CONTAINER, false, "/nobody/my-labs", Some("in a volume")),
            (&with_volume, false, "/nobody/my-labs", Some("in /volume/my-labs")),
            (&with_volume, false, "/volume/my-labs", None),
            (&with_volume, true, "/volume/my-labs", Some("in /workspaces/my-labs")),
            (&with_volume, true, "/workspaces/my-labs", None),
        ] {
            let mounts = Mounts { table: table.to_owned(), is_codespace };
            let fix = mounts.risk_of_loss(folder.as_ref()).map(|risk| risk.fix);
            let is_expected = fix.as_ref().map(|fix| advice.is_some_and(|text| fix.contains(text)));
            assert_eq!(is_expected, advice.map(|_| true), "{folder} in {mounts:?}: {fix:?}");
        }
    }
}
