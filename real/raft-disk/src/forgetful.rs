//! A test disk that loses unsynced writes, as a real disk does in a power failure.
//!
//! The files in the directory represent the durable data. Unsynced data stays in this process
//! instead of the kernel's cache, so killing the process simulates a power failure. A seed decides
//! which unsynced changes become durable anyway.
//!
//! To inject errors, create a file named `fault` in the directory. If it contains `full`, writes
//! fail. If it contains `sync`, syncs fail. With each such error, the disk appends the line
//! `injected` to that file, so that a test can tell whether the error has happened yet.

#![expect(clippy::disallowed_methods, reason = "the labs' tests do not use a real disk")]

use std::{
    collections::BTreeMap,
    fs, io,
    io::Write,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::{
    files::{File, Folder},
    origin,
};

/// A file whose name is not durable yet is stored under this prefix and a number.
const UNSYNCED_NAME_PREFIX: &str = "~";

/// The maximum duration of a sync, which gives a kill the chance to interrupt it. Unit tests use
/// [`PowerFailureCountdown`] instead.
const PAUSE_MICROS_MAX: u64 = if cfg!(test) { 1 } else { 2000 };

/// A directory that loses unsynced changes.
pub(super) struct ForgetfulFolder {
    path: PathBuf,
    /// Maps each name that the process sees to the name that the file would have after a crash.
    names: BTreeMap<String, String>,
    nameless: u64,
    rng: SmallRng,
    power: PowerFailureCountdown,
}

/// The number of disk operations that remain until the power fails.
#[derive(Clone)]
pub(super) struct PowerFailureCountdown(Arc<AtomicU64>);

impl PowerFailureCountdown {
    /// Returns a countdown that makes the power fail after `calls` disk operations.
    pub(super) fn after_operations(calls: u64) -> PowerFailureCountdown {
        PowerFailureCountdown(Arc::new(AtomicU64::new(calls)))
    }

    /// Counts one operation. Once the power has failed, all further operations fail.
    fn count_operation(&self) -> io::Result<()> {
        let left = self.0.load(Ordering::Relaxed);
        self.0.store(left.saturating_sub(1), Ordering::Relaxed);
        if left == 0 { Err(io::Error::other("the power is gone")) } else { Ok(()) }
    }
}

impl ForgetfulFolder {
    /// Opens the directory in the state in which a crash has left it.
    pub(super) fn open(path: &Path, seed: u64, power: PowerFailureCountdown) -> io::Result<Self> {
        let mut names = BTreeMap::new();
        for entry in fs::read_dir(path)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.starts_with(UNSYNCED_NAME_PREFIX) {
                fs::remove_file(path.join(name))?;
            } else {
                names.insert(name.clone(), name);
            }
        }
        let rng = SmallRng::seed_from_u64(seed);
        Ok(ForgetfulFolder { path: path.to_owned(), names, nameless: 0, rng, power })
    }

    /// Makes a file's name durable.
    fn make_name_durable(&mut self, name: &str) -> io::Result<()> {
        if let Some(durable) = self.names.get_mut(name).filter(|durable| *durable != name) {
            fs::rename(self.path.join(&*durable), self.path.join(name))?;
            name.clone_into(durable);
        }
        Ok(())
    }
}

impl Folder for ForgetfulFolder {
    fn file_names(&self) -> io::Result<Vec<String>> {
        Ok(self.names.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        fs::read(self.path.join(self.names.get(name).ok_or(io::ErrorKind::NotFound)?))
    }

    fn identity(&self, name: &str) -> Option<origin::FileIdentity> {
        origin::identity_of(&self.path.join(self.names.get(name)?))
    }

    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        self.power.count_operation()?;
        self.nameless += 1;
        let durable = format!("{UNSYNCED_NAME_PREFIX}{}", self.nameless);
        let file = fs::File::create(self.path.join(&durable))?;
        self.names.insert(name.to_owned(), durable);
        let rng = SmallRng::seed_from_u64(self.rng.random());
        let fault = self.path.join("fault");
        Ok(Box::new(ForgetfulFile {
            file,
            unsynced: Vec::new(),
            fault,
            rng,
            power: self.power.clone(),
        }))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.power.count_operation()?;
        let durable = self.names.remove(from).ok_or(io::ErrorKind::NotFound)?;
        self.names.insert(to.to_owned(), durable);
        if self.rng.random() { self.make_name_durable(to) } else { Ok(()) }
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.power.count_operation()?;
        let durable = self.names.remove(name).ok_or(io::ErrorKind::NotFound)?;
        if self.rng.random() { fs::remove_file(self.path.join(durable)) } else { Ok(()) }
    }

    fn sync(&mut self) -> io::Result<()> {
        self.power.count_operation()?;
        for name in self.file_names()? {
            self.make_name_durable(&name)?;
        }
        for entry in fs::read_dir(&self.path)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if (name.starts_with("log-") || name.starts_with("snapshot-"))
                && !self.names.contains_key(&name)
            {
                fs::remove_file(self.path.join(name))?;
            }
        }
        Ok(())
    }
}

/// A file in a [`ForgetfulFolder`].
struct ForgetfulFile {
    file: fs::File,
    unsynced: Vec<u8>,
    fault: PathBuf,
    rng: SmallRng,
    power: PowerFailureCountdown,
}

impl ForgetfulFile {
    /// Makes a random prefix of the unsynced bytes durable.
    fn persist_random_prefix(&mut self) -> io::Result<()> {
        let length = self.rng.random_range(0..=self.unsynced.len());
        self.file.write_all(&self.unsynced[..length])?;
        self.unsynced.drain(..length);
        Ok(())
    }

    /// Returns whether the file named `fault` selects this fault, which is `full` or `sync`. If so,
    /// records in that file that the fault is being injected.
    fn injects_fault(&self, fault: &str) -> bool {
        let is_selected = fs::read_to_string(&self.fault)
            .is_ok_and(|text| text.split_whitespace().next() == Some(fault));
        // The test may have removed the file in the meantime.
        if is_selected && let Ok(mut file) = fs::File::options().append(true).open(&self.fault) {
            file.write_all(b"\ninjected").ok();
        }
        is_selected
    }
}

impl File for ForgetfulFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.power.count_operation()?;
        self.unsynced.extend_from_slice(bytes);
        if self.injects_fault("full") {
            self.persist_random_prefix()?;
            return Err(io::ErrorKind::StorageFull.into());
        }
        if self.rng.random_ratio(1, 4) { self.persist_random_prefix() } else { Ok(()) }
    }

    fn sync(&mut self) -> io::Result<()> {
        let is_powered = self.power.count_operation();
        if is_powered.is_err() || self.injects_fault("sync") {
            self.persist_random_prefix()?;
            self.unsynced.clear();
            return is_powered.and(Err(io::Error::other("injected sync failure")));
        }
        thread::sleep(Duration::from_micros(self.rng.random_range(0..PAUSE_MICROS_MAX)));
        self.file.write_all(&self.unsynced)?;
        self.unsynced.clear();
        Ok(())
    }
}
