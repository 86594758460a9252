//! Keeps the note on the first call that has blocked the simulator's thread in any run of this
//! command. The last screen shows it. A command that lasts longer also shows it at once, because
//! the call may be the reason for the delay.

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use console::Term;
use runner::output::print_note;

/// A command that ends within this time of the note shows it only once.
const EARLY_NOTE_DELAY: Duration = Duration::from_secs(3);

static NOTE: OnceLock<String> = OnceLock::new();
static IS_ON_LAST_SCREEN: AtomicBool = AtomicBool::new(false);

/// Records a run's note, unless there already is one.
pub(crate) fn record(note: String) {
    if NOTE.set(note).is_ok() {
        // If no thread can be started, the last screen still shows the note.
        thread::Builder::new().spawn(print_early).ok();
    }
}

/// Returns whether a run's note has been recorded.
pub(crate) fn has_note() -> bool {
    NOTE.get().is_some()
}

fn print_early() {
    thread::sleep(EARLY_NOTE_DELAY);
    if let Some(note) = NOTE.get().filter(|_| !IS_ON_LAST_SCREEN.load(Ordering::Relaxed)) {
        // The terminal's last line may show the progress.
        if Term::stderr().is_term() {
            Term::stderr().clear_line().ok();
        }
        print_note(&format!("note: {note}"));
    }
}

/// Returns the note for the last screen, or `None` if no call has blocked.
pub(crate) fn note_for_last_screen() -> Option<&'static str> {
    IS_ON_LAST_SCREEN.store(true, Ordering::Relaxed);
    NOTE.get().map(String::as_str)
}
