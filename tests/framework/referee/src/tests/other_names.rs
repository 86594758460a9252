//! Tests with solutions whose messages use other names than the paper's.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use labgob::fields::{Reader, Value};

use super::*;

/// A message in which a fifth of the fields, chosen by a seed, have unrecognizable names.
pub(super) struct MessageWithRenamedFields<'a, T>(pub(super) &'a T, pub(super) Option<u64>);

/// A reader that passes a message on to `reader`, but renames some of its fields.
struct FieldRenamingReader<'a> {
    reader: &'a mut dyn Reader,
    choice: (u64, &'static str),
    depth: usize,
}

impl<T: Serialize> Contents for MessageWithRenamedFields<'_, T> {
    fn read(&self, reader: &mut dyn Reader) {
        match self.1 {
            Some(seed) => {
                self.0.read(&mut FieldRenamingReader {
                    reader,
                    choice: (seed, std::any::type_name::<T>()),
                    depth: 0,
                });
            }
            None => self.0.read(reader),
        }
    }
}

impl FieldRenamingReader<'_> {
    /// Returns an unrecognizable name for a fifth of the fields, and `name` for the others.
    fn possibly_renamed(&self, name: &'static str) -> &'static str {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let is_hidden = hasher.hash_one((self.choice, self.depth, name)).is_multiple_of(5);
        if is_hidden && !name.is_empty() { "own" } else { name }
    }
}

impl Reader for FieldRenamingReader<'_> {
    fn value(&mut self, name: &'static str, value: Value<'_>) {
        self.reader.value(self.possibly_renamed(name), value);
    }

    fn begin(&mut self, name: &'static str, is_list: bool) {
        self.reader.begin(self.possibly_renamed(name), is_list);
        self.depth += 1;
    }

    fn end(&mut self) {
        self.depth -= 1;
        self.reader.end();
    }
}

/// Requests of a solution that does not use the paper's names.
#[derive(Serialize)]
enum Own {
    Canvass { term: u64, tip: u64 },
    Push { term: u64, anchor: u64 },
    Transplant { term: u64, floor: u64 },
    PreVote { term: u64 },
}

/// A request whose fields get the paper's names only through `#[serde(rename)]`.
#[derive(Serialize)]
struct Renamed {
    term: u64,
    #[serde(rename = "prev_log_index")]
    anchor: u64,
    #[serde(rename = "prev_log_term")]
    anchor_term: u64,
}

/// A time at which any election timeout that began at the start of the run has expired.
const AFTER_ALL_ELECTION_TIMEOUTS: Duration = Duration::from_secs(5);

/// Returns a group in which all three servers have started.
fn group_of_started_servers() -> RefereedGroup {
    let mut watched = RefereedGroup::new();
    (0..3).for_each(|server| watched.observe(Observation::Starts { server }));
    watched
}

/// Checks that unreadable messages are not held against a server, and the student is told about
/// them.
///
/// The test runs a correct election and commit, with one or both requests renamed.
#[test]
fn unrecognized_requests_produce_advice_but_no_finding() {
    for (are_votes_known, are_appends_known, unknown) in [
        (false, false, "Canvass; the request Push. "),
        (true, false, ": the request Push. "),
        (false, true, ": the request Canvass. "),
    ] {
        let mut watched = group_of_started_servers();
        if are_votes_known {
            watched.elect(0, 1, (0, 0));
        } else {
            watched.exchange(0, 2, &Own::Canvass { term: 1, tip: 0 }, &Installed { term: 1 });
        }
        if are_appends_known {
            watched.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[1], 0), true);
        } else {
            watched.exchange(0, 2, &Own::Push { term: 1, anchor: 0 }, &Installed { term: 1 });
        }
        watched.observe_apply(0, 1, 0);
        assert_eq!(
            (watched.referee.likely_cause_of_failure(AFTER_ALL_ELECTION_TIMEOUTS), watched.found),
            (None, vec![]),
            "{unknown}"
        );
        assert_eq!(watched.referee.first_broken_rule(), None);
        let advice = watched.referee.unrecognized_messages_advice().expect("it says so");
        assert!(advice.contains(unknown), "{advice}");
    }
}

/// Checks that a correct Raft is never accused, whichever fields are renamed.
///
/// The test repeats every correct run with 2,000 choices of renamed fields.
#[test]
fn renamed_fields_never_cause_a_false_accusation() {
    for (number, (_, run)) in
        runs::all_runs().into_iter().enumerate().filter(|(_, (rule, _))| rule.is_none())
    {
        for seed in 0..2000 {
            let mut watched = RefereedGroup { hidden: Some(seed), ..RefereedGroup::new() };
            run(&mut watched);
            assert_eq!(
                watched.found,
                [],
                "run {number}, seed {seed}: {:?}",
                watched.referee.unrecognized_messages_advice()
            );
        }
    }
}

/// Checks that the student is told which field to rename, and until then no server is suspected.
///
/// The test uses messages in trace form, each with one fault, and Lab 2A messages, which may
/// legitimately lack fields.
#[test]
fn a_field_with_an_unrecognized_name_is_reported() {
    // The fields of a complete AppendEntries request, as a trace records them.
    let complete =
        "term=1 leader_id=0 prev_log_index=0 prev_log_term=0 entries[(term=1)] leader_commit=0";
    let (yes, entry) = ("term=1 success=true", "entries[(term=1)]");
    for (method, request, reply, unread) in [
        ("push", complete, yes, None),
        ("push", complete, "term=1 conflict=- hint=0", None),
        ("append_entries", "term=1 boss=0", "term=1", None),
        ("push", complete, "term=1 fine=true", Some("success in the reply to AppendEntries")),
        ("push", complete, "epoch=1 success=true", Some("term in the reply to AppendEntries")),
        (
            "push",
            &complete.replace(entry, "entries[(born=1)]"),
            yes,
            Some("term of an entry in push"),
        ),
        ("push", &complete.replace(entry, "items[(term=1)]"), yes, Some("entries in push")),
        ("push", &complete.replace("leader_commit", "safe"), yes, Some("leader_commit in push")),
        ("heartbeat", "term=1 boss=0", "term=1 id=2", None),
        (
            "append",
            "term=1 before=0 prev_log_term=0 entries[] leader_commit=0",
            yes,
            Some("prev_log_index, prev_log_term in append"),
        ),
        (
            "append",
            "term=1 last_index=0 last_term=0 entries[] leader_commit=0",
            yes,
            Some("prev_log_index, prev_log_term in append"),
        ),
        (
            "append",
            "term=1 prev_index=0 prev_term=0 items[] leader_commit=0",
            yes,
            Some("entries in append"),
        ),
        (
            "append",
            "term=1 prev_index=0 prev_term=0 entries[(term=1)] safe=0",
            yes,
            Some("leader_commit in append"),
        ),
        (
            "vote",
            "term=1 who=0",
            "term=1 yes=true",
            Some("vote_granted in the reply to RequestVote"),
        ),
        (
            "vote",
            "term=1 who=0 tip=0 era=0",
            "term=1 granted=true",
            Some("last_log_index, last_log_term in vote"),
        ),
    ] {
        assert_unrecognized_fields(method, request, reply, unread);
    }
}

/// Shows the referee one request and its reply, and asserts which fields it reports as
/// unrecognized.
fn assert_unrecognized_fields(method: &str, request: &str, reply: &str, unread: Option<&str>) {
    let mut watched = group_of_started_servers();
    watched.elect(0, 1, (0, 0));
    let (call, request) = (99, &RecordedMessage { method, text: request });
    watched.observe(Observation::Asks { call, from: 0, to: 1, incarnation: 0, request });
    watched.observe(Observation::Arrives { call, to: 1 });
    watched.observe(Observation::Answers {
        call,
        reply: &RecordedMessage { method: "", text: reply },
    });
    let advice = watched.referee.unrecognized_messages_advice();
    let named = advice
        .as_deref()
        .and_then(|advice| advice.split_once("Not recognised: ")?.1.split('.').next());
    assert_eq!(named, unread, "{request:?}");
    assert_eq!(
        watched.referee.likely_cause_of_failure(AFTER_ALL_ELECTION_TIMEOUTS).is_none(),
        unread.is_some(),
        "{request:?}"
    );
}

#[test]
fn a_field_renamed_with_serde_is_recognized() {
    let mut watched = group_of_started_servers();
    watched.elect(0, 1, (0, 0));
    let request = Renamed { term: 1, anchor: 0, anchor_term: 0 };
    watched.exchange(0, 2, &request, &Appended { term: 1, success: true });
    assert_eq!(watched.referee.unrecognized_messages_advice(), None);
}

/// Checks that a server is not suspected of missing an election while it exchanges unknown
/// requests, because these may be its form of a leader's or a candidate's request.
///
/// The servers send no recognized request for several seconds.
#[test]
fn no_missed_election_is_suspected_while_a_server_exchanges_unknown_requests() {
    for request in [Own::Transplant { term: 1, floor: 9 }, Own::PreVote { term: 2 }] {
        let mut watched = group_of_started_servers();
        watched.elect(0, 1, (0, 0));
        watched.exchange_append_entries(0, 2, &append_request(1, (0, 0), &[], 0), true);
        watched.calls = 4900;
        for (from, to) in [(0, 1), (1, 2), (2, 0)] {
            watched.exchange(from, to, &request, &Installed { term: 1 });
        }
        assert_eq!(
            (
                watched.referee.likely_cause_of_failure(AFTER_ALL_ELECTION_TIMEOUTS),
                watched.referee.can_read_figure_2_messages()
            ),
            (None, true)
        );
        assert_eq!(
            watched
                .referee
                .likely_cause_of_failure(2 * AFTER_ALL_ELECTION_TIMEOUTS)
                .map(|found| found.rule),
            Some(Rule::Timeout)
        );
    }
}

/// Checks that a greeting (an extra request that a server sends at startup) does not disable any
/// check.
///
/// A server that has just started sends one, and then a leader commits without a majority.
#[test]
fn an_unknown_request_at_startup_is_not_mistaken_for_a_snapshot() {
    let mut watched = group_of_started_servers();
    watched.exchange(1, 0, &Own::Transplant { term: 0, floor: 0 }, &Installed { term: 0 });
    watched.elect(0, 1, (0, 0));
    watched.deliver_request(0, 1, &append_request(1, (0, 0), &[1], 0));
    watched.deliver_request(0, 1, &append_request(1, (0, 0), &[1], 1));
    assert_eq!(
        (watched.broken_rules(), watched.referee.unrecognized_messages_advice()),
        (vec![Rule::Replicated], None)
    );
}

/// Checks that a leader's log may grow, whatever other requests it has received.
///
/// Servers greet each other first, as real servers do, and the first follower later becomes the
/// leader.
#[test]
fn a_leaders_log_may_grow_after_an_unknown_request() {
    let mut watched = group_of_started_servers();
    watched.exchange(0, 1, &Own::Transplant { term: 0, floor: 0 }, &Installed { term: 0 });
    watched.elect(0, 1, (0, 0));
    watched.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1], 0), true);
    watched.elect(1, 2, (1, 1));
    watched.exchange_append_entries(1, 0, &append_request(2, (1, 1), &[2], 0), true);
    watched.elect(0, 3, (2, 2));
    watched.exchange_append_entries(0, 1, &append_request(3, (2, 2), &[3], 0), true);
    assert_eq!(watched.found, []);
}
