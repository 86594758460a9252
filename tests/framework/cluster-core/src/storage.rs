//! The servers' storage. It is either memory that outlives them, as in the course, or a simulated
//! disk for the code that real servers use.

use std::sync::OnceLock;

use raft_storage::persister::Persister;
use simulator::{SaveCounts, Sim};

/// Creates a simulated disk, if this program's servers have disks.
static EMPTY_DISK: OnceLock<fn() -> Persister> = OnceLock::new();

/// Gives every server of this program a disk from `empty_disk`. Call this before the first test.
pub fn use_disks(empty_disk: fn() -> Persister) {
    EMPTY_DISK.get_or_init(|| empty_disk);
}

/// Returns whether the servers save to simulated disks, on which a save takes time.
pub fn has_disks() -> bool {
    EMPTY_DISK.get().is_some()
}

/// Creates empty storage.
pub(super) fn empty_persister() -> Persister {
    EMPTY_DISK.get().map_or_else(Persister::new, |empty_disk| empty_disk())
}

/// Returns how many saves the persister has received and, for a simulated disk, how many of them
/// are durable.
pub(super) fn save_counts(persister: &Persister) -> SaveCounts {
    SaveCounts {
        saves: persister.saves(),
        durable: has_disks().then(|| persister.durable_saves()),
        is_empty: persister.raft_state_size() == 0,
    }
}

/// Counts the Raft state of each save as work. Snapshots are free, because many solutions pass the
/// same bytes with every save, without encoding them again.
pub(super) fn count_saves_as_work(persister: &Persister, sim: Sim) {
    persister.listen(move |change| {
        let bytes = change.append.iter().fold(change.head.len(), |sum, record| sum + record.len());
        sim.count_saved_bytes(bytes);
    });
}
