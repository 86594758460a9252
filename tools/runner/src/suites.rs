//! Finds the test programs (suites) and lists all their tests.
//!
//! A suite's program is named after its crate, such as `raft-suite`, and is in the same folder as
//! this program. Every file there whose name ends in `-suite` counts, so a custom suite does not
//! have to be registered anywhere.

use std::{
    env,
    fs::{self, File},
    io,
    os::{
        fd::AsRawFd,
        unix::{fs::MetadataExt, process::CommandExt},
    },
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Once, OnceLock},
};

use run_protocol::{
    LIST_ARGUMENT, TestCase, TestListing,
    course::{self, Lab, MY_TESTS_SUITE, is_my_test, lab_of_part},
};
use xtask::labs;

use crate::{exit::HARNESS_FAULT, machine, output::print_note, stale, workspace};

/// The environment variable that names another folder of suites.
const SUITES_VARIABLE: &str = "LAB_SUITES";

/// Returns the name of the suite crate that contains a part's tests. A part that belongs to no lab
/// gets the suite that tests the provided code, such as labrpc.
pub fn crate_for_part(part: &str) -> &'static str {
    lab_of_part(part).suite
}

/// Returns the crates of the current workspace whose tests a pattern may match.
pub fn crates_for_pattern(pattern: &str) -> Vec<&'static str> {
    if is_my_test(pattern) {
        return vec![MY_TESTS_SUITE];
    }
    suite_crates_of_labs(labs::needed_for_pattern(&workspace_root(), pattern))
}

/// Returns the crates with the tests of the current workspace, in the course's order.
pub fn all_suite_crates() -> impl Iterator<Item = &'static str> {
    let root = workspace_root();
    suite_crates_of_labs(
        course::foundation_and_labs().filter(|lab| lab.has_tests_in_workspace(&root)),
    )
    .into_iter()
}

/// Returns the current workspace, or else the one that this program was built from.
fn workspace_root() -> PathBuf {
    workspace::find_root().unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."))
}

/// Returns the suites of these labs. A suite that the editions share is listed once.
fn suite_crates_of_labs(labs: impl IntoIterator<Item = &'static Lab>) -> Vec<&'static str> {
    let mut crates = Vec::new();
    for lab in labs {
        if !crates.contains(&lab.suite) {
            crates.push(lab.suite);
        }
    }
    crates
}

/// A program with tests.
pub struct Suite {
    /// The program's file name, such as `raft-suite`.
    pub name: String,
    /// The list of tests that the program printed.
    pub listing: TestListing,
    location: PathBuf,
    image: OpenExecutable,
}

impl Suite {
    /// Returns a command that runs the program as it was when its tests were listed. A build may
    /// replace the file during a long series of runs, but all runs of one invocation should use the
    /// same code.
    pub fn command(&self) -> Command {
        self.image.note_if_replaced();
        let mut command = Command::new(&self.image.path);
        command.arg0(&self.location);
        command
    }

    /// Returns whether a build has replaced the program since its tests were listed.
    pub fn was_replaced(&self) -> bool {
        self.image.differs_from(&self.location)
    }

    /// Returns a source file that was changed after the program was built, if any. The program then
    /// does not contain those changes.
    pub fn source_changed_since_build(&self) -> Option<PathBuf> {
        stale::source_file_newer_than(&self.location)
    }
}

/// A suite's executable, kept open so that it can still be run after a build has replaced it.
struct OpenExecutable {
    path: PathBuf,
    file: File,
}

impl OpenExecutable {
    fn open(location: &Path) -> io::Result<OpenExecutable> {
        let file = File::open(location)?;
        // On Linux, this path refers to the open file even after the original is replaced or
        // deleted.
        let open = PathBuf::from(format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()));
        let path = if open.exists() { open } else { location.to_owned() };
        Ok(OpenExecutable { path, file })
    }

    fn differs_from(&self, other: &Path) -> bool {
        let stamp = |file: fs::Metadata| (file.len(), file.mtime(), file.mtime_nsec());
        self.file.metadata().map(stamp).ok() != fs::metadata(other).map(stamp).ok()
    }

    /// Without `/proc`, a rebuild replaces the program for all later runs. This function prints a
    /// note the first time that it detects a replaced program.
    fn note_if_replaced(&self) {
        static NOTED: Once = Once::new();
        if self.differs_from(&self.path) {
            NOTED.call_once(|| {
                print_note("note: the tests were rebuilt; the remaining runs use the new code");
            });
        }
    }
}

/// Returns the suites next to this program. They are queried once per process.
pub fn all() -> &'static [Suite] {
    static ALL: OnceLock<Vec<Suite>> = OnceLock::new();
    ALL.get_or_init(|| folder().map(|folder| load_from_folder(&folder)).unwrap_or_default())
}

/// Returns the tests of all suites, in the course's order.
pub fn cases() -> Vec<TestCase> {
    static CASES: OnceLock<Vec<TestCase>> = OnceLock::new();
    CASES.get_or_init(|| tests_in_suites(all())).clone()
}

/// Returns all tests of these suites. A test that every suite contains is listed once.
pub fn tests_in_suites(suites: &[Suite]) -> Vec<TestCase> {
    let mut cases: Vec<TestCase> = Vec::new();
    for case in suites.iter().flat_map(|suite| &suite.listing.tests) {
        if !cases.contains(case) {
            cases.push(*case);
        }
    }
    cases
}

/// Returns the suite that contains this test.
pub fn suite_containing(case: &TestCase) -> Option<&'static Suite> {
    all().iter().find(|suite| suite.listing.tests.contains(case))
}

/// Returns the folder of the suites.
///
/// # Errors
/// If the system does not report where this program is.
pub fn folder() -> io::Result<PathBuf> {
    if let Some(folder) = env::var_os(SUITES_VARIABLE).filter(|folder| !folder.is_empty()) {
        return Ok(folder.into());
    }
    let program = env::current_exe()?;
    Ok(program.parent().map_or_else(PathBuf::new, Path::to_owned))
}

/// Makes `command`, which runs `lab`, take its suites from `folder`.
pub fn set_suites_folder<'a>(
    command: &'a mut tokio::process::Command,
    folder: &Path,
) -> &'a mut tokio::process::Command {
    command.env(SUITES_VARIABLE, folder)
}

/// Returns the suites in a folder. They are queried in parallel, as each takes a few milliseconds.
pub fn load_from_folder(folder: &Path) -> Vec<Suite> {
    let pending: Vec<_> = find_suite_programs(folder)
        .into_iter()
        .map(|location| (request_listing(&location), location))
        .collect();
    let suites = pending.into_iter().filter_map(|(pending, location)| {
        let suite = pending.and_then(|request| request.wait(&location));
        suite.inspect_err(|error| report_unusable_suite(&location, &error.to_string())).ok()
    });
    suites.collect()
}

/// Reports a suite that could not be queried. The others remain usable, unless the machine lacks
/// the resources to start one, in which case the process exits.
fn report_unusable_suite(location: &Path, error: &str) {
    print_note(&format!("note: {} cannot list its tests: {error}", location.display()));
    if let Some(lack) = machine::describe_shortage_in_output(error, true) {
        print_note(&format!("error: {lack}"));
        std::process::exit(HARNESS_FAULT.into());
    }
}

/// Returns the files in `folder` whose names end in `-suite`, in the course's order.
fn find_suite_programs(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let is_suite = |path: &PathBuf| {
        path.is_file()
            && path.file_name().is_some_and(|name| name.to_string_lossy().ends_with("-suite"))
    };
    let mut programs: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(is_suite).collect();
    programs.sort_by_key(|path| {
        let name = file_name_string(path);
        (
            course::foundation_and_labs().position(|lab| lab.suite == name).unwrap_or(usize::MAX),
            name,
        )
    });
    programs
}

/// Returns the file name of `path` as a string.
fn file_name_string(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// A running process that was asked to list its tests.
struct TestListingProcess {
    image: OpenExecutable,
    child: std::process::Child,
}

/// Starts the suite at `location` with the argument that makes it list its tests.
fn request_listing(location: &Path) -> io::Result<TestListingProcess> {
    let image = OpenExecutable::open(location)?;
    let mut command = Command::new(&image.path);
    command.arg(LIST_ARGUMENT).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // Disable backtraces, because any error output is joined into one line.
    command.env("RUST_BACKTRACE", "0");
    Ok(TestListingProcess { image, child: command.spawn()? })
}

impl TestListingProcess {
    /// Waits for the process to exit, and parses its list of tests.
    fn wait(self, location: &Path) -> io::Result<Suite> {
        let output = self.child.wait_with_output()?;
        if !output.status.success() {
            let stderr = String::from_utf8_lossy(&output.stderr);
            let lines: Vec<&str> =
                stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
            return Err(io::Error::other(format!("{}: {}", output.status, lines.join(" "))));
        }
        let listing = TestListing::from_json(&String::from_utf8_lossy(&output.stdout));
        let listing = listing.map_err(io::Error::other)?;
        Ok(Suite {
            name: file_name_string(location),
            listing,
            location: location.to_owned(),
            image: self.image,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_select_their_suites() {
        assert_eq!(crates_for_pattern("2"), ["raft-suite"]);
        assert_eq!(crates_for_pattern("4"), ["shardctrler-suite", "shardkv-suite"]);
        assert_eq!(crates_for_pattern("3a/TestBasic3A"), ["kvraft-suite"]);
        assert_eq!(crates_for_pattern("TestBackup2B"), ["raft-suite"]);
        assert_eq!(crates_for_pattern("labrpc"), ["ground-suite"]);
        assert_eq!(crates_for_pattern("TestMine2B"), [MY_TESTS_SUITE]);
        assert_eq!(crates_for_pattern("raft1/3A"), ["raft-suite"]);
        assert_eq!(crates_for_pattern("Test.*2B"), all_suite_crates().collect::<Vec<_>>());
    }
}
