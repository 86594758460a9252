//! A real directory whose file syncs block until a test lets them pass.

#![expect(clippy::disallowed_methods, reason = "the labs' tests do not use a real disk")]

use std::{
    io,
    path::Path,
    sync::{Arc, Condvar, Mutex},
    time::Duration,
};

use super::{
    Persister,
    files::{File, Folder, RealFolder},
    open::{lock, open_in},
};

/// What has not come by then never will.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// How many syncs may go on, and how many wait.
#[derive(Default)]
pub struct Gate {
    state: Mutex<(usize, usize)>,
    changed: Condvar,
}

impl Gate {
    fn pass(&self) {
        let mut state = self.state.lock().expect("no panic");
        state.1 += 1;
        self.changed.notify_all();
        state = self.changed.wait_while(state, |state| state.0 == 0).expect("no panic");
        *state = (state.0 - 1, state.1 - 1);
        self.changed.notify_all();
    }

    /// Lets all syncs pass, or blocks them.
    pub fn set_open(&self, is_open: bool) {
        self.state.lock().expect("no panic").0 = if is_open { usize::MAX } else { 0 };
        self.changed.notify_all();
    }

    /// One that waits goes on. Returns when the next one waits.
    pub fn let_one_pass(&self) {
        self.state.lock().expect("no panic").0 = 1;
        self.changed.notify_all();
        drop(self.changed.wait_while(self.state.lock().expect("no panic"), |state| state.0 == 1));
        self.wait_for_one();
    }

    /// Until somebody stands before it. A disk that is never synced would be waited for in vain.
    pub fn wait_for_one(&self) {
        let state = self.state.lock().expect("no panic");
        let (_state, waited) = self
            .changed
            .wait_timeout_while(state, PATIENCE, |state| state.1 == 0)
            .expect("no panic");
        assert!(!waited.timed_out(), "nobody syncs the file");
    }
}

/// Opens a gate when a test ends, also when it fails: the test waits for the threads behind it.
pub struct Keeper(Arc<Gate>);

impl std::ops::Deref for Keeper {
    type Target = Arc<Gate>;
    fn deref(&self) -> &Arc<Gate> {
        &self.0
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.0.set_open(true);
    }
}

struct GatedFolder(RealFolder, Arc<Gate>);
struct GatedFile(Box<dyn File>, Arc<Gate>);

impl Folder for GatedFolder {
    fn names(&self) -> io::Result<Vec<String>> {
        self.0.names()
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
        self.1.pass();
        self.0.sync()
    }
}

/// Storage behind such a gate.
pub fn gated(folder: &Path) -> (Persister, Keeper) {
    let gate = Arc::new(Gate::default());
    gate.set_open(true);
    let disk = Box::new(GatedFolder(RealFolder::new(folder), gate.clone()));
    let (mut disk, stored, writer) = open_in(disk, "server 0").expect("an empty folder");
    disk.start(writer, Some(lock(folder).expect("nobody else uses it")));
    (Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None }, Keeper(gate))
}
