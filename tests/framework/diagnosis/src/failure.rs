//! Reads what a trace records about the failure of its run.

use run_protocol::Symptom;
use trace::{EventKind, Trace};

use crate::{Moment, old_traces};

/// The failure of a traced run.
#[derive(Clone, Copy, Debug)]
pub struct TracedFailure<'a> {
    /// What the test has observed.
    pub symptom: Symptom,
    /// The ID of the cause, if a directed test has stated it.
    pub stated_cause_id: Option<&'a str>,
    /// Whether the run had a warning before it failed, such as a broken rule of Figure 2.
    pub(crate) is_after_warning: bool,
    pub(crate) at: Moment,
}

impl<'a> TracedFailure<'a> {
    /// Returns the failure in a trace, or `None` if the run has not failed.
    pub fn find(trace: &'a Trace) -> Option<Self> {
        trace.events.iter().enumerate().find_map(|(index, event)| {
            let EventKind::Fails { why, file, .. } = event.kind() else { return None };
            let (symptom, is_after_warning) = match event.text("symptom") {
                Some(name) => (
                    Symptom::from_name(name).unwrap_or(Symptom::Other),
                    event.fields.get("after_warning").is_some_and(|flag| *flag == true),
                ),
                None => (old_traces::symptom(why, file), old_traces::is_after_warning(why)),
            };
            let at = Moment { event: index, micros: event.micros() };
            Some(TracedFailure {
                symptom,
                stated_cause_id: event.text("cause"),
                is_after_warning,
                at,
            })
        })
    }
}
