//! The file operations that storage needs, as traits, so that tests can substitute a faulty disk.

use std::{
    fs, io,
    io::{Read, Write},
    ops::Range,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
    thread,
};

use bytes::Bytes;
use memmap2::Mmap;

use super::{
    journal::temporary_name,
    origin::{self, FileIdentity},
};

/// The permissions of a file that only its owner can read and write.
pub(super) const PRIVATE_FILE_MODE: u32 = 0o600;

/// Progress is logged each time this many bytes of a file have been read.
const BYTES_PER_PROGRESS_REPORT: u64 = 64 << 20;

/// A directory on a disk. **Changes that were not synced may be lost in a crash, completely or
/// partly, and in any order.**
pub(super) trait Folder: Send {
    /// Returns the names of all files.
    fn file_names(&self) -> io::Result<Vec<String>>;
    /// Returns the contents of a file.
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;
    /// Like [`File::map_into_memory`], but opens the file by name.
    fn map_into_memory(&self, _name: &str) -> Option<Bytes> {
        None
    }
    /// Returns what tells a file from its copies, if the file exists and this disk can.
    fn identity(&self, _name: &str) -> Option<FileIdentity> {
        None
    }
    /// Creates an empty file.
    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>>;
    /// Renames a file, replacing any file that has the new name.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Deletes a file.
    fn remove(&mut self, name: &str) -> io::Result<()>;
    /// Makes the files' names durable. Syncing a file covers only its contents.
    fn sync(&mut self) -> io::Result<()>;
}

/// A file that is being written.
pub(super) trait File: Send {
    /// Appends bytes to the file.
    fn write(&mut self, bytes: &[u8]) -> io::Result<()>;
    /// Makes everything written so far durable.
    fn sync(&mut self) -> io::Result<()>;
    /// Writes zeros to a range after the written bytes, without moving the write position. This is
    /// only an optimisation for real disks.
    fn pad(&mut self, _range: Range<u64>) -> io::Result<()> {
        Ok(())
    }
    /// Removes the padding from a file to which this many bytes were written.
    fn truncate(&mut self, _bytes: u64) -> io::Result<()> {
        Ok(())
    }
    /// Maps the file into memory, which the operating system can reclaim when it needs to. Returns
    /// `None` if the file cannot be mapped.
    fn map_into_memory(&self) -> Option<Bytes> {
        None
    }
}

/// Replaces a small file in one step, and returns when that is durable. `contents` gets the
/// [identity](Folder::identity) of the new file.
pub(super) fn replace_durably(
    folder: &mut dyn Folder,
    name: &str,
    contents: impl FnOnce(Option<FileIdentity>) -> Vec<u8>,
) -> io::Result<()> {
    let new = temporary_name(name);
    let mut file = folder.create(&new)?;
    file.write(&contents(folder.identity(&new)))?;
    file.sync()?;
    folder.rename(&new, name)?;
    folder.sync()
}

/// Drops a value on another thread, or on this one if no thread can be spawned. Freeing a large
/// snapshot or its file takes about 100 ms, and saves should not wait for that.
#[expect(clippy::disallowed_methods, reason = "only real disks use this")]
pub(super) fn drop_in_background(value: impl Send + 'static) {
    thread::Builder::new().name("raft-free".into()).spawn(|| drop(value)).ok();
}

/// Bytes that are dropped on another thread. Raft drops an old snapshot while it holds its lock,
/// and unmapping a large deleted file takes about 100 ms.
pub(super) struct DroppedInBackground<T: Send + 'static>(pub(super) Option<T>);

impl<T: AsRef<[u8]> + Send> AsRef<[u8]> for DroppedInBackground<T> {
    fn as_ref(&self) -> &[u8] {
        self.0.as_ref().map_or(&[], T::as_ref)
    }
}

impl<T: Send> Drop for DroppedInBackground<T> {
    fn drop(&mut self) {
        drop_in_background(self.0.take());
    }
}

/// A directory in the real file system.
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
    fn file_names(&self) -> io::Result<Vec<String>> {
        let entries = fs::read_dir(&self.path)?;
        entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
    }

    /// Logs its progress, because reading a large store takes a while.
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let file = fs::File::open(self.path.join(name))?;
        let length = file.metadata()?.len();
        let mut bytes = Vec::with_capacity(length as usize);
        while (&file).take(BYTES_PER_PROGRESS_REPORT).read_to_end(&mut bytes)? as u64
            == BYTES_PER_PROGRESS_REPORT
        {
            tracing::info!(target: "raft", "{name}: {} of {} MB read", bytes.len() >> 20, length >> 20);
        }
        Ok(bytes)
    }

    fn map_into_memory(&self, name: &str) -> Option<Bytes> {
        fs::File::open(self.path.join(name)).ok()?.map_into_memory()
    }

    fn identity(&self, name: &str) -> Option<FileIdentity> {
        origin::identity_of(&self.path.join(name))
    }

    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        let mut options = fs::File::options();
        options.read(true).write(true).create(true).truncate(true).mode(PRIVATE_FILE_MODE);
        Ok(Box::new(options.open(self.path.join(name))?))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    /// Unlinks the file now, but closes it on another thread, because closing frees the disk space.
    fn remove(&mut self, name: &str) -> io::Result<()> {
        let path = self.path.join(name);
        let file = fs::File::open(&path);
        fs::remove_file(path)?;
        drop_in_background(file);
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

    /// Uses `fdatasync`, which also syncs the file's length but not its modification time.
    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }

    /// Writes one page at a time. Linux may cache a larger write as one unit, which makes each
    /// later sync of a part of it slower.
    fn pad(&mut self, Range { mut start, end }: Range<u64>) -> io::Result<()> {
        const PAGE: [u8; 4096] = [0; 4096];
        while start < end {
            let next = (start + 1).next_multiple_of(PAGE.len() as u64).min(end);
            self.write_all_at(&PAGE[..(next - start) as usize], start)?;
            start = next;
        }
        Ok(())
    }

    fn truncate(&mut self, bytes: u64) -> io::Result<()> {
        self.set_len(bytes)
    }

    /// The mapping stays valid after the file has been deleted.
    #[expect(unsafe_code, reason = "memory mapping has no safe interface")]
    fn map_into_memory(&self) -> Option<Bytes> {
        // SAFETY: the file does not change while it is mapped, because the directory is locked and
        // a finished snapshot is never modified.
        unsafe { Mmap::map(self) }.ok().map(|map| Bytes::from_owner(DroppedInBackground(Some(map))))
    }
}
