//! Building a submission: offline, with our `Cargo.lock`, without secrets around, and not for ever.
//!
//! Of a submission only Rust sources are there, so nothing of it runs during the build: no build script, no macro crate, no
//! cargo configuration. But `include_str!` could read any file, and a constant can be computed without end, or fill the disk. So the
//! build is confined and limited like a run, and its environment is made up from nothing.

use std::{
    fs, io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Output, Stdio},
    time::Duration,
};

use runner::{bar::Bar, build, family};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    process::{ChildStderr, ChildStdout, Command},
};

use super::{
    confine::{Confinement, GAP, Limits, Means, variable, variables},
    scratch::Scratch,
    text::{Keep, shorten},
};

/// So much of what the compiler says reaches the student.
const LINES_MAX: usize = 200;
const LINE_BYTES_MAX: usize = 1000;
/// What one process of the build may use. The largest crate of the labs takes half a gigabyte, and leaves files of some megabytes.
const MEMORY_MB: u64 = 3072;
const FILE_MB: u64 = 512;
const PROCESSES: u64 = 4096;
/// What the system, cargo and the compiler say when the machine lacks something.
const NEEDS: [(&str, Need); 4] = [
    ("No space left on device", Need::Room),
    ("Disk quota exceeded", Need::Room),
    // In each of its complaints that a crate is not there.
    ("--offline", Need::Crates),
    ("error: linker `", Need::Linker),
];
/// What the system says when the build may not use its own files.
const DENIALS: [&str; 2] = ["Permission denied (os error", "Read-only file system (os error"];
/// How cargo tells of a compiler that has reached a limit, and what that means to a student.
const BEYOND: [(&str, &str); 4] = [
    ("SIGXFSZ", "it would be larger than any program of these labs: is there a huge `static` or `const`?"),
    ("SIGXCPU", "the compiler does not come to an end: is there a macro or a `const fn` without one?"),
    (
        "SIGABRT",
        "the compiler has not enough memory for it: is there a huge `const`, or a macro without an end?",
    ),
    ("SIGKILL", "the compiler was killed, most likely for want of memory"),
];
/// What a build may know of our environment.
const VARIABLES: [&str; 5] = ["LANG", "LC_ALL", "CC", "LD_LIBRARY_PATH", "TZ"];

/// Why there are no programs.
pub(super) enum BuildError {
    /// The submission does not compile; what the compiler says.
    Broken(String),
    /// It took too long, for whatever reason.
    TimedOut(Duration),
    /// The machine lacks what every build needs, which says nothing of the submission; and the words that show it.
    Lacking(Need, String),
}

/// What a build needs of the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    Room,
    /// Permission to read the workspace and to write the cache.
    Access,
    /// The third-party crates: a build has no network.
    Crates,
    Linker,
}

impl Need {
    /// What is missing, and what fixes it.
    pub(super) fn describe(self, said: &str, scratch: &Scratch) -> String {
        let (what, fix) = match self {
            Need::Room => ("room on the disk", format!("rm -r {}", scratch.target.display())),
            Need::Access => {
                ("access to files", "--cache with a folder of your own on a local disk".to_owned())
            }
            Need::Crates => (
                "third-party crates",
                format!("CARGO_HOME={} cargo fetch, in the workspace of the tests", cargo_home().display()),
            ),
            Need::Linker => ("a linker", "apt install gcc, or what brings `cc` on this system".to_owned()),
        };
        format!("the machine lacks {what} to build it: {said}\nfix: {fix}")
    }
}

/// What builds.
pub(super) struct Builder<'a> {
    pub(super) scratch: &'a Scratch,
    /// Which of its workspaces; nothing of a submission is in that of the tests.
    pub(super) workspace: &'a Path,
    pub(super) means: &'a Means,
    /// For temporary files of the compiler.
    pub(super) folder: PathBuf,
    /// What one process may have of a processor: a compiler that does not come to an end.
    pub(super) processor: Duration,
    /// What all of it may take on the wall.
    pub(super) wall: Duration,
}

impl Builder<'_> {
    /// Builds these programs and copies them to `programs`, where the next build does not replace them.
    pub(super) async fn build(&self, wanted: &[&str], programs: &Path) -> io::Result<Result<(), BuildError>> {
        let deadline = tokio::time::Instant::now() + self.wall;
        let Ok(built) = tokio::time::timeout_at(deadline, self.cargo(wanted)).await else {
            return Ok(Err(BuildError::TimedOut(self.wall)));
        };
        match built? {
            Ok(executables) => copy(&executables, programs).map(Ok),
            Err(error) => Ok(Err(error)),
        }
    }

    /// The programs that were built, or what the compiler says.
    async fn cargo(&self, programs: &[&str]) -> io::Result<Result<Vec<PathBuf>, BuildError>> {
        let mut command = self.command()?;
        command.args(build::arguments(programs));
        command.args(["--profile=grade", "--offline", "--quiet"]);
        if !self.is_judge() {
            command.arg("--locked");
        }
        command.args(["--color=never", "--message-format=json"]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.kill_on_drop(true);
        // If nobody waits for the build any more, it is killed.
        let (mut child, group) = family::start(&mut command)?;
        let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
        let (messages, complaints, status) = tokio::join!(messages(stdout), text(stderr), child.wait());
        drop(group);
        let messages = messages?;
        Ok(if status?.success() {
            Ok(executables(&messages))
        } else {
            Err(build_error(&messages, &complaints?))
        })
    }

    fn is_judge(&self) -> bool {
        self.workspace == self.scratch.judge
    }

    /// Where the programs are left.
    fn target(&self) -> &PathBuf {
        if self.is_judge() { &self.scratch.tests } else { &self.scratch.target }
    }

    /// Cargo, as it may run here.
    fn command(&self) -> io::Result<Command> {
        let toolchain = self.toolchain()?;
        let cargo_home = cargo_home();
        let path = std::env::join_paths(
            std::iter::once(toolchain.join("bin"))
                .chain(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())),
        );
        let mut environment = variables(&VARIABLES);
        environment.extend([
            variable("PATH", path.unwrap_or_default()),
            variable("HOME", &self.folder),
            variable("TMPDIR", &self.folder),
            variable("CARGO_HOME", &cargo_home),
            variable("CARGO_TARGET_DIR", self.target()),
            // What the programs are made of is shared: most of it is the same.
            variable("CARGO_BUILD_BUILD_DIR", &self.scratch.target),
        ]);
        let mut confinement = self.confinement(&toolchain);
        confinement.drop_broken_landlock()?;
        confinement.command(&cargo_of(&toolchain), &environment)
    }

    fn confinement(&self, toolchain: &Path) -> Confinement {
        // Not all of cargo's home, because it also holds tokens.
        let cargos = ["registry", "git", "config.toml"].map(|name| cargo_home().join(name));
        Confinement::new(self.means, &self.folder)
            .starting_in(self.workspace)
            .reading([toolchain, self.workspace])
            .reading(cargos)
            .writing([&self.scratch.target, self.target()])
            // Its lock file.
            .writing(self.is_judge().then_some(self.workspace))
            .limited(self.limits())
    }

    /// Returns a note for staff if the build has to do without Landlock although the runs have it.
    pub(super) fn isolation_gap(&self) -> io::Result<Option<String>> {
        let is_dropped = self.confinement(&self.toolchain()?).drop_broken_landlock()?;
        Ok(is_dropped.then(|| {
            format!(
                "{GAP}Landlock does not work on the file system of the build, so a submission can read your files \
                 while it is compiled. Keep the cache (--cache) and Rust on a local disk"
            )
        }))
    }

    fn limits(&self) -> Limits {
        let cpu_seconds = self.processor.as_secs().clamp(60, 1_000_000);
        Limits { cpu_seconds, memory_mb: MEMORY_MB, file_mb: FILE_MB, processes: PROCESSES }
    }

    /// The folder of the compiler that this workspace wants. A proxy that chooses one is asked here, not in the build.
    fn toolchain(&self) -> io::Result<PathBuf> {
        // A cluster's jobs, and whatever starts at night, often have a PATH without it.
        let usual = cargo_home().join("bin/rustc");
        let output = self.sysroot("rustc".as_ref()).or_else(|_| self.sysroot(&usual)).map_err(|error| {
            let usual = usual.display();
            io::Error::new(
                error.kind(),
                format!("there is no compiler: `rustc` is neither on PATH nor {usual}: {error}"),
            )
        })?;
        let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if output.status.success() && !text.is_empty() {
            Ok(text.into())
        } else {
            Err(io::Error::other(format!("rustc: {}", String::from_utf8_lossy(&output.stderr).trim())))
        }
    }

    /// Asks a compiler for its folder. The version that the workspace pins comes first. If rustup
    /// cannot provide it, the toolchain in `RUSTUP_TOOLCHAIN` is used.
    fn sysroot(&self, rustc: &Path) -> io::Result<Output> {
        let command = || {
            let mut command = std::process::Command::new(rustc);
            command.args(["--print", "sysroot"]).current_dir(self.workspace).stdin(Stdio::null());
            command
        };
        let pinned = command().env_remove("RUSTUP_TOOLCHAIN").output()?;
        if pinned.status.success() { Ok(pinned) } else { command().output() }
    }
}

fn cargo_of(toolchain: &Path) -> PathBuf {
    let own = toolchain.join("bin/cargo");
    if own.exists() { own } else { "cargo".into() }
}

fn cargo_home() -> PathBuf {
    let named = std::env::var_os("CARGO_HOME").filter(|home| !home.is_empty()).map(PathBuf::from);
    // As cargo does: a nightly job may have no HOME, and has one all the same.
    named.unwrap_or_else(|| std::env::home_dir().unwrap_or_default().join(".cargo"))
}

/// What cargo tells programs. A terminal shows how many crates are compiled.
async fn messages(stdout: Option<ChildStdout>) -> io::Result<Vec<Value>> {
    let Some(stdout) = stdout else { return Ok(Vec::new()) };
    let bar = Bar::counting("crates compiled");
    let (mut lines, mut messages, mut compiled) = (BufReader::new(stdout).split(b'\n'), Vec::new(), 0);
    while let Some(line) = lines.next_segment().await? {
        let Ok(message) = serde_json::from_slice::<Value>(&line) else { continue };
        if message["reason"] == "compiler-artifact" && message["fresh"] == false {
            compiled += 1;
            bar.show(compiled, String::new());
        }
        messages.push(message);
    }
    bar.clear();
    Ok(messages)
}

async fn text(stderr: Option<ChildStderr>) -> io::Result<String> {
    let mut bytes = Vec::new();
    if let Some(mut stderr) = stderr {
        stderr.read_to_end(&mut bytes).await?;
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

fn executables(messages: &[Value]) -> Vec<PathBuf> {
    messages.iter().filter_map(|message| message["executable"].as_str().map(PathBuf::from)).collect()
}

/// Whose fault it is that nothing was built. Of `stderr`, cargo's own words count only where the compiler has none.
fn build_error(messages: &[Value], stderr: &str) -> BuildError {
    // What points to a line of code was said about the code, and may quote whatever stands there.
    let about_nothing = |message: &&Value| message["message"]["spans"].as_array().is_some_and(Vec::is_empty);
    let own = errors(messages.iter().filter(about_nothing)) + stderr;
    if let Some((_, need)) = NEEDS.iter().find(|(words, _)| own.contains(words)) {
        return BuildError::Lacking(*need, own.lines().next().unwrap_or_default().trim().to_owned());
    }
    let errors = errors(messages.iter());
    // If the compiler found an error in the code, it could read that code.
    let denial = own.lines().find(|line| DENIALS.iter().any(|words| line.contains(words)));
    if let Some(line) = denial.filter(|_| errors == self::errors(messages.iter().filter(about_nothing))) {
        return BuildError::Lacking(Need::Access, line.trim().to_owned());
    }
    if !errors.is_empty() {
        return BuildError::Broken(shortened(&errors));
    }
    let beyond = BEYOND.iter().find(|(signal, _)| stderr.contains(signal));
    BuildError::Broken(beyond.map_or_else(String::new, |(_, why)| format!("{why}\n\n")) + &shortened(stderr))
}

/// What the compiler says in earnest. A student's warnings would fill the report.
fn errors<'a>(messages: impl Iterator<Item = &'a Value>) -> String {
    let serious = messages.map(|message| &message["message"]).filter(|message| message["level"] == "error");
    serious.filter_map(|message| message["rendered"].as_str()).collect()
}

/// The first error in what the compiler says, in one line.
pub(super) fn first_error(said: &str) -> &str {
    let errors = said.lines().find(|line| line.starts_with("error"));
    errors.or_else(|| said.lines().find(|line| !line.trim().is_empty())).unwrap_or_default()
}

/// No more than people read.
fn shortened(text: &str) -> String {
    let count = text.lines().count();
    let kept = if count <= LINES_MAX { count } else { LINES_MAX - 1 };
    let mut short: String =
        text.lines().take(kept).map(|line| shorten(line, Keep::Start(LINE_BYTES_MAX)) + "\n").collect();
    if kept < count {
        short += &format!("… {} more lines\n", count - kept);
    }
    short
}

/// Everybody may execute the copies: a run may have a user of its own.
fn copy(executables: &[PathBuf], programs: &Path) -> io::Result<()> {
    for executable in executables {
        let name = executable.file_name().ok_or_else(|| io::Error::other("a program without a name"))?;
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
    fn only_errors_are_kept_and_not_too_many() {
        let message = |level: &str| serde_json::json!({ "message": { "level": level, "rendered": format!("{level}!\n") } });
        assert_eq!(errors([message("warning"), message("error"), message("note")].iter()), "error!\n");
        assert_eq!(shortened("a\nb\n"), "a\nb\n");
        assert!(shortened(&"x".repeat(50 << 20)).len() < 2 * LINE_BYTES_MAX);
        let long = shortened(&"x\n".repeat(1000));
        assert_eq!(long.lines().count(), LINES_MAX);
        assert!(long.ends_with("… 801 more lines\n"), "{long}");
    }

    /// A full disk is nobody's fault; to say so in an error of one's own helps nobody.
    #[test]
    fn what_the_machine_lacks_is_no_error_of_the_code() {
        let error = |text: &str, spans: Value| serde_json::json!({ "message": { "level": "error", "rendered": text, "spans": spans } });
        let full = "error: failed to write lib.rmeta: No space left on device (os error 28)\n";
        assert!(matches!(
            build_error(&[error(full, serde_json::json!([]))], ""),
            BuildError::Lacking(Need::Room, _)
        ));
        assert!(matches!(build_error(&[], full), BuildError::Lacking(Need::Room, _)));
        let denied =
            "error: failed to read `/mnt/c/Cargo.toml`\nCaused by:\n  Permission denied (os error 13)\n";
        assert!(matches!(build_error(&[], denied), BuildError::Lacking(Need::Access, _)));
        assert!(matches!(build_error(&[error(denied, serde_json::json!([{}]))], ""), BuildError::Broken(_)));
        let linker = error("error: linker `cc` not found\n", serde_json::json!([]));
        assert!(matches!(build_error(&[linker], ""), BuildError::Lacking(Need::Linker, _)));
        assert!(matches!(
            build_error(&[error(full, serde_json::json!([{}]))], "error: could not compile"),
            BuildError::Broken(_)
        ));
    }

    #[test]
    fn a_limit_that_is_reached_is_explained() {
        let said = "error: could not compile `raft`\nCaused by: `rustc` (signal: 25, SIGXFSZ: file size limit exceeded)";
        let BuildError::Broken(text) = build_error(&[], said) else { panic!("it is the code's fault") };
        assert!(text.starts_with("it would be larger") && text.contains("signal: 25"), "{text}");
    }
}
