//! Opens a data directory: locks it against other processes, checks it, and restores the state.

use std::{
    fs, io,
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
};

use bytes::Bytes;

#[cfg(feature = "faults")]
use super::forgetful;
use super::{
    Change, Persister, Storage, StoredData,
    files::{Folder, PRIVATE_FILE_MODE, RealFolder},
    journal::{self, Journal, RecoveredData},
    storage::Settings,
    writer::{DiskWriterHandle, Writer},
};

/// The process that holds the lock on this file owns the directory.
const LOCK_FILE_NAME: &str = "lock";
/// The permissions of a directory that only its owner can enter.
const PRIVATE_DIRECTORY_MODE: u32 = 0o700;
/// The permissions that the umask restricts for an ordinary directory.
const ORDINARY_DIRECTORY_MODE: u32 = 0o777;

/// The error for a directory that cannot be opened. Its contents were not changed.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", folder.display())]
pub struct OpenError {
    /// The directory.
    pub folder: PathBuf,
    /// What is wrong with it.
    #[source]
    pub reason: Reason,
}

/// The reason why a directory cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum Reason {
    /// Another process has locked the directory, or this one has opened it already.
    #[error("another process uses this folder, or this one has not closed it")]
    InUse,
    /// The directory belongs to another server or cluster.
    #[error("this is the data of {owner}, not of {expected}")]
    Foreign {
        /// The owner that is recorded in the directory.
        owner: String,
        /// The owner that was passed to [`Storage::open`].
        expected: String,
    },
    /// A file was changed in a way that a crash cannot explain. Skipping the damaged part is not
    /// safe, because it may contain acknowledged writes.
    #[error(
        "{file} {what} at byte {offset}: start this server on an empty directory, or on a copy from a backup"
    )]
    Damaged {
        /// The file's name.
        file: String,
        /// The offset of the first byte that cannot be read.
        offset: u64,
        /// What is wrong there.
        what: &'static str,
    },
    /// The directory has data, but no log.
    #[error(
        "the file {file} is there, but the log is missing: start this server on an empty directory, or on a copy from a backup"
    )]
    MissingLog {
        /// The name of a file that proves that there was a log.
        file: String,
    },
    /// The directory has two logs, so files of another moment have been copied into it.
    #[error(
        "{first} and {second} are from different moments, as if a backup had been copied over the present files. \
         Nothing was changed. To restore the backup, move this directory aside and copy the backup into an empty one. \
         To continue from {second} instead, delete all other logs"
    )]
    Mixed {
        /// The name of the log with the lower number.
        first: String,
        /// The name of the log with the higher number.
        second: String,
    },
    /// A file operation has failed.
    #[error("cannot {what}: {source}")]
    Io {
        /// The operation, for example "read the directory".
        what: String,
        /// The operating system's error.
        source: io::Error,
    },
}

impl Reason {
    pub(super) fn io(what: impl Into<String>, source: io::Error) -> Self {
        Reason::Io { what: what.into(), source }
    }
}

impl Storage {
    /// Opens the storage in a directory, which is created if necessary. `owner` identifies the
    /// server, for example "server 2 of cluster 7f3a". A directory with another owner is refused.
    /// Only the user of this process can read the stored data.
    ///
    /// After a crash, the storage contains every save that was durable, and possibly some of the
    /// saves that came next, in order and without gaps.
    ///
    /// After a disk error, nothing more is written and saves never return. [`Storage::failure`]
    /// reports the error.
    ///
    /// # Errors
    /// Returns an error, without changing the data, if the directory cannot be used.
    pub fn open(folder: impl AsRef<Path>, owner: &str) -> Result<Storage, OpenError> {
        let path = folder.as_ref();
        let fail = |reason| OpenError { folder: path.to_owned(), reason };
        let lock = lock_directory(path).map_err(fail)?;
        let (mut disk, stored, writer) =
            restore_from_folder(open_file_system_folder(path), owner).map_err(fail)?;
        if let Err(error) = make_snapshots_private(path) {
            tracing::warn!(target: "raft", %error, "cannot keep other users from reading the snapshot");
        }
        disk.directory = Some(path.to_owned());
        disk.start(writer, Some(lock));
        Ok(Storage::assemble(stored, Some(disk)))
    }

    /// Returns whether a server has the storage in this directory open.
    pub fn is_in_use(folder: &Path) -> bool {
        folder.join(LOCK_FILE_NAME).exists() && matches!(lock_directory(folder), Err(Reason::InUse))
    }
}

/// Restricts the snapshots to their owner. The log is written anew at each start, but a snapshot
/// keeps the permissions that a copy or an earlier release gave it. The directory keeps its own,
/// because it may hold other files too.
fn make_snapshots_private(path: &Path) -> io::Result<()> {
    let names = RealFolder::new(path).file_names()?;
    names.iter().filter(|name| journal::is_snapshot_name(name)).try_for_each(|name| {
        fs::set_permissions(path.join(name), fs::Permissions::from_mode(PRIVATE_FILE_MODE))
    })
}

/// Returns the real directory. In tests, the environment variable `FORGETFUL_DISK` selects one that
/// loses unsynced writes when the process dies.
fn open_file_system_folder(path: &Path) -> Box<dyn Folder> {
    #[cfg(feature = "faults")]
    if let Some(seed) = std::env::var("FORGETFUL_DISK").ok().and_then(|seed| seed.parse().ok()) {
        let power = forgetful::PowerFailureCountdown::after_operations(u64::MAX);
        return Box::new(
            forgetful::ForgetfulFolder::open(path, seed, power)
                .expect("the test's directory can be opened"),
        );
    }
    Box::new(RealFolder::new(path))
}

/// Restores the state from a directory, and returns it with a writer that has not been started.
pub(super) fn restore_from_folder(
    folder: Box<dyn Folder>,
    owner: &str,
) -> Result<(DiskWriterHandle, StoredData, Writer), Reason> {
    let mut recovered = journal::read_data_directory(&*folder, Some(owner))?;
    let stored = to_stored_data(&mut recovered);
    let journal =
        Journal::start_from_recovered_data(folder, recovered, &stored.memory.raft_state())
            .map_err(|source| Reason::io("start a new log", source))?;
    let (disk, writer) = DiskWriterHandle::new(journal, stored.memory.clone());
    Ok((disk, stored, writer))
}

/// Replays the changes that were read from the log.
pub(super) fn replay_changes(recovered: &mut RecoveredData) -> Persister {
    let snapshot = std::mem::take(&mut recovered.snapshot);
    let memory = Persister::holding(Bytes::new(), 0, Vec::new(), snapshot);
    for change in recovered.changes.drain(..) {
        memory.save(Change { snapshot: None, ..change });
    }
    memory.set_saves(0);
    memory
}

/// Returns the data that was read, with the settings that follow from the state of the files.
fn to_stored_data(recovered: &mut RecoveredData) -> StoredData {
    let memory = replay_changes(recovered);
    let mut settings = Settings::default();
    settings.note.bytes = recovered.note.clone();
    settings.note.may_have_forgotten = recovered.is_shortened;
    settings.note.is_copy = recovered.is_copy;
    if recovered.is_shortened {
        tracing::warn!(target: "raft", "the log file is shorter than its last recorded length, so it has lost durable changes");
    } else if recovered.torn > 0 {
        tracing::info!(target: "raft", bytes = recovered.torn, "ignoring an incomplete write at the end of the log");
    }
    StoredData { memory, settings }
}

/// Creates a directory with the permissions `mode`, and its missing ancestors. Syncs the parent of
/// each, so that they survive a power failure.
fn create_durably(folder: &Path, mode: u32) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let parent =
        folder.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    create_durably(parent, ORDINARY_DIRECTORY_MODE)?;
    // Another server may have created it in the meantime.
    let created = fs::DirBuilder::new().mode(mode).create(folder);
    created.or_else(|error| if folder.is_dir() { Ok(()) } else { Err(error) })?;
    fs::File::open(parent)?.sync_all()
}

/// The locked file that keeps other servers out of a directory, until this value is dropped.
#[derive(Debug)]
pub(super) struct DirectoryLock(pub(super) fs::File);

impl DirectoryLock {
    /// Unlocks the directory. Closing the file is not enough: if another thread is spawning a child
    /// process, the child shares the file and its lock until it calls `exec`.
    pub(super) fn release(&self) {
        if let Err(error) = self.0.unlock() {
            tracing::warn!(target: "raft", %error, "cannot unlock the data directory");
        }
    }
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        self.release();
    }
}

/// Creates the directory if necessary, and locks it. The operating system releases the lock when
/// the process exits or is killed.
pub(super) fn lock_directory(folder: &Path) -> Result<DirectoryLock, Reason> {
    let io = |what: &str| {
        let what = what.to_owned();
        move |source| Reason::io(what, source)
    };
    create_durably(folder, PRIVATE_DIRECTORY_MODE).map_err(io("create the directory"))?;
    // Do not truncate an existing file, in case the directory belongs to another program.
    let file = fs::File::options().append(true).create(true).open(folder.join(LOCK_FILE_NAME));
    let file = file.map_err(io("write to the directory"))?;
    file.try_lock().map_err(lock_failure)?;
    Ok(DirectoryLock(file))
}

/// Keeps servers out of a directory without changing it. A directory without a lock file is not in
/// use.
pub(super) fn lock_for_reading(folder: &Path) -> Result<Option<DirectoryLock>, Reason> {
    let file = match fs::File::open(folder.join(LOCK_FILE_NAME)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(|source| Reason::io("read the directory", source))?,
    };
    file.try_lock_shared().map_err(lock_failure)?;
    Ok(Some(DirectoryLock(file)))
}

fn lock_failure(error: fs::TryLockError) -> Reason {
    match error {
        fs::TryLockError::WouldBlock => Reason::InUse,
        fs::TryLockError::Error(source) => Reason::io("lock the directory", source),
    }
}
