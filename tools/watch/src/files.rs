//! Notices when a source file is saved.
//!
//! This compares the times of the files, because the kernel sends no change events for folders that are
//! shared with a host, such as `/mnt/c` in WSL or a bind mount of Docker Desktop.

use std::{
    collections::{BTreeMap, HashSet},
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use tokio::{task::spawn_blocking, time::sleep};
use xtask::files::{is_build_folder, is_hidden_or_editor_file};

/// The shortest pause between two scans. Saves that are closer together count as one.
const SCAN_PAUSE_MIN: Duration = Duration::from_millis(150);
/// On a slow file system, the pause grows to this many times the duration of a scan.
const PAUSE_TO_SCAN_TIME_RATIO: u32 = 10;
/// The longest pause between two scans.
const SCAN_PAUSE_MAX: Duration = Duration::from_secs(2);

/// The kinds of file that a build reads.
const SOURCE_FILE_EXTENSIONS: [&str; 5] = ["rs", "toml", "html", "css", "js"];

/// The stamp of every source file.
type SourceFileMetadata = BTreeMap<PathBuf, Stamp>;

/// Identifies one version of a file.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Stamp {
    bytes: u64,
    modified: (i64, i64),
    /// The inode change time and the inode number reveal a file that has arrived with the size and
    /// the modification time of its predecessor.
    changed: (i64, i64),
    inode: u64,
}

impl Stamp {
    fn of(file: &fs::Metadata) -> Self {
        Self {
            bytes: file.len(),
            modified: (file.mtime(), file.mtime_nsec()),
            changed: (file.ctime(), file.ctime_nsec()),
            inode: file.ino(),
        }
    }
}

/// Watches the sources of a workspace.
pub struct SourceWatcher {
    root: PathBuf,
    known: SourceFileMetadata,
}

impl SourceWatcher {
    /// Starts to watch the files below `root`.
    ///
    /// # Errors
    /// Fails if `root` cannot be listed.
    pub fn start_watching(root: &Path) -> io::Result<Self> {
        fs::read_dir(root)
            .map_err(|error| io::Error::other(format!("cannot watch the sources: {error}")))?;
        Ok(Self { root: root.to_owned(), known: scan(root) })
    }

    /// Waits until a source file is saved, added or removed, and returns its path.
    /// If the future is dropped, the next call still reports the change.
    pub async fn wait_for_change(&mut self) -> PathBuf {
        let (mut previous, mut pause) = (self.known.clone(), SCAN_PAUSE_MIN);
        loop {
            sleep(pause).await;
            let (root, start) = (self.root.clone(), Instant::now());
            let Ok(current) = spawn_blocking(move || scan(&root)).await else { continue };
            pause =
                (start.elapsed() * PAUSE_TO_SCAN_TIME_RATIO).clamp(SCAN_PAUSE_MIN, SCAN_PAUSE_MAX);
            if current != previous {
                // An editor saves in several steps, so wait until two scans agree.
                (previous, pause) = (current, SCAN_PAUSE_MIN);
            } else if let Some(file) = first_difference(&self.known, &current) {
                self.known = current;
                return file;
            }
        }
    }

    /// Ignores everything that has been saved so far.
    pub fn discard_pending_changes(&mut self) {
        self.known = scan(&self.root);
    }
}

/// Returns a file that was added, changed or removed between two scans.
fn first_difference(old: &SourceFileMetadata, new: &SourceFileMetadata) -> Option<PathBuf> {
    new.keys().chain(old.keys()).find(|file| old.get(*file) != new.get(*file)).cloned()
}

/// Finds the source files below `root`. Unreadable files and folders are skipped, because Cargo
/// cannot build them either.
fn scan(root: &Path) -> SourceFileMetadata {
    let (mut files, mut links) = (SourceFileMetadata::new(), HashSet::new());
    let mut folders = vec![root.to_owned()];
    let real_root = root.canonicalize().unwrap_or_default();
    // Follow a symbolic link to a folder only once, and only if it points outside the workspace.
    let mut is_new = |link: &Path| {
        let is_outside =
            |target: &Path| !target.starts_with(&real_root) && !real_root.starts_with(target);
        link.canonicalize().is_ok_and(|target| is_outside(&target) && links.insert(target))
    };
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let (path, Ok(kind)) = (entry.path(), entry.file_type()) else { continue };
            if is_hidden_or_editor_file(&entry.file_name()) {
                continue;
            }
            if kind.is_dir() || (kind.is_symlink() && path.is_dir() && is_new(&path)) {
                folders.extend((!is_build_folder(&path)).then_some(path));
            } else if path.extension().is_some_and(|extension| {
                SOURCE_FILE_EXTENSIONS.iter().any(|known| extension == *known)
            }) && let Ok(file) = fs::metadata(&path)
            {
                files.insert(path, Stamp::of(&file));
            }
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    /// Checks that a change is detected even without a file system event. The test writes through a
    /// hard link in another folder, which sends no event to the watched folder.
    #[tokio::test(start_paused = true)]
    async fn a_change_without_a_file_system_event_is_reported_once() {
        let [watched, other] =
            [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder can be made"));
        let (file, link) = (watched.path().join("rules.rs"), other.path().join("link"));
        fs::write(&file, "one").expect("it can be written");
        fs::hard_link(&file, &link).expect("a link can be made");
        let mut saved = SourceWatcher::start_watching(watched.path()).expect("it can be watched");
        let mut next = async || {
            tokio::time::timeout(Duration::from_secs(10), saved.wait_for_change()).await.ok()
        };

        fs::write(&link, "changed").expect("it can be written");
        assert_eq!(next().await.as_ref(), Some(&file));
        fs::read(&file).expect("it can be read");
        assert_eq!(next().await, None);
        fs::remove_file(&file).expect("it can be removed");
        assert_eq!(next().await, Some(file));
    }

    #[test]
    fn a_file_that_arrives_with_the_same_size_and_time_is_a_change() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let [file, other] = ["rules.rs", "rules.rs.bak"].map(|name| folder.path().join(name));
        for (path, text) in [(&file, "one"), (&other, "two")] {
            fs::write(path, text).expect("it can be written");
            let opened = fs::File::open(path).expect("it exists");
            opened.set_modified(std::time::UNIX_EPOCH).expect("it can be dated");
        }
        let before = scan(folder.path());
        fs::rename(other, &file).expect("it can be moved");
        assert_eq!(first_difference(&before, &scan(folder.path())), Some(file));
    }

    #[test]
    fn only_sources_are_watched() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let sources = ["Cargo.toml", "raft/src/page.js", "raft/src/rules.rs"];
        let others = [
            "target/made.rs",
            ".git/config.toml",
            "raft/src/.#rules.rs",
            "raft/src/rules.rs~",
            "Cargo.lock",
        ];
        for name in sources.iter().chain(&others) {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be made");
            fs::write(path, "").expect("it can be written");
        }
        symlink("..", folder.path().join("raft/up")).expect("a link can be made");
        let found: Vec<_> = scan(folder.path()).into_keys().collect();
        assert_eq!(found, sources.map(|name| folder.path().join(name)));
    }
}
