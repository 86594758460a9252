//! A test that needs a second file system, which most machines have. It applies to any solution,
//! and is quick enough to run whenever the official tests pass.

use simulator::{Case, Sim, cases};

use crate::harness::{
    job::temp_dir_on_other_file_system,
    small_job::{JOB_TIME_MAX, SmallJob},
};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "other file system" other_file_system "*** Starting other file system test.";
    "mr" Extra "TestOtherFileSystem" other_file_system "";
};

/// Goal: a worker can create its files wherever the job runs.
/// Method: a job runs in the system's temporary directory, and then again on another file system.
/// No file can be renamed from one to the other.
/// Error: a file is written in the temporary directory and then renamed.
async fn other_file_system(sim: Sim) {
    let Some(folder) = temp_dir_on_other_file_system() else {
        sim.skip("this machine has no second writable file system")
    };
    let (texts, correct) = (["to be or not to be"], ["be 2", "not 1", "or 1", "to 2"]);
    let mut job = SmallJob::start_app(&sim, "other file system", &texts, "wc", &correct).await;
    job.start_worker();
    job.check_completion().await;
    let mut job = job.restart_in(folder, &texts).await;
    job.retell(
        "A job succeeded in the system's temporary directory. It was then run on another file \
         system, to which files in that directory cannot be renamed.",
    );
    job.start_worker();
    let judging = sim.judge_rule();
    job.wait_for_output(JOB_TIME_MAX).await;
    drop(judging);
    job.check_completion().await;
    job.pass();
}
