//! The milestones of the lab whose solution is the crate `kvraft`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const SERVICE: &[Milestone] = &[
    Milestone {
        title: "A Put reaches the log",
        task: "Let the clerk send a Put to one server after the other until the leader accepts it. \
               The leader passes the Put to Raft as a command.",
        section: "a-put-reaches-the-log",
        rules: &[Rule {
            id: "kv-put-reaches-the-log",
            purpose: Purpose::Safety,
            statement: "A Put returns only after the leader has passed it to Raft.",
            tests: &["TestPutReachesLog3A"],
        }],
    },
    Milestone {
        title: "Clients read what they wrote",
        task: "Apply each committed command to a map. Add Get and Append, and reply to a request \
               only when its command has been applied.",
        section: "clients-read-what-they-wrote",
        rules: &[
            Rule {
                id: "kv-read-after-write",
                purpose: Purpose::Safety,
                statement: "Every call returns, and a Get sees all earlier Puts and Appends.",
                tests: &["TestReadAfterWrite3A"],
            },
            Rule {
                id: "kv-reply-after-apply",
                purpose: Purpose::Safety,
                statement: "A write returns only after its command has been committed.",
                tests: &["TestUncommittedPut3A"],
            },
            Rule {
                id: "kv-result-not-missed",
                purpose: Purpose::Advice,
                statement: "A handler gets its result, however soon after `start` its command is \
                            applied.",
                tests: &["TestPreemptedHandler3A"],
            },
        ],
    },
    Milestone {
        title: "Clients survive a change of leader",
        task: "A new leader must have all earlier writes. A leader that has been replaced must not \
               answer a Get, and must not report success for a command that was lost. The clerk \
               sends such a command again.",
        section: "clients-survive-a-change-of-leader",
        rules: &[
            Rule {
                id: "kv-followers-apply",
                purpose: Purpose::Safety,
                statement: "Followers apply every committed command too.",
                tests: &["TestNewLeader3A"],
            },
            Rule {
                id: "kv-get-through-log",
                purpose: Purpose::Safety,
                statement: "A leader that has been replaced answers no Get.",
                tests: &["TestGetAtOldLeader3A"],
            },
            Rule {
                id: "kv-own-command-applied",
                purpose: Purpose::Safety,
                statement: "A handler reports success only if the applied command is its own.",
                tests: &["TestReplacedEntry3A"],
            },
            Rule {
                id: "kv-lost-command-retried",
                purpose: Purpose::Progress,
                statement: "A call at a replaced leader returns once the partition has healed.",
                tests: &["TestLostEntry3A"],
            },
            Rule {
                id: "kv-leave-silent-server",
                purpose: Purpose::Advice,
                statement: "A clerk that gets no answer from one server tries the next.",
                tests: &["TestCutOffLeader3A"],
            },
        ],
    },
    Milestone {
        title: "A resent request is executed once",
        task: "A clerk whose reply is lost sends its request again. Make every server recognise \
               the copy, however late it arrives, and reply without executing it a second time.",
        section: "a-resent-request-is-executed-once",
        rules: &[
            Rule {
                id: "kv-retry-executed-once",
                purpose: Purpose::Safety,
                statement: "A write that is resent after a lost reply is executed only once.",
                tests: &["TestLostReply3A"],
            },
            Rule {
                id: "kv-sessions-at-apply",
                purpose: Purpose::Safety,
                statement: "Every server checks and updates the session table when it applies a \
                            command.",
                tests: &["TestTwoCopiesInLog3A", "TestRetryAtNewLeader3A"],
            },
            Rule {
                id: "kv-late-copy-ignored",
                purpose: Purpose::Safety,
                statement: "A copy of an older request has no effect, however late it arrives.",
                tests: &["TestLateRequestsStrict3A"],
            },
            Rule {
                id: "kv-slow-servers",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message, a commit or \
                            an outage takes.",
                tests: &["TestSlowServers3A"],
            },
        ],
    },
    Milestone {
        title: "The service is fast and survives restarts",
        task: "An operation may take 33 ms on average, so a command must not wait for a \
               heartbeat. After a restart, rebuild the map and the session table from the log.",
        section: "the-service-is-fast-and-survives-restarts",
        rules: &[
            Rule {
                id: "kv-fast-operations",
                purpose: Purpose::CourseTests,
                statement: "An operation takes at most 33 ms on average.",
                tests: &["TestQuickOperations3A"],
            },
            Rule {
                id: "kv-empty-values",
                purpose: Purpose::Safety,
                statement: "A missing key reads as empty, an Append creates it, and an empty value \
                            replaces another, also across a restart.",
                tests: &["TestEmptyValues3A"],
            },
        ],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "The log stays short",
        task: "When the saved Raft state approaches `maxraftstate`, let each server give Raft a \
               snapshot of its state. The snapshot must reflect every command up to its index, and \
               must not grow with the number of requests.",
        section: "the-log-stays-short",
        rules: &[
            Rule {
                id: "kv-log-stays-short",
                purpose: Purpose::CourseTests,
                statement: "Snapshots keep every server's Raft state within eight times \
                            `maxraftstate`.",
                tests: &["TestShortLog3B"],
            },
            Rule {
                id: "kv-snapshot-matches-index",
                purpose: Purpose::Safety,
                statement: "A snapshot contains the effect of every command up to its index.",
                tests: &["TestLastCommandInSnapshot3B"],
            },
            Rule {
                id: "kv-snapshot-stays-small",
                purpose: Purpose::CourseTests,
                statement: "After 800 operations on one key, a snapshot has at most 500 bytes.",
                tests: &["TestSnapshotSize3B"],
            },
        ],
    },
    Milestone {
        title: "A server continues from a snapshot",
        task: "Let a server that restarts begin with the state in its saved snapshot. When a \
               snapshot arrives on the apply channel, replace the server's state with it.",
        section: "a-server-continues-from-a-snapshot",
        rules: &[
            Rule {
                id: "kv-restart-from-snapshot",
                purpose: Purpose::Safety,
                statement: "A server that restarts begins with the state in its snapshot.",
                tests: &["TestRestartFromSnapshot3B"],
            },
            Rule {
                id: "kv-install-snapshot",
                purpose: Purpose::Safety,
                statement: "A snapshot on the apply channel replaces the server's state.",
                tests: &["TestLeaderFromSnapshot3B"],
            },
        ],
    },
    Milestone {
        title: "Duplicates are recognised after a snapshot",
        task: "A request can be sent again after a snapshot has replaced its log entry. A server \
               that has restored that snapshot must still not execute it a second time.",
        section: "duplicates-are-recognised-after-a-snapshot",
        rules: &[
            Rule {
                id: "kv-sessions-in-snapshot",
                purpose: Purpose::Safety,
                statement: "A snapshot contains the session table, and a restart restores it.",
                tests: &["TestLostReplyAndRestart3B"],
            },
            Rule {
                id: "kv-install-sessions",
                purpose: Purpose::Safety,
                statement: "A snapshot from the leader replaces the session table too.",
                tests: &["TestLostReplyAndInstall3B"],
            },
            Rule {
                id: "kv-restored-at-any-stage",
                purpose: Purpose::Safety,
                statement: "A server that restores any snapshot answers as if it had applied the \
                            log.",
                tests: &[
                    "TestRestoredStages3B",
                    "TestCrashAtSnapshot3B",
                    "TestSnapshotAtOldLeader3B",
                ],
            },
        ],
    },
    Milestone {
        title: "Snapshots survive every fault",
        task: "Keep the service correct and fast with snapshots, through restarts, partitions and \
               lost messages.",
        section: "snapshots-survive-every-fault",
        rules: &[],
    },
];
