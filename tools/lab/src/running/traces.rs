//! Allocates the trace files of failed runs.

use std::{
    fs, io,
    path::PathBuf,
    sync::atomic::{AtomicU64, AtomicUsize, Ordering},
};

use runner::replace::{TRACE_MARKER, check_may_overwrite};

use crate::running::plan::Job;

/// How many failures are traced. More would fill the disk and go unread.
const TRACES_MAX: usize = 10;

/// The folder for the traces of failed runs, and how many more may be written.
pub(crate) struct TraceFileAllocator {
    folder: PathBuf,
    left: AtomicUsize,
    /// The quick extra tests run last, but their short traces often show a cause best.
    left_for_extra_tests: AtomicUsize,
    /// The lowest index of a failed run. The report explains the first failure in the plan, so that
    /// run is traced even if it finishes late.
    first: AtomicU64,
}

impl TraceFileAllocator {
    pub(crate) fn new() -> Self {
        Self {
            folder: trace::failed_runs_folder(),
            left: AtomicUsize::new(TRACES_MAX),
            left_for_extra_tests: AtomicUsize::new(TRACES_MAX),
            first: AtomicU64::new(u64::MAX),
        }
    }

    /// Creates an empty trace file for `job`. Returns `None` if the limit has been reached.
    ///
    /// # Errors
    /// Fails if the file cannot be created, for example because the folder belongs to another user
    /// or the disk is full.
    #[allow(deprecated, reason = "the successor of `fetch_update` needs Rust 1.95")]
    pub(crate) fn create_trace_file(&self, job: &Job, suffix: &str) -> io::Result<Option<PathBuf>> {
        let take = |left: usize| left.checked_sub(1);
        let is_first = self.first.fetch_min(job.index, Ordering::Relaxed) > job.index;
        let left = if job.case.early { &self.left_for_extra_tests } else { &self.left };
        if left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, take).is_err() && !is_first {
            return Ok(None);
        }
        let file =
            self.folder.join(trace::file_name(job.case.part, job.case.name, job.seed, suffix));
        check_may_overwrite(&file, TRACE_MARKER).map_err(|error| {
            io::Error::other(format!("the run's events could not be kept: {error}"))
        })?;
        // Truncate the file, so that an earlier trace is not mistaken for this run's.
        let made = fs::create_dir_all(&self.folder).and_then(|()| fs::File::create(&file));
        made.map_err(|error| {
            io::Error::other(format!(
                "the run's events could not be kept in {}: {error}",
                file.display()
            ))
        })?;
        Ok(Some(file))
    }
}
