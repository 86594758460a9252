//! A job's private directory `mr-job-…`, which holds files until they are complete. Only this job
//! writes there.
//!
//! The directory is created first and removed first. A killed job can therefore be recognized by
//! its leftover directory. A late worker cannot publish files for a job that is over, because the
//! files it would rename are gone.

use std::{
    collections::HashMap,
    fs::{self, File, OpenOptions, TryLockError},
    io::{ErrorKind, Write},
    os::unix::fs::{MetadataExt, PermissionsExt},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail, ensure};
use labgob::Tag;

use crate::{
    Input,
    files::{Pending, hash_contents, intermediate_name, output_name, parent_of},
    input::shown,
};

/// The start of the directory's name, which is followed by the job's ID.
const JOB_FOLDER_PREFIX: &str = "mr-job-";
/// The number of hexadecimal digits of the job's ID in the directory's name.
const JOB_ID_HEX_DIGITS: usize = 16;
/// A file in the directory that the job keeps locked while it runs.
const LOCK_FILE: &str = "lock";
/// The contents of the lock file, which identify the directory to users and to the next job.
const LOCK_FILE_CONTENTS: &str = "Files of a MapReduce job. If it was killed, the next job in the directory above removes them.\n";
/// The subdirectory for intermediate files.
const INTERMEDIATE_FOLDER: &str = "intermediate";
/// The subdirectory in which release 6c22908e *staged* a job's results, which means that they
/// waited there to replace those of an earlier job.
const STAGING_FOLDER: &str = "results";
/// An empty file that release 6c22908e created when staged results began to leave that folder.
const PUBLISHING_FILE: &str = "publishing";
/// The file that records the size and modification time of each input, as the coordinator saw them.
const INPUTS_FILE: &str = "inputs";
const INPUTS_TAG: Tag = Tag::new("mapreduce inputs 1");
/// The file that records the name and argument of the job's application.
const APPLICATION_FILE: &str = "application";
/// The file that records the hash of the executable of the job's workers.
const BUILD_FILE: &str = "build";
/// An empty file that allows workers with any executable.
const MIXED_BUILDS_FILE: &str = "mixed-builds";

/// Where the files of a job are.
#[derive(Clone, Debug)]
pub(crate) struct Workplace {
    /// The coordinator's working directory. The path is empty if this process has the same working
    /// directory.
    folder: PathBuf,
    own: PathBuf,
    intermediate: PathBuf,
}

impl Workplace {
    /// Returns the paths of the files of `job`, whose coordinator runs in `folder`.
    pub(crate) fn of(folder: &Path, job: u64) -> Self {
        let own = folder.join(folder_name(job));
        let apart = own.join(INTERMEDIATE_FOLDER);
        // A coordinator of an earlier release may keep intermediate files next to the results.
        let intermediate = if apart.is_dir() { apart } else { folder.to_owned() };
        Self { folder: folder.to_owned(), own, intermediate }
    }

    /// Returns whether the job is still running or can be resumed.
    pub(crate) fn exists(&self) -> bool {
        self.own.is_dir()
    }

    /// Resolves the name of an input file that was passed to the coordinator.
    pub(crate) fn input(&self, file: &Path) -> PathBuf {
        self.folder.join(file)
    }

    /// Records the state of the inputs, so that workers can check that they read the same files.
    pub(crate) fn record_inputs(&self, inputs: &[Input]) -> Result<()> {
        let mut pending = self.begin(self.own.join(INPUTS_FILE))?;
        pending
            .file()
            .write_all(&INPUTS_TAG.encode(inputs)?)
            .context("cannot write files in this directory")?;
        pending.publish()
    }

    /// Records whether workers with different executables may take part.
    pub(crate) fn record_mixed_builds(&self, are_allowed: bool) -> Result<()> {
        let path = self.own.join(MIXED_BUILDS_FILE);
        match (are_allowed, path.exists()) {
            (true, false) => File::create(path).map(drop),
            (false, true) => fs::remove_file(path),
            _ => Ok(()),
        }
        .context("cannot write files in this directory")
    }

    /// Returns the files in which the first worker records the job's application and build.
    pub(crate) fn choice_files(&self) -> [PathBuf; 2] {
        [APPLICATION_FILE, BUILD_FILE].map(|name| self.own.join(name))
    }

    /// Returns the path of the file that map task `map` writes for reduce task `reduce`.
    pub(crate) fn intermediate(&self, map: u32, reduce: u32) -> PathBuf {
        self.intermediate.join(intermediate_name(map, reduce))
    }

    /// Creates a temporary file that will become `target`.
    pub(crate) fn begin(&self, target: PathBuf) -> Result<Pending> {
        Pending::create(&self.own, target)
    }

    /// Returns the path at which reduce task `reduce` writes its output file.
    pub(crate) fn result(&self, reduce: u32) -> PathBuf {
        self.folder.join(output_name(reduce))
    }

    /// Returns the job's private directory.
    pub(crate) fn own(&self) -> &Path {
        &self.own
    }

    /// Returns the directory for a temporary file that will be renamed to `target`. This is the
    /// job's directory, or the target's directory if that is on another file system.
    pub(crate) fn on_the_way_to<'p>(&'p self, target: &'p Path) -> &'p Path {
        let parent = parent_of(target);
        let device = |folder: &Path| fs::metadata(folder).map(|found| found.dev()).ok();
        if device(parent) == device(&self.own) { &self.own } else { parent }
    }
}

/// The record of the job's results, which tells them from edited results and from other files.
impl Workplace {
    /// Returns the file that lists the hash of every result that reduce task `reduce` has written.
    /// The hashes differ if the task ran twice and the application is not deterministic.
    pub(crate) fn hashes(&self, reduce: u32) -> PathBuf {
        self.own.join(format!("hashes-{reduce}"))
    }

    /// Returns whether the output file of task `reduce` exists, and is as this job wrote it.
    pub(crate) fn has_written(&self, reduce: u32) -> bool {
        let result = self.result(reduce);
        let is_listed = |hash: String| {
            fs::read_to_string(self.hashes(reduce)).is_ok_and(|it| it.contains(&hash))
        };
        result.symlink_metadata().is_ok_and(|found| found.is_file())
            && File::open(result).and_then(|mut file| hash_contents(&mut file)).is_ok_and(is_listed)
    }

    /// Records the hash of `file`, which is about to become the output file of task `reduce`.
    ///
    /// # Errors
    /// Fails if that would replace a file that this job has not written, or that has been edited.
    pub(crate) fn record_result(&self, reduce: u32, file: &mut File) -> Result<()> {
        let name = output_name(reduce);
        let mut append = || {
            let line = hash_contents(file)? + "\n";
            let mut list =
                OpenOptions::new().create(true).append(true).open(self.hashes(reduce))?;
            list.write_all(line.as_bytes())
        };
        append().with_context(|| format!("cannot record the hash of {name}"))?;
        ensure!(
            self.result(reduce).symlink_metadata().is_err() || self.has_written(reduce),
            "{name} already exists, and is not as this job writes it. Move it elsewhere, or start \
             the coordinator again with --overwrite to delete it"
        );
        Ok(())
    }

    /// Returns whether release 6c22908e began this job and has staged whatever results it has, so
    /// that those in the working directory are an earlier job's.
    pub(crate) fn has_staged_all_results(&self) -> bool {
        self.own.join(STAGING_FOLDER).is_dir() && !self.own.join(PUBLISHING_FILE).exists()
    }

    /// Moves the results that release 6c22908e has staged to the working directory.
    pub(crate) fn adopt_staged_results(&self, reduces: u32) -> Result<()> {
        let staging = self.own.join(STAGING_FOLDER);
        if !staging.is_dir() {
            return Ok(());
        }
        for reduce in 0..reduces {
            let (staged, result) = (staging.join(output_name(reduce)), self.result(reduce));
            if let Ok(mut file) = File::open(&staged) {
                self.record_result(reduce, &mut file)?;
                fs::rename(staged, &result)
                    .with_context(|| format!("cannot rename to {}", result.display()))?;
            }
        }
        fs::remove_dir_all(&staging).with_context(|| format!("cannot remove {}", staging.display()))
    }
}

/// The inputs of a job as its coordinator saw them.
pub(crate) struct RecordedInputs(HashMap<PathBuf, Input>);

/// The checks that a worker performs.
impl Workplace {
    /// Returns the job's application. The first worker to call this makes `proposed` the
    /// application. The choice outlasts a restart of the coordinator, as the finished tasks do.
    pub(crate) fn choose_application(&self, proposed: &str) -> std::io::Result<String> {
        self.choose(APPLICATION_FILE, proposed)
    }

    /// Returns whether a worker with this build may take part. The first worker to call this
    /// chooses the job's build, as for the application.
    pub(crate) fn accepts_build(&self, build: &str) -> std::io::Result<bool> {
        Ok(self.choose(BUILD_FILE, build)? == build || self.own.join(MIXED_BUILDS_FILE).exists())
    }

    /// Returns the contents of the file `name`, which is created with `proposed` if it is missing.
    fn choose(&self, name: &str, proposed: &str) -> std::io::Result<String> {
        let path = self.own.join(name);
        if !path.exists() {
            let readable = fs::Permissions::from_mode(0o666);
            let mut file = tempfile::Builder::new().permissions(readable).tempfile_in(&self.own)?;
            file.write_all(proposed.as_bytes())?;
            match file.persist_noclobber(&path) {
                Err(failed) if failed.error.kind() != ErrorKind::AlreadyExists => {
                    return Err(failed.error);
                }
                _ => {}
            }
        }
        fs::read_to_string(path)
    }

    /// Reads the record of the inputs. It is empty if the coordinator is of an earlier release.
    pub(crate) fn recorded_inputs(&self) -> Result<RecordedInputs> {
        let path = self.own.join(INPUTS_FILE);
        let cannot = || format!("cannot read {}", path.display());
        let inputs: Vec<Input> = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            bytes => INPUTS_TAG.decode(&bytes.with_context(cannot)?).with_context(cannot)?,
        };
        Ok(RecordedInputs(inputs.into_iter().map(|input| (input.file.clone(), input)).collect()))
    }

    /// Checks that this process finds `file` as the coordinator found it.
    pub(crate) fn check_input(&self, file: &Path, recorded: &RecordedInputs) -> Result<()> {
        let Some(then) = recorded.0.get(file) else { return Ok(()) };
        let now = Input::look(&self.input(file))?;
        let difference = if now.bytes == then.bytes {
            "its modification time differs".to_owned()
        } else {
            format!("it has {} bytes instead of {}", now.bytes, then.bytes)
        };
        ensure!(
            (now.bytes, now.changed) == (then.bytes, then.changed),
            "{} has changed since the job began, or is a different file for this worker: {difference}",
            shown(file)
        );
        Ok(())
    }
}

/// The lock on the working directory, which is held until this value is dropped.
pub(crate) struct DirectoryLock(File);

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        // Closing the file would not release the lock while another thread is starting a process.
        self.0.unlock().ok();
    }
}

/// Locks the working directory, because two jobs there would overwrite each other's files.
/// The lock is on the directory itself, so it leaves no file behind, and it is released when the
/// process exits.
pub(crate) fn lock_directory() -> Result<DirectoryLock> {
    let lock = File::open(".").context("cannot open the working directory")?;
    match lock.try_lock() {
        Ok(()) => Ok(DirectoryLock(lock)),
        Err(TryLockError::WouldBlock) => {
            bail!("mrsequential or another coordinator is at work in this directory")
        }
        Err(TryLockError::Error(error)) => Err(error).context("cannot lock the working directory"),
    }
}

/// The locked private directory of a running job. Dropping this value removes the directory and its
/// contents, unless `stays` is set.
pub(crate) struct Held {
    pub(crate) place: Workplace,
    _lock: File,
    /// Whether to keep the directory for a restarted coordinator.
    pub(crate) stays: bool,
}

impl Held {
    /// Creates the private directory of `job` in the working directory, or takes over the directory
    /// that a killed coordinator of this job left.
    ///
    /// # Errors
    /// Fails if the working directory is not writable.
    pub(crate) fn begin(job: u64) -> Result<Self> {
        let mut place = Workplace::of(Path::new(""), job);
        let stays = place.exists();
        let cannot = "cannot write files in this directory";
        let lock = create_and_lock_folder(&place.own).context(cannot)?;
        place.intermediate = place.own.join(INTERMEDIATE_FOLDER);
        fs::create_dir_all(&place.intermediate).context(cannot)?;
        Ok(Self { place, _lock: lock, stays })
    }

    /// Renames the directory, so that no worker can publish a file from now on.
    pub(crate) fn shut_out_workers(&mut self) -> Result<()> {
        let renamed = Workplace::of(Path::new(""), rand::random());
        fs::rename(&self.place.own, &renamed.own)
            .with_context(|| format!("cannot rename {}", self.place.own.display()))?;
        self.place = renamed;
        Ok(())
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if !self.stays
            && let Err(error) = remove_job_folder(&self.place.own)
        {
            eprintln!("cannot remove {}: {error}", self.place.own.display());
        }
    }
}

/// Creates the directory if necessary, and locks it.
fn create_and_lock_folder(own: &Path) -> std::io::Result<File> {
    let path = own.join(LOCK_FILE);
    loop {
        fs::create_dir_all(own)?;
        let mut lock = match OpenOptions::new().create(true).append(true).open(&path) {
            // Another job removed the directory, which looks abandoned until the lock is held.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            lock => lock?,
        };
        lock.lock()?;
        if path.exists() {
            if lock.metadata()?.len() == 0 {
                lock.write_all(LOCK_FILE_CONTENTS.as_bytes())?;
            }
            return Ok(lock);
        }
    }
}

/// Removes the private directories that killed jobs have left, except that of `ours`.
pub(crate) fn remove_dead(ours: &Workplace) -> Result<()> {
    for entry in fs::read_dir(".")? {
        let entry = entry?;
        let path = PathBuf::from(entry.file_name());
        let is_name = |name: &str| {
            let number = name.strip_prefix(JOB_FOLDER_PREFIX).unwrap_or_default();
            number.len() == JOB_ID_HEX_DIGITS && u64::from_str_radix(number, 16).is_ok()
        };
        if path.to_str().is_some_and(is_name) && path != ours.own && entry.file_type()?.is_dir() {
            remove_if_dead(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        }
    }
    Ok(())
}

fn remove_if_dead(own: &Path) -> std::io::Result<()> {
    let Ok(mut lock) = OpenOptions::new().read(true).append(true).open(own.join(LOCK_FILE)) else {
        // Either the directory's job died before writing anything, or the directory contains
        // unrelated files. In the second case, the removal fails as intended.
        fs::remove_dir(own).ok();
        return Ok(());
    };
    let mut contents = String::new();
    // Accept any prefix of `LOCK_FILE_CONTENTS`, because the job may have died while writing the
    // lock file.
    let is_ours = std::io::Read::read_to_string(&mut lock, &mut contents).is_ok()
        && LOCK_FILE_CONTENTS.starts_with(&contents);
    if is_ours && lock.try_lock().is_ok() {
        let has_finished_work = fs::read_dir(own.join(INTERMEDIATE_FOLDER))
            .is_ok_and(|mut files| files.next().is_some());
        remove_job_folder(own)?;
        if has_finished_work {
            eprintln!(
                "note: {} held the files of an interrupted job, and was removed. If that job is \
                 resumed, it starts from the beginning",
                own.display()
            );
        }
    }
    Ok(())
}

/// Removes the directory. The lock file, which identifies it as a job's, is removed last.
fn remove_job_folder(own: &Path) -> std::io::Result<()> {
    // The rename is atomic, so from this moment on no worker can publish a file, however busy it
    // is.
    let gone = own.with_file_name(folder_name(rand::random()));
    fs::rename(own, &gone)?;
    for entry in fs::read_dir(&gone)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else if entry.file_name() != LOCK_FILE {
            fs::remove_file(entry.path())?;
        }
    }
    fs::remove_file(gone.join(LOCK_FILE))?;
    fs::remove_dir(gone)
}

fn folder_name(job: u64) -> String {
    format!("{JOB_FOLDER_PREFIX}{job:0JOB_ID_HEX_DIGITS$x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A directory that only looks like a job's is left alone. The test uses the lock file of a
    /// killed job, and a file of the same name with other contents.
    #[test]
    fn only_a_jobs_folder_is_removed() {
        let folder = tempfile::tempdir().expect("a folder");
        for (job, received, is_removed) in [
            (1, LOCK_FILE_CONTENTS, true),
            (2, &LOCK_FILE_CONTENTS[..9], true),
            (3, "my key", false),
        ] {
            let own = folder.path().join(folder_name(job));
            fs::create_dir(&own).expect("a new folder");
            fs::write(own.join(LOCK_FILE), received).expect("the write succeeds");
            remove_if_dead(&own).expect("the directory can be inspected");
            assert_eq!(!own.exists(), is_removed, "{received:?}");
        }
    }

    /// The test tries to remove a directory that a second coordinator holds after the first has
    /// died.
    #[test]
    fn the_folder_of_a_living_job_stays() {
        let folder = tempfile::tempdir().expect("a folder");
        let own = folder.path().join(folder_name(1));
        drop(create_and_lock_folder(&own).expect("a new folder"));
        let lock =
            create_and_lock_folder(&own).expect("a dead job's directory can be locked again");
        remove_if_dead(&own).expect("the directory can be inspected");
        assert!(own.join(LOCK_FILE).exists(), "the directory of a running job was removed");
        drop(lock);
        remove_if_dead(&own).expect("the directory can be removed");
        assert!(!own.exists(), "the directory of a dead job must be removed");
    }

    /// A process that dies while writing leaves nothing next to the user's files. The test uses a
    /// target in the same directory, and a target on another file system, to which a rename is
    /// impossible.
    #[test]
    fn temporary_files_go_in_the_jobs_folder_if_possible() {
        let folder = tempfile::tempdir().expect("a folder");
        let place = Workplace::of(folder.path(), 1);
        fs::create_dir(place.own()).expect("a new folder");
        assert_eq!(place.on_the_way_to(&folder.path().join("save")), place.own());
        assert_eq!(place.on_the_way_to(Path::new("/proc/save")), Path::new("/proc"));
    }
}
