//! Tests of how a policy is turned into planned tests.

use run_protocol::{
    Clock, TestKind,
    course::{Edition, is_my_test},
};

use super::*;

mod effects;

/// Parses a policy. `hidden` is the text of the hidden seeds.
fn parse_policy(text: &str, hidden: Option<&str>) -> Result<Policy> {
    plan_with(text, hidden, &[], &test_support::all_test_cases())
}

/// Plans the tests among `all` that the labs and parts in `names` select.
fn plan_with(text: &str, hidden: Option<&str>, names: &[&str], all: &[TestCase]) -> Result<Policy> {
    let source = PolicySource {
        name: "p.toml".into(),
        text: text.into(),
        folder: "/nowhere".into(),
        hidden: hidden.map(str::to_owned),
    };
    source.plan(all, &names.iter().map(|&name| name.to_owned()).collect::<Vec<_>>(), &[])
}

/// Returns the tests that a valid policy grades.
fn planned_tests(text: &str, hidden: Option<&str>) -> Vec<PlannedTest> {
    parse_policy(text, hidden).expect("it is good").tests
}

fn points_of_tests_in_part(tests: &[PlannedTest], part: &str) -> Vec<f64> {
    tests.iter().filter(|test| test.case.part == part).map(|test| test.points).collect()
}

#[test]
fn the_default_policy_includes_each_official_or_threaded_test_once() {
    let tests = planned_tests(DEFAULT_POLICY_TOML, None);
    let official = test_support::all_test_cases().into_iter().filter(|case| {
        matches!(case.kind, TestKind::Official | TestKind::Threaded)
            && Lab::of_part(case.part).is_some_and(|lab| lab.edition() == Edition::Spring2022)
    });
    assert_eq!(tests.len(), official.count());
    assert!(tests.iter().all(|test| test.points == 1.0 && test.rule == ScoringRule::All));
    assert!(
        tests.is_sorted_by_key(|test| test.case.part),
        "each part has one section in the reports"
    );
    for test in &tests {
        let (runs, clock) =
            if test.case.real_clock { (1, Clock::Real) } else { (20, Clock::Virtual) };
        assert_eq!((test.seeds.len(), test.clock), (runs, clock), "{}", test.case.name);
    }
    assert_eq!(planned_tests("", None).len(), tests.len(), "an empty policy is the default one");
}

#[test]
fn tests_of_spring_2026_are_graded_only_if_the_policy_lists_a_lab_of_that_edition() {
    let tests = planned_tests("labs = [\"mr\", \"kvsrv1\"]\n[part.lock1]\npoints = 12\n", None);
    assert_eq!(points_of_tests_in_part(&tests, "lock1"), [2.0; 6]);
    let runs = |part| tests.iter().find(|test| test.case.part == part).map(|test| test.seeds.len());
    assert_eq!((runs("mr"), runs("kvsrv1")), (Some(1), Some(20)));
    // This policy has too few seeds for the 20 runs that the tests of Spring 2026 would get.
    let parts = ["2A", "2B", "2C", "2D", "3A", "3B", "4A", "4B"];
    let older = parts.map(|part| format!("[part.{part}]\nruns = 1\n")).concat();
    assert!(
        points_of_tests_in_part(
            &planned_tests(&(older + "[seeds]\npublic = [7]\n"), None),
            "kvsrv1"
        )
        .is_empty()
    );
}

#[test]
fn a_part_divides_its_points_among_tests_without_their_own_points() {
    let text = "[part.2A]\npoints = 20\n[test.TestReElection2A]\npoints = 3\n";
    assert_eq!(points_of_tests_in_part(&planned_tests(text, None), "2A"), [10.0, 3.0, 10.0]);
    assert_eq!(
        points_of_tests_in_part(&planned_tests("[defaults]\npoints = 4\n", None), "2A"),
        [4.0; 3]
    );
    let skipped =
        planned_tests("[part.2A]\npoints = 20\n[test.TestReElection2A]\nskip = true\n", None);
    assert_eq!(points_of_tests_in_part(&skipped, "2A"), [10.0; 2]);
}

#[test]
fn every_part_of_2026_can_be_weighted_and_graded_alone() {
    let all = test_support::all_test_cases();
    let total = |text: &str, names: &[&str]| {
        let tests = plan_with(text, None, names, &all).expect(text).tests;
        (crate::summary::Totals::sum_tests(&tests).points_max, tests.len())
    };
    let (_, count) = total("", &["raft1"]);
    for text in ["labs = ['raft1']\n[part.3A]", "labs = ['raft1']\n[part.2026-3a]"] {
        assert_eq!(total(&format!("{text}\npoints = 20"), &[]), ((count + 17) as f64, count));
    }
    let mut counted = 0;
    for step in Edition::Spring2026.labs().flat_map(run_protocol::course::Lab::steps) {
        let text = format!("edition = '2026'\n[part.{}]\npoints = 12", step.name);
        let (points, count) = total(&text, &[&format!("2026-{}", step.name)]);
        assert_eq!(points, 12.0, "{}", step.name);
        counted += count;
    }
    assert_eq!(counted, total("edition = 2026", &[]).1, "each test is in exactly one step");
    // A lab's points go to its tests that have none from a part, even if only some are graded.
    let text = format!(
        "edition = 2026\n[part.3]\npoints = {}\n[part.3B]\npoints = 1",
        2 * (count - total("", &["2026-3B"]).1)
    );
    assert_eq!(total(&text, &["3A"]), (6.0, 3));
    for text in ["edition = 2025", "edition = 2026\n[part.2A]", "edition = 2026\nlabs = ['2A']"] {
        assert!(parse_policy(text, None).is_err_and(|why| why.to_string().starts_with("p.toml:")));
    }
}

#[test]
fn the_default_time_limit_lets_every_run_use_its_own_limit() {
    let limit = |text: &str| parse_policy(text, None).expect(text).time_limit().as_secs();
    let election = "labs = ['2A']\n[defaults]\nwall_seconds = 10\n";
    assert_eq!(limit(election), 480 + 3 * 21 * 10);
    assert_eq!(limit(&format!("{election}runs = 99")), 480 + 3 * 100 * 10);
    assert_eq!(limit(&format!("{election}[limits]\ntotal_seconds = 7")), 7);
}

#[test]
fn the_most_specific_setting_wins() {
    let text = "[defaults]\nruns = 2\n[part.2A]\nruns = 3\nwall_seconds = 5\n[test.TestReElection2A]\nruns = 4\n";
    let tests = planned_tests(text, None);
    let runs = |part, kind| {
        let of_part =
            tests.iter().filter(move |test| (test.case.part, test.case.kind) == (part, kind));
        of_part.map(|test| test.seeds.len())
    };
    assert_eq!(runs("2A", TestKind::Official).collect::<Vec<_>>(), [3, 4, 3]);
    assert!(runs("2B", TestKind::Official).all(|runs| runs == 2));
    // Threaded tests take real time, so they have their own number of runs.
    assert!(runs("2B", TestKind::Threaded).eq([1]));
    let twice = planned_tests("[defaults]\nruns = 9\n[threaded]\nruns = 2\n", None);
    assert!(
        twice
            .iter()
            .filter(|test| test.case.kind == TestKind::Threaded)
            .all(|test| test.seeds.len() == 2)
    );
    let walls = tests.iter().filter(|test| test.case.part == "2A").map(|test| test.wall.as_secs());
    assert_eq!(walls.collect::<Vec<_>>(), [5; 3]);
}

#[test]
fn hidden_seeds_follow_the_public_ones() {
    let seeds = |text: &str, hidden| {
        let tests = planned_tests(text, hidden);
        let test =
            tests.iter().find(|test| test.case.part == "2A").expect("there is a part 2A").clone();
        test.seeds.iter().map(|seed| (seed.value, seed.hidden)).collect::<Vec<_>>()
    };
    let two = "[defaults]\nruns = 2\n";
    assert_eq!(seeds(two, Some("70,\n71;")), [(1, false), (2, false), (70, true), (71, true)]);
    assert_eq!(seeds(&format!("{two}hidden_runs = 1\n"), Some("70 71")).len(), 3);
    let listed = format!("{two}hidden_runs = 0\n[seeds]\npublic = [9, 8, 7]\n");
    assert_eq!(seeds(&listed, Some("70")), [(9, false), (8, false)]);
    let shown = format!("{two}[seeds]\nfirst = 5\nreveal_hidden = true\n");
    assert_eq!(seeds(&shown, Some("70")), [(5, false), (6, false), (70, false)]);
}

#[test]
fn extra_tests_are_graded_if_the_policy_enables_them() {
    let count = |text: &str| planned_tests(text, None).len();
    assert_eq!(count("[test.TestVoteSurvivesCrash2C]\npoints = 5\n"), count("") + 1);
    assert!(count("extra = true\n") > count("") + 5);
}

#[test]
fn a_white_box_test_is_graded_only_if_the_policy_names_it() {
    for name in [
        "TestDeposedLeaderStrict3A",
        "TestRefusalsStrict4A",
        "TestRotationScripted4B",
        "TestToAndFroStrict4B",
    ] {
        let is_graded =
            |text: &str| planned_tests(text, None).iter().any(|it| it.case.name == name);
        assert!(!is_graded("extra = true\n"), "{name}");
        assert!(is_graded(&format!("[test.'{name}']\npoints = 1\n")), "{name}");
    }
}

#[test]
fn a_former_test_of_lab_1_may_be_named_but_earns_no_points() {
    for name in ["one worker", "1/tcp"] {
        let text = format!("[test.'{name}']\npoints = 1\n");
        assert_eq!(planned_tests(&text, None).len(), planned_tests("", None).len());
        let policy = parse_policy(&text, None).expect("the policy is valid");
        assert!(policy.warnings.concat().contains("match no graded test"), "{name}");
    }
    assert!(parse_policy("[test.'2A/tcp']\npoints = 1\n", None).is_err());
}

#[test]
fn a_stage_of_lab_play_is_never_graded() {
    let policy =
        parse_policy("extra = true\n[test.TestPlay2A]\npoints = 5\n", None).expect("valid");
    assert!(policy.warnings.concat().contains("match no graded test: [test.TestPlay2A]"));
    for edition in [2022, 2026] {
        let tests = planned_tests(&format!("edition = {edition}\nextra = true\n"), None);
        let mut names = tests.iter().chain(&policy.tests).map(|test| test.case.name);
        assert_eq!(names.find(|name| name.starts_with("TestPlay")), None);
    }
}

#[test]
fn schedule_searches_are_graded_only_if_the_policy_lists_them() {
    let text = "[defaults]\nruns = 9\n[test.TestWorldVotes2C]\npoints = 5\nfaults = 1\n";
    let tests = planned_tests(text, Some("70"));
    let named: Vec<&PlannedTest> =
        tests.iter().filter(|test| test.case.kind == TestKind::World).collect();
    let [scenario] = named[..] else {
        panic!("the policy lists one scenario, but {} were planned", named.len())
    };
    assert_eq!((scenario.faults, scenario.seeds.len(), scenario.points), (1, 1, 5.0));
    let usual = planned_tests("[test.TestWorldVotes2C]\n", None);
    assert!(usual.iter().any(|test| test.faults == 2), "the default number of faults must be 2");
    let error = parse_policy("[test.TestReElection2A]\nfaults = 1\n", None)
        .expect_err("`faults` must be rejected for an ordinary test")
        .to_string();
    assert!(error.contains("p.toml:2: ") && error.contains("not a bounded scenario"), "{error}");
}

#[test]
fn errors_do_not_quote_hidden_seeds() {
    let error =
        parse_policy("", Some("4711 secret")).expect_err("a word is not a seed").to_string();
    assert!(!error.contains("4711"), "{error}");
}

/// A rule such as `18 of 20` does not make the policy invalid for tests that have only one run. The
/// test sets the rule in both places that the documentation shows.
#[test]
fn a_rule_for_twenty_runs_is_not_applied_to_tests_with_one_run() {
    for text in ["[defaults]\nrule = \"18 of 20\"\n", "[part.2B]\nrule = \"18 of 20\"\n"] {
        let tests = planned_tests(text, None);
        let rule = |kind| {
            tests
                .iter()
                .find(|test| (test.case.part, test.case.kind) == ("2B", kind))
                .map(|test| test.rule)
        };
        assert_eq!(rule(TestKind::Official), Some(ScoringRule::AtLeast(18)), "{text}");
        assert_eq!(rule(TestKind::Threaded), Some(ScoringRule::All), "{text}");
    }
}

/// The example custom tests do not affect anybody's points by accident. They are graded if the
/// policy names them, but the setting `extra` does not include them.
#[test]
fn custom_tests_are_graded_only_if_the_policy_names_them() {
    let mine = |text: &str| {
        planned_tests(text, None).iter().filter(|test| is_my_test(test.case.name)).count()
    };
    assert_eq!(mine("extra = true"), 0);
    let name = test_support::all_test_cases()
        .into_iter()
        .find(|case| is_my_test(case.name) && case.part == "2B")
        .expect("an example");
    assert_eq!(mine(&format!("[test.{}]\npoints = 5", name.name)), 1);
}

#[test]
fn the_overview_has_points_and_runs_by_part() {
    let text = parse_policy("labs = [\"2\"]\n[part.2A]\npoints = 20\nruns = 2\n", Some("7 8 9"))
        .expect("it is good")
        .overview();
    assert!(
        text.lines().any(|line| line.split_whitespace().eq(["2A", "20", "3", "15", "9", "0"])),
        "{text}"
    );
    assert!(!text.contains("\n3A"), "labs that are not graded are left out:\n{text}");
}

/// A student hands in Lab 2 under the whole course's policy, while later labs do not compile.
#[test]
fn the_policy_of_a_whole_course_needs_only_the_suite_of_the_graded_lab() {
    let mut cases = test_support::all_test_cases();
    let labs: Vec<_> = Lab::of_edition(Edition::Spring2022).collect();
    let policy = parse_policy("labs = ['1', '2', '3', '4']\n[part.2A]\npoints = 6", None);
    let text = policy.expect("it is good").rules_for_handout(&cases).policy;
    cases.retain(|case| Lab::of_part(case.part) == Some(Lab::RAFT));
    let public = plan_with(&text, None, &[], &cases).expect("it is good");
    assert_eq!(public.scope.labs(), labs);
    assert_eq!(points_of_tests_in_part(&public.tests, "2A"), [2.0; 3]);
}

/// Both the manifest that students get and the one that grading uses have the basic crates.
#[test]
fn every_lab_has_the_crates_that_a_policy_cannot_change() {
    let root = handout::find_workspace_root().expect("the tests run in the workspace");
    for name in crates::CRATES_OF_EVERY_LAB {
        let error = parse_policy(&format!("[crates]\n{name} = '0.8'"), None).expect_err(name);
        assert!(error.to_string().starts_with("p.toml:2: every lab already has"), "{error}");
        for lab in Lab::ALL {
            let blank = format!("tools/handout/blank-solutions/{}", lab.solution_crate_name());
            for folder in [lab.folder(), &blank] {
                let text = std::fs::read_to_string(root.join(folder).join("Cargo.toml"));
                let manifest: toml::Table = text.expect("it exists").parse().expect("it is valid");
                let entry = manifest["dependencies"].get(name);
                assert!(
                    entry.is_some_and(|entry| entry.get("optional").is_none()),
                    "{folder}: {name}"
                );
            }
        }
    }
    let error = parse_policy("[crates]\nmine = { path = '..' }", None).expect_err("no version");
    assert!(error.to_string().contains("expected a version in quotes"), "{error}");
}
