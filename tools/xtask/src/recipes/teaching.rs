//! The targets for handing out, handing in and grading.

use std::{path::Path, process::Command};

use course::MY_TESTS_SUITE;

use super::all_suite_and_extra_programs;
use crate::{
    build::{BuildConfiguration, BuiltPrograms},
    process::{CommandRunExt, Result, print_to_stderr},
    request::MakeInvocation,
};

/// Implements `make hand-in`: creates the archive to hand in, and shows the points that it will
/// get.
pub(crate) fn hand_in(request: &MakeInvocation) -> Result {
    request.check_paths(&["POLICY"])?;
    // With `--only-archive`, the suites need not be built, unless there is a policy file whose test
    // names must be checked against them.
    let has_policy = request.get("POLICY").is_some()
        || request.has_arg("--policy")
        || Path::new("policy.toml").exists();
    let names = if request.has_arg("--only-archive") && !has_policy {
        vec!["lab-hand-in"]
    } else {
        all_suite_and_extra_programs(&["lab-hand-in", "lab-search"])
    };
    let mut command = BuildConfiguration::without_replacements(request)?
        .build_programs(&names)?
        .command("lab-hand-in");
    command.arg("hand-in").args(request.variables_as_options(&["LAB", "POLICY", "OUT", "JOBS"]));
    command.args(&request.args).replace_process()
}

/// Implements `make handout`: creates a workspace in which students write one lab.
pub(crate) fn create_handout(request: &MakeInvocation) -> Result {
    let example = "make handout LAB=1|2|3|4a|4b|mr|kvsrv1|raft1|kvraft1|shardkv1 OUT=folder [STYLE=guided|blank] [PART=2B] [POLICY=file.toml]";
    request.require("LAB", example)?;
    let out = request.require("OUT", example)?;
    request.check_paths(&["POLICY"])?;
    let mut options = request.variables_as_options(&["LAB", "PART", "STYLE", "POLICY"]);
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
    command.arg("handout").args(options).arg("--").arg(out).replace_process()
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
    request
        .require("OUT", "make grade OUT=folder [SUBMISSION=folder] [LAB=2,3] [POLICY=file.toml]")?;
    request.check_paths(&["SUBMISSION", "POLICY"])?;
    let mut command = build_staff_programs(request)?.command("lab-staff");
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
    cargo
}

/// Implements `make check-grade`: runs the slow tests of grading.
pub(crate) fn check_grade(request: &MakeInvocation) -> Result {
    /// The test modules that grade Raft solutions other than the reference. They run separately,
    /// because all grading tests share one build folder, and mixing them with the other tests would
    /// compile each Raft again and again.
    const MODULES_GRADING_OTHER_RAFTS: [&str; 3] = ["class::", "isolated::", "reasons::"];
    let build = BuildConfiguration::without_replacements(request)?;
    print_to_stderr(
        "Grading submissions of every kind. This takes a minute, or several minutes the first time.",
    );
    slow_test_command(&build, "grade")
        .args(MODULES_GRADING_OTHER_RAFTS.map(|name| format!("--skip={name}")))
        .run()?;
    slow_test_command(&build, "grade")
        .arg("--test-threads=1")
        .args(MODULES_GRADING_OTHER_RAFTS)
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
    cargo.arg("--nocapture").env("PARTS", request.variable_text("PARTS")).replace_process()
}
