//! The milestones of the lab whose solution is the crate `kvsrv1`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const PUTS: &[Milestone] = &[
    Milestone {
        title: "A key is created and read",
        task: "Give the server a map, and let the clerk call it. A Put with version 0 creates a \
               key, and a Get returns its value with version 1.",
        section: "a-key-is-created-and-read",
        rules: &[Rule {
            id: "kvsrv1-key-created",
            purpose: Purpose::Safety,
            statement: "A Put with version 0 creates a key, and a Get then returns its value with \
                        version 1.",
            tests: &["TestFirstPut"],
        }],
    },
    Milestone {
        title: "A Put needs the right version",
        task: "Accept a Put only if it has the key's version, and increment that version in the \
               same step. Answer other Puts, and Gets of missing keys, with the errors in the \
               page's table.",
        section: "a-put-needs-the-right-version",
        rules: &[
            Rule {
                id: "kvsrv1-put-rules",
                purpose: Purpose::Safety,
                statement: "Gets and Puts return what the table of rules says.",
                tests: &["TestPutRules"],
            },
            Rule {
                id: "kvsrv1-put-is-atomic",
                purpose: Purpose::Safety,
                statement: "Of two Puts with the same version that arrive together, only one \
                            succeeds.",
                tests: &["TestRacingPuts", "TestPreemptedPut"],
            },
        ],
    },
    Milestone {
        title: "The clerk resends lost requests",
        task: "When an RPC fails, let the clerk send the same request again, with the same \
               version, until it gets an answer.",
        section: "the-clerk-resends-lost-requests",
        rules: &[
            Rule {
                id: "kvsrv1-clerk-resends",
                purpose: Purpose::Progress,
                statement: "After a failed RPC, the clerk sends its request again until it gets an \
                            answer.",
                tests: &["TestResentRequests"],
            },
            Rule {
                id: "kvsrv1-put-at-most-once",
                purpose: Purpose::Safety,
                statement: "A resent Put keeps its version, so it takes effect at most once.",
                tests: &["TestResentPut"],
            },
        ],
    },
    Milestone {
        title: "The clerk reports an uncertain Put",
        task: "Return Error::Maybe if a resent Put is answered with Error::Version. The same \
               answer to a first attempt stays Error::Version.",
        section: "the-clerk-reports-an-uncertain-put",
        rules: &[
            Rule {
                id: "kvsrv1-maybe-after-retry",
                purpose: Purpose::Safety,
                statement: "If a resent Put is answered with `Error::Version`, the clerk returns \
                            `Error::Maybe`.",
                tests: &["TestUncertainPut"],
            },
            Rule {
                id: "kvsrv1-other-answers-certain",
                purpose: Purpose::CourseTests,
                statement: "The clerk returns every other answer unchanged.",
                tests: &["TestLostMessages"],
            },
            Rule {
                id: "kvsrv1-slow-server",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message or an outage \
                            takes.",
                tests: &["TestSlowServer"],
            },
        ],
    },
    Milestone {
        title: "The server passes the official tests",
        task: "Keep nothing per client or request in the server, so that its memory grows only \
               with the keys.",
        section: "the-server-passes-the-official-tests",
        rules: &[Rule {
            id: "kvsrv1-no-state-per-client",
            purpose: Purpose::CourseTests,
            statement: "The server keeps nothing per client or request.",
            tests: &["TestMemPutManyClientsReliable"],
        }],
    },
];

pub(crate) const LOCK: &[Milestone] = &[
    Milestone {
        title: "One client takes and frees locks",
        task: "Let acquire take a lock that is free, even if its key does not exist yet, and let \
               release free it. Keep locks with different names apart.",
        section: "one-client-takes-and-frees-locks",
        rules: &[
            Rule {
                id: "lock-taken-when-free",
                purpose: Purpose::Progress,
                statement: "`acquire` takes a lock that is new or has been released.",
                tests: &["TestLockReused"],
            },
            Rule {
                id: "lock-names-independent",
                purpose: Purpose::Progress,
                statement: "Locks with different names are independent.",
                tests: &["TestLockNames"],
            },
        ],
    },
    Milestone {
        title: "Clients take turns",
        task: "Let acquire wait while another client holds the lock. If several clients see that \
               the lock is free, only one of them may take it.",
        section: "clients-take-turns",
        rules: &[
            Rule {
                id: "lock-waits-for-holder",
                purpose: Purpose::Safety,
                statement: "`acquire` waits until the holder releases the lock.",
                tests: &["TestLockWaits"],
            },
            Rule {
                id: "lock-has-one-winner",
                purpose: Purpose::Safety,
                statement: "If two clients see that the lock is free, only one takes it.",
                tests: &["TestLockLateAcquire"],
            },
        ],
    },
    Milestone {
        title: "The lock copes with uncertain Puts",
        task: "When a Put returns Error::Maybe, let acquire find out whether it holds the lock. \
               If another client has taken the lock since, release must return without freeing it.",
        section: "the-lock-copes-with-uncertain-puts",
        rules: &[
            Rule {
                id: "lock-survives-maybe",
                purpose: Purpose::Progress,
                statement: "`acquire` and `release` complete although a message of their Put is \
                            lost.",
                tests: &["TestLockLostReply"],
            },
            Rule {
                id: "lock-distrusts-maybe",
                purpose: Purpose::Safety,
                statement: "After `Error::Maybe`, `acquire` keeps waiting if another client holds \
                            the lock.",
                tests: &["TestLockLostRace"],
            },
            Rule {
                id: "lock-released-once",
                purpose: Purpose::Safety,
                statement: "`release` never frees a lock that another client has taken since.",
                tests: &["TestLockLateRelease"],
            },
            Rule {
                id: "lock-slow-server",
                purpose: Purpose::Safety,
                statement: "Clients hold the lock one at a time, however long a message or an \
                            outage takes.",
                tests: &["TestLockSlowServer"],
            },
        ],
    },
    Milestone {
        title: "The lock passes the official tests",
        task: "Let only one client hold the lock at a time, whichever messages are lost.",
        section: "the-lock-passes-the-official-tests",
        rules: &[Rule {
            id: "lock-excludes-under-loss",
            purpose: Purpose::Safety,
            statement: "Clients hold the lock one at a time, whichever messages are lost.",
            tests: &["TestManyClientsUnreliable"],
        }],
    },
];
