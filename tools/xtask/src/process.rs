//! Runs other programs, and turns their failures into exit codes.

use std::{
    fmt::Display,
    io::{self, Write},
    os::unix::process::{CommandExt, ExitStatusExt},
    path::Path,
    process::{Command, ExitCode, ExitStatus, Stdio},
};

use xtask::exit;

pub(crate) type Result<T = ()> = std::result::Result<T, Failure>;

/// The reason why a target stops.
pub(crate) struct Failure {
    pub(crate) code: u8,
    /// The error message, or `None` if another program has already explained the failure.
    message: Option<String>,
    /// The lines to print last.
    advice: Vec<String>,
}

impl Failure {
    pub(crate) fn new(code: u8, message: impl Display) -> Self {
        Self { code, message: Some(message.to_string()), advice: Vec::new() }
    }

    /// Adds lines that are printed last, unless the target recovers from the failure.
    pub(crate) fn with_advice(self, advice: Vec<String>) -> Self {
        Self { advice, ..self }
    }

    /// Adds a line after the advice, if there is one.
    pub(crate) fn with_last_line(mut self, line: Option<String>) -> Self {
        self.advice.extend(line);
        self
    }

    /// Returns a failure for a wrong command line.
    pub(crate) fn usage_error(message: impl Display) -> Self {
        Self::new(exit::USAGE_ERROR, message)
    }

    /// Prints the message, and returns the exit code.
    pub(crate) fn print_and_return_exit_code(self) -> ExitCode {
        if let Some(message) = self.message {
            print_to_stderr(format_args!("error: {message}"));
        }
        self.advice.iter().for_each(print_to_stderr);
        self.code.into()
    }
}

/// Prints a line on standard error. Unlike `eprintln`, it does not panic if the stream is closed.
pub(crate) fn print_to_stderr(line: impl Display) {
    writeln!(io::stderr(), "{line}").ok();
}

/// Prints a line on standard output. Unlike `println`, it does not panic if the stream is closed.
pub(crate) fn print(line: impl Display) {
    writeln!(io::stdout(), "{line}").ok();
}

/// Succeeds if `status` is a success, and otherwise fails with the exit code that a shell would
/// report for it.
pub(crate) fn require_success(status: ExitStatus) -> Result {
    match status.code().or(status.signal().map(|signal| 128 + signal)) {
        Some(0) => Ok(()),
        code => Err(Failure {
            code: code.and_then(|code| code.try_into().ok()).unwrap_or(1),
            message: None,
            advice: Vec::new(),
        }),
    }
}

/// Returns the failure for a program that cannot be started.
pub(crate) fn start_failure(command: &Command, error: &io::Error) -> Failure {
    Failure::new(
        exit::HARNESS_FAULT,
        format!("{} cannot be started: {error}", command.get_program().display()),
    )
}

/// Returns whether `program --version` succeeds.
pub(crate) fn is_installed(program: &str) -> bool {
    Command::new(program).arg("--version").output().is_ok_and(|output| output.status.success())
}

/// Returns whether this is a dry run and the program is not `lab` or one of its subcommands, which
/// stop by themselves.
fn is_left_out_of_dry_run(command: &Command) -> bool {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default();
    xtask::is_dry_run() && !program.to_string_lossy().starts_with("lab")
}

/// The ways in which the driver runs a command.
pub(crate) trait CommandRunExt {
    /// Runs the command and waits for it.
    fn run(&mut self) -> Result;
    /// Replaces this process with the command. Returns only if the command cannot be started.
    fn replace_process(&mut self) -> Result;
    /// Runs a build and returns its standard output. Every failure counts as a failed build.
    fn build_output(&mut self) -> Result<Vec<u8>>;
}

impl CommandRunExt for Command {
    fn run(&mut self) -> Result {
        if is_left_out_of_dry_run(self) {
            return Ok(());
        }
        require_success(self.status().map_err(|error| start_failure(self, &error))?)
    }

    fn replace_process(&mut self) -> Result {
        if is_left_out_of_dry_run(self) {
            return Ok(());
        }
        let error = self.exec();
        Err(start_failure(self, &error))
    }

    fn build_output(&mut self) -> Result<Vec<u8>> {
        let output =
            self.stderr(Stdio::inherit()).output().map_err(|error| start_failure(self, &error))?;
        require_success(output.status)
            .map_err(|failure| Failure { code: exit::BUILD_FAILED, ..failure })?;
        Ok(output.stdout)
    }
}
