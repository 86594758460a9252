//! Forwards the `tracing` events of the code under test to the test process, which checks and
//! records them.

use std::{
    fmt, mem,
    sync::{Mutex, PoisonError},
};

use isolation_protocol::{
    Action, CallSite,
    events::{EncodedFields, Value},
};
use simulator::TraceEventFilter;
use tracing::{
    Event, Metadata, Subscriber,
    callsite::Identifier,
    field::{Field, Visit},
    span,
};

use crate::outside;

/// The crates whose `tracing` events are forwarded to the test process.
const FORWARDED_CRATES: [&str; 2] = ["raft", "shardkv"];

/// Forwards `tracing` events to the test process. If `is_traced` is false, it forwards only the
/// events that the test's checks need.
pub(crate) struct EventForwarder {
    pub(crate) is_traced: bool,
    /// The call sites that have emitted an event, indexed by site number.
    pub(crate) sites: Mutex<Vec<Identifier>>,
    /// The last event's buffer, which the next event reuses.
    pub(crate) spare: Mutex<EncodedFields>,
}

impl EventForwarder {
    /// Returns the number of this event's call site. If the site is new, also sends its description
    /// to the test process.
    fn call_site_number(&self, metadata: &Metadata<'_>) -> u32 {
        let mut sites = self.sites.lock().unwrap_or_else(PoisonError::into_inner);
        let known = sites.iter().position(|site| *site == metadata.callsite());
        known.unwrap_or_else(|| {
            sites.push(metadata.callsite());
            let fields = metadata.fields().iter().map(|field| field.name().to_owned()).collect();
            outside::queue_action(Action::Site(CallSite {
                target: metadata.target().to_owned(),
                fields,
            }));
            sites.len() - 1
        }) as u32
    }
}

impl Subscriber for EventForwarder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let krate = metadata.target().split("::").next().unwrap_or_default();
        metadata.is_event() && FORWARDED_CRATES.contains(&krate)
    }

    fn event(&self, event: &Event<'_>) {
        let buffer = mem::take(&mut *self.spare.lock().unwrap_or_else(PoisonError::into_inner));
        let fields = EncodedFields::with_reused_buffer(buffer);
        let mut row = EventFieldCollector { fields, filter: TraceEventFilter::new(self.is_traced) };
        event.record(&mut row);
        if row.filter.wants_event() {
            outside::queue_trace_event(self.call_site_number(event.metadata()), &row.fields);
        }
        *self.spare.lock().unwrap_or_else(PoisonError::into_inner) = row.fields;
    }

    // Spans are ignored.
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

/// The fields of one event.
struct EventFieldCollector {
    fields: EncodedFields,
    filter: TraceEventFilter,
}

impl EventFieldCollector {
    /// Appends a field to the event, unless the filter has rejected the event.
    fn add_field(&mut self, field: &Field, value: Value<'_>) {
        // The field's index fits into a `u8`, because no event has more than 32 fields.
        if self.filter.wants_event() {
            self.fields.add(field.index() as u8, value);
        }
    }
}

impl Visit for EventFieldCollector {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.add_field(field, Value::Number(value));
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add_field(field, Value::Signed(value));
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add_field(field, Value::Flag(value));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.filter.inspect_text_field(field.name(), value);
        self.add_field(field, Value::Text(value));
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if self.filter.wants_field(field.name()) {
            self.add_field(field, Value::Text(&format!("{value:?}")));
        }
    }
}
