//! The targets for the real servers, which talk over TCP and store their data on disk.

use xtask::exit;

use crate::{
    build::{BuildConfiguration, refuse_replacements},
    process::{CommandRunExt, Failure, Result, is_installed},
    request::{MakeInvocation, format_option},
};

/// The cargo features that enable the real servers and their tests. They are off when the labs'
/// tests are built.
pub(super) const REAL_SERVER_CARGO_FEATURES: &str =
    "torture/end-to-end,kvraft/read-index,shardkv/programs,labs-as-libraries/servers";
/// The cargo flag that enables the features with which the real servers are built for fault
/// injection and benchmarks.
const TORTURE_FEATURES_FLAG: &str = "--features=torture/real,kvraft/read-index";

/// Implements `make cluster`: starts real servers on this machine.
pub(crate) fn start_cluster(request: &MakeInvocation) -> Result {
    let names = ["kvserver", "ctrlerd", "shardserver", "kvctl"];
    let flags = ["--release", "--features=shardkv/programs,kvraft/read-index"];
    let mut kvctl = BuildConfiguration::without_replacements(request)?
        .build_programs_with_flags(&names, &flags)?
        .command("kvctl");
    kvctl.arg("cluster").args(request.variables_as_options(&["LAB", "DATA"])).replace_process()
}

/// Implements `make torture`: injects faults into real servers, and checks the clients' history.
pub(crate) fn torture(request: &MakeInvocation) -> Result {
    let names: &[&str] = if request.variable_text("LAB") == "4" {
        &["torture", "ctrlerd", "shardserver"]
    } else {
        &["torture", "kvserver"]
    };
    let build = BuildConfiguration::without_replacements(request)?;
    let programs = build.build_programs_with_flags(names, &[TORTURE_FEATURES_FLAG])?;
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
    let build = BuildConfiguration::without_replacements(request)?;
    let programs = build.build_programs_with_flags(
        &["bench-cluster", "kvserver"],
        &["--release", TORTURE_FEATURES_FLAG],
    )?;
    let mut bench = programs.command("bench-cluster");
    bench.arg(format_option("server", programs.folder.join("kvserver")));
    bench
        .arg(format_option("out", build.target_dir.join("bench-cluster")))
        .args(&request.args)
        .replace_process()
}

/// Implements `make test-cluster`: tests the real servers and their storage.
pub(crate) fn test_cluster(request: &MakeInvocation) -> Result {
    let build = BuildConfiguration::without_replacements(request)?;
    // Test all packages in one cargo call, because each different set of features would recompile
    // the dependencies.
    let tests = || {
        let mut cargo = build.cargo_command("test");
        let packages = [
            "labrpc",
            "raft-storage",
            "raft",
            "redis-front-end",
            "kvraft",
            "shardctrler",
            "shardkv",
            "torture",
            "labs-as-libraries",
        ];
        cargo
            .args(packages.map(|name| format_option("package", name)))
            .arg(format_option("features", REAL_SERVER_CARGO_FEATURES));
        cargo
            .args([
                "--lib",
                "--test=tcp",
                "--test=programs",
                "--test=faults",
                "--test=some_seconds",
                "--bin=ctrlerd",
                "--no-fail-fast",
                "--",
            ])
            .args(request.get("TEST"));
        cargo
    };
    if let Some(test) = request.get("TEST")
        && !String::from_utf8_lossy(&tests().arg("--list").build_output()?).contains(": test")
    {
        return Err(Failure::new(
            exit::NOTHING_MATCHED,
            format!("no test has {} in its name", test.display()),
        ));
    }
    tests().arg("--quiet").replace_process()
}

/// Implements `make test-disk`: tests the on-disk storage.
pub(crate) fn test_disk(request: &MakeInvocation) -> Result {
    let mut cargo = BuildConfiguration::without_replacements(request)?.cargo_command("test");
    cargo.args(["--package=raft-storage", "--package=raft", "--features=raft/faults"]);
    cargo.args(["--", "--quiet"]).replace_process()
}

/// Implements `make check-disks`: runs the labs' tests on simulated disks.
pub(crate) fn check_disks(request: &MakeInvocation) -> Result {
    refuse_replacements(request)?;
    // `Test.*` leaves out the scenarios, whose timing assumes that a save takes no time.
    let tests =
        request.with_default("RUNS", "3").with_settings(&["DISK=1", "TEST=Test.*", "ARGS=--extra"]);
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
        &format!("--manifest-path=tests/real-servers/{name}/Cargo.toml"),
        "--",
    ]);
    cargo.args(&request.args).replace_process()
}
