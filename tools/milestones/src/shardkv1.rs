//! The milestones of the lab whose solution is the crate `shardkv1`.

use crate::{Milestone, Rule};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[
    Milestone {
        title: "The configuration is stored",
        task: "Let init_config store the first configuration in the key/value server, and let \
               query read it from there.",
        section: "the-configuration-is-stored",
        rules: &[Rule {
            id: "the-configuration-is-stored",
            statement: "The configuration is stored.",
            tests: &["TestInitQuery5A"],
        }],
    },
    Milestone {
        title: "One group serves all keys",
        task: "Build a group's server on rsm, with Get and Put as in the replicated service. Let \
               the clerk find the key's group in the configuration, and remember each group's \
               leader.",
        section: "one-group-serves-all-keys",
        rules: &[Rule {
            id: "one-group-serves-all-keys",
            statement: "One group serves all keys.",
            tests: &["TestStaticOneShardGroup5A", "TestLostReplies5A"],
        }],
    },
    Milestone {
        title: "Shards move to a new group",
        task: "In change_config_to, freeze each moving shard at its old group, install it at the \
               new one, and delete it at the old one. Then publish the configuration.",
        section: "shards-move-to-a-new-group",
        rules: &[Rule {
            id: "shards-move-to-a-new-group",
            statement: "Shards move to a new group.",
            tests: &["TestFirstMove5A"],
        }],
    },
    Milestone {
        title: "A Put that meets a freeze is not lost",
        task: "Let a group refuse a Get or Put if it does not serve the shard when it applies the \
               request, and let the clerk then query again and retry. Snapshots must keep the \
               state of each shard.",
        section: "a-put-that-meets-a-freeze-is-not-lost",
        rules: &[Rule {
            id: "a-put-that-meets-a-freeze-is-not-lost",
            statement: "A Put that meets a freeze is not lost.",
            tests: &["TestFrozenShard5A", "TestMoveAfterRestart5A"],
        }],
    },
    Milestone {
        title: "A clerk follows its shard",
        task: "Let the clerk also query again when a group is silent. Return Error::Maybe instead \
               of Error::Version if an earlier attempt at any group may have been executed.",
        section: "a-clerk-follows-its-shard",
        rules: &[Rule {
            id: "a-clerk-follows-its-shard",
            statement: "A clerk follows its shard.",
            tests: &["TestOvertakenClerk5A"],
        }],
    },
    Milestone {
        title: "Late and repeated steps do no harm",
        task: "Send the new configuration's number with each step, and let groups use it to \
               recognise late and repeated steps. The controller must complete its change \
               although any one reply is lost.",
        section: "late-and-repeated-steps-do-no-harm",
        rules: &[Rule {
            id: "late-and-repeated-steps-do-no-harm",
            statement: "Late and repeated steps do no harm.",
            tests: &["TestLateSteps5A", "TestLostControllerReplies5A"],
        }],
    },
    Milestone {
        title: "Moves pass the official tests",
        task: "Check that deleted shards leave the snapshots, and that shards which do not move \
               stay available while many groups join and leave.",
        section: "moves-pass-the-official-tests",
        rules: &[],
    },
];

pub(crate) const FAILING_CONTROLLERS: &[Milestone] = &[
    Milestone {
        title: "A successor finds an unfinished change",
        task: "Store the next configuration before you move any shard. Let init_controller carry \
               out a change that is stored but not yet published.",
        section: "a-successor-finds-an-unfinished-change",
        rules: &[Rule {
            id: "a-successor-finds-an-unfinished-change",
            statement: "A successor finds an unfinished change.",
            tests: &["TestStoredChange5B"],
        }],
    },
    Milestone {
        title: "A successor continues from any step",
        task: "Let init_controller complete a change in which some shards are already frozen, \
               installed or deleted, without losing their keys.",
        section: "a-successor-continues-from-any-step",
        rules: &[Rule {
            id: "a-successor-continues-from-any-step",
            statement: "A successor continues from any step.",
            tests: &["TestInterruptedChange5B", "TestStoredChange5B"],
        }],
    },
    Milestone {
        title: "Recovery passes the official tests",
        task: "Let a change wait for as long as a group that it needs is down, and complete it \
               within two seconds after that group restarts.",
        section: "recovery-passes-the-official-tests",
        rules: &[],
    },
];

pub(crate) const COMPETING_CONTROLLERS: &[Milestone] = &[
    Milestone {
        title: "Only one proposal wins",
        task: "Carry out at most one configuration for each number. A controller whose proposal \
               has lost, or whose number is already used, must return without moving shards for \
               it.",
        section: "only-one-proposal-wins",
        rules: &[Rule {
            id: "only-one-proposal-wins",
            statement: "Only one proposal wins.",
            tests: &["TestOutdatedProposal5C", "TestCompetingProposals5C"],
        }],
    },
    Milestone {
        title: "A replaced controller does no harm",
        task: "A controller may wake up after others have completed its change and later ones. It \
               must not publish its old configuration, and must return even if a group that it \
               needs is gone.",
        section: "a-replaced-controller-does-no-harm",
        rules: &[Rule {
            id: "a-replaced-controller-does-no-harm",
            statement: "A replaced controller does no harm.",
            tests: &["TestSupersededController5C", "TestLateControllerRequests5C"],
        }],
    },
    Milestone {
        title: "Competing controllers pass the official tests",
        task: "Check that every call returns and no key is lost when four controllers compete, or \
               a replaced one returns, while the network loses messages.",
        section: "competing-controllers-pass-the-official-tests",
        rules: &[],
    },
];
