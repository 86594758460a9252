//! The servers' storage. It is either memory that outlives them, as in the course, or a simulated
//! disk for the code that real servers use.

use raft_storage::persister::Persister;
use simulator::{SaveCounts, Sim};

/// Creates empty storage.
pub(super) fn empty_persister() -> Persister {
    #[cfg(feature = "disk")]
    return Persister::simulated().replaceable();
    #[cfg(not(feature = "disk"))]
    Persister::new()
}

/// Returns how many saves the persister has received and, for a simulated disk, how many of them
/// are durable.
pub(super) fn save_counts(persister: &Persister) -> SaveCounts {
    #[cfg(feature = "disk")]
    return SaveCounts { saves: persister.saves(), durable: Some(persister.durable_saves()) };
    #[cfg(not(feature = "disk"))]
    persister.saves().into()
}

/// Counts the Raft state of each save as work. Snapshots are free, because many solutions pass the
/// same bytes with every save, without encoding them again.
pub(super) fn count_saves_as_work(persister: &Persister, sim: Sim) {
    persister.listen(move |change| {
        let bytes = change.append.iter().fold(change.head.len(), |sum, record| sum + record.len());
        sim.count_saved_bytes(bytes);
    });
}
