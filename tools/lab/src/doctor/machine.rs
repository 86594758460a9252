//! Checks the machine's resources.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process, thread,
    time::{Duration, Instant, SystemTime},
};

use runner::machine::{MachineResource, free_disk_bytes};

use super::CheckResult;

const BYTES_PER_GIB: f64 = 1024.0 * 1024.0 * 1024.0;
/// The free disk space, in bytes, that is needed to build everything, including tests and
/// benchmarks.
const FREE_DISK_BYTES_MIN: f64 = 6.0 * BYTES_PER_GIB;

/// Checks the disk space, the temporary folder, the resource limits and the clock.
pub(super) fn check_machine() -> Vec<CheckResult> {
    vec![
        check_disk_space(),
        check_temporary_folder(),
        check_resource_limit("open files", MachineResource::Files),
        check_resource_limit("processes", MachineResource::Processes),
        check_clock(),
    ]
}

/// Checks that the volume of cargo's target folder has enough free space.
fn check_disk_space() -> CheckResult {
    let folder = nearest_existing_folder(&cargo_target_folder());
    let place = folder.display();
    match free_disk_bytes(&folder) {
        Ok(free) => {
            let note = format!("{:.1} GiB free in {place}", free / BYTES_PER_GIB);
            if free >= FREE_DISK_BYTES_MIN {
                CheckResult::ok("disk", note)
            } else {
                CheckResult::missing_optional(
                    "disk",
                    format!("{note}; all builds together may need 6 GiB"),
                    "cargo clean",
                )
            }
        }
        Err(error) => CheckResult::missing_optional(
            "disk",
            format!("cannot determine the free space: {error}"),
            "df -h .",
        ),
    }
}

/// Returns cargo's target folder, or the current folder if cargo cannot tell.
fn cargo_target_folder() -> PathBuf {
    runner::build::query_cargo_directories(Path::new("."))
        .map_or_else(|_| ".".into(), |found| found.target_dir)
}

/// Returns `path` if that folder exists, or else its nearest ancestor that exists.
fn nearest_existing_folder(path: &Path) -> PathBuf {
    path.ancestors().find(|path| path.is_dir()).unwrap_or(Path::new(".")).to_owned()
}

/// Checks that files can be created in the temporary folder.
fn check_temporary_folder() -> CheckResult {
    let folder = env::temp_dir();
    match timestamp_of_new_file(&folder) {
        Ok(_) => CheckResult::ok("temporary", format!("files can be made in {}", folder.display())),
        Err(error) => {
            let fix = "export TMPDIR=/var/tmp";
            CheckResult::missing_required(
                "temporary",
                format!("no file can be made in {}: {error}", folder.display()),
                fix,
            )
        }
    }
}

/// Checks that the system's limit on a resource is high enough. `what` labels the result.
fn check_resource_limit(what: &'static str, lack: MachineResource) -> CheckResult {
    match lack
        .limits()
        .next()
        .map_or((u64::MAX, 0), |limit| (limit.current_soft_limit(), limit.needed))
    {
        (u64::MAX, _) => CheckResult::ok(what, "no limit"),
        (allowed, needed) if lack.is_scarce() => CheckResult::missing_required(
            what,
            format!("only {allowed} allowed, {needed} needed"),
            lack.fix_command(),
        ),
        (allowed, _) => CheckResult::ok(what, format!("{allowed} allowed")),
    }
}

/// Checks for two problems that make people doubt their code: a clock that jumps or stops, and file
/// timestamps in the future, which make cargo miss changes.
fn check_clock() -> CheckResult {
    let pause = Duration::from_millis(20);
    let (started, wall) = (Instant::now(), SystemTime::now());
    thread::sleep(pause);
    let passed = started.elapsed();
    let wall_elapsed = wall.elapsed().unwrap_or_default();
    if passed < pause || passed.abs_diff(wall_elapsed) > Duration::from_secs(1) {
        let note = format!(
            "a pause of 20 ms took {passed:?} on the monotonic clock and {wall_elapsed:?} on the wall clock"
        );
        return CheckResult::missing_required("clock", note, "sudo timedatectl set-ntp true");
    }
    match file_timestamp_skew() {
        Some(offset) if offset > Duration::from_secs(2) => {
            let note = format!(
                "file timestamps differ from the clock by {offset:?}, so cargo may miss changes"
            );
            CheckResult::missing_required("clock", note, "sudo timedatectl set-ntp true")
        }
        _ => CheckResult::ok(
            "clock",
            format!("a pause of 20 ms took {:.1} ms", passed.as_secs_f64() * 1e3),
        ),
    }
}

/// Returns how far a new file's timestamp is from the current time.
fn file_timestamp_skew() -> Option<Duration> {
    let dated = timestamp_of_new_file(&nearest_existing_folder(&cargo_target_folder())).ok()?;
    let now = SystemTime::now();
    Some(now.duration_since(dated).unwrap_or_else(|early| early.duration()))
}

/// Creates a temporary file, removes it again, and returns the timestamp that the file system gave
/// it.
fn timestamp_of_new_file(folder: &Path) -> io::Result<SystemTime> {
    let path = folder.join(format!("lab-doctor-{}-{:016x}", process::id(), rand::random::<u64>()));
    let date = fs::File::create_new(&path)?.metadata()?.modified();
    fs::remove_file(&path)?;
    date
}
