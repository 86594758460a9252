//! The names by which programs written for earlier releases read a trace.

use std::io::BufRead;

use crate::{Event, Trace};
pub use crate::{
    EventKind as What, INCOMPLETE_TRACE_PREFIX as NOT_WHOLE,
    RECORDED_VALUE_CHARACTERS_MAX as VALUE_CHARACTERS, SHRUNK_TRACE_SUFFIX as SHRUNK,
    TraceReadError as Refusal, failed_runs_folder as folder, format_micros_as_seconds as seconds,
    history_page_path as history_page, paper_style_server_name as paper_name,
    shrunk_trace_path as shrunk, truncate_with_ellipsis as cut, view_page_path as view_page,
};

#[doc(hidden)]
impl Trace {
    #[deprecated(note = "use `from_reader`")]
    pub fn hear(text: impl BufRead) -> Result<Trace, Refusal> {
        Trace::from_reader(text)
    }
}

#[doc(hidden)]
impl Event {
    #[deprecated(note = "use `kind`")]
    pub fn what(&self) -> What<'_> {
        self.kind()
    }

    #[deprecated(note = "use `is_message_step`")]
    pub fn is_of_message(&self) -> bool {
        self.is_message_step()
    }
}
