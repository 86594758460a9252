//! The targets of `make`, with the text of `make help`.

use std::{path::Path, sync::LazyLock};

use crate::workspace::WorkspaceKind;

/// A target of `make`.
#[derive(Debug)]
pub struct Target {
    /// The target's name, in which `PART` stands for a lab part such as `2A`.
    pub name: &'static str,
    /// A one-line description of the target.
    pub summary: &'static str,
    /// An example and an explanation for each of its variables.
    pub variables: VariableDescriptions,
    /// The target is available only if this path exists. Handouts lack some of these paths.
    pub needs: Option<&'static str>,
}

/// A target's variables, each as an example setting and its explanation. `make help` replaces a
/// step in braces, such as `{2B}`, with its name in the workspace's edition.
pub type VariableDescriptions = &'static [(&'static str, &'static str)];

impl Target {
    const fn new(name: &'static str, summary: &'static str) -> Self {
        Self { name, summary, variables: &[], needs: None }
    }

    /// Sets the variables that `make help` lists for this target.
    const fn with_variables(self, variables: VariableDescriptions) -> Self {
        Self { variables, ..self }
    }

    /// Makes this target available only in a workspace that contains `path`.
    const fn with_required_path(self, path: &'static str) -> Self {
        Self { needs: Some(path), ..self }
    }

    /// Returns whether the workspace in the current folder has this target.
    pub fn is_present(&self) -> bool {
        self.needs.is_none_or(|path| Path::new(path).exists())
    }
}

/// Returns all targets of the full workspace.
pub fn all() -> impl Iterator<Item = &'static Target> {
    groups().into_iter().flat_map(|(_, targets)| targets)
}

/// The heading of the group that only `make help ALL=1` shows.
pub const MAINTAINERS_HEADING: &str = "Work on this project";

/// Returns the headings of `make help`, and the targets below each.
pub fn groups() -> [(&'static str, &'static [Target]); 5] {
    [
        ("Do a lab", STUDENT_TARGETS),
        ("Test a lab of Spring 2026 with the course's own commands", &COURSE_TARGETS),
        ("When a test fails", DEBUGGING_TARGETS),
        ("Teach", TEACHING_TARGETS),
        (MAINTAINERS_HEADING, MAINTAINER_TARGETS),
    ]
}

/// Returns the [`groups`] that concern the user of a workspace. The other targets work there too.
pub fn groups_for(kind: WorkspaceKind) -> Vec<(&'static str, &'static [Target])> {
    let [student, of_course, debugging, ..] = groups();
    match kind {
        WorkspaceKind::Reference => groups().into(),
        _ if kind.edition().properties().has_course_makefile => vec![student, of_course, debugging],
        _ => vec![student, debugging],
    }
}

/// The targets that the course's own Makefile has, such as `raft1`.
static COURSE_TARGETS: LazyLock<Vec<Target>> = LazyLock::new(|| {
    let mut targets = vec![
        Target::new("all", "Run the tests of all these labs").with_variables(COURSE_VARIABLES),
    ];
    for lab in &course::LABS {
        for (name, part) in lab.course_targets.iter().zip(lab.parts) {
            let (number, title, package) =
                (lab.number, lab.title, course::go_package_of_part(part));
            let summary = format!("Lab {number} ({title}): run the tests of {package}").leak();
            targets.push(
                Target::new(name, summary)
                    .with_required_path(lab.suite_folder)
                    .with_variables(COURSE_VARIABLES),
            );
            targets.push(
                Target::new(
                    format!("{name}-build").leak(),
                    format!("Only build what `make {name}` runs").leak(),
                )
                .with_required_path(lab.suite_folder),
            );
        }
    }
    targets
});

/// The variables of the targets that have the same names as the course's own make targets.
const COURSE_VARIABLES: VariableDescriptions = &[
    ("RUN=\"-run Basic\"", "only the tests whose names match this regular expression"),
    ("VERB=", "omit the lines `=== RUN` and `--- PASS`"),
    ("SEED=12345", "replay this seed"),
    ("RUNS=100", "runs per test, with consecutive seeds"),
    ("...", "the other variables of test-PART"),
];

/// The targets that `make test-all` runs after `check-workspace`.
pub const SLOW_CHECKS: [&str; 5] =
    ["check-grade", "check-zoo", "test-cluster", "check-disks", "check-explore"];

/// The folder of the tests of the real servers. Handouts have no real servers.
pub const REAL_PROGRAMS_FOLDER: &str = "real";
/// The folder of the tools for course staff. Handouts do not have it.
pub const STAFF_TOOLS_FOLDER: &str = "tools/staff";
/// A folder that exists only if the workspace has the alternative solutions.
const CLASSIC_RAFT_FOLDER: &str = "tests/solutions/classic-raft";

/// The variables of the targets that run tests.
const TEST_TARGET_VARIABLES: VariableDescriptions = &[
    ("TEST=TestBackup{2B}", "only the tests that match this name or regular expression"),
    ("RUN=\"-run Backup\"", "only the official tests that `go test -run` would select"),
    ("SEED=12345", "replay this seed"),
    ("RUNS=100", "runs per test, with consecutive seeds"),
    ("JOBS=1", "how many test runs execute in parallel"),
    ("CLOCK=real", "run in real time instead of virtual time"),
    ("CHECK=1", "do every run twice and compare all events"),
    ("TRACE=file.jsonl", "write all events of one run to a file"),
    ("ARGS=--extra", "more options; see `lab test --help`"),
    ("ISOLATE=1", "give every server and clerk its own process (Linux; all labs but MapReduce)"),
    ("DISK=1", "save to simulated disks (Raft, and Labs 3 and 4 of 2022; not in handouts)"),
    ("RAFT=folder", "test this crate instead of raft/; every other lab has such a variable too"),
    (
        "RAFT=NAME",
        "use one of our other Rafts; RAFT=stand-in gives an unsharded service an in-memory log",
    ),
    ("MAPREDUCE=actor", "test another solution of Lab 1 (not in handouts)"),
];

/// The targets that `make help` lists under "Do a lab".
#[rustfmt::skip]
const STUDENT_TARGETS: &[Target] = &[
    Target::new("next", "Check your milestones in order, and show the next task")
        .with_variables(&[
            ("LAB=3", "go to this lab (default: the one that you tested last)"),
            ("SEED=4711", "check again, with this seed"),
            ("JOBS=1", "how many test runs execute in parallel"),
            ("ARGS=--skip=RULE", "go on without this rule; its milestone stays open"),
            ("ARGS=--skip=unit-tests", "go on without the unit tests of a guided lab"),
            ("ARGS=--milestone=ANCHOR", "check only the rules of one milestone, as in 2B/catch-up"),
            ("ARGS=--all", "try the rules of every milestone, and list the results"),
        ]),
    Target::new("watch", "Do what `make next` does whenever you save a file")
        .with_variables(&[
            ("LAB=3", "stay at this lab"),
            ("SEED=4711", "always check with this seed"),
            ("JOBS=1", "how many test runs execute in parallel"),
            ("ARGS=--skip=RULE", "more options, as for `make next`"),
        ]),
    Target::new("progress", "Show which parts and milestones pass, without running anything"),
    Target::new("test-PART", "Run the official tests of a part, then the quick extra tests")
        .with_variables(TEST_TARGET_VARIABLES),
    Target::new("test", "Run the tests of every part in all labs, then the cargo tests")
        .with_variables(TEST_TARGET_VARIABLES),
    Target::new("watch-PART", "Build and test whenever you save a file, starting with the last failure")
        .with_variables(&[
            ("SEED=4711", "the seed of the run"),
            ("TEST=TestBackup{2B}", "watch only this test"),
            ("CLOCK=real", "run in real time"),
            ("ARGS=--extra", "more options for `lab watch`"),
        ]),
    Target::new("soak-PART", "Run the tests of a part with 1,000 seeds each (MapReduce: 20 times)")
        .with_variables(TEST_TARGET_VARIABLES),
    Target::new("play-PART", "Watch your servers in the browser, crash them and drop messages")
        .with_required_path("raft")
        .with_variables(&[
            ("SEED=4711", "the seed of the run"),
            ("SCHEDULE=file", "start from this schedule of faults"),
            ("ARGS=--no-browser", "print the address without opening it"),
        ]),
    Target::new("figure2", "List the rules of the paper's Figure 2 that your Raft obeyed, violated or never exercised")
        .with_required_path("raft")
        .with_variables(&[
            ("PART={2A}", "one part of Raft (default: all)"),
            ("...", "the variables of test-PART"),
        ]),
    Target::new("help", "List the targets, or explain one of them")
        .with_variables(&[
            ("TARGET=test-{first}", "the target to explain"),
            ("ALL=1", "describe every target, and the exit codes"),
        ]),
    Target::new("doctor", "Check this machine, and show how to install what is missing"),
    Target::new("wc", "Count words with a MapReduce coordinator and two workers")
        .with_required_path("mapreduce")
        .with_variables(&[("CORPUS=folder", "count your own *.txt files (default: sample texts)")]),
    Target::new("cluster", "Start real servers on this machine, for redis-cli and kvctl")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[
            ("LAB=3", "3 or 4"),
            ("DATA=folder", "where the servers store their data"),
        ]),
    Target::new("hand-in", "Create the archive to hand in, and show its points")
        .with_variables(&[
            ("LAB=2", "the lab or part (default: the handout's lab, or the one that you tested last)"),
            ("POLICY=file.toml", "the course's points and rules"),
            ("OUT=folder", "where to write the archive"),
            ("JOBS=1", "how many test runs execute in parallel"),
            ("ARGS=--only-archive", "skip the tests"),
        ]),
    Target::new("reuse", "Copy compiled crates from another workspace, to shorten the first build")
        .with_variables(&[("FROM=folder", "a workspace in which you have run a test (required)")]),
];

/// The targets that `make help` lists under "When a test fails".
#[rustfmt::skip]
const DEBUGGING_TARGETS: &[Target] = &[
    Target::new("hint", "Explain what a test checks, and what is usually wrong")
        .with_variables(&[
            ("TEST=TestBackup{2B}", "the test (required)"),
            ("LEVEL=2", "how much to reveal: 1, 2, 3 or all"),
        ]),
    Target::new("logs", "Print a trace as text, with a column for each server")
        .with_variables(&[
            ("FILE=trace.jsonl", "the trace (required)"),
            ("ARGS=--first-bad", "show the first wrong event"),
            ("ARGS='--topic VOTE'", "show some events only; see `lab logs --help`"),
        ]),
    Target::new("view", "Draw a trace as a page for the browser")
        .with_variables(&[
            ("FILE=trace.jsonl", "the trace (required)"),
            ("OUT=page.html", "the page (default: next to FILE)"),
        ]),
    Target::new("why", "Explain why a server is not the leader, or has not committed an entry")
        .with_variables(&[
            ("SERVER=2", "the server (required)"),
            ("TEST=TestBackup{2B}", "the test to run, together with SEED"),
            ("SEED=4711", "the seed of the run"),
            ("FILE=trace.jsonl", "a trace, instead of TEST and SEED"),
            ("AT=3.2", "the time in seconds (default: the end of the run)"),
            ("NOT=committed INDEX=5", "ask why entry 5 is not committed"),
        ]),
    Target::new("shrink", "Reduce a failed run to the fewest faults that still make it fail")
        .with_variables(&[
            ("TEST=TestBackup{2B}", "the test (required)"),
            ("SEED=4711", "the seed of the failed run (required)"),
            ("SECONDS=30", "the time limit of the search"),
            ("JOBS=1", "how many test runs execute in parallel"),
        ]),
    Target::new("explore-PART", "Run small scenarios with every possible combination of a few faults")
        .with_variables(&[
            ("FAULTS=2", "the maximum number of faults in one schedule"),
            ("SECONDS=60", "the time limit of the search"),
            ("SEED=4711", "the seed of the run"),
            ("JOBS=1", "how many test runs execute in parallel"),
        ]),
    Target::new("play", "Replay the run of a test in the browser")
        .with_required_path("raft")
        .with_variables(&[
            ("TEST=TestBackup{2B}", "the test (required)"),
            ("SEED=4711", "the seed of the run"),
            ("SCHEDULE=file", "start from this schedule of faults"),
        ]),
    Target::new("debug", "Replay a run in rust-gdb or rust-lldb")
        .with_variables(&[
            ("TEST=TestBackup{2B}", "the test (required)"),
            ("SEED=4711", "the seed of the run"),
            ("ARGS=--build-only", "print the command instead of starting a debugger"),
        ]),
    Target::new("debug-build", "Build all suites for a debugger, and print how to start them"),
    Target::new("scenario", "Run and draw a scenario that answers a question from the lectures")
        .with_variables(&[
            ("NAME=two-leaders", "the question (default: list all questions)"),
            ("SEED=4711", "the seed of the run"),
            ("OUT=page.html", "where to write the drawing"),
        ]),
];

/// The targets that `make help` lists under "Teach".
#[rustfmt::skip]
const TEACHING_TARGETS: &[Target] = &[
    Target::new("handout", "Create a workspace in which students write all labs, or one")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[
            ("LAB=2026", "a whole course: 2022 or 2026 (LAB is required)"),
            ("LAB=2", "one lab: 1, 2, 3, 4a or 4b; for 2026: mr, kvsrv1, raft1, kvraft1 or shardkv1"),
            ("OUT=folder", "a new or empty folder (required)"),
            ("STYLE=blank", "guided (our functions without bodies) or blank (only the interface)"),
            ("GUIDANCE=none", "omit the milestones, hints and pages that answer the design questions"),
            ("PART=2B", "include the solution of the parts before this one (guided only)"),
            ("POLICY=file.toml", "the course's points and rules"),
            ("KVRAFT=course", "for a blank Lab 4: include a plain Lab 3 solution with no code that Lab 4 can reuse"),
        ]),
    Target::new("update", "Bring a handout up to date, and keep the work that was done in it")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[
            ("OUT=folder", "the handout (required)"),
            ("GUIDANCE=2", "add the guidance of this lab or part of Raft, and of what it builds on; or full"),
            ("POLICY=file.toml", "new points and rules (default: keep the handout's)"),
        ]),
    Target::new("grade", "Grade a submission, or this workspace")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[
            ("OUT=folder", "where to write the reports (required)"),
            ("SUBMISSION=folder", "the submission (default: this workspace)"),
            ("LAB=2,3", "the labs or parts to grade"),
            ("POLICY=file.toml", "the course's points and rules"),
            ("JOBS=1", "how many test runs execute in parallel"),
        ]),
    Target::new("grade-all", "Grade a folder of submissions, or resume after a crash")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[
            ("SUBMISSIONS=folder", "the submissions (required)"),
            ("OUT=folder", "where to write the reports (required)"),
            ("CLASS=list.csv", "the class list"),
            ("SHARD=1/4", "grade only the first quarter, to use several machines"),
            ("LAB=2,3", "the labs or parts to grade"),
            ("POLICY=file.toml", "the course's points and rules"),
            ("JOBS=1", "how many test runs execute in parallel"),
        ]),
    Target::new("statistics", "Compare the statistics of the official tests with the course's")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[("ARGS='--markdown FILE'", "write the result as a page")]),
    Target::new("zoo", "Run the mutation tests: add classic bugs and see which tests detect them")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[
            ("ARGS=name", "only the mutants with this name"),
            ("ARGS=--resume", "continue an interrupted run"),
        ]),
];

/// The targets that `make help ALL=1` lists under "Work on this project".
#[rustfmt::skip]
const MAINTAINER_TARGETS: &[Target] = &[
    Target::new("test-all", "Run `make check-workspace` and the slow checks of grading, mutants, real servers and disks")
        .with_variables(TEST_TARGET_VARIABLES),
    Target::new("verify", "Check formatting, lints and documentation without changing anything"),
    Target::new("fix", "Apply the fixes of clippy and rustfmt"),
    Target::new("test-cluster", "Test the real servers and their storage, with half a minute of random faults per lab")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[("TEST=clients", "only the tests whose names contain this text")]),
    Target::new("test-disk", "Test storage on disk against truncated logs and power failures")
        .with_required_path(REAL_PROGRAMS_FOLDER),
    Target::new("test-fixtures", "Run the labs' tests on the alternative solutions in tests/solutions")
        .with_required_path(CLASSIC_RAFT_FOLDER)
        .with_variables(&[("RUNS=2", "runs per test")]),
    Target::new("lint-others", "Check formatting, lints and unit tests of the alternative solutions")
        .with_required_path(CLASSIC_RAFT_FOLDER)
        .with_variables(&[
            ("RAFT=folder", "check this crate instead; also KVRAFT, SHARDCTRLER, SHARDKV"),
        ]),
    Target::new("check-rule", "Try one rule of a milestone on a correct solution and on its violations")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[("RULE=one-vote-per-term", "the rule's ID, or a lab's crate for all its rules (required)")]),
    Target::new("test-tools", "Run the cargo tests that `make test` leaves out: those of the framework and the tools"),
    Target::new("check-workspace", "Run every test that `cargo test` finds, then the official and extra tests of all labs")
        .with_variables(TEST_TARGET_VARIABLES),
    Target::new("check-grade", "Test grading with good, broken and malicious submissions")
        .with_required_path(STAFF_TOOLS_FOLDER),
    Target::new("check-zoo", "Test that the trace tools find the first wrong event in some mutants")
        .with_required_path(STAFF_TOOLS_FOLDER),
    Target::new("check-disks", "Run the tests of Labs 2 to 4 on simulated disks that lose unsynced data")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[("RUNS=3", "runs per test")]),
    Target::new("check-explore", "Run the small scenarios of Labs 2 to 4 with every possible single fault")
        .with_required_path(CLASSIC_RAFT_FOLDER),
    Target::new("check-handout", "Build every handout, and check that its tests fail with a helpful message")
        .with_required_path(STAFF_TOOLS_FOLDER)
        .with_variables(&[("PARTS='2A blank-3'", "only these handouts")]),
    Target::new("torture", "Kill and disconnect real servers, then check that all answers were linearizable")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[
            ("LAB=3", "3 or 4"),
            ("MINUTES=5", "how long to run"),
            ("SEED=4711", "the seed of the run"),
        ]),
    Target::new("docs", "Build the documentation as a book with interactive pages (needs python3)")
        .with_required_path("docs/book.toml"),
    Target::new("bench", "Measure RPCs, commits per second, and the cost of long logs")
        .with_required_path("tests/benchmarks"),
    Target::new("bench-build", "Compare build times with an earlier commit")
        .with_required_path(".ci/bench-build")
        .with_variables(&[
            ("BASE=commit", "the commit (required)"),
            ("ROUNDS=3", "how often to measure"),
            ("PARTS=start", "measure only some of: start test edit write"),
        ]),
    Target::new("bench-cluster", "Compare the real servers with etcd on the same disk (needs etcd)")
        .with_required_path(REAL_PROGRAMS_FOLDER),
    Target::new("bench-peers", "Compare puts per second with openraft")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[("ARGS='64 256'", "the numbers of clients")]),
    Target::new("bench-engines", "Compare our log with general-purpose storage engines")
        .with_required_path(REAL_PROGRAMS_FOLDER)
        .with_variables(&[("ARGS=folder", "a folder on the disk to measure")]),
];
