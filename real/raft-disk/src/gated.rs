//! A real directory whose file syncs block until a test lets them pass.

#![expect(clippy::disallowed_methods, reason = "the labs' tests do not use a real disk")]

use std::{
    io,
    path::Path,
    sync::{Arc, Condvar, Mutex},
    time::Duration,
};

use super::{
    Storage,
    files::{File, Folder, RealFolder},
    open::{lock_directory, restore_from_folder},
};

/// How long a test waits for something that should happen immediately.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// Blocks file syncs until a test lets them pass.
#[derive(Default)]
pub struct SyncGate {
    /// The number of syncs that may still pass, and the number that are blocked.
    state: Mutex<(usize, usize)>,
    changed: Condvar,
}

impl SyncGate {
    /// Blocks the calling sync until the test lets it pass.
    fn wait_until_allowed(&self) {
        let mut state = self.state.lock().expect("the lock is not poisoned");
        state.1 += 1;
        self.changed.notify_all();
        state =
            self.changed.wait_while(state, |state| state.0 == 0).expect("the lock is not poisoned");
        *state = (state.0 - 1, state.1 - 1);
        self.changed.notify_all();
    }

    /// Lets all syncs pass, or blocks them.
    pub fn set_open(&self, is_open: bool) {
        self.state.lock().expect("the lock is not poisoned").0 =
            if is_open { usize::MAX } else { 0 };
        self.changed.notify_all();
    }

    /// Lets one blocked sync pass, and waits until the next one is blocked.
    pub fn let_one_sync_pass(&self) {
        self.state.lock().expect("the lock is not poisoned").0 = 1;
        self.changed.notify_all();
        drop(
            self.changed
                .wait_while(self.state.lock().expect("the lock is not poisoned"), |state| {
                    state.0 == 1
                }),
        );
        self.wait_for_blocked_sync();
    }

    /// Waits until a sync is blocked.
    ///
    /// # Panics
    /// If no sync starts within [`TIMEOUT`].
    pub fn wait_for_blocked_sync(&self) {
        let state = self.state.lock().expect("the lock is not poisoned");
        let (_state, waited) = self
            .changed
            .wait_timeout_while(state, TIMEOUT, |state| state.1 == 0)
            .expect("the lock is not poisoned");
        assert!(!waited.timed_out(), "the file was never synced");
    }
}

/// Opens its gate when dropped, so that a failing test does not hang on the blocked writer thread.
pub struct GateGuard(Arc<SyncGate>);

impl std::ops::Deref for GateGuard {
    type Target = Arc<SyncGate>;
    fn deref(&self) -> &Arc<SyncGate> {
        &self.0
    }
}

impl Drop for GateGuard {
    fn drop(&mut self) {
        self.0.set_open(true);
    }
}

struct GatedFolder(RealFolder, Arc<SyncGate>);
struct GatedFile(Box<dyn File>, Arc<SyncGate>);

impl Folder for GatedFolder {
    fn file_names(&self) -> io::Result<Vec<String>> {
        self.0.file_names()
    }
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.0.read(name)
    }
    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        Ok(Box::new(GatedFile(self.0.create(name)?, self.1.clone())))
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn sync(&mut self) -> io::Result<()> {
        self.0.sync()
    }
}

impl File for GatedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write(bytes)
    }
    fn sync(&mut self) -> io::Result<()> {
        self.1.wait_until_allowed();
        self.0.sync()
    }
}

/// Opens storage in an empty directory, behind a gate that is open at first.
pub fn open_gated_storage(folder: &Path) -> (Storage, GateGuard) {
    let gate = Arc::new(SyncGate::default());
    gate.set_open(true);
    let disk = Box::new(GatedFolder(RealFolder::new(folder), gate.clone()));
    let (mut disk, stored, writer) =
        restore_from_folder(disk, "server 0").expect("the directory is empty");
    disk.start(writer, Some(lock_directory(folder).expect("the directory is not in use")));
    (Storage::assemble(stored, Some(disk)), GateGuard(gate))
}
