//! How a run is identified in page headers, on the command line and on disk.

use std::path::PathBuf;

use run_protocol::{Clock, RunSpec, TraceMode, shell};

use crate::context::Sim;

impl Sim {
    /// Describes the run in one line: test, part, seed and clock.
    pub fn describe_run(&self) -> String {
        let RunSpec { part, test, seed, clock, .. } = &self.shared.spec;
        format!("{test} ({part}) · seed {seed} · {} clock", clock.name())
    }

    /// Returns the command that replays this run.
    pub fn replay_command(&self) -> String {
        let RunSpec { part, test, seed, clock, .. } = &self.shared.spec;
        let clock = if *clock == Clock::Real { " CLOCK=real" } else { "" };
        let raft = shell::variables_for_make_command();
        format!("make test-{part} TEST={part}/{} SEED={seed}{clock}{raft}", test.replace(' ', "."))
    }

    /// Returns the file to which this run's events are written, if there is one.
    pub fn trace_file(&self) -> Option<PathBuf> {
        match &self.shared.spec.trace {
            TraceMode::File(file) | TraceMode::Diagnosis(file) | TraceMode::Picture(file) => {
                Some(file.clone())
            }
            TraceMode::Off | TraceMode::Hash => None,
        }
    }

    /// Returns the path of this run's history page. It is next to the trace, or to where the trace
    /// would be.
    pub fn history_page(&self) -> PathBuf {
        let RunSpec { part, test, seed, .. } = &self.shared.spec;
        let usual = || trace::failed_runs_folder().join(trace::file_name(part, test, *seed, ""));
        trace::history_page_path(&self.trace_file().unwrap_or_else(usual))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Checks, wire::RunOutput};

    /// The command in a report replays the same run, and the history page is next to the trace. The
    /// test uses a run in which every setting differs from the default.
    #[test]
    fn the_replay_command_and_history_page_match_the_run() {
        let mut spec = Sim::new_without_watchdog(7).shared.spec.clone();
        (spec.test, spec.clock) = ("Test mine".to_owned(), Clock::Real);
        spec.trace = TraceMode::File("kept/run.jsonl".into());
        let sim = Sim::new(spec, None, RunOutput::terminal(), Checks::default(), None);
        let line = sim.replay_command();
        assert!(line.starts_with("make test-sim TEST=sim/Test.mine SEED=7 CLOCK=real"), "{line}");
        assert_eq!(sim.history_page().parent(), Some("kept".as_ref()));
    }
}
