//! The targets for handing out, handing in and grading.

use std::{
    ffi::OsStr,
    path::Path,
    process::{Command, Stdio},
};

use course::{Edition, MY_TESTS_SUITE};
use xtask::{
    assignment::{Assignment, Naming},
    container,
    earlier_results::{self, EarlierResults, HAND_IN_FOLDER, REPORTS_FOLDER, archive_name},
    exit, grading_warnings, labs,
    results_lock::ResultsLock,
    workspace::WorkspaceKind,
};

use super::{all_suite_and_extra_programs, suite_programs};
use crate::{
    build::{BuildConfiguration, BuiltPrograms},
    process::{CommandRunExt, Failure, Result, print_to_stderr, require_success, start_failure},
    request::{MakeInvocation, format_option},
};

/// Implements `make hand-in`: creates the archive to hand in, and shows the points that it will
/// get.
pub(crate) fn hand_in(request: &MakeInvocation) -> Result {
    request.check_paths(&["POLICY"])?;
    let (mut request, mut needed) = (request.clone(), Vec::new());
    if let WorkspaceKind::Course(edition) = WorkspaceKind::current() {
        let chosen = assignment_to_hand_in(&request, edition)?;
        request =
            request.with_settings(&[&format!("LAB={}", chosen.unambiguous_names().join(","))]);
        // Build no other lab, because it may not compile.
        needed.push(&course::FOUNDATION);
        needed.extend(chosen.labs().flat_map(|lab| lab.prerequisites().chain([lab])));
    } else {
        needed.extend(labs::in_current_workspace());
    }
    // With `--only-archive`, the suites need not be built, unless there is a policy file whose test
    // names must be checked against them.
    let has_policy = request.get("POLICY").is_some()
        || request.has_arg("--policy")
        || Path::new("policy.toml").exists();
    let names = if request.has_arg("--only-archive") && !has_policy {
        vec!["lab-hand-in"]
    } else {
        [suite_programs(needed.into_iter()), vec!["lab-hand-in", "lab-search"]].concat()
    };
    let mut command = build_for_hand_in(&request, &names)?.command("lab-hand-in");
    command.arg("hand-in").args(request.variables_as_options(&["LAB", "POLICY", "OUT", "JOBS"]));
    command.args(&request.args).replace_process()
}

/// Builds programs for `make hand-in`, and leaves no earlier result of the assignment if that fails.
fn build_for_hand_in(request: &MakeInvocation, programs: &[&str]) -> Result<BuiltPrograms> {
    let build = || BuildConfiguration::without_replacements(request)?.build_programs(programs);
    let out = Path::new(request.variable_or_option("OUT").unwrap_or(HAND_IN_FOLDER.as_ref()));
    let names = match request.variable_or_option("LAB") {
        Some(names) => names.to_string_lossy().split(',').map(str::to_owned).collect(),
        None => earlier_results::labs_in_policy(policy_file(request)),
    };
    let kind = WorkspaceKind::current();
    let mut names: Vec<_> =
        names.into_iter().map(|name| kind.pattern_for(&name).unwrap_or(name)).collect();
    if let (WorkspaceKind::OneLab(lab), []) = (kind, &names[..]) {
        names.push(lab.name.to_owned());
    } else if kind == WorkspaceKind::Reference && names.is_empty() {
        names.extend(kind.edition().labs().last().map(|lab| lab.name.to_owned()));
    }
    // An unknown name is a usage error, which `lab hand-in` will report.
    let Ok(assignment) = Naming::Inferred(kind.edition()).assignment(&names) else {
        return build();
    };
    let archive = out.join(archive_name(&assignment));
    let _lock = ResultsLock::acquire(out).map_err(Failure::usage_error)?;
    build_without_results(Some(&archive), &out.join(REPORTS_FOLDER), build)
}

/// Returns the policy of `make hand-in`, which need not exist.
fn policy_file(request: &MakeInvocation) -> &Path {
    Path::new(request.variable_or_option("POLICY").unwrap_or("policy.toml".as_ref()))
}

/// Runs a build that leaves neither the earlier `archive` nor the earlier reports in their places if
/// it fails or is interrupted. Fails at once if another command is writing these reports.
fn build_without_results(
    archive: Option<&Path>,
    reports: &Path,
    build: impl FnOnce() -> Result<BuiltPrograms>,
) -> Result<BuiltPrograms> {
    if xtask::is_dry_run() {
        return build();
    }
    let _lock = ResultsLock::acquire(reports).map_err(Failure::usage_error)?;
    let earlier = EarlierResults::find(archive, reports);
    let has_failed = |built: &Result<BuiltPrograms>| {
        built.as_ref().is_err_and(|failure| failure.code != exit::USAGE_ERROR)
    };
    let built = earlier.hide_during(build, |built| !has_failed(built));
    if !has_failed(&built) {
        return built;
    }
    let note = match earlier.withdraw() {
        Ok(()) => earlier.describe_withdrawal(),
        Err(error) => Some(format!("warning: {error}")),
    };
    built.map_err(|failure| failure.with_last_line(note))
}

/// Returns what `LAB` names in a course workspace, or else the lab that was tested last. A fresh
/// clone, such as that of a workflow, has no record of tests. There it returns what the policy
/// names, or else the last lab that the student has begun.
fn assignment_to_hand_in(request: &MakeInvocation, edition: Edition) -> Result<Assignment> {
    let all: Vec<_> = edition.labs().collect();
    let resolve = |names: &[&str]| {
        let found = Naming::Stated(edition).assignment(names);
        found.map_err(|error| Failure::usage_error(error.to_string()))
    };
    if request.get("LAB").is_some() {
        return resolve(&request.variable_text("LAB").split(',').collect::<Vec<_>>());
    }
    if let Some(lab) = progress::lab_tested_last(Path::new("."), &all) {
        print_to_stderr(format_args!(
            "Handing in Lab {} ({}), which you tested last. LAB= selects another lab, or one part.",
            lab.label(),
            lab.title
        ));
        return Ok(Assignment::of_labs([lab]));
    }
    let names = labs_of_policy(request)?;
    if !names.is_empty() {
        let listed = resolve(&names.lines().collect::<Vec<_>>())?;
        print_to_stderr(format_args!(
            "Handing in what the policy names: {}. LAB= selects another lab or part.",
            listed.join_names(", ")
        ));
        return Ok(listed);
    }
    if let Some(lab) = grading_warnings::last_changed_lab(Path::new("."), &all) {
        print_to_stderr(format_args!(
            "Handing in Lab {} ({}), the last that you have begun. LAB= selects another lab, or one part.",
            lab.label(),
            lab.title
        ));
        return Ok(Assignment::of_labs([lab]));
    }
    // A learner who follows the pages has tested a lab by now.
    if xtask::is_dry_run() {
        return Ok(Assignment::of_labs([all[0]]));
    }
    Err(Failure::usage_error(format!(
        "no lab has been tested or changed here, so name one, as in `make hand-in LAB=1`; the labs are {}",
        all.iter().map(|lab| lab.label()).collect::<Vec<_>>().join(", ")
    )))
}

/// Returns the names in the policy's setting `labs`, one on each line. The driver has no TOML
/// parser, so it asks `lab hand-in`.
fn labs_of_policy(request: &MakeInvocation) -> Result<String> {
    let policy = policy_file(request);
    if !policy.exists() {
        return Ok(String::new());
    }
    let mut command = build_for_hand_in(request, &["lab-hand-in"])?.command("lab-hand-in");
    command.args(["hand-in", "--print-labs-of-policy"]).arg(format_option("policy", policy));
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| start_failure(&command, &error))?;
    require_success(output.status)?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Implements `make handout`: creates a workspace in which students write all labs, or one.
pub(crate) fn create_handout(request: &MakeInvocation) -> Result {
    let example = "make handout LAB=2022|2026|1|2|3|4a|4b|mr|kvsrv1|raft1|kvraft1|shardkv1 OUT=folder [STYLE=guided|blank] [PART=2B] [GUIDANCE=none] [POLICY=file.toml]";
    request.require("LAB", example)?;
    run_handout_generator(request, request.require("OUT", example)?, &[])
}

/// Implements `make update`: brings a handout up to date.
pub(crate) fn update_handout(request: &MakeInvocation) -> Result {
    let out = request.require("OUT", "make update OUT=folder, with the folder of your handout")?;
    request.check_paths(&["OUT"])?;
    run_handout_generator(request, out, &["--update"])
}

/// Runs `lab handout` on the folder `out`.
fn run_handout_generator(request: &MakeInvocation, out: &OsStr, flags: &[&str]) -> Result {
    request.check_paths(&["POLICY"])?;
    let mut options = request.variables_as_options(&["LAB", "PART", "STYLE", "GUIDANCE", "POLICY"]);
    // For this target, `KVRAFT=course` selects which Lab 3 the handout includes. It does not name a
    // replacement crate, so it is removed before the build.
    let build = if request.variable_text("KVRAFT") == "course" {
        options.extend(request.variables_as_options(&["KVRAFT"]));
        BuildConfiguration::new(&request.with_settings(&["KVRAFT="]))?
    } else {
        BuildConfiguration::new(request)?
    };
    let mut command = if request.get("POLICY").is_some() {
        build
            .build_programs(&all_suite_and_extra_programs(&["lab-staff", MY_TESTS_SUITE]))?
            .command("lab-staff")
    } else {
        build.build_programs(&["lab-handout"])?.command("lab-handout")
    };
    // This comes after the build, whose output would hide it.
    if let Some(loss) = container::Mounts::of_this_machine().risk_of_loss(out.as_ref()) {
        print_to_stderr(format_args!("warning: {}\nfix: {}", loss.reason, loss.fix));
    }
    command.arg("handout").args(flags).args(options).arg("--").arg(out).replace_process()
}

/// Builds `lab-staff`, `lab`, `lab-search` and the suites. With `POLICY`, also builds the suite
/// `MY_TESTS_SUITE`, because a policy may give points for tests that the staff has added there.
fn build_staff_programs(request: &MakeInvocation) -> Result<BuiltPrograms> {
    let mut names = all_suite_and_extra_programs(&["lab-staff", "lab", "lab-search"]);
    names.extend(request.get("POLICY").map(|_| MY_TESTS_SUITE));
    BuildConfiguration::without_replacements(request)?.build_programs(&names)
}

/// Implements `make grade`: grades one submission, or this workspace.
pub(crate) fn grade(request: &MakeInvocation) -> Result {
    let example = "make grade OUT=folder [SUBMISSION=folder] [LAB=2,3] [POLICY=file.toml]";
    let out = Path::new(request.require("OUT", example)?);
    request.check_paths(&["SUBMISSION", "POLICY"])?;
    let mut command =
        build_without_results(None, out, || build_staff_programs(request))?.command("lab-staff");
    command.arg("grade").args(request.variables_as_options(&[
        "SUBMISSION",
        "LAB",
        "POLICY",
        "JOBS",
        "OUT",
    ]));
    command.args(&request.args).replace_process()
}

/// Implements `make grade-all`: grades a folder of submissions.
pub(crate) fn grade_all(request: &MakeInvocation) -> Result {
    let example = "make grade-all SUBMISSIONS=folder OUT=folder [CLASS=list.csv] [SHARD=1/4] [LAB=2,3] [POLICY=file.toml]";
    let submissions = request.require("SUBMISSIONS", example)?;
    request.require("OUT", example)?;
    request.check_paths(&["SUBMISSIONS", "CLASS", "POLICY"])?;
    let mut command = build_staff_programs(request)?.command("lab-staff");
    command
        .arg("grade-all")
        .args(request.variables_as_options(&["OUT", "CLASS", "SHARD", "LAB", "POLICY", "JOBS"]));
    command.args(&request.args).arg("--").arg(submissions).replace_process()
}

/// Runs the subcommand of `lab-staff` that has the name of the target.
pub(crate) fn run_staff_subcommand(request: &MakeInvocation) -> Result {
    build_staff_programs(request)?
        .command("lab-staff")
        .arg(&request.target)
        .args(&request.args)
        .replace_process()
}

/// The integration tests of the crate `staff` that are too slow for `cargo test`.
pub(super) const SLOW_STAFF_TESTS: [&str; 4] = ["grade", "handout_builds", "verdicts", "zoo"];

/// Returns the command that runs one of the slow integration tests of the crate `staff`.
pub(super) fn slow_test_command(build: &BuildConfiguration, name: &str) -> Command {
    let mut cargo = build.cargo_command("test");
    cargo.args(["--quiet", "--workspace", "--test", name, "--"]);
    // Otherwise grading would compile the framework and all third-party crates again.
    cargo.env("LAB_GRADE_REUSE_BUILD", "1");
    cargo
}

/// Implements `make check-grade`: runs the slow tests of grading.
pub(crate) fn check_grade(request: &MakeInvocation) -> Result {
    /// The test modules that grade Raft solutions other than the reference. They run separately,
    /// because all grading tests share one build folder, and mixing them with the other tests would
    /// compile each Raft again and again.
    const MODULES_GRADING_OTHER_RAFTS: [&str; 4] =
        ["class::", "isolated::", "reasons::", "spring_2026::"];
    let build = BuildConfiguration::without_replacements(request)?;
    print_to_stderr("Grading submissions of every kind. This takes several minutes.");
    slow_test_command(&build, "grade")
        .arg("--test-threads=1")
        .args(MODULES_GRADING_OTHER_RAFTS)
        .run()?;
    slow_test_command(&build, "grade")
        .args(MODULES_GRADING_OTHER_RAFTS.map(|name| format!("--skip={name}")))
        .replace_process()
}

/// Implements `make check-rule`: tries one rule on a correct solution and on its violations.
pub(crate) fn check_rule(request: &MakeInvocation) -> Result {
    let id = request.require("RULE", "make check-rule RULE=one-vote-per-term")?;
    let rules = course::STEPS.iter().flat_map(milestones::milestones_of).flat_map(|it| it.rules);
    if rules.into_iter().all(|rule| id != rule.id)
        && course::LABS.iter().all(|lab| id != lab.solution)
    {
        return Err(Failure::usage_error(format!(
            "there is no rule `{}`; the IDs are in tools/milestones/src",
            id.display()
        )));
    }
    slow_test_command(&BuildConfiguration::without_replacements(request)?, "verdicts")
        .args(["--nocapture", "--test-threads=1", "rules::"])
        .env("RULE", id)
        .replace_process()
}

/// Implements `make check-zoo`: runs the slow tests that use mutants.
pub(crate) fn check_zoo(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::without_replacements(request)?;
    print_to_stderr(
        "Testing some mutants. This takes half a minute, and several minutes the first time.",
    );
    slow_test_command(&build, "zoo").replace_process()
}

/// Implements `make check-handout`: builds and tests every handout.
pub(crate) fn check_handout(request: &MakeInvocation) -> Result {
    let mut cargo =
        slow_test_command(&BuildConfiguration::without_replacements(request)?, "handout_builds");
    // Each of the three tests mostly uses one core, and waits for the real clock in Lab 1.
    cargo.args(["--nocapture", "--test-threads=3"]);
    cargo.env("PARTS", request.variable_text("PARTS")).replace_process()
}
