//! Learns the names of a job's temporary files, by watching which files are renamed.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

#[cfg(target_os = "linux")]
use nix::sys::inotify::{AddWatchFlags, InitFlags, Inotify, WatchDescriptor};

/// A watch on a folder, and on the subfolders that it had when the watch began.
pub(crate) struct Renames {
    #[cfg(target_os = "linux")]
    inotify: Inotify,
    #[cfg(target_os = "linux")]
    folders: Vec<(WatchDescriptor, PathBuf)>,
    old_paths: BTreeSet<PathBuf>,
}

#[cfg(target_os = "linux")]
impl Renames {
    /// Starts to watch `folder`.
    pub(crate) fn watch(folder: &Path) -> io::Result<Self> {
        let inotify = Inotify::init(InitFlags::IN_NONBLOCK | InitFlags::IN_CLOEXEC)?;
        let (mut folders, mut pending) = (Vec::new(), vec![folder.to_owned()]);
        while let Some(folder) = pending.pop() {
            let entries = folder.read_dir()?.flatten();
            let subfolders = entries.filter(|entry| entry.file_type().is_ok_and(|it| it.is_dir()));
            pending.extend(subfolders.map(|entry| entry.path()));
            folders.push((inotify.add_watch(&folder, AddWatchFlags::IN_MOVED_FROM)?, folder));
        }
        Ok(Self { inotify, folders, old_paths: BTreeSet::new() })
    }

    /// Returns the paths that the files renamed so far had before.
    pub(crate) fn old_paths(&mut self) -> &BTreeSet<PathBuf> {
        // The read fails when no event is left.
        while let Ok(events) = self.inotify.read_events() {
            let files = events.into_iter().filter(|it| !it.mask.contains(AddWatchFlags::IN_ISDIR));
            self.old_paths.extend(files.filter_map(|event| {
                let (_, folder) = self.folders.iter().find(|(watch, _)| *watch == event.wd)?;
                Some(folder.join(event.name?))
            }));
        }
        &self.old_paths
    }
}

#[cfg(not(target_os = "linux"))]
impl Renames {
    /// Fails, because the watch needs Linux's inotify.
    pub(crate) fn watch(_folder: &Path) -> io::Result<Self> {
        Err(io::Error::other("that works only on Linux"))
    }

    /// Returns the paths that the files renamed so far had before.
    pub(crate) fn old_paths(&mut self) -> &BTreeSet<PathBuf> {
        &self.old_paths
    }
}
