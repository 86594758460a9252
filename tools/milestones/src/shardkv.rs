//! The milestones of the lab whose solution is the crate `shardkv`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[
    Milestone {
        title: "One group serves all shards",
        task: "Run the key/value service in each group, with retries and duplicate detection, but \
               without snapshots for now. Let the clerk ask the controller which group owns a key, \
               and send its request to that group's servers.",
        section: "one-group-serves-all-shards",
        rules: &[
            Rule {
                id: "shard-clerk-finds-owner",
                purpose: Purpose::Progress,
                statement: "A clerk asks the controller until its key has an owner, and then calls \
                            that group.",
                tests: &["TestOneGroup4B"],
            },
            Rule {
                id: "shard-retry-executed-once",
                purpose: Purpose::Safety,
                statement: "A group executes a resent write only once.",
                tests: &["TestRetryInGroup4B"],
            },
            Rule {
                id: "shard-old-leader-silent",
                purpose: Purpose::Safety,
                statement: "A leader that has been replaced answers no Get, and confirms no write \
                            that it has lost.",
                tests: &["TestReplacedLeader4B"],
            },
            Rule {
                id: "shard-slow-servers",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message, a commit or \
                            an outage takes.",
                tests: &["TestSlowGroup4B"],
            },
            Rule {
                id: "shard-result-not-missed",
                purpose: Purpose::Advice,
                statement: "A handler gets its result, however soon after `start` its command is \
                            applied.",
                tests: &["TestPreemptedHandler4B"],
            },
        ],
    },
    Milestone {
        title: "A group serves only its own shards",
        task: "Let each group poll the controller and switch to each new configuration, with all \
               its servers at the same point in their log. It rejects requests for shards that it \
               does not own, and the clerk then asks the controller again.",
        section: "a-group-serves-only-its-own-shards",
        rules: &[
            Rule {
                id: "shard-wrong-group-rejects",
                purpose: Purpose::Safety,
                statement: "A group rejects requests for shards that it does not own.",
                tests: &["TestWrongGroup4B"],
            },
            Rule {
                id: "shard-lost-shard-stops",
                purpose: Purpose::Safety,
                statement: "A group learns of each configuration by itself, and stops serving the \
                            shards that it loses.",
                tests: &["TestLostShard4B"],
            },
            Rule {
                id: "shard-switch-through-log",
                purpose: Purpose::Safety,
                statement: "A configuration reaches a group's servers through their log.",
                tests: &["TestSwitchInLog4B"],
            },
            Rule {
                id: "shard-rejected-clerk-asks",
                purpose: Purpose::Progress,
                statement: "A clerk that is rejected asks the controller again.",
                tests: &["TestRejectedClerk4B"],
            },
        ],
    },
    Milestone {
        title: "A shard moves with its data",
        task: "When a shard changes its owner, bring its keys and values to every server of the \
               new group. Retry if a call fails, or if the other group does not know of the change \
               yet. The new group serves the shard only once the data has arrived.",
        section: "a-shard-moves-with-its-data",
        rules: &[
            Rule {
                id: "shard-data-moves",
                purpose: Purpose::Safety,
                statement: "The new owner of a shard gets its data, even from a group that has \
                            left.",
                tests: &["TestShardsMove4B"],
            },
            Rule {
                id: "shard-served-after-arrival",
                purpose: Purpose::Safety,
                statement: "A group serves a gained shard only once its data has arrived.",
                tests: &["TestShardInTransit4B"],
            },
            Rule {
                id: "shard-install-through-log",
                purpose: Purpose::Safety,
                statement: "The data goes through the destination's log.",
                tests: &["TestInstallInLog4B"],
            },
            Rule {
                id: "shard-transfer-retried",
                purpose: Purpose::Progress,
                statement: "A transfer is retried until it is done.",
                tests: &["TestTransferRetry4B"],
            },
            Rule {
                id: "shard-early-push-refused",
                purpose: Purpose::Progress,
                statement: "A transfer succeeds even if the destination learns of it after the \
                            source.",
                tests: &["TestLaggingDestination4B"],
            },
            Rule {
                id: "shard-old-configuration-ignored",
                purpose: Purpose::Safety,
                statement: "A configuration that reaches a group's log a second time changes \
                            nothing.",
                tests: &["TestOldConfiguration4B"],
            },
        ],
    },
    Milestone {
        title: "No write is lost or repeated",
        task: "The two groups of a transfer learn of it at different times, and their leaders can \
               crash. Every write that has returned must reach the new owner. No group may execute \
               it again if the clerk resends it, and a write that was rejected must still be \
               executed later.",
        section: "no-write-is-lost-or-repeated",
        rules: &[
            Rule {
                id: "shard-frozen-before-transfer",
                purpose: Purpose::Safety,
                statement: "The source hands a shard over only after it has applied the \
                            configuration that freezes it.",
                tests: &["TestLaggingGroup4B", "TestPutBeforeFreeze4B"],
            },
            Rule {
                id: "shard-owner-checked-at-apply",
                purpose: Purpose::Safety,
                statement: "A group checks that it serves a shard when it applies a request.",
                tests: &["TestPutAfterFreeze4B"],
            },
            Rule {
                id: "shard-rejection-not-recorded",
                purpose: Purpose::Safety,
                statement: "A rejected request is not recorded in the session table.",
                tests: &["TestRejectedPut4B"],
            },
            Rule {
                id: "shard-offered-until-committed",
                purpose: Purpose::Safety,
                statement: "A transfer survives a crash of the destination's leader before the \
                            install is committed.",
                tests: &["TestUncommittedInstall4B"],
            },
            Rule {
                id: "shard-sessions-move",
                purpose: Purpose::Safety,
                statement: "A write that is resent to the shard's new owner is executed only once.",
                tests: &["TestLostReply4B"],
            },
            Rule {
                id: "shard-sessions-merge",
                purpose: Purpose::Safety,
                statement: "An arriving table never lowers a serial number that the group has \
                            recorded.",
                tests: &["TestArrivingSessions4B"],
            },
        ],
    },
    Milestone {
        title: "Changes can follow each other quickly",
        task: "A shard can be reassigned before it has arrived, and can return to an earlier \
               owner. Its current data must reach each owner in turn, and two groups must never \
               wait for each other forever. A late request of an earlier transfer changes nothing.",
        section: "changes-can-follow-each-other-quickly",
        rules: &[
            Rule {
                id: "shard-passed-on-after-arrival",
                purpose: Purpose::Safety,
                statement: "A shard that is reassigned in transit reaches its last owner with its \
                            data.",
                tests: &["TestReassignedInTransit4B"],
            },
            Rule {
                id: "shard-configurations-in-order",
                purpose: Purpose::Progress,
                statement: "Transfers finish even if a group learns of several configurations at \
                            once.",
                tests: &["TestMissedConfigurations4B"],
            },
            Rule {
                id: "shard-answers-earlier-transfer",
                purpose: Purpose::Progress,
                statement: "Transfers finish even if one group is a configuration ahead of the \
                            other.",
                tests: &["TestGroupIsAhead4B"],
            },
            Rule {
                id: "shard-transfers-kept-apart",
                purpose: Purpose::Safety,
                statement: "A transfer never uses the data or a late request of an earlier one.",
                tests: &["TestSecondTransfer4B"],
            },
        ],
    },
    Milestone {
        title: "Groups recover from crashes",
        task: "Add snapshots. A group that restarts in the middle of a transfer continues it, even \
               without clients, and an install that is repeated changes nothing. A clerk also asks \
               the controller again if a whole group is silent.",
        section: "groups-recover-from-crashes",
        rules: &[
            Rule {
                id: "shard-log-stays-short",
                purpose: Purpose::CourseTests,
                statement: "Snapshots keep every server's Raft state within eight times the limit.",
                tests: &["TestShortLog4B", "TestWaitingClientsStrict4B"],
            },
            Rule {
                id: "shard-restart-continues",
                purpose: Purpose::Safety,
                statement: "A group that restarts from a snapshot keeps its shards and sessions, \
                            and continues its transfers.",
                tests: &["TestRestartInTransfer4B"],
            },
            Rule {
                id: "shard-install-snapshot",
                purpose: Purpose::Safety,
                statement: "A snapshot from the leader replaces the server's whole state.",
                tests: &["TestLeaderFromSnapshot4B"],
            },
            Rule {
                id: "shard-install-once",
                purpose: Purpose::Safety,
                statement: "An install takes effect only if the group is still waiting for that \
                            transfer when it applies the entry.",
                tests: &["TestRepeatedInstall4B"],
            },
            Rule {
                id: "shard-no-op",
                purpose: Purpose::Progress,
                statement: "A restarted group moves on without any request from a client.",
                tests: &["TestIdleGroup4B"],
            },
            Rule {
                id: "shard-clerk-leaves-silent-group",
                purpose: Purpose::Progress,
                statement: "A clerk also asks the controller again when a whole group is silent.",
                tests: &["TestOldOwnerDown4B"],
            },
            Rule {
                id: "shard-slow-transfer",
                purpose: Purpose::Safety,
                statement: "A transfer ends and loses no write, however long a message, a group or \
                            the controller takes.",
                tests: &[
                    "TestSlowTransfer4B",
                    "TestSilentPeer4B",
                    "TestLongOutage4B",
                    "TestSlowController4B",
                ],
            },
            Rule {
                id: "shard-restored-at-any-stage",
                purpose: Purpose::Safety,
                statement: "A server that restores a snapshot from any stage of a transfer acts as \
                            if it had applied the log.",
                tests: &["TestRestoredStages4B"],
            },
        ],
    },
    Milestone {
        title: "The old owner deletes its copy",
        task: "Once the new owner has committed a shard, remove the shard's data from every server \
               of the old owner, even if the groups restart. A late request must not delete a \
               shard that has returned. This is the course's first challenge.",
        section: "the-old-owner-deletes-its-copy",
        rules: &[
            Rule {
                id: "shard-old-copy-deleted",
                purpose: Purpose::CourseTests,
                statement: "Every server of the old owner deletes a shard that has moved.",
                tests: &["TestDeletion4B"],
            },
            Rule {
                id: "shard-deletion-retried",
                purpose: Purpose::CourseTests,
                statement: "A deletion is retried until the source has committed it, even after a \
                            restart.",
                tests: &["TestDeletionAfterRestart4B"],
            },
            Rule {
                id: "shard-late-deletion-ignored",
                purpose: Purpose::Safety,
                statement: "A late request deletes only the data of its own transfer.",
                tests: &["TestLateDeletion4B"],
            },
        ],
    },
    Milestone {
        title: "Shards stay available during a change",
        task: "Keep serving the shards that a change does not affect, and serve each new shard as \
               soon as it arrives, even if another source is down. This is the second challenge.",
        section: "shards-stay-available-during-a-change",
        rules: &[
            Rule {
                id: "shard-unaffected-served",
                purpose: Purpose::CourseTests,
                statement: "A group keeps serving the shards that a change does not affect.",
                tests: &["TestOtherShards4B"],
            },
            Rule {
                id: "shard-served-on-arrival",
                purpose: Purpose::CourseTests,
                statement: "A group gets and serves a new shard even while another source is down.",
                tests: &["TestOneSourceDown4B"],
            },
        ],
    },
];
