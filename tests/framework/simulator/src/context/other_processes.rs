//! Adds the events of other processes to the trace. They have their own times, and arrive out of
//! order, so they are written together when the run ends.

use run_protocol::TraceMode;
use serde_json::Value;

use super::{RunNotes, Sim};
use crate::processes;

/// A function that returns events in the order of their times.
pub(super) type EventSource = Box<dyn FnOnce() -> Vec<Value> + Send>;

impl Sim {
    /// Adds a function that returns events for the trace, as JSON objects in the order of their
    /// field `t`. A traced run calls it when it ends. It must not block, or fail the run.
    pub fn add_event_source(&self, source: impl FnOnce() -> Vec<Value> + Send + 'static) {
        self.shared.notes.lock().event_sources.push(Box::new(source));
    }

    /// Writes the events of a run that has not failed, unless its trace was only meant to explain a
    /// failure.
    pub(crate) fn trace_event_sources_at_end(&self) {
        if !matches!(self.shared.spec.trace, TraceMode::Diagnosis(_)) {
            self.shared.notes.lock().trace_event_sources();
        }
    }
}

impl RunNotes {
    pub(super) fn trace_event_sources(&mut self) {
        if let Some(recorder) = processes::recorder_of_traced_run() {
            let events = self.event_sources.drain(..).flat_map(|source| source());
            events.for_each(|event| recorder.write_complete_event(&event));
        }
    }
}
