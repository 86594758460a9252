//! Explains in a few lines why a server is not the leader, with the main reason first.

use std::time::Duration;

use referee::ServerActivity;
use trace::format_micros_as_seconds;

use super::replay::{Election, ReplayedGroupState, UnreachableSince, VoteRequestOutcome};

/// The clause for a server that has never been a candidate.
const NEVER_A_CANDIDATE_TEXT: &str = "it has never stood for election";

/// Explains why the server is not the leader at time `at`, in microseconds, or says that it is.
pub(super) fn explain_why_not_leader(replay: &ReplayedGroupState, at: u64) -> String {
    let standing = replay.server_state();
    let verb = if matches!(standing, ServerActivity::Leads { .. }) {
        "does lead"
    } else {
        "is not the leader"
    };
    let (name, reason) = (replay.name(replay.server), describe_server_state(replay, standing));
    let mut lines =
        vec![format!("server {name} {verb} at {}: {reason}", format_micros_as_seconds(at))];
    lines.extend(describe_refused_votes(replay, standing));
    lines.extend(describe_disconnection(replay));
    lines.extend(describe_newer_leader(replay, standing));
    lines.extend(describe_lost_election(replay, standing, at).unwrap_or_default());
    join_lines_with_warning(replay, lines)
}

/// Lists the servers that did not vote for this server, if it is a candidate or recently was one.
fn describe_lost_election(
    replay: &ReplayedGroupState,
    standing: ServerActivity,
    at: u64,
) -> Option<Vec<String>> {
    /// How long after a lost election, in microseconds, the answer still mentions it.
    const RECENT_ELECTION_MICROS: u64 = 1_000_000;
    let election =
        replay.election.as_ref().filter(|election| !has_majority_of_votes(replay, election))?;
    match standing {
        ServerActivity::Stands => Some(describe_missing_votes(replay, election)),
        ServerActivity::Follows { .. } | ServerActivity::Voted { .. }
            if at - election.began < RECENT_ELECTION_MICROS =>
        {
            Some(
                [
                    vec![format!("  before that, {}", describe_last_election(replay))],
                    describe_missing_votes(replay, election),
                ]
                .concat(),
            )
        }
        _ => None,
    }
}

/// Returns a line about the votes that the server has refused since it last started, granted a vote
/// or heard from a leader. Returns `None` if it has refused none.
fn describe_refused_votes(replay: &ReplayedGroupState, standing: ServerActivity) -> Option<String> {
    let (ServerActivity::Follows { last: since, .. }
    | ServerActivity::Voted { at: since, .. }
    | ServerActivity::Started { at: since }) = standing
    else {
        return None;
    };
    let later =
        replay.refused_votes.iter().filter(|at| Duration::from_micros(**at) > since).count();
    let last = format_micros_as_seconds(*replay.refused_votes.last().filter(|_| later > 0)?);
    let votes = if later == 1 { "vote" } else { "votes" };
    Some(format!(
        "  since then it has refused {later} {votes}, most recently at {last}; refusing a vote must not reset its election timer (see the Raft paper: Figure 2, rule 2 for followers; §5.2)"
    ))
}

/// Returns a line that states since when the server has been disconnected, or `None` if it is
/// connected or down.
pub(super) fn describe_disconnection(replay: &ReplayedGroupState) -> Option<String> {
    let UnreachableSince { down: None, cut: Some(cut) } = replay.unreachable_since(replay.server)
    else {
        return None;
    };
    Some(format!("  it has been cut off since {}", format_micros_as_seconds(cut)))
}

/// Joins the lines into the whole answer, and appends a warning if some requests could not be
/// understood.
pub(super) fn join_lines_with_warning(replay: &ReplayedGroupState, lines: Vec<String>) -> String {
    let lines = lines.into_iter().chain(unreadable_requests_warning(replay.unknown.len()));
    lines.map(|line| line + "\n").collect()
}

/// Warns that the answer may be incomplete because some requests were not understood.
fn unreadable_requests_warning(requests: usize) -> Option<String> {
    let subject = match requests {
        0 => return None,
        1 => "request to or from this server does",
        _ => "requests to or from this server do",
    };
    Some(format!(
        "  {requests} {subject} not match the RPCs of Figure 2, so this answer may be incomplete"
    ))
}

/// Describes what the server is doing instead of leading.
pub(super) fn describe_server_state(
    replay: &ReplayedGroupState,
    standing: ServerActivity,
) -> String {
    let not_stood = if replay.election.is_some() {
        "it has not stood for election since"
    } else {
        NEVER_A_CANDIDATE_TEXT
    };
    match standing {
        ServerActivity::Leads { term, since } => {
            format!("it has led term {term} since {}", format_seconds(since))
        }
        ServerActivity::Down => match replay.unreachable_since(replay.server).down {
            Some(crashed) => format!("it crashed at {}", format_micros_as_seconds(crashed)),
            None => "it has not been started yet".to_owned(),
        },
        ServerActivity::Started { at } => {
            format!(
                "it started at {}, and has heard from no leader since; {not_stood}",
                format_seconds(at)
            )
        }
        ServerActivity::Deposed { term, newer } => {
            format!(
                "it led term {term}, but has since learned of the newer term {newer} (see the Raft paper: Figure 2, rule 2 for all servers; §5.1)"
            )
        }
        ServerActivity::Follows { leader, last } => {
            format!(
                "it follows server {}, and last heard from it at {}; {not_stood}",
                replay.name(leader),
                format_seconds(last)
            )
        }
        ServerActivity::Voted { candidate, term, at } => {
            let candidate = replay.name(candidate);
            format!(
                "it voted for server {candidate} in term {term} at {}; {not_stood}",
                format_seconds(at)
            )
        }
        ServerActivity::Stands => describe_last_election(replay),
    }
}

/// Describes the server's last election and its outcome.
fn describe_last_election(replay: &ReplayedGroupState) -> String {
    let Some(election) = &replay.election else { return NEVER_A_CANDIDATE_TEXT.to_owned() };
    let (term, began) = (election.term, format_micros_as_seconds(election.began));
    if has_majority_of_votes(replay, election) {
        return format!("it won the election of term {term} at {began}");
    }
    let (votes, servers) = (election.votes(), replay.server_count());
    format!("it stood for election in term {term} at {began}, and had {votes} of {servers} votes")
}

fn has_majority_of_votes(replay: &ReplayedGroupState, election: &Election) -> bool {
    election.votes() > replay.server_count() / 2
}

/// If this server still acts as the leader, but another server leads a newer term, returns a line
/// about that other server.
fn describe_newer_leader(replay: &ReplayedGroupState, standing: ServerActivity) -> Option<String> {
    let ServerActivity::Leads { term, .. } = standing else { return None };
    let (leader, newer, since) = replay.newer_leader(term)?;
    let name = replay.name(leader);
    Some(format!(
        "  server {name} has led term {newer} since {}, but the old leader has not learned of that term",
        format_seconds(since)
    ))
}

/// Returns a line for each server whose vote is missing.
fn describe_missing_votes(replay: &ReplayedGroupState, election: &Election) -> Vec<String> {
    let others = (0..replay.server_count()).filter(|&other| other != replay.server);
    let line = |other| {
        let said = describe_missing_vote(replay, election.voters.get(&other))?;
        Some(format!("  server {} {said}", replay.name(other)))
    };
    others.filter_map(line).collect()
}

/// Describes what happened to the vote request that was sent to one server. Returns `None` if that
/// server's vote was counted.
fn describe_missing_vote(
    replay: &ReplayedGroupState,
    outcome: Option<&VoteRequestOutcome>,
) -> Option<String> {
    Some(match outcome {
        Some(VoteRequestOutcome::Counted) => return None,
        Some(VoteRequestOutcome::Granted(at)) => {
            format!(
                "granted its vote at {}, but the reply has not arrived",
                format_micros_as_seconds(*at)
            )
        }
        Some(VoteRequestOutcome::Refused(at, Some((rule, why)))) => {
            format!(
                "refused at {}: {why} ({}; {})",
                format_micros_as_seconds(*at),
                rule.place_in_figure(),
                rule.section()
            )
        }
        Some(VoteRequestOutcome::Refused(at, None)) => {
            format!("refused at {}: the messages do not show why", format_micros_as_seconds(*at))
        }
        Some(VoteRequestOutcome::Open(Some((away, reach)))) if *away == replay.server => {
            format!(
                "was not reached: server {} itself {}",
                replay.name(*away),
                describe_unreachability(*reach)
            )
        }
        Some(VoteRequestOutcome::Open(Some((_, reach)))) => describe_unreachability(*reach),
        Some(VoteRequestOutcome::Open(None)) => "has not answered".to_owned(),
        Some(VoteRequestOutcome::Lost(at, why)) => {
            format!("has not answered: {why}, at {}", format_micros_as_seconds(*at))
        }
        None => "was not asked".to_owned(),
    })
}

/// Returns a clause, to follow a server's name, that states since when it was down or disconnected.
pub(super) fn describe_unreachability(UnreachableSince { down, cut }: UnreachableSince) -> String {
    match down {
        Some(down) => format!("was down from {} on", format_micros_as_seconds(down)),
        None => format!("was cut off from {} on", format_micros_as_seconds(cut.unwrap_or(0))),
    }
}

/// Formats a time in seconds, such as `0.201 s`.
pub(super) fn format_seconds(at: Duration) -> String {
    format!("{:.3} s", at.as_secs_f64())
}
