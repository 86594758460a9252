//! What a worker checks when it starts a task, reads its input, and renames its files.

use std::{
    collections::BTreeSet,
    env,
    fs::File,
    io,
    path::PathBuf,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
};

use anyhow::{Context, Result, bail};
use nix::sys::signal::{Signal, raise};

use crate::{
    Application, Split,
    contents::{self, Contents},
    files::{Pending, hash_contents},
    workplace::{RecordedInputs, Workplace},
};

/// Why a worker is refused whose executable differs from that of the job's first worker.
const OTHER_BUILD: &str = "this job was begun by another build of the worker, so its results could \
    mix two versions of the application. Start the job again without its checkpoint. If both builds \
    compute the same results, pass --mix-builds to mrcoordinator instead";

/// Protects a job from a worker with another application or build, and from inputs that change.
pub(crate) struct TaskChecks {
    /// The name and argument of the application, if they are known.
    app_name: Option<String>,
    /// The hash of this process's executable.
    build: String,
    /// For tests: counts down the renames until the worker kills itself.
    renames_left: Option<AtomicU32>,
    /// The inputs for which a note about their contents has already been printed.
    noted: Mutex<BTreeSet<PathBuf>>,
    /// The directory of the latest job, and the record of its inputs.
    inputs: Mutex<Option<(PathBuf, RecordedInputs)>>,
}

impl TaskChecks {
    pub(super) fn new(app_name: Option<String>, die_before_rename: Option<u32>) -> Result<Self> {
        let build = hash_own_executable().context("cannot read this worker's executable")?;
        let renames_left = die_before_rename.map(AtomicU32::new);
        Ok(Self {
            app_name,
            build,
            renames_left,
            noted: Mutex::default(),
            inputs: Mutex::default(),
        })
    }

    /// Fails if the job and this worker run different applications or builds.
    pub(crate) fn require_same_application(&self, place: &Workplace) -> Result<()> {
        match self.application_mismatch(place).context("cannot record the application")? {
            Some(mismatch) => bail!(mismatch),
            None => Ok(()),
        }
    }

    /// Returns an explanation if the job and this worker run different applications or builds.
    pub(super) fn application_mismatch(&self, place: &Workplace) -> io::Result<Option<String>> {
        if let Some(ours) = &self.app_name
            && let theirs = place.choose_application(ours)?
            && theirs != *ours
        {
            return Ok(Some(format!(
                "this job runs `{theirs}`, but this worker runs `{ours}`; the first worker of a job \
                 chooses its application"
            )));
        }
        Ok((!place.accepts_build(&self.build)?).then(|| OTHER_BUILD.into()))
    }

    /// Reads a split for the application. Fails if it is not the text that the application needs.
    /// Any note about the contents is printed once per file.
    pub(crate) fn read_input(
        &self,
        place: &Workplace,
        split: &Split,
        app: &dyn Application,
    ) -> Result<Vec<u8>> {
        let Contents { text, note } = contents::read(&place.input(&split.file), split, app)?;
        // The input is checked after the read, so that a change during the read is detected too.
        self.check_input(place, split)?;
        if let Some(note) = note
            && self.noted.lock().unwrap_or_else(PoisonError::into_inner).insert(split.file.clone())
        {
            eprintln!("note: {note}");
        }
        Ok(text)
    }

    /// Checks that the input file is still the one that the coordinator saw.
    fn check_input(&self, place: &Workplace, split: &Split) -> Result<()> {
        let mut cached = self.inputs.lock().unwrap_or_else(PoisonError::into_inner);
        let (_, recorded) = match &mut *cached {
            Some(latest) if latest.0 == place.own() => latest,
            stale => stale.insert((place.own().to_owned(), place.recorded_inputs()?)),
        };
        place.check_input(&split.file, recorded)
    }

    /// Prepares a finished file for its rename. This is also the moment at which a test can make
    /// the worker die.
    pub(crate) fn before_rename(&self, pending: &mut Pending) -> Result<()> {
        self.count_rename();
        // If the task ran twice, a checkpoint may already rely on the first copy being on disk.
        if pending.target().exists() {
            let flushed = pending.file().sync_all();
            flushed
                .with_context(|| format!("cannot flush {} to disk", pending.target().display()))?;
        }
        Ok(())
    }

    /// Counts a rename that is about to happen, and kills the process if the count has run out.
    fn count_rename(&self) {
        if self.renames_left.as_ref().is_some_and(|left| left.fetch_sub(1, Ordering::Relaxed) <= 1)
        {
            raise(Signal::SIGKILL).expect("a process can end itself");
        }
    }
}

/// Returns a hash of this process's executable, which contains the application's code.
fn hash_own_executable() -> io::Result<String> {
    // On Linux, this path leads to the running program even after a build has replaced its file.
    let mut file = File::open("/proc/self/exe").or_else(|_| File::open(env::current_exe()?))?;
    hash_contents(&mut file)
}
