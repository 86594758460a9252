//! Applies random valid and invalid commands to the controller, and checks its invariants after
//! each.

use kvraft::StateMachine;
use labgob::Decoder;
use proptest::{collection::vec, prelude::*};
use shardctrler::{Command, Gid, N_SHARDS, NO_GROUP, ShardCtrler};

/// Generates gids from a small range, so that most commands are valid but some are not.
fn random_gid() -> impl Strategy<Value = Gid> {
    prop_oneof![20 => 1..=15_u64, 1 => Just(NO_GROUP)]
}

fn random_command() -> impl Strategy<Value = Command> {
    let join = |gids: Vec<Gid>| Command::Join {
        servers: gids.into_iter().map(|gid| (gid, vec![format!("{gid}a")])).collect(),
    };
    prop_oneof![
        4 => vec(random_gid(), 0..4).prop_map(join),
        3 => vec(random_gid(), 0..3).prop_map(|gids| Command::Leave { gids }),
        2 => (0..N_SHARDS + 1, random_gid()).prop_map(|(shard, gid)| Command::Move { shard, gid }),
    ]
}

/// Copies the controller through a snapshot.
fn copy_through_snapshot(ctrler: &ShardCtrler) -> ShardCtrler {
    let mut snapshot = Vec::new();
    ctrler.snapshot(&mut snapshot);
    let mut restored = ShardCtrler::default();
    let mut decoder = Decoder::new(&snapshot);
    restored.restore(&mut decoder).and_then(|()| decoder.finish()).expect("its own snapshot");
    restored
}

/// Applies one command, and compares the states before and after it.
fn apply_and_check(ctrler: &mut ShardCtrler, command: Command) {
    let before = ctrler.clone();
    let newest = before.configs().last().expect("configuration 0");
    match ctrler.apply(command.clone()) {
        Err(refusal) => assert_eq!(*ctrler, before, "{command:?} was refused: {refusal}"),
        Ok(made) => {
            let (last, earlier) = ctrler.configs().split_last().expect("configuration 0");
            assert_eq!(earlier, before.configs(), "{command:?} changed an old configuration");
            assert_eq!(*last, made);
            assert_eq!(made.num, newest.num + 1, "{command:?}");
            for gid in made.shards {
                let valid =
                    made.groups.contains_key(&gid) || (made.groups.is_empty() && gid == NO_GROUP);
                assert!(valid, "{command:?} gave a shard to {gid}: {made:?}");
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(2_000) })]

    #[test]
    fn commands_take_effect_completely_or_not_at_all(commands in vec(random_command(), 1..30)) {
        let mut ctrler = ShardCtrler::default();
        for command in commands {
            apply_and_check(&mut ctrler, command);
        }
    }

    #[test]
    fn a_server_restored_from_a_snapshot_behaves_like_the_others(
        commands in vec(random_command(), 1..30), restart_at in 0..30_usize,
    ) {
        let (mut one, mut other) = (ShardCtrler::default(), ShardCtrler::default());
        for (at, command) in commands.into_iter().enumerate() {
            if at == restart_at {
                other = copy_through_snapshot(&one);
            }
            prop_assert_eq!(one.apply(command.clone()), other.apply(command));
        }
        prop_assert_eq!(one, other);
    }
}
