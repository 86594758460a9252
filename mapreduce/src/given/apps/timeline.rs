//! Reports this process's RPCs and its calls of `map` and `reduce`, for the timeline of a test.
//!
//! The tests set `MR_TIMELINE`, and without it nothing is reported. Each event is one line on
//! standard error, so it keeps its place among the process's own prints. The tests take these lines
//! out again.

use std::{
    env, io, process,
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::UNIX_EPOCH,
};

use serde::Serialize;
use serde_json::{Value, json};

use crate::{Application, Border, Combiner, Emit, Values};

/// The maximum number of bytes that are reported of a message or a key.
const TEXT_BYTES_MAX: usize = 200;
/// After a reported call of `reduce`, further calls are only counted for this many microseconds, or
/// until another event. A job may have millions of keys.
const COUNTING_MICROS: u64 = 100_000;

static IS_ON: LazyLock<bool> = LazyLock::new(|| env::var_os("MR_TIMELINE").is_some());
static COUNTING_END: AtomicU64 = AtomicU64::new(0);
static COUNTED_CALLS: AtomicU64 = AtomicU64::new(0);

/// Identifies an RPC among those of all processes.
#[derive(Clone, Copy, Debug)]
pub struct Call(pub u64);

impl Call {
    /// Returns the call that has this number in the current process.
    pub fn numbered(number: u64) -> Self {
        Self((u64::from(process::id()) << 32) | (number & u64::from(u32::MAX)))
    }

    /// Returns a new call of the current process.
    pub fn next() -> Self {
        static CALLS: AtomicU64 = AtomicU64::new(0);
        Self::numbered(CALLS.fetch_add(1, Relaxed))
    }

    /// Reports that the caller sends `request`.
    pub fn report_request(self, request: &impl Serialize) {
        report("send", || json!({ "call": self.0, "says": beginning_as_json(request) }));
    }

    /// Reports that the request has reached its handler.
    pub fn report_delivery(self) {
        report("deliver", || json!({ "call": self.0 }));
    }

    /// Reports the contents of the reply. The caller does so if the server does not.
    pub fn report_reply(self, reply: &impl Serialize) {
        report("reply", || json!({ "call": self.0, "says": beginning_as_json(reply) }));
    }

    /// Reports that the caller has the reply, or else this error.
    pub fn report_end(self, error: Option<&io::Error>) {
        report("return", || json!({ "call": self.0, "error": error.map(ToString::to_string) }));
    }
}

/// Encodes only the beginning of `value`, so that a large message takes no longer than a small one.
fn beginning_as_json(value: &(impl Serialize + ?Sized)) -> String {
    let mut buffer = io::Cursor::new([0; TEXT_BYTES_MAX]);
    let is_whole = serde_json::to_writer(&mut buffer, value).is_ok();
    let text = String::from_utf8_lossy(&buffer.get_ref()[..buffer.position() as usize]);
    format!("{text}{}", if is_whole { "" } else { "…" })
}

fn micros_since_1970() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64
}

/// Reports an event of this process, if a test has asked for the timeline.
pub(super) fn report(event: &str, fields: impl FnOnce() -> Value) {
    if *IS_ON {
        report_counted_calls();
        write_line(event, &fields());
    }
}

fn report_counted_calls() {
    COUNTING_END.store(0, Relaxed);
    if let calls @ 1.. = COUNTED_CALLS.swap(0, Relaxed) {
        write_line("more reduces", &json!({ "calls": calls }));
    }
}

/// Writes the line at once, and without the lock on standard error, which other code may hold.
fn write_line(event: &str, fields: &Value) {
    let line = format!("\u{1e}[{},\"{event}\",{fields}]\n", micros_since_1970());
    // The job must not depend on the timeline, so an error is ignored.
    nix::unistd::write(io::stderr(), line.as_bytes()).ok();
}

/// Returns an application that behaves like `app`, and reports its calls if a test asks for that.
pub(super) fn observe(app: Box<dyn Application>) -> Box<dyn Application> {
    if *IS_ON { Box::new(Observed(app)) } else { app }
}

struct Observed(Box<dyn Application>);

impl Application for Observed {
    fn map(&self, file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        report("map", || json!({ "file": beginning_as_json(file) }));
        self.0.map(file, contents, emit);
    }

    fn reduce(&self, key: &str, values: &Values) -> String {
        let now = micros_since_1970();
        if now < COUNTING_END.load(Relaxed) {
            COUNTED_CALLS.fetch_add(1, Relaxed);
        } else {
            report("reduce", || json!({ "key": beginning_as_json(key), "values": values.len() }));
            COUNTING_END.store(now + COUNTING_MICROS, Relaxed);
        }
        self.0.reduce(key, values)
    }

    fn combiner(&self) -> Option<Combiner> {
        self.0.combiner()
    }

    fn border(&self) -> Border {
        self.0.border()
    }

    fn needs_text(&self) -> bool {
        self.0.needs_text()
    }

    fn needs_valid_utf8(&self) -> bool {
        self.0.needs_valid_utf8()
    }

    fn splits_words(&self) -> bool {
        self.0.splits_words()
    }
}

impl Drop for Observed {
    fn drop(&mut self) {
        report_counted_calls();
    }
}
