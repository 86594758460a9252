//! Short runs that break a rule, and similar runs that do not.

use super::*;

/// A run and the rule that it breaks, or `None` if it only appears to break one.
pub(super) type RunWithExpectedRule = (Option<Rule>, fn(&mut RefereedGroup));

/// Runs about voting and leadership.
const ELECTION_RUNS: &[RunWithExpectedRule] = &[
    (Some(Rule::OldCandidate), |run| {
        run.elect(0, 3, (0, 0));
        run.elect(1, 2, (0, 0));
    }),
    (Some(Rule::StoredTerm), |run| {
        run.elect(0, 3, (0, 0));
        run.observe_crash(0);
        run.exchange_vote(0, 1, 3, false);
    }),
    (None, |run| {
        run.elect(0, 3, (0, 0));
        run.observe_crash(0);
        run.exchange_vote(0, 1, 4, false);
    }),
    (Some(Rule::StepDown), |run| {
        run.elect(0, 3, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(3, (0, 0), &[], 0), true);
        run.exchange_append_entries(0, 1, &append_request(4, (0, 0), &[], 0), true);
    }),
    (Some(Rule::EntryBefore), |run| {
        run.elect(0, 3, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(3, (0, 0), &[3], 0), true);
        run.deliver_request(0, 1, &append_request(3, (1, 0), &[], 0));
    }),
    // On real threads, the voter can crash while its vote is being sent.
    (None, |run| {
        let call =
            run.deliver_request(0, 2, &Vote { term: 3, last_log_index: 0, last_log_term: 0 });
        run.observe_crash(2);
        run.observe(Observation::Answers { call, reply: &Voted { term: 3, vote_granted: true } });
        run.observe(Observation::Returns { call });
        run.exchange_append_entries(0, 1, &append_request(3, (0, 0), &[], 0), true);
    }),
    (Some(Rule::Majority), |run| {
        run.exchange_vote(0, 2, 3, false);
        run.exchange_append_entries(0, 1, &append_request(3, (0, 0), &[], 0), true);
    }),
    (Some(Rule::OldLeader), |run| {
        run.elect(0, 1, (0, 0));
        run.elect(1, 2, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
    }),
    (Some(Rule::UpToDate), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.elect(1, 2, (1, 1));
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.elect(1, 2, (1, 2));
    }),
];

/// Runs about which entries stay in a log.
const LOG_RUNS: &[RunWithExpectedRule] = &[
    // A request of the old leader is sent late, after the new leader's snapshot has arrived.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
        run.elect(1, 2, (1, 1));
        let snapshot = Install { term: 2, last_included_index: 3, last_included_term: 2 };
        run.exchange(1, 0, &snapshot, &Installed { term: 2 });
        run.deliver_request(0, 2, &append_request(1, (0, 0), &[1, 1, 1], 0));
        run.exchange_append_entries(1, 0, &append_request(2, (3, 2), &[2], 0), true);
    }),
    (Some(Rule::KeepEntries), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.exchange(
            1,
            0,
            &Vote { term: 3, last_log_index: 1, last_log_term: 1 },
            &Voted { term: 3, vote_granted: false },
        );
    }),
    (Some(Rule::StoredLog), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.observe_crash(1);
        run.exchange(
            1,
            0,
            &Vote { term: 3, last_log_index: 1, last_log_term: 1 },
            &Voted { term: 3, vote_granted: false },
        );
    }),
    (Some(Rule::EntryBefore), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[], 0), true);
        run.exchange_append_entries(0, 2, &append_request(1, (3, 1), &[1], 0), true);
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[], 0), true);
        run.exchange_append_entries(0, 2, &append_request(1, (3, 1), &[], 0), true);
    }),
    (Some(Rule::Conflict), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1], 0), true);
        run.elect(1, 2, (1, 1));
        run.exchange_append_entries(1, 0, &append_request(2, (0, 0), &[2], 0), false);
    }),
];

/// Runs about committing entries.
const COMMIT_RUNS: &[RunWithExpectedRule] = &[
    // A follower learns of commits by a snapshot, and then leads.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1, 1], 0), true);
        run.observe_apply(0, 1, 0);
        run.exchange_append_entries(0, 2, &append_request(1, (2, 1), &[], 2), true);
        let snapshot = Install { term: 1, last_included_index: 2, last_included_term: 1 };
        run.exchange(0, 1, &snapshot, &Installed { term: 1 });
        run.observe_apply(1, 2, 0);
        run.elect(1, 2, (2, 1));
        run.exchange_append_entries(1, 2, &append_request(2, (2, 1), &[2], 2), true);
        run.exchange_append_entries(1, 2, &append_request(2, (3, 2), &[], 3), true);
    }),
    // The follower that completes the majority accepts only a snapshot, and no entries.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.deliver_request(0, 2, &append_request(1, (0, 0), &[1], 0));
        let snapshot = Install { term: 1, last_included_index: 1, last_included_term: 1 };
        run.exchange(0, 1, &snapshot, &Installed { term: 1 });
        run.deliver_request(0, 2, &append_request(1, (1, 1), &[], 1));
    }),
    // A reply signals success by having no conflict.
    (None, |run| {
        /// A reply to AppendEntries that has no `success` field.
        #[derive(Serialize)]
        struct Fits {
            term: u64,
            conflict: Option<u64>,
        }
        run.elect(0, 1, (0, 0));
        run.exchange(0, 1, &append_request(1, (0, 0), &[1], 0), &Fits { term: 1, conflict: None });
        run.observe_apply(0, 1, 0);
    }),
    // The entries are of an older term than their request.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.deliver_request(0, 1, &append_request(1, (0, 0), &[1], 0));
        run.elect(0, 2, (1, 1));
        run.exchange_append_entries(0, 2, &append_request(2, (0, 0), &[1, 2], 0), true);
        run.exchange_append_entries(0, 2, &append_request(2, (2, 2), &[], 2), true);
        run.observe_apply(2, 1, 0);
    }),
    (Some(Rule::Replicated), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), false);
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 1), true);
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
        run.exchange_append_entries(0, 2, &append_request(1, (1, 1), &[], 1), true);
        run.observe_apply(2, 1, 0);
        run.observe_apply(0, 1, 0);
    }),
    (Some(Rule::OwnTerm), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[], 0), true);
        run.elect(0, 2, (1, 1));
        run.exchange_append_entries(0, 1, &append_request(2, (0, 0), &[1], 0), true);
        run.exchange_append_entries(0, 1, &append_request(2, (1, 1), &[], 1), true);
    }),
    (Some(Rule::FollowerCommit), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
        run.observe_apply(2, 1, 0);
    }),
    (Some(Rule::Conflict), |run| {
        run.elect(0, 1, (0, 0));
        let mut sent = append_request(1, (0, 0), &[1, 1], 0);
        sent.entries[1].command = 1;
        run.exchange_append_entries(0, 2, &sent, true);
        run.exchange_append_entries(0, 2, &append_request(1, (2, 1), &[], 2), true);
        run.observe_apply(2, 1, 0);
        run.observe_apply(2, 2, 7);
    }),
    (Some(Rule::AppendOnly), |run| {
        run.elect(0, 1, (0, 0));
        run.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
        let mut other = append_request(1, (0, 0), &[1], 0);
        other.entries[0].command = 1;
        run.exchange_append_entries(0, 1, &other, true);
    }),
];

/// Returns all runs in this file.
pub(super) fn all_runs() -> Vec<RunWithExpectedRule> {
    [ELECTION_RUNS, LOG_RUNS, COMMIT_RUNS].concat()
}

/// Checks that each rule has a run that breaks it and a run that nearly does.
///
/// The test uses groups of three, in which server 0 is the first leader.
#[test]
fn each_rule_can_be_broken() {
    for (number, (rule, run)) in all_runs().into_iter().enumerate() {
        let mut watched = RefereedGroup::new();
        run(&mut watched);
        let found = watched.found.first();
        assert_eq!(found.map(|finding| finding.rule), rule, "run {number}: {found:?}");
    }
}
