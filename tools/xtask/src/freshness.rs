//! Makes the contents of the sources decide whether a compiled crate is up to date.
//!
//! Cargo compiles a crate again only if one of its files is newer than the crate's last build. It
//! therefore misses a file that `mv`, `cp -p` or `tar` puts in place with an old time, and every
//! edit after the clock has been set back. It also confuses the crates of two workspaces that share
//! a build directory.
//!
//! So we keep a record of the sources in the build directory. Before each build, the packages that
//! differ from the record are [invalidated](ChangedPackages::invalidate).

use std::{
    collections::{HashMap, HashSet},
    fs::{self, File, TryLockError},
    hash::{DefaultHasher, Hash, Hasher},
    io::{self, Write},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    thread,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use crate::{
    cargo::{Metadata, Package},
    copy, files,
    fingerprints::ChangedPackages,
    object_files,
};

/// A time in nanoseconds since 1970.
type Time = i128;

/// How long an editor may take between writing a file and giving it its name or permissions.
const SAVE_NANOS_MAX: Time = 50_000_000;

/// The files that cargo locks during a build, in the folder of a profile.
const CARGO_LOCK_FILES: [&str; 2] = [".cargo-lock", ".cargo-build-lock"];
/// How often, and at which interval, we look at a lock before we say that we wait for it.
const LOCK_POLLS: u32 = 20;
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Invalidates the packages whose sources have changed, and updates the record. Returns a lock that
/// keeps another workspace from doing the same during the caller's build.
///
/// # Errors
/// Fails if the build directory cannot be written.
pub fn reveal_hidden_changes(workspace: &Metadata) -> io::Result<Option<File>> {
    // A `WorkspaceCopy` invalidates what it writes, and gives new identities to its crates.
    if workspace.packages.iter().any(|package| package.name == "workspace-copy-marker") {
        return Ok(None);
    }
    files::create_target_folder(&workspace.build_dir)?;
    let path = record_path(workspace);
    let lock = File::create(path.with_extension("lock"))?;
    announce_wait_for_other_build(&lock, &workspace.build_dir);
    // Like cargo, go on without the lock on a file system that has no locks.
    lock.lock().ok();
    // Every build passes through here, and holds the lock.
    object_files::remove_outdated(&workspace.build_dir);
    let (mut text, mut changed) =
        (format!("{}\n", hash_of(&workspace.root)), ChangedPackages::default());
    for source in scan_sources(workspace) {
        if source.has_changed {
            changed.add(&source.package.name, source.modified());
        }
        let Stamp { modified, arrived, content } = source.stamp;
        text += &format!("{} {modified} {arrived} {content}\n", hash_of(source.path.as_os_str()));
    }
    if !changed.is_empty() {
        // A cargo that is still running may have read the earlier sources.
        cargo_locks(&workspace.build_dir).for_each(|lock| drop(lock.lock()));
        changed.invalidate(&workspace.root, &workspace.build_dir)?;
    }
    let temporary = path.with_extension("new");
    let mut file = File::create(&temporary)?;
    file.write_all(text.as_bytes())?;
    fs::rename(temporary, path)?;
    // End with a write, so that `scan_sources` does not mistake the rename for a restore.
    writeln!(file)?;
    Ok(Some(lock))
}

/// Prints a line if another build holds our lock or cargo's for more than a moment. Cargo would
/// say so itself, but not with `--quiet`.
fn announce_wait_for_other_build(our_lock: &File, build_dir: &Path) {
    let cargos: Vec<_> = cargo_locks(build_dir).collect();
    let is_held = |lock: &File| match lock.try_lock() {
        Ok(()) => lock.unlock().is_err(),
        Err(error) => matches!(error, TryLockError::WouldBlock),
    };
    for _ in 0..LOCK_POLLS {
        if !cargos.iter().chain([our_lock]).any(is_held) {
            return;
        }
        thread::sleep(LOCK_POLL_INTERVAL);
    }
    let note = "note: waiting for another cargo to finish its build; if it is your editor's, see \
                docs/src/start.md#your-editor";
    writeln!(io::stderr(), "{note}").ok();
}

/// Opens the files that cargo locks during a build in the profile `dev`.
fn cargo_locks(build_dir: &Path) -> impl Iterator<Item = File> {
    CARGO_LOCK_FILES.iter().filter_map(|name| File::open(build_dir.join("debug").join(name)).ok())
}

/// Calls [`reveal_hidden_changes`]. A failure is only a warning, because cargo explains better why
/// the build directory cannot be written.
pub fn reveal_or_warn(workspace: &Metadata) -> Option<File> {
    reveal_hidden_changes(workspace).unwrap_or_else(|error| {
        let warning = "warning: cargo may run outdated code until you run `cargo clean`";
        writeln!(io::stderr(), "{warning}: {error}").ok();
        None
    })
}

/// Returns the names of the packages whose compiled crates may be outdated.
pub(crate) fn changed_packages(workspace: &Metadata) -> HashSet<&str> {
    let changed = scan_sources(workspace).into_iter().filter(|source| source.has_changed);
    changed.map(|source| &*source.package.name).collect()
}

/// Identifies one version of a file.
#[derive(Clone, Copy)]
struct Stamp {
    modified: Time,
    /// When the file was last written or moved, by itself or with a folder. This comes from the
    /// inode change times, which programs cannot set.
    arrived: Time,
    /// A hash of the file's content.
    content: u64,
}

struct Source<'a> {
    package: &'a Package,
    path: PathBuf,
    stamp: Stamp,
    /// Whether cargo may have compiled another version of the file.
    has_changed: bool,
}

impl Source<'_> {
    fn modified(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_nanos(self.stamp.modified.try_into().unwrap_or(0))
    }
}

/// The sources of the previous build.
struct Record {
    /// A hash of the workspace's path.
    workspace: u64,
    /// The stamp of each file, by the hash of its path.
    stamps: HashMap<u64, Stamp>,
}

impl Record {
    fn read(path: &Path) -> Option<Self> {
        let text = fs::read_to_string(path).ok()?;
        let mut words = text.split_ascii_whitespace();
        let (workspace, mut stamps) = (words.next()?.parse().ok()?, HashMap::new());
        while let Some(file) = words.next() {
            let stamp = Stamp {
                modified: words.next()?.parse().ok()?,
                arrived: words.next()?.parse().ok()?,
                content: words.next()?.parse().ok()?,
            };
            stamps.insert(file.parse().ok()?, stamp);
        }
        Some(Self { workspace, stamps })
    }
}

fn record_path(workspace: &Metadata) -> PathBuf {
    workspace.build_dir.join(".sources-0-1-0")
}

/// Compares the files of all packages with the record.
fn scan_sources(workspace: &Metadata) -> Vec<Source<'_>> {
    let record = Record::read(&record_path(workspace));
    let first_build = record.is_none().then(|| time_of_first_build(&workspace.build_dir)).flatten();
    // If the record itself was moved or restored, as in a container image or a cache, then so was
    // everything else, and arrival times do not indicate changes.
    let was_restored =
        times_of(&record_path(workspace)).is_some_and(|(modified, changed)| changed > modified);
    let root = hash_of(&workspace.root);
    let mut sources = Vec::new();
    for package in &workspace.packages {
        let folder = package.folder.strip_prefix(&workspace.root);
        let is_framework = folder.is_ok_and(copy::is_framework_crate);
        for (path, modified, arrived) in list_sources(package, &workspace.root) {
            let known = record.as_ref().and_then(|it| it.stamps.get(&hash_of(path.as_os_str())));
            let unread = known.filter(|it| (it.modified, it.arrived) == (modified, arrived));
            let read = || fs::read(&path).ok().map(|bytes| hash_of(&bytes));
            let Some(content) = unread.map(|known| known.content).or_else(read) else { continue };
            // A file that was written again may have had other contents when plain cargo read it.
            let is_unchanged = known.is_some_and(|known| {
                let is_untouched = modified == known.modified && arrived <= known.arrived;
                known.content == content && (was_restored || is_untouched)
            });
            let has_changed = match (&record, first_build) {
                (Some(record), _) => record.workspace != root || !is_unchanged,
                // Only plain cargo has built here. Compiling the framework again would take a
                // minute, so it is trusted unless a file has since arrived with an old time.
                (None, Some(built)) => {
                    !is_framework || arrived > built.max(modified + SAVE_NANOS_MAX)
                }
                (None, None) => false,
            };
            let stamp = Stamp { modified, arrived, content };
            sources.push(Source { package, path, stamp, has_changed });
        }
    }
    sources
}

/// Returns the files of a package, each with its times of modification and arrival. Files that
/// cannot be examined are left out, because cargo reports them if it needs them.
fn list_sources(package: &Package, root: &Path) -> Vec<(PathBuf, Time, Time)> {
    let top = if package.folder == root { root.join("src") } else { package.folder.clone() };
    let (mut folders, mut sources) = (vec![(top, 0)], Vec::new());
    while let Some((folder, moved_with_parent)) = folders.pop() {
        // Changing a folder's entries sets both of its times, but moving it sets only the second.
        let moved = times_of(&folder).filter(|(modified, changed)| changed > modified);
        let moved = moved.map_or(0, |(_, changed)| changed).max(moved_with_parent);
        for path in files::list_source_entries(&folder).unwrap_or_default() {
            let Ok(file) = fs::metadata(&path) else { continue };
            if file.is_file() {
                let (modified, changed) = modified_and_changed(&file);
                sources.push((path, modified, changed.max(moved)));
            } else if !path.join("Cargo.toml").exists() && !files::is_build_folder(&path) {
                folders.push((path, moved));
            }
        }
    }
    sources
}

/// Returns when cargo first built anything here, which is when it created a profile's lock file.
fn time_of_first_build(build_dir: &Path) -> Option<Time> {
    let profiles = fs::read_dir(build_dir).ok()?.flatten().map(|entry| entry.path());
    let locks = profiles.flat_map(|path| CARGO_LOCK_FILES.map(|name| path.join(name)));
    locks.filter_map(|lock| Some(times_of(&lock)?.0)).min()
}

fn times_of(path: &Path) -> Option<(Time, Time)> {
    fs::metadata(path).ok().map(|file| modified_and_changed(&file))
}

/// Returns the modification time and the inode change time.
fn modified_and_changed(file: &fs::Metadata) -> (Time, Time) {
    let time = |seconds: i64, nanos: i64| Time::from(seconds) * 1_000_000_000 + Time::from(nanos);
    (time(file.mtime(), file.mtime_nsec()), time(file.ctime(), file.ctime_nsec()))
}

/// Returns a hash of `value`. It may change with the version of Rust, but a new compiler rebuilds
/// everything anyway.
pub fn hash_of(value: &(impl Hash + ?Sized)) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
