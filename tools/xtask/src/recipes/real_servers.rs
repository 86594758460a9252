//! The targets for the real servers, which talk over TCP and store their data on disk.

use xtask::{exit, targets::REAL_PROGRAMS_FOLDER};

use crate::{
    build::{BuildConfiguration, refuse_replacements},
    process::{CommandRunExt, Failure, Result, is_installed},
    request::{MakeInvocation, format_option},
};

/// The setting that leaves out the scenarios, whose timing assumes that a save takes no time.
const WITHOUT_SCENARIOS: &str = "TEST=Test.*";

/// Prepares a build of the real programs that puts them beside those of the labs, for example into
/// `target/release`.
fn build_for_users(request: &MakeInvocation) -> Result<BuildConfiguration> {
    let build = BuildConfiguration::of_real_programs(request)?;
    Ok(build.in_target_dir(build.target_dir.parent().expect("it is in `target`").into()))
}

/// Implements `make cluster`: starts real servers on this machine.
pub(crate) fn start_cluster(request: &MakeInvocation) -> Result {
    let names = ["kvserver", "ctrlerd", "shardserver", "kvctl"];
    // These two packages would compile the faults for tests into the servers.
    let flags = ["--release", "--exclude=torture", "--exclude=disk-suites"];
    let mut kvctl =
        build_for_users(request)?.build_programs_with_flags(&names, &flags)?.command("kvctl");
    kvctl.arg("cluster").args(request.variables_as_options(&["LAB", "DATA"])).replace_process()
}

/// Implements `make torture`: injects faults into real servers, and checks the clients' history.
pub(crate) fn torture(request: &MakeInvocation) -> Result {
    let names: &[&str] = if request.variable_text("LAB") == "4" {
        &["torture", "kvctl", "ctrlerd", "shardserver"]
    } else {
        &["torture", "kvctl", "kvserver"]
    };
    let build = build_for_users(request)?;
    let programs = build.build_programs_with_flags(names, &[])?;
    let mut torture = programs.command("torture");
    torture.args([
        format_option("programs", &programs.folder),
        format_option("out", build.target_dir.join("torture")),
    ]);
    torture
        .args(request.variables_as_options(&["LAB", "MINUTES", "SEED"]))
        .args(&request.args)
        .replace_process()
}

/// Implements `make bench-cluster`: compares the real servers with etcd on the same disk.
pub(crate) fn benchmark_against_etcd(request: &MakeInvocation) -> Result {
    if !is_installed("etcd") {
        return Err(Failure::usage_error("etcd is missing; fix: sudo apt install etcd-server"));
    }
    let build = build_for_users(request)?;
    let programs =
        build.build_programs_with_flags(&["bench-cluster", "kvserver"], &["--release"])?;
    let mut bench = programs.command("bench-cluster");
    bench.arg(format_option("server", programs.folder.join("kvserver")));
    bench
        .arg(format_option("out", build.target_dir.join("bench-cluster")))
        .args(&request.args)
        .replace_process()
}

/// Implements `make test-cluster`: tests the real servers, their transport and their storage.
/// Without `TEST`, it ends with one run of the labs' tests on simulated disks.
pub(crate) fn test_cluster(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::of_real_programs(request)?;
    let tests = |option: &str| {
        let mut cargo = build.cargo_command("test");
        cargo.args(["--workspace", "--no-fail-fast", "--", option]).args(request.get("TEST"));
        cargo
    };
    if let Some(test) = request.get("TEST") {
        let names = tests("--list").build_output()?;
        if !String::from_utf8_lossy(&names).contains(": test") {
            let message = format!("no test has {} in its name", test.display());
            return Err(Failure::new(exit::NOTHING_MATCHED, message));
        }
    }
    let result = tests("--quiet").run();
    if request.get("TEST").is_some() {
        return result;
    }
    let on_disks =
        request.with_settings(&["DISK=1", "RUNS=1", WITHOUT_SCENARIOS, "ARGS=--format=summary"]);
    result.and(on_disks.run_targets(&["test-2", "test-3", "test-4"]))
}

/// Implements `make test-disk`: tests the on-disk storage, and Raft on it.
pub(crate) fn test_disk(request: &MakeInvocation) -> Result {
    let mut cargo = BuildConfiguration::of_real_programs(request)?.cargo_command("test");
    cargo.args(["--package=raft-disk", "--package=raft-durable", "--", "--quiet"]).replace_process()
}

/// Implements `make check-disks`: runs the labs' tests on simulated disks.
pub(crate) fn check_disks(request: &MakeInvocation) -> Result {
    refuse_replacements(request)?;
    let tests = request.with_default("RUNS", "3").with_settings(&[
        "DISK=1",
        WITHOUT_SCENARIOS,
        "ARGS=--extra",
    ]);
    tests.run_targets(&["test-2", "test-3", "test-4"])?;
    request.with_settings(&["DISK=1", "FAULTS=1", "ARGS="]).run_targets(&["explore-2", "explore-3"])
}

/// Implements `make bench-peers`: compares our puts per second with openraft's.
pub(crate) fn benchmark_against_openraft(request: &MakeInvocation) -> Result {
    run_benchmark_in_separate_workspace(request, "openraft-bench", "peers")
}

/// Implements `make bench-engines`: compares our log with other storage engines.
pub(crate) fn benchmark_storage_engines(request: &MakeInvocation) -> Result {
    run_benchmark_in_separate_workspace(request, "storage-engines", "engines")
}

/// Runs a benchmark that has its own lock file, so that its dependencies do not affect ours.
fn run_benchmark_in_separate_workspace(
    request: &MakeInvocation,
    name: &str,
    target_name: &str,
) -> Result {
    let build = BuildConfiguration::without_replacements(request)?;
    let mut cargo = build.cargo_command("run");
    cargo.env("CARGO_TARGET_DIR", build.target_dir.join(target_name));
    cargo.args([
        "--release",
        &format!("--manifest-path={REAL_PROGRAMS_FOLDER}/{name}/Cargo.toml"),
        "--",
    ]);
    cargo.args(&request.args).replace_process()
}
