//! How far something long has come, on standard error: a bar on a terminal, and a line now and then in a file.

use std::{
    fmt::Write,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::output::note;

/// In braces what indicatif fills in, and [`left`]; `UNIT` is what is counted.
const TEMPLATE: &str = "{bar:30} {pos}/{len} UNIT  {msg}  {elapsed}{left}";

/// The same where nobody knows how much there will be.
const COUNTED: &str = "{spinner} {pos} UNIT  {elapsed}";

/// Between two lines where there is no terminal.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// How far something long has come.
pub struct Bar {
    bar: ProgressBar,
    /// What is counted, and when that was said last. `None`: nobody is to hear of it.
    said: Option<(String, Mutex<Instant>)>,
}

impl Bar {
    /// No bar at all, for what is over in a moment.
    pub fn hidden() -> Self {
        Self { bar: ProgressBar::hidden(), said: None }
    }

    /// A bar for so many things of a kind.
    pub fn of(length: u64, unit: &str) -> Self {
        Self::drawn(Some(length), TEMPLATE, unit)
    }

    /// A count of things of a kind, of which nobody knows how many there will be.
    pub fn counting(unit: &str) -> Self {
        Self::drawn(None, COUNTED, unit)
    }

    fn drawn(length: Option<u64>, template: &str, unit: &str) -> Self {
        // Draws nothing unless standard error is a terminal.
        let bar = ProgressBar::with_draw_target(length, ProgressDrawTarget::stderr());
        let style = ProgressStyle::with_template(&template.replace("UNIT", unit));
        let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
        bar.set_style(style.with_key("left", |state: &ProgressState, text: &mut dyn Write| {
            // A bar cannot fail, and could report it nowhere.
            text.write_str(&left(state.pos(), state.eta())).unwrap_or_default();
        }));
        // Things that take minutes would leave the time on it standing still.
        bar.enable_steady_tick(Duration::from_secs(1));
        let said = bar.is_hidden().then(|| (unit.to_owned(), Mutex::new(Instant::now())));
        Self { bar, said }
    }

    /// So many things are over.
    pub fn show(&self, done: u64, message: String) {
        self.bar.set_position(done);
        let Some((unit, last)) = &self.said else { return self.bar.set_message(message) };
        let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
        if last.elapsed() >= SILENCE_MAX {
            *last = Instant::now();
            let of = self.bar.length().map_or_else(String::new, |length| format!(" of {length}"));
            let message = if message.is_empty() { message } else { format!(", {message}") };
            note(&format!("{done}{of} {unit}{message}, after {}", HumanDuration(self.bar.elapsed())));
        }
    }

    /// Writes something else without the bar in its way.
    pub fn suspend<T>(&self, write: impl FnOnce() -> T) -> T {
        self.bar.suspend(write)
    }

    /// Takes the bar off the screen.
    pub fn clear(&self) {
        self.bar.finish_and_clear();
    }
}

/// How long the rest takes. Before the first thing is over, nobody knows.
fn left(done: u64, estimate: Duration) -> String {
    if done == 0 { String::new() } else { format!(" (eta {:#})", HumanDuration(estimate)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_said_of_the_rest_before_something_is_done() {
        assert_eq!(left(0, Duration::ZERO), "");
        assert_eq!(left(1, Duration::from_secs(40)), " (eta 40s)");
    }
}
