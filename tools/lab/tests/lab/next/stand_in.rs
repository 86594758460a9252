//! A learner's workspace with stand-ins for the compiler and for the suite of Lab 1 or 2.
//!
//! Its sources are lines of shell. The compiler joins them into a script that lists the tests of
//! the real rules and speaks a suite's protocol. A source may set `result`, which depends on the
//! variables `test` and `seed`.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::Duration,
};

use milestones::{Milestone, Purpose, Rule, milestones_of};
use progress::{BuildStart, CodeVersion, StepProgress};
use run_protocol::{
    Failure, FailureKind, JudgedRule, Judgement, LIST_ARGUMENT, Section, TestCase, TestKind,
    TestListing,
    course::{Lab, Step, steps_selected_by},
};
use runner::compiler_warnings::COMPILER_WARNINGS_VARIABLE;
use serde_json::json;
use test_support::{LabRunner, output_to_string, report_file};

/// The learner's code.
pub(super) const RAFT: &str = "raft/src/lib.rs";
/// Provided code, which an update changes.
pub(super) const LABRPC: &str = "labrpc/src/lib.rs";

pub(super) fn step(name: &str) -> &'static Step {
    steps_selected_by(&format!("2022-{name}")).next().expect("the step exists")
}

/// Returns a milestone of 2A, its last rule that is not advice, and the first test of that rule.
pub(super) fn rule_of_milestone(index: usize) -> (&'static Milestone, &'static Rule, String) {
    let milestone = &milestones_of(step("2A"))[index];
    let rule = milestone.rules.iter().rfind(|rule| rule.purpose != Purpose::Advice);
    let rule = rule.expect("the milestone has a rule");
    (milestone, rule, format!("{}2A", rule.tests[0]))
}

/// Returns a source with which the runs that match the shell pattern `test:seed` have this result.
pub(super) fn source(runs: &str, result: &str) -> String {
    format!("case $test:$seed in {runs}) result={result};; esac\n")
}

pub(super) struct Workspace {
    lab: LabRunner,
    tested: &'static Lab,
}

impl Workspace {
    /// Creates and builds a workspace that passes every test. On the real clock, each runs once.
    pub(super) fn new(real_clock: bool) -> Self {
        Self::of_lab(step("2A").lab(), real_clock)
    }

    /// Works like `new`, for the tests of this lab. Their source is still the file `RAFT`.
    pub(super) fn of_lab(tested: &'static Lab, real_clock: bool) -> Self {
        let workspace = Self { lab: LabRunner::new(), tested };
        workspace.write("Cargo.toml", "metadata = { course = \"2022\" }");
        for file in ["labrpc/Cargo.toml", RAFT, LABRPC, "lab.rs", "programs/lab"] {
            workspace.write(file, "");
        }
        workspace.write("programs/lab.d", "lab: lab.rs");
        for name in tested.programs.iter().chain([&tested.suite]) {
            workspace.write(&format!("programs/{name}"), "");
            workspace.write(&format!("programs/{name}.d"), &format!("{name}: {LABRPC} {RAFT}"));
        }
        workspace.write("head.sh", &head_of_suite(tested, real_clock));
        workspace.write("tail.sh", &tail_of_suite());
        workspace.build();
        workspace
    }

    pub(super) fn root(&self) -> &Path {
        self.lab.folder.path()
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        let file = self.root().join(file);
        fs::create_dir_all(file.with_file_name("")).expect("the folder can be made");
        fs::write(file, text).expect("the file can be written");
    }

    /// Changes a source, and builds.
    pub(super) fn edit(&self, file: &str, text: &str) {
        self.write(file, text);
        self.build();
    }

    pub(super) fn build(&self) {
        assert_eq!(self.build_while(|| self.compile()), None);
    }

    /// Records a build in which `work` compiles. Returns a source that has changed meanwhile.
    pub(super) fn build_while(&self, work: impl FnOnce()) -> Option<PathBuf> {
        let start = BuildStart::now(self.root()).expect("the workspace can be written");
        // Cargo takes longer to start than a tick of the file system's clock.
        thread::sleep(Duration::from_millis(20));
        work();
        let programs = [&[self.tested.suite, "lab"], self.tested.programs].concat();
        start.record(&self.root().join("programs"), &programs)
    }

    /// Replaces the suite's program, as a plain `cargo build` would.
    pub(super) fn compile(&self) {
        let script = format!(
            "cat head.sh {LABRPC} {RAFT} tail.sh >new && chmod +x new && mv new programs/{}",
            self.tested.suite
        );
        let status = Command::new("sh").args(["-c", &script]).current_dir(self.root()).status();
        assert!(status.expect("there is a shell").success());
    }

    /// Runs `lab`, and returns its exit status and its output.
    pub(super) fn run(&self, arguments: &str) -> (Option<i32>, String) {
        self.run_after_compiler_warnings(arguments, "")
    }

    /// Works like `run`, as if the build had passed these warnings on.
    pub(super) fn run_after_compiler_warnings(
        &self,
        arguments: &str,
        warnings: &str,
    ) -> (Option<i32>, String) {
        self.run_with_variables(arguments, &[(COMPILER_WARNINGS_VARIABLE, warnings)])
    }

    /// Works like `run`, with more variables in the environment.
    pub(super) fn run_with_variables(
        &self,
        arguments: &str,
        variables: &[(&str, &str)],
    ) -> (Option<i32>, String) {
        self.write("runs", "");
        let mut command = self.lab.command(&arguments.split(' ').collect::<Vec<_>>());
        command.envs(variables.iter().copied()).env("CARGO", self.root().join("cargo"));
        let output = command.env("LAB_SUITES", self.root().join("programs")).output();
        let output = output.expect("lab can be started");
        (output.status.code(), output_to_string(&[output.stdout, output.stderr].concat()))
    }

    /// Runs `lab` with its standard error in the file `notes`, and returns its standard output.
    pub(super) fn run_with_notes_in_file(&self, arguments: &[&str]) -> String {
        let notes = fs::File::create(self.root().join("notes")).expect("the file can be written");
        let mut command = self.lab.command(arguments);
        let output = command.env("LAB_SUITES", self.root().join("programs")).stderr(notes).output();
        output_to_string(&output.expect("lab can be started").stdout)
    }

    /// Runs `lab`, checks its exit status, and returns its output.
    #[track_caller]
    pub(super) fn expect(&self, code: i32, arguments: &str) -> String {
        let (status, printed) = self.run(arguments);
        assert_eq!(status, Some(code), "lab {arguments}\n{printed}");
        printed
    }

    /// Returns the full report that `screen` names.
    pub(super) fn full_report(&self, screen: &str) -> String {
        fs::read_to_string(self.root().join(report_file(screen))).expect("the file can be read")
    }

    /// Returns the seeds with which the latest command has run `test`, in ascending order.
    pub(super) fn seeds_of(&self, test: &str) -> Vec<u64> {
        let runs = fs::read_to_string(self.root().join("runs")).expect("the suite logs its runs");
        let seeds = runs.lines().filter_map(|run| run.strip_prefix(test)?.strip_prefix(':'));
        let mut seeds: Vec<u64> = seeds.map(|seed| seed.parse().expect("a number")).collect();
        seeds.sort_unstable();
        seeds
    }

    /// Returns what `make progress` knows about 2A.
    pub(super) fn progress(&self) -> StepProgress {
        let step = step("2A");
        StepProgress::read(self.root(), step, CodeVersion::of_sources(self.root(), step.lab()))
    }
}

/// Returns the tests of all rules of a lab, and for each part two official tests and an extra one.
/// Part 2D also has a white-box test and one of the learner's own.
fn listing(lab: &Lab, real_clock: bool) -> TestListing {
    let mut tests = Vec::new();
    for step in lab.steps() {
        let rules = milestones_of(step).iter().flat_map(|milestone| milestone.rules);
        let extra = rules.flat_map(|rule| rule.tests).map(|name| (*name, TestKind::Extra));
        let official = ["TestFirst", "TestSecond"].map(|name| (name, TestKind::Official));
        let of_2d = ["TestInside", "TestMine"].into_iter().filter(|_| step.name == "2D");
        let others = of_2d.chain(["TestOther"]).map(|name| (name, TestKind::Extra));
        for (name, kind) in extra.chain(official).chain(others) {
            let (name, early) = (&*format!("{name}{}", step.name).leak(), kind == TestKind::Extra);
            let part = step.name;
            tests.push(TestCase {
                part,
                name,
                function: name,
                title: "",
                kind,
                real_clock,
                early,
                white_box: name.starts_with("TestInside"),
                seed: None,
            });
        }
    }
    TestListing::new(true, tests)
}

fn head_of_suite(lab: &Lab, real_clock: bool) -> String {
    format!(
        r#"#!/bin/sh
[ "$1" = {LIST_ARGUMENT} ] && echo '{}' && exit
read -r spec
field() {{ value=${{spec#*\"$1\":}}; value=${{value%%,*}}; value=${{value#\"}}; value=${{value%\"}}; }}
field nonce; nonce=$value; field part; part=$value; field test; test=$value; field seed; seed=$value
echo "$test:$seed" >>runs
result=pass
"#,
        listing(lab, real_clock).to_json()
    )
}

fn tail_of_suite() -> String {
    let failure = |kind, message: &str, file: &str| {
        let failure = Failure::new(kind, message.to_owned(), 1.0);
        Failure { file: file.to_owned(), line: 7, ..failure }
    };
    let check =
        failure(FailureKind::Check, "The request was late.\nAn entry was lost.", "tests/a.rs");
    let first_rule = JudgedRule::Other(rule_of_milestone(0).1.id.to_owned());
    let (kept, no_tie) = (Judgement::Kept, Judgement::NotArranged("no tie".into()));
    let skipped = [Section::skipped("a test".into(), "no tie", 1.0)];
    let results = [
        ("pass", json!({"judgement": kept})),
        ("fail", json!({"failure": check, "judgement": Judgement::Broken(JudgedRule::Own)})),
        ("break_first_rule", json!({"failure": check, "judgement": Judgement::Broken(first_rule)})),
        ("fail_in_set_up", json!({"failure": check})),
        ("miss_deadline", json!({"failure": check, "judgement": Judgement::MissedDeadline})),
        ("warn", json!({"failure": check, "broken_rule": "RequestVote 2"})),
        ("panic", json!({"failure": failure(FailureKind::Panic, "index out of bounds", RAFT)})),
        ("todo", json!({"failure": failure(FailureKind::Panic, "not yet implemented", RAFT)})),
        ("hang", json!({"failure": failure(FailureKind::Hang, "no progress", "")})),
        ("skip", json!({"sections": skipped, "judgement": no_tie})),
        (
            "skip_for_design",
            json!({"sections": skipped, "judgement": Judgement::Inapplicable("no tie".into())}),
        ),
        ("judge_nothing", json!({"judgement": no_tie})),
        (
            "unchecked",
            json!({"unchecked": "the rules of Figure 2 were not checked", "judgement": kept}),
        ),
    ];
    let mut text = "case $result in\n".to_owned();
    for (result, fields) in results {
        let mut record = json!({
            "nonce": "'$nonce'", "part": "'$part'", "test": "'$test'", "seed": "SEED",
            "clock": "virtual", "sections": [], "seconds": 1.0, "wall_seconds": 0.0,
            "trace_events": 0,
        });
        for (key, value) in fields.as_object().expect("the fields are an object") {
            record[key] = value.clone();
        }
        let line = json!({ "done": record }).to_string().replace("\"SEED\"", "'$seed'");
        text += &format!("{result}) printf '%s\\n' '{line}' >&0;;\n");
    }
    text + "esac\n"
}
