//! Copies the workspace with other crates in place of some labs.
//!
//! A workspace can have only one crate called `raft`, and cargo's `[patch]` does not apply to path
//! dependencies. Testing another Raft therefore needs a copy of the workspace.
//!
//! A copy shares cargo's build directory with the original. Cargo identifies a compiled crate by
//! its name, version, relative path and dependencies, and the copy uses that in two ways:
//!
//! * An unchanged crate is a symbolic link to the original. Both workspaces then build it from the
//!   same files, so it is compiled only once.
//! * Every other crate gets a dependency on an empty marker crate, whose version is unique to the
//!   copy. Cargo therefore never mistakes it, or a crate that depends on it, for the original.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use crate::{
    files::{self, FolderSynchronizer, OriginalPathByCopyPath},
    fingerprints::ChangedPackages,
    freshness::hash_of,
    targets::REAL_PROGRAMS_FOLDER,
};

const MANIFEST_FILE_NAME: &str = "Cargo.toml";
const MAPREDUCE_CRATE_NAME: &str = "mapreduce";
/// The paths in Lab 1's crate that a blank handout has too, besides the provided ones.
pub const MAPREDUCE_STARTING_PATHS: [&str; 2] = ["src/bin", "src/rpc.rs"];
/// The folder of the alternative solutions, which handouts lack.
const SOLUTIONS_FOLDER: &str = "tests/solutions";
/// Folders that no build reads.
const UNCOPIED_FOLDERS: [&str; 6] = [
    "cluster-data",
    "docs/book",
    "real/target",
    "tests/mutants",
    SOLUTIONS_FOLDER,
    STAND_IN_RAFT_FOLDER,
];
/// The name and folder of the empty crate whose version identifies a copy.
const MARKER_CRATE_NAME: &str = "workspace-copy-marker";
/// The crates, and folders of crates, that work the same whichever workspace compiled them. The
/// labs and their separate tests do too. Other crates, such as the handout generator, read files of their own workspace.
const FRAMEWORK_CRATE_FOLDERS: [&str; 18] = [
    "labgob",
    "labrpc",
    "support",
    "tests/framework",
    "tests/isolation/isolation-host",
    "tests/isolation/isolation-protocol",
    "tests/isolation/isolation-proxy",
    "tests/suites/ground-suite",
    "tools/check",
    "tools/course",
    "tools/lab",
    "tools/milestones",
    "tools/play",
    "tools/progress",
    "tools/runner",
    "tools/search",
    "tools/watch",
    "tools/xtask",
];

/// A crate that takes the place of a lab's solution.
#[derive(Clone, Debug)]
pub struct Replacement {
    /// The name of the crate, such as `raft`.
    pub name: &'static str,
    /// The crate's folder: absolute, or relative to the root of the workspace.
    pub folder: PathBuf,
}

impl Replacement {
    /// Returns whether the folder is not a whole crate, but has only the files that a student
    /// writes in a blank handout of Lab 1, and the workspace at `root` can add the others. A
    /// handout cannot, because its learner may have changed them.
    pub fn is_partial_mapreduce(&self, root: &Path) -> bool {
        let has = |path| root.join(&self.folder).join(path).is_file();
        self.name == MAPREDUCE_CRATE_NAME
            && has("src/lib.rs")
            && !has(MANIFEST_FILE_NAME)
            && root.join(REAL_PROGRAMS_FOLDER).is_dir()
    }
}

/// The folder of the in-memory log that replaces Raft in `make test-3A RAFT=stand-in`.
pub const STAND_IN_RAFT_FOLDER: &str = "tests/stand-in-raft";

/// Returns the folders of our replacements for the crate `name`, by their short names, as in
/// `RAFT=classic`. The folders are relative to the workspace at `root`.
pub fn alternative_solutions(root: &Path, name: &str) -> BTreeMap<String, PathBuf> {
    let entries = fs::read_dir(root.join(SOLUTIONS_FOLDER)).into_iter().flatten().flatten();
    let folders = entries.map(|entry| Path::new(SOLUTIONS_FOLDER).join(entry.file_name()));
    let with_short_name = |folder: PathBuf| {
        let short = folder.file_name()?.to_str()?.strip_suffix(&format!("-{name}"))?.to_owned();
        root.join(&folder).is_dir().then_some((short, folder))
    };
    folders.chain([STAND_IN_RAFT_FOLDER.into()]).filter_map(with_short_name).collect()
}

/// The folder, in the target folder, that has one folder for each copy.
pub const COPIES_FOLDER: &str = "with-labs";

/// Returns a name for the copy of the workspace with these replacements. The name is valid both as
/// a file name and as part of a package's version number.
pub fn copy_name(replacements: &[Replacement]) -> String {
    const NAME_LENGTH_MAX: usize = 150;
    let folders: Vec<_> = replacements.iter().map(|other| other.folder.to_string_lossy()).collect();
    let joined = folders
        .iter()
        .map(|folder| folder.trim_matches('/'))
        .collect::<Vec<_>>()
        .join("-")
        .replace('/', "-");
    let name: String = joined
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .take(NAME_LENGTH_MAX)
        .collect();
    if name == joined {
        return name;
    }
    format!("{name}-{:08x}", hash_of(&folders) >> 32)
}

/// The environment variable in which the driver passes [`describe_real_folders`] to `lab`.
pub const REAL_FOLDERS_VARIABLE: &str = "LAB_REAL_FOLDERS";

/// Returns a line for each replacement, with its source folder in the copy and its real one.
pub fn describe_real_folders(replacements: &[Replacement]) -> String {
    let line = |Replacement { name, folder }: &Replacement| {
        format!("{}/src/={}/\n", reference_solution_folder(name), folder.join("src").display())
    };
    replacements.iter().map(line).collect()
}

/// Returns the pairs of folders in a text from [`describe_real_folders`].
pub fn parse_real_folders(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter_map(|line| line.split_once('='))
}

/// The plan for a copy of the workspace.
#[derive(Debug)]
pub struct WorkspaceCopy {
    root: PathBuf,
    replaced: Vec<&'static str>,
    files: OriginalPathByCopyPath,
    /// Files that have no original, each with its text.
    generated: Vec<(PathBuf, String)>,
}

impl WorkspaceCopy {
    /// Lists the files of the workspace at `root` and of the replacements.
    ///
    /// # Errors
    /// Fails if a folder cannot be listed.
    pub fn new(root: &Path, replacements: &[Replacement]) -> io::Result<Self> {
        let replaced: Vec<_> = replacements.iter().map(|other| other.name).collect();
        let folders = || {
            UNCOPIED_FOLDERS
                .into_iter()
                .chain(replaced.iter().copied().map(reference_solution_folder))
        };
        let skip = |path: &Path| folders().any(|folder| path == Path::new(folder));
        let mut files = files::list_files_to_copy(root, Path::new(""), &skip)?;
        for replacement @ Replacement { name, folder } in replacements {
            if replacement.is_partial_mapreduce(root) {
                files.extend(provided_mapreduce_files(root)?);
            }
            files.extend(files::list_files_to_copy(
                &root.join(folder),
                Path::new(reference_solution_folder(name)),
                &|_| false,
            )?);
            // Like a submission, a replacement need not contain the files that the course provides.
            for path in course::lab_of_crate(name).into_iter().flat_map(course::Lab::provided_paths)
            {
                let original = root.join(&path);
                if original.is_file() && path.parent().is_some_and(|folder| folder.ends_with("src"))
                {
                    files.entry(path).or_insert(original);
                }
            }
        }
        let generated = Vec::from_iter(
            replaced.contains(&"kvraft").then(|| emptied_kvraft_example(&files)).flatten(),
        );
        files.retain(|name, _| generated.iter().all(|(generated, _)| generated != name));
        Ok(Self { root: root.to_owned(), replaced, files, generated })
    }

    /// Returns the files of the copy and their originals.
    pub fn files(&self) -> &OriginalPathByCopyPath {
        &self.files
    }

    /// Writes the copy into `folder`. `read` returns the content of an original, and may change it.
    ///
    /// `tag` must differ between the copies that are built in `build_dir`; see the
    /// [module's documentation](self).
    ///
    /// # Errors
    /// Fails if a file cannot be read or written.
    pub fn write(
        &self,
        folder: &Path,
        build_dir: &Path,
        tag: &str,
        read: &dyn Fn(&Path) -> io::Result<Vec<u8>>,
    ) -> io::Result<()> {
        let mut mirror = FolderSynchronizer::new(folder);
        // A crate is copied instead if the file system has no symbolic links.
        let mut linked = self.unchanged_crates(read);
        linked.retain(|name| mirror.link(name, &self.root.join(name)).is_ok());
        for (name, original) in &self.files {
            if linked.iter().any(|folder| name.starts_with(folder)) {
                continue;
            }
            let mut content = match read(original) {
                // The file has disappeared, so it was an editor's temporary file.
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                content => content?,
            };
            if name.ends_with(MANIFEST_FILE_NAME) {
                content =
                    self.adapt_manifest(name, &String::from_utf8_lossy(&content)).into_bytes();
            }
            mirror.write(name, &content)?;
        }
        for (name, text) in self.generated.iter().chain(&marker_crate_files(tag)) {
            mirror.write(name, text.as_bytes())?;
        }
        let mut changed = mirror.finish()?;
        // A linked crate is compiled for the original too, whose own record covers it.
        changed.retain(|path| !path.is_symlink());
        ChangedPackages::containing(folder, &changed).invalidate(folder, build_dir)
    }

    /// Returns the folders of the crates that may be linked and that `read` does not change.
    fn unchanged_crates(&self, read: &dyn Fn(&Path) -> io::Result<Vec<u8>>) -> Vec<&Path> {
        let is_unchanged = |folder: &&Path| {
            let mut files = self.files.iter().filter(|(name, _)| name.starts_with(folder));
            files.all(|(_, original)| read(original).ok() == fs::read(original).ok())
        };
        let manifests = self.files.keys().filter(|name| name.ends_with(MANIFEST_FILE_NAME));
        let crates = manifests.filter_map(|manifest| manifest.parent());
        crates.filter(|folder| self.may_be_linked(folder)).filter(is_unchanged).collect()
    }

    fn may_be_linked(&self, folder: &Path) -> bool {
        let is_lab_that_stays = course::replaceable_labs().any(|lab| {
            folder == Path::new(lab.solution_folder) && !self.replaced.contains(&lab.solution)
        });
        is_lab_that_stays || is_framework_crate(folder)
    }

    /// Returns the text that the manifest at the path `name` must have in the copy, so that the
    /// copy builds with the replacement crates.
    fn adapt_manifest(&self, name: &Path, manifest: &str) -> String {
        let is_in = |folder: &str| name.parent() == Some(Path::new(folder));
        if is_in("") || is_in(REAL_PROGRAMS_FOLDER) {
            return without_version_requirements(manifest);
        }
        let replaced_labs = self.replaced.iter().copied().filter_map(course::lab_of_crate);
        let mut white_box_suites =
            replaced_labs.flat_map(|lab| lab.known_to).copied().filter_map(course::lab_of_crate);
        let manifest = if white_box_suites.any(|lab| is_in(lab.suite_folder)) {
            without_white_box_tests(manifest)
        } else {
            manifest.to_owned()
        };
        with_marker_dependency(manifest, name)
    }
}

/// Returns whether the crate in this folder of the workspace is not a lab, and works the same
/// whichever workspace compiled it.
pub fn is_framework_crate(folder: &Path) -> bool {
    let is_listed =
        |folder: &Path| FRAMEWORK_CRATE_FOLDERS.iter().any(|listed| folder == Path::new(listed));
    let mut tests = course::LABS.iter().filter_map(|lab| lab.separate_tests_folder);
    is_listed(folder)
        || folder.parent().is_some_and(is_listed)
        || tests.any(|tests| folder == Path::new(tests))
}

/// Returns the files of the empty crate whose version identifies a copy.
fn marker_crate_files(tag: &str) -> [(PathBuf, String); 2] {
    let manifest = format!(
        "[package]\nname = \"{MARKER_CRATE_NAME}\"\nversion = \"0.0.0+{tag}\"\nedition = \"2024\"\n\n\
         [lib]\ntest = false\ndoctest = false\n"
    );
    let source = "//! The version of this crate identifies a copy of the workspace.\n".to_owned();
    [
        (Path::new(MARKER_CRATE_NAME).join(MANIFEST_FILE_NAME), manifest),
        (Path::new(MARKER_CRATE_NAME).join("src/lib.rs"), source),
    ]
}

/// Makes the crate whose manifest is at the path `name`, and its build script, depend on the
/// marker.
fn with_marker_dependency(manifest: String, name: &Path) -> String {
    let to_root = "../".repeat(name.components().count() - 1);
    let dependency = format!("{MARKER_CRATE_NAME}]\npath = \"{to_root}{MARKER_CRATE_NAME}\"\n");
    manifest + &format!("\n[dependencies.{dependency}\n[build-dependencies.{dependency}")
}

/// Returns the folder of the reference solution with this crate name.
fn reference_solution_folder(name: &'static str) -> &'static str {
    course::lab_of_crate(name).map_or(name, |lab| lab.solution_folder)
}

/// Returns the files that a student does not write in a blank handout of Lab 1: the programs, the
/// RPC module, the folder `given`, the examples and, as in grading, the reference's manifest.
fn provided_mapreduce_files(root: &Path) -> io::Result<OriginalPathByCopyPath> {
    let folder = Path::new(reference_solution_folder(MAPREDUCE_CRATE_NAME));
    let paths =
        [&MAPREDUCE_STARTING_PATHS[..], &["src/given", "examples", MANIFEST_FILE_NAME]].concat();
    let mut files = files::list_files_to_copy(&root.join(folder), folder, &|_| false)?;
    files.retain(|file, _| paths.iter().any(|path| file.starts_with(folder.join(path))));
    Ok(files)
}

/// Returns a file without tests to take the place of the example that uses the generic server of
/// the reference's `kvraft`. Returns `None` if that example has been removed or rewritten.
fn emptied_kvraft_example(files: &OriginalPathByCopyPath) -> Option<(PathBuf, String)> {
    const EMPTY: &str = "pub(crate) const CASES: &[simulator::Case] = &[];\n";
    let name = PathBuf::from("tests/suites/my-tests/src/lab_3b.rs");
    let example = fs::read_to_string(files.get(&name)?).ok()?;
    example.contains("kvraft::Server<").then(|| (name, EMPTY.to_owned()))
}

/// Turns off the tests that rely on the reference's design in the manifest of a suite.
pub fn without_white_box_tests(manifest: &str) -> String {
    manifest.replace(r#"default = ["inside"]"#, "default = []")
}

/// Removes the version requirements of path dependencies, because a replacement may have any
/// version.
fn without_version_requirements(manifest: &str) -> String {
    let adapt = |line: &str| match line.split_once(", version = \"") {
        Some((before, rest)) if before.contains("path = ") => {
            format!("{before}{}\n", rest.split_once('"').map_or("", |(_, after)| after))
        }
        _ => format!("{line}\n"),
    };
    manifest.lines().map(adapt).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_requirements_are_removed_only_from_path_dependencies() {
        let manifest = "version = \"0.1.0\"\r\na = { path = \"a\", version = \"0.1.0\" }\nb = { x = 1, version = \"2\" }\n";
        let expected =
            "version = \"0.1.0\"\na = { path = \"a\" }\nb = { x = 1, version = \"2\" }\n";
        assert_eq!(without_version_requirements(manifest), expected);
    }
}
