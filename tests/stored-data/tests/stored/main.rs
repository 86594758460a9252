//! Opens the files that earlier releases have written, and checks their contents.

mod grading;
mod histories;
mod progress;
mod schedules;
mod tags;
mod traces;

/// Returns the path of a stored file, as an argument for `lab`.
fn argument(name: &str) -> String {
    stored_data::path(name).display().to_string()
}
