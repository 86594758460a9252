//! What storage needs of a folder: few calls, so that tests can put a disk below it that forgets.

use std::{
    fs, io,
    io::{Read, Write},
    path::{Path, PathBuf},
    thread,
};

use bytes::Bytes;
use memmap2::Mmap;

/// While more is read, the log says how far that is.
const PROGRESS_BYTES: u64 = 64 << 20;

/// A folder on a disk. **What is not synced may be gone after a crash, or only partly there, in any order.**
pub(super) trait Folder: Send {
    /// All files.
    fn names(&self) -> io::Result<Vec<String>>;
    /// All bytes of a file.
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// The same as [`File::mapped`].
    fn mapped(&self, _name: &str) -> Option<Bytes> {
        None
    }
    /// A new, empty file.
    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>>;
    /// Gives a file another name; who had that name is gone.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Deletes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;
    /// Makes durable which files there are, and their names: the content of a file knows nothing of that.
    fn sync(&mut self) -> io::Result<()>;
}

/// A file that is being written.
pub(super) trait File: Send {
    /// Appends.
    fn write(&mut self, bytes: &[u8]) -> io::Result<()>;
    /// Makes durable what has been written.
    fn sync(&mut self) -> io::Result<()>;
    /// Makes the file so long, by zeros behind what has been written. The next write still goes where the last one ended.
    /// Only a real disk is faster for it.
    fn resize(&mut self, _bytes: u64) -> io::Result<()> {
        Ok(())
    }
    /// All of its bytes as memory that the machine may take back when it needs some, because they are on the disk.
    /// `None` if there is no such memory.
    fn mapped(&self) -> Option<Bytes> {
        None
    }
}

/// Has another thread drop a value: to free the memory or the file of a large snapshot takes some 100 ms, and saves
/// must not wait for that. If the machine has no thread for us, they do.
#[expect(clippy::disallowed_methods, reason = "only real files come that far")]
pub(super) fn drop_aside(value: impl Send + 'static) {
    thread::Builder::new().name("raft-free".into()).spawn(|| drop(value)).ok();
}

/// Bytes that another thread frees. Raft drops an old snapshot under its lock, and to unmap a large file that has
/// been removed takes some 100 ms.
pub(super) struct FreedAside<T: Send + 'static>(pub(super) Option<T>);

impl<T: AsRef<[u8]> + Send> AsRef<[u8]> for FreedAside<T> {
    fn as_ref(&self) -> &[u8] {
        self.0.as_ref().map_or(&[], T::as_ref)
    }
}

impl<T: Send> Drop for FreedAside<T> {
    fn drop(&mut self) {
        drop_aside(self.0.take());
    }
}

/// The machine's.
#[derive(Debug)]
pub(super) struct RealFolder {
    path: PathBuf,
}

impl RealFolder {
    pub(super) fn new(path: &Path) -> Self {
        RealFolder { path: path.to_owned() }
    }
}

impl Folder for RealFolder {
    fn names(&self) -> io::Result<Vec<String>> {
        let entries = fs::read_dir(&self.path)?;
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    /// Says how far it is: to read a large store takes a while.
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let file = fs::File::open(self.path.join(name))?;
        let length = file.metadata()?.len();
        let mut bytes = Vec::with_capacity(length as usize);
        while (&file).take(PROGRESS_BYTES).read_to_end(&mut bytes)? as u64 == PROGRESS_BYTES {
            tracing::info!(target: "raft", "{name}: {} of {} MB read", bytes.len() >> 20, length >> 20);
        }
        Ok(bytes)
    }

    fn mapped(&self, name: &str) -> Option<Bytes> {
        fs::File::open(self.path.join(name)).ok()?.mapped()
    }

    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        let mut options = fs::File::options();
        let path = self.path.join(name);
        Ok(Box::new(options.read(true).write(true).create(true).truncate(true).open(path)?))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    /// The name goes at once, the space when the file is closed.
    fn remove(&mut self, name: &str) -> io::Result<()> {
        let path = self.path.join(name);
        let file = fs::File::open(&path);
        fs::remove_file(path)?;
        drop_aside(file);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        fs::File::open(&self.path)?.sync_all()
    }
}

impl File for fs::File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write_all(bytes)
    }

    /// `fdatasync`: the length counts as data, the time of the last change does not.
    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }

    fn resize(&mut self, bytes: u64) -> io::Result<()> {
        self.set_len(bytes)
    }

    /// The file stays readable when its name has gone.
    #[expect(
        unsafe_code,
        reason = "nobody else writes to a locked folder, and we never change a snapshot that is there"
    )]
    fn mapped(&self) -> Option<Bytes> {
        // SAFETY: see above.
        unsafe { Mmap::map(self) }.ok().map(|map| Bytes::from_owner(FreedAside(Some(map))))
    }
}
