//! The milestones of the lab whose solution is the crate `raft`.

use crate::{Milestone, Rule};

pub(crate) const ELECTION: &[Milestone] = &[
    Milestone {
        title: "A server asks for votes",
        task: "Give each server a term and a random election timer, and let `get_state` return \
               the term. When the timer expires, the server begins the next term and sends \
               RequestVote to all other servers at once. The replies do not matter yet.",
        section: "ask-for-votes",
        rules: &[Rule {
            id: "ask-for-votes",
            statement: "A server asks for votes.",
            tests: &["TestAsksForVotes"],
        }],
    },
    Milestone {
        title: "A majority elects a leader",
        task: "Let a server grant one vote per term, and adopt any newer term that it sees. A \
               candidate becomes the leader once a majority, including itself, has voted for it \
               in its current term.",
        section: "win-an-election",
        rules: &[Rule {
            id: "win-an-election",
            statement: "A majority elects a leader.",
            tests: &["TestMajorityElects"],
        }],
    },
    Milestone {
        title: "Heartbeats keep the leader in office",
        task: "Add the AppendEntries RPC, without entries. The leader sends it to every other \
               server at once when it wins, and then at most ten times per second. A server that \
               hears from the leader of its term follows it and resets its election timer.",
        section: "send-heartbeats",
        rules: &[Rule {
            id: "send-heartbeats",
            statement: "Heartbeats keep the leader in office.",
            tests: &["TestInitialElection", "TestQuietLeader"],
        }],
    },
    Milestone {
        title: "A successor replaces a lost leader",
        task: "When the leader is cut off, the others must elect a new one without waiting for \
               calls to it. The old leader must step down when it sees the newer term, even if it \
               sees it only in a reply.",
        section: "replace-a-lost-leader",
        rules: &[Rule {
            id: "replace-a-lost-leader",
            statement: "A successor replaces a lost leader.",
            tests: &["TestReElection", "TestNewerTermInAppendReply"],
        }],
    },
    Milestone {
        title: "Old messages do no harm",
        task: "Count a vote only in the term in which it was requested. Granting a vote must \
               reset the election timer, and refusing one must not.",
        section: "ignore-old-messages",
        rules: &[Rule {
            id: "ignore-old-messages",
            statement: "Old messages do no harm.",
            tests: &["TestLateVotes", "TestVotePutsElectionOff", "TestRefusedVotes"],
        }],
    },
    Milestone {
        title: "Seven servers elect leaders",
        task: "Pass the official tests, in which up to three of seven servers are cut off. Each \
               election must end within five seconds, even if the votes are split at first.",
        section: "the-official-tests",
        rules: &[],
    },
];

pub(crate) const LOG: &[Milestone] = &[
    Milestone {
        title: "The leader accepts commands",
        task: "Give each server a log of entries with a term and a command. On the leader, \
               `start` appends an entry and returns its index, beginning with 1. On any other \
               server, it refuses the command.",
        section: "accept-a-command",
        rules: &[Rule {
            id: "accept-a-command",
            statement: "The leader accepts commands.",
            tests: &["TestLeaderAccepts"],
        }],
    },
    Milestone {
        title: "The leader commits a command",
        task: "Send new entries in AppendEntries, and let the followers store them. Once a \
               majority has an entry of the leader's term, the leader commits it and sends it on \
               its apply channel.",
        section: "commit-on-the-leader",
        rules: &[Rule {
            id: "commit-on-the-leader",
            statement: "The leader commits a command.",
            tests: &["TestLeaderCommits"],
        }],
    },
    Milestone {
        title: "Every server delivers the commands",
        task: "Tell the followers the leader's commit index. Every server sends each committed \
               entry on its apply channel once, in order, even if the service is slow to take it.",
        section: "deliver-on-every-server",
        rules: &[Rule {
            id: "deliver-on-every-server",
            statement: "Every server delivers the commands.",
            tests: &["TestBasicAgree", "TestConcurrentStarts", "TestCommitWhileBusy"],
        }],
    },
    Milestone {
        title: "A follower catches up",
        task: "A follower rejects a request whose previous entry it lacks, and the leader then \
               tries again from an earlier index. A server refuses its vote to a candidate whose \
               log is behind its own.",
        section: "catch-up",
        rules: &[Rule {
            id: "catch-up",
            statement: "A follower catches up.",
            tests: &["TestFailAgree"],
        }],
    },
    Milestone {
        title: "Only conflicting entries are replaced",
        task: "A follower deletes entries that conflict with the leader's, and no others, even if \
               a request arrives late. A leader counts no acknowledgement from an earlier term.",
        section: "replace-conflicting-entries",
        rules: &[Rule {
            id: "replace-conflicting-entries",
            statement: "Only conflicting entries are replaced.",
            tests: &["TestRejoin", "TestFailNoAgree", "TestLatePrefix", "TestOldAcks"],
        }],
    },
    Milestone {
        title: "Replication is quick and economical",
        task: "Pass the official tests, which also count RPCs and bytes, and repair fifty \
               conflicting entries. Send waiting commands together, and retry at once after a \
               rejection.",
        section: "the-official-tests",
        rules: &[],
    },
];

pub(crate) const PERSISTENCE: &[Milestone] = &[
    Milestone {
        title: "The term survives a crash",
        task: "Save the term and the vote with the persister whenever either changes, before any \
               message leaves. Let `make` read them back.",
        section: "save-the-term-and-the-vote",
        rules: &[Rule {
            id: "save-the-term-and-the-vote",
            statement: "The term survives a crash.",
            tests: &["TestTermSurvives"],
        }],
    },
    Milestone {
        title: "The log survives a crash",
        task: "Save and restore the log too, on the leader as well as on the followers. A \
               restarted server delivers its commands again from index 1.",
        section: "save-the-log",
        rules: &[Rule {
            id: "save-the-log",
            statement: "The log survives a crash.",
            tests: &["TestPersist1", "TestPersist2", "TestPersist3"],
        }],
    },
    Milestone {
        title: "A crash at any moment loses nothing",
        task: "Save every change before a message reveals it, including a replaced entry and the \
               term of a rejected request. Commit an entry of an older term only by committing a \
               later entry of the leader's own term.",
        section: "crash-at-any-moment",
        rules: &[Rule {
            id: "crash-at-any-moment",
            statement: "A crash at any moment loses nothing.",
            tests: &[
                "TestCommittedSurvives",
                "TestVoteSurvivesCrash",
                "TestReplacedEntrySaved",
                "TestRefusalSavesTerm",
                "TestFigure8Scripted",
            ],
        }],
    },
    Milestone {
        title: "The leader backs up quickly",
        task: "Let a rejection say where the logs may still match, so that the leader skips a \
               whole term of conflicting entries at once.",
        section: "back-up-quickly",
        rules: &[Rule {
            id: "back-up-quickly",
            statement: "The leader backs up quickly.",
            tests: &["TestLongConflict"],
        }],
    },
    Milestone {
        title: "Raft works on an unreliable network",
        task: "Pass the official tests, which lose messages and delay replies by up to two \
               seconds. Keep sending while replies are outstanding, and let no late reply move an \
               index backwards.",
        section: "the-official-tests",
        rules: &[],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "A snapshot trims the log",
        task: "Let the log begin at any index. `snapshot` discards the entries up to its index, \
               remembers that entry's index and term, and saves the snapshot together with the \
               Raft state.",
        section: "trim-the-log",
        rules: &[Rule {
            id: "trim-the-log",
            statement: "A snapshot trims the log.",
            tests: &["TestLogTrimmed"],
        }],
    },
    Milestone {
        title: "A server restarts from its snapshot",
        task: "After a restart, the service reads the snapshot itself. Raft continues with the \
               entry after the snapshot, and keeps the snapshot when it saves again.",
        section: "restart-from-a-snapshot",
        rules: &[Rule {
            id: "restart-from-a-snapshot",
            statement: "A server restarts from its snapshot.",
            tests: &["TestResumesAfterTrim"],
        }],
    },
    Milestone {
        title: "A lagging follower gets a snapshot",
        task: "If a follower needs an entry that the leader has discarded, the leader sends \
               InstallSnapshot instead. The follower saves the snapshot, and delivers it before \
               the entries that follow it.",
        section: "send-a-snapshot",
        rules: &[Rule {
            id: "send-a-snapshot",
            statement: "A lagging follower gets a snapshot.",
            tests: &["TestSnapshotBasic", "TestSnapshotInstall", "TestOneBehind"],
        }],
    },
    Milestone {
        title: "Late snapshots do no harm",
        task: "A snapshot must not roll the service back, or remove matching entries that follow \
               it. A follower must accept entries that begin inside its snapshot.",
        section: "ignore-late-snapshots",
        rules: &[Rule {
            id: "ignore-late-snapshots",
            statement: "Late snapshots do no harm.",
            tests: &[
                "TestLateSnapshot",
                "TestEntriesBehindSnapshot",
                "TestEntriesBelowSnapshot",
                "TestSnapshotInstallUnreliable",
            ],
        }],
    },
    Milestone {
        title: "Snapshots survive crashes and lost messages",
        task: "Pass the official tests, which combine snapshots with crashes and an unreliable \
               network. A follower must save a snapshot from the leader before it replies.",
        section: "the-official-tests",
        rules: &[],
    },
];
