//! Solutions whose messages have names of their own.

use super::*;

#[derive(Serialize)]
enum Own {
    Canvass { term: u64, tip: u64 },
    Push { term: u64, anchor: u64 },
    Transplant { term: u64, floor: u64 },
    PreVote { term: u64 },
}

#[derive(Serialize)]
struct Renamed {
    term: u64,
    #[serde(rename = "prev_log_index")]
    anchor: u64,
    #[serde(rename = "prev_log_term")]
    anchor_term: u64,
}

const LATER: Duration = Duration::from_secs(5);

fn started() -> Watched {
    let mut watched = Watched::new();
    (0..3).for_each(|server| watched.see(Seen::Starts { server }));
    watched
}

/// Goal: what is not understood is not held against a server, and the student hears of it. Method: a correct election and commit, with one request or
/// both under other names.
#[test]
fn a_solution_that_is_not_understood_is_not_accused() {
    for (are_votes_known, are_appends_known, unknown) in
        [(false, false, ": Canvass, Push. "), (true, false, ": Push. "), (false, true, ": Canvass. ")]
    {
        let mut watched = started();
        if are_votes_known {
            watched.elect(0, 1, (0, 0));
        } else {
            watched.exchange(0, 2, &Own::Canvass { term: 1, tip: 0 }, &Installed { term: 1 });
        }
        if are_appends_known {
            watched.send(0, 2, &append(1, (0, 0), &[1], 0), true);
        } else {
            watched.exchange(0, 2, &Own::Push { term: 1, anchor: 0 }, &Installed { term: 1 });
        }
        watched.apply(0, 1, 0);
        assert_eq!((watched.referee.explain(LATER), watched.found), (None, vec![]), "{unknown}");
        assert_eq!(watched.referee.broken(), None);
        let advice = watched.referee.not_understood().expect("it says so");
        assert!(advice.contains(unknown), "{advice}");
    }
}

#[test]
fn serde_gives_a_field_the_name_of_the_paper() {
    let mut watched = started();
    watched.elect(0, 1, (0, 0));
    let request = Renamed { term: 1, anchor: 0, anchor_term: 0 };
    watched.exchange(0, 2, &request, &Appended { term: 1, success: true });
    assert_eq!(watched.referee.not_understood(), None);
}

/// Goal: a further request may be a leader's, or a candidate's. Method: nothing else is sent for seconds.
#[test]
fn a_server_is_not_silent_while_it_exchanges_other_requests() {
    for request in [Own::Transplant { term: 1, floor: 9 }, Own::PreVote { term: 2 }] {
        let mut watched = started();
        watched.elect(0, 1, (0, 0));
        watched.send(0, 2, &append(1, (0, 0), &[], 0), true);
        watched.calls = 4900;
        for (from, to) in [(0, 1), (1, 2), (2, 0)] {
            watched.exchange(from, to, &request, &Installed { term: 1 });
        }
        assert_eq!((watched.referee.explain(LATER), watched.referee.not_understood()), (None, None));
        assert_eq!(watched.referee.explain(2 * LATER).map(|found| found.rule), Some(Rule::Timeout));
    }
}

/// Goal: a leader's log grows, whatever else has reached it. Method: servers greet each other first, as real ones do; the first follower leads later.
#[test]
fn a_further_request_leaves_no_wrong_end_of_the_log() {
    let mut watched = started();
    watched.exchange(0, 1, &Own::Transplant { term: 0, floor: 0 }, &Installed { term: 0 });
    watched.elect(0, 1, (0, 0));
    watched.send(0, 1, &append(1, (0, 0), &[1], 0), true);
    watched.elect(1, 2, (1, 1));
    watched.send(1, 0, &append(2, (1, 1), &[2], 0), true);
    watched.elect(0, 3, (2, 2));
    watched.send(0, 1, &append(3, (2, 2), &[3], 0), true);
    assert_eq!(watched.found, []);
}
