//! *Rules for Servers*: *All Servers*.

use raft::{
    ServerId, Term, Time,
    append_entries::{AppendEntriesReply, Conflict},
    install_snapshot::InstallSnapshotReply,
    ready::Request,
    state::Core,
};

use super::helpers::*;

/// Server 0 in each of the three roles, in `term`.
fn server_in_each_role(term: Term) -> [Core; 3] {
    [follower(term, &[1]), candidate(term, &[1]), leader(term, &[1])]
}

fn assert_follower_in(server: &Core, term: Term) {
    let status = server.status();
    assert_eq!((status.role, status.term, status.voted_for), ("follower", term, None));
}

// --- Applying ---

/// §5.3: nothing is applied twice, and nothing before it is committed.
#[test]
fn entries_are_applied_once() {
    let mut server = follower(3, &[1, 2, 3]);
    assert_eq!(take_apply_messages(&mut server), []);
    server.append_entries(heartbeat(3, (3, 3), 2), Time::ZERO);
    take_apply_messages(&mut server);
    assert_eq!(take_apply_messages(&mut server), []);
    server.append_entries(heartbeat(3, (3, 3), 3), Time::ZERO);
    assert_eq!(take_apply_messages(&mut server), [apply_message_for(3, 3)]);
}

/// §5.3: entries that are applied in batches keep their order.
#[test]
fn entries_can_be_applied_in_batches() {
    let mut server = with_all_committed(follower(3, &[1, 2, 3]));
    assert_eq!(server.take_committed(2), [apply_message_for(1, 1), apply_message_for(2, 2)]);
    assert_eq!(server.status().last_applied, 2);
    assert_eq!(server.take_committed(2), [apply_message_for(3, 3)]);
}

/// §5.3: the core tells its caller when there are entries to apply.
#[test]
fn the_core_reports_when_it_has_entries_to_apply() {
    let mut server = follower(3, &[1]);
    assert!(!server.take_ready(ELECTION_TIME).committed);
    let mut server = with_all_committed(server);
    assert!(server.take_ready(ELECTION_TIME).committed);
    take_apply_messages(&mut server);
    assert!(!server.take_ready(ELECTION_TIME).committed);
}

// --- Terms: requests ---

/// §5.1: a RequestVote of a newer term turns any server into a follower, whether or not it grants
/// the vote.
#[test]
fn a_newer_term_in_a_vote_request_is_adopted() {
    for mut server in server_in_each_role(5) {
        server.request_vote(vote_request(3, 6, (0, 0)), ELECTION_TIME);
        assert_follower_in(&server, 6);
    }
}

/// §5.1: an AppendEntries of a newer term turns any server into a follower, whether or not it is
/// accepted.
#[test]
fn a_newer_term_in_an_append_is_adopted() {
    for prev in [(1, 1), (2, 2)] {
        for mut server in server_in_each_role(5) {
            server.append_entries(heartbeat(6, prev, 0), ELECTION_TIME);
            assert_follower_in(&server, 6);
        }
    }
}

/// §5.1: an InstallSnapshot of a newer term turns any server into a follower.
#[test]
fn a_newer_term_in_a_snapshot_request_is_adopted() {
    for mut server in server_in_each_role(5) {
        server.install_snapshot(snapshot_request(6, (4, 4)), ELECTION_TIME);
        assert_follower_in(&server, 6);
    }
}

// --- Terms: responses ---

/// §5.1: a newer term in a reply to RequestVote turns any server into a follower.
#[test]
fn a_newer_term_in_a_vote_reply_is_adopted() {
    for mut server in server_in_each_role(5) {
        server.request_vote_reply(1, 5, refused_vote(6), ELECTION_TIME);
        assert_follower_in(&server, 6);
    }
}

/// §5.1: a newer term in a reply to AppendEntries turns any server into a follower.
#[test]
fn a_newer_term_in_an_append_reply_is_adopted() {
    for mut server in server_in_each_role(5) {
        let reply = AppendEntriesReply { term: 6, success: false, conflict: None };
        let args = heartbeat(5, (1, 1), 0);
        server.append_entries_reply(1, args.sent(0), reply, ELECTION_TIME);
        assert_follower_in(&server, 6);
    }
}

/// §5.1: a newer term in a reply to InstallSnapshot turns any server into a follower.
#[test]
fn a_newer_term_in_a_snapshot_reply_is_adopted() {
    for mut server in server_in_each_role(5) {
        let args = snapshot_request(5, (1, 1));
        server.install_snapshot_reply(
            1,
            snapshot_sent_info(&args, 0),
            InstallSnapshotReply { term: 6 },
            ELECTION_TIME,
        );
        assert_follower_in(&server, 6);
    }
}

/// §5.1: a newer term is adopted even from the reply to an obsolete request.
#[test]
fn a_newer_term_in_a_late_reply_is_adopted() {
    for mut server in server_in_each_role(5) {
        server.request_vote_reply(1, 2, refused_vote(6), ELECTION_TIME);
        assert_follower_in(&server, 6);
    }
}

// --- Terms that are not newer ---

/// §5.1: the current term or an older one does not make the receiver step down. It is the outdated
/// leader or candidate that must step down.
#[test]
fn a_term_that_is_not_newer_changes_no_role() {
    for mut server in server_in_each_role(5) {
        let before = server.status();
        for term in [4, 5] {
            server.request_vote(vote_request(3, term, (0, 0)), ELECTION_TIME);
            server.request_vote_reply(1, term, refused_vote(term), ELECTION_TIME);
        }
        server.append_entries(heartbeat(4, (1, 1), 0), ELECTION_TIME);
        server.install_snapshot(snapshot_request(4, (1, 1)), ELECTION_TIME);
        assert_eq!(server.status(), before);
    }
}

/// §5.1: a deposed leader accepts no commands, sends nothing, and counts no replicas.
#[test]
fn a_deposed_leader_stops_acting_as_leader() {
    let mut server = established_leader(5, &[1]);
    server.start(command(2, 5));
    let messages = take_requests(&mut server, ELECTION_TIME);
    server.request_vote(vote_request(3, 6, (0, 0)), ELECTION_TIME);
    messages.iter().for_each(|message| deliver_success(&mut server, message, ELECTION_TIME));
    assert_eq!((server.state(), server.status().commit_index), ((6, false), 0));
    assert_eq!(server.start(command(3, 6)), None);
    assert_eq!(
        sorted_receivers(&take_requests(&mut server, SECOND_ELECTION_TIME)),
        [] as [ServerId; 0]
    );
}

/// §5.1: a refusal with a newer term makes the leader step down instead of retrying with earlier
/// entries.
#[test]
fn a_deposed_leader_does_not_retry_with_earlier_entries() {
    let mut server = leader(5, &[1, 1]);
    let heartbeat = take_request_to(&mut server, 1, ELECTION_TIME);
    let conflict = Some(Conflict { conflict_index: 0, conflict_term: 0 });
    let reply = AppendEntriesReply { term: 6, success: false, conflict };
    let Request::AppendEntries(args) = &heartbeat.request else { panic!("{heartbeat:?}") };
    server.append_entries_reply(1, args.sent(heartbeat.seq), reply, ELECTION_TIME);
    assert_follower_in(&server, 6);
    assert_eq!(
        sorted_receivers(&take_requests(&mut server, SECOND_ELECTION_TIME)),
        [] as [ServerId; 0]
    );
}
