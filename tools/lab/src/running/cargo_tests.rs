//! Runs the cargo tests of `make test` after the labs' tests, and builds them meanwhile.

use std::{
    env, io,
    os::unix::process::CommandExt,
    process::{Command, Stdio},
};

use runner::{exit::PASSED, family, workspace::DRIVER_FOR_UNIT_TESTS_VARIABLE};

use super::workers::new_runtime;

/// Calls `run_lab_tests`, and returns its exit status. If the driver has asked for it, the cargo
/// tests are built meanwhile, and replace this process if the labs' tests pass.
///
/// The build has the lowest priority, so it gets the time in which Lab 1's crash tests sleep.
pub(crate) fn run_after(run_lab_tests: impl FnOnce() -> io::Result<u8>) -> io::Result<u8> {
    let Some(driver) = env::var_os(DRIVER_FOR_UNIT_TESTS_VARIABLE) else { return run_lab_tests() };
    let mut build = tokio::process::Command::new("nice");
    build.args(["-n", "19"]).arg(&driver).args(["test", "--", "--no-run"]);
    build.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let runtime = new_runtime(1)?;
    let early_build = runtime.block_on(async { family::start(&mut build) });
    let code = run_lab_tests()?;
    // The driver builds what is still missing, with the usual priority.
    if let Ok((mut child, mut group)) = early_build {
        group.kill();
        runtime.block_on(child.wait())?;
    }
    if code == PASSED { Err(Command::new(driver).args(["test", "--"]).exec()) } else { Ok(code) }
}
