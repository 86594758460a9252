//! Says in plain words why a process has ended without a result.
//!
//! The Rust runtime reports a stack overflow and a failed allocation only on standard error, and
//! then aborts. So this module reads that output, which works on every system and in a sandbox.

use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

use nix::sys::signal::Signal;
use run_protocol::{Failure, RunSpec};

const STACK_OVERFLOW: &str = "stack overflow: the usual reasons are a recursion that never ends, \
    and a very large array in a local variable or a future";

/// The number of lines at the end of standard error that may come from the runtime.
const RUNTIME_LINES_MAX: usize = 4;

/// Returns whether the process has aborted.
pub(crate) fn is_abort(status: ExitStatus) -> bool {
    status.signal() == Some(Signal::SIGABRT as i32)
}

/// Describes the end of a process by its exit status alone.
pub(crate) fn describe_status(status: ExitStatus) -> String {
    match status.code() {
        Some(code) => format!(
            "the code called `std::process::exit({code})`, which ends the whole test with all its \
             servers"
        ),
        None if is_abort(status) => Failure::ABORT_TEXT.to_owned(),
        None => format!("the process ended with {status} without reporting a result"),
    }
}

/// Describes the end of a run that has exceeded its limit on memory.
pub(crate) fn describe_memory_limit() -> String {
    let gigabytes = RunSpec::MEMORY_BYTES_MAX / 1_000_000_000;
    format!("the code used more than {gigabytes} GB of memory, so the run was stopped")
}

/// Describes the fatal error that the runtime has reported at the end of `stderr`, if there is one.
pub(crate) fn describe_runtime_error(stderr: &str) -> Option<String> {
    let (_, report) = split_off_runtime_error(stderr);
    let line = report.lines().next()?;
    Some(match failed_allocation(line) {
        Some(bytes) => {
            format!("the code used too much memory: it could not get {bytes} more bytes")
        }
        None => STACK_OVERFLOW.to_owned(),
    })
}

/// Splits `stderr` into the code's own output and the runtime's report, which may be empty.
pub(crate) fn split_off_runtime_error(stderr: &str) -> (&str, &str) {
    let mut start = stderr.len();
    let mut lines = stderr.split_inclusive('\n').rev();
    // With `RUST_BACKTRACE`, a backtrace follows the report. Its lines are indented.
    let mut left = RUNTIME_LINES_MAX;
    while let Some(line) = lines.next().filter(|_| left > 0) {
        start -= line.len();
        left -= usize::from(!line.starts_with(' '));
        let line = line.trim_end();
        let is_overflow = line.starts_with("thread '") && line.ends_with("overflowed its stack");
        if is_overflow || failed_allocation(line).is_some() {
            return stderr.split_at(start);
        }
    }
    (stderr, "")
}

/// Returns the number of bytes, if the line reports a failed allocation.
fn failed_allocation(line: &str) -> Option<u64> {
    line.split_once("memory allocation of ")?.1.strip_suffix(" bytes failed")?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_words_of_the_runtime_name_an_error() {
        let overflow = "thread 'test' (71) has overflowed its stack\n\
                        fatal runtime error: stack overflow, aborting\n";
        assert_eq!(split_off_runtime_error(&format!("mine\n{overflow}")), ("mine\n", overflow));
        assert_eq!(describe_runtime_error(overflow).as_deref(), Some(STACK_OVERFLOW));
        assert_eq!(describe_runtime_error(&(overflow.to_owned() + &"mine\n".repeat(9))), None);
        let allocation = "memory allocation of 64 bytes failed\nstack backtrace:\n".to_owned()
            + &"   1: grow\n      at raft/src/log.rs:1:1\n".repeat(9);
        let described = describe_runtime_error(&allocation).expect("it is an error");
        assert!(described.contains("too much memory") && described.contains("64"), "{described}");
    }
}
