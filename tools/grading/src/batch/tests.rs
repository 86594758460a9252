//! Tests of batch grading, with a script in place of `lab grade`.

use std::{
    fs,
    path::{Path, PathBuf},
};

use nix::{
    errno::Errno,
    sys::{signal::kill, stat::Mode},
    unistd::{Pid, mkfifo},
};
use runner::exit::{FAILED, PASSED};
use tempfile::TempDir;
use tokio::{runtime::Builder, sync::watch, task::spawn_blocking};

use super::{
    super::{
        report::{self, GRADE_JSON},
        result::{BuildOutcome, Grade},
    },
    *,
};

mod browser;
mod class;
mod generated;
mod history;
mod out_folder;
mod page;
mod questions;
mod staff;

/// A shell script that replaces `lab grade`. It logs its invocation, and then succeeds, fails or
/// hangs, depending on the end of the submission's name.
const FAKE_GRADER_SCRIPT: &str = r#"
for argument; do case $argument in --policy=*|--lab=*|--jobs=*) echo "$argument" >> "$HERE/arguments";; esac; done
while [ $# -gt 0 ]; do
    case $1 in --out) out=$2; shift;; --submission) submission=$2; shift;; --cache) cache=$2; shift;; esac
    shift
done
mkdir "$cache.busy" || echo "two at once in $cache" >> "$HERE/clashes"
[ -e "$cache/target/built" ] || echo "$cache" >> "$HERE/built"
mkdir -p "$cache/target" && touch "$cache/lock" "$cache/target/built"
echo "${submission##*/}" >> "$HERE/called"
case $submission in
    *killed) kill -9 $$;;
    *refused) echo "error: no such lab" >&2; rmdir "$cache.busy"; exit 2;;
    *slow) echo $$ > "$HERE/pipe"; exec sleep 600;;
    *silent) rmdir "$cache.busy"; exit 0;;
    *notes|*.pdf|*.rs) cp "$HERE/notes.json" "$out/grade.json";;
    *half) cp "$HERE/half.json" "$out/grade.json";;
    *) cp "$submission/result.json" "$out/grade.json" 2>&- || cp "$HERE/whole.json" "$out/grade.json";;
esac
rmdir "$cache.busy"
"#;

/// Returns an example of a grade by the current version of the tests.
fn current_example_grade() -> Grade {
    let mut grade = report::tests::grade_with_mixed_results();
    grade.version.tests = fingerprint::current_version_of_tests().expect("a workspace");
    grade
}

/// A temporary folder with submissions, and the script that replaces `lab grade`.
struct Fixture {
    folder: TempDir,
}

impl Fixture {
    fn new(submissions: &[&str]) -> Self {
        let stage = Self { folder: tempfile::tempdir().expect("a folder") };
        for name in submissions {
            let source = stage.path("in").join(name).join("src");
            fs::create_dir_all(&source).expect("made");
            fs::write(source.join("lib.rs"), "fn main() {}").expect("written");
        }
        let whole = current_example_grade();
        let half = Grade { finished: false, ..whole.clone() };
        let build = BuildOutcome::Refused("no code".to_owned());
        let notes = Grade { build, has_sources: Some(false), ..whole.clone() };
        for (name, grade) in [("notes.json", notes), ("whole.json", whole), ("half.json", half)] {
            fs::write(stage.path(name), serde_json::to_vec(&grade).expect("JSON"))
                .expect("written");
        }
        fs::write(stage.path("policy.toml"), "").expect("written");
        stage.write_fake_grader_script();
        stage
    }

    fn write_fake_grader_script(&self) {
        let here = self.folder.path().display();
        fs::write(self.path("script"), format!("HERE='{here}'\n{FAKE_GRADER_SCRIPT}"))
            .expect("written");
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn options(&self, shard: &str) -> Options {
        Options {
            submissions: self.path("in"),
            out: self.path("out"),
            policy: Some(self.path("policy.toml")),
            lab: vec!["2".to_owned()],
            jobs: std::num::NonZeroUsize::new(3),
            class: None,
            shard: shard.parse().expect("a shard"),
            merge: Vec::new(),
            isolate: None,
            allow_missing_sandbox: true,
            cache: None,
        }
    }

    /// Runs `lab grade-all` for a shard such as `1/2`, and returns its exit code.
    fn grade(&self, shard: &str) -> u8 {
        // Run the script through the shell. It cannot be executed directly while another test's
        // child process holds an inherited descriptor for it.
        let command = ["/bin/sh".into(), self.path("script").into_os_string()];
        let earlier = Some(self.path("earlier"));
        grade_all_with_command(&self.options(shard), &command, earlier)
            .expect("the folder can be written")
    }

    /// Returns the sorted names of the submissions for which the script has run since the last call
    /// of this method.
    fn take_graded_names(&self) -> Vec<String> {
        let text = fs::read_to_string(self.path("called")).unwrap_or_default();
        fs::remove_file(self.path("called")).ok();
        let mut names: Vec<String> = text.lines().map(str::to_owned).collect();
        names.sort();
        names
    }

    /// Returns the options for the whole class, with this class list and a penalty of 10 % per day.
    fn options_with_class(&self, list: &str) -> Options {
        fs::write(self.path("policy.toml"), "late.percent = 10").expect("written");
        fs::write(self.path("list.csv"), list).expect("written");
        Options { class: Some(self.path("list.csv")), ..self.options("1/1") }
    }

    /// Adds a submission that gets `points` of 20 points. All such submissions have the same lines.
    fn add_submission(&self, name: &str, points: f64) {
        let mut grade = self.read("whole.json").parse::<serde_json::Value>().expect("JSON");
        let mut test = grade["tests"][0].take();
        (test["points"], test["points_max"]) = (points.into(), 20.into());
        (grade["submission"], grade["tests"]) = (name.into(), [test].into());
        grade["own_lines"] = (0..100).collect();
        let folder = self.path("in").join(name);
        fs::create_dir_all(&folder).expect("made");
        fs::write(folder.join("result.json"), grade.to_string()).expect("written");
        fs::write(folder.join("lib.rs"), points.to_string()).expect("written");
    }

    #[track_caller]
    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// Returns the contents of `summary.csv`.
    fn read_summary_csv(&self) -> String {
        fs::read_to_string(self.path("out/summary.csv")).expect("a summary")
    }

    /// Returns the error message with which `lab grade-all` refuses these options.
    fn error_for_options(options: &Options) -> String {
        options::Batch::new(options).err().expect("a refusal").to_string()
    }
}

/// A submission is regraded only if something that determines its points changes.
#[test]
fn a_second_run_grades_only_changed_submissions() {
    let stage = Fixture::new(&["ada", "bob", "cyd"]);
    assert_eq!(
        (stage.grade("1/1"), stage.take_graded_names()),
        (PASSED, vec!["ada".into(), "bob".into(), "cyd".into()])
    );
    assert_eq!((stage.grade("1/1"), stage.take_graded_names()), (PASSED, vec![]));
    fs::write(stage.path("in/bob/src/lib.rs"), "fn other() {}").expect("written");
    assert_eq!((stage.grade("1/1"), stage.take_graded_names()), (PASSED, vec!["bob".into()]));
    fs::remove_file(stage.path("out/graded/cyd").join(GRADE_JSON)).expect("removed");
    assert_eq!((stage.grade("1/1"), stage.take_graded_names()), (PASSED, vec!["cyd".into()]));
    fs::write(stage.path("hidden"), "1 2 3").expect("written");
    fs::write(stage.path("policy.toml"), "[seeds]\nhidden_file = \"hidden\"").expect("written");
    assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (PASSED, 3));
    assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (PASSED, 0));
    fs::write(stage.path("hidden"), "4 5 6").expect("written");
    assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (PASSED, 3));
    let more_time = "[limits]\ntotal_seconds = 7\n[defaults]\nwall_seconds = 90\n[seeds]\nhidden_file = \"hidden\"";
    fs::write(stage.path("policy.toml"), more_time).expect("written");
    assert_eq!(
        (stage.grade("1/1"), stage.take_graded_names().len()),
        (PASSED, 0),
        "raising the time limits must not cause regrading"
    );
    for (total, wall) in [(7, 90), (8, 90), (8, 91)] {
        let limits = format!("[limits]\nout_of_time = 'failed'\ntotal_seconds = {total}");
        let policy = format!("{limits}\n[defaults]\nwall_seconds = {wall}");
        fs::write(stage.path("policy.toml"), &policy).expect("written");
        assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (PASSED, 3), "{policy}");
    }
    assert!(!stage.path("clashes").exists(), "two processes used the same build folder at once");
    let built = fs::read_to_string(stage.path("built")).expect("one worker has built the tests");
    assert_eq!(
        built.lines().count(),
        1,
        "only one worker may build from scratch, and the others must copy its build: {built}"
    );
    let arguments = fs::read_to_string(stage.path("arguments")).expect("arguments");
    assert!(arguments.contains("--lab=2") && arguments.contains("policy.toml"), "{arguments}");
}

/// Staff who have tried their policy do not wait for the same build again. The test provides a
/// cache with a completed build.
#[test]
fn an_earlier_build_is_reused() {
    let stage = Fixture::new(&["ada", "bob"]);
    fs::create_dir_all(stage.path("earlier/target")).expect("made");
    ["earlier/lock", "earlier/target/built"]
        .iter()
        .for_each(|file| fs::write(stage.path(file), "").expect("written"));
    assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (PASSED, 2));
    assert!(!stage.path("built").exists(), "nobody has built anything");
}

/// A failing `lab grade` affects only its own submission, and is tried once per invocation.
#[test]
fn a_failed_grading_is_reported_and_the_next_invocation_retries_it() {
    let stage = Fixture::new(&["ada", "half", "killed", "refused", "silent"]);
    assert_eq!((stage.grade("1/1"), stage.take_graded_names().len()), (FAILED, 5));
    let csv = stage.read_summary_csv();
    for row in [
        "ada,graded,done,",
        "half,not graded,done,",
        "killed,not graded,,,0,",
        "the grader exited with signal: 9 (SIGKILL)",
        ",no such lab,",
        "the grader left no complete grade.json",
    ] {
        assert!(csv.contains(row), "{row} is not in\n{csv}");
    }
    // The killed script left behind the folder that marks its build folder as in use, so remove it.
    for entry in fs::read_dir(stage.path("out/.cache/1-of-1")).expect("slots") {
        let path = entry.expect("an entry").path();
        if path.extension().is_some_and(|extension| extension == "busy") {
            fs::remove_dir(path).expect("removed");
        }
    }
    assert_eq!(stage.grade("1/1"), FAILED);
    assert_eq!(stage.take_graded_names(), ["half", "killed", "refused", "silent"]);
}

/// Results from other machines are merged, and only missing submissions are graded. The test uses
/// two machines with separate folders and one submission in common.
#[test]
fn results_of_several_machines_are_merged() {
    let stage = Fixture::new(&["a", "b", "c", "d"]);
    let mut others = Vec::new();
    for (shard, count) in [("1/2", 2), ("1/3", 2)] {
        assert_eq!((stage.grade(shard), stage.take_graded_names().len()), (PASSED, count));
        let other = stage.path(&format!("machine-{}", others.len()));
        fs::rename(stage.path("out"), &other).expect("moved");
        others.push(other);
    }
    // Both machines graded `a`, neither graded `b`, and the grade of `c` is lost.
    fs::remove_file(others[0].join("graded/c").join(GRADE_JSON)).expect("removed");
    let options = Options { merge: others, ..stage.options("1/1") };
    let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
    assert_eq!(
        grade_all_with_command(&options, &command, None).expect("it can be written"),
        PASSED
    );
    assert_eq!(stage.take_graded_names(), ["b", "c"]);
    assert_eq!(stage.read_summary_csv().matches(",graded,").count(), 4);
    let nowhere = Options { merge: vec![stage.path("in")], ..stage.options("1/1") };
    assert!(Fixture::error_for_options(&nowhere).contains("nothing was graded there"));
}

/// Each submission is graded by exactly one shard, and the summary includes all of them.
#[test]
fn each_submission_is_graded_by_exactly_one_shard() {
    let names = ["a", "b", "c", "d", "e", "f", "g"];
    let stage = Fixture::new(&names);
    let mut called = Vec::new();
    for (shard, count, seen) in [("1/3", 3, 3), ("2/3", 2, 5), ("3/3", 2, 7)] {
        assert_eq!(stage.grade(shard), PASSED);
        let here = stage.take_graded_names();
        assert_eq!(here.len(), count, "{shard}: {here:?}");
        called.extend(here);
        assert_eq!(stage.read_summary_csv().matches(",graded,").count(), seen);
    }
    called.sort();
    assert_eq!(called, names);
    assert_eq!((stage.grade("1/1"), stage.take_graded_names()), (PASSED, vec![]));
}

#[test]
fn special_characters_in_a_submission_name_are_escaped_on_the_page() {
    let stage = Fixture::new(&["<b>&\"'x #1?"]);
    assert_eq!(stage.grade("1/1"), PASSED);
    let page = fs::read_to_string(stage.path("out/index.html")).expect("a page");
    assert!(
        page.contains(
            "href=\"graded/%3Cb%3E%26%22%27x%20%231%3F/for-students/grade.html\">&lt;b&gt;&amp;"
        ),
        "{page}"
    );
    assert!(!page.contains("<b>"), "{page}");
    assert!(stage.read_summary_csv().starts_with("submission,"), "ASCII needs no byte order mark");
    assert!(!page.contains("http"), "the page must not load anything from the network: {page}");
}

/// Invalid options are refused with advice, and leave nothing behind.
#[test]
fn bad_options_are_refused() {
    let stage = Fixture::new(&["ada"]);
    let good = || stage.options("1/1");
    let inside = Options { out: stage.path("in/results"), ..good() };
    assert!(Fixture::error_for_options(&inside).contains("is inside the submissions"));
    assert!(!stage.path("in/results").exists());
    let same = Options { out: stage.path("in"), ..good() };
    assert!(Fixture::error_for_options(&same).contains("is inside the submissions"));
    assert_eq!(stage.grade("1/1"), PASSED);
    let results = Options { submissions: stage.path("out/graded"), ..good() };
    assert!(Fixture::error_for_options(&results).contains("not submissions"));
    for shard in ["0/1", "1", "a/b", ""] {
        assert!(shard.parse::<options::BatchShare>().is_err(), "{shard}");
    }
}

#[test]
fn an_invalid_policy_or_class_list_is_refused_before_anything_is_written() {
    let stage = Fixture::new(&["ada"]);
    for (list, policy, complaint) in [
        ("name\nAda", "late.percent = -10", "percent must be from 0 to 100"),
        ("name\nAda", "late.percent = 1000", "percent must be from 0 to 100"),
        ("name\nAda", "late.percent = nan", "percent must be from 0 to 100"),
        ("name\nAda", "late.percent = '10'", "expected a number"),
        ("name\nAda", "late.per_cent = 10", "unknown field `per_cent`"),
        ("name\nAda", "limits.total_seconds = -1", "total_seconds must be"),
        ("name,late\nAda,x", "", "x is not a number"),
    ] {
        let options = stage.options_with_class(list);
        fs::write(stage.path("policy.toml"), policy).expect("written");
        for lab in [options.lab.clone(), Vec::new()] {
            let class = options.class.clone();
            let why = Fixture::error_for_options(&Options { lab, class, ..stage.options("1/1") });
            assert!(why.contains(complaint) && !stage.path("out").exists(), "{policy}: {why}");
        }
    }
    // Without --lab, the submissions decide the edition.
    fs::write(stage.path("policy.toml"), "part.3C.points = 5").expect("written");
    assert!(options::Batch::new(&Options { lab: Vec::new(), ..stage.options("1/1") }).is_ok());
}

#[test]
fn no_private_path_may_be_in_a_folder_that_submissions_can_read() {
    let stage = Fixture::new(&["ada"]);
    let good = || Options { allow_missing_sandbox: false, ..stage.options("1/1") };
    let exposed = PathBuf::from("/usr/missing/course");
    let assert_refused = |options, argument: &str| {
        let why = Fixture::error_for_options(&options);
        assert!(why.starts_with(argument) && why.contains("submission may read /usr;"), "{why}");
        assert!(!stage.path("out").exists());
    };
    assert_refused(Options { submissions: "/usr".into(), ..good() }, "SUBMISSIONS");
    assert_refused(Options { out: exposed.clone(), ..good() }, "--out");
    assert_refused(Options { cache: Some(exposed.clone()), ..good() }, "--cache");
    assert_refused(Options { class: Some(exposed), ..good() }, "--class");
    std::os::unix::fs::symlink("/usr/bin", stage.path("in/bob")).expect("a link");
    assert_refused(good(), "the submission");
}

/// Uploaded archives are graded as they are, and moving the policy causes no regrading.
#[test]
fn archives_are_graded_as_submissions() {
    let stage = Fixture::new(&["ada"]);
    fs::write(stage.path("in/Bob B.zip"), "packed").expect("written");
    fs::write(stage.path("in/notes.txt"), "no submission").expect("written");
    assert_eq!(
        (stage.grade("1/1"), stage.take_graded_names()),
        (PASSED, vec!["Bob B.zip".into(), "ada".into()])
    );
    assert!(stage.read_summary_csv().contains("Bob B,graded,"), "{}", stage.read_summary_csv());
    let moved = stage.path("elsewhere.toml");
    fs::copy(stage.path("policy.toml"), &moved).expect("copied");
    let batch = options::Batch::new(&Options { policy: Some(moved), ..stage.options("1/1") })
        .expect("a batch");
    assert!(batch.submissions.iter().all(|submission| child::is_graded(&batch, submission)));
    fs::write(stage.path("in/ada.tgz"), "packed").expect("written");
    assert!(Fixture::error_for_options(&stage.options("1/2")).contains("have the same name"));
}

/// Shards on one machine can share a cache and reuse each other's builds, but two workers never get
/// the same build folder at once.
#[test]
fn a_worker_locks_the_first_free_build_folder() {
    let stage = Fixture::new(&["ada"]);
    let cache = stage.path("cache");
    let places = |shard: &str| {
        options::Batch::new(&Options { cache: Some(cache.clone()), ..stage.options(shard) })
            .expect("a batch")
            .cache
    };
    assert_eq!(places("1/2"), places("2/2"));
    let own = |shard: &str| options::Batch::new(&stage.options(shard)).expect("a batch").cache;
    assert_ne!(own("1/2"), own("2/2"), "without --cache, each shard must have its own cache");
    let take = || slot::BuildSlot::lock_first_free(&cache).expect("a slot");
    let (first, second) = (take(), take());
    assert_ne!(first.folder, second.folder);
    let folder = first.folder.clone();
    drop(first);
    assert_eq!(take().folder, folder);
}

/// Two invocations of `lab grade-all` cannot grade the same submissions into the same folder at once.
#[test]
fn a_shard_is_locked_while_it_is_graded() {
    let stage = Fixture::new(&["ada"]);
    let first = options::Batch::new(&stage.options("1/2")).expect("it is free");
    assert!(Fixture::error_for_options(&stage.options("1/2")).contains("another `lab grade-all`"));
    for overlapping in ["1/1", "2/3"] {
        assert!(Fixture::error_for_options(&stage.options(overlapping)).contains("another `lab"));
    }
    assert!(options::Batch::new(&stage.options("2/2")).is_ok());
    drop(first);
    assert!(options::Batch::new(&stage.options("1/2")).is_ok());
}

/// The summaries for spreadsheets, people and programs agree with the grades.
#[test]
fn the_summary_files_agree_with_the_grades() {
    let stage = Fixture::new(&["ada"]);
    assert_eq!(stage.grade("1/1"), PASSED);
    let csv = stage.read_summary_csv();
    let mut rows = csv::Reader::from_reader(csv.as_bytes());
    let heading = rows.headers().expect("a heading").clone();
    let row = rows.records().next().expect("a row").expect("a row");
    let cell = |name: &str| {
        row.get(heading.iter().position(|head| head == name).expect("a column")).expect("a cell")
    };
    assert_eq!(cell("points"), "3.83");
    assert_eq!(cell("points_2A"), "3.5");
    assert_eq!((cell("passed"), cell("failed"), cell("not_run")), ("2", "2", "1"));
    assert!(Path::new(&stage.path("out/graded/ada/lab.log")).exists());
}

/// Ctrl-C stops a running `lab grade`, and the next invocation grades the submission. The test
/// waits until the script reports that it is running, then asks the batch to stop.
#[test]
fn an_interrupted_submission_stays_ungraded() {
    let stage = Fixture::new(&["slow"]);
    mkfifo(&stage.path("pipe"), Mode::S_IRWXU).expect("a pipe");
    let batch = options::Batch::new(&stage.options("1/1")).expect("a batch");
    let command = ["/bin/sh".into(), stage.path("script").into_os_string()];
    let slot = stage.path("out/slot");
    let (stop, mut stopped) = watch::channel(false);
    let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
    let pipe = stage.path("pipe");
    let (ending, process) = runtime.block_on(async {
        let up = async {
            let output = spawn_blocking(|| fs::read_to_string(pipe))
                .await
                .expect("it ends")
                .expect("a line");
            stop.send_replace(true);
            Pid::from_raw(output.trim().parse().expect("a number"))
        };
        tokio::join!(
            child::grade_submission(&batch, &batch.submissions[0], &command, &slot, &mut stopped),
            up
        )
    });
    assert_eq!(ending, child::Outcome::Interrupted);
    assert_eq!(kill(process, None), Err(Errno::ESRCH), "it is still there");
    assert!(!child::is_graded(&batch, &batch.submissions[0]));
}
