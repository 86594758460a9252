//! An in-memory disk that runs on the test's clock. It lets the simulator run the real servers'
//! storage code, so that the same seed gives the same run.
//!
//! [`Storage::simulated`] starts with an empty disk. Copying that persister simulates a power
//! failure, in which unsynced changes may be lost completely or partly, in any order.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::{
    Storage,
    files::{File, Folder},
    open::restore_from_folder,
    storage::Settings,
    writer::{Writer, report_snapshot},
};

/// The owner's name is always the same, because simulated disks are never shared.
const OWNER: &str = "a simulated server";

/// The duration of a normal sync, in microseconds.
const SYNC_MICROS: std::ops::Range<u64> = 100..1_000;
/// The duration of a slow sync, in microseconds. One sync in a hundred is slow.
const SLOW_SYNC_MICROS: u64 = 20_000;
/// The simulated time that another thread needs to encode a snapshot, in microseconds.
const ENCODING_MICROS: std::ops::Range<u64> = 0..20_000;

/// A disk operation. Files are identified by number, because their names can change.
#[derive(Clone)]
enum Operation {
    Create { name: String, file: u64 },
    Write { file: u64, bytes: Vec<u8> },
    SyncFile { file: u64 },
    Rename { from: String, to: String, file: u64 },
    Remove { name: String },
    SyncFolder,
}

#[derive(Clone, Default)]
struct FileContents {
    bytes: Vec<u8>,
    /// The number of bytes that are certain to survive a power failure.
    synced: usize,
}

/// The files on the disk.
#[derive(Clone, Default)]
struct DiskImage {
    files: BTreeMap<u64, FileContents>,
    /// The durable names, and the changes to names since the directory was last synced.
    names: BTreeMap<String, u64>,
    unsynced: Vec<Operation>,
}

impl DiskImage {
    fn apply(&mut self, operation: Operation) {
        match operation {
            Operation::Write { file, bytes } => {
                self.files.entry(file).or_default().bytes.extend(bytes);
            }
            Operation::SyncFile { file } => {
                let contents = self.files.entry(file).or_default();
                contents.synced = contents.bytes.len();
            }
            Operation::SyncFolder => {
                for operation in std::mem::take(&mut self.unsynced) {
                    self.persist_name(operation);
                }
                let names = &self.names;
                self.files.retain(|file, _| names.values().any(|named| named == file));
            }
            Operation::Create { .. } | Operation::Rename { .. } | Operation::Remove { .. } => {
                self.unsynced.push(operation);
            }
        }
    }

    /// Makes the creation, renaming or removal of a file durable.
    fn persist_name(&mut self, operation: Operation) {
        match operation {
            Operation::Create { name, file } => drop(self.names.insert(name, file)),
            Operation::Rename { from, to, file } => {
                self.names.remove(&from);
                self.names.insert(to, file);
            }
            Operation::Remove { name } => drop(self.names.remove(&name)),
            Operation::Write { .. } | Operation::SyncFile { .. } | Operation::SyncFolder => {}
        }
    }

    /// Simulates a power failure. A random part of the unsynced changes survives.
    fn simulate_power_failure(&mut self, rng: &mut SmallRng) {
        for operation in std::mem::take(&mut self.unsynced) {
            if rng.random() {
                self.persist_name(operation);
            }
        }
        for contents in self.files.values_mut() {
            contents.synced = rng.random_range(contents.synced..=contents.bytes.len());
            contents.bytes.truncate(contents.synced);
        }
    }
}

/// A simulated disk, and the operations that it has not completed yet.
pub(super) struct SimulatedDisk(Mutex<SimulatedDiskState>);

struct SimulatedDiskState {
    image: DiskImage,
    pending: Vec<Operation>,
    rng: SmallRng,
}

impl std::fmt::Debug for SimulatedDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SimulatedDisk")
    }
}

impl SimulatedDisk {
    fn lock(&self) -> MutexGuard<'_, SimulatedDiskState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds `operation` to the pending operations, which the disk has not completed yet.
    fn add_pending_operation(&self, operation: Operation) {
        self.lock().pending.push(operation);
    }

    /// Completes all pending operations.
    fn complete_pending_operations(&self) {
        let mut inner = self.lock();
        for operation in std::mem::take(&mut inner.pending) {
            inner.image.apply(operation);
        }
    }

    /// Returns a random duration for the pending operations.
    fn pending_duration(&self) -> Duration {
        let mut inner = self.lock();
        let syncs = inner.pending.iter().filter(|operation| {
            matches!(operation, Operation::SyncFile { .. } | Operation::SyncFolder)
        });
        let syncs = syncs.count();
        let mut one = || {
            if inner.rng.random_ratio(1, 100) {
                SLOW_SYNC_MICROS
            } else {
                inner.rng.random_range(SYNC_MICROS)
            }
        };
        Duration::from_micros((0..syncs).map(|_| one()).sum())
    }

    /// Returns a random simulated duration for encoding a snapshot on another thread.
    pub(super) fn encoding_time(&self) -> Duration {
        Duration::from_micros(self.lock().rng.random_range(ENCODING_MICROS))
    }

    /// Returns the contents after a power failure during the pending operations, and a new seed.
    fn after_power_failure(&self) -> (DiskImage, u64) {
        let inner = &mut *self.lock();
        let mut image = inner.image.clone();
        let done = inner.rng.random_range(0..=inner.pending.len());
        inner.pending[..done].iter().for_each(|operation| image.apply(operation.clone()));
        image.simulate_power_failure(&mut inner.rng);
        (image, inner.rng.random())
    }
}

/// The directory as the running process sees it.
struct SimulatedFolder {
    simulated: Arc<SimulatedDisk>,
    names: BTreeMap<String, u64>,
    files: u64,
}

impl SimulatedFolder {
    /// Returns the number that identifies the file with this name.
    fn file_number(&self, name: &str) -> io::Result<u64> {
        self.names.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl Folder for SimulatedFolder {
    fn file_names(&self) -> io::Result<Vec<String>> {
        Ok(self.names.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let file = self.file_number(name)?;
        Ok(self
            .simulated
            .lock()
            .image
            .files
            .get(&file)
            .map_or_else(Vec::new, |file| file.bytes.clone()))
    }

    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        self.files += 1;
        let file = self.files;
        self.names.insert(name.to_owned(), file);
        self.simulated.add_pending_operation(Operation::Create { name: name.to_owned(), file });
        Ok(Box::new(SimulatedFile { simulated: self.simulated.clone(), file }))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let file = self.file_number(from)?;
        self.names.remove(from);
        self.names.insert(to.to_owned(), file);
        self.simulated.add_pending_operation(Operation::Rename {
            from: from.to_owned(),
            to: to.to_owned(),
            file,
        });
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.file_number(name)?;
        self.names.remove(name);
        self.simulated.add_pending_operation(Operation::Remove { name: name.to_owned() });
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.simulated.add_pending_operation(Operation::SyncFolder);
        Ok(())
    }
}

struct SimulatedFile {
    simulated: Arc<SimulatedDisk>,
    file: u64,
}

impl File for SimulatedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.simulated
            .add_pending_operation(Operation::Write { file: self.file, bytes: bytes.to_owned() });
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.simulated.add_pending_operation(Operation::SyncFile { file: self.file });
        Ok(())
    }
}

impl Storage {
    /// Creates storage on an empty simulated disk. Saves take time on tokio's clock, and
    /// [`Storage::copy`] simulates a power failure. Must be called within a tokio runtime.
    pub fn simulated() -> Storage {
        open_image(DiskImage::default(), rand::random())
    }

    /// Returns the storage that a power failure would leave on `disk`.
    pub(crate) fn after_power_failure(disk: &SimulatedDisk, before: &Settings, saves: u64) -> Self {
        let (image, seed) = disk.after_power_failure();
        let storage = open_image(image, seed);
        storage.lock().bytes_max = before.bytes_max;
        storage.lock().note.is_replaceable = before.note.is_replaceable;
        if storage.raft_state_size() > 0 {
            storage.set_saves(saves);
        }
        storage
    }
}

/// Opens storage on a simulated disk with these contents.
fn open_image(image: DiskImage, seed: u64) -> Storage {
    let (names, files) =
        (image.names.clone(), image.files.keys().next_back().copied().unwrap_or(0));
    let rng = SmallRng::seed_from_u64(seed);
    let simulated =
        Arc::new(SimulatedDisk(Mutex::new(SimulatedDiskState { image, pending: Vec::new(), rng })));
    let folder = SimulatedFolder { simulated: simulated.clone(), names, files };
    let (mut disk, stored, writer) = restore_from_folder(Box::new(folder), OWNER)
        .unwrap_or_else(|reason| panic!("after a power failure: {reason}"));
    simulated.complete_pending_operations();
    disk.simulated = Some(simulated.clone());
    tokio::spawn(run_simulated_writer(writer, simulated));
    Storage::assemble(stored, Some(disk))
}

/// The task that replaces the writer thread of a real disk.
async fn run_simulated_writer(mut writer: Writer, simulated: Arc<SimulatedDisk>) {
    const NEVER_FAILS_MESSAGE: &str = "a simulated disk returns no errors";
    loop {
        writer.wait_for_work().await;
        let Some(saves) = writer.write_next() else { return };
        tokio::time::sleep(simulated.pending_duration()).await;
        simulated.complete_pending_operations();
        writer.report_durable(saves.expect(NEVER_FAILS_MESSAGE));
        let written = writer.write_slice().expect(NEVER_FAILS_MESSAGE);
        tokio::time::sleep(simulated.pending_duration()).await;
        simulated.complete_pending_operations();
        report_snapshot(written);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Change;

    /// Returns all the file names and lengths that power failures leave after these operations.
    fn possible_files_after_power_failure(done: &[Operation]) -> BTreeSet<Vec<(String, usize)>> {
        let mut image = DiskImage::default();
        done.iter().for_each(|operation| image.apply(operation.clone()));
        let rng = SmallRng::seed_from_u64(1);
        let simulated =
            SimulatedDisk(Mutex::new(SimulatedDiskState { image, pending: Vec::new(), rng }));
        let survivors = |_| {
            let (image, _) = simulated.after_power_failure();
            let length =
                |(name, file): (&String, &u64)| (name.clone(), image.files[file].bytes.len());
            image.names.iter().map(length).collect()
        };
        (0..100).map(survivors).collect()
    }

    fn single_file_listing(name: &str, length: usize) -> Vec<(String, usize)> {
        vec![(name.to_owned(), length)]
    }

    /// Simulates a hundred power failures each for a file that has grown and one that was renamed.
    #[test]
    fn only_unsynced_changes_can_be_lost() {
        let write = || Operation::Write { file: 1, bytes: vec![0; 2] };
        let create = Operation::Create { name: "a".into(), file: 1 };
        let synced =
            [create.clone(), write(), Operation::SyncFile { file: 1 }, Operation::SyncFolder];
        assert_eq!(
            possible_files_after_power_failure(&synced),
            BTreeSet::from([single_file_listing("a", 2)])
        );
        let grown = [&synced[..], &[write()]].concat();
        assert_eq!(
            possible_files_after_power_failure(&grown),
            BTreeSet::from([2, 3, 4].map(|length| single_file_listing("a", length)))
        );
        let renamed = Operation::Rename { from: "a".into(), to: "b".into(), file: 1 };
        let renamed = [&synced[..], &[renamed]].concat();
        assert_eq!(
            possible_files_after_power_failure(&renamed),
            BTreeSet::from([single_file_listing("a", 2), single_file_listing("b", 2)])
        );
        assert_eq!(
            possible_files_after_power_failure(&[&renamed[..], &[Operation::SyncFolder]].concat()),
            BTreeSet::from([single_file_listing("b", 2)])
        );
        let nameless = [create, write(), Operation::SyncFile { file: 1 }];
        assert_eq!(
            possible_files_after_power_failure(&nameless),
            BTreeSet::from([vec![], single_file_listing("a", 2)])
        );
    }

    /// Cuts the power before, during and after a save. Only the completed save is certain to
    /// survive.
    #[tokio::test(start_paused = true)]
    async fn a_save_in_progress_may_be_lost() {
        let mut survives = BTreeSet::new();
        for seed in 0..50 {
            let storage = open_image(DiskImage::default(), seed);
            storage.save_later(Change { head: "state".into(), ..Change::default() });
            assert_eq!(storage.copy().read_raft_state(), b"", "nothing is on the disk yet");
            tokio::task::yield_now().await;
            assert_eq!(storage.durable_saves(), 0, "a sync takes time");
            survives.insert(!storage.copy().read_raft_state().is_empty());
            storage.flushed().await;
            let survivors = storage.copy();
            assert_eq!((survivors.read_raft_state(), survivors.saves()), (b"state".to_vec(), 1));
        }
        assert_eq!(survives, BTreeSet::from([false, true]));
    }
}
