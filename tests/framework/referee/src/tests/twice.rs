//! Requests that the network delivers twice.

use super::*;

/// Checks that a leader is not accused of lacking a vote that it has received.
///
/// A voter grants the vote and then refuses the duplicate request.
#[test]
fn a_vote_counts_even_if_its_duplicated_request_is_refused() {
    let mut run = RefereedGroup::new();
    let call = run.deliver_request(0, 2, &Vote { term: 1, last_log_index: 0, last_log_term: 0 });
    run.observe(Observation::Answers { call, reply: &Voted { term: 1, vote_granted: true } });
    run.observe(Observation::Arrives { call, to: 2 });
    run.observe(Observation::Answers { call, reply: &Voted { term: 1, vote_granted: false } });
    run.observe(Observation::Returns { call });
    run.observe(Observation::Leads { server: 0, term: 1 });
    assert_eq!(run.found, []);
}
