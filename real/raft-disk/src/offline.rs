//! Reads a data directory without changing it, and writes new directories with its contents. This
//! is the part of a restore that concerns files.

use std::{io, path::Path};

use bytes::Bytes;

use super::{
    OpenError, RaftState, Reason,
    files::{self, Folder, RealFolder},
    journal::{self, Journal},
    layouts::LAYOUT_SUFFIX,
    open::{self, DirectoryLock},
};

/// The contents of a data directory of any format. No server can open the directory while this
/// value exists.
#[derive(Debug)]
pub struct DirectoryContents {
    /// The server to which the data belongs, as passed to [`Storage::open`](crate::Storage::open).
    pub owner: String,
    /// Raft's state, including its log.
    pub state: RaftState,
    /// The [note](crate::Storage::note), which is empty if none was saved.
    pub note: Bytes,
    /// Whether the log is shorter than its last recorded length.
    pub is_shortened: bool,
    snapshot: Bytes,
    /// The names and contents of the files that record a service's types.
    layouts: Vec<(String, Vec<u8>)>,
    _lock: Option<DirectoryLock>,
}

impl DirectoryContents {
    /// Reads a directory. Returns `None` if it has no log.
    ///
    /// # Errors
    /// Returns an error if the directory is missing, damaged or in use.
    pub fn read(directory: &Path) -> Result<Option<DirectoryContents>, OpenError> {
        let fail = |reason| OpenError { folder: directory.to_owned(), reason };
        let lock = open::lock_for_reading(directory).map_err(fail)?;
        let folder = RealFolder::new(directory);
        let mut recovered = journal::read_data_directory(&folder, None).map_err(fail)?;
        if recovered.number == 0 {
            return Ok(None);
        }
        let layouts = read_layouts(&folder);
        let memory = open::replay_changes(&mut recovered);
        Ok(Some(DirectoryContents {
            owner: recovered.label.owner,
            state: memory.raft_state(),
            note: recovered.note,
            is_shortened: recovered.is_shortened,
            snapshot: memory.read_snapshot(),
            layouts: layouts.map_err(|source| fail(Reason::io("read the layouts", source)))?,
            _lock: lock,
        }))
    }

    /// Writes the contents to a new directory in the current format, and returns when that is
    /// durable.
    ///
    /// # Errors
    /// Returns an error if the directory cannot be created or written.
    pub fn write(&self, directory: &Path) -> Result<(), OpenError> {
        let fail = |reason| OpenError { folder: directory.to_owned(), reason };
        let _lock = open::lock_directory(directory).map_err(fail)?;
        let mut folder = Box::new(RealFolder::new(directory));
        let write = || {
            for (name, layout) in &self.layouts {
                files::replace_durably(&mut *folder, name, |_| layout.clone())?;
            }
            Journal::create(folder, self.owner.clone(), (&self.state, &self.snapshot), &self.note)
        };
        write().map_err(|source| fail(Reason::io("write the directory", source)))
    }
}

fn read_layouts(folder: &RealFolder) -> io::Result<Vec<(String, Vec<u8>)>> {
    let names = folder.file_names()?.into_iter().filter(|name| name.ends_with(LAYOUT_SUFFIX));
    names.map(|name| folder.read(&name).map(|layout| (name, layout))).collect()
}
