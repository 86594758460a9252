//! From a folder to storage: one process at a time, and nothing is guessed.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

#[cfg(feature = "faults")]
use super::forgetful;
use super::{
    Change, Persister, Stored,
    files::{Folder, RealFolder},
    journal::{self, Found, Journal},
    writer::{Disk, Writer},
};

/// Who has this file locked has the folder.
const LOCK: &str = "lock";

/// Why a folder cannot be used. Nothing in it was changed.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", folder.display())]
pub struct OpenError {
    /// The folder.
    pub folder: PathBuf,
    /// What is wrong with it.
    #[source]
    pub reason: Reason,
}

/// What is wrong with a folder.
#[derive(Debug, thiserror::Error)]
pub enum Reason {
    /// Two servers that write one log are none.
    #[error("another process uses this folder")]
    InUse,
    /// The data of another server or cluster.
    #[error("this is the data of {owner}, not of {expected}")]
    Foreign {
        /// Whose it is.
        owner: String,
        /// Who wanted to open it.
        expected: String,
    },
    /// A file is not as it was written. What a crash can leave behind is never this: the disk, or somebody, has
    /// changed the file. To go on without the rest would be to forget what was promised.
    #[error(
        "{file} {what} at byte {offset}: restore the folder, or replace this server by a new one"
    )]
    Damaged {
        /// Which file.
        file: String,
        /// The first byte that cannot be read.
        offset: u64,
        /// What is wrong there.
        what: &'static str,
    },
    /// The machine refuses.
    #[error("cannot {what}: {source}")]
    Io {
        /// What was tried.
        what: String,
        /// What the machine says.
        source: io::Error,
    },
}

impl Reason {
    pub(super) fn io(what: impl Into<String>, source: io::Error) -> Self {
        Reason::Io { what: what.into(), source }
    }
}

impl Persister {
    /// Storage in a folder on a disk, which is made if there is none. `owner` says whose data it is, such as `server
    /// 2 of cluster 7f3a`: a folder of another owner is refused.
    ///
    /// Whatever the last process was doing when it died: all that it had made durable is there, and of the saves
    /// after that the first few.
    ///
    /// A disk that fails once is not asked again: saves then never return, and [`Persister::failure`] says why.
    ///
    /// # Errors
    /// [`OpenError`]: what is wrong with the folder. It is as it was.
    pub fn open(folder: impl AsRef<Path>, owner: &str) -> Result<Persister, OpenError> {
        let path = folder.as_ref();
        let fail = |reason| OpenError { folder: path.to_owned(), reason };
        let lock = lock(path).map_err(fail)?;
        let (mut disk, stored, writer) = open_in(real_folder(path), owner).map_err(fail)?;
        disk.start(writer, Some(lock));
        Ok(Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None })
    }
}

/// The machine's disk, or one that forgets whatever was not synced as soon as the process dies.
fn real_folder(path: &Path) -> Box<dyn Folder> {
    #[cfg(feature = "faults")]
    if let Some(seed) = std::env::var("FORGETFUL_DISK").ok().and_then(|seed| seed.parse().ok()) {
        let power = forgetful::Power::lasting(u64::MAX);
        return Box::new(
            forgetful::ForgetfulFolder::open(path, seed, power).expect("a folder for tests"),
        );
    }
    Box::new(RealFolder::new(path))
}

/// Storage as the folder has it, and who is to write there.
pub(super) fn open_in(
    folder: Box<dyn Folder>,
    owner: &str,
) -> Result<(Disk, Arc<Mutex<Stored>>, Writer), Reason> {
    let mut found = journal::read(&*folder, owner)?;
    let stored = restore(&mut found);
    let journal = Journal::begin_after(folder, found, &stored.state)
        .map_err(|source| Reason::io("begin a new log", source))?;
    let stored = Arc::new(Mutex::new(stored));
    let (disk, writer) = Disk::new(journal, stored.clone());
    Ok((disk, stored, writer))
}

/// Does once more what was done.
fn restore(found: &mut Found) -> Stored {
    let mut stored = Stored { snapshot: std::mem::take(&mut found.snapshot), ..Stored::default() };
    stored.note.bytes = found.note.clone();
    stored.note.may_have_forgotten = found.is_shortened;
    for change in found.changes.drain(..) {
        stored.apply(&Change { snapshot: None, ..change });
    }
    if found.is_shortened {
        tracing::warn!(target: "raft", "the log is shorter than it was, so it has lost durable changes");
    } else if found.torn > 0 {
        tracing::info!(target: "raft", bytes = found.torn, "the last write was not finished, and is left out");
    }
    stored
}

/// Makes a folder that survives a power failure: its name is written in the folder that it is in, and so on.
fn make_durable(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    let parent =
        folder.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    make_durable(parent)?;
    // Another server may have made it meanwhile.
    fs::create_dir(folder).or_else(|error| if folder.is_dir() { Ok(()) } else { Err(error) })?;
    fs::File::open(parent)?.sync_all()
}

/// The lock ends with the process, whatever ends it.
pub(super) fn lock(folder: &Path) -> Result<fs::File, Reason> {
    let io = |what: &str| {
        let what = what.to_owned();
        move |source| Reason::io(what, source)
    };
    make_durable(folder).map_err(io("make the folder"))?;
    // One that is there stays as it is, in case the folder is another program's.
    let file = fs::File::options().append(true).create(true).open(folder.join(LOCK));
    let file = file.map_err(io("write in the folder"))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(fs::TryLockError::WouldBlock) => Err(Reason::InUse),
        Err(fs::TryLockError::Error(source)) => Err(Reason::io("lock the folder", source)),
    }
}
