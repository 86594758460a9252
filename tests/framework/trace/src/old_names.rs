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

impl Trace {
    /// An alias of [`Trace::from_reader`], kept for compatibility.
    #[doc(hidden)]
    pub fn hear(text: impl BufRead) -> Result<Trace, Refusal> {
        Trace::from_reader(text)
    }
}

impl Event {
    /// An alias of [`Event::kind`], kept for compatibility.
    #[doc(hidden)]
    pub fn what(&self) -> What<'_> {
        self.kind()
    }

    /// An alias of [`Event::is_message_step`], kept for compatibility.
    #[doc(hidden)]
    pub fn is_of_message(&self) -> bool {
        self.is_message_step()
    }
}
