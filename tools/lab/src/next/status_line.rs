//! Shows which check is running, in one line of the terminal.

use console::Term;

/// A line that a terminal shows until this value is dropped. Errors in writing it do not matter.
pub(super) struct StatusLine(Option<Term>);

impl StatusLine {
    pub(super) fn new() -> Self {
        Self(Some(Term::stderr()).filter(Term::is_term))
    }

    /// Replaces the line's text.
    pub(super) fn show(&self, text: &str) {
        self.clear();
        if let Some(terminal) = &self.0 {
            let width = usize::from(terminal.size().1).saturating_sub(1);
            terminal.write_str(&console::truncate_str(text, width, "…")).ok();
        }
    }

    /// Empties the line, so that other text can be printed.
    pub(super) fn clear(&self) {
        if let Some(terminal) = &self.0 {
            terminal.clear_line().ok();
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        self.clear();
    }
}
