//! Displays a job's progress: progress bars on a terminal, and one line per phase otherwise.

use std::io::{self, IsTerminal};

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use serde::Serialize;

use crate::Counts;

/// A job's progress at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Snapshot {
    /// The number of tasks, as `((done, running), total)`.
    pub(crate) maps: ((usize, usize), usize),
    pub(crate) reduces: ((usize, usize), usize),
    /// The number of worker processes.
    pub(crate) workers: usize,
    /// The number of tasks that all workers together can run at the same time.
    pub(crate) threads: usize,
    pub(crate) counts: Counts,
    /// Bytes of input whose map tasks are done. `mapped_now` is the part done under this
    /// coordinator, and `input` is the total input size.
    pub(crate) mapped: u64,
    pub(crate) mapped_now: u64,
    pub(crate) input: u64,
    /// The time since the first worker connected.
    pub(crate) seconds: f64,
}

impl Snapshot {
    /// Returns the bytes of input mapped per second, once a map task is done.
    fn mapped_bytes_per_second(&self) -> Option<f64> {
        (self.mapped_now > 0 && self.seconds > 0.0).then(|| self.mapped_now as f64 / self.seconds)
    }

    /// Formats the speed and the remainder of the map phase, such as
    /// `, 312 MB/s, 120 MB left (0.4 s)`. The text is empty until the speed is known.
    fn speed_text(&self) -> String {
        let Some(speed) = self.mapped_bytes_per_second() else { return String::new() };
        let left = self.input.saturating_sub(self.mapped) as f64;
        format!(
            ", {} MB/s, {} MB left ({:.1} s)",
            format_megabytes(speed),
            format_megabytes(left),
            left / speed
        )
    }

    /// Formats the input size and the mapping speed, such as ` (198 MB at 312 MB/s)`.
    fn input_size_and_speed_text(&self) -> String {
        let speed = self
            .mapped_bytes_per_second()
            .map_or(String::new(), |speed| format!(" at {} MB/s", format_megabytes(speed)));
        format!(" ({} MB{speed})", format_megabytes(self.input as f64))
    }

    /// Formats the worker count, such as `1 worker (2 threads)`. Threads are omitted if each worker
    /// has one.
    fn workers_text(&self) -> String {
        let Self { workers, threads, .. } = self;
        let workers_text =
            if *workers == 1 { "1 worker".into() } else { format!("{workers} workers") };
        if threads > workers { format!("{workers_text} ({threads} threads)") } else { workers_text }
    }
}

/// Formats bytes as megabytes with two or three digits: `0.52`, `3.3`, `198`.
fn format_megabytes(bytes: f64) -> String {
    let megabytes = bytes / 1e6;
    let places = if megabytes < 1.0 { 2 } else { usize::from(megabytes < 100.0) };
    format!("{megabytes:.places$}")
}

/// The summary of a finished job.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Summary {
    /// The number of map tasks.
    pub maps: usize,
    /// The number of reduce tasks.
    pub reduces: usize,
    /// Statistics about task assignments.
    #[serde(flatten)]
    pub counts: Counts,
    /// The seconds from when the coordinator started listening until the last task finished.
    pub seconds: f64,
    /// Bytes of all input files.
    pub input_bytes: u64,
    /// Bytes written by map tasks, as far as workers have reported them to this coordinator.
    pub intermediate_bytes: u64,
    /// Bytes written by reduce tasks, as far as workers have reported them to this coordinator.
    pub output_bytes: u64,
}

/// Displays snapshots of a job's progress.
pub(crate) struct Progress {
    /// A bar for each phase, if there is a terminal.
    bars: Option<(MultiProgress, [ProgressBar; 2])>,
    /// How many phases are over.
    over: usize,
}

impl Progress {
    pub(crate) fn new() -> Self {
        let bars = io::stderr().is_terminal().then(|| {
            let style = ProgressStyle::with_template("{prefix:7} {bar:30} {pos}/{len} {msg}");
            let style = style.expect("the template is right").progress_chars("=> ");
            let group = MultiProgress::new();
            let bar =
                |name| group.add(ProgressBar::new(0).with_style(style.clone()).with_prefix(name));
            let bars = ["map", "reduce"].map(bar);
            (group, bars)
        });
        Self { bars, over: 0 }
    }

    pub(crate) fn show(&mut self, now: &Snapshot) {
        let again = now.counts.redispatched + now.counts.backups;
        let phases = [("map", now.maps), ("reduce", now.reduces)];
        for (index, (phase, ((done, running), all))) in phases.into_iter().enumerate() {
            if let Some((_, bars)) = &self.bars {
                bars[index].set_length(all as u64);
                bars[index].set_position(done as u64);
                let speed_text =
                    if index == 0 && done < all { now.speed_text() } else { String::new() };
                bars[index].set_message(format!(
                    "{running} running{speed_text}, {again} reassigned, {}",
                    now.workers_text()
                ));
            } else if done == all && self.over == index {
                self.over += 1;
                let input =
                    if index == 0 { now.input_size_and_speed_text() } else { String::new() };
                eprintln!(
                    "{phase}: {all} tasks done{input}, {again} reassigned so far, {}",
                    now.workers_text()
                );
            }
        }
    }

    pub(crate) fn close(&self) {
        self.bars.iter().flat_map(|(_, bars)| bars).for_each(ProgressBar::abandon);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speed_excludes_the_work_of_earlier_coordinators() {
        let mut now = Snapshot { input: 198_000_000, seconds: 0.5, ..Snapshot::default() };
        assert_eq!(now.speed_text(), "", "the speed is unknown before a map task is done");
        // An earlier coordinator has mapped 40 MB of the 140 MB.
        (now.mapped, now.mapped_now) = (140_000_000, 100_000_000);
        assert_eq!(now.speed_text(), ", 200 MB/s, 58.0 MB left (0.3 s)");
        assert_eq!(format_megabytes(520_000.0), "0.52");
    }
}
