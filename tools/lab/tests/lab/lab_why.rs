//! End-to-end tests of `lab why`.

use std::fs;

use test_support::{assert_contains_all, run_lab_expecting_code, run_lab_expecting_refusal};

/// The first line of a trace file.
const TRACE_HEADER: &str =
    r#"{"trace":1,"part":"2B","test":"TestMine2B","seed":7,"clock":"virtual"}"#;

/// The request in which a leader sends its first entry.
const FIRST_ENTRY_REQUEST: &str =
    "Term=1 PrevLogIndex=0 PrevLogTerm=0 Entries[(Term=1 Cmd=<3 bytes>)] LeaderCommit=0";
/// The heartbeat in which the leader then announces that this entry is committed.
const COMMIT_HEARTBEAT: &str = "Term=1 PrevLogIndex=1 PrevLogTerm=1 Entries[] LeaderCommit=1";

/// A synthetic trace of three servers, which a test builds event by event. Times are in
/// milliseconds.
struct SyntheticTrace {
    lines: Vec<String>,
    calls: u64,
}

impl SyntheticTrace {
    fn new() -> Self {
        let mut run = SyntheticTrace { lines: vec![TRACE_HEADER.to_owned()], calls: 0 };
        (0..3).for_each(|server| {
            run.add_event(0, "CRASH", "start", &format!(r#""server":"{server}""#));
        });
        run
    }

    /// Adds an event at time `ms`. `more` contains its other JSON fields.
    fn add_event(&mut self, ms: u64, topic: &str, event: &str, more: &str) {
        self.lines
            .push(format!(r#"{{"t":{},"topic":"{topic}","event":"{event}",{more}}}"#, ms * 1000));
    }

    /// Adds a request that arrives after one millisecond, and a reply that takes another
    /// millisecond. No reply arrives if `reply` is empty.
    fn add_request_and_reply(
        &mut self,
        ms: u64,
        [from, to]: [u64; 2],
        [method, request]: [&str; 2],
        reply: &str,
    ) {
        self.calls += 1;
        let call = format!(r#""call":{}"#, self.calls);
        let sent = format!(
            r#"{call},"from":"{from}","to":"{to}","bytes":9,"method":"{method}","says":"{request}""#
        );
        self.add_event(ms, "NET", "send", &sent);
        if !reply.is_empty() {
            self.add_event(ms + 1, "NET", "deliver", &call);
            self.add_event(ms + 1, "NET", "reply", &format!(r#"{call},"says":"{reply}""#));
            self.add_event(ms + 2, "NET", "return", &format!(r#"{call},"bytes":7"#));
        }
    }

    /// Adds a vote request and its reply. The method and field names differ from the reference
    /// solution's, and the servers emit no events, so `lab why` must rely on the messages alone.
    fn add_vote_exchange(
        &mut self,
        ms: u64,
        between: [u64; 2],
        term: u64,
        last: (u64, u64),
        reply: &str,
    ) {
        let request =
            format!("term={term} candidate=9 lastLogIndex={} lastLogTerm={}", last.0, last.1);
        self.add_request_and_reply(ms, between, ["Peer.ask", &request], reply);
    }

    /// Adds an accepted AppendEntries request with one entry of `term`. `prev` is the index and
    /// term of the preceding entry.
    fn add_accepted_append(&mut self, ms: u64, between: [u64; 2], term: u64, prev: (u64, u64)) {
        let request = format!(
            "Term={term} PrevLogIndex={} PrevLogTerm={} Entries[(Term={term} Cmd=<3 bytes>)] LeaderCommit=0",
            prev.0, prev.1
        );
        self.add_request_and_reply(
            ms,
            between,
            ["Peer.append", &request],
            &format!("Term={term} Success=true"),
        );
    }

    /// Asks why server 2 is not the leader at the end of the run.
    fn ask_why_not_leader(self, ms: u64) -> String {
        self.run_lab_why(ms, &[])
    }

    /// Returns the answer of `lab why` about server 2 at the end of the run.
    fn run_lab_why(mut self, ms: u64, more: &[&str]) -> String {
        self.add_event(ms, "TEST", "begin", r#""title":"the end""#);
        let folder = tempfile::tempdir().expect("a folder can be made");
        let file = folder.path().join("trace.jsonl").display().to_string();
        fs::write(&file, self.lines.join("\n") + "\n").expect("a file can be written");
        let text = run_lab_expecting_code(0, &[&["why", "--server", "2", &file], more].concat());
        let (answer, look) =
            text.split_once("look: ").expect("the answer ends with a `look:` line");
        assert!(look.starts_with("make logs FILE="), "{look}");
        answer.to_owned()
    }
}

/// Checks that each server that refused its vote is listed with the evidence for its reason. One
/// voter has an entry that server 2 lacks, and one has voted for another candidate.
#[test]
fn each_refused_vote_is_listed_with_its_reason() {
    let mut run = SyntheticTrace::new();
    run.add_vote_exchange(100, [0, 1], 1, (0, 0), "term=1 granted=true");
    run.add_accepted_append(110, [0, 1], 1, (0, 0));
    run.add_vote_exchange(200, [2, 0], 2, (0, 0), "term=2 granted=false");
    run.add_vote_exchange(200, [2, 1], 2, (0, 0), "term=2 granted=false");
    assert_eq!(
        run.ask_why_not_leader(300),
        "server 2 is not the leader at 0.300 s: it stood for election in term 2 at 0.200 s, and had 1 of 3 votes\n  \
         server 0 refused at 0.201 s: it had entry 1 of term 1, and the log of server 2 is empty (RequestVote 2; §5.4.1)\n  \
         server 1 refused at 0.201 s: it had entry 1 of term 1, and the log of server 2 is empty (RequestVote 2; §5.4.1)\n"
    );
    let mut run = SyntheticTrace::new();
    run.add_vote_exchange(100, [1, 0], 5, (0, 0), "term=5 granted=true");
    run.add_vote_exchange(200, [2, 0], 5, (0, 0), "term=5 granted=false");
    run.add_vote_exchange(200, [2, 1], 5, (0, 0), "term=6 granted=false");
    let answer = run.ask_why_not_leader(300);
    assert!(answer.contains("server 0 refused at 0.201 s: it had voted for server 1 in term 5 at 0.101 s (RequestVote 2; §5.2)\n"), "{answer}");
    assert!(
        answer.contains(
            "server 1 refused at 0.201 s: it was in term 6 already (RequestVote 1; §5.1)\n"
        ),
        "{answer}"
    );
}

/// Checks that the answer gives no reason that the trace does not show.
#[test]
fn no_reason_is_given_without_evidence_in_the_trace() {
    let mut run = SyntheticTrace::new();
    run.add_vote_exchange(200, [2, 0], 1, (0, 0), "term=1 granted=false");
    run.add_request_and_reply(210, [2, 1], ["Peer.hello", "mood=3"], "mood=4");
    run.add_request_and_reply(220, [0, 1], ["Peer.heartbeat", "term=1"], "term=1");
    assert_eq!(
        run.ask_why_not_leader(300),
        "server 2 is not the leader at 0.300 s: it stood for election in term 1 at 0.200 s, and had 1 of 3 votes\n  \
         server 0 refused at 0.201 s: the messages do not show why\n  \
         server 1 was not asked\n  \
         1 request to or from this server does not match the RPCs of Figure 2, so this answer may be incomplete\n"
    );
}

#[test]
fn rpcs_with_unknown_field_names_get_a_note_instead_of_an_answer() {
    let mut run = SyntheticTrace::new();
    run.add_request_and_reply(200, [2, 1], ["Peer.canvass", "term=1 tip=0"], "term=1 yes=false");
    let answer = run.ask_why_not_leader(300);
    assert!(
        answer.starts_with("the rules of Figure 2 were not checked. ")
            && answer.contains(" canvass. "),
        "{answer}"
    );
}

/// Checks that an old election is not given as the reason. Server 2 loses an election, follows
/// server 0, and then refuses a candidate.
#[test]
fn an_election_lost_long_ago_is_not_given_as_the_reason() {
    let lost = || {
        let mut run = SyntheticTrace::new();
        run.add_vote_exchange(50, [2, 0], 1, (0, 0), "");
        run.add_accepted_append(100, [0, 2], 2, (0, 0));
        run
    };
    let recent = lost().ask_why_not_leader(300);
    assert!(recent.contains("before that, it stood for election in term 1 at 0.050 s"), "{recent}");
    let mut run = lost();
    run.add_vote_exchange(200, [1, 2], 3, (0, 0), "term=3 granted=false");
    assert_eq!(
        run.ask_why_not_leader(2000),
        "server 2 is not the leader at 2.000 s: it follows server 0, and last heard from it at 0.101 s; it has not stood for election since\n  \
         since then it has refused 1 vote, most recently at 0.201 s; refusing a vote must not reset its election timer (see the Raft paper: Figure 2, rule 2 for followers; §5.2)\n"
    );
}

/// Checks that a server that has never been a candidate gets a different explanation from a server
/// that has lost an election.
#[test]
fn a_server_that_never_campaigned_is_reported_as_following_or_down() {
    let follower = || {
        let mut run = SyntheticTrace::new();
        run.add_accepted_append(100, [0, 2], 1, (0, 0));
        run
    };
    let follows =
        "it follows server 0, and last heard from it at 0.101 s; it has never stood for election\n";
    assert_eq!(
        follower().ask_why_not_leader(300),
        format!("server 2 is not the leader at 0.300 s: {follows}")
    );
    let mut run = follower();
    run.add_event(150, "NET", "disconnect", r#""server":"2""#);
    assert!(
        run.ask_why_not_leader(300)
            .ends_with(&format!("{follows}  it has been cut off since 0.150 s\n"))
    );
    let with_open_link = || {
        let mut run = follower();
        run.add_event(140, "NET", "connect", r#""server":"2""#);
        run.add_event(150, "NET", "disconnect", r#""server":"2""#);
        run.add_event(160, "NET", "link restored", r#""from":"2","to":"1""#);
        run
    };
    assert!(with_open_link().ask_why_not_leader(300).ends_with(follows));
    let mut run = with_open_link();
    run.add_event(170, "NET", "link cut", r#""from":"2","to":"1""#);
    assert!(run.ask_why_not_leader(300).ends_with("it has been cut off since 0.170 s\n"));
    let mut run = follower();
    run.add_event(150, "CRASH", "crash", r#""server":"2""#);
    assert_eq!(
        run.ask_why_not_leader(300),
        "server 2 is not the leader at 0.300 s: it crashed at 0.150 s\n"
    );
}

/// Checks that a stale leader is reported as stale. The leader is cut off, and server 0 wins the
/// next election.
#[test]
fn a_stale_leader_is_reported_as_stale() {
    let mut run = SyntheticTrace::new();
    run.add_vote_exchange(100, [2, 1], 1, (0, 0), "term=1 granted=true");
    run.add_accepted_append(110, [2, 1], 1, (0, 0));
    run.add_event(150, "NET", "disconnect", r#""server":"2""#);
    run.add_vote_exchange(200, [0, 2], 2, (9, 1), "");
    run.add_vote_exchange(200, [0, 1], 2, (9, 1), "term=2 granted=true");
    run.add_accepted_append(210, [0, 1], 2, (9, 1));
    assert_eq!(
        run.ask_why_not_leader(300),
        "server 2 does lead at 0.300 s: it has led term 1 since 0.110 s\n  \
         it has been cut off since 0.150 s\n  \
         server 0 has led term 2 since 0.210 s, but the old leader has not learned of that term\n"
    );
}

/// Checks that the answer explains why an entry is not committed. The leader of three servers loses
/// its followers one after the other.
#[test]
fn an_uncommitted_entry_is_explained_by_a_missing_majority_or_leader() {
    let why = |run: SyntheticTrace, index| {
        run.run_lab_why(300, &["--not", "committed", "--index", index])
    };
    let leader = |followers: &[u64]| {
        let mut run = SyntheticTrace::new();
        run.add_vote_exchange(100, [2, 1], 1, (0, 0), "term=1 granted=true");
        run.add_event(105, "NET", "disconnect", r#""server":"0""#);
        followers
            .iter()
            .for_each(|&follower| run.add_accepted_append(110, [2, follower], 1, (0, 0)));
        run
    };
    let mut alone = leader(&[]);
    alone.add_request_and_reply(110, [2, 0], ["Peer.append", FIRST_ENTRY_REQUEST], "");
    assert_eq!(
        why(alone, "1"),
        "no message shows that entry 1 is committed on server 2 at 0.300 s: it leads term 1\n  \
         1 of 3 servers may have accepted the entry, judging by the replies that server 2 has received\n  \
         server 0 was cut off from 0.105 s on\n  \
         server 1 has not acknowledged the entry\n"
    );
    assert!(why(leader(&[1]), "1").ends_with(
        "  a majority may have the entry, but server 2 has not yet announced that the entry is committed\n"
    ));
    assert!(why(leader(&[1]), "2").ends_with("  server 2 has not sent any entry with index 2\n"));
    let mut both = leader(&[1]);
    both.add_request_and_reply(
        150,
        [2, 1],
        ["Peer.append", COMMIT_HEARTBEAT],
        "Term=1 Success=true",
    );
    assert_eq!(why(both, "1"), "entry 1 is committed on server 2 at 0.300 s\n");
    assert!(why(SyntheticTrace::new(), "1").contains("it has never stood for election"));
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["why", "--server", "1", "--not", "committed", "x"]),
        &["--index <N>"],
    );
}

/// Checks that refusals that delay an entry are reported for both the leader and the follower, and
/// only while they continue. The leader backs up one entry at a time, or not at all.
#[test]
fn repeated_refusals_explain_an_uncommitted_entry() {
    let why = |run: SyntheticTrace| run.run_lab_why(900, &["--not", "committed", "--index", "10"]);
    let refused = |[leader, follower]: [u64; 2], indices: &[u64]| {
        let mut run = SyntheticTrace::new();
        run.add_request_and_reply(50, [leader, follower], ["Peer.append", FIRST_ENTRY_REQUEST], "");
        run.add_vote_exchange(100, [leader, follower], 2, (9, 1), "term=2 granted=true");
        for (ms, index) in (200..).step_by(100).zip(indices) {
            let request = format!(
                "Term=2 PrevLogIndex={index} PrevLogTerm=1 Entries[(Term=1 Cmd=<3 bytes>)] LeaderCommit=0"
            );
            run.add_request_and_reply(
                ms,
                [leader, follower],
                ["Peer.append", &request],
                "Term=2 Success=false",
            );
        }
        run
    };
    let slow = "has refused 3 requests in a row, from 0.201 s to 0.401 s: prevLogIndex has gone from 9 to 7, so the leader goes back by at most one entry per refusal (see §5.3 of the Raft paper)\n";
    assert_contains_all(&why(refused([2, 1], &[9, 8, 7])), &[&format!("  server 1 {slow}")]);
    assert_contains_all(&why(refused([1, 2], &[9, 8, 7])), &[&format!("  server 2 {slow}")]);
    assert_contains_all(
        &why(refused([2, 1], &[9, 9])),
        &["prevLogIndex stays 9: the leader does not lower nextIndex"],
    );
    assert_contains_all(&why(refused([2, 1], &[9, 3])), &["prevLogIndex has gone from 9 to 3\n"]);
    let mut over = refused([2, 1], &[9, 8, 7]);
    over.add_accepted_append(600, [2, 1], 2, (6, 1));
    assert!(!why(over).contains("refused"));
}

/// Checks that a run can be selected by its test and seed instead of a trace. In this run, a leader
/// returns with an outdated log.
#[test]
fn a_run_can_be_selected_by_test_and_seed() {
    let run = ["why", "--test", "TestBackup2B", "--seed", "1", "--server"];
    let asked = |more: &[&'static str]| [&run, more].concat();
    assert_contains_all(
        &run_lab_expecting_code(0, &asked(&["1", "--at", "4.6"])),
        &["the log of server 1 ends with entry"],
    );
    for (more, said) in [
        (&["1", "--at", "1000"][..], "the run ended at "),
        (&["9"], "there is no server `9` in this run; the servers are 0, 1, 2, 3, 4"),
        (&["1", "--not", "king"], "[possible values: leader, committed]"),
    ] {
        assert_contains_all(&run_lab_expecting_refusal(2, &asked(more)), &[said]);
    }
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["why", "--server", "1"]),
        &["no run is given"],
    );
}
