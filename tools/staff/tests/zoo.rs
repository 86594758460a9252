//! `make check-zoo`: tests the trace tools on real failures. It is not part of `cargo test`,
//! because it builds a second copy of the reference.
//!
//! It runs `lab zoo` on some Raft mutants, which checks that `lab logs --first-bad` points at the
//! event that each mutant declares. Then it checks that the diagram of each trace marks the
//! failure.

use std::{fs, path::Path, process::Command};

use test_support::{
    PlayPage, PlayServer, build_programs_once, lab_program_path, output_to_string, play_figure_8,
};

/// One mutant that votes twice, one that commits too early, and one that violates no invariant.
const MUTANTS: [&str; 3] =
    ["raft/two-votes-in-a-term", "raft/figure8-rule-missing", "raft/heartbeat-every-10-ms"];

#[test]
fn trace_tools_find_the_first_wrong_event_of_each_mutant() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut zoo = Command::new(build_programs_once().join("lab-staff"));
    let output =
        zoo.arg("zoo").args(MUTANTS).current_dir(&root).output().expect("lab-staff can be started");
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}{}", output_to_string(&output.stderr));
    for mutant in MUTANTS {
        let trace = root.join("target/zoo/traces").join(mutant.replace('/', "-") + ".jsonl");
        let view = Command::new(lab_program_path())
            .arg("view")
            .arg(&trace)
            .output()
            .expect("lab can be started");
        assert_eq!(view.status.code(), Some(0), "{mutant}: {}", output_to_string(&view.stderr));
        let page =
            fs::read_to_string(trace.with_extension("html")).expect("`lab view` wrote the page");
        assert!(
            page.contains("FAILURE: ") && !page.contains("\"failure\":null"),
            "{mutant}: the diagram does not mark the failure"
        );
    }
    early_parts_need_no_persistence(&root);
    figure_8_is_found_and_replayed(&root);
    figure_8_is_reproduced_in_the_browser(&root);
    missing_cargo_is_reported(&root);
}

/// Every learner runs Labs 2A and 2B, with their extra tests, on a Raft that saves nothing yet.
fn early_parts_need_no_persistence(root: &Path) {
    let mut zoo = Command::new(build_programs_once().join("lab-staff"));
    let output =
        zoo.args(["zoo", "--seeds=2", "harmless/nothing-saved-yet"]).current_dir(root).output();
    let output = output.expect("lab-staff can be started");
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    assert!(printed.contains("1 of 1 harmless changes passed"), "{printed}");
}

/// If cargo cannot be started, the command says so and does not count the mutant as undetected.
fn missing_cargo_is_reported(root: &Path) {
    let empty = tempfile::tempdir().expect("a temporary folder can be created");
    let mut zoo = Command::new(build_programs_once().join("lab-staff"));
    zoo.args(["zoo", "raft/conflicts-kept"])
        .current_dir(root)
        .env_remove("CARGO")
        .env_remove("CARGO_HOME");
    let output = zoo.env("PATH", empty.path()).env("HOME", empty.path()).output();
    let output = output.expect("lab-staff can be started");
    let printed = output_to_string(&output.stderr);
    assert!(printed.contains("`cargo`, which builds everything, cannot be started"), "{printed}");
    assert_eq!(output.status.code(), Some(5), "{printed}");
}

/// Exploration alone finds the bug from the paper's Figure 8, and the hand-written schedule
/// reproduces it. The reference passes with the same schedule.
fn figure_8_is_found_and_replayed(root: &Path) {
    let mut search = Command::new(build_programs_once().join("lab-staff"));
    let output =
        search.args(["zoo", "--search", "raft/figure8-rule-missing"]).current_dir(root).output();
    let output = output.expect("lab-staff can be started");
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}{}", output_to_string(&output.stderr));
    assert!(printed.contains("1 of 1 mutants found by exploration alone"), "{printed}");
    for (suites, code) in
        [(root.join("target/zoo/target/debug"), 1), (build_programs_once().to_owned(), 0)]
    {
        let mut play = Command::new(lab_program_path());
        play.args([
            "test",
            "TestFigure8Stage2C",
            "--seed=37",
            "--schedule",
            "docs/examples/figure-8.schedule",
        ]);
        let output =
            play.current_dir(root).env("LAB_SUITES", suites).output().expect("lab can be started");
        let printed = output_to_string(&output.stdout);
        assert_eq!(output.status.code(), Some(code), "{printed}");
        assert_eq!(
            printed.contains("No commit of an older term by counting"),
            code == 1,
            "{printed}"
        );
        assert!(!printed.contains("of the schedule was never reached"), "{printed}");
    }
}

/// A student who plays Figure 8 in the browser sees the bug, and sees it disappear after saving a
/// fix while the page is open.
fn figure_8_is_reproduced_in_the_browser(root: &Path) {
    let (zoo, rules) = (root.join("target/zoo"), "raft/src/rules.rs");
    let mut play = Command::new(lab_program_path());
    play.args(["play", "--no-browser", "2C"]).current_dir(zoo.join("workspace"));
    play.env("LAB_SUITES", zoo.join("target/debug"));
    play.env("CARGO_BUILD_BUILD_DIR", root.join("target"))
        .env("CARGO_TARGET_DIR", zoo.join("target"));
    let served = PlayServer::spawn(play);
    let Some(mut stage) = PlayPage::open(&served) else { return };
    let printed = play_figure_8(&mut stage);
    assert!(printed.contains("No commit of an older term by counting"), "{printed}");
    fs::copy(root.join(rules), zoo.join("workspace").join(rules)).expect("the fix can be copied");
    stage.wait_until_true("element('outcome').textContent === '✓ no invariant is broken'");
    assert!(stage.is_true("view.parted !== null"), "the diagram marks where the new run diverges");
}
