//! Observes whether a process is busy or asleep. Without `/proc`, as on macOS, only its prints show
//! that.

use std::{collections::VecDeque, fs, path::Path, time::Duration};

/// The time between two samples of a process.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// A process is judged by this many of its latest samples, which span two seconds.
const SAMPLE_COUNT: usize = 5;
/// A process is busy if it uses this many hundredths of a second of CPU time during those samples.
const BUSY_TICKS_MIN: u64 = 50;
/// A sleeping process may use this many, because a thread may wake up now and then.
const ASLEEP_TICKS_MAX: u64 = 4;
/// A process is also busy if it prints this many lines. It then mostly waits for its pipe.
const BUSY_PRINTS_MIN: u64 = 1000;

/// What a process has done in the last two seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Activity {
    /// It has kept using the CPU, or has printed without a pause.
    Busy,
    /// It has printed now and then.
    Printing,
    /// It has printed nothing, and its threads have been blocked or asleep.
    Asleep,
    /// The samples are too few, or show none of the above.
    Unknown,
}

/// The state of a process at one moment.
#[derive(Clone, Copy)]
pub(crate) struct Sample {
    /// The CPU time that it has used, in hundredths of a second, if the system reports that.
    ticks: Option<u64>,
    is_runnable: bool,
    /// The number of lines that it has printed.
    prints: u64,
}

impl Sample {
    /// Samples a process that has printed this many lines so far.
    pub(crate) fn take(pid: i32, prints: u64) -> Self {
        Self { ticks: cpu_ticks(pid), is_runnable: has_runnable_thread(pid), prints }
    }
}

/// The latest samples of a process.
#[derive(Default)]
pub(crate) struct Samples(VecDeque<Sample>);

impl Samples {
    pub(crate) fn add(&mut self, sample: Sample) {
        if self.0.len() == SAMPLE_COUNT {
            self.0.pop_front();
        }
        self.0.push_back(sample);
    }

    pub(crate) fn activity(&self) -> Activity {
        let (Some(first), Some(last)) = (self.0.front(), self.0.get(SAMPLE_COUNT - 1)) else {
            return Activity::Unknown;
        };
        // On a crowded machine a loop gets little CPU time, but its thread is always runnable.
        let runnable = self.0.iter().filter(|sample| sample.is_runnable).count();
        let ticks = last.ticks.zip(first.ticks).map(|(last, first)| last.saturating_sub(first));
        match (ticks, last.prints - first.prints) {
            (Some(BUSY_TICKS_MIN..), _) | (_, BUSY_PRINTS_MIN..) => Activity::Busy,
            (Some(1..), _) if runnable == SAMPLE_COUNT => Activity::Busy,
            (_, 1..) => Activity::Printing,
            (Some(..=ASLEEP_TICKS_MAX), _) if runnable <= SAMPLE_COUNT / 2 => Activity::Asleep,
            _ => Activity::Unknown,
        }
    }
}

/// Returns whether `/proc` shows a thread that is running, or waiting for a CPU or the disk.
pub(crate) fn has_runnable_thread(pid: i32) -> bool {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let mut states = threads.filter_map(|thread| read_stat(&thread.path()));
    states.any(|fields| fields.starts_with(['R', 'D']))
}

/// Returns the sum of `utime` and `stime`, which `proc_pid_stat(5)` describes.
fn cpu_ticks(pid: i32) -> Option<u64> {
    let fields = read_stat(Path::new(&format!("/proc/{pid}")))?;
    fields.split(' ').skip(11).take(2).map(|ticks| ticks.parse::<u64>().ok()).sum()
}

/// Returns the fields of the folder's file `stat`, beginning with the state.
fn read_stat(folder: &Path) -> Option<String> {
    let stat = fs::read_to_string(folder.join("stat")).ok()?;
    stat.rsplit_once(") ").map(|(_, fields)| fields.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges `count` samples, between which the CPU time and the prints grow by these steps.
    fn activity(count: u64, ticks: Option<u64>, is_runnable: bool, prints: u64) -> Activity {
        let mut samples = Samples::default();
        for number in 0..count {
            let ticks = ticks.map(|step| step * number);
            samples.add(Sample { ticks, is_runnable, prints: prints * number });
        }
        samples.activity()
    }

    #[test]
    fn a_process_is_called_busy_or_asleep_only_if_the_samples_show_it() {
        assert_eq!(activity(9, Some(50), true, 0), Activity::Busy);
        assert_eq!(activity(9, Some(1), true, 0), Activity::Busy, "on a crowded machine");
        assert_eq!(activity(9, Some(1), false, 0), Activity::Asleep);
        assert_eq!(activity(9, Some(0), false, 5), Activity::Printing);
        assert_eq!(activity(9, Some(5), false, 0), Activity::Unknown);
        assert_eq!(activity(9, Some(0), true, 0), Activity::Unknown, "it waits for the disk");
        assert_eq!(activity(4, Some(50), true, 0), Activity::Unknown, "it has just started");
    }

    #[test]
    fn without_proc_only_prints_show_activity() {
        assert_eq!(activity(9, None, false, 0), Activity::Unknown);
        assert_eq!(activity(9, None, false, 5000), Activity::Busy);
    }
}
