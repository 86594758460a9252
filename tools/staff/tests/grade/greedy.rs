//! Grading of submissions that exceed a resource limit.

use std::path::Path;

use crate::fixture::{
    DEFAULT_POLICY, GradingFixture, assert_all_failed, assert_all_passed, copy_folder,
    first_failure_message, graded_tests, is_process_running, missing_protections,
    unique_process_marker, workspace,
};

#[test]
fn the_wall_time_limit_stops_an_endless_loop() {
    let rig = GradingFixture::with_misbehaving_raft("loop")
        .with_policy(&DEFAULT_POLICY.replace("= 60", "= 1"));
    assert_all_failed(&rig.grade(), "hang");
}

#[test]
fn cpu_time_is_limited() {
    // Use the real clock, because on the virtual clock a hung run is stopped after ten seconds.
    let limits = "= 60\ncpu_seconds = 1\nclock = \"real\"";
    let grade = GradingFixture::with_misbehaving_raft("burn")
        .with_policy(&DEFAULT_POLICY.replace("= 60", limits))
        .grade();
    assert_all_failed(&grade, "died");
    assert!(
        first_failure_message(&grade).contains("signal: 24"),
        "{}",
        first_failure_message(&grade)
    );
}

#[test]
fn allocating_a_hundred_gigabytes_ends_the_run() {
    assert_all_failed(&GradingFixture::with_misbehaving_raft("hoard").grade(), "died");
}

#[test]
fn a_stack_overflow_ends_one_run() {
    let grade = GradingFixture::with_misbehaving_raft("recurse").grade();
    assert_all_failed(&grade, "died");
    assert!(first_failure_message(&grade).starts_with("stack overflow"), "{grade:#}");
}

#[test]
fn excessive_output_is_truncated() {
    assert_all_passed(&GradingFixture::with_misbehaving_raft("flood").grade());
    let grade = GradingFixture::with_misbehaving_raft("flood and panic").grade();
    assert_all_failed(&grade, "panic");
    let run = &graded_tests(&grade)[0]["runs"][0];
    assert!(
        run["failure"]["message"].as_str().is_some_and(|text| text.contains("all of it")),
        "{run:#}"
    );
    assert!(
        run["output"].as_str().is_some_and(|text| text.contains("earlier bytes dropped")),
        "{run:#}"
    );
    assert!(grade.to_string().len() < 100_000, "the report has {} bytes", grade.to_string().len());
}

#[test]
fn a_raft_that_prints_a_gigabyte_gets_its_points() {
    let policy = DEFAULT_POLICY.replace("runs = 2", "runs = 1")
        + "[test.TestManyElections2A]\nskip = true\n";
    let grade = GradingFixture::with_misbehaving_raft("gigabyte").with_policy(&policy).grade();
    assert_all_passed(&grade);
    assert!(grade.to_string().len() < 100_000, "the report has {} bytes", grade.to_string().len());
}

#[test]
fn an_endlessly_growing_file_ends_the_run() {
    let rig = GradingFixture::with_misbehaving_raft("fill")
        .with_policy(&DEFAULT_POLICY.replace("[limits]", "[limits]\nfile_mb = 16"));
    let grade = rig.grade();
    assert_all_failed(&grade, "died");
    assert!(
        first_failure_message(&grade).contains("signal: 25"),
        "{}",
        first_failure_message(&grade)
    );
}

#[test]
fn core_dumps_are_disabled_and_open_files_are_limited() {
    let grade = GradingFixture::misbehaving_with_argument("ask", "ulimit -c; ulimit -n").grade();
    assert_all_failed(&grade, "panic");
    assert!(
        first_failure_message(&grade).starts_with("0 4096 "),
        "{}",
        first_failure_message(&grade)
    );
}

#[test]
fn the_number_of_processes_is_limited() {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return;
    }
    let word = unique_process_marker(5);
    let rig = GradingFixture::misbehaving_with_argument("crowd", &word)
        .with_policy(&DEFAULT_POLICY.replace("[limits]", "[limits]\nprocesses = 50"));
    let grade = rig.grade();
    assert_all_failed(&grade, "panic");
    let got: usize = first_failure_message(&grade)
        .rsplit(' ')
        .next()
        .and_then(|word| word.parse().ok())
        .expect("a number");
    assert!((20..50).contains(&got), "{got} processes of 50");
    assert!(!is_process_running(&word), "a process has outlived its run");
}

#[test]
fn detached_processes_are_killed_when_their_run_ends() {
    if !Path::new("/usr/bin/setsid").exists() {
        test_support::skip("there is no setsid");
        return;
    }
    let word = unique_process_marker(1);
    assert_all_passed(&GradingFixture::misbehaving_with_argument("escape", &word).grade());
    assert!(!is_process_running(&word), "a process has outlived its run");
}

#[test]
fn a_fork_bomb_ends_with_its_run() {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return;
    }
    let word = unique_process_marker(2);
    let rig = GradingFixture::misbehaving_with_argument("bomb", &word).with_policy(
        &DEFAULT_POLICY.replace("= 60", "= 2").replace("[limits]", "[limits]\nprocesses = 64"),
    );
    assert_all_failed(&rig.grade(), "hang");
    assert!(!is_process_running(&word), "a process of the fork bomb has outlived its run");
}

#[test]
fn a_submission_cannot_kill_the_grader() {
    if !missing_protections().is_empty() {
        test_support::skip(missing_protections());
        return;
    }
    // The run may kill itself, so its result does not matter.
    let grade = GradingFixture::with_misbehaving_raft("kill").grade();
    assert_eq!(grade["finished"], true);
    assert!(graded_tests(&grade).iter().all(|test| test["status"] != "not_run"), "{grade:#}");
}

/// A build must not be able to fill the cache that all submissions share.
#[test]
fn a_huge_constant_fails_the_build_with_an_explanation() {
    let grade = GradingFixture::with_compile_error(
        "static HUGE: [u8; 2 << 30] = [1; 2 << 30]; std::hint::black_box(&HUGE);",
    )
    .grade();
    let errors =
        grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("it was built: {grade:#}"));
    assert!(errors.contains("is there a huge"), "{errors}");
}

#[test]
fn a_very_long_compiler_error_is_truncated() {
    let grade =
        GradingFixture::with_compile_error(&format!("let _: u32 = \"{}\";", "x".repeat(900 << 10)))
            .grade();
    let errors =
        grade["build"]["failed"].as_str().unwrap_or_else(|| panic!("it was built: {grade:#}"));
    assert!(errors.contains("E0308") && errors.len() < 20_000, "{} bytes", errors.len());
}

/// A report of a timeout says what the test was waiting for. Here the workers of Lab 1 keep waiting
/// after the job is done.
#[test]
fn a_timeout_report_mentions_workers_that_never_exit() {
    let policy = DEFAULT_POLICY
        .replace("[\"2\"]", "[\"1\", \"2\"]")
        .replace("points = 10", "skip = true")
        + "[test.TestManyElections2A]\nskip = true\n[part.1]\nskip = true\n[test.wc]\nskip = false\nwall_seconds = 60\n";
    let rig = GradingFixture::with_reference_raft().with_policy(&policy);
    copy_folder(&workspace().join("mapreduce"), &rig.submission_folder().join("mapreduce"));
    let hang = "loop { thread::sleep(WAIT_INTERVAL) },";
    rig.patch(
        "mapreduce/src/worker.rs",
        "Reply::Exit => break,",
        &format!("Reply::Exit => {hang}"),
    );
    let grade = rig.grade();
    assert_all_failed(&grade, "hang");
    let reason = "all tasks are done, but 3 workers have not ended";
    let first_line = first_failure_message(&grade).lines().next().unwrap_or_default().to_owned();
    assert!(first_line.ends_with(reason), "{}", first_failure_message(&grade));
    let page = std::fs::read_to_string(rig.reports_folder().join("for-students/grade.html"))
        .expect("a page");
    assert!(page.contains(reason), "{page}");
}
