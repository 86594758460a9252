//! Explains in a few lines why an entry is not committed on a server.

use referee::ServerActivity;
use trace::format_micros_as_seconds;

use super::{
    answer::{
        describe_disconnection, describe_server_state, describe_unreachability, format_seconds,
        join_lines_with_warning,
    },
    replay::{ReplayedGroupState, UnreachableSince},
};

/// Explains why, at time `at` (in microseconds), the server does not know that the entry at `index`
/// is committed. If the server does know, the answer states that.
pub(super) fn explain_why_not_committed(
    replay: &ReplayedGroupState,
    index: u64,
    at: u64,
) -> String {
    let is_committed =
        |server| replay.referee.last_committed_index(server).is_some_and(|last| last >= index);
    let (server, at) = (replay.name(replay.server), format_micros_as_seconds(at));
    if is_committed(replay.server) {
        return join_lines_with_warning(
            replay,
            vec![format!("entry {index} is committed on server {server} at {at}")],
        );
    }
    if !replay.referee.can_infer_commits() {
        let why = "commits cannot be inferred from this Raft implementation's messages, because of \
            how they number log entries";
        return join_lines_with_warning(
            replay,
            vec![format!(
                "nothing shows whether entry {index} is committed on server {server}: {why}"
            )],
        );
    }
    let standing = replay.server_state();
    let (why, leader) = match standing {
        ServerActivity::Leads { term, .. } => {
            (format!("it leads term {term}"), Some(replay.server))
        }
        ServerActivity::Follows { leader, last } => {
            let name = replay.name(leader);
            let has = if is_committed(leader) { ", which has committed the entry" } else { "" };
            let why = format!(
                "it follows server {name}{has}, and last heard from it at {}",
                format_seconds(last)
            );
            (why, Some(leader).filter(|leader| !is_committed(*leader)))
        }
        _ => (describe_server_state(replay, standing), None),
    };
    let mut lines = vec![format!(
        "no message shows that entry {index} is committed on server {server} at {at}: {why}"
    )];
    lines.extend(describe_disconnection(replay));
    lines.extend(
        leader.into_iter().flat_map(|leader| describe_entry_replication(replay, leader, index)),
    );
    // If the leader has not committed the entry yet, report the refusals of every follower.
    // Otherwise only the refusals of the server in question matter.
    let suspects =
        (0..replay.server_count()).filter(|other| leader.is_some() || *other == replay.server);
    lines.extend(suspects.filter_map(|other| describe_follower_refusals(replay, other)));
    join_lines_with_warning(replay, lines)
}

/// Describes a follower's refusals of the leader's requests. The leader is the server in question,
/// or the server that it follows.
fn describe_follower_refusals(replay: &ReplayedGroupState, follower: usize) -> Option<String> {
    let leader = match replay.server_state() {
        ServerActivity::Follows { leader, .. } => leader,
        _ => replay.server,
    };
    let ServerActivity::Leads { term, .. } = replay.referee.server_activity(leader) else {
        return None;
    };
    Some(format!(
        "  server {} {}",
        replay.name(follower),
        replay.refusals.describe_refusals(follower, term)?
    ))
}

/// Explains why the leader has not committed the entry: how many servers may have accepted it, and
/// why the others have not.
fn describe_entry_replication(
    replay: &ReplayedGroupState,
    leader: usize,
    index: u64,
) -> Vec<String> {
    let name = replay.name(leader);
    let ServerActivity::Leads { term, .. } = replay.referee.server_activity(leader) else {
        let reach = replay.unreachable_since(leader);
        let is_gone = if reach.down.is_some() {
            describe_unreachability(reach)
        } else {
            "does not lead any more".to_owned()
        };
        return vec![format!("  server {name} {is_gone}")];
    };
    let Some(spread) =
        replay.referee.replication_progress(leader, index).filter(|spread| spread.is_sent)
    else {
        return vec![format!("  server {name} has not sent any entry with index {index}")];
    };
    let (servers, have) =
        (replay.server_count(), spread.accepted.iter().filter(|&&has| has).count());
    let mut lines = vec![format!(
        "  {have} of {servers} servers may have accepted the entry, judging by the replies that server {name} has received"
    )];
    match spread.term {
        _ if have <= servers / 2 => {
            let others = (0..servers).filter(|&other| !spread.accepted[other]);
            lines.extend(others.map(|other| format!("  server {} {}", replay.name(other), describe_missing_acknowledgement(replay.unreachable_since(other)))));
        }
        Some(old) if old < term => lines.push(format!(
            "  the entry is from term {old}, so the leader of term {term} can commit it only by committing an entry of its own term (see the Raft paper: Figure 2, last rule for leaders; §5.4.2)"
        )),
        _ => lines.push(format!("  a majority may have the entry, but server {name} has not yet announced that the entry is committed")),
    }
    lines
}

/// Returns a clause, to follow a follower's name, that states why the leader has no acknowledgement
/// from it.
fn describe_missing_acknowledgement(reach: UnreachableSince) -> String {
    match reach {
        UnreachableSince { down: None, cut: None } => "has not acknowledged the entry".to_owned(),
        away => describe_unreachability(away),
    }
}
