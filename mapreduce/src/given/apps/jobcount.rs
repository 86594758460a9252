use std::{
    fs,
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::Duration,
};

use super::parallel::names;
use crate::{Application, Emit, Values, for_each_word};

const MARKER_FILE_PREFIX: &str = "mr-worker-jobcount";

/// Counts the map calls of all workers together.
#[derive(Default)]
pub(super) struct JobCount {
    calls: AtomicU64,
}

impl JobCount {
    /// Leaves a file for this call, and then sleeps.
    fn count_slow_call(&self, millis: u64) {
        let call = self.calls.fetch_add(1, Ordering::Relaxed);
        let name = format!("{MARKER_FILE_PREFIX}-{}-{call}", std::process::id());
        fs::write(&name, "x").unwrap_or_else(|error| panic!("cannot write {name}: {error}"));
        thread::sleep(Duration::from_millis(millis));
    }
}

impl Application for JobCount {
    fn map(&self, _file: &str, _contents: &[u8], emit: &mut Emit<'_>) {
        self.count_slow_call(rand::random_range(2000..5000));
        emit("a", "x");
    }

    fn reduce(&self, _key: &str, _values: &Values) -> String {
        names().iter().filter(|name| name.starts_with(MARKER_FILE_PREFIX)).count().to_string()
    }
}

/// Works like [`JobCount`], but counts the reduce calls, which take five seconds each. Each word of
/// the input is a key.
#[derive(Default)]
pub(super) struct ReduceCount(JobCount);

impl Application for ReduceCount {
    fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        for_each_word(contents, |word| emit(word, "x"));
    }

    fn reduce(&self, key: &str, values: &Values) -> String {
        self.0.count_slow_call(5000);
        self.0.reduce(key, values)
    }
}
