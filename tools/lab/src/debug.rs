//! `lab debug`: one run of one test, in a debugger.
//!
//! The run happens in the suite's own process (`raft-suite debug TEST SEED`) rather than in a
//! child, and is never ended for being slow. The virtual clock stops at a breakpoint, so the run
//! has exactly the same events. The suite is built a second time, next to the usual build, with
//! full debug information and without optimisation.

use std::{
    env, io,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::Command,
};

use run_protocol::{TestCase, shell};
use runner::{
    build,
    exit::{BUILD_FAILED, HARNESS_FAULT, PASSED, USAGE_ERROR},
    output::{print_line, print_note},
    select::select,
    suites, workspace,
};
use tokio::runtime::Builder;

use crate::{cli, hints, running::plan::RequestError};

/// The subfolder of cargo's target folder that receives the programs built for a debugger. The
/// build directory stays the same, so third-party crates are not compiled again.
const DEBUGGER_TARGET_SUBFOLDER: &str = "debugger";
/// The functions that get breakpoints. A failing run calls the first, and every panic calls the
/// second.
const BREAKPOINTS: [&str; 2] = ["simulator::context::Sim::note_failure", "rust_panic"];
/// The commands that limit how deeply values are printed, because a server's `self` reaches the whole
/// network. lldb gets a lower limit, because it prints each field on a line of its own.
const GDB_DEPTH_LIMIT: &str = "set print max-depth 3";
const LLDB_DEPTH_LIMIT: &str = "settings set target.max-children-depth 2";

/// Replaces this process with the debugger. Returns only if no debugger is started.
pub(super) fn debug(args: &cli::DebugArgs) -> io::Result<u8> {
    let Some(root) = workspace::find_root() else {
        print_note("error: the current folder is not inside a workspace of the labs");
        return Ok(USAGE_ERROR);
    };
    let wanted = args
        .test
        .as_deref()
        .map_or_else(|| suites::all_suite_crates().collect(), suites::crates_for_pattern);
    let folder = if runner::is_dry_run() {
        Some(suites::folder()?)
    } else {
        build_for_debugging(&root, &build::programs_needed_by_suites(wanted))?
    };
    let Some(folder) = folder else { return Ok(BUILD_FAILED) };
    let built = suites::load_from_folder(&folder);
    let Some(test) = &args.test else {
        for suite in &built {
            print_line(&format!(
                "{} debug TEST SEED",
                shell::quote_path(&folder.join(&suite.name))
            ))?;
        }
        return Ok(PASSED);
    };
    let cases = match select(&suites::tests_in_suites(&built), std::slice::from_ref(test), true) {
        Ok(cases) => cases,
        Err(unmatched) => return Ok(RequestError::Unmatched(unmatched).print()),
    };
    let [case] = cases[..] else {
        let names = cases.iter().map(hints::unique_pattern).collect::<Vec<_>>().join(", ");
        return Ok(RequestError::Usage(format!(
            "only one test can be debugged at a time, but `{test}` matches {names}"
        ))
        .print());
    };
    runner::usage::exit_if_dry_run();
    let suite = built.iter().find(|suite| suite.listing.tests.contains(&case));
    let program = folder.join(suite.map_or("", |suite| &suite.name));
    if args.build_only {
        let (part, name) = (case.part, case.name);
        return print_line(&format!(
            "{} debug '{part}/{name}' {}",
            shell::quote_path(&program),
            args.seed
        ))
        .map(|()| PASSED);
    }
    exec_debugger(&program, &case, args.seed, &root)
}

/// Builds the programs and returns their folder, or `None` if the build fails.
fn build_for_debugging(root: &Path, programs: &[&str]) -> io::Result<Option<PathBuf>> {
    let directories = build::query_cargo_directories(root)?;
    let debug_target_dir = directories.target_dir.join(DEBUGGER_TARGET_SUBFOLDER);
    if !debug_target_dir.exists() {
        print_note("--- building for a debugger, which takes a minute or two the first time");
    }
    let building =
        build::build_for_debugger(root, programs, &directories.build_dir, &debug_target_dir);
    Builder::new_current_thread().enable_all().build()?.block_on(building)
}

/// Replaces this process with a debugger that runs `case` with `seed` in the suite `program`.
/// Returns only if no debugger can be started.
fn exec_debugger(program: &Path, case: &TestCase, seed: u64, root: &Path) -> io::Result<u8> {
    let Some((debugger, is_lldb)) = find_debugger() else {
        print_note("error: no debugger was found: neither gdb nor lldb can be started");
        print_note(
            "  fix: sudo apt-get install -y gdb (or name another debugger with DEBUGGER=program)",
        );
        return Ok(HARNESS_FAULT);
    };
    print_note(&format!(
        "--- {debugger}: type `run` to start; the debugger stops at your breakpoints, and where the test fails or panics"
    ));
    let mut command = Command::new(&debugger);
    command.current_dir(root);
    if is_lldb {
        command
            .args(
                BREAKPOINTS
                    .iter()
                    .flat_map(|stop| ["-o".to_owned(), format!("breakpoint set --name {stop}")]),
            )
            .args(["-o", LLDB_DEPTH_LIMIT, "--"]);
    } else {
        command.args([
            "-q",
            "-ex",
            "set breakpoint pending on",
            "-ex",
            "set print thread-events off",
            "-ex",
            GDB_DEPTH_LIMIT,
        ]);
        command
            .args(BREAKPOINTS.iter().flat_map(|stop| ["-ex".to_owned(), format!("break {stop}")]))
            .arg("--args");
    }
    command.arg(program).args([
        "debug",
        &format!("{}/{}", case.part, case.name),
        &seed.to_string(),
    ]);
    Err(command.exec())
}

/// Returns the debugger to use, and whether it takes lldb's options.
fn find_debugger() -> Option<(String, bool)> {
    let is_lldb = |name: &str| name.contains("lldb");
    if let Some(named) = env::var("DEBUGGER").ok().filter(|name| !name.is_empty()) {
        return Some((named.clone(), is_lldb(&named)));
    }
    let starts = |name: &&str| {
        Command::new(name).arg("--version").output().is_ok_and(|output| output.status.success())
    };
    let found = ["rust-gdb", "rust-lldb", "gdb", "lldb"].into_iter().find(starts)?;
    Some((found.to_owned(), is_lldb(found)))
}
