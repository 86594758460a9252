//! The targets that test, lint, document and measure the whole project.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use course::{Edition, MY_TESTS_SUITE};
use xtask::{
    DRIVER_FOR_UNIT_TESTS_VARIABLE, OFFICIAL_TESTS_PREFIX,
    cargo::Metadata,
    exit,
    targets::{self, REAL_PROGRAMS_FOLDER, STAFF_TOOLS_FOLDER},
    workspace::WorkspaceKind,
};

use super::{
    all_suite_and_extra_programs,
    lab::{needs_my_tests_suite, test_options, test_patterns},
    playable_suite_and_extra_programs,
    teaching::{SLOW_STAFF_TESTS, slow_test_command},
};
use crate::{
    build::{BuildConfiguration, refuse_replacements, requested_crate_replacements},
    process::{
        CommandRunExt, Failure, Result, is_installed, print, print_to_stderr, require_success,
        start_failure,
    },
    request::{MakeInvocation, format_option},
};

/// The arguments that make `cargo test` skip the labs' tests. `lab test` runs those tests
/// afterwards, with better reports.
const SKIP_LAB_TESTS: [&str; 3] = ["--", "--skip", "::Test"];

/// The arguments that skip the cargo tests which would run `make test-PART` in a handout.
const SKIP_OFFICIAL_TESTS: [&str; 3] = ["--", "--skip", OFFICIAL_TESTS_PREFIX];

/// Returns the names of the labs and their libraries: all packages outside `tests` and `tools`.
fn packages_of_labs(Metadata { root, packages, .. }: &Metadata) -> impl Iterator<Item = &str> {
    let of_labs = packages.iter().filter(|package| {
        !["tests", "tools"].iter().any(|folder| package.folder.starts_with(root.join(folder)))
    });
    of_labs.map(|package| package.name.as_str())
}

/// Returns `cargo test` for the labs and their libraries.
fn test_command_for_labs(build: &BuildConfiguration) -> Command {
    let mut cargo = build.cargo_command("test");
    cargo.args(packages_of_labs(&build.metadata).map(|name| format_option("package", name)));
    cargo.arg("--no-fail-fast");
    cargo
}

/// Returns `cargo test` for all other packages that compile on this system.
fn test_command_for_other_packages(build: &BuildConfiguration) -> Command {
    let mut cargo = build.cargo_command("test");
    cargo.args(["--workspace", "--no-fail-fast"]);
    cargo.args(packages_of_labs(&build.metadata).map(|name| format_option("exclude", name)));
    // The host programs for ISOLATE=1 use seccomp, so they compile only on Linux.
    cargo.args((!cfg!(target_os = "linux")).then_some("--exclude=*host"));
    cargo
}

/// Implements `make test`: runs the official and quick extra tests, and then the cargo tests of the
/// labs and their libraries. These need no optional tool and no network except crates.io.
pub(crate) fn test(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::without_replacements(request)?;
    if env::var_os(DRIVER_FOR_UNIT_TESTS_VARIABLE).is_some() {
        return run_unit_tests_of_labs(&build, request);
    }
    let mut request = request.clone();
    if !request.args.iter().any(|arg| is_output_option(&arg.to_string_lossy())) {
        request.args.push("--format=summary".into());
    }
    print_to_stderr("[1/3] Building the labs and their tests");
    let mut lab_tests = all_labs_command(&build, &request)?;
    lab_tests.envs(env::current_exe().map(|driver| (DRIVER_FOR_UNIT_TESTS_VARIABLE, driver)));
    print_to_stderr("[2/3] Running the tests of the labs");
    lab_tests.replace_process()
}

/// Returns whether an option of `lab test` chooses the form of the output.
fn is_output_option(option: &str) -> bool {
    matches!(option.split('=').next(), Some("--format" | "--figure2" | "--verbose" | "-v"))
}

/// Runs the cargo tests of the labs and their libraries, and prints their output only if one fails.
/// `lab test` calls this twice: with `--no-run` beside its own runs, and again after they pass.
fn run_unit_tests_of_labs(build: &BuildConfiguration, request: &MakeInvocation) -> Result {
    print_to_stderr("[3/3] Running the unit tests of the labs and their libraries");
    // In the usual folder, cargo might replace Lab 1's programs while its tests are starting them.
    let mut cargo =
        test_command_for_labs(&build.in_target_dir(build.target_dir.join("unit-tests")));
    cargo.args(["--tests", "--quiet"]).args(&request.args).args(SKIP_OFFICIAL_TESTS);
    cargo.env_remove(DRIVER_FOR_UNIT_TESTS_VARIABLE);
    let output = cargo.output().map_err(|error| start_failure(&cargo, &error))?;
    if output.status.success() {
        print_to_stderr("The unit tests pass.");
    } else {
        print(String::from_utf8_lossy(&output.stdout));
        print_to_stderr(String::from_utf8_lossy(&output.stderr));
    }
    require_success(output.status)
}

/// Implements `make test-tools`: runs the cargo tests that `make test` leaves out. Those are the
/// tests of the framework and the tools, and the examples in the labs' documentation.
pub(crate) fn test_tools(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::without_replacements(request)?;
    let mut others = test_command_for_other_packages(&build);
    // These variables are meant for the labs' tests, but some cargo tests call `make` themselves.
    for name in ["MAKEFLAGS", "ARGS", "RUN", "RUNS", "SEED", "TEST"] {
        others.env_remove(name);
    }
    let of_others = others.args(SKIP_LAB_TESTS).run();
    test_command_for_labs(&build).arg("--doc").run().and(of_others)
}

/// Implements `make check-workspace`: runs all cargo tests, and then all tests of all labs.
pub(crate) fn check_workspace(request: &MakeInvocation) -> Result {
    request.run_targets(&["test-tools"])?;
    let build = BuildConfiguration::without_replacements(request)?;
    test_command_for_labs(&build).arg("--tests").args(SKIP_OFFICIAL_TESTS).run()?;
    let mut request = request.clone();
    if !request.has_arg("--extra") {
        request.args.push("--extra".into());
    }
    all_labs_command(&build, &request)?.replace_process()
}

/// Builds all suites, and returns the `lab test` command that runs them.
fn all_labs_command(build: &BuildConfiguration, request: &MakeInvocation) -> Result<Command> {
    let options = test_options(request)?;
    let mut names = all_suite_and_extra_programs(&["lab-search", "lab"]);
    names.extend(needs_my_tests_suite(request).then_some(MY_TESTS_SUITE));
    let mut lab = build.build_programs_for_run(&names)?.lab_command("test");
    let mut patterns = test_patterns(request, None, None);
    if patterns.is_empty() {
        let editions = match WorkspaceKind::current() {
            WorkspaceKind::Course(edition) => vec![edition],
            _ => Edition::ALL.into(),
        };
        patterns.extend(editions.into_iter().map(|edition| edition.year().to_owned()));
    }
    lab.args(options).args(patterns);
    Ok(lab)
}

/// Implements `make test-all`: runs `check-workspace`, and then the slow checks.
pub(crate) fn test_all(request: &MakeInvocation) -> Result {
    refuse_replacements(request)?;
    let is_present =
        |name: &&str| targets::all().any(|target| target.name == *name && target.is_present());
    let checks: Vec<&str> = targets::SLOW_CHECKS.into_iter().filter(is_present).collect();
    if !checks.is_empty() {
        print_to_stderr(
            "Some of these tests download packages with npm, pip and go, if those are installed.",
        );
    }
    request.run_targets(&["check-workspace"])?;
    request.with_settings(&["TEST=", "RUN=", "ARGS="]).run_targets(&checks)
}

/// Implements `make check-explore`: explores the scenarios of Labs 2 to 4 with one fault.
pub(crate) fn check_explore(request: &MakeInvocation) -> Result {
    let mut lab = BuildConfiguration::new(request)?
        .build_programs(&playable_suite_and_extra_programs(&["lab-search", "lab"]))?
        .lab_command("explore");
    lab.args(["--faults=1", "--seconds=120", "2", "3", "4"]).replace_process()
}

/// The variables that select the "classic" solution of every simulated lab.
const CLASSIC_STACK_SETTINGS: &[&str] = &[
    "RAFT=classic",
    "KVRAFT=classic",
    "SHARDCTRLER=classic",
    "SHARDKV=classic",
    "KVSRV1=classic",
    "KVRAFT1=classic",
    "SHARDKV1=classic",
];

/// The variables that select the solutions that are written as actors.
const ACTOR_STACK_SETTINGS: &[&str] =
    &["RAFT=actor", "KVSRV1=actor", "KVRAFT1=actor", "SHARDKV1=actor"];

/// Implements `make test-fixtures`. It checks that the tests need only a solution's interface, by
/// running them on solutions that share nothing else with the reference. `RAFT=stand-in` is tested
/// by `make check-handout`.
pub(crate) fn test_alternative_solutions(request: &MakeInvocation) -> Result {
    // `verdicts`, below, already runs Labs 2 to 4 once on the classic stack.
    if request.variable_text("RUNS") != "1" {
        let classic = request.with_settings(CLASSIC_STACK_SETTINGS).with_default("RUNS", "5");
        classic.run_targets(&["test-2", "test-3", "test-4"])?;
    }
    // The tests in `verdicts` call make themselves and choose their own number of runs, so they
    // must not inherit `RUNS`.
    slow_test_command(&BuildConfiguration::without_replacements(request)?, "verdicts")
        .env_remove("RUNS")
        .replace_process()
}

/// Implements `make lint-others`: checks the formatting, lints and unit tests of the alternative
/// solutions.
pub(crate) fn lint_alternative_solutions(request: &MakeInvocation) -> Result {
    let others = requested_crate_replacements(request)?;
    if others.is_empty() {
        return [CLASSIC_STACK_SETTINGS, ACTOR_STACK_SETTINGS]
            .into_iter()
            .try_for_each(|stack| request.with_settings(stack).run_targets(&["lint-others"]));
    }
    let packages: Vec<_> =
        others.iter().map(|other| format_option("package", other.name)).collect();
    let build = BuildConfiguration::new(request)?;
    build.cargo_command("fmt").args(&packages).arg("--check").run()?;
    build
        .cargo_command("clippy")
        .args(&packages)
        .args(["--quiet", "--all-targets", "--", "-D", "warnings"])
        .run()?;
    build
        .cargo_command("test")
        .args(&packages)
        .arg("--quiet")
        .args(SKIP_OFFICIAL_TESTS)
        .replace_process()
}

/// The cargo flags that select all the code of a workspace.
const WHOLE_WORKSPACE: [&str; 2] = ["--workspace", "--quiet"];

/// Returns the labs' workspace and, except in a handout, that of the real programs.
fn workspaces(request: &MakeInvocation) -> Result<Vec<BuildConfiguration>> {
    let mut workspaces = vec![BuildConfiguration::without_replacements(request)?];
    if Path::new(REAL_PROGRAMS_FOLDER).is_dir() {
        workspaces.push(BuildConfiguration::of_real_programs(request)?);
    }
    Ok(workspaces)
}

/// Implements `make verify`: checks formatting, lints and documentation.
pub(crate) fn verify(request: &MakeInvocation) -> Result {
    const DENY_WARNINGS: [&str; 3] = ["--", "-D", "warnings"];
    let workspaces = workspaces(request)?;
    print_to_stderr("Checking the formatting");
    for build in &workspaces {
        build.cargo_command("fmt").args(["--all", "--check"]).run()?;
    }
    print_to_stderr("Checking the lints");
    for build in &workspaces {
        build
            .cargo_command("clippy")
            .args(WHOLE_WORKSPACE)
            .arg("--all-targets")
            .args(DENY_WARNINGS)
            .run()?;
    }
    // `--all-targets` leaves out the tests that `cargo test` does not run by default.
    if Path::new(STAFF_TOOLS_FOLDER).is_dir() {
        let labs = &workspaces[0];
        let tests = SLOW_STAFF_TESTS.map(|name| format_option("test", name));
        labs.cargo_command("clippy").args(WHOLE_WORKSPACE).args(tests).args(DENY_WARNINGS).run()?;
    }
    print_to_stderr("Checking the documentation");
    workspaces.iter().try_for_each(|build| {
        let mut cargo = build.cargo_command("doc");
        cargo.args(WHOLE_WORKSPACE).arg("--no-deps").env("RUSTDOCFLAGS", "-D warnings").run()
    })
}

/// Implements `make fix`: applies the fixes of clippy and rustfmt.
pub(crate) fn fix(request: &MakeInvocation) -> Result {
    workspaces(request)?.iter().try_for_each(|build| {
        let fixes = ["--all-targets", "--fix", "--allow-dirty", "--allow-staged"];
        build.cargo_command("clippy").args(WHOLE_WORKSPACE).args(fixes).run()?;
        build.cargo_command("fmt").arg("--all").run()
    })
}

/// Implements `make bench`: measures RPCs, commits per second, and the cost of long logs.
pub(crate) fn run_benchmarks(request: &MakeInvocation) -> Result {
    BuildConfiguration::without_replacements(request)?
        .cargo_command("bench")
        .args(["--workspace", "--bench", "*"])
        .run()?;
    if Path::new(REAL_PROGRAMS_FOLDER).is_dir() {
        request.with_settings(&["ARGS="]).run_targets(&["bench-peers"])
    } else {
        Ok(())
    }
}

/// Implements `make bench-build`: compares build times with an earlier commit.
pub(crate) fn compare_build_times(request: &MakeInvocation) -> Result {
    refuse_replacements(request)?;
    let base = request.require("BASE", "make bench-build BASE=commit [ROUNDS=3]")?;
    let settings = ["ROUNDS", "PARTS"].map(|name| request.get(name).unwrap_or_default());
    Command::new(".ci/bench-build").arg(base).args(settings).replace_process()
}

/// Implements `make docs`: builds the documentation as a book with interactive pages.
pub(crate) fn build_documentation(request: &MakeInvocation) -> Result {
    const START_PAGE: &str = "docs/book/index.html";
    if !is_installed("python3") {
        return Err(Failure::new(
            exit::HARNESS_FAULT,
            "`make docs` needs python3; fix: sudo apt install python3",
        ));
    }
    let build = BuildConfiguration::without_replacements(request)?;
    let programs =
        build.build_programs(&playable_suite_and_extra_programs(&["lab", "lab-play"]))?;
    Command::new(find_or_install_mdbook(&build)?).args(["build", "docs"]).run()?;
    Command::new("python3").args(["docs/links.py", "copy"]).run()?;
    fs::create_dir_all("docs/book/play").map_err(|error| {
        Failure::new(exit::HARNESS_FAULT, format!("cannot create docs/book/play: {error}"))
    })?;
    for part in Edition::default().labs().filter(|lab| lab.is_playable()).flat_map(|lab| lab.parts)
    {
        let mut play = programs.lab_command("play");
        // The page of part 2A, which readers see first, lets them combine two faults.
        play.args((*part == "2A").then_some("--faults=2"));
        let schedule = PathBuf::from(format!("docs/pages/{part}.schedule"));
        play.args(schedule.exists().then(|| format_option("schedule", schedule)));
        play.args([&format!("--save=docs/book/play/{part}.html"), "--", part]).run()?;
    }
    print(START_PAGE);
    let has_display = ["DISPLAY", "WAYLAND_DISPLAY"]
        .iter()
        .any(|name| env::var_os(name).is_some_and(|value| !value.is_empty()));
    if has_display || cfg!(target_os = "macos") {
        // The book is built and its path is printed, so a missing browser is not a failure.
        Command::new(if cfg!(target_os = "macos") { "open" } else { "xdg-open" })
            .arg(START_PAGE)
            .status()
            .ok();
    }
    Ok(())
}

/// Returns the path of an mdBook 0.5 executable, after installing it in the target folder if none
/// is found. The book's preprocessor works only with that version.
fn find_or_install_mdbook(build: &BuildConfiguration) -> Result<PathBuf> {
    let own = build.target_dir.join("mdbook");
    let is_suitable = |program: &PathBuf| {
        Command::new(program)
            .arg("--version")
            .output()
            .is_ok_and(|output| output.stdout.starts_with(b"mdbook v0.5."))
    };
    if let Some(program) = ["mdbook".into(), own.join("bin/mdbook")].into_iter().find(is_suitable) {
        return Ok(program);
    }
    print_to_stderr(format_args!(
        "Installing mdBook 0.5 in {}. This takes a few minutes, once.",
        own.display()
    ));
    build
        .cargo_command("install")
        .args(["mdbook", "--version=^0.5", "--locked"])
        .arg(format_option("root", &own))
        .build_output()?;
    Ok(own.join("bin/mdbook"))
}
