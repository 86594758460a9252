//! Tests that suspicions are reported only after a test has failed.

use super::*;

/// A leader sends the same snapshot repeatedly. If `is_refused`, the entries after it are rejected
/// each time.
fn resend_the_same_snapshot(run: &mut RefereedGroup, is_refused: bool) {
    run.elect(0, 1, (0, 0));
    for _ in 0..3 {
        let snapshot = Install { term: 1, last_included_index: 5, last_included_term: 1 };
        run.exchange(0, 2, &snapshot, &Installed { term: 1 });
        if is_refused {
            run.exchange_append_entries(0, 2, &append_request(1, (5, 1), &[], 0), false);
        }
        run.calls += 100;
    }
}

/// A follower rejects thirty requests, each of which starts `step` entries before the previous one.
fn reject_thirty_append_requests(run: &mut RefereedGroup, step: u64) {
    run.elect(0, 2, (99, 1));
    (0..30).for_each(|count| {
        run.exchange_append_entries(
            0,
            2,
            &append_request(2, (99 - count * step, 1), &[], 0),
            false,
        );
    });
}

/// Server 0 has three entries of term 1 and receives a snapshot up to entry 2 from the leader of
/// term 2. That entry has term 2 in the leader's log, but the snapshot claims `term`.
fn deliver_conflicting_snapshot(run: &mut RefereedGroup, term: u64) {
    run.elect(0, 1, (0, 0));
    run.deliver_request(0, 1, &append_request(1, (0, 0), &[1, 1, 1], 0));
    run.elect(1, 2, (0, 0));
    run.exchange_append_entries(1, 2, &append_request(2, (0, 0), &[2, 2], 0), true);
    let snapshot = Install { term: 2, last_included_index: 2, last_included_term: term };
    run.exchange(1, 0, &snapshot, &Installed { term: 2 });
}

/// Server 0 asks both others for their votes, with a log that ends at this index and term.
fn request_votes(run: &mut RefereedGroup, (last_log_index, last_log_term): (u64, u64)) {
    run.calls += 200;
    for to in [1, 2] {
        run.deliver_request(0, to, &Vote { term: 3, last_log_index, last_log_term });
    }
}

/// Servers 0 and 1 stand for election in one term after another, and get no replies. In each term,
/// server 1 begins about this many milliseconds after server 0.
fn stand_for_election(run: &mut RefereedGroup, delays: [u64; 6]) {
    for (term, delay) in (1..).zip(delays) {
        run.calls = 200 * term;
        for (from, others) in [(0, [1, 2]), (1, [0, 2])] {
            for to in others {
                run.deliver_request(from, to, &Vote { term, last_log_index: 0, last_log_term: 0 });
            }
            run.calls += delay;
        }
    }
}

/// A test case with three parts: the rule that should explain the failure, the time of the failure
/// in milliseconds, and the function that sends the messages.
type RunWithExpectedSuspicion = (Option<Rule>, u64, fn(&mut RefereedGroup));

/// Runs in which the test fails, each with the rule, if any, that the referee should name as the
/// likely cause.
const FAILING_RUNS: &[RunWithExpectedSuspicion] = &[
    (None, 500, |run| run.elect(0, 1, (0, 0))),
    (Some(Rule::BackUp), 500, |run| reject_thirty_append_requests(run, 1)),
    (None, 500, |run| reject_thirty_append_requests(run, 2)),
    (Some(Rule::EntryBefore), 500, |run| deliver_conflicting_snapshot(run, 7)),
    (Some(Rule::DiscardLog), 500, |run| {
        deliver_conflicting_snapshot(run, 2);
        request_votes(run, (3, 1));
    }),
    (None, 500, |run| {
        deliver_conflicting_snapshot(run, 2);
        request_votes(run, (2, 2));
    }),
    (Some(Rule::FreeVote), 500, |run| {
        run.exchange_vote(0, 2, 3, false);
        run.exchange_vote(0, 2, 4, false);
    }),
    // The voter is a candidate itself, and sends its own requests for votes a moment later.
    (None, 500, |run| {
        for term in [3, 4] {
            run.exchange_vote(0, 2, term, false);
            run.exchange_vote(0, 1, term, true);
            run.exchange_vote(2, 0, term, false);
            run.exchange_vote(2, 1, term, false);
        }
    }),
    // The voter may have crashed as a candidate.
    (None, 500, |run| {
        for term in [3, 4] {
            run.observe_crash(2);
            run.exchange_vote(0, 1, term, true);
            run.exchange_vote(0, 2, term, false);
        }
    }),
    // The voter has voted for a rival, but the reply was never sent.
    (None, 500, |run| {
        for term in [3, 4] {
            for to in [0, 2] {
                run.deliver_request(1, to, &Vote { term, last_log_index: 0, last_log_term: 0 });
            }
            run.exchange_vote(0, 1, term, false);
            run.exchange_vote(0, 2, term, false);
        }
    }),
    // A leader may have saved entries that it has not sent before its crash.
    (None, 500, |run| {
        run.elect(1, 1, (0, 0));
        run.exchange_append_entries(1, 2, &append_request(1, (0, 0), &[], 0), true);
        run.observe_crash(1);
        run.exchange_vote(0, 1, 3, false);
        run.exchange_vote(0, 1, 4, false);
        run.exchange_vote(0, 2, 4, false);
    }),
    // A follower's log is fully known, so its refusals are suspicious.
    (Some(Rule::FreeVote), 500, |run| {
        run.elect(1, 1, (0, 0));
        run.exchange_append_entries(1, 2, &append_request(1, (0, 0), &[], 0), true);
        run.exchange_vote(0, 2, 3, false);
        run.exchange_vote(0, 2, 4, false);
    }),
    (Some(Rule::PutOff), 500, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[], 0), true);
        run.elect(1, 2, (0, 0));
    }),
    (Some(Rule::BackUp), 500, |run| {
        run.elect(0, 1, (0, 0));
        for _ in 0..3 {
            run.exchange_append_entries(0, 2, &append_request(1, (5, 1), &[], 0), false);
            run.calls += 100;
        }
    }),
    // The refusal may be a late reply to a request that was sent before the leader backed up.
    (None, 500, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (5, 1), &[], 0), false);
        for _ in 0..3 {
            run.calls += 100;
            run.deliver_request(0, 2, &append_request(1, (5, 1), &[], 0));
        }
    }),
    (Some(Rule::BackUp), 500, |run| resend_the_same_snapshot(run, false)),
    (None, 500, |run| resend_the_same_snapshot(run, true)),
    (Some(Rule::StepDown), 1500, |run| {
        run.elect(0, 1, (0, 0));
        let request = append_request(1, (0, 0), &[], 0);
        run.exchange(0, 1, &request, &Appended { term: 2, success: false });
        run.calls += 1000;
        run.exchange(0, 1, &request, &Appended { term: 2, success: false });
    }),
    (Some(Rule::Random), 1400, |run| stand_for_election(run, [0; 6])),
    // If nobody votes, random timeouts also expire close together in some terms.
    (None, 1400, |run| stand_for_election(run, [0, 90, 30, 5, 120, 20])),
    (None, 1400, |run| stand_for_election(run, [0, 25, 10, 35, 5, 20])),
    (Some(Rule::AskAll), 500, |run| run.exchange_vote(0, 2, 1, false)),
    (Some(Rule::Timeout), 5000, |run| run.observe(Observation::Starts { server: 1 })),
    (Some(Rule::Apply), 5000, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.exchange_append_entries(0, 2, &append_request(1, (2, 1), &[], 2), true);
        run.observe_apply(2, 1, 0);
    }),
];

/// Checks that suspicious behaviour is reported when a test fails, and only then.
///
/// The test uses runs that end in a failure.
#[test]
fn suspicious_behaviour_is_reported_only_when_a_test_fails() {
    for (number, (rule, at, run)) in FAILING_RUNS.iter().enumerate() {
        let mut watched = RefereedGroup::new();
        run(&mut watched);
        let found = watched.referee.likely_cause_of_failure(Duration::from_millis(*at));
        assert_eq!(found.as_ref().map(|finding| finding.rule), *rule, "run {number}: {found:?}");
        assert_eq!(watched.found, [], "nobody is accused");
    }
}

#[test]
fn a_follower_is_not_suspected_if_the_leader_gives_a_term_to_index_0() {
    let mut run = RefereedGroup::new();
    run.elect(0, 1, (0, 0));
    run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
    run.exchange_append_entries(0, 2, &append_request(1, (0, 1), &[], 0), true);
    let found = run.referee.likely_cause_of_failure(Duration::from_millis(500));
    assert!(found.as_ref().is_none_or(|finding| finding.server != 2), "{found:?}");
}

/// A server that begins elections but drops its calls sends as little as one without a timer.
#[test]
fn a_silent_server_is_not_said_to_have_begun_no_election() {
    let mut watched = RefereedGroup::new();
    watched.observe(Observation::Starts { server: 1 });
    let found = watched.referee.likely_cause_of_failure(Duration::from_secs(5));
    let why = found.expect("the silence is suspicious").why;
    assert!(why.contains("has sent no request for a vote") && !why.contains("election"), "{why}");
}

#[test]
fn a_voter_is_not_suspected_for_refusing_an_impossible_request() {
    let mut run = RefereedGroup::new();
    run.elect(1, 1, (0, 0));
    run.exchange_append_entries(1, 2, &append_request(1, (0, 0), &[], 0), true);
    for term in [3, 4] {
        let request = Vote { term, last_log_index: 1, last_log_term: 0 };
        run.exchange(0, 2, &request, &Voted { term, vote_granted: false });
    }
    let found = run.referee.likely_cause_of_failure(Duration::from_millis(500));
    let why = found.expect("the request is suspicious").why;
    assert!(why.contains("server 0 asks for votes with last index 1 and last term 0"), "{why}");
}
