//! Finds the provided files that a learner has edited or deleted, and says how to restore them.

use std::path::{Path, PathBuf};

use course::{Lab, MY_TESTS_FOLDER, shell::quote_path};

use crate::original_files::{HandoutVersions, ORIGINAL_FILES_ARCHIVE};

/// The provided libraries that the labs use.
const LIBRARY_SOURCES: [&str; 3] = ["labgob/src", "labrpc/src", "support/raft-storage/src"];
/// The folders with all provided crates other than the labs.
const FRAMEWORK_FOLDERS: [&str; 5] = ["labgob", "labrpc", "support", "tests", "tools"];
/// The crate through which all suites call Raft.
const RAFT_ADAPTER_FOLDER: &str = "tests/framework/cluster";
/// The folder of the crates in [`Lab::server_programs`].
const SERVER_PROGRAMS_FOLDER: &str = "tests/isolation";
/// The folder in a suite's crate with the tests that depend on the reference's design.
pub(crate) const WHITE_BOX_FOLDER: &str = "src/inside";
/// The maximum number of paths that a sentence names, and of files in one folder that a command
/// names.
const NAMED_PATHS_MAX: usize = 3;
/// The folder in which a learner's edits are saved before the provided files are restored.
const BACKUP_FOLDER: &str = "before-restore";

/// The changes to the provided files that the tests of some labs use.
#[derive(Debug, Default)]
pub(crate) struct ProvidedChanges {
    /// The deleted files that the learner writes, but whose paths the course prescribes.
    deleted_entry_points: Vec<PathBuf>,
    deleted: Vec<PathBuf>,
    /// The edited files through which the tests call a solution.
    edited_adapters: Vec<PathBuf>,
    /// The edited files that a solution calls.
    edited_libraries: Vec<PathBuf>,
    /// The other edited files of the suites, to which a learner may add tests.
    edited_tests: Vec<PathBuf>,
    /// The files and folders that together contain the edited adapters and libraries.
    to_restore: Vec<PathBuf>,
    /// A provided lab that has been edited, perhaps by copying the learner's own solution over it.
    edited_lab: Option<&'static Lab>,
    /// A name for the backup that is not in use yet.
    backup_folder: String,
}

impl ProvidedChanges {
    /// Finds the changes that concern the learner's `labs`.
    pub(crate) fn find(handout: &HandoutVersions<'_>, labs: &[&Lab]) -> Self {
        let mut changes =
            Self { backup_folder: unused_backup_folder(handout.root), ..Self::default() };
        let mut libraries = LIBRARY_SOURCES.map(PathBuf::from).to_vec();
        let is_used = |lab: &&Lab| {
            labs.contains(lab) || labs.iter().any(|own| own.prerequisites().any(|it| it == *lab))
        };
        for lab in course::LABS.iter().filter(is_used) {
            if labs.contains(&lab) {
                changes.deleted_entry_points.extend(deleted_entry_points(handout, lab));
                libraries.extend(lab.provided_paths());
            } else {
                libraries.push(Path::new(lab.solution_folder).join("src"));
            }
            let tests = lab.separate_tests_folder.map(PathBuf::from);
            for sources in calling_crates(lab).chain(tests).map(|folder| folder.join("src")) {
                changes.deleted.extend(handout.deleted_sources(&sources));
                let edited = handout.edited_sources(&sources).into_iter();
                let (adapters, tests): (Vec<_>, Vec<_>) =
                    edited.partition(|it| is_adapter(lab, it));
                changes.add_to_restore(&adapters, tests.is_empty().then_some(sources));
                changes.edited_adapters.extend(adapters);
                changes.edited_tests.extend(tests);
            }
        }
        for path in libraries {
            changes.deleted.extend(handout.deleted_sources(&path));
            let edited = handout.edited_sources(&path);
            let is_here = |lab: &&Lab| {
                !edited.is_empty() && path == Path::new(lab.solution_folder).join("src")
            };
            changes.edited_lab = changes.edited_lab.or(course::replaceable_labs().find(is_here));
            changes.add_to_restore(&edited, Some(path));
            changes.edited_libraries.extend(edited);
        }
        changes
    }

    /// Records that `files` must be restored. If they are many, `folder` stands for them.
    fn add_to_restore(&mut self, files: &[PathBuf], folder: Option<PathBuf>) {
        match folder.filter(|_| files.len() > NAMED_PATHS_MAX) {
            Some(folder) => self.to_restore.push(folder),
            None => self.to_restore.extend_from_slice(files),
        }
    }

    /// Adds the deleted files of all other crates, and the deleted manifests of the labs. Looking
    /// at so many files is worthwhile only after a failed build.
    pub(crate) fn add_all_deleted_files(&mut self, handout: &HandoutVersions<'_>) {
        let manifests = course::LABS.iter().map(|lab| {
            let folder = Path::new(lab.solution_folder);
            if handout.root.join(folder).exists() {
                folder.join("Cargo.toml")
            } else {
                folder.into()
            }
        });
        let paths = FRAMEWORK_FOLDERS.into_iter().map(PathBuf::from).chain(manifests);
        let deleted = paths.flat_map(|path| handout.deleted_sources(&path));
        self.deleted.extend(deleted.filter(|path| !path.starts_with(MY_TESTS_FOLDER)));
        // A folder sorts directly before its contents, and stands for them.
        self.deleted.sort();
        self.deleted.dedup_by(|later, earlier| later.starts_with(earlier));
        self.deleted_entry_points
            .retain(|file| !self.deleted.iter().any(|it| file.starts_with(it)));
    }

    /// Returns whether these changes can keep the tests from compiling with a correct solution.
    pub(crate) fn can_break_adapters(&self) -> bool {
        [&self.deleted_entry_points, &self.deleted, &self.edited_adapters]
            .iter()
            .any(|paths| !paths.is_empty())
    }

    /// Describes the files that must be restored. The second line of each warning says how.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for file in &self.deleted_entry_points {
            warnings.push(format!(
                "{} is missing, but the tests need it\n\
                 fix: put your version back, or get the handout's with `{}`",
                file.display(),
                add_missing_command(std::slice::from_ref(file))
            ));
        }
        if let Some(subject) = subject(&self.deleted, "is", "are") {
            warnings.push(format!(
                "the provided {subject} missing\nfix: run `{}`",
                add_missing_command(&self.deleted)
            ));
        }
        let edited = [&self.edited_adapters[..], &self.edited_libraries].concat();
        if let Some(subject) = subject(&edited, "has", "have") {
            let own_lab = self.edited_lab.map(|lab| {
                format!(
                    "\n     To test on your own {}, keep that crate in another folder, and add {}=folder.",
                    lab.solution,
                    lab.solution.to_uppercase()
                )
            });
            let (backup, paths) = (&self.backup_folder, quote_paths(&self.to_restore));
            // `mkdir` fails if the command is repeated, which would overwrite the backup.
            warnings.push(format!(
                "{subject} been changed, but grading uses the provided code\n\
                 fix: save your version and restore ours with `mkdir {backup} && tar -cf \
                 {backup}/mine.tar {paths} && tar -xzmof {ORIGINAL_FILES_ARCHIVE} {paths}`, and \
                 make your own code work with it{}",
                own_lab.unwrap_or_default()
            ));
        }
        warnings
    }

    /// Returns one line about the edited tests, which need not be restored.
    pub(crate) fn note_about_tests(&self) -> Option<String> {
        let files = list_paths(&self.edited_tests)?;
        Some(format!("grading ignores your changes to the tests in {files}"))
    }
}

/// Returns the folders of the provided crates that call the solution of `lab` for its tests.
pub(crate) fn calling_crates(lab: &Lab) -> impl Iterator<Item = PathBuf> + use<> {
    // Any further programs in the list belong to earlier labs.
    let program = lab.server_programs.last().map(|it| Path::new(SERVER_PROGRAMS_FOLDER).join(it));
    let of_raft = (lab.solution == "raft").then(|| RAFT_ADAPTER_FOLDER.into());
    of_raft.into_iter().chain([lab.suite_folder.into()]).chain(program)
}

/// Returns whether a file of the tests of `lab` connects them to the solution. The other files
/// contain or list tests.
fn is_adapter(lab: &Lab, file: &Path) -> bool {
    if lab.separate_tests_folder.is_some_and(|folder| file.starts_with(folder)) {
        return file.ends_with("src/interface.rs") || file.ends_with("src/solution.rs");
    }
    let of_tests = ["src/lib.rs", "src/main.rs", WHITE_BOX_FOLDER];
    !of_tests.iter().any(|path| file.starts_with(Path::new(lab.suite_folder).join(path)))
}

/// Returns the deleted files at which cargo starts to compile the library and programs of `lab`.
fn deleted_entry_points(handout: &HandoutVersions<'_>, lab: &Lab) -> Vec<PathBuf> {
    let sources = Path::new(lab.solution_folder).join("src");
    let programs = lab.programs.iter().map(|name| sources.join("bin").join(name));
    // Cargo also accepts a folder for a program.
    let programs = programs.filter(|folder| !handout.root.join(folder).join("main.rs").exists());
    let files = programs.map(|path| path.with_extension("rs")).chain([sources.join("lib.rs")]);
    files.flat_map(|file| handout.deleted_sources(&file)).collect()
}

/// Returns the shell command that takes these files and folders from the handout's archive. It
/// overwrites no file, in case the learner has put one back meanwhile.
fn add_missing_command(paths: &[PathBuf]) -> String {
    format!("tar -xzkmof {ORIGINAL_FILES_ARCHIVE} {}", quote_paths(paths))
}

fn quote_paths(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| quote_path(path)).collect::<Vec<_>>().join(" ")
}

/// Returns [`BACKUP_FOLDER`], with a number if the handout at `root` already has such a folder.
fn unused_backup_folder(root: &Path) -> String {
    let (mut name, mut number) = (BACKUP_FOLDER.to_owned(), 1);
    while root.join(&name).exists() {
        number += 1;
        name = format!("{BACKUP_FOLDER}-{number}");
    }
    name
}

/// Returns the start of a sentence about these paths, with the verb in the singular or the plural.
fn subject(paths: &[PathBuf], singular: &str, plural: &str) -> Option<String> {
    Some(format!("{} {}", list_paths(paths)?, if paths.len() == 1 { singular } else { plural }))
}

/// Names the first few paths, and counts the others. Returns `None` if there is no path.
fn list_paths(paths: &[PathBuf]) -> Option<String> {
    let mut names: Vec<_> =
        paths.iter().take(NAMED_PATHS_MAX).map(|path| path.display().to_string()).collect();
    if paths.len() > NAMED_PATHS_MAX {
        names.push(format!("{} more", paths.len() - NAMED_PATHS_MAX));
    }
    let last = names.pop()?;
    Some(if names.is_empty() { last } else { format!("{} and {last}", names.join(", ")) })
}
