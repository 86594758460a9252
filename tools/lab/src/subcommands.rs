//! Subcommands that are separate programs next to this one, such as `watch` and the staff's
//! commands.

use std::{
    env, ffi::OsString, fs, io, os::unix::process::CommandExt, path::PathBuf, process::Command,
};

use runner::{build, exit::USAGE, output::note, suites, workspace};

/// Each subcommand and the program that implements it.
const PROGRAMS: [(&str, &str); 14] = [
    ("play", "lab-play"),
    ("watch", "lab-watch"),
    ("explore", "lab-search"),
    ("shrink", "lab-search"),
    ("check", "lab-check"),
    ("hand-in", "lab-hand-in"),
    ("handout", "lab-staff"),
    ("grade", "lab-staff"),
    ("grade-all", "lab-staff"),
    ("grade-accept", "lab-staff"),
    ("grade-compare", "lab-staff"),
    ("grade-step", "lab-staff"),
    ("statistics", "lab-staff"),
    ("zoo", "lab-staff"),
];

/// Returns the expected path of a program next to this one.
pub(crate) fn program_path(program: &str) -> io::Result<PathBuf> {
    Ok(env::current_exe()?.with_file_name(program))
}

/// Returns the part of `lab --help` that lists the available subcommands.
pub(crate) fn help() -> String {
    let is_built = |program: &str| program_path(program).is_ok_and(|program| program.is_file());
    let subcommands: Vec<&str> = PROGRAMS
        .into_iter()
        .filter(|(_, program)| is_built(program))
        .map(|(subcommand, _)| subcommand)
        .collect();
    if subcommands.is_empty() {
        return String::new();
    }
    format!("More commands, each with its own --help: lab {}\n\n", subcommands.join(", lab "))
}

/// Replaces an installed `lab`, which has no tests next to it, with the one that `make` has built
/// in the current workspace.
pub(crate) fn exec_workspace_lab() {
    let Some(built) = workspace_lab() else { return };
    let error = Command::new(&built).args(env::args_os().skip(1)).exec();
    note(&format!("error: {} cannot be started: {error}", built.display()));
    std::process::exit(USAGE.into());
}

fn workspace_lab() -> Option<PathBuf> {
    let program = env::current_exe().ok()?;
    let folder = program.parent()?;
    // A program that cargo has built has a dependency list next to it, even before the first suite
    // is built.
    let is_build_artifact =
        |name: OsString| name == "lab.d" || name.to_string_lossy().ends_with("-suite");
    let has_suites =
        fs::read_dir(folder).ok()?.flatten().any(|entry| is_build_artifact(entry.file_name()));
    // The caller may have specified another folder for the suites.
    if has_suites || suites::folder().ok()? != folder {
        return None;
    }
    let built = build::directories(&workspace::find()?).ok()?.target_dir.join("debug/lab");
    // If this is that program, it must not replace itself forever.
    if built.canonicalize().is_ok_and(|built| built == program) {
        return None;
    }
    if !built.is_file() {
        note(
            "note: nothing is built in this workspace; `make test-2A` builds what that part needs",
        );
    }
    built.is_file().then_some(built)
}

/// Replaces this process with another program, if the first argument is one of that program's
/// subcommands.
pub(crate) fn exec_external_subcommand() {
    let subcommand = env::args_os().nth(1).unwrap_or_default();
    let Some((subcommand, program)) = PROGRAMS.into_iter().find(|(known, _)| subcommand == *known)
    else {
        return;
    };
    let error = match program_path(program) {
        Ok(program) => Command::new(program).args(env::args_os().skip(1)).exec(),
        Err(error) => error,
    };
    note(&format!(
        "error: `lab {subcommand}` needs the program {program}, which cannot be started: {error}"
    ));
    note(&format!("  to build it: cargo build --workspace --bin {program}"));
    std::process::exit(USAGE.into());
}
