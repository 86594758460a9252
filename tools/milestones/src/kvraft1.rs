//! The milestones of the lab whose solution is the crate `kvraft1`.

use crate::{Milestone, Rule};

pub(crate) const STATE_MACHINE: &[Milestone] = &[
    Milestone {
        title: "Every server applies a command",
        task: "In rsm.rs, write make, raft and kill, and apply each committed command to the state \
               machine. Let submit pass its command to Raft. For now, it may then return \
               NotLeader.",
        section: "every-server-applies-a-command",
        rules: &[Rule {
            id: "every-server-applies-a-command",
            statement: "Every server applies a command.",
            tests: &["TestFirstCommand4A"],
        }],
    },
    Milestone {
        title: "The caller gets its output",
        task: "Let submit wait until this server has applied its command, and return the output. \
               Many calls may wait at once. Return NotLeader if Raft refuses the command.",
        section: "the-caller-gets-its-output",
        rules: &[Rule {
            id: "the-caller-gets-its-output",
            statement: "The caller gets its output.",
            tests: &["TestOutputs4A", "TestPreemptedSubmit4A"],
        }],
    },
    Milestone {
        title: "A leader notices that it has lost its entry",
        task: "Return NotLeader if another leader's entry is applied at the command's index. Do \
               not mistake an entry of another server, or one from before a restart, for yours.",
        section: "a-leader-notices-that-it-has-lost-its-entry",
        rules: &[Rule {
            id: "a-leader-notices-that-it-has-lost-its-entry",
            statement: "A leader notices that it has lost its entry.",
            tests: &["TestReplacedEntry4A", "TestReplayedEntries4A"],
        }],
    },
    Milestone {
        title: "A former leader releases its callers",
        task: "Return NotLeader from all waiting calls when the term changes or the server is \
               killed, even if nothing is applied at their indices. Do not use a timeout.",
        section: "a-former-leader-releases-its-callers",
        rules: &[Rule {
            id: "a-former-leader-releases-its-callers",
            statement: "A former leader releases its callers.",
            tests: &["TestLeaderPartition4A", "TestKilledLeaderSubmit4A"],
        }],
    },
    Milestone {
        title: "The state machine passes the official tests",
        task: "Check that the servers rebuild their state from the log after all have crashed, \
               also while calls of submit are waiting.",
        section: "the-state-machine-passes-the-official-tests",
        rules: &[],
    },
];

pub(crate) const SERVICE: &[Milestone] = &[
    Milestone {
        title: "Gets and Puts go through the log",
        task: "Make the map with versions a state machine, and let the RPC handlers submit Gets \
               and Puts to it. Let the clerk try the servers in turn until one answers as the \
               leader.",
        section: "gets-and-puts-go-through-the-log",
        rules: &[Rule {
            id: "gets-and-puts-go-through-the-log",
            statement: "Gets and Puts go through the log.",
            tests: &["TestPutRules4B", "TestBasic4B"],
        }],
    },
    Milestone {
        title: "Clients follow a new leader",
        task: "Let the clerk remember the leader, report it in Clerk::leader, and move on when an \
               RPC fails. A leader that is cut off must answer neither Puts nor Gets.",
        section: "clients-follow-a-new-leader",
        rules: &[Rule {
            id: "clients-follow-a-new-leader",
            statement: "Clients follow a new leader.",
            tests: &["TestOldLeader4B", "TestOnePartition4B"],
        }],
    },
    Milestone {
        title: "A refused Put may have happened",
        task: "Return Error::Maybe instead of Error::Version if an earlier attempt at any server \
               may have been executed. That includes an attempt that was answered with NotLeader.",
        section: "a-refused-put-may-have-happened",
        rules: &[Rule {
            id: "a-refused-put-may-have-happened",
            statement: "A refused Put may have happened.",
            tests: &["TestLostReplies4B", "TestDeposedLeaderPut4B"],
        }],
    },
    Milestone {
        title: "The service passes the official tests",
        task: "Make a Put take at most 33 ms on average, so that it does not wait for a heartbeat. \
               Check the service with partitions, restarts and lost messages together.",
        section: "the-service-passes-the-official-tests",
        rules: &[],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "Servers take and restore snapshots",
        task: "In rsm.rs, give Raft a snapshot when its saved state approaches maxraftstate. \
               Restore the stored snapshot at the start, and each one from the apply channel.",
        section: "servers-take-and-restore-snapshots",
        rules: &[Rule {
            id: "servers-take-and-restore-snapshots",
            statement: "Servers take and restore snapshots.",
            tests: &["TestSnapshot4C", "TestRestoredCounter4C"],
        }],
    },
    Milestone {
        title: "The keys survive in a snapshot",
        task: "Write snapshot and restore for the service's state machine. A snapshot needs every \
               key's value and version, and nothing that grows with the number of requests.",
        section: "the-keys-survive-in-a-snapshot",
        rules: &[Rule {
            id: "the-keys-survive-in-a-snapshot",
            statement: "The keys survive in a snapshot.",
            tests: &["TestRestoredKeys4C", "TestSnapshotRPC4C"],
        }],
    },
    Milestone {
        title: "Snapshots pass the official tests",
        task: "Check that the service stays fast and linearizable when snapshots meet restarts, \
               partitions and lost messages.",
        section: "snapshots-pass-the-official-tests",
        rules: &[],
    },
];
