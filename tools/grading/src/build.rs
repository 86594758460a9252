//! Builds a submission offline, with our `Cargo.lock`, a time limit, and no access to secrets.
//!
//! Only a submission's Rust sources are used, so none of its code runs during the build. It cannot
//! supply a build script, a macro crate or Cargo configuration. However, `include_str!` could read
//! any file, and a constant could take forever to evaluate or fill the disk. The build is therefore
//! sandboxed and limited like a run, and starts from an empty environment.

use std::{
    collections::HashSet,
    ffi::OsString,
    fs, io,
    os::unix::{fs::PermissionsExt, process::ExitStatusExt},
    path::{Path, PathBuf},
    process::{ExitStatus, Output, Stdio},
    time::Duration,
};

use run_protocol::shell::quote_path;
use runner::{
    bar::Bar,
    build, family,
    machine::{MachineResource, describe_shortage_in_output},
};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    process::{ChildStderr, ChildStdout, Command},
};

use super::{
    cargo_settings::{
        CargoSettings, NEUTRAL_WORKING_DIRECTORY, registry_env_vars, user_cargo_home,
    },
    compiled_files::{CompiledFiles, DepInfoFiles, OwnSources},
    sandbox::{
        Capabilities, Limits, PROGRAM_FOLDERS, SETUP_FAILURE_MESSAGE, Sandbox, env_var_entry,
        inherited_env_vars, path_env_var, world_readable_folder,
    },
    scratch::{ScratchWorkspace, TARGET_FOLDER},
    text::{PartToKeep, shorten},
};

/// The maximum number of lines of compiler output shown to the student.
const COMPILER_OUTPUT_LINES_MAX: usize = 200;
const LINE_BYTES_MAX: usize = 1000;
/// The memory limit of each build process. The largest lab crate needs half a gigabyte of memory,
/// and its build writes files of a few megabytes.
const MEMORY_LIMIT_MB: u64 = 3072;
/// The size limit of each file that a build writes.
const FILE_SIZE_LIMIT_MB: u64 = 512;
/// The maximum number of processes in a build.
const PROCESSES_MAX: u64 = 4096;
/// Messages from the system, Cargo or the compiler that show that the machine lacks something.
const MISSING_RESOURCE_MESSAGES: [(&str, BuildResource); 5] = [
    ("No space left on device", BuildResource::Room),
    ("Disk quota exceeded", BuildResource::Room),
    // Every Cargo error about a missing crate mentions this flag.
    ("--offline", BuildResource::Crates),
    // Cargo has the archive of a crate, but cannot unpack it in the sandbox.
    ("error: failed to download", BuildResource::Crates),
    ("error: linker `", BuildResource::Linker),
];
/// The error messages when the build is denied access to its own files.
const ACCESS_DENIED_MESSAGES: [&str; 3] =
    ["Permission denied (os error", "Read-only file system (os error", SETUP_FAILURE_MESSAGE];
/// The signals that Cargo reports when the compiler hits a limit, with explanations for students.
const LIMIT_SIGNAL_EXPLANATIONS: [(&str, &str); 4] = [
    (
        "SIGXFSZ",
        "the compiler's output exceeded the file size limit; is there a huge `static` or `const`?",
    ),
    ("SIGXCPU", "the compiler exceeded its time limit; is there an endless macro or `const fn`?"),
    ("SIGABRT", "the compiler ran out of memory; is there a huge `const` or an endless macro?"),
    ("SIGKILL", "the compiler was killed, most likely because memory ran out"),
];
/// How Cargo and the C compiler report that a process of the build was ended by SIGKILL or SIGTERM.
const KILL_MESSAGES: [&str; 4] = ["signal: 9,", "signal: 15,", "with signal 9", "with signal 15"];
/// The environment variables passed on to a build.
const INHERITED_ENV_VARS: [&str; 5] = ["LANG", "LC_ALL", "LD_LIBRARY_PATH", "MALLOC_CONF", "TZ"];
/// The settings of the profile `dev` that are passed on. A student's compiled crates can be reused
/// only with the same values, and none of them changes what a program does.
const INHERITED_DEV_PROFILE_ENV_VARS: [&str; 5] = [
    "CARGO_INCREMENTAL",
    "CARGO_PROFILE_DEV_CODEGEN_UNITS",
    "CARGO_PROFILE_DEV_DEBUG",
    "CARGO_PROFILE_DEV_LTO",
    "CARGO_PROFILE_DEV_OPT_LEVEL",
];
/// Cargo's messages about a failure before or beside the compilation of any crate.
const TOOL_FAILURE_MESSAGES: [&str; 3] = [
    "error: failed to run custom build command",
    "error: failed to run `rustc`",
    "error: could not execute process",
];
/// What a C compiler prints if it cannot start the linker, or if a system library is missing.
const BROKEN_LINKER_MESSAGES: [&str; 3] = ["cannot find", "unable to find", "cannot execute"];

/// Why a build failed.
pub(super) enum BuildError {
    /// The submission does not compile. Contains the compiler's errors.
    Broken(String),
    /// The build failed in a way that either the submission or the machine may have caused.
    Doubtful { errors: String, cause: &'static str, was_killed: bool },
    /// The code uses this file, which is outside its own sources.
    OutsideFile(String),
    /// The build exceeded its time limit, for whatever reason.
    TimedOut(Duration),
    /// The machine lacks something that every build needs, which is not the submission's fault.
    /// Contains the missing resource and the line of the build's output that reports it.
    Lacking(BuildResource, String),
    /// The machine has another problem. Contains its description and a fix.
    Machine(String),
}

/// A resource that the machine must provide for a build.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BuildResource {
    Room,
    /// Permission to read the workspace and to write the cache.
    Access,
    /// The third-party crates, which must already be downloaded because a build has no network.
    Crates,
    Linker,
    /// Tools that can build the course's own code and the third-party crates.
    Toolchain,
}

impl BuildResource {
    /// Describes what a build in the folder `cache` is missing, and how to fix that.
    pub(super) fn describe_shortage(self, output: &str, cache: &Path) -> String {
        let cache = std::path::absolute(cache).unwrap_or_else(|_| cache.to_owned());
        let (what, fix) = match self {
            BuildResource::Room => {
                ("disk space", format!("rm -r {}", quote_path(&cache.join(TARGET_FOLDER))))
            }
            BuildResource::Access => (
                "access to files",
                format!(
                    "make {} and its contents writable for this user, or give `lab grade` a \
                     --cache that you own on a local disk",
                    cache.display()
                ),
            ),
            BuildResource::Crates => (
                "third-party crates",
                format!(
                    "run `CARGO_HOME={} cargo fetch` in the workspace of the tests",
                    quote_path(&user_cargo_home())
                ),
            ),
            BuildResource::Toolchain => (
                "a working toolchain",
                "the code that fails is not the submission's, so check Rust and the C compiler \
                 with `make doctor`, and any [crates] in the policy"
                    .to_owned(),
            ),
            BuildResource::Linker => {
                ("a linker", "install a C compiler, for example with `apt install gcc`".to_owned())
            }
        };
        format!("the machine lacks {what} for the build: {output}\nfix: {fix}")
    }
}

/// Returns the problem and its fix, if `error` means that this user cannot write to `cache`.
pub(super) fn describe_denied_access(error: &io::Error, cache: &Path) -> Option<String> {
    matches!(error.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem)
        .then(|| BuildResource::Access.describe_shortage(&error.to_string(), cache))
}

/// The Cargo profile of a build. Both have the same run-time checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Profile {
    /// The profile that needs the least time and memory to build everything.
    Grade,
    /// The profile of `make test-PART`, in which a workspace has already compiled most crates.
    Dev,
}

/// Runs Cargo in a scratch workspace.
pub(super) struct Builder<'a> {
    pub(super) scratch: &'a ScratchWorkspace,
    /// The scratch workspace to build: either the one with the submission, or the one in which the
    /// tests are built without the submission's code.
    pub(super) workspace: &'a Path,
    pub(super) capabilities: &'a Capabilities,
    pub(super) profile: Profile,
    pub(super) settings: &'a CargoSettings,
    /// Whether the policy has added crates to the manifests, which may have to be downloaded.
    pub(super) has_further_crates: bool,
    /// The crates whose compilation the submission can break.
    pub(super) affected_crates: HashSet<String>,
    /// The paths of the submission's files in the workspace.
    pub(super) submitted: &'a HashSet<PathBuf>,
    /// The folder for the compiler's temporary files.
    pub(super) folder: PathBuf,
    /// The CPU time limit of each process, which stops a compiler that never finishes.
    pub(super) cpu_time: Duration,
    /// The wall time limit of the whole build.
    pub(super) wall: Duration,
}

impl Builder<'_> {
    /// Builds the programs in `wanted` and copies them to the folder `programs`, where the next
    /// build cannot overwrite them.
    pub(super) async fn build(
        &self,
        wanted: &[&str],
        programs: &Path,
    ) -> io::Result<Result<(), BuildError>> {
        let deadline = tokio::time::Instant::now() + self.wall;
        let Ok(built) = tokio::time::timeout_at(deadline, self.compile(wanted)).await else {
            return Ok(Err(BuildError::TimedOut(self.wall)));
        };
        match built? {
            Ok(executables) => copy_executables(&executables, programs).map(Ok),
            Err(error) => Ok(Err(error)),
        }
    }

    /// Runs Cargo, and runs it again if the compiler or the linker was killed, or if it lacked
    /// crates that could then be fetched.
    async fn compile(&self, programs: &[&str]) -> io::Result<Result<Vec<PathBuf>, BuildError>> {
        let built = self.run_cargo(programs).await?;
        if matches!(built, Err(BuildError::Doubtful { was_killed: true, .. })) {
            return self.run_cargo(programs).await;
        }
        if !matches!(built, Err(BuildError::Lacking(BuildResource::Crates, _))) {
            return Ok(built);
        }
        match self.fetch_crates().await? {
            None => self.run_cargo(programs).await,
            Some(problem) if self.has_further_crates => Ok(Err(BuildError::Machine(problem))),
            Some(_) => Ok(built),
        }
    }

    /// Runs Cargo and returns the paths of the executables, or the build error.
    async fn run_cargo(&self, programs: &[&str]) -> io::Result<Result<Vec<PathBuf>, BuildError>> {
        let mut command = self.command()?;
        command.args(build::cargo_build_arguments(programs)).args(&self.settings.arguments);
        command.arg("--manifest-path").arg(self.workspace.join("Cargo.toml"));
        command.args((self.profile == Profile::Grade).then_some("--profile=grade"));
        command.args(["--offline", "--quiet"]);
        if !self.builds_tests_without_submission() {
            command.arg("--locked");
        }
        command.args(["--color=never", "--message-format=json"]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.kill_on_drop(true);
        let before = DepInfoFiles::list(&self.scratch.target)?;
        // If this future is dropped, the build is killed.
        let (mut child, group) = family::start(&mut command)?;
        let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let (messages, errors_text, status) =
            tokio::join!(read_cargo_messages(stdout), read_stderr(stderr), child.wait());
        drop(group);
        let (mut messages, status) = (messages?, status?);
        if let Some(error) = self.check_compiled_files(&mut messages, &before)? {
            return Ok(Err(error));
        }
        if status.success() {
            return Ok(Ok(built_executable_paths(&messages)));
        }
        let error = judge_failed_build(status, &messages, &errors_text?, &self.affected_crates);
        let may_lack_tool = !matches!(
            error,
            BuildError::Broken(_)
                | BuildError::Lacking(BuildResource::Crates | BuildResource::Room, _)
        );
        let hidden = if may_lack_tool { self.describe_hidden_tool().await? } else { None };
        Ok(Err(hidden.map_or(error, BuildError::Machine)))
    }

    /// Returns an error unless the labs' crates have used only their own sources. Removes the text
    /// of any other file from Cargo's `messages`.
    fn check_compiled_files(
        &self,
        messages: &mut [Value],
        before: &DepInfoFiles,
    ) -> io::Result<Option<BuildError>> {
        if self.builds_tests_without_submission() {
            return Ok(None);
        }
        let (target, workspace) = (&self.scratch.target, self.workspace);
        let sources = OwnSources { workspace, submitted: self.submitted };
        Ok(match sources.check(messages, before, &DepInfoFiles::list(target)?)? {
            CompiledFiles::Own => None,
            CompiledFiles::Outside(path) => Some(BuildError::OutsideFile(path)),
            CompiledFiles::Unknown(name) => Some(BuildError::Machine(format!(
                "the cache lacks the compiler's list of the source files of {name}\nfix: rm -r {}",
                quote_path(target)
            ))),
        })
    }

    /// Returns whether this builds the tests without the submission's code.
    fn builds_tests_without_submission(&self) -> bool {
        self.workspace == self.scratch.judge
    }

    /// Returns the folder in which Cargo puts the executables.
    fn executables_folder(&self) -> &PathBuf {
        if self.builds_tests_without_submission() {
            &self.scratch.tests
        } else {
            &self.scratch.target
        }
    }

    /// Returns a sandboxed Cargo command.
    fn command(&self) -> io::Result<Command> {
        let toolchain = self.find_toolchain_folder()?;
        let mut sandbox = self.sandbox(&toolchain);
        sandbox.disable_landlock_if_broken()?;
        sandbox.command(&cargo_path_in_toolchain(&toolchain), &self.environment(&toolchain))
    }

    /// Returns the environment variables of a build.
    pub(super) fn environment(&self, toolchain: &Path) -> Vec<(OsString, OsString)> {
        let mut environment = inherited_env_vars(&INHERITED_ENV_VARS);
        environment.extend([
            path_env_var(Some(toolchain.join("bin"))),
            env_var_entry("HOME", &self.folder),
            env_var_entry("TMPDIR", &self.folder),
            env_var_entry("CARGO_HOME", &self.settings.home),
            env_var_entry("CARGO_TARGET_DIR", self.executables_folder()),
            // The submission's workspace and the tests' workspace share intermediate artifacts,
            // because most of them are the same.
            env_var_entry("CARGO_BUILD_BUILD_DIR", &self.scratch.target),
        ]);
        environment.extend(registry_env_vars());
        if self.profile == Profile::Dev {
            environment.extend(inherited_env_vars(&INHERITED_DEV_PROFILE_ENV_VARS));
        }
        environment
    }

    /// Returns a sandbox that allows only the programs that a build starts.
    pub(super) fn sandbox_for_tools(&self, toolchain: &Path) -> Sandbox {
        // Keep the user's links to the system's tools, such as a `cc` that leads into `/opt`.
        let tools = PROGRAM_FOLDERS
            .iter()
            .flat_map(|folder| ["cargo", "cc", "ld"].map(|name| folder.join(name)))
            .filter(|tool| tool.is_symlink() && world_readable_folder(tool).is_some());
        Sandbox::new(self.capabilities, &self.folder)
            .with_working_directory(NEUTRAL_WORKING_DIRECTORY.as_ref())
            .allow_reading([toolchain])
            .allow_reading(tools)
    }

    fn sandbox(&self, toolchain: &Path) -> Sandbox {
        self.sandbox_for_tools(toolchain)
            .allow_reading([self.workspace])
            .allow_reading(&self.settings.readable)
            .allow_writing(&self.settings.locks)
            .allow_writing([&self.scratch.target, self.executables_folder()])
            // Cargo writes the lock file of the tests' workspace.
            .allow_writing(self.builds_tests_without_submission().then_some(self.workspace))
            .with_limits(self.limits())
    }

    /// Returns whether Landlock works for the test runs, but must be turned off for the build, and
    /// no private root hides the files instead.
    pub(super) fn loses_landlock(&self) -> io::Result<bool> {
        Ok(!self.capabilities.private_root
            && self.sandbox(&self.find_toolchain_folder()?).disable_landlock_if_broken()?)
    }

    fn limits(&self) -> Limits {
        let cpu_seconds = self.cpu_time.as_secs().clamp(60, 1_000_000);
        Limits {
            cpu_seconds,
            memory_mb: MEMORY_LIMIT_MB,
            file_mb: FILE_SIZE_LIMIT_MB,
            processes: PROCESSES_MAX,
        }
    }

    /// Returns the folder of the workspace's toolchain. A proxy such as rustup is resolved here,
    /// outside the build's sandbox.
    pub(super) fn find_toolchain_folder(&self) -> io::Result<PathBuf> {
        // Cluster jobs and nightly jobs often run with a PATH that lacks `rustc`.
        let usual = user_cargo_home().join("bin/rustc");
        let output = self
            .query_sysroot("rustc".as_ref())
            .or_else(|_| self.query_sysroot(&usual))
            .map_err(|error| {
            let usual = usual.display();
            io::Error::new(
                error.kind(),
                format!("there is no compiler: `rustc` is neither on PATH nor at {usual}: {error}"),
            )
        })?;
        let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if output.status.success() && !text.is_empty() {
            Ok(text.into())
        } else {
            Err(io::Error::other(format!(
                "rustc: {}",
                String::from_utf8_lossy(&output.stderr).trim()
            )))
        }
    }

    /// Runs `rustc --print sysroot` to find the toolchain's folder. The toolchain that the
    /// workspace pins is tried first. If rustup cannot provide it, the one in `RUSTUP_TOOLCHAIN` is
    /// used.
    fn query_sysroot(&self, rustc: &Path) -> io::Result<Output> {
        let command = || {
            let mut command = std::process::Command::new(rustc);
            command.args(["--print", "sysroot"]).current_dir(self.workspace).stdin(Stdio::null());
            command
        };
        let pinned = command().env_remove("RUSTUP_TOOLCHAIN").output()?;
        if pinned.status.success() { Ok(pinned) } else { command().output() }
    }
}

/// Returns the path of the toolchain's own `cargo`, or plain `cargo` if the toolchain has none.
pub(super) fn cargo_path_in_toolchain(toolchain: &Path) -> PathBuf {
    let own = toolchain.join("bin/cargo");
    if own.exists() { own } else { "cargo".into() }
}

/// Collects Cargo's JSON messages, and shows the number of compiled crates on a terminal.
async fn read_cargo_messages(stdout: Option<ChildStdout>) -> io::Result<Vec<Value>> {
    let Some(stdout) = stdout else { return Ok(Vec::new()) };
    let bar = Bar::with_unknown_length("crates compiled");
    let (mut lines, mut messages, mut compiled) =
        (BufReader::new(stdout).split(b'\n'), Vec::new(), 0);
    while let Some(line) = lines.next_segment().await? {
        let Ok(message) = serde_json::from_slice::<Value>(&line) else { continue };
        if message["reason"] == "compiler-artifact" && message["fresh"] == false {
            compiled += 1;
            bar.set_progress(compiled, String::new());
        }
        messages.push(message);
    }
    bar.clear();
    Ok(messages)
}

/// Reads all of Cargo's standard error as text.
async fn read_stderr(stderr: Option<ChildStderr>) -> io::Result<String> {
    let mut bytes = Vec::new();
    if let Some(mut stderr) = stderr {
        stderr.read_to_end(&mut bytes).await?;
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the paths of the executables that Cargo's JSON messages report.
fn built_executable_paths(messages: &[Value]) -> Vec<PathBuf> {
    messages
        .iter()
        .filter_map(|message| message["executable"].as_str().map(PathBuf::from))
        .collect()
}

/// Decides whether the submission or the machine made the build fail. Only an error that points to
/// a source line is certainly the submission's.
fn judge_failed_build(
    status: ExitStatus,
    messages: &[Value],
    stderr: &str,
    affected: &HashSet<String>,
) -> BuildError {
    if status.signal().is_some() {
        let fix = "fix: run the same command again";
        return BuildError::Machine(format!("cargo was killed during the build ({status})\n{fix}"));
    }
    let errors = match classify_build_failure(messages, stderr) {
        BuildError::Broken(errors) => errors,
        other => return other,
    };
    let (all, general) = (compiler_errors(messages.iter()), errors_without_source_line(messages));
    let output_of_tools = format!("{general}{stderr}");
    let was_killed = KILL_MESSAGES.iter().any(|text| output_of_tools.contains(text));
    if let Some(shortage) = describe_shortage_in_output(&output_of_tools, false) {
        BuildError::Machine(shortage)
    } else if let Some(line) = failure_of_our_code(messages, stderr, affected) {
        BuildError::Lacking(BuildResource::Toolchain, line)
    } else if all == general {
        BuildError::Doubtful { errors, cause: "no error points to a line of the code", was_killed }
    } else if MachineResource::from_error_message(&all).is_some() {
        BuildError::Doubtful {
            errors,
            cause: "the compiler reported a lack of resources",
            was_killed,
        }
    } else {
        BuildError::Broken(errors)
    }
}

/// Recognizes a missing resource in the output of a failed build. Cargo's `stderr` is shown as a
/// compile error only if the compiler reported none.
fn classify_build_failure(messages: &[Value], stderr: &str) -> BuildError {
    let general = errors_without_source_line(messages);
    let own = format!("{general}{stderr}");
    if let Some((_, need)) = MISSING_RESOURCE_MESSAGES.iter().find(|(words, _)| own.contains(words))
    {
        return BuildError::Lacking(
            *need,
            own.lines().next().unwrap_or_default().trim().to_owned(),
        );
    }
    let errors = compiler_errors(messages.iter());
    // Blame the machine for a denied file access only if the compiler reported no error in the
    // code. Such an error proves that the compiler could read the code.
    let denial =
        own.lines().find(|line| ACCESS_DENIED_MESSAGES.iter().any(|words| line.contains(words)));
    if let Some(line) = denial.filter(|_| errors == general) {
        return BuildError::Lacking(BuildResource::Access, line.trim().to_owned());
    }
    if !errors.is_empty() {
        return BuildError::Broken(truncate_compiler_output(&errors));
    }
    let beyond = LIMIT_SIGNAL_EXPLANATIONS.iter().find(|(signal, _)| stderr.contains(signal));
    BuildError::Broken(
        beyond.map_or_else(String::new, |(_, why)| format!("{why}\n\n"))
            + &truncate_compiler_output(stderr),
    )
}

/// Returns the line that reports the failure, if nothing in the submission can have caused it.
/// `affected` are the submitted crates and those that depend on them.
fn failure_of_our_code(
    messages: &[Value],
    stderr: &str,
    affected: &HashSet<String>,
) -> Option<String> {
    let mut failed = stderr.lines().filter_map(|line| {
        Some((line, line.strip_prefix("error: could not compile `")?.split('`').next()?))
    });
    let is_of_tool = |line: &&str| TOOL_FAILURE_MESSAGES.iter().any(|text| line.starts_with(text));
    let general = errors_without_source_line(messages);
    let is_of_linker = |line: &&str| {
        general.starts_with("error: linking with")
            && BROKEN_LINKER_MESSAGES.iter().any(|text| line.contains(text))
    };
    let line = (stderr.lines().find(is_of_tool))
        .or_else(|| general.lines().find(is_of_linker))
        .or_else(|| failed.find(|(_, name)| !affected.contains(*name)).map(|(line, _)| line));
    line.map(|line| shorten(line.trim(), PartToKeep::Start(LINE_BYTES_MAX)))
}

/// Returns the compiler's errors. Warnings are omitted, because they would flood the report.
fn compiler_errors<'a>(messages: impl Iterator<Item = &'a Value>) -> String {
    let serious =
        messages.map(|message| &message["message"]).filter(|message| message["level"] == "error");
    serious.filter_map(|message| message["rendered"].as_str()).collect()
}

/// Returns the compiler's errors that point to no source line. The others can quote any text from
/// the code.
fn errors_without_source_line(messages: &[Value]) -> String {
    let has_no_span =
        |message: &&Value| message["message"]["spans"].as_array().is_some_and(Vec::is_empty);
    compiler_errors(messages.iter().filter(has_no_span))
}

/// Returns the first line of the first error in the compiler's output.
pub(super) fn first_error(output: &str) -> &str {
    let errors = output.lines().find(|line| line.starts_with("error"));
    errors.or_else(|| output.lines().find(|line| !line.trim().is_empty())).unwrap_or_default()
}

/// Truncates compiler output to a readable length.
fn truncate_compiler_output(text: &str) -> String {
    let count = text.lines().count();
    let kept =
        if count <= COMPILER_OUTPUT_LINES_MAX { count } else { COMPILER_OUTPUT_LINES_MAX - 1 };
    let mut short: String = text
        .lines()
        .take(kept)
        .map(|line| shorten(line, PartToKeep::Start(LINE_BYTES_MAX)) + "\n")
        .collect();
    if kept < count {
        short += &format!("… {} more lines\n", count - kept);
    }
    short
}

/// Copies the executables and lets everyone execute them, because a run may have its own UID.
fn copy_executables(executables: &[PathBuf], programs: &Path) -> io::Result<()> {
    for executable in executables {
        let name = executable.file_name().ok_or_else(|| {
            io::Error::other("Cargo reported an executable whose path has no file name")
        })?;
        let program = programs.join(name);
        fs::copy(executable, &program)?;
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_dropped_and_long_errors_are_truncated() {
        let message = |level: &str| serde_json::json!({ "message": { "level": level, "rendered": format!("{level}!\n") } });
        assert_eq!(
            compiler_errors([message("warning"), message("error"), message("note")].iter()),
            "error!\n"
        );
        assert_eq!(truncate_compiler_output("a\nb\n"), "a\nb\n");
        assert!(truncate_compiler_output(&"x".repeat(50 << 20)).len() < 2 * LINE_BYTES_MAX);
        let long = truncate_compiler_output(&"x\n".repeat(1000));
        assert_eq!(long.lines().count(), COMPILER_OUTPUT_LINES_MAX);
        assert!(long.ends_with("… 801 more lines\n"), "{long}");
    }

    /// A full disk is not the submission's fault. However, a submission cannot fake a full disk by
    /// putting the system's message into its own compile error.
    #[test]
    fn machine_problems_are_not_compile_errors() {
        let error = |text: &str, spans: Value| serde_json::json!({ "message": { "level": "error", "rendered": text, "spans": spans } });
        let full = "error: failed to write lib.rmeta: No space left on device (os error 28)\n";
        assert!(matches!(
            classify_build_failure(&[error(full, serde_json::json!([]))], ""),
            BuildError::Lacking(BuildResource::Room, _)
        ));
        assert!(matches!(
            classify_build_failure(&[], full),
            BuildError::Lacking(BuildResource::Room, _)
        ));
        let denied = "error: failed to read `/mnt/c/Cargo.toml`\nCaused by:\n  Permission denied (os error 13)\n";
        assert!(matches!(
            classify_build_failure(&[], denied),
            BuildError::Lacking(BuildResource::Access, _)
        ));
        assert!(matches!(
            classify_build_failure(&[error(denied, serde_json::json!([{}]))], ""),
            BuildError::Broken(_)
        ));
        assert!(matches!(
            classify_build_failure(&[], &format!("{SETUP_FAILURE_MESSAGE}: /a cannot be mounted")),
            BuildError::Lacking(BuildResource::Access, _)
        ));
        let linker = error("error: linker `cc` not found\n", serde_json::json!([]));
        assert!(matches!(
            classify_build_failure(&[linker], ""),
            BuildError::Lacking(BuildResource::Linker, _)
        ));
        assert!(matches!(
            classify_build_failure(
                &[error(full, serde_json::json!([{}]))],
                "error: could not compile"
            ),
            BuildError::Broken(_)
        ));
    }

    #[test]
    fn a_failure_outside_the_submission_is_the_fault_of_the_machine() {
        let affected = HashSet::from(["raft".to_owned(), "raft-suite".to_owned()]);
        let linker = "error: linking with `cc` failed\n  = note: collect2: cannot find 'ld'\n";
        let error = |spans: Value| serde_json::json!({ "message": { "level": "error", "rendered": linker, "spans": spans } });
        let suite = "error: could not compile `raft-suite` (bin) due to 1 previous error";
        for (messages, stderr, is_ours) in [
            (vec![], "error: could not compile `libc` (build script)", true),
            (vec![], "error: could not compile `trace` (lib)", true),
            (vec![], "error: failed to run custom build command for `serde v1.0.0`", true),
            (vec![error(serde_json::json!([]))], suite, true),
            // The submission can put any text into an error that points to its code.
            (vec![error(serde_json::json!([{}]))], suite, false),
            (vec![], "error: could not compile `raft` (lib)", false),
            (vec![], "error: no bin target named `mrworker`", false),
        ] {
            let found = failure_of_our_code(&messages, stderr, &affected);
            assert_eq!(found.is_some(), is_ours, "{stderr}");
        }
    }

    #[test]
    fn a_build_that_was_killed_is_not_a_plain_compile_error() {
        let affected = HashSet::from(["raft".to_owned()]);
        let judge = |raw_status, messages: &[Value], stderr| {
            judge_failed_build(ExitStatus::from_raw(raw_status), messages, stderr, &affected)
        };
        assert!(matches!(judge(9, &[], ""), BuildError::Machine(_)));
        let killed = "error: could not compile `raft`\nCaused by: `rustc` (signal: 9, SIGKILL)";
        assert!(matches!(
            judge(101 << 8, &[], killed),
            BuildError::Doubtful { was_killed: true, .. }
        ));
        let error = |text| serde_json::json!({ "message": { "level": "error", "rendered": text, "spans": [{}] } });
        let unread = error("error: couldn't read `log.rs`: Too many open files (os error 24)");
        assert!(matches!(
            judge(101 << 8, &[unread], ""),
            BuildError::Doubtful { was_killed: false, .. }
        ));
        assert!(matches!(judge(101 << 8, &[error("error[E0308]")], ""), BuildError::Broken(_)));
    }

    #[test]
    fn a_resource_limit_that_kills_the_compiler_is_explained() {
        let output = "error: could not compile `raft`\nCaused by: `rustc` (signal: 25, SIGXFSZ: file size limit exceeded)";
        let BuildError::Broken(text) = classify_build_failure(&[], output) else {
            panic!("it is the code's fault")
        };
        assert!(
            text.starts_with("the compiler's output exceeded") && text.contains("signal: 25"),
            "{text}"
        );
    }

    /// Without quotes, the command would remove the folder `/home/ada/my`.
    #[test]
    fn the_advice_for_a_full_disk_removes_only_the_cache() {
        let advice = BuildResource::Room.describe_shortage("", "/home/ada/my labs/cache".as_ref());
        assert!(advice.ends_with("rm -r '/home/ada/my labs/cache/target'"), "{advice}");
    }
}
