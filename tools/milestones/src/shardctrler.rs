//! The milestones of the lab whose solution is the crate `shardctrler`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const CONFIGURATIONS: &[Milestone] = &[
    Milestone {
        title: "The first group joins",
        task: "Replicate a list of configurations as Lab 3 replicates its map. Implement a \
               Join that gives all shards to the first group, and Query, which a replaced leader \
               must not answer.",
        section: "the-first-group-joins",
        rules: &[
            Rule {
                id: "ctrler-first-join",
                purpose: Purpose::CourseTests,
                statement: "The first Join creates configuration 1, in which its group owns all \
                            shards.",
                tests: &["TestFirstJoin4A"],
            },
            Rule {
                id: "ctrler-query-by-number",
                purpose: Purpose::CourseTests,
                statement: "A Query returns the configuration with its number, or the newest if \
                            there is none.",
                tests: &["TestQueryNumbers4A"],
            },
            Rule {
                id: "ctrler-query-through-log",
                purpose: Purpose::Safety,
                statement: "A leader that has been replaced answers no Query.",
                tests: &["TestQueryAtOldLeader4A"],
            },
        ],
    },
    Milestone {
        title: "Join and Leave balance the shards",
        task: "Add Leave. After each Join and Leave, the groups' numbers of shards differ by at \
               most one, and every server computes the same assignment. There may be more groups \
               than shards, or no group at all.",
        section: "join-and-leave-balance-the-shards",
        rules: &[
            Rule {
                id: "ctrler-balanced",
                purpose: Purpose::CourseTests,
                statement: "After a Join or Leave, the groups share all shards, and their shares \
                            differ by at most one.",
                tests: &["TestBalance4A"],
            },
            Rule {
                id: "ctrler-no-groups",
                purpose: Purpose::CourseTests,
                statement: "When the last group leaves, all shards go to gid 0 until any group \
                            joins.",
                tests: &["TestLastGroupLeavesStrict4A", "TestReusedGidStrict4A"],
            },
            Rule {
                id: "ctrler-same-assignment",
                purpose: Purpose::Safety,
                statement: "Every server computes the same assignment.",
                tests: &["TestSameAssignment4A"],
            },
        ],
    },
    Milestone {
        title: "As few shards as possible move",
        task: "Among all balanced assignments, choose one that changes the owner of the fewest \
               shards.",
        section: "as-few-shards-as-possible-move",
        rules: &[Rule {
            id: "ctrler-fewest-moves",
            purpose: Purpose::CourseTests,
            statement: "A Join or Leave moves as few shards as possible.",
            tests: &["TestLargerShares4A", "TestMinimalTransfersStrict4A"],
        }],
    },
    Milestone {
        title: "Each change creates one configuration",
        task: "Add Move, which reassigns one shard and leaves rebalancing to the next Join or \
               Leave. Each Join, Leave and Move creates exactly one configuration, even if its \
               request is sent twice.",
        section: "each-change-creates-one-configuration",
        rules: &[
            Rule {
                id: "ctrler-move-one-shard",
                purpose: Purpose::CourseTests,
                statement: "A Move changes the owner of its shard, and of no other.",
                tests: &["TestMoveOneShard4A"],
            },
            Rule {
                id: "ctrler-rebalance-after-move",
                purpose: Purpose::CourseTests,
                statement: "The next Join or Leave balances the shards again.",
                tests: &["TestUnevenStart4A"],
            },
            Rule {
                id: "ctrler-one-configuration",
                purpose: Purpose::CourseTests,
                statement: "Every change creates one configuration, even a Move to the current \
                            owner.",
                tests: &["TestNumbersStrict4A"],
            },
            Rule {
                id: "ctrler-change-executed-once",
                purpose: Purpose::Safety,
                statement: "A change that is resent after a lost reply succeeds, and is made only \
                            once.",
                tests: &["TestLostReply4A"],
            },
            Rule {
                id: "ctrler-change-not-lost",
                purpose: Purpose::Safety,
                statement: "A change returns only after it has been committed.",
                tests: &["TestChangeAtOldLeader4A"],
            },
            Rule {
                id: "ctrler-slow-servers",
                purpose: Purpose::Safety,
                statement: "Calls return the right results, however long a message, a commit or \
                            an outage takes.",
                tests: &["TestSlowServers4A"],
            },
            Rule {
                id: "ctrler-result-not-missed",
                purpose: Purpose::Advice,
                statement: "A handler gets its result, however soon after `start` its command is \
                            applied.",
                tests: &["TestPreemptedHandler4A"],
            },
        ],
    },
    Milestone {
        title: "Every server gives the same answers",
        task: "Let a Join or Leave of several groups create one configuration, and let every new \
               leader give the same answers as the previous one.",
        section: "every-server-gives-the-same-answers",
        rules: &[Rule {
            id: "ctrler-several-groups",
            purpose: Purpose::CourseTests,
            statement: "A Join or Leave of several groups creates only one configuration.",
            tests: &["TestSeveralGroups4A"],
        }],
    },
];
