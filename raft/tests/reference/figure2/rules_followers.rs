//! *Rules for Servers*: *Followers*.

use std::collections::BTreeSet;

use raft::{
    Time,
    state::{Core, Saved},
    timing::ELECTION_TIMEOUT,
};

use super::helpers::*;

const ONE_MICROSECOND: Time = Time::from_micros(1);

/// A time before any election timeout that started at time zero can expire.
const BEFORE_TIMEOUT: Time = ELECTION_TIMEOUT.start.checked_sub(ONE_MICROSECOND).unwrap();

/// Returns whether `event` resets the follower's election timer.
fn resets_timer(mut server: Core, event: impl FnOnce(&mut Core)) -> bool {
    let before = server.next_deadline();
    event(&mut server);
    let after = server.next_deadline();
    assert!(after == before || ELECTION_TIMEOUT.contains(&(after - BEFORE_TIMEOUT)), "{after:?}");
    after > before
}

/// §5.2: a follower answers candidates and leaders, and sends nothing of its own.
#[test]
fn a_follower_replies_but_sends_no_requests() {
    let mut server = follower(1, &[]);
    server.tick(BEFORE_TIMEOUT);
    assert!(server.append_entries(append_request(1, (0, 0), &[1], 1), BEFORE_TIMEOUT).success);
    assert!(server.request_vote(vote_request(3, 2, (1, 1)), BEFORE_TIMEOUT).vote_granted);
    assert_eq!(take_requests(&mut server, BEFORE_TIMEOUT).len(), 0);
    assert_eq!(server.start(command(2, 2)), None);
    assert_eq!(log_terms(&server), [1]);
}

/// §5.2: a follower that receives nothing becomes a candidate when its election timeout elapses,
/// and not before.
#[test]
fn a_follower_that_hears_nothing_becomes_a_candidate() {
    let mut server = follower(1, &[]);
    let deadline = server.next_deadline();
    server.tick(deadline - ONE_MICROSECOND);
    assert_eq!(server.status().role, "follower");
    server.tick(deadline);
    assert_eq!(server.status().role, "candidate");
}

/// §5.2: election timeouts are chosen at random within the range, so that split votes are rare.
#[test]
fn election_timeouts_are_random() {
    let server = |seed| Core::new(ME, SERVER_COUNT, Saved::default(), seed, ELECTION_TIME);
    let timeouts: BTreeSet<_> =
        (0..100).map(|seed| server(seed).next_deadline() - ELECTION_TIME).collect();
    assert!(timeouts.len() > 90, "too many equal election timeouts among {timeouts:?}");
    assert!(timeouts.iter().all(|timeout| ELECTION_TIMEOUT.contains(timeout)));
    let spread = *timeouts.last().unwrap() - *timeouts.first().unwrap();
    assert!(spread > (ELECTION_TIMEOUT.end - ELECTION_TIMEOUT.start) * 8 / 10, "{spread:?}");
}

/// §5.2: each reset draws a new timeout.
#[test]
fn each_reset_draws_a_new_timeout() {
    let mut server = follower(1, &[]);
    let timeouts: BTreeSet<_> = (0..100)
        .map(|_| {
            server.append_entries(heartbeat(1, (0, 0), 0), ELECTION_TIME);
            server.next_deadline()
        })
        .collect();
    assert!(timeouts.len() > 90, "too many equal election timeouts among {timeouts:?}");
}

/// §5.2: an AppendEntries from the current leader resets the election timer.
#[test]
fn an_append_resets_the_election_timer() {
    assert!(resets_timer(follower(1, &[]), |server| {
        assert!(server.append_entries(heartbeat(1, (0, 0), 0), BEFORE_TIMEOUT).success);
    }));
}

/// §5.2: an AppendEntries from the current leader resets the timer even if the logs do not agree
/// yet.
#[test]
fn a_refused_append_resets_the_election_timer() {
    assert!(resets_timer(follower(1, &[]), |server| {
        assert!(!server.append_entries(heartbeat(1, (1, 1), 0), BEFORE_TIMEOUT).success);
    }));
}

/// §5.2, §7: a snapshot from the current leader resets the timer, even if it is not needed.
#[test]
fn a_snapshot_resets_the_election_timer() {
    for last in [(9, 1), (2, 1)] {
        assert!(resets_timer(follower_with_snapshot(1, (2, 1), &[]), |server| {
            server.install_snapshot(snapshot_request(1, last), BEFORE_TIMEOUT);
        }));
    }
}

/// §5.2: only the *current* leader resets the timer. An older leader does not.
#[test]
fn an_older_leader_does_not_reset_the_timer() {
    assert!(!resets_timer(follower(2, &[]), |server| {
        server.append_entries(heartbeat(1, (0, 0), 0), BEFORE_TIMEOUT);
    }));
    assert!(!resets_timer(follower(2, &[]), |server| {
        server.install_snapshot(snapshot_request(1, (9, 1)), BEFORE_TIMEOUT);
    }));
}

/// §5.2: granting a vote resets the timer, even when the same vote is granted again.
#[test]
fn granting_a_vote_resets_the_election_timer() {
    for last_vote in [false, true] {
        let mut server = follower(1, &[]);
        if last_vote {
            server.request_vote(vote_request(3, 1, (0, 0)), Time::ZERO);
        }
        assert!(resets_timer(server, |server| {
            assert!(server.request_vote(vote_request(3, 1, (0, 0)), BEFORE_TIMEOUT).vote_granted);
        }));
    }
}

/// §5.2: refusing a vote does not reset the timer, because a candidate that cannot win must not
/// keep others from trying.
#[test]
fn refusing_a_vote_does_not_reset_the_timer() {
    for term in [1, 2, 3] {
        assert!(!resets_timer(follower(2, &[2]), |server| {
            assert!(
                !server.request_vote(vote_request(3, term, (1, 1)), BEFORE_TIMEOUT).vote_granted
            );
        }));
    }
}

/// §5.2: a reply does not reset the timer, whatever its term.
#[test]
fn a_reply_does_not_reset_the_timer() {
    for term in [1, 2, 3] {
        assert!(!resets_timer(follower(2, &[]), |server| {
            server.request_vote_reply(3, 2, refused_vote(term), BEFORE_TIMEOUT);
        }));
    }
}
