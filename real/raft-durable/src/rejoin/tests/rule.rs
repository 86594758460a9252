//! The steps of the recovery rule, one at a time, in situations that random runs rarely reach.

use raft::{
    Term, Time,
    append_entries::AppendEntriesArgs,
    request_vote::RequestVoteArgs,
    state::{Core, Saved},
};

use super::super::{
    directories::{Directories, is_provisional, provisional_id},
    note::Note,
    record::{Identity, Membership, Mismatch, Origin, Record},
    recovery::{Answer, LogEnd, Question, Recovery, Report},
};

const GROUP_ID: u64 = 7;

/// Server 0 of three, with an empty log.
struct ServerUnderTest {
    core: Core,
    recovery: Recovery,
}

/// Returns the answer of a full member that is not the leader.
fn member_answer(term: Term, log_end: LogEnd) -> Answer {
    Answer {
        record: Record::new(Membership::Member, 3).with_group_id(GROUP_ID),
        term,
        log_end,
        acknowledged: None,
        found_directory: None,
        is_replaced: false,
    }
}

impl ServerUnderTest {
    /// Returns a server that has its final directory id.
    fn new(membership: Membership) -> ServerUnderTest {
        let record = Record::new(membership, 3).with_group_id(GROUP_ID);
        let mut server = ServerUnderTest::start(record.into());
        while is_provisional(server.recovery.membership_record().directory) {
            server.deliver_answers([Some(member_answer(0, (0, 0))); 2]);
        }
        server
    }

    fn start(note: Note) -> ServerUnderTest {
        let recovery = Recovery::new(0, note, 1);
        ServerUnderTest { core: Core::new(0, 3, Saved::default(), 1, Time::ZERO), recovery }
    }

    /// Delivers one round of answers from servers 1 and 2. `None` is a failed call. The peers have
    /// found this server's directory, unless an answer contains another one.
    fn deliver_answers(&mut self, answers: [Option<Answer>; 2]) {
        self.deliver_reports(answers.map(|answer| answer.map(Report::from)));
    }

    fn deliver_reports(&mut self, reports: [Option<Report>; 2]) {
        let asked_at = [0, 1, 2].map(|server| self.recovery.asked_at(server));
        let directory = self.recovery.membership_record().directory;
        for (from, report) in (1..).zip(reports) {
            match report {
                Some(mut report) => {
                    report.answer.found_directory.get_or_insert(directory);
                    self.recovery.handle_state_reply(
                        asked_at[from],
                        from,
                        report,
                        &mut self.core,
                        Time::ZERO,
                    );
                }
                None => self.recovery.record_failed_call(from),
            }
        }
        self.recovery.advance(&mut self.core, Time::ZERO);
        if let Some(note) = self.recovery.unsaved_note() {
            self.recovery.mark_note_saved(note);
        }
    }

    /// Returns this server's answer when server 1 asks.
    fn answer_to(&mut self, record: Record) -> Answer {
        let question = Question { server: 1, record };
        self.recovery.answer_state_request(&question, &mut self.core).answer
    }

    /// Returns a server that has received the same `answers` from its peers `rounds` times.
    fn after_answer_rounds(
        membership: Membership,
        rounds: usize,
        answers: [Option<Answer>; 2],
    ) -> ServerUnderTest {
        let mut server = ServerUnderTest::new(membership);
        (0..rounds).for_each(|_| server.deliver_answers(answers));
        server
    }

    /// Returns whether the server grants its vote to a candidate of `term` with this last log
    /// entry.
    fn grants_vote(&mut self, term: Term, (last_log_term, last_log_index): LogEnd) -> bool {
        let candidate = RequestVoteArgs { term, candidate_id: 2, last_log_index, last_log_term };
        self.recovery.may_vote_for(&candidate)
            && self.core.request_vote(candidate, Time::ZERO).vote_granted
    }
}

#[test]
fn a_recovered_server_takes_no_part_in_past_terms() {
    let mut server = ServerUnderTest::after_answer_rounds(
        Membership::Recovering,
        2,
        [Some(member_answer(5, (0, 0))), Some(member_answer(4, (0, 0)))],
    );
    assert!(server.recovery.may_campaign());
    let entries = Vec::new();
    let heartbeat = AppendEntriesArgs {
        term: 4,
        leader_id: 2,
        prev_log_index: 0,
        prev_log_term: 0,
        entries,
        leader_commit: 0,
    };
    assert!(!server.core.append_entries(heartbeat, Time::ZERO).success);
    assert_eq!([4, 5, 6].map(|term| server.grants_vote(term, (0, 0))), [false, false, true]);
}

/// Server 1 answers, then stores entry 9. Leader 2 commits it with server 1's reply and the reply
/// that server 0 has forgotten, crashes before its own write is durable, and answers without the
/// entry.
#[test]
fn the_second_round_of_state_requests_finds_a_missed_commit() {
    let mut server = ServerUnderTest::after_answer_rounds(
        Membership::Recovering,
        1,
        [Some(member_answer(5, (5, 8))); 2],
    );
    assert!(!server.recovery.may_follow_leader());
    server.deliver_answers([Some(member_answer(5, (5, 9))), Some(member_answer(5, (5, 8)))]);
    assert!(!server.grants_vote(6, (5, 8)));
    assert!(server.grants_vote(7, (5, 9)) && !server.recovery.may_campaign());
}

#[test]
fn only_a_server_with_intact_data_rejoins_while_a_peer_is_down() {
    let answers = [Some(member_answer(5, (0, 0))), None];
    assert!(
        ServerUnderTest::after_answer_rounds(Membership::Member, 2, answers)
            .recovery
            .may_campaign()
    );
    assert!(
        !ServerUnderTest::after_answer_rounds(Membership::Recovering, 10, answers)
            .recovery
            .may_follow_leader()
    );
    assert!(
        !ServerUnderTest::after_answer_rounds(Membership::Member, 10, [None; 2])
            .recovery
            .may_follow_leader()
    );
}

/// A server may have been restored from a backup without being told. It must therefore neither
/// start an election nor vote for a candidate whose log is behind the log that a peer has reported.
#[test]
fn a_server_refuses_a_candidate_that_is_behind_a_peer() {
    let mut server = ServerUnderTest::after_answer_rounds(
        Membership::Member,
        2,
        [Some(member_answer(5, (5, 25))), Some(member_answer(5, (5, 5)))],
    );
    assert!(!server.recovery.may_campaign() && !server.grants_vote(6, (5, 5)));
}

#[test]
fn a_server_that_lacks_an_acknowledged_entry_starts_to_recover() {
    let leader = Answer { acknowledged: Some((5, 3)), ..member_answer(5, (5, 3)) };
    let server = ServerUnderTest::after_answer_rounds(Membership::Member, 10, [Some(leader), None]);
    assert_eq!(server.recovery.membership_record().membership, Membership::Recovering);
    assert!(!server.recovery.may_follow_leader());
}

#[test]
fn an_uncommitted_entry_of_a_deposed_leader_does_not_delay_recovery() {
    let leader = Answer { acknowledged: Some((0, 0)), ..member_answer(2, (0, 0)) };
    let server = ServerUnderTest::after_answer_rounds(
        Membership::Recovering,
        2,
        [Some(leader), Some(member_answer(2, (1, 1)))],
    );
    assert!(server.recovery.may_campaign());
}

/// A new group forms after each server has asked its peers for their state twice. The number
/// matters, because `TestCount2B` counts these RPCs when it runs with `DISK=1`.
#[test]
fn a_new_group_forms_after_two_rounds_of_state_requests() {
    let answer = |membership| {
        Some(Answer {
            record: Record::new(membership, 3).with_group_id(1),
            ..member_answer(0, (0, 0))
        })
    };
    let mut server =
        ServerUnderTest::after_answer_rounds(Membership::Empty, 1, [answer(Membership::Empty); 2]);
    server.deliver_answers([answer(Membership::Founder), answer(Membership::Empty)]);
    assert_eq!(
        (server.recovery.may_follow_leader(), server.recovery.peers_yet_to_answer()),
        (false, vec![2])
    );
    server.deliver_answers([None, answer(Membership::Founder)]);
    assert!(server.recovery.may_campaign());
}

#[test]
fn an_empty_server_founds_no_group_until_that_is_allowed() {
    let empty = Answer { record: Record::new(Membership::Empty, 3), ..member_answer(0, (0, 0)) };
    let mut server = ServerUnderTest::new(Membership::Empty);
    server.recovery.forbid_founding();
    (0..5).for_each(|_| server.deliver_answers([Some(empty); 2]));
    assert_eq!(server.recovery.membership_record().membership, Membership::Empty);
    server.recovery.allow_founding();
    server.deliver_answers([Some(empty); 2]);
    assert_eq!(server.recovery.membership_record().membership, Membership::Founder);
}

/// The peer does not call this server, whose empty directory conflicts with no group.
#[test]
fn a_server_without_a_group_id_forwards_no_command_to_a_stranger() {
    let mut recovery = Recovery::new(1, Record::new(Membership::Empty, 3).into(), 1);
    let mut core = Core::new(1, 3, Saved::default(), 1, Time::ZERO);
    let found = [None, Some(0), Some(provisional_id(2))].map(|found_directory| {
        let answer = Answer { found_directory, ..member_answer(5, (5, 8)) };
        recovery.handle_state_reply(recovery.asked_at(0), 0, answer.into(), &mut core, Time::ZERO);
        recovery.may_forward_to(0)
    });
    assert_eq!(found, [false, false, true]);
}

#[test]
fn no_server_votes_when_a_majority_has_lost_data() {
    let empty = Answer { record: Record::new(Membership::Empty, 3), ..member_answer(0, (0, 0)) };
    let mut server = ServerUnderTest::after_answer_rounds(
        Membership::Recovering,
        10,
        [Some(empty), Some(member_answer(5, (5, 8)))],
    );
    assert!(server.recovery.majority_has_lost_data() && !server.grants_vote(6, (5, 8)));
}

/// Returns the answer of a recovering server with this directory id.
fn recovering_answer(directory: u64) -> Answer {
    let record = Record::new(Membership::Recovering, 3).with_group_id(GROUP_ID);
    Answer { record: Record { directory, ..record }, ..member_answer(5, (0, 0)) }
}

#[test]
fn a_group_of_copies_waits_and_they_still_count_as_intact() {
    let copy = Note::from(member_answer(5, (0, 0)).record).marked_as_copy();
    let mut server = ServerUnderTest::start(copy);
    let mut report = Report::from(recovering_answer(provisional_id(9)));
    report.directories.insert(0, 8);
    (0..10).for_each(|_| server.deliver_reports([0, 1].map(|_| Some(report.clone()))));
    assert!(server.recovery.majority_has_lost_data() && !server.recovery.may_follow_leader());
    assert!(server.recovery.saved_note().is_intact());
    (0..2).for_each(|_| server.deliver_answers([Some(member_answer(5, (5, 8))); 2]));
    assert!(!server.recovery.saved_note().is_intact(), "the server may now change its log");
}

/// Returns the answer of a server whose directory comes from the restore with this mark.
fn restored_answer(membership: Membership, mark: u64) -> Answer {
    let group = (membership != Membership::Empty).then_some(GROUP_ID);
    let identity = Identity { group, servers: 3, origin: Some(Origin::Restore { mark, term: 5 }) };
    Answer { record: Record { identity, ..Record::new(membership, 3) }, ..member_answer(5, (0, 0)) }
}

#[test]
fn an_unused_restored_directory_joins_only_servers_of_the_same_restore() {
    use Membership::{Empty, Founder, Member, Recovering};
    let blank = Answer { record: Record::new(Empty, 3), ..member_answer(0, (0, 0)) };
    let unused = restored_answer(Empty, 1);
    for (own, peers, membership, mismatch) in [
        (unused, [unused; 2], Founder, None),
        (unused, [unused, blank], Empty, None),
        (blank, [unused; 2], Empty, None),
        (unused, [restored_answer(Member, 1), unused], Recovering, None),
        (unused, [restored_answer(Empty, 2); 2], Empty, Some(Mismatch::Restore)),
        (unused, [member_answer(5, (0, 0)); 2], Empty, Some(Mismatch::Restore)),
    ] {
        let mut server = ServerUnderTest::start(own.record.into());
        (0..10).for_each(|_| server.deliver_answers(peers.map(Some)));
        let ServerUnderTest { recovery, .. } = server;
        let found = (recovery.membership_record().membership, recovery.group_mismatch_error());
        assert_eq!(found, (membership, mismatch), "{peers:?}");
    }
}

/// Server 2 is on a directory from before the restore, whose table calls server 1 replaced.
#[test]
fn an_empty_server_takes_no_table_before_it_knows_its_group() {
    let member = restored_answer(Membership::Member, 1);
    let mut abandoned = Report::from(member_answer(5, (0, 0)));
    abandoned.directories.insert_replacement(1, 9);
    let mut server = ServerUnderTest::start(Record::new(Membership::Empty, 3).into());
    (0..10).for_each(|_| server.deliver_reports([Some(member.into()), Some(abandoned.clone())]));
    assert!(!server.answer_to(member.record).is_replaced && !server.recovery.may_follow_leader());
}

/// A leader of the old group has the same server id and directory id, and may not have been stopped.
#[test]
fn a_restored_group_acknowledges_no_request_of_the_old_group() {
    let member = restored_answer(Membership::Member, 1);
    let mut server = ServerUnderTest::start(member.record.into());
    server.deliver_answers([Some(member); 2]);
    let is_acknowledged = |record: Record| {
        server.recovery.has_found(1, ServerUnderTest::start(record.into()).recovery.sender_id())
    };
    let senders = [member.record, member_answer(5, (0, 0)).record, member.record.with_group_id(8)];
    assert_eq!(senders.map(is_acknowledged), [true, false, false]);
}

/// Such a directory has no id that could differ.
#[test]
fn a_restored_group_refuses_a_directory_of_data_format_2() {
    let old = Note::from(Record::new(Membership::Member, 3));
    for note in [old.clone(), old.marked_as_recovering()] {
        let mut server = ServerUnderTest::start(note);
        let peers = [Some(restored_answer(Membership::Member, 1)); 2];
        (0..10).for_each(|_| server.deliver_answers(peers));
        assert_eq!(server.recovery.group_mismatch_error(), Some(Mismatch::Restore));
    }
}

/// Otherwise unused directories could later found a second group with that founder, and its id.
#[test]
fn a_restored_group_holds_no_election_while_it_may_have_a_founder() {
    let [member, founder] =
        [Membership::Member, Membership::Founder].map(|it| restored_answer(it, 1));
    for (peers, may_campaign) in [
        ([Some(member), Some(founder)], false),
        ([Some(member), None], false),
        ([Some(member), Some(member)], true),
        ([Some(Answer { term: 6, ..member }), None], true),
    ] {
        let mut server = ServerUnderTest::start(member.record.into());
        (0..10).for_each(|_| server.deliver_answers(peers));
        assert_eq!(server.recovery.may_campaign(), may_campaign, "{peers:?}");
    }
}

#[test]
fn a_new_directory_is_confirmed_only_once_the_old_one_is_stored_as_replaced() {
    let mut server = ServerUnderTest::new(Membership::Member);
    let (old, new) = (member_answer(5, (0, 0)), recovering_answer(9));
    let ServerUnderTest { core, recovery } = &mut server;
    recovery.handle_state_reply(recovery.asked_at(1), 1, new.into(), core, Time::ZERO);
    assert_eq!(server.answer_to(new.record).found_directory, None);
    server.deliver_answers([None; 2]);
    assert_eq!(server.answer_to(new.record).found_directory, Some(9));

    let mut restarted = ServerUnderTest::start(server.recovery.saved_note().clone());
    (0..10).for_each(|_| restarted.deliver_answers([Some(old), None]));
    assert!(restarted.answer_to(old.record).is_replaced);
    // The server never saw this id, which a directory has drawn in data format 4.
    assert!(restarted.answer_to(Record { directory: 8, ..old.record }).is_replaced);
    assert!(!restarted.recovery.may_follow_leader() && !restarted.recovery.has_found(1, 0));
}

/// The peer in the replaced directory answers as a member, but a majority has lost data.
#[test]
fn a_recovering_server_learns_which_directories_are_replaced() {
    let (member, mut directories) = (member_answer(5, (0, 0)), Directories::default());
    directories.insert_replacement(1, 9);
    let reports = [member.into(), Report { directories, ..member.into() }].map(Some);
    let mut server = ServerUnderTest::new(Membership::Recovering);
    (0..10).for_each(|_| server.deliver_reports(reports.clone()));
    assert!(!server.recovery.may_follow_leader());
    assert!(server.answer_to(member.record).is_replaced);
}

#[test]
fn answers_from_another_group_are_not_counted() {
    let foreign = |identity| {
        Some(Answer {
            record: Record { identity, ..Record::new(Membership::Member, 3) },
            ..member_answer(9, (9, 9))
        })
    };
    let own = member_answer(0, (0, 0)).record.identity;
    for (identity, mismatch) in [
        (Identity { group: Some(8), ..own }, Mismatch::Group { own: GROUP_ID, peers: 8 }),
        (Identity { servers: 5, ..own }, Mismatch::PeersSize { listed: 3, peers: 5 }),
    ] {
        let ServerUnderTest { recovery, .. } =
            ServerUnderTest::after_answer_rounds(Membership::Member, 10, [foreign(identity); 2]);
        assert_eq!(
            (recovery.may_follow_leader(), recovery.group_mismatch_error()),
            (false, Some(mismatch))
        );
        let ServerUnderTest { recovery, core } = ServerUnderTest::after_answer_rounds(
            Membership::Member,
            2,
            [foreign(identity), Some(member_answer(5, (0, 0)))],
        );
        assert!(recovery.may_campaign() && recovery.may_send_to(2) && !recovery.may_send_to(1));
        assert_eq!((core.state().0, recovery.group_mismatch_error()), (5, None));
    }
}

/// A peer reports that it reaches another data directory under this server's ID. Either this server
/// has been replaced, or it is the replacement and the peer still calls the old one.
#[test]
fn a_server_takes_no_part_while_a_peer_finds_another_directory_under_its_id() {
    let answer = member_answer(5, (0, 0));
    let answers = [Some(answer), Some(Answer { found_directory: Some(99), ..answer })];
    for membership in [Membership::Member, Membership::Recovering] {
        let server = ServerUnderTest::after_answer_rounds(membership, 10, answers);
        assert!(!server.recovery.may_follow_leader(), "{membership:?}");
    }
}

#[test]
fn a_late_answer_does_not_bring_a_replaced_directory_back() {
    let ServerUnderTest { mut core, mut recovery } = ServerUnderTest::new(Membership::Member);
    let (asked_at, old) = (recovery.asked_at(1), member_answer(5, (0, 0)));
    let new = Answer { record: Record { directory: 99, ..old.record }, ..old };
    for answer in [new, old] {
        recovery.handle_state_reply(asked_at, 1, answer.into(), &mut core, Time::ZERO);
    }
    assert!(recovery.has_found(1, 99));
}
