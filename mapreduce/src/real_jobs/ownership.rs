//! Distinguishes a job's files from the user's files in the working directory. A job replaces and
//! removes only files that jobs have written there.

use std::{
    collections::HashSet,
    ffi::OsString,
    fs::{self, File, Metadata},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result, ensure};

use crate::{
    Input,
    files::{Pending, ihash, output_name, parent_of},
    real_jobs::input::shown,
};

/// Gives a result its final name, replacing an earlier job's file. Any other file of that name is
/// renamed first.
pub(crate) fn publish(mut pending: Pending) -> Result<()> {
    prepare_to_publish(&mut pending)?;
    pending.publish()
}

/// Does everything that [`publish`] does before the rename.
pub(crate) fn prepare_to_publish(pending: &mut Pending) -> Result<()> {
    claim(pending.path(), pending.target())?;
    // If the task ran twice, a checkpoint may already rely on the first copy being on disk.
    if pending.target().exists() {
        let flushed = pending.file().sync_all();
        flushed.with_context(|| format!("cannot flush {} to disk", pending.target().display()))?;
    }
    Ok(())
}

/// Prepares to rename `file` to `target`: marks `file` as written by a job, and moves a user's file
/// at `target` out of the way.
pub(crate) fn claim(file: &Path, target: &Path) -> Result<()> {
    mark(file, target);
    rename_user_file(target)
}

/// Marks a file as written by a job, without changing its contents or adding another file. The
/// modification time stays accurate to the millisecond, and its remaining digits hold a checksum of
/// the name, size, time, and the inode numbers of the file and its directory. A file that a user
/// has modified, copied or moved therefore counts as the user's.
pub(crate) fn mark(file: &Path, target: &Path) {
    let marked = File::options().write(true).open(file).and_then(|file| {
        let found = file.metadata()?;
        file.set_modified(time_with_checksum(
            target,
            &found,
            SystemTime::now(),
            &inode_numbers_text(target, &found),
        ))
    });
    // If marking fails, later jobs rename the file as if it were the user's.
    marked.ok();
}

/// Returns whether a job wrote this file at this path and it has not been changed since.
pub(crate) fn is_of_a_job(path: &Path) -> bool {
    let Ok(found) = fs::symlink_metadata(path) else { return false };
    let Ok(time) = found.modified() else { return false };
    // A copy can keep the modification time and, on another disk or from a backup, even the inode
    // number. Its creation time is later, however.
    let is_copy =
        found.created().is_ok_and(|born| millis_since_epoch(born) > millis_since_epoch(time));
    let has_mark = |place: &str| time_with_checksum(path, &found, time, place) == time;
    // The checksum that earlier releases stored in the modification time omits the inode numbers. A
    // file with such a checksum is assumed to have been moved if its inode changed long after its
    // contents.
    let is_older = || has_mark("") && found.ctime() <= found.mtime() + 1;
    found.is_file() && !is_copy && (has_mark(&inode_numbers_text(path, &found)) || is_older())
}

/// Returns whether the file exists and was modified in a later millisecond than `time`.
pub(crate) fn was_written_after(path: &Path, time: SystemTime) -> bool {
    let modified = fs::metadata(path).and_then(|file| file.modified());
    modified.is_ok_and(|modified| millis_since_epoch(modified) > millis_since_epoch(time))
}

/// Returns the inode numbers of the file and of its directory, as text for the checksum.
fn inode_numbers_text(path: &Path, found: &Metadata) -> String {
    let folder = parent_of(path).metadata().map_or(0, |folder| folder.ino());
    format!(" {} {folder}", found.ino())
}

/// Returns `time` with its digits below a millisecond replaced by the file's checksum.
fn time_with_checksum(path: &Path, found: &Metadata, time: SystemTime, place: &str) -> SystemTime {
    const NANOS_PER_MILLI: u32 = 1_000_000;
    let (name, bytes, millis) =
        (path.file_name().unwrap_or_default().display(), found.len(), millis_since_epoch(time));
    let checksum = ihash(&format!("{name} {bytes} {millis}{place}")) % NANOS_PER_MILLI;
    UNIX_EPOCH + Duration::from_millis(millis) + Duration::from_nanos(checksum.into())
}

fn millis_since_epoch(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64
}

/// Renames a user's file at `path` to an unused name that starts with `old-`, and prints a note.
/// Does nothing if the file does not exist or a job wrote it.
fn rename_user_file(path: &Path) -> Result<()> {
    if is_of_a_job(path) || fs::symlink_metadata(path).is_err() {
        return Ok(());
    }
    let name = path.file_name().unwrap_or_default();
    let names = (1..).map(|number| {
        let mut other =
            OsString::from(if number == 1 { "old-".into() } else { format!("old-{number}-") });
        other.push(name);
        path.with_file_name(other)
    });
    let free = names
        .into_iter()
        .find(|other| fs::symlink_metadata(other).is_err())
        .expect("one of the numbered names is unused");
    fs::rename(path, &free).with_context(|| format!("cannot rename {}", path.display()))?;
    let (path, free) = (path.display(), free.display());
    eprintln!(
        "note: {path} was renamed to {free}, because this job needs that name. The file was not \
         deleted, because either no earlier job in this directory wrote it, or it was changed \
         after a job wrote it"
    );
    Ok(())
}

/// The kinds of file name that a job uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FileNameKind {
    /// An output file, such as `mr-out-7`.
    Result,
    /// An intermediate file, such as `mr-3-7`.
    Intermediate,
}

/// Classifies a file name. Returns `None` for names such as `mr-out-final`, `mr-out-07` and
/// `mr-2024-12-notes`.
fn classify_file_name(name: &str) -> Option<FileNameKind> {
    let is_number = |text: &str| text.parse::<u32>().is_ok_and(|number| number.to_string() == text);
    match name.strip_prefix("mr-")?.split_once('-')? {
        ("out", reduce) if is_number(reduce) => Some(FileNameKind::Result),
        (map, reduce) if is_number(map) && is_number(reduce) => Some(FileNameKind::Intermediate),
        _ => None,
    }
}

/// Returns the files in the working directory whose names a job could have chosen.
fn find_files_with_job_names() -> Result<Vec<(PathBuf, FileNameKind)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(".").context("cannot list the working directory")? {
        let path = PathBuf::from(entry?.file_name());
        found.extend(path.to_str().and_then(classify_file_name).map(|name| (path.clone(), name)));
    }
    Ok(found)
}

/// Returns whether the working directory contains a file that is named like a result.
pub(crate) fn has_results() -> Result<bool> {
    Ok(find_files_with_job_names()?.iter().any(|(_, name)| *name == FileNameKind::Result))
}

/// Rejects inputs that this job would remove or overwrite, such as the results of an earlier job
/// (§3.1) in the same directory.
pub(crate) fn check_inputs(inputs: &[Input]) -> Result<()> {
    let in_danger = find_files_with_job_names()?
        .into_iter()
        .filter(|(path, name)| *name == FileNameKind::Result || is_of_a_job(path));
    // Compare canonical paths, because an input may be a link or be written as `./mr-out-0`.
    let in_danger: Vec<PathBuf> =
        in_danger.filter_map(|(path, _)| path.canonicalize().ok()).collect();
    for Input { file, .. } in inputs {
        let is_safe = in_danger.is_empty() || !in_danger.contains(&file.canonicalize()?);
        let from_next: PathBuf = Path::new("..").join(file).components().collect();
        ensure!(
            is_safe,
            "the input {} is a file of an earlier job, and the new job would overwrite or remove \
             it. Start the new job in another directory: run `mkdir next; cd next` first, and then \
             pass {} as the input path",
            shown(file),
            shown(&from_next)
        );
    }
    Ok(())
}

/// Removes the files of earlier jobs and renames other files that are named like results, because
/// anything that reads `mr-out*` would mistake them for this job's output.
pub(crate) fn make_room() -> Result<()> {
    for (path, name) in find_files_with_job_names()? {
        if is_of_a_job(&path) {
            fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        } else if name == FileNameKind::Result {
            rename_user_file(&path)?;
        }
    }
    Ok(())
}

/// Renames the user's files that are named like results, but that none of a job's `reduces` reduce
/// tasks would replace.
pub(crate) fn rename_surplus_results(reduces: u32) -> Result<()> {
    let expected: HashSet<PathBuf> =
        (0..reduces).map(|reduce| output_name(reduce).into()).collect();
    for (path, name) in find_files_with_job_names()? {
        if name == FileNameKind::Result && !expected.contains(&path) {
            rename_user_file(&path)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_a_job_could_write_are_parsed() {
        assert_eq!(
            ["mr-out-12", "mr-3-0"].map(classify_file_name),
            [Some(FileNameKind::Result), Some(FileNameKind::Intermediate)]
        );
        let others = [
            "mr-out-final",
            "mr-out-",
            "mr-out-07",
            "mr-out-1~",
            "mr-1-",
            "mr-1-2-3",
            "mr-1-+2",
            "mr-worker-map-7",
            "mr-socket",
        ];
        for name in others {
            assert_eq!(classify_file_name(name), None, "{name}");
        }
    }

    /// Two directories, one for jobs and one for copies.
    struct JobAndCopyFolders([tempfile::TempDir; 2]);

    impl JobAndCopyFolders {
        fn new() -> Self {
            Self([(); 2].map(|()| tempfile::tempdir().unwrap()))
        }

        /// Returns a path in the first directory.
        fn path(&self, name: &str) -> PathBuf {
            self.0[0].path().join(name)
        }

        /// Returns a path in the second directory.
        fn path_in_copy_folder(&self, name: &str) -> PathBuf {
            self.0[1].path().join(name)
        }

        fn publish(&self, name: &str) -> PathBuf {
            publish(Pending::create(self.0[0].path(), self.path(name)).unwrap()).unwrap();
            assert!(is_of_a_job(&self.path(name)), "{name} has just been written");
            self.path(name)
        }

        fn file_names(&self) -> Vec<String> {
            let entries = fs::read_dir(&self.0[0]).unwrap();
            let mut names: Vec<_> =
                entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
            names.sort_unstable();
            names
        }
    }

    /// Copies a file and its modification time, as `cp -a`, `rsync -a` and `tar` do.
    fn copy(from: &Path, to: &Path) {
        let time = from.metadata().unwrap().modified().unwrap();
        fs::copy(from, to).unwrap();
        File::options().write(true).open(to).unwrap().set_modified(time).unwrap();
    }

    #[test]
    fn a_modified_result_belongs_to_the_user() {
        let place = JobAndCopyFolders::new();
        fs::rename(place.publish("mr-out-1"), place.path("mr-out-2")).unwrap();
        assert!(!is_of_a_job(&place.path("mr-out-2")), "renamed");
        let result = place.publish("mr-out-1");
        fs::write(&result, "a note").unwrap();
        assert!(!is_of_a_job(&result), "a modified file must count as the user's");
        let result = place.publish("mr-out-3");
        let time = result.metadata().unwrap().modified().unwrap();
        fs::write(&result, "more").unwrap();
        File::options().write(true).open(&result).unwrap().set_modified(time).unwrap();
        assert!(
            !is_of_a_job(&result),
            "a modified file must count as the user's even with its old timestamp"
        );
        fs::remove_file(result).unwrap();
        fs::write(place.path("old-mr-out-1"), "older").unwrap();
        // The user's file is renamed rather than overwritten.
        place.publish("mr-out-1");
        place.publish("mr-out-1");
        assert_eq!(place.file_names(), ["mr-out-1", "mr-out-2", "old-2-mr-out-1", "old-mr-out-1"]);
        assert_eq!(fs::read(place.path("old-2-mr-out-1")).unwrap(), b"a note");
    }

    /// Results that a user has copied or moved are never removed. The test tries each way of
    /// copying or moving, preserving as much metadata as it can.
    #[test]
    fn copied_results_belong_to_the_user() {
        let place = JobAndCopyFolders::new();
        let copied = place.path_in_copy_folder("mr-out-0");
        copy(&place.publish("mr-out-0"), &copied);
        assert!(
            !is_of_a_job(&copied),
            "a copy must count as the user's even with the same timestamp"
        );
        fs::remove_file(&copied).unwrap();
        fs::hard_link(place.path("mr-out-0"), &copied).unwrap();
        assert!(!is_of_a_job(&copied), "linked");
        fs::rename(place.publish("mr-out-1"), place.path_in_copy_folder("mr-out-1")).unwrap();
        assert!(!is_of_a_job(&place.path_in_copy_folder("mr-out-1")), "moved");
        // A restored file has the same name and directory, and perhaps the same inode number.
        let (result, backup) = (place.publish("mr-out-2"), place.path_in_copy_folder("backup"));
        copy(&result, &backup);
        let time = millis_since_epoch(result.metadata().unwrap().modified().unwrap());
        // Repeat until the file system's clock has advanced.
        while result
            .metadata()
            .unwrap()
            .created()
            .is_ok_and(|born| millis_since_epoch(born) <= time)
        {
            fs::remove_file(&result).unwrap();
            copy(&backup, &result);
        }
        assert!(!is_of_a_job(&result), "restored");
    }

    #[test]
    fn a_link_to_a_result_belongs_to_the_user() {
        let place = JobAndCopyFolders::new();
        std::os::unix::fs::symlink(
            place.publish("mr-out-1"),
            place.path_in_copy_folder("mr-out-1"),
        )
        .unwrap();
        assert!(!is_of_a_job(&place.path_in_copy_folder("mr-out-1")));
    }

    /// A symbolic link belongs to the user, wherever it points. The test creates two dangling
    /// links, one named like a result and one with the name to which the first would be renamed.
    #[test]
    fn dangling_links_are_not_replaced() {
        let place = JobAndCopyFolders::new();
        for name in ["mr-out-1", "old-mr-out-1"] {
            std::os::unix::fs::symlink("nowhere", place.path(name)).unwrap();
        }
        place.publish("mr-out-1");
        assert_eq!(place.file_names(), ["mr-out-1", "old-2-mr-out-1", "old-mr-out-1"]);
    }
}
