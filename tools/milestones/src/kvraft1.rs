//! The milestones of the lab whose solution is the crate `kvraft1`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const STATE_MACHINE: &[Milestone] = &[
    Milestone {
        title: "Every server applies a command",
        task: "In rsm.rs, start Raft, and let every server apply each committed command to the \
               state machine. Let submit pass its command to Raft. For now, it may then return \
               NotLeader.",
        section: "every-server-applies-a-command",
        rules: &[Rule {
            id: "rsm-applies-everywhere",
            purpose: Purpose::Safety,
            statement: "Every server applies each committed command exactly once.",
            tests: &["TestFirstCommand4A"],
        }],
    },
    Milestone {
        title: "The caller gets its output",
        task: "Let submit wait until this server has applied its command, and return the output. \
               Many calls may wait at once. Return NotLeader if Raft refuses the command.",
        section: "the-caller-gets-its-output",
        rules: &[
            Rule {
                id: "rsm-follower-refuses",
                purpose: Purpose::Progress,
                statement: "If Raft refuses the command, `submit` returns `NotLeader`.",
                tests: &["TestFollowerSubmit4A", "TestCandidateSubmit4A"],
            },
            Rule {
                id: "rsm-returns-own-output",
                purpose: Purpose::Safety,
                statement: "On the leader, each `submit` returns its own command's output, however \
                            many are waiting.",
                tests: &["TestOutputs4A"],
            },
            Rule {
                id: "rsm-output-not-missed",
                purpose: Purpose::Progress,
                statement: "`submit` returns, however soon after `start` its command is applied.",
                tests: &["TestPreemptedSubmit4A"],
            },
        ],
    },
    Milestone {
        title: "A leader notices that it has lost its entry",
        task: "Return NotLeader if another leader's entry is applied at the command's index. Do \
               not mistake an entry of another server, or one from before a restart, for yours.",
        section: "a-leader-notices-that-it-has-lost-its-entry",
        rules: &[
            Rule {
                id: "rsm-notices-lost-entry",
                purpose: Purpose::Safety,
                statement: "If another leader's entry replaces its own, `submit` returns \
                            `NotLeader`.",
                tests: &["TestReplacedEntry4A"],
            },
            Rule {
                id: "rsm-ignores-replayed-entries",
                purpose: Purpose::Safety,
                statement: "`submit` never mistakes an entry from before a restart for its own.",
                tests: &["TestReplayedEntries4A"],
            },
        ],
    },
    Milestone {
        title: "A former leader releases its callers",
        task: "Return NotLeader from all waiting calls when the term changes, even if nothing is \
               applied at their indices. A leader that is only cut off keeps them waiting.",
        section: "a-former-leader-releases-its-callers",
        rules: &[
            Rule {
                id: "rsm-keeps-callers-waiting",
                purpose: Purpose::CourseTests,
                statement: "A leader that is cut off still keeps its callers waiting a second \
                            after it has been replaced.",
                tests: &["TestIsolatedLeader4A"],
            },
            Rule {
                id: "rsm-term-releases-callers",
                purpose: Purpose::Progress,
                statement: "Waiting calls return within a second after their server learns of a \
                            newer term.",
                tests: &["TestFormerLeader4A"],
            },
            Rule {
                id: "rsm-kill-releases-callers",
                purpose: Purpose::Advice,
                statement: "After `kill`, waiting calls return `NotLeader`.",
                tests: &["TestKilledLeaderSubmit4A"],
            },
            Rule {
                id: "rsm-slow-commit",
                purpose: Purpose::Safety,
                statement: "However long a commit takes, its command is applied at most once, and \
                            later calls succeed.",
                tests: &["TestSlowCommit4A"],
            },
        ],
    },
    Milestone {
        title: "The state machine passes the official tests",
        task: "Let a restarted server rebuild its state from the log that Raft delivers again.",
        section: "the-state-machine-passes-the-official-tests",
        rules: &[Rule {
            id: "rsm-rebuilds-from-log",
            purpose: Purpose::Safety,
            statement: "A restarted server rebuilds its state from the log.",
            tests: &["TestRestartReplay4A"],
        }],
    },
];

pub(crate) const SERVICE: &[Milestone] = &[
    Milestone {
        title: "Gets and Puts go through the log",
        task: "Let the clerk try the servers in turn until one answers as the leader. Answer Gets \
               and Puts as the single server did, and accept only one of several Puts with the \
               same version.",
        section: "gets-and-puts-go-through-the-log",
        rules: &[
            Rule {
                id: "kvraft1-leader-found",
                purpose: Purpose::Progress,
                statement: "The clerk tries the servers in turn until one answers as the leader.",
                tests: &["TestLeaderSearch4B"],
            },
            Rule {
                id: "kvraft1-put-rules",
                purpose: Purpose::Safety,
                statement: "The service answers Gets and Puts as the server of Lab 2 does.",
                tests: &["TestPutRules4B"],
            },
            Rule {
                id: "kvraft1-rejection-certain",
                purpose: Purpose::CourseTests,
                statement: "If the leader rejects the first attempt of a Put, the clerk returns \
                            `Error::Version`.",
                tests: &["TestCertainRejection4B"],
            },
            Rule {
                id: "kvraft1-put-is-atomic",
                purpose: Purpose::Safety,
                statement: "Of two concurrent Puts with the same version, only one succeeds.",
                tests: &["TestRacingPuts4B"],
            },
        ],
    },
    Milestone {
        title: "Clients follow a new leader",
        task: "Let the clerk move on when an RPC fails, and report the leader in Clerk::leader. A \
               leader that has been replaced must not answer from its outdated state.",
        section: "clients-follow-a-new-leader",
        rules: &[
            Rule {
                id: "kvraft1-next-leader-found",
                purpose: Purpose::Progress,
                statement: "The clerk tries another server when an RPC fails.",
                tests: &["TestCrashedLeader4B"],
            },
            Rule {
                id: "kvraft1-leader-reported",
                purpose: Purpose::CourseTests,
                statement: "`Clerk::leader` returns the server that answered last.",
                tests: &["TestReportedLeader4B"],
            },
            Rule {
                id: "kvraft1-no-stale-answer",
                purpose: Purpose::Safety,
                statement: "A leader that has been replaced never answers from its outdated state.",
                tests: &["TestOldLeader4B"],
            },
        ],
    },
    Milestone {
        title: "A refused Put may have happened",
        task: "Return Error::Maybe instead of Error::Version if an earlier attempt at any server \
               may have been executed. That includes an attempt that was answered with NotLeader.",
        section: "a-refused-put-may-have-happened",
        rules: &[
            Rule {
                id: "kvraft1-maybe-after-failed-rpc",
                purpose: Purpose::Safety,
                statement: "After an attempt without a reply, the clerk turns `Error::Version` \
                            into `Error::Maybe`.",
                tests: &["TestLostReplies4B"],
            },
            Rule {
                id: "kvraft1-maybe-after-refusal",
                purpose: Purpose::Safety,
                statement: "After `NotLeader` from a server that may have logged the Put, the \
                            clerk turns `Error::Version` into `Error::Maybe`.",
                tests: &["TestDeposedLeaderPut4B"],
            },
            Rule {
                id: "kvraft1-slow-servers",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message, a commit or \
                            an outage takes.",
                tests: &["TestSlowServers4B"],
            },
        ],
    },
    Milestone {
        title: "The service passes the official tests",
        task: "Make a Put take at most 33 ms on average, so that it does not wait for a heartbeat. \
               Keep the service linearizable with partitions, restarts and lost messages together.",
        section: "the-service-passes-the-official-tests",
        rules: &[
            Rule {
                id: "kvraft1-put-is-fast",
                purpose: Purpose::CourseTests,
                statement: "A Put takes at most 33.3 ms on average.",
                tests: &["TestSpeed4B"],
            },
            Rule {
                id: "kvraft1-linearizable",
                purpose: Purpose::Safety,
                statement: "Calls return the right results with partitions, restarts and lost \
                            messages together.",
                tests: &["TestPersistPartitionUnreliable4B"],
            },
        ],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "Servers take and restore snapshots",
        task: "In rsm.rs, give Raft a snapshot, with the index of its last command, when Raft's \
               saved state approaches maxraftstate, if that is set. Restore each snapshot from the \
               apply channel, and the stored one at the start.",
        section: "servers-take-and-restore-snapshots",
        rules: &[
            Rule {
                id: "rsm-trims-log",
                purpose: Purpose::CourseTests,
                statement: "A server that has applied its log keeps Raft's state within twice \
                            `maxraftstate`.",
                tests: &["TestTrimmedLogs4C"],
            },
            Rule {
                id: "rsm-no-snapshot-without-limit",
                purpose: Purpose::CourseTests,
                statement: "If `maxraftstate` is `None`, no server takes a snapshot.",
                tests: &["TestNoSnapshots4C"],
            },
            Rule {
                id: "rsm-restores-delivered-snapshot",
                purpose: Purpose::Safety,
                statement: "A server restores each snapshot that arrives on the apply channel.",
                tests: &["TestInstalledSnapshot4C"],
            },
            Rule {
                id: "rsm-restores-stored-snapshot",
                purpose: Purpose::Safety,
                statement: "A restarted server restores its stored snapshot.",
                tests: &["TestStoredSnapshot4C"],
            },
            Rule {
                id: "rsm-snapshot-index",
                purpose: Purpose::Safety,
                statement: "A snapshot's index is that of the last command in its state.",
                tests: &["TestRestoredCounter4C"],
            },
        ],
    },
    Milestone {
        title: "The keys survive in a snapshot",
        task: "Write snapshot and restore for the service's state machine. A snapshot needs every \
               key's value and version.",
        section: "the-keys-survive-in-a-snapshot",
        rules: &[Rule {
            id: "kvraft1-keys-in-snapshot",
            purpose: Purpose::Safety,
            statement: "A snapshot preserves every key's value and version.",
            tests: &["TestRestoredKeys4C"],
        }],
    },
    Milestone {
        title: "Snapshots pass the official tests",
        task: "Keep nothing per request in a snapshot, so that it grows only with the keys.",
        section: "snapshots-pass-the-official-tests",
        rules: &[Rule {
            id: "kvraft1-snapshot-is-small",
            purpose: Purpose::CourseTests,
            statement: "The snapshot of one short key stays within 500 bytes.",
            tests: &["TestSnapshotSize4C"],
        }],
    },
];
