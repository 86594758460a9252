//! Resource limits for processes, which every Unix supports.

use std::io;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};

const MB: u64 = 1 << 20;
/// The limit on open files. It is far more than a test needs, yet costs the kernel little memory.
const OPEN_FILES_MAX: u64 = 4096;

/// A run's resource limits. Memory, CPU time and file size apply to each process of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Limits {
    /// CPU time, in seconds.
    pub(crate) cpu_seconds: u64,
    /// Writable memory, including thread stacks.
    pub(crate) memory_mb: u64,
    /// The maximum size of one file.
    pub(crate) file_mb: u64,
    /// The maximum number of processes and threads in the run together. It applies only if they can
    /// be counted separately from the user's other processes.
    pub(crate) processes: u64,
}

impl Limits {
    /// Applies the limits to this process and its descendants. `alone` says that the run has its
    /// own UID, or a user namespace that is counted separately. The process limit applies only
    /// then, because otherwise all of the user's processes would count towards it.
    #[cfg_attr(
        not(target_os = "linux"),
        allow(unused_variables, reason = "only Linux counts processes")
    )]
    pub(super) fn apply_to_current_process(self, alone: bool) -> io::Result<()> {
        set_capped_limit(Resource::RLIMIT_CPU, self.cpu_seconds, self.cpu_seconds + 1)?;
        set_soft_and_hard_limit(Resource::RLIMIT_FSIZE, self.file_mb * MB)?;
        set_soft_and_hard_limit(Resource::RLIMIT_NOFILE, OPEN_FILES_MAX)?;
        // macOS rejects a limit on the data segment, and cannot count the processes of one run.
        #[cfg(target_os = "linux")]
        {
            // Do not limit the address space, because allocators reserve much more than they use.
            set_soft_and_hard_limit(Resource::RLIMIT_DATA, self.memory_mb * MB)?;
            if alone {
                set_soft_and_hard_limit(Resource::RLIMIT_NPROC, self.processes)?;
            }
        }
        Ok(())
    }
}

/// Disables core dumps, which would be as large as the process.
pub(super) fn disable_core_dumps() -> io::Result<()> {
    set_soft_and_hard_limit(Resource::RLIMIT_CORE, 0)
}

/// Sets both the soft and the hard limit of a resource to `value`.
fn set_soft_and_hard_limit(resource: Resource, value: u64) -> io::Result<()> {
    set_capped_limit(resource, value, value)
}

/// Sets a limit, capped at the current hard limit.
fn set_capped_limit(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
    let (_, most) = getrlimit(resource)?;
    Ok(setrlimit(resource, soft.min(most), hard.min(most))?)
}
