//! `lab why`: explains why a server is not the leader at some point in a run, or why an entry is
//! not committed there. It uses only the messages that any Raft sends.
//!
//! `replay` feeds the recorded messages to the referee and tracks the outcome of each election.
//! `refusals` tracks the requests that followers refuse. `answer` and `committed` word the results.

mod answer;
mod committed;
mod refusals;
mod replay;

use std::{
    env, fs,
    io::{self, Write},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use replay::ReplayedGroupState;
use run_protocol::shell;
use runner::exit;
use trace::format_micros_as_seconds;

use super::{cli, logs};

/// Answers the question, or says why there is no answer.
pub(super) fn answer_question(question: &cli::WhyArgs) -> io::Result<u8> {
    let file = match (&question.file, &question.test, question.seed) {
        (Some(file), ..) => file.clone(),
        (None, Some(test), Some(seed)) => match record_trace_of_test(test, seed)? {
            Ok(_) if runner::is_dry_run() => return Ok(exit::PASSED),
            Ok(file) => file,
            Err(code) => return Ok(code),
        },
        _ => {
            return Ok(logs::report_usage_error(
                "no run is given: pass --test NAME with --seed N, or a trace file",
            ));
        }
    };
    let Some(trace) = logs::read_trace_or_print_error(&file) else { return Ok(exit::USAGE_ERROR) };
    let end = trace.events.last().map_or(0, trace::Event::micros);
    let at = question.at.map_or(end, |seconds| (seconds * 1e6).round() as u64);
    if at > end {
        let message = format!(
            "the run ended at {}, before the requested time {}",
            format_micros_as_seconds(end),
            format_micros_as_seconds(at)
        );
        return Ok(logs::report_usage_error(&message));
    }
    let Some(replay) = ReplayedGroupState::replay_up_to_time(&trace, &question.server, at) else {
        let (server, all) = (&question.server, trace.servers().join(", "));
        let message = if all.is_empty() {
            "there are no servers in this run".to_owned()
        } else {
            format!("there is no server `{server}` in this run; the servers are {all}")
        };
        return Ok(logs::report_usage_error(&message));
    };
    let index = question.index.filter(|_| question.not == cli::WhyQuestion::Committed);
    let answer = match (
        replay
            .referee
            .unrecognized_messages_advice()
            .filter(|_| !replay.referee.can_read_figure_2_messages()),
        index,
    ) {
        (Some(advice), _) => advice + "\n",
        (None, Some(index)) => committed::explain_why_not_committed(&replay, index.get(), at),
        (None, None) => answer::explain_why_not_leader(&replay, at),
    };
    let look = format!(
        "look: make logs FILE={} ARGS='--messages --around {:.3}'\n",
        shell::quote_path(&file),
        at as f64 / 1e6
    );
    io::stdout().write_all((answer + &look).as_bytes()).map(|()| exit::PASSED)
}

/// Executes the run, whether it passes or fails. Returns the path of its trace, or the exit status
/// if it could not be run.
fn record_trace_of_test(test: &str, seed: u64) -> io::Result<Result<PathBuf, u8>> {
    let file = trace::failed_runs_folder().join("why.jsonl");
    file.parent().map_or(Ok(()), fs::create_dir_all)?;
    let ended = Command::new(env::current_exe()?)
        .args(["test", "--seed", &seed.to_string(), "--trace"])
        .arg::<&Path>(&file)
        .args(["--", test])
        .stdout(Stdio::null())
        .status()?;
    let code = ended.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(exit::HARNESS_FAULT);
    Ok(if matches!(code, exit::PASSED | exit::FAILED) { Ok(file) } else { Err(code) })
}
