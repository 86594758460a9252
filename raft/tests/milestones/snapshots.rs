//! Part 2D: snapshots.

use raft::{
    ApplyMsg, Index, Persister, Term, Time,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply, InstallSnapshotSent},
    log::Log,
    ready::{Message, Request},
    state::Core,
};

use crate::{helpers::*, scenarios::*};

/// What `shape` returns, for the message of an assertion.
const SHAPE: &str = "the snapshot's last (index, term), and the terms after it";

/// The setup of `leader_sending_snapshot`, for the input of a test.
const LAGGING: &str = "the leader of term 5 has a snapshot up to 4, and server 1 has an empty log";

/// Returns the index and term of the snapshot's last entry, and the terms of the later entries.
fn shape(log: &Log) -> ((Index, Term), Vec<Term>) {
    let index = log.last_included_index();
    let terms = (index + 1..=log.last_index()).filter_map(|index| log.term(index)).collect();
    ((index, log.last_included_term()), terms)
}

/// Returns a follower of term 5 with the log [1, 2, 3], all of which it has delivered.
fn follower_that_has_delivered() -> Core {
    let mut server = follower(5, &[1, 2, 3]);
    server.append_entries(heartbeat(5, (3, 3), 3), Time::ZERO);
    for _ in 0..3 {
        server.take_committed(1);
    }
    server
}

/// Returns a server that has delivered entries 1 to 9 of 10, and the size of its stored state
/// before its service took a snapshot of them.
async fn node_with_snapshot() -> (Node, usize) {
    let node = Node::start(Persister::new());
    node.append_entries(append_request(2, (0, 0), &[1, 1, 1, 1, 1, 1, 1, 1, 1, 2], 9)).await;
    for _ in 0..9 {
        drop(tokio::time::timeout(Time::from_millis(1), node.applied.recv()).await);
    }
    let size = node.persister.raft_state_size();
    node.raft.snapshot(9, service_state_at(9));
    (node, size)
}

/// Returns the snapshot that this message carries.
fn snapshot_in(message: &Message) -> &InstallSnapshotArgs {
    match &message.request {
        Request::InstallSnapshot(args) => args,
        other => panic!("the kind of request\nexpected: InstallSnapshot\nactual: {other:?}"),
    }
}

/// Returns a leader of term 5 with a snapshot up to (4, 2) and the entries [2, 3] after it, and the
/// request that it sends once server 1, whose log is empty, has rejected the earlier ones.
fn leader_sending_snapshot() -> (Core, Message) {
    let mut server = leader_with_snapshot(5, (4, 2), &[2, 3]);
    let (message, _) = back_up(&mut server, follower(5, &[]), 8);
    (server, message)
}

// milestone: 2D trim-the-log: compact
/// The entries up to and including `index` are discarded, and the later ones
/// keep their indices.
#[test]
fn compaction_keeps_the_entries_after_the_snapshot() {
    let mut log = Log::restore(0, 0, entries(1, &[1, 1, 2, 3, 3, 4, 4]));
    for (index, term, rest) in [(2, 1, &[2, 3, 3, 4, 4][..]), (3, 2, &[3, 3, 4, 4]), (7, 4, &[])] {
        let ((last, _), terms) = shape(&log);
        println!(
            "input: the log has the terms {terms:?} after index {last}; index = {index}, term = \
             {term}"
        );
        log.compact(index, term);
        assert_eq!(shape(&log), ((index, term), rest.to_vec()), "{SHAPE}");
    }
}

// milestone: 2D trim-the-log: snapshot, compact, append_entries, take_committed
/// A snapshot trims the log and is saved with it, unless its index is not
/// beyond the previous snapshot.
#[test]
fn a_newer_snapshot_trims_the_log_and_is_saved() {
    let mut server = follower_that_has_delivered();
    for (index, last, rest) in [(2, 2, &[3][..]), (1, 2, &[3]), (2, 2, &[3]), (3, 3, &[])] {
        let before = server.log().last_included_index();
        println!(
            "input: entries 1 to 3, of terms 1 to 3, are delivered; the last snapshot ends at \
             {before}; index = {index}"
        );
        server.snapshot(index, service_state_at(index));
        assert_eq!(shape(server.log()), ((last, last), rest.to_vec()), "{SHAPE}");
        let saved = take_changes_to_save(&mut server).and_then(|saved| saved.snapshot);
        if index > before || saved.is_some() {
            assert_eq!(saved, Some(service_state_at(last)), "the snapshot that is saved");
        }
    }
}

// milestone: 2D trim-the-log: save, snapshot, compact, append_entries, take_committed
/// A save stores the new snapshot, and drops the entries that it covers.
#[tokio::test(start_paused = true)]
async fn a_snapshot_replaces_the_stored_entries() {
    println!("input: the service takes a snapshot of 9 of the 10 entries");
    let (node, before) = node_with_snapshot().await;
    assert_eq!(node.persister.read_snapshot(), service_state_at(9), "the stored snapshot");
    let size = node.persister.raft_state_size();
    assert!(size < before, "the stored bytes\nexpected: fewer than {before}\nactual: {size}");
}

// milestone: 2D trim-the-log: append_missing_entries, append_entries, conflict_with
/// A follower that accepts a request skips the entries that its snapshot
/// covers, and stores the rest.
#[test]
fn a_request_may_begin_inside_the_snapshot() {
    for (prev, new) in [(3, &[3, 5][..]), (1, &[1, 1, 3, 5])] {
        println!(
            "input: our snapshot ends at 3, and entry 4 has term 3; prev_log_index is {prev}, and \
             the entries have the terms {new:?}"
        );
        let mut server = follower_with_snapshot(5, (3, 1), &[3]);
        let reply = server.append_entries(append_request(5, (prev, 1), new, 0), Time::ZERO);
        // A follower may also reject a request that begins before the snapshot's last entry.
        let expected = if reply.success || prev == 3 { vec![3, 5] } else { vec![3] };
        assert_eq!(shape(server.log()), ((3, 1), expected), "{SHAPE}");
    }
}

// milestone: 2D trim-the-log: last_index_of_term_at_most
/// The result is an index of the whole log, even if a snapshot has replaced its
/// first entries.
#[test]
fn the_last_index_of_a_term_is_found_after_a_snapshot() {
    let log = Log::restore(4, 2, entries(5, &[4, 4, 6]));
    for (index, term, expected) in
        [(7, 6, 7), (7, 5, 6), (5, 4, 5), (7, 3, 4), (7, 2, 4), (4, 2, 4)]
    {
        println!(
            "input: the snapshot ends with term 2 at index 4, and the terms [4, 4, 6] follow; \
             index = {index}, term = {term}"
        );
        assert_eq!(log.last_index_of_term_at_most(index, term), expected, "the result");
    }
}

// milestone: 2D restart-from-a-snapshot: save, snapshot, compact, append_entries, take_committed
/// A save without a new snapshot keeps the stored one.
#[tokio::test(start_paused = true)]
async fn a_later_save_keeps_the_snapshot() {
    println!("input: the service takes a snapshot up to 9, and then the server accepts entry 11");
    let (node, _) = node_with_snapshot().await;
    node.append_entries(append_request(2, (10, 2), &[2], 9)).await;
    assert_eq!(node.persister.read_snapshot(), service_state_at(9), "the stored snapshot");
}

// milestone: 2D restart-from-a-snapshot: restore, save, snapshot, compact, append_entries, take_committed
/// A restarted server continues with the entries after its snapshot.
#[tokio::test(start_paused = true)]
async fn a_restarted_server_continues_after_its_snapshot() {
    println!("input: the service takes a snapshot of 9 of the 10 entries, and the server restarts");
    let status = node_with_snapshot().await.0.restart().status();
    assert_eq!((status.first_index, status.last_index), (10, 10), "the first and last index");
}

// milestone: 2D send-a-snapshot: replicate, queue_install_snapshot, back_up_next_index
/// A follower that needs a discarded entry is sent InstallSnapshot, and any
/// other follower is sent AppendEntries.
#[test]
fn a_snapshot_is_sent_in_place_of_discarded_entries() {
    for log in [&[1, 1, 2, 2][..], &[1, 1, 2], &[]] {
        println!(
            "input: the leader's log is all in its snapshot, which ends at 4; the follower has \
             the first {} entries",
            log.len()
        );
        let (message, _) = back_up(&mut leader_with_snapshot(5, (4, 2), &[]), follower(5, log), 8);
        let is_snapshot = matches!(message.request, Request::InstallSnapshot(_));
        assert_eq!(is_snapshot, log.len() < 4, "whether the follower is sent the snapshot");
    }
}

// milestone: 2D send-a-snapshot: queue_install_snapshot, replicate, back_up_next_index
/// A request carries the leader's term and ID, the snapshot, and the index and
/// term of the snapshot's last entry.
#[test]
fn a_snapshot_request_carries_the_arguments_of_figure_13() {
    println!("input: {LAGGING}");
    let expected = InstallSnapshotArgs { leader_id: ME, ..snapshot_request(5, (4, 2)) };
    assert_eq!(snapshot_in(&leader_sending_snapshot().1), &expected, "the request");
}

// milestone: 2D send-a-snapshot: install_snapshot, observe_term
/// A snapshot counts as a heartbeat, unless it was sent in an older term.
#[test]
fn a_snapshot_counts_as_a_heartbeat() {
    for (term, role, own) in [(4, "candidate", 5), (5, "follower", 5), (6, "follower", 6)] {
        println!(
            "input: a candidate of term 5 with an empty log gets a snapshot from the leader of \
             term {term}"
        );
        let mut server = candidate(5, &[]);
        let reply = server.install_snapshot(snapshot_request(term, (3, 2)), MUCH_LATER);
        assert_eq!((server.status().role, server.status().term), (role, own), "(role, term)");
        assert_eq!(reply.term, own, "the reply's term");
        assert_eq!(timer_was_reset(&server), term >= 5, "whether the timer is reset");
        assert_eq!(server.log().last_index() > 0, term >= 5, "whether the snapshot is installed");
    }
}

// milestone: 2D send-a-snapshot: install_snapshot, compact
/// A snapshot beyond our commit index replaces the entries that it covers, and
/// must be saved and delivered.
#[test]
fn the_leaders_snapshot_is_installed() {
    println!(
        "input: our log has the terms [1, 1], and the leader's snapshot ends with term 4 at index 7"
    );
    let mut server = follower(5, &[1, 1]);
    server.install_snapshot(snapshot_request(5, (7, 4)), Time::ZERO);
    assert_eq!(shape(server.log()), ((7, 4), vec![]), "{SHAPE}");
    assert_eq!(server.status().commit_index, 7, "commit_index");
    let saved = take_changes_to_save(&mut server).and_then(|saved| saved.snapshot);
    assert_eq!(saved, Some(service_state_at(7)), "the snapshot that is saved");
}

// milestone: 2D send-a-snapshot: take_snapshot_to_apply, take_committed, install_snapshot
/// The leader's snapshot is delivered once, and before the entries that follow
/// it.
#[test]
fn the_snapshot_is_delivered_before_later_entries() {
    println!(
        "input: a follower installs a snapshot that ends with term 4 at index 7, and commits \
         entry 8"
    );
    let mut server = follower(5, &[]);
    server.install_snapshot(snapshot_request(5, (7, 4)), Time::ZERO);
    server.append_entries(append_request(5, (7, 4), &[5], 8), Time::ZERO);
    let mut delivered = (0..3).flat_map(|_| server.take_committed(9));
    let snapshot = ApplyMsg::Snapshot { index: 7, term: 4, snapshot: service_state_at(7) };
    assert_eq!(delivered.next(), Some(snapshot), "the first message");
    assert_eq!(delivered.next(), Some(apply_message_for(8, 5)), "the second message");
    assert_eq!(delivered.next(), None, "the third message");
}

// milestone: 2D send-a-snapshot: install_snapshot_reply, advance_match_index, queue_install_snapshot, replicate
/// After the reply, the leader continues with the entry after the snapshot.
#[test]
fn entries_follow_an_acknowledged_snapshot() {
    println!("input: {LAGGING}; it acknowledges the snapshot");
    let (mut server, message) = leader_sending_snapshot();
    deliver_success(&mut server, &message, after(10));
    let next = next_request(&mut server, after(11));
    assert_eq!(append_args_of(&next).prev_log_index, 4, "prev_log_index of its next request");
}

// milestone: 2D send-a-snapshot: install_snapshot_reply, observe_term
/// A leader steps down if a reply has a newer term.
#[test]
fn a_newer_term_in_a_snapshot_reply_is_adopted() {
    println!("input: the leader of term 5 gets a reply of term 6 to its snapshot");
    let mut server = leader_with_snapshot(5, (4, 2), &[]);
    let sent = InstallSnapshotSent { term: 5, last_included_index: 4, seq: 0 };
    server.install_snapshot_reply(1, sent, InstallSnapshotReply { term: 6 }, ELECTION_TIME);
    assert_eq!((server.status().role, server.status().term), ("follower", 6), "(role, term)");
}

// milestone: 2D ignore-late-snapshots: compact
/// All entries are discarded if the log has none with this index and term.
#[test]
fn compaction_discards_a_log_that_does_not_match() {
    for index in [2, 7] {
        println!("input: the log has the terms [1, 1, 2, 3]; index = {index}, term = 4");
        let mut log = Log::restore(0, 0, entries(1, &[1, 1, 2, 3]));
        log.compact(index, 4);
        assert_eq!(shape(&log), ((index, 4), vec![]), "{SHAPE}");
    }
}

// milestone: 2D ignore-late-snapshots: install_snapshot, compact
/// If our log has the snapshot's last entry, the entries after it stay.
#[test]
fn entries_after_a_matching_snapshot_stay() {
    println!(
        "input: our log has the terms [1, 1, 2, 3], and the leader's snapshot ends with term 1 at \
         index 2"
    );
    let mut server = follower(5, &[1, 1, 2, 3]);
    server.install_snapshot(snapshot_request(5, (2, 1)), Time::ZERO);
    assert_eq!(server.log().last_index(), 4, "the last index");
}

// milestone: 2D ignore-late-snapshots: install_snapshot, take_committed
/// A late snapshot must not roll the service back.
#[test]
fn a_late_snapshot_is_not_delivered() {
    println!("input: a follower has delivered entries 1 to 3, and gets a snapshot up to 2");
    let mut server = follower_that_has_delivered();
    server.install_snapshot(snapshot_request(5, (2, 2)), Time::ZERO);
    assert_eq!(server.status().commit_index, 3, "commit_index");
    assert_eq!(server.take_committed(9), [], "the messages for the service");
}

// milestone: 2D ignore-late-snapshots: install_snapshot_reply, advance_match_index, queue_install_snapshot, replicate
/// A reply acknowledges only the snapshot that was sent, and only in the term
/// in which it was sent.
#[test]
fn a_late_reply_does_not_acknowledge_the_current_snapshot() {
    for (term, last_included_index) in [(5, 2), (4, 4)] {
        println!(
            "input: {LAGGING}; it answers a snapshot up to {last_included_index} of term {term}"
        );
        let (mut server, _) = leader_sending_snapshot();
        let sent = InstallSnapshotSent { term, last_included_index, seq: 0 };
        server.install_snapshot_reply(1, sent, InstallSnapshotReply { term: 5 }, after(10));
        let next = next_request(&mut server, after(11)).request;
        let is_snapshot = matches!(next, Request::InstallSnapshot(_));
        assert_eq!(is_snapshot, true, "whether server 1 is sent the snapshot again");
    }
}
