//! Creates files that a test will execute.
//!
//! A child process writes each file. If the test opened it, a process that another thread starts at
//! that moment would inherit the descriptor, and executing the file would fail with `ETXTBSY`.

use std::{path::Path, process::Command};

/// Copies a program to the path `copy`.
///
/// # Panics
/// Panics if the program cannot be copied.
#[track_caller]
pub fn copy_program(program: impl AsRef<Path>, copy: impl AsRef<Path>) {
    run(Command::new("cp").args([program.as_ref(), copy.as_ref()]));
}

/// Writes a script that every user may execute. `text` includes the line with `#!`.
///
/// # Panics
/// Panics if the file cannot be written.
#[track_caller]
pub fn write_script(file: impl AsRef<Path>, text: impl AsRef<str>) {
    let write = r#"printf %s "$1" >"$2" && chmod 755 "$2""#;
    run(Command::new("sh").args(["-c", write, "sh", text.as_ref()]).arg(file.as_ref()));
}

#[track_caller]
fn run(command: &mut Command) {
    assert!(command.status().expect("it can be started").success(), "{command:?}");
}
