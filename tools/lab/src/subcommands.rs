//! Subcommands that are implemented by separate programs in the same folder as `lab`, such as
//! `watch` and the staff's commands.

use std::{
    env, ffi::OsString, fs, io, os::unix::process::CommandExt, path::PathBuf, process::Command,
};

use runner::{
    build,
    exit::USAGE_ERROR,
    output::print_note,
    suites,
    workspace::{self, WorkspaceKind},
};

/// Each subcommand and the program that implements it.
const SUBCOMMAND_PROGRAMS: [(&str, &str); 14] = [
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

/// Returns the path that `program` would have in the folder of the running executable.
pub(crate) fn program_path(program: &str) -> io::Result<PathBuf> {
    Ok(env::current_exe()?.with_file_name(program))
}

/// Returns the part of `lab --help` that lists the available subcommands.
pub(crate) fn subcommands_help_text() -> String {
    let is_built = |program: &str| program_path(program).is_ok_and(|program| program.is_file());
    let subcommands: Vec<&str> = SUBCOMMAND_PROGRAMS
        .into_iter()
        .filter(|(_, program)| is_built(program))
        .map(|(subcommand, _)| subcommand)
        .collect();
    if subcommands.is_empty() {
        return String::new();
    }
    format!("More commands, each with its own --help: lab {}\n\n", subcommands.join(", lab "))
}

/// If this `lab` is an installed copy, without test suites in its folder, replaces this process
/// with the `lab` that `make` has built in the current workspace.
pub(crate) fn exec_workspace_lab() {
    let Some(built) = workspace_lab_executable() else { return };
    let error = Command::new(&built).args(env::args_os().skip(1)).exec();
    print_note(&format!("error: {} cannot be started: {error}", built.display()));
    std::process::exit(USAGE_ERROR.into());
}

/// Returns the path of the workspace's `lab` if that program should run instead of this process.
fn workspace_lab_executable() -> Option<PathBuf> {
    let program = env::current_exe().ok()?;
    let folder = program.parent()?;
    // Cargo writes `lab.d` next to the `lab` that it builds, so a build folder is recognized even
    // before the first suite is built.
    let is_build_artifact =
        |name: OsString| name == "lab.d" || name.to_string_lossy().ends_with("-suite");
    let has_suites =
        fs::read_dir(folder).ok()?.flatten().any(|entry| is_build_artifact(entry.file_name()));
    // Also keep running this `lab` if `LAB_SUITES` names another folder for the suites.
    if has_suites || suites::folder().ok()? != folder {
        return None;
    }
    let built =
        build::query_cargo_directories(&workspace::find_root()?).ok()?.target_dir.join("debug/lab");
    // If the workspace's `lab` is the running program, executing it again would loop forever.
    if built.canonicalize().is_ok_and(|built| built == program) {
        return None;
    }
    if !built.is_file() {
        print_note(
            "note: nothing is built in this workspace; `make test-PART` builds the programs that a part needs",
        );
    }
    built.is_file().then_some(built)
}

/// Replaces this process with another program, if the first argument is one of that program's
/// subcommands.
pub(crate) fn exec_external_subcommand() {
    let subcommand = env::args_os().nth(1).unwrap_or_default();
    let Some((subcommand, program)) =
        SUBCOMMAND_PROGRAMS.into_iter().find(|(known, _)| subcommand == *known)
    else {
        return;
    };
    let error = match program_path(program) {
        Ok(program) => Command::new(program).args(env::args_os().skip(1)).exec(),
        Err(error) => error,
    };
    let is_handout = |root: PathBuf| WorkspaceKind::of(&root) != WorkspaceKind::Reference;
    if program == "lab-staff" && workspace::find_root().is_some_and(is_handout) {
        print_note(&format!("error: `lab {subcommand}` is not part of a handout"));
        if subcommand.starts_with("grade") {
            print_note("  to see your points: make hand-in");
        }
        std::process::exit(USAGE_ERROR.into());
    }
    print_note(&format!(
        "error: `lab {subcommand}` needs the program {program}, which cannot be started: {error}"
    ));
    print_note(&format!("  to build it: cargo build --workspace --bin {program}"));
    std::process::exit(USAGE_ERROR.into());
}
