//! The milestones of the lab whose solution is the crate `kvraft`.

use crate::{Milestone, Rule};

pub(crate) const SERVICE: &[Milestone] = &[
    Milestone {
        title: "A Put reaches the log",
        task: "Let the clerk send a Put to one server after the other until the leader accepts it. \
               The leader passes the Put to Raft as a command. Each server reads its apply \
               channel, but may ignore the commands for now.",
        section: "a-put-reaches-the-log",
        rules: &[Rule {
            id: "a-put-reaches-the-log",
            statement: "A Put reaches the log.",
            tests: &["TestPutReachesLog3A"],
        }],
    },
    Milestone {
        title: "Clients read what they wrote",
        task: "Apply each committed command to a map on every server. Add Get and Append, and \
               reply to a request only when its command has been applied.",
        section: "clients-read-what-they-wrote",
        rules: &[Rule {
            id: "clients-read-what-they-wrote",
            statement: "Clients read what they wrote.",
            tests: &["TestReadAfterWrite3A"],
        }],
    },
    Milestone {
        title: "Clients survive a change of leader",
        task: "A leader that has been replaced must not answer a Get, and must not report success \
               for a command that was lost. A clerk that gets no reply within about a second tries \
               the next server.",
        section: "clients-survive-a-change-of-leader",
        rules: &[Rule {
            id: "clients-survive-a-change-of-leader",
            statement: "Clients survive a change of leader.",
            tests: &[
                "TestSilentLeaderStrict3A",
                "TestStaleLeaderStrict3A",
                "TestHealedGetStrict3A",
                "TestOnePartition3A",
            ],
        }],
    },
    Milestone {
        title: "A resent request is executed once",
        task: "A clerk whose reply is lost sends its request again. Make every server recognise \
               the copy, however late it arrives, and reply without executing it a second time.",
        section: "a-resent-request-is-executed-once",
        rules: &[Rule {
            id: "a-resent-request-is-executed-once",
            statement: "A resent request is executed once.",
            tests: &["TestLostReply3A", "TestLateRequestsStrict3A", "TestUnreliableOneKey3A"],
        }],
    },
    Milestone {
        title: "The service is fast and survives restarts",
        task: "An operation may take 33 ms on average, so it must wait neither for a heartbeat nor \
               for a search for the leader. The other official tests combine restarts, partitions \
               and lost messages.",
        section: "the-service-is-fast-and-survives-restarts",
        rules: &[],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "The log stays short",
        task: "When the saved Raft state reaches `maxraftstate`, let each server give Raft a \
               snapshot of its state. The snapshot must not grow with the number of requests.",
        section: "the-log-stays-short",
        rules: &[Rule {
            id: "the-log-stays-short",
            statement: "The log stays short.",
            tests: &["TestSnapshotSize3B"],
        }],
    },
    Milestone {
        title: "A server continues from a snapshot",
        task: "Let a server that restarts begin with the state in its saved snapshot. When a \
               snapshot arrives on the apply channel, replace the server's state with it.",
        section: "a-server-continues-from-a-snapshot",
        rules: &[Rule {
            id: "a-server-continues-from-a-snapshot",
            statement: "A server continues from a snapshot.",
            tests: &["TestRestartFromSnapshot3B", "TestLeaderFromSnapshot3B", "TestSnapshotRPC3B"],
        }],
    },
    Milestone {
        title: "Duplicates are recognised after a snapshot",
        task: "A request can be sent again after a snapshot has replaced its log entry. A server \
               that has restored that snapshot must still not execute it a second time.",
        section: "duplicates-are-recognised-after-a-snapshot",
        rules: &[Rule {
            id: "duplicates-are-recognised-after-a-snapshot",
            statement: "Duplicates are recognised after a snapshot.",
            tests: &["TestLostReplyAndRestart3B", "TestLateAfterSnapshotStrict3B"],
        }],
    },
    Milestone {
        title: "Snapshots survive every fault",
        task: "The official tests repeat the earlier faults and the speed test with snapshots. \
               Each snapshot must contain exactly the commands up to its index, even with many \
               clients.",
        section: "snapshots-survive-every-fault",
        rules: &[],
    },
];
