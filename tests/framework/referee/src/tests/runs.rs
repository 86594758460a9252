//! Short runs that break a rule, and similar runs that do not.

use super::*;

/// A run and the rule that it breaks, or `None` if it only appears to break one.
pub(super) type Run = (Option<Rule>, fn(&mut RefereedGroup));

/// Runs about voting and leadership.
const VOTES: &[Run] = &[
    (Some(Rule::OldCandidate), |run| {
        run.elect(0, 3, (0, 0));
        run.elect(1, 2, (0, 0));
    }),
    (Some(Rule::StoredTerm), |run| {
        run.elect(0, 3, (0, 0));
        run.crash(0);
        run.vote(0, 1, 3, false);
    }),
    (None, |run| {
        run.elect(0, 3, (0, 0));
        run.crash(0);
        run.vote(0, 1, 4, false);
    }),
    (Some(Rule::StepDown), |run| {
        run.elect(0, 3, (0, 0));
        run.send(0, 1, &append(3, (0, 0), &[], 0), true);
        run.send(0, 1, &append(4, (0, 0), &[], 0), true);
    }),
    (Some(Rule::EntryBefore), |run| {
        run.elect(0, 3, (0, 0));
        run.send(0, 1, &append(3, (0, 0), &[3], 0), true);
        run.ask(0, 1, &append(3, (1, 0), &[], 0));
    }),
    // On real threads, the voter can crash while its vote is being sent.
    (None, |run| {
        let call = run.ask(0, 2, &Vote { term: 3, last_log_index: 0, last_log_term: 0 });
        run.crash(2);
        run.see(Seen::Answers { call, reply: &Voted { term: 3, vote_granted: true } });
        run.see(Seen::Returns { call });
        run.send(0, 1, &append(3, (0, 0), &[], 0), true);
    }),
    (Some(Rule::Majority), |run| {
        run.vote(0, 2, 3, false);
        run.send(0, 1, &append(3, (0, 0), &[], 0), true);
    }),
    (Some(Rule::OldLeader), |run| {
        run.elect(0, 1, (0, 0));
        run.elect(1, 2, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), true);
    }),
    (Some(Rule::UpToDate), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1, 1], 0), true);
        run.elect(1, 2, (1, 1));
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1, 1], 0), true);
        run.elect(1, 2, (1, 2));
    }),
];

/// Runs about which entries stay in a log.
const LOGS: &[Run] = &[
    // A request of the old leader is sent late, after the new leader's snapshot has arrived.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), true);
        run.elect(1, 2, (1, 1));
        let snapshot = Install { term: 2, last_included_index: 3, last_included_term: 2 };
        run.exchange(1, 0, &snapshot, &Installed { term: 2 });
        run.ask(0, 2, &append(1, (0, 0), &[1, 1, 1], 0));
        run.send(1, 0, &append(2, (3, 2), &[2], 0), true);
    }),
    (Some(Rule::KeepEntries), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 1, &append(1, (0, 0), &[1, 1], 0), true);
        run.exchange(
            1,
            0,
            &Vote { term: 3, last_log_index: 1, last_log_term: 1 },
            &Voted { term: 3, vote_granted: false },
        );
    }),
    (Some(Rule::StoredLog), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 1, &append(1, (0, 0), &[1, 1], 0), true);
        run.crash(1);
        run.exchange(
            1,
            0,
            &Vote { term: 3, last_log_index: 1, last_log_term: 1 },
            &Voted { term: 3, vote_granted: false },
        );
    }),
    (Some(Rule::EntryBefore), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[], 0), true);
        run.send(0, 2, &append(1, (3, 1), &[1], 0), true);
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[], 0), true);
        run.send(0, 2, &append(1, (3, 1), &[], 0), true);
    }),
    (Some(Rule::Conflict), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 1, &append(1, (0, 0), &[1], 0), true);
        run.elect(1, 2, (1, 1));
        run.send(1, 0, &append(2, (0, 0), &[2], 0), false);
    }),
];

/// Runs about committing entries.
const COMMITS: &[Run] = &[
    // A follower learns of commits by a snapshot, and then leads.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1, 1], 0), true);
        run.apply(0, 1, 0);
        run.send(0, 2, &append(1, (2, 1), &[], 2), true);
        let snapshot = Install { term: 1, last_included_index: 2, last_included_term: 1 };
        run.exchange(0, 1, &snapshot, &Installed { term: 1 });
        run.apply(1, 2, 0);
        run.elect(1, 2, (2, 1));
        run.send(1, 2, &append(2, (2, 1), &[2], 2), true);
        run.send(1, 2, &append(2, (3, 2), &[], 3), true);
    }),
    // The follower that completes the majority accepts only a snapshot, and no entries.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.ask(0, 2, &append(1, (0, 0), &[1], 0));
        let snapshot = Install { term: 1, last_included_index: 1, last_included_term: 1 };
        run.exchange(0, 1, &snapshot, &Installed { term: 1 });
        run.ask(0, 2, &append(1, (1, 1), &[], 1));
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
        run.exchange(0, 1, &append(1, (0, 0), &[1], 0), &Fits { term: 1, conflict: None });
        run.apply(0, 1, 0);
    }),
    // The entries are of an older term than their request.
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.ask(0, 1, &append(1, (0, 0), &[1], 0));
        run.elect(0, 2, (1, 1));
        run.send(0, 2, &append(2, (0, 0), &[1, 2], 0), true);
        run.send(0, 2, &append(2, (2, 2), &[], 2), true);
        run.apply(2, 1, 0);
    }),
    (Some(Rule::Replicated), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), false);
        run.send(0, 2, &append(1, (0, 0), &[1], 1), true);
    }),
    (None, |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), true);
        run.send(0, 2, &append(1, (1, 1), &[], 1), true);
        run.apply(2, 1, 0);
        run.apply(0, 1, 0);
    }),
    (Some(Rule::OwnTerm), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 1, &append(1, (0, 0), &[], 0), true);
        run.elect(0, 2, (1, 1));
        run.send(0, 1, &append(2, (0, 0), &[1], 0), true);
        run.send(0, 1, &append(2, (1, 1), &[], 1), true);
    }),
    (Some(Rule::FollowerCommit), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), true);
        run.apply(2, 1, 0);
    }),
    (Some(Rule::Conflict), |run| {
        run.elect(0, 1, (0, 0));
        let mut sent = append(1, (0, 0), &[1, 1], 0);
        sent.entries[1].command = 1;
        run.send(0, 2, &sent, true);
        run.send(0, 2, &append(1, (2, 1), &[], 2), true);
        run.apply(2, 1, 0);
        run.apply(2, 2, 7);
    }),
    (Some(Rule::AppendOnly), |run| {
        run.elect(0, 1, (0, 0));
        run.send(0, 2, &append(1, (0, 0), &[1], 0), true);
        let mut other = append(1, (0, 0), &[1], 0);
        other.entries[0].command = 1;
        run.send(0, 1, &other, true);
    }),
];

/// Returns all runs in this file.
pub(super) fn all() -> Vec<Run> {
    [VOTES, LOGS, COMMITS].concat()
}

/// Checks that each rule has a run that breaks it and a run that nearly does.
///
/// The test uses groups of three, in which server 0 is the first leader.
#[test]
fn each_rule_can_be_broken() {
    for (number, (rule, run)) in all().into_iter().enumerate() {
        let mut watched = RefereedGroup::new();
        run(&mut watched);
        let found = watched.found.first();
        assert_eq!(found.map(|finding| finding.rule), rule, "run {number}: {found:?}");
    }
}
