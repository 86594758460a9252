//! Requests that the network delivers twice.

use super::*;

/// Checks that a leader is not accused of lacking a vote that it has received.
///
/// A voter grants the vote and then refuses the duplicate request.
#[test]
fn either_answer_may_reach_the_candidate() {
    let mut run = RefereedGroup::new();
    let call = run.ask(0, 2, &Vote { term: 1, last_log_index: 0, last_log_term: 0 });
    run.see(Seen::Answers { call, reply: &Voted { term: 1, vote_granted: true } });
    run.see(Seen::Arrives { call, to: 2 });
    run.see(Seen::Answers { call, reply: &Voted { term: 1, vote_granted: false } });
    run.see(Seen::Returns { call });
    run.see(Seen::Leads { server: 0, term: 1 });
    assert_eq!(run.found, []);
}
