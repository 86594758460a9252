//! Checks that storage notices files that were copied, mixed with older ones, or deleted.

use super::*;
use crate::{
    files::{File, Folder},
    origin::{self, FileIdentity},
};

/// Writes `files` into a directory, over any that have the same names.
fn write_files(folder: &Path, files: &BTreeMap<String, Vec<u8>>) {
    for (name, bytes) in files {
        fs::write(folder.join(name), bytes).expect("the write succeeds");
    }
}

#[test]
fn a_backup_that_was_copied_over_the_present_files_is_refused_unchanged() {
    for has_origin in [true, false] {
        let folder = temporary_folder();
        save_example_changes(folder.path());
        let mut backup = read_all_files(folder.path());
        backup.retain(|name, _| has_origin || !name.starts_with("origin"));
        open_persister(folder.path()).save(change("later", 0..0, &[]));
        write_files(folder.path(), &backup);
        let before = read_all_files(folder.path());
        assert!(matches!(expect_open_error(folder.path()), Reason::Mixed { .. }));
        assert_eq!(read_all_files(folder.path()), before);
    }
}

#[tokio::test]
async fn a_backup_that_was_refreshed_in_place_opens_at_its_newest_state() {
    let (folder, backup) = (temporary_folder(), temporary_folder());
    for head in ["first", "second"] {
        let persister = open_persister(folder.path()).replaceable();
        persister.save(change(head, 0..0, &[]));
        persister.close().await;
        write_files(backup.path(), &read_all_files(folder.path()));
    }
    assert_eq!(open_persister(backup.path()).raft_state().head, "second");
}

#[test]
fn two_logs_of_format_4_are_refused_only_in_a_copy() {
    let (folder, copy) = (temporary_folder(), temporary_folder());
    save_example_changes(folder.path());
    let mut files = read_all_files(folder.path());
    let saved = state_of(&open_persister(folder.path()));
    files.extend(read_all_files(folder.path()));
    let mut logs = files.clone();
    logs.retain(|name, _| name.starts_with("log-"));
    logs.values_mut().for_each(|log| log[10] = b'4');
    write_files(folder.path(), &logs);
    write_files(copy.path(), &read_all_files(folder.path()));
    assert!(matches!(expect_open_error(copy.path()), Reason::Mixed { .. }));
    assert_eq!(state_of(&open_persister(folder.path())), saved);
}

#[test]
fn a_directory_without_the_file_origin_is_a_copy() {
    let folder = temporary_folder();
    assert!(!open_persister(folder.path()).is_copy());
    fs::remove_file(folder.path().join("origin")).expect("it exists");
    assert!(open_persister(folder.path()).is_copy());
}

#[tokio::test]
async fn storage_fails_when_its_log_is_deleted() {
    for is_idle in [true, false] {
        let folder = temporary_folder();
        let persister = open_persister(folder.path());
        let log = newest_log_path(folder.path());
        fs::remove_file(&log).expect("it exists");
        if !is_idle {
            persister.save_later(change("head", 0..0, &[]));
        }
        let expected = format!("{}: log-00000001 was deleted", folder.path().display());
        let error = persister.failure().await.to_string();
        assert!(error.starts_with(&expected), "{error}");
        assert_eq!(persister.durable_saves(), 0);
    }
}

/// The bytes of a file, which its handles share.
type SharedBytes = Arc<std::sync::Mutex<Vec<u8>>>;

/// A directory on a file system that reuses every inode. Its clock is a counter.
#[derive(Default)]
struct ReusingFolder {
    files: BTreeMap<String, (SharedBytes, i64)>,
    now: i64,
    has_birth_times: bool,
}

impl File for SharedBytes {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.lock().expect("no panic").extend(bytes);
        Ok(())
    }

    fn sync(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Folder for ReusingFolder {
    fn file_names(&self) -> std::io::Result<Vec<String>> {
        Ok(self.files.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> std::io::Result<Vec<u8>> {
        Ok(self.files[name].0.lock().expect("no panic").clone())
    }

    fn identity(&self, name: &str) -> Option<FileIdentity> {
        let created = self.files.get(name)?.1;
        let born = if self.has_birth_times { created as u128 } else { 0 };
        Some(FileIdentity { inode: 7, born, changed: (created, 0) })
    }

    fn create(&mut self, name: &str) -> std::io::Result<Box<dyn File>> {
        self.now += 1;
        self.files.insert(name.into(), (Arc::default(), self.now));
        Ok(Box::new(self.files[name].0.clone()))
    }

    fn rename(&mut self, from: &str, to: &str) -> std::io::Result<()> {
        let file = self.files.remove(from).expect("it exists");
        self.files.insert(to.into(), file);
        Ok(())
    }

    fn remove(&mut self, name: &str) -> std::io::Result<()> {
        self.files.remove(name);
        Ok(())
    }

    fn sync(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_copy_is_told_from_its_original_with_or_without_birth_times() {
    for (before, after) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut folder = ReusingFolder { has_birth_times: before, ..Default::default() };
        for _ in 0..2 {
            origin::record(&mut folder).expect("the write succeeds");
        }
        folder.has_birth_times = after;
        assert_eq!(origin::is_copy(&folder).ok(), Some(Some(false)), "{before}, {after}");
        folder.files.values_mut().for_each(|(_, created)| *created += 100);
        assert_eq!(origin::is_copy(&folder).ok(), Some(Some(true)), "{before}, {after}");
    }
}
