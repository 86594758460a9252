//! Resumes a MapReduce job from its checkpoint and its intermediate files.

use std::{
    fs,
    process::{Command, Stdio},
};

const COORDINATOR: &str = env!("CARGO_BIN_EXE_mrcoordinator");
const WORKER: &str = env!("CARGO_BIN_EXE_mrworker");

#[test]
fn a_job_resumes_without_repeating_its_finished_task() {
    resume_and_check("4f94beab-mapreduce");
    resume_and_check("8f9fa17e-mapreduce");
}

fn resume_and_check(archive: &str) {
    let folder = stored_data::unpack(archive);
    let command = |program: &str, arguments: &str| {
        let mut command = Command::new(program);
        command.args(arguments.split(' ')).current_dir(folder.path());
        command
    };
    let arguments = "--checkpoint=checkpoint --reducers=2 --timeout=120 --json a b";
    let coordinator = command(COORDINATOR, arguments).stdout(Stdio::piped()).spawn();
    let mut coordinator = coordinator.expect("the program starts");
    let worker = command(WORKER, "wc --threads=1 --retry=30").status();
    if !worker.is_ok_and(|status| status.success()) {
        coordinator.kill().expect("it can be killed");
    }
    let summary = coordinator.wait_with_output().expect("the process can be waited for");
    // One of the two map tasks and both reduce tasks remain.
    let summary = String::from_utf8_lossy(&summary.stdout);
    assert!(summary.contains(r#""attempts":3,"#), "{summary}");
    let read = |name| fs::read_to_string(folder.path().join(name)).expect("a result");
    let results = read("mr-out-0") + &read("mr-out-1");
    let mut lines: Vec<_> = results.lines().collect();
    lines.sort_unstable();
    assert_eq!(lines, ["one 1", "three 1", "two 3"]);
}
