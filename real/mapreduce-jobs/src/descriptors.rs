//! Divides the limit on open file descriptors among tasks and connections.

use std::num::NonZeroUsize;

use nix::sys::resource::{Resource, getrlimit};

/// The number of file descriptors reserved for the standard streams, the runtime, and inherited
/// descriptors.
const DESCRIPTORS_RESERVED_PER_PROCESS: usize = 16;
/// The number of file descriptors reserved for each task: its connection, its output file, and
/// files that the application opens.
const DESCRIPTORS_RESERVED_PER_TASK: usize = 6;
/// A merge reads at least two files.
const MERGE_INPUTS_MIN: usize = 2;
/// A merge reads at most this many files, because each needs about 200 KB of memory.
const MERGE_INPUTS_MAX: usize = 128;

/// The parallelism that the descriptor limit allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Budget {
    /// The number of tasks that may run at the same time.
    pub(crate) tasks: NonZeroUsize,
    /// The number of files that each task may read at the same time.
    pub(crate) read_max: usize,
}

/// Returns the budget for running up to `tasks` tasks in parallel. The limit (`ulimit -n`) is not
/// raised.
pub(crate) fn budget(tasks: NonZeroUsize) -> Budget {
    divide_descriptors(open_file_limit(), tasks)
}

/// Returns how many connections a coordinator can accept while still being able to write files.
pub(crate) fn connections_max() -> usize {
    open_file_limit().saturating_sub(DESCRIPTORS_RESERVED_PER_PROCESS).max(1)
}

/// Returns how many files this process may have open, or a huge number if there is no limit.
fn open_file_limit() -> usize {
    let (soft, _) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or((u64::MAX, u64::MAX));
    usize::try_from(soft).unwrap_or(usize::MAX)
}

/// Divides `limit` file descriptors among at most `wanted` parallel tasks.
fn divide_descriptors(limit: usize, wanted: NonZeroUsize) -> Budget {
    let free = limit.saturating_sub(DESCRIPTORS_RESERVED_PER_PROCESS);
    let most = NonZeroUsize::new(free / (DESCRIPTORS_RESERVED_PER_TASK + MERGE_INPUTS_MIN))
        .unwrap_or(NonZeroUsize::MIN);
    let tasks = wanted.min(most);
    let read_max = (free / tasks)
        .saturating_sub(DESCRIPTORS_RESERVED_PER_TASK)
        .clamp(MERGE_INPUTS_MIN, MERGE_INPUTS_MAX);
    Budget { tasks, read_max }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_stays_within_the_open_file_limit() {
        for limit in [24, 64, 100, 256, 1024, 1 << 20] {
            for wanted in [1, 2, 8, 100].map(|tasks| NonZeroUsize::new(tasks).unwrap()) {
                let Budget { tasks, read_max } = divide_descriptors(limit, wanted);
                assert!(
                    DESCRIPTORS_RESERVED_PER_PROCESS
                        + tasks.get() * (DESCRIPTORS_RESERVED_PER_TASK + read_max)
                        <= limit,
                    "{limit} {wanted}"
                );
                assert!(
                    tasks <= wanted && (MERGE_INPUTS_MIN..=MERGE_INPUTS_MAX).contains(&read_max)
                );
            }
        }
        let two = NonZeroUsize::new(2).unwrap();
        assert_eq!(
            divide_descriptors(1024, two),
            Budget { tasks: two, read_max: MERGE_INPUTS_MAX }
        );
        assert_eq!(
            divide_descriptors(0, two),
            Budget { tasks: NonZeroUsize::MIN, read_max: MERGE_INPUTS_MIN }
        );
        assert!(
            connections_max() + DESCRIPTORS_RESERVED_PER_PROCESS
                <= open_file_limit().max(DESCRIPTORS_RESERVED_PER_PROCESS + 1),
            "a coordinator must reserve some file descriptors for its own files"
        );
    }
}
