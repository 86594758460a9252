//! The milestones of the lab whose solution is the crate `kvsrv1`.

use crate::{Milestone, Rule};

pub(crate) const PUTS: &[Milestone] = &[
    Milestone {
        title: "A key is created and read",
        task: "Give the server a map, and let the clerk call it. A Put with version 0 creates a \
               key, and a Get returns its value with version 1.",
        section: "a-key-is-created-and-read",
        rules: &[Rule {
            id: "a-key-is-created-and-read",
            statement: "A key is created and read.",
            tests: &["TestFirstPut"],
        }],
    },
    Milestone {
        title: "A Put needs the right version",
        task: "Accept a Put only if it has the key's version, and then increment that version. \
               Answer other Puts, and Gets of missing keys, with the errors in the page's table.",
        section: "a-put-needs-the-right-version",
        rules: &[Rule {
            id: "a-put-needs-the-right-version",
            statement: "A Put needs the right version.",
            tests: &["TestPutRules", "TestReliablePut", "TestPreemptedPut"],
        }],
    },
    Milestone {
        title: "The clerk resends lost requests",
        task: "When an RPC fails, let the clerk pause briefly and send the same request again, \
               until it gets an answer.",
        section: "the-clerk-resends-lost-requests",
        rules: &[Rule {
            id: "the-clerk-resends-lost-requests",
            statement: "The clerk resends lost requests.",
            tests: &["TestResentRequests"],
        }],
    },
    Milestone {
        title: "The clerk reports an uncertain Put",
        task: "Return Error::Maybe if a resent Put is answered with Error::Version. The same \
               answer to a first attempt stays Error::Version.",
        section: "the-clerk-reports-an-uncertain-put",
        rules: &[Rule {
            id: "the-clerk-reports-an-uncertain-put",
            statement: "The clerk reports an uncertain Put.",
            tests: &["TestLostMessages"],
        }],
    },
    Milestone {
        title: "The server passes the official tests",
        task: "Check that the server copes with ten racing clients, and that it keeps nothing per \
               client or request.",
        section: "the-server-passes-the-official-tests",
        rules: &[],
    },
];

pub(crate) const LOCK: &[Milestone] = &[
    Milestone {
        title: "One client takes and frees locks",
        task: "Keep each lock's state in a key of its own. Let acquire mark the lock as held, even \
               if its key does not exist yet, and let release mark it as free.",
        section: "one-client-takes-and-frees-locks",
        rules: &[Rule {
            id: "one-client-takes-and-frees-locks",
            statement: "One client takes and frees locks.",
            tests: &["TestReliableBasic", "TestReliableNested"],
        }],
    },
    Milestone {
        title: "Clients take turns",
        task: "Let acquire wait while another client holds the lock. If several clients see that \
               the lock is free, only one of them may take it.",
        section: "clients-take-turns",
        rules: &[Rule {
            id: "clients-take-turns",
            statement: "Clients take turns.",
            tests: &["TestManyClientsReliable"],
        }],
    },
    Milestone {
        title: "The lock copes with uncertain Puts",
        task: "When a Put returns Error::Maybe, let acquire find out whether it holds the lock. \
               Make sure that release never frees a lock that another client has taken since.",
        section: "the-lock-copes-with-uncertain-puts",
        rules: &[Rule {
            id: "the-lock-copes-with-uncertain-puts",
            statement: "The lock copes with uncertain Puts.",
            tests: &["TestLockLostReply", "TestLockLostRace", "TestLockLateRelease"],
        }],
    },
    Milestone {
        title: "The lock passes the official tests",
        task: "Check that ten clients can share a lock while the network loses messages at random.",
        section: "the-lock-passes-the-official-tests",
        rules: &[],
    },
];
