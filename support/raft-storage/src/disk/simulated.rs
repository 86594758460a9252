//! A disk in the test's own process and on its clock: what the real servers' storage does runs in the simulator too,
//! and the same seed gives the same run.
//!
//! To copy such storage is a power failure: what was not synced is gone, or partly there, in any order.
//! [`Persister::simulated`] begins with an empty disk.

use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use super::{
    Persister,
    files::{File, Folder},
    open::open_in,
    writer::{Writer, report},
};

/// Each simulated disk has one server.
const OWNER: &str = "a simulated server";

/// How long a sync takes, in microseconds, and how long one in a hundred does: the disk has other things to do.
const SYNC_MICROS: std::ops::Range<u64> = 100..1_000;
const SLOW_SYNC_MICROS: u64 = 20_000;
/// How long a thread of its own is busy with a snapshot.
const ENCODING_MICROS: std::ops::Range<u64> = 0..20_000;

/// One operation of a disk. A file is known by its number, whatever its name.
#[derive(Clone)]
enum Step {
    Create { name: String, file: u64 },
    Write { file: u64, bytes: Vec<u8> },
    SyncFile { file: u64 },
    Rename { from: String, to: String, file: u64 },
    Remove { name: String },
    SyncFolder,
}

#[derive(Clone, Default)]
struct Contents {
    bytes: Vec<u8>,
    /// So many of them would survive.
    synced: usize,
}

/// What is on the disk.
#[derive(Clone, Default)]
struct Surface {
    files: BTreeMap<u64, Contents>,
    /// The names that would survive, and what has been done to names since.
    names: BTreeMap<String, u64>,
    unsynced: Vec<Step>,
}

impl Surface {
    fn take(&mut self, step: Step) {
        match step {
            Step::Write { file, bytes } => self.files.entry(file).or_default().bytes.extend(bytes),
            Step::SyncFile { file } => {
                let contents = self.files.entry(file).or_default();
                contents.synced = contents.bytes.len();
            }
            Step::SyncFolder => {
                for step in std::mem::take(&mut self.unsynced) {
                    self.name(step);
                }
                let names = &self.names;
                self.files.retain(|file, _| names.values().any(|named| named == file));
            }
            Step::Create { .. } | Step::Rename { .. } | Step::Remove { .. } => {
                self.unsynced.push(step);
            }
        }
    }

    /// A change of names becomes durable.
    fn name(&mut self, step: Step) {
        match step {
            Step::Create { name, file } => drop(self.names.insert(name, file)),
            Step::Rename { from, to, file } => {
                self.names.remove(&from);
                self.names.insert(to, file);
            }
            Step::Remove { name } => drop(self.names.remove(&name)),
            Step::Write { .. } | Step::SyncFile { .. } | Step::SyncFolder => {}
        }
    }

    /// The power fails. Any part of what was not synced may be durable all the same.
    fn fail(&mut self, rng: &mut SmallRng) {
        for step in std::mem::take(&mut self.unsynced) {
            if rng.random() {
                self.name(step);
            }
        }
        for contents in self.files.values_mut() {
            contents.synced = rng.random_range(contents.synced..=contents.bytes.len());
            contents.bytes.truncate(contents.synced);
        }
    }
}

/// A disk, and the operations that it has not done yet.
pub(super) struct Machine(Mutex<Inner>);

struct Inner {
    surface: Surface,
    under_way: Vec<Step>,
    rng: SmallRng,
}

impl std::fmt::Debug for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Machine")
    }
}

impl Machine {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn begin(&self, step: Step) {
        self.lock().under_way.push(step);
    }

    /// Does all of them.
    fn finish(&self) {
        let mut inner = self.lock();
        for step in std::mem::take(&mut inner.under_way) {
            inner.surface.take(step);
        }
    }

    /// How long that takes.
    fn time(&self) -> Duration {
        let mut inner = self.lock();
        let syncs = inner
            .under_way
            .iter()
            .filter(|step| matches!(step, Step::SyncFile { .. } | Step::SyncFolder));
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

    pub(super) fn encoding_time(&self) -> Duration {
        Duration::from_micros(self.lock().rng.random_range(ENCODING_MICROS))
    }

    /// What is there after a power failure in the middle of whatever it does.
    fn after_power_failure(&self) -> (Surface, u64) {
        let inner = &mut *self.lock();
        let mut surface = inner.surface.clone();
        let done = inner.rng.random_range(0..=inner.under_way.len());
        inner.under_way[..done].iter().for_each(|step| surface.take(step.clone()));
        surface.fail(&mut inner.rng);
        (surface, inner.rng.random())
    }
}

/// The folder as the process sees it.
struct SimulatedFolder {
    machine: Arc<Machine>,
    names: BTreeMap<String, u64>,
    files: u64,
}

impl SimulatedFolder {
    fn number(&self, name: &str) -> io::Result<u64> {
        self.names.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl Folder for SimulatedFolder {
    fn names(&self) -> io::Result<Vec<String>> {
        Ok(self.names.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let file = self.number(name)?;
        Ok(self
            .machine
            .lock()
            .surface
            .files
            .get(&file)
            .map_or_else(Vec::new, |file| file.bytes.clone()))
    }

    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        self.files += 1;
        let file = self.files;
        self.names.insert(name.to_owned(), file);
        self.machine.begin(Step::Create { name: name.to_owned(), file });
        Ok(Box::new(SimulatedFile { machine: self.machine.clone(), file }))
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let file = self.number(from)?;
        self.names.remove(from);
        self.names.insert(to.to_owned(), file);
        self.machine.begin(Step::Rename { from: from.to_owned(), to: to.to_owned(), file });
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.number(name)?;
        self.names.remove(name);
        self.machine.begin(Step::Remove { name: name.to_owned() });
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.machine.begin(Step::SyncFolder);
        Ok(())
    }
}

struct SimulatedFile {
    machine: Arc<Machine>,
    file: u64,
}

impl File for SimulatedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.machine.begin(Step::Write { file: self.file, bytes: bytes.to_owned() });
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.machine.begin(Step::SyncFile { file: self.file });
        Ok(())
    }
}

impl Persister {
    /// Storage on a disk of its own that is simulated, and empty. Saves take their time on the clock of the run, and
    /// [`Persister::copy`] is a power failure. To be called within a runtime.
    pub fn simulated() -> Persister {
        on(Surface::default(), rand::random())
    }

    /// What is there after a power failure, if the disk is a simulated one.
    pub(crate) fn after_power_failure(&self) -> Option<Persister> {
        let (surface, seed) = self.disk.as_ref()?.machine.as_ref()?.after_power_failure();
        let persister = Persister { bytes_max: self.bytes_max, ..on(surface, seed) };
        let persister = if self.is_replaceable() { persister.replaceable() } else { persister };
        if persister.raft_state_size() > 0 {
            persister.lock().saves = self.saves();
        }
        Some(persister)
    }
}

/// Opens what is on this disk.
fn on(surface: Surface, seed: u64) -> Persister {
    let (names, files) =
        (surface.names.clone(), surface.files.keys().next_back().copied().unwrap_or(0));
    let rng = SmallRng::seed_from_u64(seed);
    let machine = Arc::new(Machine(Mutex::new(Inner { surface, under_way: Vec::new(), rng })));
    let folder = SimulatedFolder { machine: machine.clone(), names, files };
    let (mut disk, stored, writer) = open_in(Box::new(folder), OWNER)
        .unwrap_or_else(|reason| panic!("after a power failure: {reason}"));
    machine.finish();
    disk.machine = Some(machine.clone());
    tokio::spawn(write(writer, machine));
    Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None }
}

/// What a thread does for a real disk.
async fn write(mut writer: Writer, machine: Arc<Machine>) {
    const SIMULATED: &str = "a simulated disk does not refuse";
    loop {
        writer.has_work().await;
        let Some(saves) = writer.write_next() else { return };
        tokio::time::sleep(machine.time()).await;
        machine.finish();
        writer.note_durable(saves.expect(SIMULATED));
        let written = writer.write_slice().expect(SIMULATED);
        tokio::time::sleep(machine.time()).await;
        machine.finish();
        report(written);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::persister::Change;

    /// What power failures leave of a disk after these operations.
    fn left(done: &[Step]) -> BTreeSet<Vec<(String, usize)>> {
        let mut surface = Surface::default();
        done.iter().for_each(|step| surface.take(step.clone()));
        let rng = SmallRng::seed_from_u64(1);
        let machine = Machine(Mutex::new(Inner { surface, under_way: Vec::new(), rng }));
        let left = |_| {
            let (surface, _) = machine.after_power_failure();
            let length =
                |(name, file): (&String, &u64)| (name.clone(), surface.files[file].bytes.len());
            surface.names.iter().map(length).collect()
        };
        (0..100).map(left).collect()
    }

    fn file(name: &str, length: usize) -> Vec<(String, usize)> {
        vec![(name.to_owned(), length)]
    }

    /// Goal: nothing is lost that was synced, and everything else can be. Method: a file that has grown, and one that
    /// has another name, a hundred power failures each.
    #[test]
    fn what_was_not_synced_may_be_lost() {
        let write = || Step::Write { file: 1, bytes: vec![0; 2] };
        let create = Step::Create { name: "a".into(), file: 1 };
        let synced = [create.clone(), write(), Step::SyncFile { file: 1 }, Step::SyncFolder];
        assert_eq!(left(&synced), BTreeSet::from([file("a", 2)]));
        let grown = [&synced[..], &[write()]].concat();
        assert_eq!(left(&grown), BTreeSet::from([2, 3, 4].map(|length| file("a", length))));
        let renamed = Step::Rename { from: "a".into(), to: "b".into(), file: 1 };
        let renamed = [&synced[..], &[renamed]].concat();
        assert_eq!(left(&renamed), BTreeSet::from([file("a", 2), file("b", 2)]));
        assert_eq!(
            left(&[&renamed[..], &[Step::SyncFolder]].concat()),
            BTreeSet::from([file("b", 2)])
        );
        let nameless = [create, write(), Step::SyncFile { file: 1 }];
        assert_eq!(left(&nameless), BTreeSet::from([vec![], file("a", 2)]));
    }

    /// Goal: a save survives a power failure for certain when it is said to be durable, and not before. Method: the
    /// power fails while the disk is at work, and when it is done.
    #[tokio::test(start_paused = true)]
    async fn a_save_that_is_under_way_may_be_lost() {
        let mut survives = BTreeSet::new();
        for seed in 0..50 {
            let storage = on(Surface::default(), seed);
            storage.save_later(Change { head: "state".into(), ..Change::default() });
            assert_eq!(storage.copy().read_raft_state(), b"", "nothing is on the disk yet");
            tokio::task::yield_now().await;
            assert_eq!(storage.durable_saves(), 0, "a sync takes its time");
            survives.insert(!storage.copy().read_raft_state().is_empty());
            storage.flushed().await;
            let left = storage.copy();
            assert_eq!((left.read_raft_state(), left.saves()), (b"state".to_vec(), 1));
        }
        assert_eq!(survives, BTreeSet::from([false, true]));
    }
}
