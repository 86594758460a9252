//! Which events, and which of their fields, a run has a use for. There are hundreds of thousands, so the others are not even formatted.

use trace::invariants::is_checked;

/// Decides for one event while its fields are visited, in the run's process or in a server's own.
#[derive(Clone, Copy, Debug)]
pub struct Filter {
    wants_all: bool,
    is_wanted: bool,
    omits_log: bool,
}

impl Filter {
    /// Unless it `wants_all`, as a trace does, it lets through only what the checks look at.
    #[inline]
    pub fn new(wants_all: bool) -> Self {
        Filter { wants_all, is_wanted: true, omits_log: false }
    }

    /// Looks at a field with a text. The topic is the first field of an event, and decides about the others.
    #[inline]
    pub fn see(&mut self, field: &str, text: &str) {
        if field == "topic" && !self.wants_all {
            self.is_wanted = is_checked(text);
            // There is a save for nearly every entry, and its check needs the last index only.
            self.omits_log = text == "PERSIST";
        }
    }

    /// Whether the event is wanted.
    #[inline]
    pub fn wants_event(&self) -> bool {
        self.is_wanted
    }

    /// Whether this field of it is worth formatting.
    #[inline]
    pub fn wants_field(&self, field: &str) -> bool {
        self.is_wanted && !(self.omits_log && field == "log")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a trace gets everything, and the checks what they look at. Method: the event, its log and its term, for three topics.
    #[test]
    fn only_a_trace_wants_everything() {
        let wanted = |wants_all, topic| {
            let mut filter = Filter::new(wants_all);
            filter.see("topic", topic);
            filter.see("why", "TIMER");
            [filter.wants_event(), filter.wants_field("log"), filter.wants_field("term")]
        };
        let topics = ["LEADER", "PERSIST", "TIMER"];
        assert_eq!(topics.map(|topic| wanted(true, topic)), [[true; 3]; 3]);
        assert_eq!(topics.map(|topic| wanted(false, topic)), [[true; 3], [true, false, true], [false; 3]]);
    }
}
