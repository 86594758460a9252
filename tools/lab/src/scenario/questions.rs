//! The questions from the lectures that have a scenario, in the order in which the documentation
//! answers them.

/// A question that `lab scenario` offers to the student, and the test run that answers it.
#[derive(Debug)]
pub(super) struct ScenarioQuestion {
    /// The name that the user types.
    pub(super) name: &'static str,
    /// The name of the scenario's test, as `lab list --extra` shows it.
    pub(super) test: &'static str,
    /// The wording of the question.
    pub(super) question: &'static str,
    /// The short answer. The documentation has the reasoning.
    pub(super) answer: &'static str,
    /// The trace topics that show the answer.
    pub(super) topics: &'static str,
    /// A seed whose run shows the answer clearly.
    pub(super) seed: u64,
}

/// All questions that `lab scenario` offers.
pub(super) const SCENARIO_QUESTIONS: [ScenarioQuestion; 6] = [
    ScenarioQuestion {
        name: "crash-after-commit",
        test: "ScenarioCrashAfterCommit",
        question: "A leader commits an entry and crashes at once. Is the entry lost?",
        answer: "No: only a server that has the entry can win the next election.",
        topics: "TEST,CRASH,VOTE,LEADER,COMMIT,APPLY",
        seed: 15,
    },
    ScenarioQuestion {
        name: "two-leaders",
        test: "ScenarioTwoLeaders",
        question: "Can two leaders exist at the same time?",
        answer: "Yes, but in different terms, and the leader of the older term cannot commit anything.",
        topics: "TEST,LEADER,TERM,LOG,COMMIT",
        seed: 1,
    },
    ScenarioQuestion {
        name: "cut-off-candidate",
        test: "ScenarioCutOffCandidate",
        question: "The candidate's connection closes while it counts votes. What happens?",
        answer: "Either it still gets enough votes to win its term, or nobody wins that term. Later terms are not affected.",
        topics: "TEST,VOTE,LEADER,TERM,NET",
        seed: 4,
    },
    ScenarioQuestion {
        name: "forget-requests",
        test: "ScenarioForgetRequests",
        question: "When may a server forget a request?",
        answer: "It may forget the reply once the client has made a newer call. It must remember that the request was executed as long as a duplicate can arrive.",
        topics: "TEST,CLIENT,CRASH,SNAP",
        seed: 1,
    },
    ScenarioQuestion {
        name: "duplicate-in-flight",
        test: "ScenarioDuplicateInFlight",
        question: "A duplicate request arrives while the original is still uncommitted. What should the server do?",
        answer: "Put the duplicate into the log too. The server recognizes the duplicate when it applies that entry.",
        topics: "TEST,CLIENT,LOG,COMMIT,LEADER,NET",
        seed: 1,
    },
    ScenarioQuestion {
        name: "commit-prefix",
        test: "ScenarioCommitPrefix",
        question: "Does committing an entry commit all entries before it?",
        answer: "Yes, and this is the only way in which entries of an older term get committed.",
        topics: "TEST,CRASH,LEADER,LOG,COMMIT",
        seed: 1,
    },
];
