//! The milestones of the lab whose solution is the crate `shardctrler`.

use crate::{Milestone, Rule};

pub(crate) const CONFIGURATIONS: &[Milestone] = &[
    Milestone {
        title: "The first group joins",
        task: "Replicate a list of configurations as you replicated the key/value map, with \
               retries and duplicate detection. Implement Query, and a Join that gives all shards \
               to the first group.",
        section: "the-first-group-joins",
        rules: &[Rule {
            id: "the-first-group-joins",
            statement: "The first group joins.",
            tests: &["TestFirstJoin4A"],
        }],
    },
    Milestone {
        title: "Join and Leave balance the shards",
        task: "Add Leave. After each Join and Leave, the groups' numbers of shards differ by at \
               most one, and every server computes the same assignment. There may be more groups \
               than shards, or no group at all.",
        section: "join-and-leave-balance-the-shards",
        rules: &[Rule {
            id: "join-and-leave-balance-the-shards",
            statement: "Join and Leave balance the shards.",
            tests: &["TestBalance4A", "TestLastGroupLeavesStrict4A", "TestReusedGidStrict4A"],
        }],
    },
    Milestone {
        title: "As few shards as possible move",
        task: "Among all balanced assignments, choose one that changes the owner of the fewest \
               shards.",
        section: "as-few-shards-as-possible-move",
        rules: &[Rule {
            id: "as-few-shards-as-possible-move",
            statement: "As few shards as possible move.",
            tests: &["TestMinimalMovementStrict4A", "TestMinimalTransfersStrict4A"],
        }],
    },
    Milestone {
        title: "Each change creates one configuration",
        task: "Add Move, which reassigns one shard and does not rebalance. Each Join, Leave and \
               Move creates exactly one configuration, even if its request is sent twice.",
        section: "each-change-creates-one-configuration",
        rules: &[Rule {
            id: "each-change-creates-one-configuration",
            statement: "Each change creates one configuration.",
            tests: &["TestNumbersStrict4A", "TestFewestMovesStrict4A", "TestUnreliableStrict4A"],
        }],
    },
    Milestone {
        title: "Every server gives the same answers",
        task: "The official tests crash servers, and expect the next leader to return the same \
               configurations. They also use ten clerks at once, and change several groups in one \
               call.",
        section: "every-server-gives-the-same-answers",
        rules: &[],
    },
];
