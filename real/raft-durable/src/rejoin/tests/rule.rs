//! The steps of the recovery rule, one at a time, in situations that random runs rarely reach.

use raft::{
    Term, Time,
    append_entries::AppendEntriesArgs,
    request_vote::RequestVoteArgs,
    state::{Core, Saved},
};

use super::super::{
    record::{Identity, Membership, Mismatch, Record},
    recovery::{Answer, LogEnd, Recovery},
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
    }
}

impl ServerUnderTest {
    fn new(membership: Membership) -> ServerUnderTest {
        let recovery =
            Recovery::new(0, Record::new(membership, 3).with_group_id(GROUP_ID), 1, false);
        ServerUnderTest { core: Core::new(0, 3, Saved::default(), 1, Time::ZERO), recovery }
    }

    /// Delivers one round of answers from servers 1 and 2. `None` is a failed call. The peers have
    /// found this server's directory, unless an answer contains another one.
    fn deliver_answers(&mut self, answers: [Option<Answer>; 2]) {
        let asked_at = [0, 1, 2].map(|server| self.recovery.asked_at(server));
        let directory = self.recovery.membership_record().directory;
        for (from, answer) in (1..).zip(answers) {
            match answer {
                Some(mut answer) => {
                    answer.found_directory.get_or_insert(directory);
                    self.recovery.handle_state_reply(
                        asked_at[from],
                        from,
                        answer,
                        &mut self.core,
                        Time::ZERO,
                    );
                }
                None => self.recovery.record_failed_call(from),
            }
        }
        self.recovery.advance(&mut self.core, Time::ZERO);
        if let Some(record) = self.recovery.unsaved_record() {
            self.recovery.mark_record_saved(record);
        }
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
    let mut recovery = Recovery::new(1, Record::new(Membership::Empty, 3), 1, false);
    let mut core = Core::new(1, 3, Saved::default(), 1, Time::ZERO);
    let found = [None, Some(0), Some(1)].map(|found_directory| {
        let answer = Answer { found_directory, ..member_answer(5, (5, 8)) };
        recovery.handle_state_reply(recovery.asked_at(0), 0, answer, &mut core, Time::ZERO);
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

#[test]
fn a_copy_goes_on_beside_other_copies_but_not_beside_an_empty_server() {
    let record = Record::new(Membership::Recovering, 3).with_group_id(GROUP_ID);
    for (term, is_lost) in [(5, false), (0, true)] {
        let mut server = ServerUnderTest::new(Membership::Member);
        server.core.observe_term(5, Time::ZERO);
        server.recovery.distrust_copy();
        let recovering = Answer { record, ..member_answer(term, (0, 0)) };
        (0..2)
            .for_each(|_| server.deliver_answers([recovering, member_answer(5, (0, 0))].map(Some)));
        assert_eq!(server.recovery.majority_has_lost_data(), is_lost);
        assert_eq!(server.recovery.may_campaign(), !is_lost);
    }
}

#[test]
fn answers_from_another_group_are_not_counted() {
    let foreign = |identity| {
        Some(Answer {
            record: Record { identity, ..Record::new(Membership::Member, 3) },
            ..member_answer(9, (9, 9))
        })
    };
    for (identity, mismatch) in [
        (Identity { group: Some(8), servers: 3 }, Mismatch::Group { own: GROUP_ID, peers: 8 }),
        (
            Identity { group: Some(GROUP_ID), servers: 5 },
            Mismatch::PeersSize { listed: 3, peers: 5 },
        ),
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
        recovery.handle_state_reply(asked_at, 1, answer, &mut core, Time::ZERO);
    }
    assert!(recovery.has_found(1, 99));
}
