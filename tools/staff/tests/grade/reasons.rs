//! Grades submissions with typical mistakes. Each lost point must name the broken rule, and
//! harmless deviations must cost nothing.

use std::fs;

use run_protocol::course::Edition;
use serde_json::Value;
use staff::handout::{Handout, HandoutScope};

use crate::fixture::{
    GradingFixture, copy_folder, grade_notes_text, graded_tests, points, single_run_policy,
    workspace,
};

const POLICY: &str = r#"
labs = ["3"]
[crates]
strsim = "0.11"
# The lab's manifest lists this crate as optional.
anyhow = { version = "1", features = ["std"] }
[limits]
total_seconds = 7200
build_seconds = 3600
[defaults]
runs = 1
points = 5
[threaded]
skip = true
[part.3A]
skip = true
[part.3B]
skip = true
[test.TestBasic3A]
skip = false
[test.TestOnePartition3A]
skip = false
[test.TestPersistPartition3A]
skip = false
"#;

/// The line in which the service answers a Get.
const CORRECT_GET_SOURCE: &str =
    "self.execute(Op { client, number, key, change: Change::None }).await";
/// A wrong Get: the leader answers from its own map without checking that it is still the leader.
const STALE_GET_SOURCE: &str = "let _ = (client, number);
        match self.raft.get_state() {
            (_, true) => Reply::Value(self.store().read(&key)),
            _ => Reply::AskAnother,
        }";
const READ_METHOD_SOURCE: &str = "
impl Store {
    pub(crate) fn read(&self, key: &str) -> String {
        self.data.get(key).cloned().unwrap_or_default()
    }
}
";

/// Returns a submission of Lab 3 whose Get skips the leadership check, and whose manifest lists a
/// crate that is not available.
fn submission_with_stale_get() -> GradingFixture {
    let rig = GradingFixture::empty().with_policy(POLICY);
    copy_folder(
        &workspace().join("tests/solutions/classic-kvraft/src"),
        &rig.submission_folder().join("kvraft/src"),
    );
    let manifest =
        fs::read_to_string(workspace().join("kvraft/Cargo.toml")).expect("the reference has it");
    rig.write_submission_file("kvraft/Cargo.toml", &manifest);
    rig.patch("kvraft/Cargo.toml", "\n[dependencies]\n", "\n[dependencies]\nindexmap = \"2\"\n");
    rig.patch("kvraft/src/server.rs", CORRECT_GET_SOURCE, STALE_GET_SOURCE);
    let store = fs::read_to_string(rig.submission_folder().join("kvraft/src/store.rs"))
        .expect("it was copied");
    rig.write_submission_file("kvraft/src/store.rs", &(store + READ_METHOD_SOURCE));
    rig.patch("kvraft/src/lib.rs", "mod store;\n", "mod store;\nmod crates;\n");
    rig
}

/// Grades a submission that uses an unavailable crate, and returns the crates that the grader's
/// error message lists as available.
fn crates_listed_as_available(rig: &GradingFixture) -> Vec<String> {
    rig.write_submission_file("kvraft/src/crates.rs", "use indexmap::IndexMap;\n");
    let grade = rig.grade();
    let reason = grade["build"]["refused"].as_str().unwrap_or_else(|| panic!("{grade:#}"));
    assert!(reason.contains("kvraft/src/crates.rs:1 uses the crate indexmap"), "{reason}");
    let (_, list) = reason.split_once("The available crates are ").expect("it says what there is");
    list.split(", ").map(str::to_owned).collect()
}

/// Returns the status of the test `name`, and the failure message of its first run.
fn test_status_and_message(grade: &Value, name: &str) -> (String, String) {
    let found = graded_tests(grade).iter().find(|test| test["name"] == name);
    let test = found.unwrap_or_else(|| panic!("{name} is graded: {grade:#}"));
    let message = test["runs"][0]["failure"]["message"].as_str().unwrap_or_default();
    (test["status"].as_str().unwrap_or_default().to_owned(), message.to_owned())
}

#[test]
fn each_failed_test_is_reported_with_the_violated_rule() {
    let rig = submission_with_stale_get();
    let crates = crates_listed_as_available(&rig);
    assert!(
        ["futures", "strsim", "anyhow"].iter().all(|name| crates.iter().any(|one| one == name)),
        "{crates:?}"
    );
    let uses: String =
        crates.iter().map(|name| format!("use {} as _;\n", name.replace('-', "_"))).collect();
    rig.write_submission_file("kvraft/src/crates.rs", &uses);
    let grade = rig.grade();
    assert_eq!(grade["build"], "done", "{grade:#}");
    let said = grade_notes_text(&grade);
    assert!(
        said.contains("asks for indexmap, which no source uses, so the manifest is ignored"),
        "{said}"
    );
    assert!(!said.contains("edited"), "it is said once: {said}");
    assert_eq!(
        test_status_and_message(&grade, "TestBasic3A"),
        ("passed".to_owned(), String::new())
    );
    let page =
        fs::read_to_string(rig.reports_folder().join("for-students/grade.html")).expect("a page");
    for (name, rule) in [
        ("TestOnePartition3A", "a minority must not commit"),
        ("TestPersistPartition3A", "Linearizability (Lab 3, §8): a read of key "),
    ] {
        let (status, message) = test_status_and_message(&grade, name);
        assert!(status == "failed" && message.contains(rule), "{name}: {status}, {message}");
        assert!(page.contains(rule), "{name}: {page}");
    }
    assert!(page.contains("<h4>What happened</h4>") && page.contains("\ncause: "), "{page}");
}

/// A service that calls a function which only the student's own Raft has does not compile with
/// ours, and the report explains that.
#[test]
fn the_report_explains_a_call_to_a_function_missing_from_our_raft() {
    let rig = submission_with_stale_get();
    copy_folder(
        &workspace().join("tests/solutions/classic-raft/src"),
        &rig.submission_folder().join("raft/src"),
    );
    rig.write_submission_file(
        "kvraft/src/crates.rs",
        "fn lead(raft: &raft::Raft) {\n    raft.lead_by_all_means();\n}\n",
    );
    let grade = rig.grade();
    let said = grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("{grade:#}"));
    let (first, errors) = said.split_once('\n').expect("several lines");
    assert_eq!(
        first,
        "note: raft/src: not graded, so our solution is used, which may lack functions or types \
         that your own solution has"
    );
    assert!(errors.starts_with("error[E0599]: no method named `lead_by_all_means`"), "{said}");
    // The student packs the lab's folder alone, and so our Raft is used again.
    fs::remove_dir_all(rig.submission_folder().join("raft")).expect("it was copied");
    rig.write_submission_file("kvraft/src/crates.rs", "use raft::OwnTimer;\n");
    for grade in [grade, rig.grade()] {
        let finding = "no score, because the submission may need the student's own raft";
        assert!(grade["look_at"].to_string().contains(finding), "{grade:#}");
    }
    let summary = fs::read_to_string(rig.reports_folder().join("summary.md")).expect("a report");
    for part in ["# ada: not graded", "raft/src: not in the submission", "`make hand-in` packs"] {
        assert!(summary.contains(part), "`{part}` is missing in\n{summary}");
    }
}

/// The course's `TestBasicAgree2B` does not notice that the leader commits without a majority.
#[test]
fn warnings_cost_points_only_under_a_strict_policy() {
    for (strict, status) in [(false, "passed"), (true, "failed")] {
        let policy = format!(
            "labs = [\"2\"]\n[limits]\ntotal_seconds = 7200\nbuild_seconds = 3600\n[threaded]\nskip = true\n\
             [defaults]\nruns = 1\nskip = true\nstrict = {strict}\n[test.TestBasicAgree2B]\nskip = false\n"
        );
        let rig = GradingFixture::empty().with_policy(&policy);
        copy_folder(
            &workspace().join("tests/solutions/classic-raft/src"),
            &rig.submission_folder().join("raft/src"),
        );
        rig.patch("raft/src/replication.rs", "held[(held.len() - 1) / 2]", "held[held.len() - 1]");
        let grade = rig.grade();
        assert_eq!(test_status_and_message(&grade, "TestBasicAgree2B").0, status, "{grade:#}");
        assert_eq!(
            grade_notes_text(&grade).contains("2B: a warning, which costs no points"),
            !strict,
            "{grade:#}"
        );
        let page = fs::read_to_string(rig.reports_folder().join("for-students/grade.html"))
            .expect("a page");
        assert!(
            page.contains("a majority is 2") && page.contains("SEED=1 ARGS=--strict"),
            "{page}"
        );
    }
}

/// The only seed also runs in isolation, where messages cannot be read. Its result must not hide
/// the note of the run in one process.
#[test]
fn a_skipped_check_is_reported_and_costs_no_points() {
    let policy = single_run_policy("2", &["TestInitialElection2A"]);
    let rig = GradingFixture::empty().with_policy(&policy);
    copy_folder(
        &workspace().join("tests/solutions/classic-raft/src"),
        &rig.submission_folder().join("raft/src"),
    );
    let field = "    prev_log_index: Index,\n";
    rig.patch("raft/src/replication.rs", field, &format!("#[serde(rename = \"before\")]{field}"));
    let grade = rig.grade_with_command(&mut rig.command_with_default_options());
    assert_eq!(points(&grade), 1.0, "{grade:#}");
    for text in [grade_notes_text(&grade), grade["look_at"].to_string()] {
        assert_eq!(text.matches("Not recognised: prev_log_index").count(), 1, "{grade:#}");
    }
}

/// A skipped test can earn points, so the policy includes tests that blank code skips. They find
/// no key to check, because a blank controller assigns no shard.
#[test]
fn a_blank_handout_earns_no_points_from_extra_tests() {
    let policy = "
        labs = ['1', '2', '4B']
        extra = true
        limits.build_seconds = 3600
        defaults.runs = 1
        part.1.skip = true
        part.4B.skip = true
        test.TestChallenge2Unaffected.skip = false
        test.TestChallenge2Partial.skip = false";
    let rig = GradingFixture::empty().with_policy(policy);
    let handout = Handout::new(&workspace(), &HandoutScope::course(Edition::Spring2022));
    handout.expect("a handout").write(&rig.submission_folder()).expect("it can be written");
    let grade = rig.grade();
    assert_eq!((&grade["build"], points(&grade)), (&"done".into(), 0.0), "{grade:#}");
    for test in ["TestChallenge2Unaffected", "TestChallenge2Partial"] {
        assert_eq!(test_status_and_message(&grade, test).0, "skipped", "{test}");
    }
}
