//! What checks remember. An event is looked at by a dozen of them, so this is quick, and quick to compile.

/// By anything. Its order means nothing, and it draws no random numbers: those are the run's.
pub(super) use rustc_hash::FxHashMap as Table;

/// By server: their numbers count up from 0.
pub(super) struct PerServer<T>(Vec<Option<T>>);

impl<T> Default for PerServer<T> {
    fn default() -> Self {
        PerServer(Vec::new())
    }
}

impl<T> PerServer<T> {
    pub(super) fn get(&self, server: usize) -> Option<&T> {
        self.0.get(server)?.as_ref()
    }

    pub(super) fn get_mut(&mut self, server: usize) -> Option<&mut T> {
        self.0.get_mut(server)?.as_mut()
    }

    /// Returns what was there.
    pub(super) fn insert(&mut self, server: usize, value: T) -> Option<T> {
        if server >= self.0.len() {
            self.0.resize_with(server + 1, || None);
        }
        self.0[server].replace(value)
    }

    pub(super) fn remove(&mut self, server: usize) {
        if let Some(slot) = self.0.get_mut(server) {
            *slot = None;
        }
    }

    /// All that there are, with their servers.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (usize, &mut T)> {
        self.0.iter_mut().enumerate().filter_map(|(server, slot)| Some((server, slot.as_mut()?)))
    }
}
