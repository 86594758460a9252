//! Tests the optimisation at the end of §5.3: a leader finds the place where a follower's log
//! agrees with its own after at most one rejected AppendEntries per conflicting term, not per
//! entry.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use raft::{
    Index, Term, Time,
    install_snapshot::InstallSnapshotSent,
    log::Entry,
    ready::{Head, Message, Request},
    request_vote::RequestVoteReply,
    state::{Core, Saved},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};

const NOW: Time = Duration::from_secs(1);
const LEADER: usize = 0;
const FOLLOWER: usize = 1;
const VOTER: usize = 2;

/// Returns server `me` of three, in `term`. `log` lists the terms of its entries, of which the
/// first `dropped` are in a snapshot.
fn server_with_log(me: usize, term: Term, log: &[Term], dropped: usize) -> Core {
    let last_included_term = if dropped == 0 { 0 } else { log[dropped - 1] };
    let head = Head {
        current_term: term,
        voted_for: None,
        last_included_index: dropped as Index,
        last_included_term,
    };
    let entry =
        |(index, &term)| Entry { term, command: Bytes::from(format!("{index} of term {term}")) };
    let entries = log.iter().enumerate().skip(dropped).map(entry).collect();
    Core::new(me, 3, Saved { head, entries, snapshot: Bytes::new() }, 1, Time::ZERO)
}

/// Returns the leader of `term`, elected by the third server, which takes no further part.
fn leader_with_log(term: Term, log: &[Term], dropped: usize) -> Core {
    let mut leader = server_with_log(LEADER, term - 1, log, dropped);
    leader.tick(NOW);
    drop(leader.take_ready(NOW));
    leader.request_vote_reply(VOTER, term, RequestVoteReply { term, vote_granted: true }, NOW);
    assert_eq!(leader.state(), (term, true));
    leader
}

/// Delivers one request and its reply. Returns true if the follower rejected it.
fn deliver_and_check_rejected(leader: &mut Core, follower: &mut Core, message: Message) -> bool {
    let seq = message.seq;
    match message.request {
        Request::AppendEntries(args) => {
            let sent = args.sent(seq);
            let reply = follower.append_entries(args, NOW);
            leader.append_entries_reply(FOLLOWER, sent, reply, NOW);
            !reply.success
        }
        Request::InstallSnapshot(args) => {
            let (term, last_included_index) = (args.term, args.last_included_index);
            let reply = follower.install_snapshot(args, NOW);
            let sent = InstallSnapshotSent { term, last_included_index, seq };
            leader.install_snapshot_reply(FOLLOWER, sent, reply, NOW);
            false
        }
        Request::RequestVote(_) => panic!("the election is over"),
    }
}

/// Replicates the leader's log and one new command, and returns the number of rejected requests.
fn count_rejections_while_replicating(leader: &mut Core, follower: &mut Core) -> usize {
    leader.start(Bytes::from("the leader's own"));
    let mut rejected = 0;
    let mut requests = 0;
    while let Some(message) =
        leader.take_ready(NOW).messages.into_iter().find(|message| message.to == FOLLOWER)
    {
        rejected += usize::from(deliver_and_check_rejected(leader, follower, message));
        requests += 1;
        assert!(requests < 10_000, "the leader makes no progress");
    }
    assert_eq!(
        follower.log().last_index(),
        leader.log().last_index(),
        "the follower must have caught up with the leader"
    );
    for index in
        follower.status().first_index.max(leader.status().first_index)..=leader.log().last_index()
    {
        assert_eq!(follower.log().entry(index), leader.log().entry(index), "entry {index}");
    }
    rejected
}

/// Returns the number of distinct terms in `log` after its first `common` entries.
fn count_conflicting_terms(log: &[Term], common: usize) -> usize {
    log[common..].iter().collect::<BTreeSet<_>>().len()
}

/// Returns two logs that real servers could have. They share a prefix, and have no term in common
/// after it.
fn divergent_logs(rng: &mut SmallRng) -> (Vec<Term>, [Vec<Term>; 2]) {
    let mut common = Vec::new();
    let mut term = 1;
    for _ in 0..rng.random_range(0..5) {
        common.extend(vec![term; rng.random_range(1..20)]);
        term += rng.random_range(1..3);
    }
    let mut logs = [common.clone(), common.clone()];
    for term in term..term + rng.random_range(0..20) {
        // One term in eight has no entries in either log.
        if !rng.random_ratio(1, 8) {
            let length = if rng.random_ratio(1, 10) { 200 } else { rng.random_range(1..20) };
            logs[usize::from(rng.random::<bool>())].extend(vec![term; length]);
        }
    }
    (common, logs)
}

/// Figure 7: the leader of term 8 and its six possible followers.
#[test]
fn the_followers_of_figure_7_catch_up_with_few_rejections() {
    let followers: [(&[Term], usize); 6] = [
        (&[1, 1, 1, 4, 4, 5, 5, 6, 6], 1),
        (&[1, 1, 1, 4], 1),
        (&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6], 0),
        (&[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7], 0),
        (&[1, 1, 1, 4, 4, 4, 4], 1),
        (&[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3], 1),
    ];
    for (log, expected) in followers {
        let mut leader = leader_with_log(8, &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6], 0);
        assert_eq!(
            count_rejections_while_replicating(
                &mut leader,
                &mut server_with_log(FOLLOWER, 7, log, 0)
            ),
            expected,
            "{log:?}"
        );
    }
}

/// The worst case: the terms alternate between the two logs, so each rejection rules out only one
/// term on each side.
#[test]
fn logs_with_alternating_terms_need_one_rejection_per_term() {
    let [odd, even] = [1, 2]
        .map(|first| (first..=40).step_by(2).flat_map(|term| [term; 50]).collect::<Vec<Term>>());
    let rejected = count_rejections_while_replicating(
        &mut leader_with_log(41, &even, 0),
        &mut server_with_log(FOLLOWER, 40, &odd, 0),
    );
    assert_eq!(rejected, 20);
}

/// With random divergent logs, there is at most one rejection per conflicting term. The bound is
/// the smaller of two numbers: the leader's terms that the follower lacks, and the follower's terms
/// that must be deleted plus one for the leader's first attempt.
#[test]
fn at_most_one_rejection_per_conflicting_term() {
    let mut total = 0;
    for seed in 0..2000 {
        let mut rng = SmallRng::seed_from_u64(seed);
        let (common, [ours, theirs]) = divergent_logs(&mut rng);
        let most = count_conflicting_terms(&ours, common.len())
            .min(count_conflicting_terms(&theirs, common.len()) + 1);
        let term = 1 + ours.iter().chain(&theirs).max().copied().unwrap_or(1);
        let mut dropped = || if rng.random() { 0 } else { rng.random_range(0..=common.len()) };
        let (mut leader, mut follower) = (
            leader_with_log(term + 1, &ours, dropped()),
            server_with_log(FOLLOWER, term, &theirs, dropped()),
        );
        let rejected = count_rejections_while_replicating(&mut leader, &mut follower);
        assert!(
            rejected <= most,
            "seed {seed}: {rejected} rejections, limit {most}: {ours:?} against {theirs:?}"
        );
        total += rejected;
    }
    assert!(total > 2000, "the logs hardly differ: {total} rejections");
}
