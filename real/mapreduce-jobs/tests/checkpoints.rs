//! Resumes MapReduce jobs from the checkpoints and the files that earlier releases have written.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    process::{Command, Stdio},
};

const COORDINATOR: &str = env!("CARGO_BIN_EXE_mrcoordinator");
const WORKER: &str = env!("CARGO_BIN_EXE_mrworker");
/// The arguments of every stored job. The workers that began it were of another build.
const JOB: &str = "--checkpoint=checkpoint --reducers=2 --timeout=120 --mix-builds --json a b";

/// One of the two map tasks and both reduce tasks remain.
#[test]
fn a_job_resumes_without_repeating_its_finished_task() {
    for archive in ["4f94beab-mapreduce", "8f9fa17e-mapreduce"] {
        assert_resumes(stored_data::unpack(archive).path(), JOB, 3);
    }
}

/// The finished result has no hash, so its task runs again, and must not replace an edited file.
#[test]
fn a_job_resumes_beside_its_finished_result() {
    assert_resumes(stored_data::unpack("6c22908e-mapreduce").path(), JOB, 2);

    let folder = stored_data::unpack("6c22908e-mapreduce");
    let result = folder.path().join("mr-out-0");
    fs::write(&result, "mine").expect("the write succeeds");
    let printed = run_job(folder.path(), JOB);
    assert!(printed.contains("mr-out-0 already exists"), "{printed}");
    assert_eq!(fs::read(result).expect("the file is kept"), b"mine");
    assert_resumes(folder.path(), &format!("--overwrite {JOB}"), 2);
}

/// The job was to replace the three results of an earlier job, and has staged one of its own.
#[test]
fn a_job_with_a_staged_result_resumes_once_the_earlier_results_may_go() {
    let folder = stored_data::unpack("6c22908e-mapreduce-staged");
    let earlier = result_lines(folder.path());
    // With this address, a coordinator that is not refused fails too, instead of waiting for ever.
    let job = format!("--listen=no/such/folder {JOB}");
    let refused = command(folder.path(), COORDINATOR, &job).output().expect("the program starts");
    let printed = String::from_utf8_lossy(&refused.stderr);
    assert!(printed.contains("mr-out-0 and 2 more files"), "{printed}");
    assert_eq!(result_lines(folder.path()), earlier);
    assert_resumes(folder.path(), &format!("--overwrite {JOB}"), 1);
}

fn command(folder: &Path, program: &str, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).current_dir(folder);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs a coordinator and a worker, and returns what they have printed.
fn run_job(folder: &Path, arguments: &str) -> String {
    let mut coordinator = command(folder, COORDINATOR, arguments).spawn().expect("it starts");
    let worker = command(folder, WORKER, "wc --threads=1 --retry=30").output().expect("it starts");
    if !worker.status.success() {
        coordinator.kill().expect("it can be killed");
    }
    let ended = coordinator.wait_with_output().expect("the process can be waited for");
    String::from_utf8_lossy(&[ended.stdout, ended.stderr, worker.stderr].concat()).into_owned()
}

/// Checks that the job runs only this number of `tasks`, and has the right results.
#[track_caller]
fn assert_resumes(folder: &Path, arguments: &str, tasks: usize) {
    let printed = run_job(folder, arguments);
    assert!(printed.contains(&format!(r#""attempts":{tasks},"#)), "{printed}");
    let mut counts = BTreeMap::<String, u32>::new();
    for input in ["a", "b"] {
        let text = fs::read_to_string(folder.join(input)).expect("an input");
        text.split_whitespace().for_each(|word| *counts.entry(word.into()).or_default() += 1);
    }
    let expected: Vec<_> = counts.iter().map(|(word, count)| format!("{word} {count}")).collect();
    assert_eq!(result_lines(folder), expected);
}

/// Returns the sorted lines of `mr-out-0` to `mr-out-2`.
fn result_lines(folder: &Path) -> Vec<String> {
    let read = |reduce| fs::read_to_string(folder.join(format!("mr-out-{reduce}"))).ok();
    let text: String = (0..3).filter_map(read).collect();
    let mut lines: Vec<_> = text.lines().map(str::to_owned).collect();
    lines.sort_unstable();
    lines
}
