//! The result of each line of a schedule, as the page shows it.

use run_protocol::schedule::{Decision, DecisionOutcome, Schedule, ScheduleAction};
use serde::Serialize;
use trace::Trace;

/// What became of one line of a schedule.
#[derive(Debug, Serialize)]
pub(crate) struct LineResult {
    /// The line as the user wrote it.
    line: String,
    kind: ResultKind,
    /// The text below the line. It is empty if the line is done and there is nothing to add.
    text: String,
    /// The line's decision in its canonical spelling, if the run never reached it.
    #[serde(skip)]
    pub(crate) unreached_decision: Option<String>,
}

/// The kind of a [`LineResult`], which is also the line's CSS class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum ResultKind {
    Done,
    Refused,
    Waiting,
    /// A temporary fault did not end as planned.
    Interrupted,
    /// The line had no effect.
    Never,
    /// The run's process died before it could report the results.
    Unknown,
}

/// Returns the result of each line that is not a comment. `outcomes` are those of the run's
/// decisions, which begin with the decisions of `schedule`.
pub(crate) fn results_of_lines(
    schedule: &str,
    outcomes: Vec<DecisionOutcome>,
    trace: &Trace,
) -> Vec<LineResult> {
    let mut outcomes = outcomes.into_iter();
    let result = |line: &str| {
        let parsed = Schedule::parse(line).unwrap_or_default();
        let outcome = match parsed.server_count() {
            _ if !parsed.decisions().is_empty() => outcomes.next(),
            // Most tests fix the number of their servers.
            Some(count) if count != trace.created_servers.len() => Some(DecisionOutcome::Unreached),
            _ => Some(DecisionOutcome::Done(String::new())),
        };
        let is_unreached = outcome == Some(DecisionOutcome::Unreached);
        let unreached = parsed.decisions().first().filter(|_| is_unreached);
        let (kind, text) = match unreached.and_then(|decision| mistake_in(decision, trace)) {
            Some(why) => (ResultKind::Never, format!("had no effect, because {why}")),
            None => describe(outcome),
        };
        let unreached_decision = unreached.map(ToString::to_string);
        LineResult { line: line.to_owned(), kind, text, unreached_decision }
    };
    let lines = schedule.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#')).map(result).collect()
}

/// Returns what is wrong with a decision that no run of this test can reach.
fn mistake_in(decision: &Decision, trace: &Trace) -> Option<String> {
    let Some((subject, _)) = decision.subject_and_time() else {
        let (_, time) = decision.about.rsplit_once(" at ")?;
        return (!time.starts_with("step "))
            .then(|| format!("`{time}` is not a time such as 900 ms"));
    };
    let servers = &trace.created_servers;
    let unknown = subject.split(" to ").find(|name| !servers.iter().any(|known| known == name))?;
    (decision.verb != ScheduleAction::Calls && !servers.is_empty())
        .then(|| format!("there is no server `{unknown}`; the servers are {}", servers.join(", ")))
}

fn describe(outcome: Option<DecisionOutcome>) -> (ResultKind, String) {
    let (kind, text) = match outcome {
        Some(DecisionOutcome::Done(answer)) => return (ResultKind::Done, answer),
        Some(DecisionOutcome::Refused(why)) => {
            return (ResultKind::Refused, format!("refused: {why}"));
        }
        Some(DecisionOutcome::Waiting) => (ResultKind::Waiting, "still waiting when the run ends"),
        Some(DecisionOutcome::Unfinished) => (ResultKind::Waiting, "begun, but the run ends first"),
        Some(DecisionOutcome::Interrupted) => {
            (ResultKind::Interrupted, "begun, but another line or the test ended or replaced it")
        }
        Some(DecisionOutcome::Queued) => {
            (ResultKind::Waiting, "not sent, because this client still waits for an earlier answer")
        }
        Some(DecisionOutcome::Unreached | DecisionOutcome::Redundant) => {
            (ResultKind::Never, "had no effect in this run")
        }
        None => (ResultKind::Unknown, "unknown, because the run's process died"),
    };
    (kind, text.to_owned())
}
