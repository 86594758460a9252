//! The workspace as it was handed out.

use std::{
    collections::HashSet,
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use handout::ORIGINAL_FILES_ARCHIVE;
use runner::output::print_note;
use tempfile::TempDir;
use toml_edit::{DocumentMut, Table};

use crate::{build::first_error, cargo_settings::CargoSettings, submission::archive};

/// A workspace with the course's original tests, manifests and earlier labs.
pub(super) enum OriginalWorkspace {
    /// Unpacked from the archive that every handout contains.
    Unpacked(TempDir),
    /// The current workspace, which is the source of handouts and not itself a handout.
    Here(PathBuf),
}

impl OriginalWorkspace {
    /// Finds the files of this workspace as they were handed out.
    ///
    /// # Errors
    /// If they can no longer be read.
    pub(super) fn open(workspace: &Path) -> io::Result<Self> {
        let packed = workspace.join(ORIGINAL_FILES_ARCHIVE);
        if !packed.is_file() {
            return Ok(Self::Here(workspace.to_owned()));
        }
        let broken = |why: String| io::Error::other(format!("{}: {why}", packed.display()));
        let folder = archive::unpack(&packed).map_err(|error| broken(format!("{error:#}")))?.folder;
        // A handout's lock file lists crates that only the omitted labs need. Graded builds may not
        // change the lock file, so update it here.
        let spare_home = tempfile::tempdir()?;
        let settings = CargoSettings::read(workspace, spare_home.path(), false)?;
        let update_lock_file = || {
            let mut cargo = Command::new("cargo");
            cargo.args(&settings.arguments).env("CARGO_HOME", &settings.home);
            run(cargo.args(["update", "--workspace", "--offline"]).current_dir(folder.path()))
        };
        // After `cargo update`, this machine may never have heard of some of the original crates.
        let fetch = || run(&mut fetch_command(folder.path(), workspace));
        update_lock_file()
            .or_else(|_| fetch().and_then(|()| update_lock_file()))
            .map_err(broken)?;
        Ok(Self::Unpacked(folder))
    }

    pub(super) fn folder(&self) -> &Path {
        match self {
            Self::Unpacked(folder) => folder.path(),
            Self::Here(folder) => folder,
        }
    }

    /// Downloads the original versions of the crates, if the student's `workspace` uses others. A
    /// failure is only a warning, because the build may not need the missing crates.
    pub(super) fn download_crates(&self, workspace: &Path) {
        if let Some(Err(why)) = self.download_command(workspace).as_mut().map(run) {
            print_note(&format!(
                "warning: grading uses the handout's original Cargo.lock, whose crates cannot be \
                 downloaded: {}\nfix: run this command again with a network",
                first_error(&why)
            ));
        }
    }

    /// Returns `None` if the student's own builds have downloaded the same crates.
    fn download_command(&self, workspace: &Path) -> Option<Command> {
        let is_same = third_party_crates(self.folder()).is_subset(&third_party_crates(workspace));
        let mut fetch = fetch_command(self.folder(), workspace);
        fetch.arg("--locked");
        (!is_same).then_some(fetch)
    }
}

/// Returns the command that downloads the crates of `original`. It runs in the student's
/// `workspace`, because the settings there may be needed to reach the registry.
fn fetch_command(original: &Path, workspace: &Path) -> Command {
    let mut cargo = Command::new("cargo");
    cargo
        .args(["fetch", "--manifest-path"])
        .arg(original.join("Cargo.toml"))
        .current_dir(workspace);
    cargo
}

/// Runs a command, and returns its standard error if it fails.
fn run(command: &mut Command) -> Result<(), String> {
    let output = command.stdin(Stdio::null()).output().map_err(|error| error.to_string())?;
    let message = String::from_utf8_lossy(&output.stderr);
    if output.status.success() { Ok(()) } else { Err(message.trim().to_owned()) }
}

/// Returns the name, version and source of each third-party crate in a workspace's lock file.
fn third_party_crates(workspace: &Path) -> HashSet<Vec<String>> {
    let text = fs::read_to_string(workspace.join("Cargo.lock")).unwrap_or_default();
    let lock: DocumentMut = text.parse().unwrap_or_default();
    let identify = |package: &Table| {
        let fields = ["name", "version", "source"].into_iter();
        fields.map(|key| Some(package.get(key)?.as_str()?.to_owned())).collect()
    };
    let packages = lock.get("package").and_then(|all| all.as_array_of_tables());
    packages.into_iter().flatten().filter_map(identify).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write_crate(folder: &Path, name: &str, rest_of_manifest: &str) {
        let manifest = format!("[package]\nname = '{name}'\nedition = '2024'\n{rest_of_manifest}");
        fs::create_dir_all(folder.join("src")).expect("it can be made");
        fs::write(folder.join("src/lib.rs"), "").expect("it can be written");
        fs::write(folder.join("Cargo.toml"), manifest).expect("it can be written");
    }

    /// A local git repository takes the place of the registry, and each machine is a cargo home.
    #[test]
    fn the_original_crates_are_downloaded_after_cargo_update_and_a_move() {
        let root = tempfile::tempdir().expect("a folder");
        let [library, given, own] = ["library", "given", "own"].map(|name| root.path().join(name));
        let on = |machine: &str, folder: &Path, script: &str| {
            let mut shell = Command::new("sh");
            shell
                .env("GIT_CONFIG_GLOBAL", "/dev/null")
                .env("CARGO_HOME", root.path().join(machine));
            run(shell.args(["-c", script]).env_remove("CARGO_NET_OFFLINE").current_dir(folder))
        };
        let publish = "git init && git add . && git -c user.name=x -c user.email=x@x commit -m x";
        write_crate(&library, "library", "version = '1.0.0'");
        on("old", &library, publish).expect("git works");
        for folder in [&given, &own] {
            let address = library.display();
            write_crate(
                folder,
                "lab",
                &format!("[dependencies.library]\ngit = 'file://{address}'"),
            );
            on("old", folder, "cargo fetch").expect("the library is there");
        }
        let original = OriginalWorkspace::Here(given.clone());
        assert!(original.download_command(&own).is_none(), "no network may be needed");

        write_crate(&library, "library", "version = '1.0.1'");
        on("old", &library, publish).expect("git works");
        on("old", &own, "cargo update").expect("there is a new version");
        let is_complete = || on("new", &given, "cargo fetch --locked --offline").is_ok();
        assert!(!is_complete());
        let mut download = original.download_command(&own).expect("the versions differ");
        download.env("CARGO_HOME", root.path().join("new")).env_remove("CARGO_NET_OFFLINE");
        assert_eq!(run(&mut download), Ok(()));
        assert!(is_complete());
    }
}
