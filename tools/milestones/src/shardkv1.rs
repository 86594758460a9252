//! The milestones of the lab whose solution is the crate `shardkv1`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[
    Milestone {
        title: "The configuration is stored",
        task: "Let init_config store the first configuration in the key/value server, so that the \
               query of any controller returns it.",
        section: "the-configuration-is-stored",
        rules: &[Rule {
            id: "shardkv1-configuration-shared",
            purpose: Purpose::Safety,
            statement: "On every controller, `query` returns the configuration that `init_config` \
                        has stored.",
            tests: &["TestSharedConfiguration5A"],
        }],
    },
    Milestone {
        title: "One group serves all keys",
        task: "Let one group answer Gets and Puts as the replicated service did. Let the clerk \
               find the key's group, follow and report its leader, and turn Error::Version into \
               Error::Maybe after a lost reply or NotLeader.",
        section: "one-group-serves-all-keys",
        rules: &[
            Rule {
                id: "shardkv1-put-rules",
                purpose: Purpose::Safety,
                statement: "A group answers Gets and Puts as the server of Lab 2 does.",
                tests: &["TestPutRules5A"],
            },
            Rule {
                id: "shardkv1-rejection-certain",
                purpose: Purpose::CourseTests,
                statement: "If the leader rejects the first attempt of a Put, the clerk returns \
                            `Error::Version`.",
                tests: &["TestCertainRejection5A"],
            },
            Rule {
                id: "shardkv1-next-leader-found",
                purpose: Purpose::Progress,
                statement: "The clerk finds a group's next leader after a crash.",
                tests: &["TestCrashedLeader5A"],
            },
            Rule {
                id: "shardkv1-leader-reported",
                purpose: Purpose::CourseTests,
                statement: "`Clerk::leader` returns the group's server that answered last.",
                tests: &["TestReportedLeader5A"],
            },
            Rule {
                id: "shardkv1-maybe-in-one-group",
                purpose: Purpose::Safety,
                statement: "The clerk resends lost calls, and then turns `Error::Version` into \
                            `Error::Maybe`.",
                tests: &["TestLostReplies5A"],
            },
            Rule {
                id: "shardkv1-maybe-after-refusal",
                purpose: Purpose::Safety,
                statement: "After `NotLeader` from a server that may have logged the Put, the \
                            clerk turns `Error::Version` into `Error::Maybe`.",
                tests: &["TestDeposedLeaderPut5A"],
            },
        ],
    },
    Milestone {
        title: "Shards move to a new group",
        task: "In change_config_to, move each shard's keys, values and versions to its new group, \
               which may have had that shard before. When it returns, the new configuration must \
               be published.",
        section: "shards-move-to-a-new-group",
        rules: &[
            Rule {
                id: "shardkv1-change-published",
                purpose: Purpose::CourseTests,
                statement: "When `change_config_to` returns, `query` returns the new configuration \
                            on every controller.",
                tests: &["TestPublishedChange5A"],
            },
            Rule {
                id: "shardkv1-keys-move",
                purpose: Purpose::Safety,
                statement: "A clerk finds a moved shard's values and versions without the old \
                            group.",
                tests: &["TestFirstMove5A"],
            },
            Rule {
                id: "shardkv1-shards-return",
                purpose: Purpose::Progress,
                statement: "A shard can move back to a group that had it before.",
                tests: &["TestReturningShards5A"],
            },
        ],
    },
    Milestone {
        title: "A Put that meets a freeze is not lost",
        task: "Let a group refuse requests for a shard that it does not serve, and let the clerk \
               then query again and retry. Decide about Puts and steps when they are applied. \
               Each shard must keep its state across a restart, with or without a snapshot.",
        section: "a-put-that-meets-a-freeze-is-not-lost",
        rules: &[
            Rule {
                id: "shardkv1-absent-shard-refused",
                purpose: Purpose::Safety,
                statement: "A group refuses requests for a shard that it does not have, and the \
                            clerk then finds the right group.",
                tests: &["TestLateClerk5A", "TestEmptyGroup5A"],
            },
            Rule {
                id: "shardkv1-frozen-shard-refuses",
                purpose: Purpose::Safety,
                statement: "A frozen shard accepts no Put.",
                tests: &["TestPutAfterFreeze5A"],
            },
            Rule {
                id: "shardkv1-put-decided-in-apply",
                purpose: Purpose::Safety,
                statement: "A Put that races with a freeze is either refused or moves with its \
                            shard.",
                tests: &["TestPutDuringFreeze5A"],
            },
            Rule {
                id: "shardkv1-frozen-shard-not-read",
                purpose: Purpose::Safety,
                statement: "A frozen shard answers no Get once its new group can accept a Put.",
                tests: &["TestGetAfterFreeze5A"],
            },
            Rule {
                id: "shardkv1-first-shards-kept",
                purpose: Purpose::Progress,
                statement: "The first group still serves its shards after a restart without a \
                            snapshot.",
                tests: &["TestFirstGroupRestart5A"],
            },
            Rule {
                id: "shardkv1-step-decided-in-apply",
                purpose: Purpose::Safety,
                statement: "A move also works right after its groups have restarted.",
                tests: &["TestMoveAfterRestart5A"],
            },
            Rule {
                id: "shardkv1-freeze-in-snapshot",
                purpose: Purpose::Safety,
                statement: "A group that restarts from a snapshot serves the same keys, and keeps \
                            frozen shards frozen.",
                tests: &["TestFrozenShard5A"],
            },
        ],
    },
    Milestone {
        title: "A clerk follows its shard",
        task: "Let the clerk also query again when a group is silent. Return Error::Maybe instead \
               of Error::Version if an earlier attempt at any group may have been executed.",
        section: "a-clerk-follows-its-shard",
        rules: &[
            Rule {
                id: "shardkv1-silent-group-left",
                purpose: Purpose::Progress,
                statement: "When no server of a group answers, the clerk queries the configuration \
                            and tries again.",
                tests: &["TestDepartedGroup5A"],
            },
            Rule {
                id: "shardkv1-maybe-across-groups",
                purpose: Purpose::Safety,
                statement: "After an attempt that another group may have executed, the clerk turns \
                            `Error::Version` into `Error::Maybe`.",
                tests: &["TestOvertakenClerk5A"],
            },
            Rule {
                id: "shardkv1-slow-servers",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message, a commit or \
                            an outage takes.",
                tests: &["TestSlowServers5A"],
            },
        ],
    },
    Milestone {
        title: "Late and repeated steps do no harm",
        task: "Let groups recognise repeated and late steps, also after a restart from a snapshot. \
               The controller must complete its change although any one reply is lost, or a group \
               is slow.",
        section: "late-and-repeated-steps-do-no-harm",
        rules: &[
            Rule {
                id: "shardkv1-repeated-step-ignored",
                purpose: Purpose::Safety,
                statement: "A repeated step changes nothing.",
                tests: &["TestRepeatedSteps5A"],
            },
            Rule {
                id: "shardkv1-old-step-ignored",
                purpose: Purpose::Safety,
                statement: "A step of an earlier change has no effect.",
                tests: &["TestLateSteps5A"],
            },
            Rule {
                id: "shardkv1-numbers-in-snapshot",
                purpose: Purpose::Safety,
                statement: "A group still recognises old steps after a restart from its snapshot.",
                tests: &["TestLateStepsAfterRestart5A"],
            },
            Rule {
                id: "shardkv1-lost-reply-survived",
                purpose: Purpose::Progress,
                statement: "The controller completes its change although any one reply is lost.",
                tests: &["TestLostControllerReplies5A"],
            },
            Rule {
                id: "shardkv1-slow-change",
                purpose: Purpose::Safety,
                statement: "A change ends with every key at its new group, however long a message \
                            or a group takes.",
                tests: &["TestSlowSteps5A", "TestSilentGroups5A"],
            },
        ],
    },
    Milestone {
        title: "Moves pass the official tests",
        task: "Keep serving the shards that do not move, and drop a moved shard from the old \
               group's snapshots. A restore must replace every shard.",
        section: "moves-pass-the-official-tests",
        rules: &[
            Rule {
                id: "shardkv1-other-shards-served",
                purpose: Purpose::Progress,
                statement: "A group serves its other shards during a move.",
                tests: &["TestUnmovedShards5A"],
            },
            Rule {
                id: "shardkv1-restored-at-any-stage",
                purpose: Purpose::Safety,
                statement: "A server that restores a snapshot from any stage of a move answers as \
                            if it had applied the log.",
                tests: &["TestRestoredStages5A"],
            },
            Rule {
                id: "shardkv1-moved-shard-deleted",
                purpose: Purpose::CourseTests,
                statement: "A moved shard leaves the old group's snapshots.",
                tests: &["TestDeleteBasic5A"],
            },
        ],
    },
];

pub(crate) const FAILING_CONTROLLERS: &[Milestone] = &[
    Milestone {
        title: "A successor finds an unfinished change",
        task: "Store the next configuration before you move any shard. Let init_controller carry \
               out a change that is stored but not yet published.",
        section: "a-successor-finds-an-unfinished-change",
        rules: &[Rule {
            id: "shardkv1-change-found",
            purpose: Purpose::Progress,
            statement: "A change is stored before any shard moves, and `init_controller` completes \
                        a stored change.",
            tests: &["TestStoredChange5B"],
        }],
    },
    Milestone {
        title: "A successor continues from any step",
        task: "Let init_controller complete a change in which some shards are already frozen, \
               installed or deleted, without losing their keys.",
        section: "a-successor-continues-from-any-step",
        rules: &[Rule {
            id: "shardkv1-change-continued",
            purpose: Purpose::Safety,
            statement: "`init_controller` completes a change with all keys, at whichever step \
                        it has stopped.",
            tests: &["TestInterruptedChange5B"],
        }],
    },
    Milestone {
        title: "Recovery passes the official tests",
        task: "Let a change wait for as long as a group that it needs is down, and complete it \
               within two seconds after that group restarts.",
        section: "recovery-passes-the-official-tests",
        rules: &[Rule {
            id: "shardkv1-change-waits-for-group",
            purpose: Purpose::CourseTests,
            statement: "A change waits for a group that is down, and completes within two seconds \
                        after its restart.",
            tests: &["TestJoinLeave5B", "TestLongOutage5B"],
        }],
    },
];

pub(crate) const COMPETING_CONTROLLERS: &[Milestone] = &[
    Milestone {
        title: "Only one proposal wins",
        task: "Carry out at most one configuration for each number. A controller whose proposal \
               has lost, or whose number is already used, must return without moving shards for \
               it.",
        section: "only-one-proposal-wins",
        rules: &[
            Rule {
                id: "shardkv1-used-number-ignored",
                purpose: Purpose::Safety,
                statement: "A proposal is never carried out under a number that is already used.",
                tests: &["TestOutdatedProposal5C"],
            },
            Rule {
                id: "shardkv1-unfinished-change-kept",
                purpose: Purpose::Safety,
                statement: "A proposal never replaces an unfinished change.",
                tests: &["TestSecondProposal5C"],
            },
            Rule {
                id: "shardkv1-rejected-proposal-dropped",
                purpose: Purpose::Safety,
                statement: "Of two simultaneous proposals with one number, only one is carried \
                            out.",
                tests: &["TestOvertakenProposal5C"],
            },
            Rule {
                id: "shardkv1-uncertain-proposal-checked",
                purpose: Purpose::Safety,
                statement: "After `Error::Maybe`, a controller moves shards only for the stored \
                            proposal.",
                tests: &["TestCompetingProposals5C"],
            },
        ],
    },
    Milestone {
        title: "A replaced controller does no harm",
        task: "A controller may wake up after others have completed its change and later ones. It \
               must not publish its old configuration, and must return even if a group that it \
               needs is gone.",
        section: "a-replaced-controller-does-no-harm",
        rules: &[
            Rule {
                id: "shardkv1-old-change-not-published",
                purpose: Purpose::Safety,
                statement: "A replaced controller never publishes its old configuration.",
                tests: &["TestLatePublication5C", "TestStalledController5C"],
            },
            Rule {
                id: "shardkv1-replaced-controller-returns",
                purpose: Purpose::Progress,
                statement: "A replaced controller returns, even if a group that it needs is gone.",
                tests: &["TestSupersededController5C", "TestStalledLeave5C"],
            },
        ],
    },
    Milestone {
        title: "Competing controllers pass the official tests",
        task: "Complete every change that has begun, without losing a key, however often \
               controllers are cut off, replaced and reconnected.",
        section: "competing-controllers-pass-the-official-tests",
        rules: &[Rule {
            id: "shardkv1-controllers-make-progress",
            purpose: Purpose::Progress,
            statement: "Every change that has begun is completed, however often controllers are \
                        replaced.",
            tests: &["TestPartitionRecoveryReliableNoClerk5C"],
        }],
    },
];
