//! The targets that run and debug the tests of a lab.

use std::{env, ffi::OsString, fs, path::Path, process::Command};

use course::{Edition, Lab, MY_TESTS_SUITE};
use xtask::{labs, workspace::WorkspaceKind};

use super::{playable_suite_and_extra_programs, suite_programs};
use crate::{
    build::{
        BuildConfiguration, BuiltPrograms, refuse_replacements, replacement_examples,
        warn_about_grading,
    },
    help::with_own_examples,
    process::{CommandRunExt, Failure, Result, print_to_stderr},
    request::MakeInvocation,
};

/// Returns the labs in this workspace that a name such as `2A`, `4` or `2026` selects.
fn labs_selected_by(part: &str) -> impl Iterator<Item = &'static Lab> {
    labs::in_current_workspace()
        .filter(move |lab| lab.has_part_selected_by(part) || lab.edition.year() == part)
}

/// Returns the names of the suite programs that test `part`, followed by the program names in
/// `more`.
fn suite_and_extra_programs(part: &str, more: &[&'static str]) -> Vec<&'static str> {
    [&suite_programs(labs_selected_by(part)), more].concat()
}

/// Returns the names of the suite programs that may contain the test in the variable `TEST`,
/// followed by the program names in `more`.
fn suites_for_test_and_extra_programs(
    request: &MakeInvocation,
    more: &[&'static str],
) -> Vec<&'static str> {
    let test = request.variable_text("TEST");
    if course::is_my_test(&test) {
        return [&[MY_TESTS_SUITE], more].concat();
    }
    [&suite_programs(labs::needed_for_pattern(Path::new("."), &test).into_iter()), more].concat()
}

/// Prepares the build for a command that runs the test in the variable `TEST` only a few times.
fn build_for_one_run(request: &MakeInvocation) -> Result<BuildConfiguration> {
    let mut build = BuildConfiguration::new(request)?;
    if let [lab] = labs::needed_for_pattern(Path::new("."), &request.variable_text("TEST"))[..] {
        build.prefer_quick_edits(lab);
    }
    Ok(build)
}

/// Returns the test patterns in the variable `TEST`, or `default` if it is unset. Each pattern in
/// `TEST` gets the prefix `part/`, because otherwise it could match similarly named tests of other
/// labs, whose suites are not built.
pub(super) fn test_patterns(
    request: &MakeInvocation,
    part: Option<&str>,
    default: Option<&str>,
) -> Vec<String> {
    let prefix = part.map(|part| format!("{part}/")).unwrap_or_default();
    let named: Vec<_> = request
        .variable_text("TEST")
        .split_whitespace()
        .map(|test| format!("{prefix}{test}"))
        .collect();
    if named.is_empty() { default.into_iter().map(str::to_owned).collect() } else { named }
}

/// Returns the options of `lab test`, up to and including `--`.
pub(super) fn test_options(request: &MakeInvocation) -> Result<Vec<OsString>> {
    let mut options = request
        .with_go_test_flags_translated()?
        .variables_as_options(&["RUNS", "SEED", "JOBS", "CLOCK", "TRACE", "RUN", "VERBOSE"]);
    options.extend(request.is_on("CHECK").then(|| "--check-determinism".into()));
    Ok([&options, &request.args, &["--".into()][..]].concat())
}

/// Returns whether the request may select tests that the user has written, which are in the
/// separate suite `MY_TESTS_SUITE`. Those cannot run with `DISK=1`.
pub(super) fn needs_my_tests_suite(request: &MakeInvocation) -> bool {
    let is_named = course::is_my_test(&request.variable_text("TEST"));
    (request.has_arg("--extra") || is_named) && !request.is_on("DISK")
}

/// Builds what the tests of a part need, and returns `lab test` with all its options.
fn build_and_prepare_test_command(request: &MakeInvocation, part: &str) -> Result<Command> {
    check_replacements(request, part)?;
    // `lab test` uses this program to shrink a failed run.
    let more: &[&str] =
        if labs_selected_by(part).any(|lab| lab.simulated) { &["lab-search"] } else { &[] };
    let lacks_disks = |lab: &Lab| lab.simulated && !lab.supports_disks;
    if request.is_on("DISK") && labs_selected_by(part).any(lacks_disks) {
        return Err(Failure::usage_error(
            "DISK=1 works only with raft1 and with Labs 2 to 4 of 2022",
        ));
    }
    let options = test_options(request)?;
    note_provided_solutions(request, part);
    let mut command = if request.is_on("ISOLATE") {
        isolated_test_command(request, part, more)?
    } else {
        let mut names = suite_and_extra_programs(part, &[&["lab"], more].concat());
        if needs_my_tests_suite(request) {
            match unneeded_lab_on_replaced_crate(request, part) {
                Some(lab) if !course::is_my_test(&request.variable_text("TEST")) => {
                    print_to_stderr(format_args!(
                        "note: the tests in my-tests are left out, because they also need {}, which \
                         may not compile with the replaced crates",
                        lab.solution
                    ));
                }
                _ => names.push(MY_TESTS_SUITE),
            }
        }
        build_without_broken_labs(request, part, &names)?.lab_command("test")
    };
    warn_about_grading(&suite_and_extra_programs(part, &[]));
    command.args(options);
    Ok(command)
}

/// Builds the programs for the tests of `part`. In a course workspace, the user's own tests link
/// every lab. If they do not compile, they are built again with only the labs that `part` needs.
fn build_without_broken_labs(
    request: &MakeInvocation,
    part: &str,
    names: &[&str],
) -> Result<BuiltPrograms> {
    let needed = || labs_selected_by(part).flat_map(|lab| lab.prerequisites().chain([lab]));
    let mut build = BuildConfiguration::new(request)?;
    if request.target.starts_with("soak-") {
        build.optimise_labs(needed());
    } else if let [lab] = labs_selected_by(part).collect::<Vec<_>>()[..]
        && !repays_optimisation(request, part, lab)
    {
        build.prefer_quick_edits(lab);
    }
    let is_course = matches!(WorkspaceKind::current(), WorkspaceKind::Course(_));
    if !is_course || !names.contains(&MY_TESTS_SUITE) {
        return build.build_programs(names);
    }
    let others: Vec<_> = names.iter().copied().filter(|name| *name != MY_TESTS_SUITE).collect();
    build.build_programs(&others)?;
    build.build_programs(&[MY_TESTS_SUITE]).or_else(|_| {
        print_to_stderr(
            "note: building my-tests again, without the labs that this part does not need",
        );
        let features: Vec<_> = needed()
            .filter(|lab| **lab != course::FOUNDATION)
            .map(|lab| format!("{MY_TESTS_SUITE}/{}", lab.my_tests_feature()))
            .collect();
        let flags = ["--quiet", "--no-default-features", "--features", &features.join(",")];
        build.build_programs_with_flags(&[MY_TESTS_SUITE], &flags)
    })
}

/// Returns whether `part` selects several steps of a service. Their tests take longer than
/// optimising an edit does, whereas Raft's do not.
fn repays_optimisation(request: &MakeInvocation, part: &str, lab: &Lab) -> bool {
    let steps = if part.eq_ignore_ascii_case(lab.name) {
        lab.steps().count()
    } else {
        course::steps_selected_by(part).count()
    };
    let runs_all = ["TEST", "RUN"].iter().all(|name| request.get(name).is_none());
    steps > 1 && runs_all && lab.solution != "raft"
}

/// Prints one line if the user's solution of `part` will run on our solutions of earlier labs.
fn note_provided_solutions(request: &MakeInvocation, part: &str) {
    let own = WorkspaceKind::current().learners_labs();
    let is_users = |lab: &&Lab| {
        own.iter().any(|own| own.solution == lab.solution)
            || request.get(&lab.solution.to_uppercase()).is_some()
    };
    let Some(tested) = labs_selected_by(part).filter(is_users).last() else { return };
    let ours: Vec<_> = tested.prerequisites().filter(|lab| !is_users(lab)).collect();
    if !ours.is_empty() {
        print_to_stderr(format_args!(
            "note: your code runs on the provided {}; to test it on your own, add {}",
            ours.iter().map(|lab| lab.solution).collect::<Vec<_>>().join(", "),
            replacement_examples(ours.into_iter())
        ));
    }
}

/// Returns a lab that `part` does not need, and that may use the internals of a crate that is
/// replaced. For example, the reference's `shardctrler` does not compile with another `kvraft`.
fn unneeded_lab_on_replaced_crate(request: &MakeInvocation, part: &str) -> Option<&'static Lab> {
    let is_replaced = |lab: &Lab| request.get(&lab.solution.to_uppercase()).is_some();
    let needed: Vec<_> =
        labs_selected_by(part).flat_map(|lab| lab.prerequisites().chain([lab])).collect();
    let replaced = course::replaceable_labs().filter(|lab| is_replaced(lab));
    let affected_suites: Vec<_> = replaced.flat_map(|lab| lab.known_to).collect();
    labs::in_current_workspace().find(|lab| {
        affected_suites.contains(&&lab.suite) && !is_replaced(lab) && !needed.contains(lab)
    })
}

/// Rejects a replacement such as `KVRAFT=folder` if the reference solution of `part` depends on the
/// internals of the crate that would be replaced.
pub(super) fn check_replacements(request: &MakeInvocation, part: &str) -> Result {
    let is_replaced = |lab: &Lab| request.get(&lab.solution.to_uppercase()).is_some();
    for lab in labs_selected_by(part).filter(|lab| !is_replaced(lab)) {
        let mut used = lab.reference_uses.iter().copied().filter_map(course::lab_named);
        if let Some(used) = used.find(|used| is_replaced(used)) {
            return Err(Failure::usage_error(format!(
                "{}= replaces Lab {} of {}, which {part} does not test; to test your own {}, use \
                 {}=folder",
                used.solution.to_uppercase(),
                used.name,
                used.edition.year(),
                lab.solution,
                lab.solution.to_uppercase(),
            )));
        }
    }
    Ok(())
}

/// Builds the programs for `ISOLATE=1`, and returns a `lab test` command that uses them.
fn isolated_test_command(
    request: &MakeInvocation,
    part: &str,
    more: &[&'static str],
) -> Result<Command> {
    let hosts: Vec<&str> =
        labs_selected_by(part).flat_map(|lab| lab.server_programs).copied().collect();
    if hosts.is_empty() {
        return Err(Failure::usage_error("ISOLATE=1 works only with the labs after Lab 1"));
    }
    if !cfg!(target_os = "linux") {
        return Err(Failure::usage_error(
            "ISOLATE=1 needs Linux; without ISOLATE=1, the same tests run in one process",
        ));
    }
    let build = BuildConfiguration::new(request)?;
    let programs = build.build_programs(&[&hosts, &["lab"][..], more].concat())?;
    let suites =
        build.prepare_isolated_build()?.build_programs(&suite_and_extra_programs(part, &[]))?;
    let mut command = programs.lab_command("test");
    command.env("LAB_HOSTS", &programs.folder).env("LAB_SUITES", suites.folder);
    Ok(command)
}

/// Implements `make test-PART`.
pub(crate) fn test(request: &MakeInvocation, part: &str) -> Result {
    build_and_prepare_test_command(request, part)?
        .args(test_patterns(request, Some(part), Some(part)))
        .replace_process()
}

/// Implements `make all`, which is a target of the course's own Makefile. It tests every lab of the
/// workspace's edition, or else of the newest edition that has such a Makefile.
pub(crate) fn test_whole_edition(request: &MakeInvocation) -> Result {
    let own = WorkspaceKind::current().edition();
    let mut editions = Edition::ALL.into_iter().chain([own]);
    let edition = editions.rfind(|edition| edition.properties().has_course_makefile);
    let year = edition.unwrap_or(own).year();
    let mut patterns = test_patterns(request, Some(year), None);
    if patterns.is_empty() {
        patterns = labs::part_names(labs_selected_by(year));
    }
    build_and_prepare_test_command(request, year)?.args(patterns).replace_process()
}

/// Implements targets such as `make raft1-build`.
pub(crate) fn build_tests(request: &MakeInvocation, part: &str) -> Result {
    build_and_prepare_test_command(request, part).map(drop)
}

/// Implements `make soak-PART`, which runs each test many times.
pub(crate) fn run_tests_many_times(request: &MakeInvocation, part: &str) -> Result {
    // MapReduce runs real programs in real time, so it gets far fewer runs.
    let usual =
        if labs_selected_by(part).any(|lab| !lab.programs.is_empty()) { "20" } else { "1000" };
    let runs = env::var("LAB_RUNS").ok().filter(|runs| !runs.is_empty());
    let mut request = request.with_default("RUNS", runs.as_deref().unwrap_or(usual));
    if !request.has_arg("--strict") {
        request.args.insert(0, "--strict".into());
    }
    build_and_prepare_test_command(&request, part)?
        .args(test_patterns(&request, Some(part), Some(part)))
        .replace_process()
}

/// Implements `make figure2`, which reports on the rules in Figure 2 of the Raft paper.
pub(crate) fn report_figure2_rules(request: &MakeInvocation) -> Result {
    let kind = WorkspaceKind::current();
    let raft = match kind {
        WorkspaceKind::Course(edition) => edition.lab_with_solution("raft"),
        _ => course::lab_of_crate("raft"),
    };
    let mut request = request.with_default("PART", &raft.map(Lab::label).unwrap_or_default());
    request.args.splice(..0, ["--figure2".into(), "--extra".into()]);
    let part = request.variable_text("PART");
    let part = kind.pattern_for(&part).unwrap_or(part);
    build_and_prepare_test_command(&request, &part.to_uppercase())?.arg(part).replace_process()
}

/// Implements `make watch-PART`.
pub(crate) fn watch(request: &MakeInvocation, part: &str) -> Result {
    let run = request.with_go_test_flags_translated()?.variables_as_options(&["RUN"]);
    note_provided_solutions(request, part);
    if xtask::is_dry_run() {
        return refuse_replacements(request).and_then(|()| test(request, part));
    }
    // `lab watch` rebuilds the workspace itself, so it would silently ignore a replaced crate.
    let mut lab = BuildConfiguration::without_replacements(request)?
        .build_programs(&["lab-watch", "lab-search", "lab"])?
        .lab_command("watch");
    lab.args(request.variables_as_options(&["SEED", "CLOCK"]))
        .args(run)
        .args(&request.args)
        .arg("--");
    lab.args(test_patterns(request, Some(part), Some(part))).replace_process()
}

/// Implements `make explore-PART`.
pub(crate) fn explore(request: &MakeInvocation, part: &str) -> Result {
    note_provided_solutions(request, part);
    let mut lab = BuildConfiguration::new(request)?
        .build_programs_for_run(&suite_and_extra_programs(part, &["lab-search", "lab"]))?
        .lab_command("explore");
    lab.args(request.variables_as_options(&["FAULTS", "SECONDS", "SEED", "JOBS"]))
        .args(&request.args);
    lab.args(["--", part]).replace_process()
}

/// Implements `make play-PART`.
pub(crate) fn play_part(request: &MakeInvocation, part: &str) -> Result {
    let test = match course::steps_selected_by(part).next() {
        Some(step) => format!("TEST={}/TestPlay{}", step.parts[0], step.name),
        None => format!("TEST={part}"),
    };
    play(&request.with_settings(&[&test]))
}

/// Implements `make play`.
pub(crate) fn play(request: &MakeInvocation) -> Result {
    let test = request
        .require("TEST", "make play TEST=TestName SEED=4711 [SCHEDULE=file], or make play-PART")?;
    let needed = labs::needed_for_pattern(Path::new("."), &request.variable_text("TEST"));
    if let Some(first) = needed.first()
        && first.simulated
        && !first.is_playable()
    {
        let playable = first.edition.labs().filter(|lab| lab.is_playable());
        return Err(Failure::usage_error(format!(
            "of the labs of {}, `make play` shows only {}; to study a failed run, use \
             `make shrink`, `make view` or `make logs`",
            first.edition.properties().name,
            playable.map(|lab| lab.title).collect::<Vec<_>>().join(", ")
        )));
    }
    let mut lab = build_for_one_run(request)?
        .build_programs_for_run(&suites_for_test_and_extra_programs(request, &["lab", "lab-play"]))?
        .lab_command("play");
    lab.args(request.variables_as_options(&["SEED", "SCHEDULE"]))
        .args(&request.args)
        .arg("--")
        .arg(test)
        .replace_process()
}

/// Implements `make doctor`, which checks that this machine can run the tests.
pub(crate) fn check_machine(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::new(request)?;
    let programs = build.build_programs(&["lab"])?;
    // `lab doctor` needs at least one suite for a trial run. Build one only if none has been built
    // yet.
    let mut files = fs::read_dir(&programs.folder).into_iter().flatten().flatten();
    if !files.any(|file| file.file_name().to_string_lossy().ends_with("-suite")) {
        build.build_programs(&suite_and_extra_programs("sim", &[]))?;
    }
    programs.lab_command("doctor").replace_process()
}

/// Implements `make hint`.
pub(crate) fn show_hint(request: &MakeInvocation) -> Result {
    request.require("TEST", &with_own_examples("make hint TEST=TestBackup{2B} [LEVEL=2]"))?;
    let mut lab = BuildConfiguration::new(request)?.build_programs(&["lab"])?.lab_command("hint");
    lab.args(request.variables_as_options(&["LEVEL"]))
        .arg("--")
        .args(test_patterns(request, None, None))
        .replace_process()
}

/// Implements `make logs`, which prints the events of a trace.
pub(crate) fn show_trace_logs(request: &MakeInvocation) -> Result {
    /// The exit codes of `lab logs` that do not fail the target: 1 if it found a wrong event, and
    /// 141 if the program that reads its output closed the pipe.
    const HARMLESS_EXIT_CODES: [u8; 2] = [1, 141];
    let file = request.require("FILE", "make logs FILE=trace.jsonl [ARGS=--first-bad]")?;
    request.check_paths(&["FILE"])?;
    let mut lab = BuildConfiguration::new(request)?.build_programs(&["lab"])?.lab_command("logs");
    match lab.args(&request.args).arg("--").arg(file).run() {
        Err(failure) if HARMLESS_EXIT_CODES.contains(&failure.code) => Ok(()),
        result => result,
    }
}

/// Implements `make view`, which writes a trace as an HTML page.
pub(crate) fn write_trace_page(request: &MakeInvocation) -> Result {
    let file = request.require("FILE", "make view FILE=trace.jsonl [OUT=page.html]")?;
    request.check_paths(&["FILE"])?;
    let mut lab = BuildConfiguration::new(request)?.build_programs(&["lab"])?.lab_command("view");
    lab.args(request.variables_as_options(&["OUT"]))
        .args(&request.args)
        .arg("--")
        .arg(file)
        .replace_process()
}

/// Implements `make why`, which explains why a server is not the leader or has not committed an
/// entry.
pub(crate) fn explain_server_behaviour(request: &MakeInvocation) -> Result {
    let example = "make why SERVER=2 AT=3.2 TEST=TestName SEED=4711, or FILE=trace.jsonl instead of TEST and SEED";
    request.require("SERVER", example)?;
    request.check_paths(&["FILE"])?;
    let (names, run) = if let Some(file) = request.get("FILE") {
        (vec!["lab"], vec!["--".into(), file.to_owned()])
    } else {
        request.require("TEST", example)?;
        request.require("SEED", example)?;
        (
            suites_for_test_and_extra_programs(request, &["lab"]),
            request.variables_as_options(&["TEST", "SEED"]),
        )
    };
    let mut lab = build_for_one_run(request)?.build_programs_for_run(&names)?.lab_command("why");
    lab.args(request.variables_as_options(&["SERVER", "AT", "NOT", "INDEX"]))
        .args(&request.args)
        .args(run)
        .replace_process()
}

/// Implements `make shrink`.
pub(crate) fn shrink(request: &MakeInvocation) -> Result {
    let example = "make shrink TEST=TestName SEED=4711, with the name and seed of the failed run";
    let test = request.require("TEST", example)?;
    request.require("SEED", example)?;
    let mut lab = BuildConfiguration::new(request)?
        .build_programs_for_run(&suites_for_test_and_extra_programs(
            request,
            &["lab-search", "lab"],
        ))?
        .lab_command("shrink");
    lab.args(request.variables_as_options(&["SEED", "SECONDS", "JOBS"]))
        .args(&request.args)
        .arg("--")
        .arg(test)
        .replace_process()
}

/// Implements `make debug`.
pub(crate) fn debug(request: &MakeInvocation) -> Result {
    let test = request.require("TEST", "make debug TEST=TestName [SEED=1]")?;
    // `lab debug` builds the suite itself, with other settings, except in a dry run.
    let names = if xtask::is_dry_run() {
        suites_for_test_and_extra_programs(request, &["lab"])
    } else {
        vec!["lab"]
    };
    let mut lab = BuildConfiguration::without_replacements(request)?
        .build_programs(&names)?
        .lab_command("debug");
    lab.args(request.variables_as_options(&["SEED"]))
        .args(&request.args)
        .arg("--")
        .arg(test)
        .replace_process()
}

/// Implements `make debug-build`.
pub(crate) fn build_for_debugger(request: &MakeInvocation) -> Result {
    BuildConfiguration::without_replacements(request)?
        .build_programs(&["lab"])?
        .lab_command("debug")
        .arg("--build-only")
        .replace_process()
}

/// Implements `make scenario`.
pub(crate) fn run_scenario(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::new(request)?;
    let mut lab = build
        .build_programs_for_run(&playable_suite_and_extra_programs(&["lab"]))
        .or_else(|failure| {
            if !matches!(WorkspaceKind::current(), WorkspaceKind::Course(_)) {
                return Err(failure);
            }
            print_to_stderr("note: building only the scenarios of Raft");
            build.build_programs_for_run(&suite_and_extra_programs("2", &["lab"]))
        })?
        .lab_command("scenario");
    lab.args(request.variables_as_options(&["SEED", "OUT"]))
        .arg("--")
        .args(request.get("NAME"))
        .replace_process()
}
