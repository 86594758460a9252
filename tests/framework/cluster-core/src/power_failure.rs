//! Crashes a server right after a chosen save, in the middle of the server's own code. A test could
//! not hit that point by calling `crash`.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use raft_storage::persister::Persister;

use super::{Cluster, storage};

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Crashes server `i` as soon as it has saved `saves` more times (at least 1), in the middle of
    /// whatever it is doing. Anything that it sends or saves after that is lost. Has no effect if
    /// the server crashes earlier or is not running.
    pub fn crash_after_saves(&self, i: usize, saves: u64) {
        // The counter wraps around after reaching zero, so the crash is due only once.
        let left = AtomicU64::new(saves);
        self.install_save_hook(i, Box::new(move |_| left.fetch_sub(1, Ordering::Relaxed) == 1));
    }

    /// Like [`Cluster::crash_after_saves`], at the next save that shortens the server's log or
    /// changes the size of its snapshot.
    pub fn crash_after_snapshot(&self, i: usize) {
        let Some(before) = self.persister(i) else { return };
        let (log, snapshot) = (AtomicUsize::new(before.raft_state_size()), before.snapshot_size());
        let is_due = move |storage: &Persister| {
            let size = storage.raft_state_size();
            size < log.swap(size, Ordering::Relaxed) || storage.snapshot_size() != snapshot
        };
        self.install_save_hook(i, Box::new(is_due));
    }

    /// Cancels the crash that [`Cluster::crash_after_saves`] has planned for server `i`.
    pub fn cancel_planned_crash(&self, i: usize) {
        if self.sim.has_only_chosen_faults() {
            self.install_save_hook(i, Box::new(|_| false));
        } else if let Some(persister) = &self.slots.lock().list[i].persister {
            persister.watch(|_| {});
        }
    }

    /// Installs a hook that runs after each save of server `i`, until the server crashes. The hook
    /// injects a schedule's faults, and crashes the server when `is_due` says so.
    fn install_save_hook(&self, i: usize, is_due: Box<dyn Fn(&Persister) -> bool + Send + Sync>) {
        let Some(persister) = self.slots.lock().list[i].persister.clone() else { return };
        let (group, sim) = (self.weak_handle(), self.sim.clone());
        let incarnation = self.slots.lock().list[i].incarnation;
        persister.watch(move |storage| {
            let is_due = is_due(storage);
            if !is_due && !sim.has_faults_left() {
                return;
            }
            let Some(cluster) = group() else { return };
            let is_alive = {
                let slot = &cluster.slots.lock().list[i];
                slot.incarnation == incarnation && (is_due || slot.living.is_some())
            };
            if is_alive && is_due {
                cluster.crash_with_deferred_kill(i);
            } else if is_alive {
                let moment = format!("after save {}", storage.saves());
                if !cluster.inject_fault_if_scheduled(i, &moment) {
                    cluster.allow_fault_after_round_trip(i, moment);
                }
            }
        });
    }

    /// Crashes server `i`, and may be called in the middle of that server's own code. The server
    /// may hold any of its locks at that point, so a separate task calls its `kill`.
    pub(super) fn crash_with_deferred_kill(&self, i: usize) {
        if let Some(living) = self.power_off(i) {
            tokio::spawn(async move { (living.controls.kill)() });
        }
    }

    /// Discards everything that server `i`, which must be down, has saved.
    pub(super) fn replace_disk(&self, i: usize) {
        tracing::trace!(target: "tests", topic = "CRASH", server = self.name(i), "new disk");
        self.referee.observe_crash(i, false);
        self.slots.lock().list[i].persister = Some(storage::empty_persister());
        self.replace_persister_with_copy(i);
    }
}
