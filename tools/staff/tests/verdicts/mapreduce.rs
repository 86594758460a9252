//! Checks the rules of Lab 1 on the classic and the actor solution, and on the planted violations.
//!
//! The suite starts the programs that are next to it, so only those are built for each design. All
//! checks run at the same time, because they mostly wait.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
    thread,
};

use milestones::milestones_of;
use protocol::course::{LABS, Lab, lab_of_crate};
use serde_json::Value;
use test_support::{assert_contains_all, output_to_string};
use xtask::{
    cargo::{self, Metadata},
    copy::{Replacement, WorkspaceCopy},
};

use crate::{
    Solution, apply_patch, copy_solution,
    rules::{rules_of, screen_without_rule, violations_of},
    run_successfully, workspace,
};

const CRATE: &str = "mapreduce";

fn lab() -> &'static Lab {
    lab_of_crate(CRATE).expect("this lab exists")
}

/// Copies files and folders into `folder`.
fn copy_into(folder: &Path, originals: impl IntoIterator<Item = PathBuf>) {
    run_successfully(Command::new("cp").arg("-RL").args(originals).arg(folder));
}

/// Builds the programs of one design, and returns a copy of `lab` that tests them.
fn build(design: &str, patch: Option<&str>) -> PathBuf {
    let (root, name) = (workspace(), format!("{design}-{CRATE}"));
    let scratch = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&name);
    let (folder, programs) = (scratch.join(CRATE), scratch.join("programs"));
    fs::remove_dir_all(&programs).ok();
    fs::create_dir_all(&programs).expect("the folder can be made");

    // The design has only the files that a student writes in a blank handout.
    copy_solution(&name, &folder);
    if let Some(patch) = patch {
        apply_patch(patch, &scratch);
    }
    let blank = root.join("tools/handout/blank-solutions/mapreduce/src");
    let provided = [blank.join("bin"), blank.join("rpc.rs"), root.join("mapreduce/src/given")];
    copy_into(&folder.join("src"), provided);
    copy_into(&folder, [root.join("mapreduce/Cargo.toml")]);

    let (copy, target) = (scratch.join("workspace"), scratch.join("target"));
    WorkspaceCopy::new(&root, &[Replacement { name: CRATE, folder }])
        .and_then(|plan| plan.write(&copy, &name, &|path| fs::read(path)))
        .expect("the workspace can be copied");
    let metadata = Metadata::query_in_folder(&root).expect("cargo knows the workspace");
    let mut cargo = cargo::command();
    cargo.env("CARGO_BUILD_BUILD_DIR", &metadata.build_dir).env("CARGO_TARGET_DIR", &target);
    cargo.args(["build", "--quiet", "--workspace"]).current_dir(copy);
    run_successfully(cargo.args(lab().programs.iter().flat_map(|name| ["--bin", name])));

    copy_into(&programs, lab().programs.iter().map(|name| target.join("debug").join(name)));
    let built = metadata.target_dir.join("debug");
    copy_into(&programs, ["lab", lab().suite].map(|name| built.join(name)));
    programs.join("lab")
}

/// Returns `lab` for the classic and the actor solution. The classic one has the violations, but is
/// correct unless `MISTAKE` selects one.
fn classic_and_actor() -> &'static [PathBuf; 2] {
    static PROGRAMS: OnceLock<[PathBuf; 2]> = OnceLock::new();
    PROGRAMS.get_or_init(|| {
        // An empty `RAFT=` replaces nothing, so this builds `lab` and the suite in the workspace.
        let reference = Solution::named("");
        reference.assert_make_passes(&format!("next LAB={} LAB_DRY_RUN=1", lab().name));
        [build("classic", Some("violations/mapreduce")), build("actor", None)]
    })
}

/// Checks all `cases` at the same time, and asserts that `find_fault` finds nothing.
fn assert_no_faults<T: Send>(
    cases: impl Iterator<Item = T>,
    find_fault: impl Fn(T) -> Option<String> + Sync,
) {
    let faults: Vec<String> = thread::scope(|scope| {
        let checks: Vec<_> = cases.map(|case| scope.spawn(|| find_fault(case))).collect();
        assert!(!checks.is_empty());
        checks.into_iter().filter_map(|check| check.join().expect("no check panics")).collect()
    });
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// `stacks` checks the reference solution.
#[test]
fn the_classic_and_the_actor_solution_keep_every_rule() {
    // The editions have the same checks, so each design takes one of them.
    let steps = LABS.iter().filter(|lab| lab.solution == CRATE).flat_map(Lab::steps);
    let cases = classic_and_actor().iter().zip(steps).flat_map(|(program, step)| {
        milestones_of(step).iter().map(move |milestone| (program, step, milestone))
    });
    assert_no_faults(cases, |(program, step, milestone)| {
        let mut lab = Command::new(program);
        lab.args(["next", step.name, "--milestone", milestone.section]).current_dir(workspace());
        let output = lab.output().expect("lab can be started");
        let screen = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
        let has_passed = screen.contains(&format!("passed  {}  {}", step.name, milestone.title));
        (!has_passed).then(|| format!("{}:\n{screen}", program.display()))
    });
}

/// No check of this lab depends on its seed, so one is enough.
#[test]
fn each_violation_fails_its_own_rule() {
    let [classic, _] = classic_and_actor();
    let cases = rules_of(lab()).into_iter().flat_map(|place @ (_, _, rule)| {
        violations_of(lab(), rule).into_iter().map(move |violation| (place, violation))
    });
    assert_no_faults(cases, |(place, violation)| {
        let screen = screen_without_rule(Command::new(classic), place, &violation, 1)?;
        Some(format!("MISTAKE={violation} does not fail its rule:\n{screen}"))
    });
}

/// Runs one test of the classic solution with a violation, and returns its failure.
fn failure_of(test: &str, violation: &str) -> Value {
    let [classic, _] = classic_and_actor();
    let mut lab = Command::new(classic);
    lab.args(["test", "--extra", "--format=jsonl", test]).env("MISTAKE", violation);
    let output = lab.current_dir(workspace()).output().expect("lab can be started");
    let printed = output_to_string(&output.stdout);
    let run = printed.lines().find_map(|line| serde_json::from_str::<Value>(line).ok());
    run.unwrap_or_else(|| panic!("{}", output_to_string(&output.stderr)))["failure"].take()
}

#[test]
fn a_check_that_a_workers_panic_stops_fails_with_its_place_and_message() {
    for test in ["TestEveryFile", "TestWholeJob", "TestTinyInputs"] {
        let failure = failure_of(test, "mr-next-task/panic");
        assert_eq!(failure["kind"], "panic", "{test}: {failure}");
        assert_contains_all(&failure["file"].to_string(), &["mapreduce/src/worker.rs"]);
        assert_contains_all(&failure["message"].to_string(), &["\"index out of bounds"]);
    }
}

#[test]
fn failures_tell_what_happened() {
    let cases = [
        ("TestSilentReducer", "mr-reassign/maps-only", "that reduce task after ten seconds. After"),
        ("TestRepeatedMap", "mr-no-rewrite", "`mr-0-0` was written again in place"),
        ("TestRepeatedReduce", "mr-no-rewrite", "`mr-out-0` was written again in place"),
    ];
    assert_no_faults(cases.into_iter(), |(test, violation, story)| {
        let failure = failure_of(test, violation).to_string();
        (!failure.contains(story)).then(|| format!("{test}: `{story}` is missing in {failure}"))
    });
}
