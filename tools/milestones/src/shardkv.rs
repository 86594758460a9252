//! The milestones of the lab whose solution is the crate `shardkv`.

use crate::{Milestone, Rule};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[
    Milestone {
        title: "One group serves all shards",
        task: "Run your key/value service in each group, with retries and duplicate detection, but \
               without snapshots for now. Let the clerk ask the controller which group owns a key, \
               and send its request to that group's servers.",
        section: "one-group-serves-all-shards",
        rules: &[Rule {
            id: "one-group-serves-all-shards",
            statement: "One group serves all shards.",
            tests: &["TestOneGroup4B"],
        }],
    },
    Milestone {
        title: "A group serves only its own shards",
        task: "Let each group poll the controller and switch to each new configuration, with all \
               its servers at the same point in their log. It rejects requests for shards that it \
               does not own, and the clerk then asks the controller again.",
        section: "a-group-serves-only-its-own-shards",
        rules: &[Rule {
            id: "a-group-serves-only-its-own-shards",
            statement: "A group serves only its own shards.",
            tests: &["TestWrongGroup4B", "TestLostShard4B"],
        }],
    },
    Milestone {
        title: "A shard moves with its data",
        task: "When a shard changes its owner, bring its keys and values to every server of the \
               new group, by pulling or by pushing. Retry if the other group does not know of the \
               change yet. The new group serves the shard only once the data has arrived.",
        section: "a-shard-moves-with-its-data",
        rules: &[Rule {
            id: "a-shard-moves-with-its-data",
            statement: "A shard moves with its data.",
            tests: &["TestShardsMove4B"],
        }],
    },
    Milestone {
        title: "No write is lost or repeated",
        task: "The two groups of a transfer learn of it at different times. Every write that the \
               old owner has executed must reach the new owner, which must not execute it again if \
               the clerk resends it.",
        section: "no-write-is-lost-or-repeated",
        rules: &[Rule {
            id: "no-write-is-lost-or-repeated",
            statement: "No write is lost or repeated.",
            tests: &["TestLaggingGroup4B", "TestLostReply4B"],
        }],
    },
    Milestone {
        title: "Changes can follow each other quickly",
        task: "A shard can be reassigned before it has arrived, and can return to an earlier \
               owner. Its current data must reach each owner in turn, and two groups must never \
               wait for each other forever. A late request of an earlier transfer changes nothing.",
        section: "changes-can-follow-each-other-quickly",
        rules: &[Rule {
            id: "changes-can-follow-each-other-quickly",
            statement: "Changes can follow each other quickly.",
            tests: &[
                "TestStaticShards",
                "TestJoinLeave",
                "TestRejoinStrict4B",
                "TestBothWaysStrict4B",
                "TestLateTransferStrict4B",
            ],
        }],
    },
    Milestone {
        title: "Groups recover from crashes",
        task: "Add snapshots. A group that restarts in the middle of a transfer continues it, and \
               a step that is repeated changes nothing. A clerk also asks the controller again if \
               a whole group is silent.",
        section: "groups-recover-from-crashes",
        rules: &[Rule {
            id: "groups-recover-from-crashes",
            statement: "Groups recover from crashes.",
            tests: &[
                "TestSnapshot",
                "TestMissChange",
                "TestWaitingClientsStrict4B",
                "TestCrashedHandOverStrict4B",
                "TestRepeatedTransferStrict4B",
                "TestSilentGroupStrict4B",
            ],
        }],
    },
    Milestone {
        title: "The old owner deletes its copy",
        task: "Once the new owner has committed a shard, and no earlier, remove the shard's data \
               from every server of the old owner. This is the course's first challenge.",
        section: "the-old-owner-deletes-its-copy",
        rules: &[Rule {
            id: "the-old-owner-deletes-its-copy",
            statement: "The old owner deletes its copy.",
            tests: &["TestChallenge1Delete"],
        }],
    },
    Milestone {
        title: "Shards stay available during a change",
        task: "Keep serving the shards that a change does not affect, and serve each new shard as \
               soon as it arrives, even if another source is down. This is the second challenge. \
               The other official tests add concurrent clients and lost messages.",
        section: "shards-stay-available-during-a-change",
        rules: &[],
    },
];
