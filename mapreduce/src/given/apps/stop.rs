use std::fs;

use nix::sys::signal::{Signal, raise};
use serde_json::json;

use super::timeline;
use crate::{Application, Emit, Values, for_each_word};

/// Counts words, and lets a test stop a worker in the middle of a task.
///
/// The test creates the file `mr-worker-stop-map` or `mr-worker-stop-reduce`. The next call of that
/// function removes the file, and stops its process until the process receives `SIGCONT`.
pub(super) struct Stop;

fn stop_if_requested(request: &str) {
    if fs::remove_file(request).is_ok() {
        timeline::report("paused", || json!({}));
        raise(Signal::SIGSTOP).expect("a process can signal itself");
        timeline::report("resumed", || json!({}));
    }
}

impl Application for Stop {
    fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        stop_if_requested("mr-worker-stop-map");
        for_each_word(contents, |word| emit(word, "1"));
    }

    fn reduce(&self, _word: &str, ones: &Values) -> String {
        stop_if_requested("mr-worker-stop-reduce");
        ones.len().to_string()
    }
}
