//! Corrects the runner's view of who caused a failure, with facts that only the grader has.
//!
//! A submission must not be able to turn a failure into "ungraded" by imitating a fault of the
//! machine, and a fault of the machine must not cost points unnoticed.

use std::{fs::File, io::Read, path::Path};

use run_protocol::FailureKind;
use runner::machine::{FREE_DISK_BYTES_MIN, free_disk_bytes};
use tempfile::TempDir;

use super::{isolation::RunMode, policy::PlannedTest, result::RunGrade};

/// Thread-local variables are taken from each thread's stack of 2 MB. The tests' own take a few
/// kilobytes.
const THREAD_LOCAL_BYTES_MAX: u64 = 256 << 10;
/// The number of bytes at the start of a program that are searched for its ELF headers.
const HEADER_BYTES_MAX: u64 = 4096;

/// The state of the disk at the end of a run.
pub(super) struct DiskUse {
    /// Whether the disk had less room than a run may expect.
    was_full: bool,
    /// Whether the run's own files took more room than a run may expect.
    was_excessive: bool,
}

/// Deletes the folder of a run, and measures the disk before and after that.
pub(super) fn delete_run_folder(own: TempDir) -> DiskUse {
    let parent = own.path().parent().unwrap_or(own.path()).to_owned();
    let free = || free_disk_bytes(&parent).unwrap_or(f64::INFINITY);
    let (before, least) = (free(), FREE_DISK_BYTES_MIN as f64);
    // A disk with free bytes may still lack inodes, or the user's quota may be used up.
    let was_full = before < least || tempfile::tempfile_in(&parent).is_err();
    // This can fail if the run created subfolders that only it could empty. They are removed with
    // the grader's other files, or when the machine is discarded.
    own.close().ok();
    DiskUse { was_full, was_excessive: was_full && free() - before > least }
}

/// Reviews the failure of a run, if it has one. `program` contains the submission's code.
pub(super) fn review_failure(
    run: &mut RunGrade,
    planned: &PlannedTest,
    mode: RunMode,
    program: &Path,
    disk: &DiskUse,
) {
    let Some(failure) = &mut run.failure else { return };
    let doubt = if failure.kind.is_framework_or_machine_fault() {
        let cause = if disk.was_excessive {
            "the run's own files filled the disk"
        } else if has_excessive_variables(program, planned.limits.memory_mb << 20) {
            "the submission's static or thread-local variables leave too little memory for a run"
        } else {
            return;
        };
        (failure.kind, failure.message) = (FailureKind::Died, cause.to_owned());
        cause
    } else if disk.was_full && planned.case.real_clock {
        "the temporary folder was full"
    } else if mode == RunMode::Isolated && failure.kind == FailureKind::Died {
        // The test cannot tell who has ended a server's process.
        run.may_have_been_killed = true;
        "a process of an isolated run ended unexpectedly"
    } else {
        return;
    };
    run.possible_machine_fault.get_or_insert_with(|| doubt.to_owned());
}

/// Returns whether the program's variables are so large that they can keep it from starting, which
/// happens before any of the submission's code runs.
fn has_excessive_variables(program: &Path, memory_bytes_max: u64) -> bool {
    let mut start = Vec::new();
    let read = File::open(program).and_then(|it| it.take(HEADER_BYTES_MAX).read_to_end(&mut start));
    read.ok().and_then(|_| variable_bytes(&start)).is_some_and(|(statics, thread_locals)| {
        statics > memory_bytes_max / 2 || thread_locals > THREAD_LOCAL_BYTES_MAX
    })
}

/// Returns the sizes of a program's writable segments and of its thread-local variables, or `None`
/// if it is not a 64-bit little-endian ELF file. See `elf(5)` for the offsets.
fn variable_bytes(program: &[u8]) -> Option<(u64, u64)> {
    const PT_LOAD: u64 = 1;
    const PT_TLS: u64 = 7;
    const PF_W: u64 = 2;
    let number = |at: u64, length: usize| {
        let bytes = program.get(usize::try_from(at).ok()?..)?.get(..length)?;
        Some(bytes.iter().rfold(0, |number, &byte| number << 8 | u64::from(byte)))
    };
    program.strip_prefix(b"\x7fELF\x02\x01")?;
    let (table, entry_bytes, entries) = (number(32, 8)?, number(54, 2)?, number(56, 2)?);
    let (mut statics, mut thread_locals) = (0, 0);
    for header in (0..entries).map(|index| table + index * entry_bytes) {
        let (kind, flags) = (number(header, 4)?, number(header + 4, 4)?);
        match kind {
            PT_LOAD if flags & PF_W != 0 => statics += number(header + 40, 8)?,
            PT_TLS => thread_locals += number(header + 40, 8)?,
            _ => {}
        }
    }
    Some((statics, thread_locals))
}

#[cfg(all(test, target_os = "linux", target_pointer_width = "64", target_endian = "little"))]
mod tests {
    use std::{hint::black_box, sync::Mutex};

    use super::*;

    /// The test measures its own program, and the programs of honest suites.
    #[test]
    fn a_large_static_is_found_in_the_program() {
        static LARGE: Mutex<[u8; 40 << 20]> = Mutex::new([0; 40 << 20]);
        black_box(&LARGE);
        let own = std::env::current_exe().expect("this program has a path");
        assert!(has_excessive_variables(&own, 64 << 20));
        assert!(!has_excessive_variables(&own, 512 << 20));
        let suite = test_support::build_programs_once().join("raft-suite");
        assert!(suite.is_file() && !has_excessive_variables(&suite, 16 << 20));
    }
}
