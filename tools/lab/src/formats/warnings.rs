//! The lines that follow the official results: warnings of runs that passed, and checks that could
//! not be made.

use std::collections::BTreeMap;

use runner::words::SINGLE_RUN_WARNING_HEADING;

use crate::running::{plan::Job, replay, report::JobOutcome};

/// The number of tests whose warning is printed. One bug usually shows in many tests.
const TESTS_SHOWN_MAX: usize = 3;

/// Collects the warnings of all runs.
#[derive(Default)]
pub(crate) struct Warnings {
    /// The number of runs that passed with a warning.
    runs: u64,
    /// The first warning of each test, by part and name.
    first: BTreeMap<(&'static str, &'static str), Warning>,
    /// The first note about skipped checks, with the index of its run.
    unchecked: Option<(u64, String)>,
}

/// A warning from a run that passed, with the command that replays the run.
struct Warning {
    /// The run's index in the plan. Warnings are sorted by it, because the order in which runs
    /// finish depends on the machine.
    index: u64,
    message: String,
    replay: String,
}

impl Warnings {
    /// Records the warning of a finished run, if it has one. For each test, only the warning of the
    /// earliest run in the plan is kept.
    pub(crate) fn record_run(&mut self, job: &Job, outcome: &JobOutcome) {
        let record = &outcome.record;
        if let Some(note) = &record.unchecked
            && self.unchecked.as_ref().is_none_or(|(index, _)| job.index < *index)
        {
            self.unchecked = Some((job.index, note.clone()));
        }
        let Some(message) = record.warning.clone() else { return };
        self.runs += 1;
        let test = (job.case.part, job.case.name);
        if self.first.get(&test).is_none_or(|first| job.index < first.index) {
            let replay = replay::replay_command(&Job { strict: true, ..*job }, record.clock, false);
            self.first.insert(test, Warning { index: job.index, message, replay });
        }
    }

    /// Returns the lines to print, or an empty string if there is nothing to report. Failures
    /// matter more, so fewer warnings are shown if there are any.
    pub(crate) fn text(&self, has_failures: bool) -> String {
        let shown = if has_failures { 1 } else { TESTS_SHOWN_MAX };
        let mut text = match self.runs {
            0 => String::new(),
            1 => SINGLE_RUN_WARNING_HEADING.to_owned(),
            runs => format!(
                "warning: {runs} runs passed, but extra checks, which the course's tests do not make, found a problem\n"
            ),
        };
        let mut tests: Vec<_> = self.first.iter().collect();
        tests.sort_by_key(|(_, warning)| warning.index);
        for ((part, name), Warning { message, replay, .. }) in tests.iter().take(shown) {
            text += &format!("  {part} {name}: {message}\n    {replay}\n");
        }
        if tests.len() > shown {
            let names: Vec<&str> = tests[shown..].iter().map(|((_, name), _)| *name).collect();
            text += &format!("  also in {}\n", names.join(", "));
        }
        if let Some((_, note)) = &self.unchecked {
            text += &format!("note: {note}\n");
        }
        text
    }
}
