//! Where the events of failed runs are kept.

use std::{
    fs,
    path::PathBuf,
    sync::atomic::{AtomicUsize, Ordering},
};

use runner::replace::{TRACE, may_replace};

use super::plan::Job;

/// So many failures are traced. More would fill the disk, and nobody reads the eleventh.
const TRACES_MAX: usize = 10;

/// Where the events of failed runs are kept, and for how many there is still room.
pub(super) struct Traces {
    folder: PathBuf,
    left: AtomicUsize,
}

impl Traces {
    pub(super) fn new() -> Self {
        Self { folder: trace::folder(), left: AtomicUsize::new(TRACES_MAX) }
    }

    /// A new, empty file for `job`, or `None` if enough has been traced.
    ///
    /// # Errors
    /// If it cannot be made: the folder is somebody else's, or the disk is full.
    #[allow(deprecated, reason = "the successor of `fetch_update` needs Rust 1.95")]
    pub(super) fn reserve(&self, job: &Job, suffix: &str) -> Result<Option<PathBuf>, String> {
        let take = |left: usize| left.checked_sub(1);
        if self.left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, take).is_err() {
            return Ok(None);
        }
        let file = self.folder.join(trace::file_name(job.case.part, job.case.name, job.seed, suffix));
        may_replace(&file, TRACE).map_err(|why| format!("its events could not be kept: {why}"))?;
        // What an earlier call left there must not pass for the events of this one.
        let made = fs::create_dir_all(&self.folder).and_then(|()| fs::File::create(&file));
        made.map_err(|error| format!("its events could not be kept in {}: {error}", file.display()))?;
        Ok(Some(file))
    }
}
