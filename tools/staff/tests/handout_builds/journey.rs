//! Does a whole course in one workspace under git, by pasting in the classic solutions.
//!
//! While a lab is tested and handed in, no later lab compiles. Each lab uses an item that only the
//! learner's version of the labs before it has, so grading cannot pass on our solutions.

use std::fs;

use run_protocol::{TestKind, course::Edition, shell::quote_word};
use staff::handout::{HandoutScope, Lab};
use test_support::{assert_contains_all, includes_repetitions, output_to_string};

use crate::{
    cargo_test::{check_cargo_test_of_blank_raft, check_cargo_test_of_solved_raft},
    commands::{check_watch, run_make},
    milestones, page_commands,
    play::{copy_solution_into_handout, read},
    replays, results,
    workspace::{Workspace, make_in, run, setting},
};

/// The line that keeps a lab from compiling until its turn has come.
const BROKEN_LINE: &str = "compile_error!(\"half written\");\n";

/// The solution that is graded with the staff's own build profile, because it is the smallest.
const SOLUTION_GRADED_IN_STAFF_PROFILE: &str = "kvsrv1";

/// Methods that the tests require not to be `async`, each with its crate and file.
const SYNCHRONOUS_METHODS: [(&str, &str, &str); 7] = [
    ("raft", "lib.rs", "start"),
    ("kvraft", "lib.rs", "services"),
    ("shardctrler", "lib.rs", "services"),
    ("shardkv", "lib.rs", "services"),
    ("kvsrv1", "server.rs", "start"),
    ("kvraft1", "clerk.rs", "leader"),
    ("shardkv1", "server.rs", "start"),
];

pub(super) fn do_whole_course(workspace: &Workspace, edition: Edition) {
    let scope = HandoutScope::course(edition);
    let handout = workspace.write_handout(&scope);
    run_shell(workspace, "git init --quiet");
    let raft = scope.students_labs().find(|lab| lab.folder() == Lab::RAFT.folder());
    let raft = raft.expect("every course has Raft");
    let blank_raft = read(&workspace.folder.join("raft/src/lib.rs"));
    // Following edits and the further commands work alike in all editions, so one tries them.
    let is_thorough = edition == Edition::default();
    for lab in scope.students_labs() {
        edit_library(workspace, lab, |text| text + BROKEN_LINE);
    }
    for lab in scope.students_labs() {
        // An earlier edition has the same crate and checks it fully, so only solve and grade it here.
        if lab.first_lab_with_same_solution() != lab && !includes_repetitions() {
            paste_solution(workspace, lab);
            pass_tests(workspace, lab);
            hand_in_and_grade(workspace, lab);
            continue;
        }
        check_blank_lab(workspace, lab);
        if lab == raft && is_thorough {
            check_cargo_test_of_blank_raft(workspace);
            milestones::check_failed_attempt(workspace, lab);
        }
        check_wrong_signature(workspace, lab);
        paste_solution(workspace, lab);
        run_shell(
            workspace,
            "git add --all && git -c user.name=Ada -c user.email=ada@example.org -c commit.gpgsign=false commit -qm Lab",
        );
        pass_tests(workspace, lab);
        milestones::check_solved_lab(workspace, lab);
        if lab == raft && is_thorough {
            check_cargo_test_of_solved_raft(workspace);
            run_further_tests_of_raft(workspace, lab);
        }
        hand_in_and_grade(workspace, lab);
        assert_eq!(run_shell(workspace, "git status --short"), "", "{lab}");
        println!("{lab}: solved and graded");
    }
    // A page tests this lab on a Raft from another folder, which lacks the learner's item.
    for lab in scope.students_labs().filter(|lab| *lab == Lab::KVRAFT) {
        edit_library(workspace, lab, |text| text.replace(" + raft::MINE", ""));
    }
    // By now nearly all programs that the commands need have been built.
    page_commands::check_commands_on_pages(workspace, &handout, &scope);
    replays::check_replays_of_played_runs(workspace, edition);
    if is_thorough {
        edit_library(workspace, raft, |text| text + BROKEN_LINE);
        let progress = run_make(workspace, 0, &["progress"]);
        let uses_raft = |lab: &Lab| *lab == raft || lab.prerequisites().any(|used| used == raft);
        let labs = scope.students_labs().filter(uses_raft);
        let steps = labs.flat_map(|lab| lab.course_table_entry().steps()).count();
        assert_eq!(progress.matches("passed, but not run").count(), steps, "{progress}");
        milestones::check_regression(workspace, raft, blank_raft);
    }
}

/// Checks that the lab's tests fail for the right reason, and that `make progress` notices.
fn check_blank_lab(workspace: &Workspace, lab: Lab) {
    edit_library(workspace, lab, |text| text.replace(BROKEN_LINE, ""));
    let scope = HandoutScope::blank(lab);
    workspace.compile(&scope);
    milestones::check_blank_lab(workspace, lab);
    let failed = results::run_tests_and_check_results(workspace, &scope);
    let progress = run_make(workspace, 0, &["progress"]);
    assert_contains_all(&progress, &["FAILED", "TEST="]);
    // Only a simulated run can be replayed from its seed.
    assert_eq!(progress.contains("SEED="), lab.course_table_entry().simulated, "{progress}");
    if lab.course_table_entry().simulated {
        let test = format!("TEST={}", failed["test"].as_str().expect("a run has a test"));
        check_watch(workspace, scope.steps()[0].name, &test);
        assert_contains_all(&run_make(workspace, 0, &["hint", &test]), &[lab.parts()[0]]);
    }
}

/// Checks that a method that is `async` by mistake gets one error, which names that method, and
/// that the learner is sent to the interface.
fn check_wrong_signature(workspace: &Workspace, lab: Lab) {
    let methods = SYNCHRONOUS_METHODS.iter().filter(|it| it.0 == lab.solution_crate_name());
    for (_, file, method) in methods {
        let path = workspace.folder.join(lab.folder()).join("src").join(file);
        let right = read(&path);
        let wrong = right.replace(&format!("pub fn {method}("), &format!("pub async fn {method}("));
        fs::write(&path, wrong).expect("it can be written");
        let output = workspace.command("make").arg(format!("test-{}", lab.parts()[0])).output();
        let errors = output_to_string(&output.expect("make can be started").stderr);
        assert_contains_all(&errors, &["due to 1 previous error", &format!("{method}(")]);
        let blame = format!("Your crate {} differs", lab.solution_crate_name());
        assert_contains_all(&errors, &[&blame, lab.course_table_entry().interface_section]);
        fs::write(&path, right).expect("it can be written");
    }
}

/// Returns the folder with the sources that stand for a student's solution of `lab`.
pub(super) fn solution_folder(lab: Lab) -> String {
    match lab.solution_crate_name() {
        "mapreduce" => "mapreduce/src".into(),
        name => format!("tests/solutions/classic-{name}/src"),
    }
}

pub(super) fn paste_solution(workspace: &Workspace, lab: Lab) {
    copy_solution_into_handout(
        &workspace.reference.join(solution_folder(lab)),
        &workspace.folder.join(lab.folder()).join("src"),
    );
    let earlier = lab.prerequisites().map(|lab| format!(" + {}::MINE", lab.solution_crate_name()));
    let item = format!(
        "\n/// Our solution lacks this.\npub const MINE: u8 = 1{};\n",
        earlier.collect::<String>()
    );
    edit_library(workspace, lab, |text| text + &item);
}

/// Runs the commands that `make progress` suggests, until it says that the lab passes.
fn pass_tests(workspace: &Workspace, lab: Lab) {
    for step in lab.course_table_entry().steps() {
        let target = format!("test-{}", step.name);
        assert_contains_all(&run_make(workspace, 0, &["progress"]), &[step.page, &target]);
        run_make(workspace, 0, &[&target, "SEED=1"]);
    }
    assert_contains_all(&run_make(workspace, 0, &["progress"]), &["make hand-in"]);
}

fn run_further_tests_of_raft(workspace: &Workspace, raft: Lab) {
    let number = raft.course_table_entry().number;
    run_make(workspace, 0, &[&format!("soak-{number}A"), "SEED=1", "RUNS=2"]);
    run_make(workspace, 0, &[&format!("test-{number}A"), "SEED=1", "ISOLATE=1"]);
    run_make(workspace, 0, &[&format!("explore-{number}A"), "SEED=1", "FAULTS=0"]);
    run_make(
        workspace,
        0,
        &[&format!("test-{number}B"), "SEED=1", &format!("TEST=TestMine{number}B")],
    );
}

fn hand_in_and_grade(workspace: &Workspace, lab: Lab) {
    run_make(workspace, 0, &["hand-in", "ARGS=--only-archive"]);
    let folder = workspace.folder.join("hand-in");
    let policy = folder.join("policy.toml");
    fs::write(&policy, short_policy(lab)).expect("it can be written");
    let mut make = make_in(&workspace.reference);
    make.args([
        "grade",
        &setting("SUBMISSION", &folder.join(format!("lab-{}.zip", lab.name()))),
        &setting("OUT", &folder.join(lab.name())),
        &setting("POLICY", &policy),
    ]);
    if lab.solution_crate_name() == SOLUTION_GRADED_IN_STAFF_PROFILE {
        make.arg("ARGS=--fail-under=100 --allow-missing-sandbox")
            .env_remove("LAB_GRADE_REUSE_BUILD");
    } else {
        let cache = quote_word(&workspace.grading_cache().to_string_lossy());
        make.arg(format!("ARGS=--fail-under=100 --allow-missing-sandbox --cache={cache}"));
    }
    run(&mut make);
}

/// Returns a policy with one run of each test. In a simulated lab, it has only the first test of
/// each step, because [`pass_tests`] has just run them all.
fn short_policy(lab: Lab) -> String {
    let (row, mut policy) = (lab.course_table_entry(), "[defaults]\nruns = 1\n".to_owned());
    if row.simulated {
        policy += "skip = true\n";
        let cases = test_support::all_test_cases();
        for step in row.steps() {
            let mut official = cases.iter().filter(|case| case.kind == TestKind::Official);
            let first = official.find(|case| step.contains_test(case.part, case.name));
            let first = first.expect("every step has a test");
            policy += &format!("[test.'{}/{}']\nskip = false\n", first.part, first.name);
        }
    }
    policy
}

pub(super) fn edit_library(workspace: &Workspace, lab: Lab, edit: impl FnOnce(String) -> String) {
    let path = workspace.folder.join(lab.folder()).join("src/lib.rs");
    fs::write(&path, edit(read(&path))).expect("it can be written");
}

#[track_caller]
fn run_shell(workspace: &Workspace, line: &str) -> String {
    run(workspace.command("sh").args(["-c", line]))
}

/// Checks that each course compiles without guidance, and shows the first task of Raft. In the
/// default edition, the guidance of Raft's first part has been released.
pub(super) fn start_courses_without_guidance(workspace: &Workspace) {
    for edition in Edition::ALL {
        let raft = edition.lab_with_solution(Lab::RAFT.folder()).expect("every course has Raft");
        let released = if edition == Edition::default() { raft.parts[0] } else { "none" };
        let scope = HandoutScope::course(edition).without_guidance().with_guidance(released);
        workspace.write_handout(&scope.expect("the setting is valid"));
        // The tools were checked with the default edition, so check only the suites of this one.
        if edition != Edition::default() && !includes_repetitions() {
            workspace.run_cargo(&["check", "--workspace", "--bin=*-suite"]);
            continue;
        }
        workspace.run_cargo(&["check", "--workspace", "--all-targets"]);
        let task = run_make(workspace, 0, &["next", &format!("LAB={}", raft.label())]);
        assert_contains_all(&task, &["  [>] 1. ", "\ntask: "]);
    }
}
