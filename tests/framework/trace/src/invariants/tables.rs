//! The tables in which checks keep their state. A dozen checks look at every event, so these must
//! be fast, and also fast to compile.

/// A map with any key. Its order is arbitrary, and it consumes none of the run's random numbers.
pub(super) use rustc_hash::FxHashMap as Table;

/// A map whose keys are server numbers, which count up from 0.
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

    /// Inserts a value and returns the previous one.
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

    /// Iterates over all values with their server numbers.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (usize, &mut T)> {
        self.0.iter_mut().enumerate().filter_map(|(server, slot)| Some((server, slot.as_mut()?)))
    }
}
