//! Progress reports on standard error: a bar on a terminal, and an occasional line otherwise.

use std::{
    fmt::Write,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::output::print_note;

/// The bar's template. indicatif and [`format_remaining_time`] fill in the braces, and `UNIT` names
/// what is counted.
const TEMPLATE: &str = "{bar:30} {pos}/{len} UNIT  {msg}  {elapsed}{left}";

/// The template of the counter that is shown when the total number of items is unknown.
const COUNTER_TEMPLATE: &str = "{spinner} {pos} UNIT  {elapsed}";

/// The interval between progress lines if standard error is not a terminal.
const PROGRESS_LINE_INTERVAL: Duration = Duration::from_secs(30);

/// Shows the progress of a long task.
pub struct Bar {
    bar: ProgressBar,
    /// The unit, and when the last progress line was printed. `None` if no lines are printed.
    text: Option<(String, Mutex<Instant>)>,
}

impl Bar {
    /// Creates a bar that shows nothing, for short tasks.
    pub fn hidden() -> Self {
        Self { bar: ProgressBar::hidden(), text: None }
    }

    /// Creates a bar that counts up to `length` items of the given unit.
    pub fn with_length(length: u64, unit: &str) -> Self {
        Self::visible_from_template(Some(length), TEMPLATE, unit)
    }

    /// Creates a counter for items whose total is unknown.
    pub fn with_unknown_length(unit: &str) -> Self {
        Self::visible_from_template(None, COUNTER_TEMPLATE, unit)
    }

    /// Creates a visible bar from `template`. `length` is the total number of items, if it is
    /// known.
    fn visible_from_template(length: Option<u64>, template: &str, unit: &str) -> Self {
        // Draws nothing unless standard error is a terminal.
        let bar = ProgressBar::with_draw_target(length, ProgressDrawTarget::stderr());
        let style = ProgressStyle::with_template(&template.replace("UNIT", unit));
        let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
        bar.set_style(style.with_key("left", |state: &ProgressState, text: &mut dyn Write| {
            // Ignore errors, because the bar has nowhere to report them.
            text.write_str(&format_remaining_time(state.pos(), state.eta())).unwrap_or_default();
        }));
        // Redraw every second, so that the elapsed time advances while one item takes minutes.
        bar.enable_steady_tick(Duration::from_secs(1));
        let text = bar.is_hidden().then(|| (unit.to_owned(), Mutex::new(Instant::now())));
        Self { bar, text }
    }

    /// Reports that `done` items are finished.
    pub fn set_progress(&self, done: u64, message: String) {
        self.bar.set_position(done);
        let Some((unit, last)) = &self.text else { return self.bar.set_message(message) };
        let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.elapsed() >= PROGRESS_LINE_INTERVAL {
            *last = Instant::now();
            let of = self.bar.length().map_or_else(String::new, |length| format!(" of {length}"));
            let message = if message.is_empty() { message } else { format!(", {message}") };
            print_note(&format!(
                "{done}{of} {unit}{message}, after {}",
                HumanDuration(self.bar.elapsed())
            ));
        }
    }

    /// Hides the bar while `write` prints other output.
    pub fn suspend<T>(&self, write: impl FnOnce() -> T) -> T {
        self.bar.suspend(write)
    }

    /// Takes the bar off the screen.
    pub fn clear(&self) {
        self.bar.finish_and_clear();
    }
}

/// Formats the estimated remaining time, which is unknown until the first item has finished.
fn format_remaining_time(done: u64, estimate: Duration) -> String {
    if done == 0 { String::new() } else { format!(" (eta {:#})", HumanDuration(estimate)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_time_estimate_is_shown_before_the_first_item_is_done() {
        assert_eq!(format_remaining_time(0, Duration::ZERO), "");
        assert_eq!(format_remaining_time(1, Duration::from_secs(40)), " (eta 40s)");
    }
}
