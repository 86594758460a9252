//! Selects the events and fields that a run needs. A run has hundreds of thousands of events, so
//! the rest are not even formatted.

use trace::invariants::is_topic_checked_live;

/// Decides whether a trace event and each of its fields are needed, while the fields are visited.
/// It is used both in the run's process and in the process of an isolated server.
#[derive(Clone, Copy, Debug)]
pub struct TraceEventFilter {
    wants_all: bool,
    is_wanted: bool,
    omits_log: bool,
}

impl TraceEventFilter {
    /// Creates a filter. It passes everything if `wants_all` is true, as for a trace. Otherwise it
    /// passes only what the checks need.
    #[inline]
    pub fn new(wants_all: bool) -> Self {
        TraceEventFilter { wants_all, is_wanted: true, omits_log: false }
    }

    /// Inspects a text field. The topic is an event's first field, and determines which of the
    /// others are needed.
    #[inline]
    pub fn inspect_text_field(&mut self, field: &str, text: &str) {
        if field == "topic" && !self.wants_all {
            self.is_wanted = is_topic_checked_live(text);
            // Omit the `log` field of `PERSIST` events. Nearly every log entry causes such an
            // event, and checking it needs only the last index.
            self.omits_log = text == "PERSIST";
        }
    }

    /// Returns whether the event is needed.
    #[inline]
    pub fn wants_event(&self) -> bool {
        self.is_wanted
    }

    /// Returns whether this field of the event needs to be formatted.
    #[inline]
    pub fn wants_field(&self, field: &str) -> bool {
        self.is_wanted && !(self.omits_log && field == "log")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tracing records all fields. Otherwise only those that the checks need are recorded. The test
    /// looks at the event, its log and its term, for three topics.
    #[test]
    fn all_fields_are_recorded_only_in_a_traced_run() {
        let wanted = |wants_all, topic| {
            let mut filter = TraceEventFilter::new(wants_all);
            filter.inspect_text_field("topic", topic);
            filter.inspect_text_field("why", "TIMER");
            [filter.wants_event(), filter.wants_field("log"), filter.wants_field("term")]
        };
        let topics = ["LEADER", "PERSIST", "TIMER"];
        assert_eq!(topics.map(|topic| wanted(true, topic)), [[true; 3]; 3]);
        assert_eq!(
            topics.map(|topic| wanted(false, topic)),
            [[true; 3], [true, false, true], [false; 3]]
        );
    }
}
