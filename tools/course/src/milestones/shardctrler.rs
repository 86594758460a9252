//! The milestones of the lab whose solution is the crate `shardctrler`.

use super::{Check, Milestone};

pub(crate) const CONFIGURATIONS: &[Milestone] = &[
    Milestone {
        title: "The first group joins",
        task: "Replicate a list of configurations as you replicated the key/value map, with \
               retries and duplicate detection. Implement Query, and a Join that gives all shards \
               to the first group.",
        section: "the-first-group-joins",
        check: Check::Tests(&["TestFirstJoin4A"]),
    },
    Milestone {
        title: "Join and Leave balance the shards",
        task: "Add Leave. After each Join and Leave, the groups' numbers of shards differ by at \
               most one, and every server computes the same assignment. There may be more groups \
               than shards, or no group at all.",
        section: "join-and-leave-balance-the-shards",
        check: Check::Tests(&[
            "TestBalance4A",
            "TestLastGroupLeavesStrict4A",
            "TestReusedGidStrict4A",
        ]),
    },
    Milestone {
        title: "As few shards as possible move",
        task: "Among all balanced assignments, choose one that changes the owner of the fewest \
               shards.",
        section: "as-few-shards-as-possible-move",
        check: Check::Tests(&["TestMinimalMovementStrict4A", "TestMinimalTransfersStrict4A"]),
    },
    Milestone {
        title: "Each change creates one configuration",
        task: "Add Move, which reassigns one shard and does not rebalance. Each Join, Leave and \
               Move creates exactly one configuration, even if its request is sent twice.",
        section: "each-change-creates-one-configuration",
        check: Check::Tests(&[
            "TestNumbersStrict4A",
            "TestFewestMovesStrict4A",
            "TestUnreliableStrict4A",
        ]),
    },
    Milestone {
        title: "Every server gives the same answers",
        task: "The official tests crash servers, and expect the next leader to return the same \
               configurations. They also use ten clerks at once, and change several groups in one \
               call.",
        section: "every-server-gives-the-same-answers",
        check: Check::Official,
    },
];
