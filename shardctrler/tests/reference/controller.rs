//! Tests the controller's state machine directly, without a network or Raft.

use std::collections::BTreeMap;

use kvraft::StateMachine;
use labgob::Decoder;
use shardctrler::{Command, Config, Gid, N_SHARDS, NEWEST, NO_GROUP, Refusal, ShardCtrler};

fn join_command(gids: &[Gid]) -> Command {
    Command::Join {
        servers: gids
            .iter()
            .map(|&gid| (gid, vec![format!("{gid}a"), format!("{gid}b")]))
            .collect(),
    }
}

fn leave_command(gids: &[Gid]) -> Command {
    Command::Leave { gids: gids.to_vec() }
}

fn newest_config(ctrler: &mut ShardCtrler) -> Config {
    ctrler.apply(Command::Query { num: NEWEST }).expect("no query is refused")
}

/// Returns a controller in which groups 1 and 2 own five shards each.
fn controller_with_two_groups() -> ShardCtrler {
    let mut ctrler = ShardCtrler::default();
    ctrler.apply(join_command(&[1, 2])).expect("new groups");
    ctrler
}

#[test]
fn configuration_0_has_no_groups() {
    let mut ctrler = ShardCtrler::default();
    let zero = newest_config(&mut ctrler);
    assert_eq!(zero, Config { num: 0, shards: [NO_GROUP; N_SHARDS], groups: BTreeMap::new() });
}

#[test]
fn a_move_changes_one_shard_and_the_next_join_rebalances() {
    let mut ctrler = controller_with_two_groups();
    for shard in 0..N_SHARDS {
        let before = newest_config(&mut ctrler);
        let after = ctrler.apply(Command::Move { shard, gid: 1 }).expect("a good move");
        let mut wanted = Config { num: before.num + 1, ..before };
        wanted.shards[shard] = 1;
        assert_eq!(after, wanted);
    }
    let joined = ctrler.apply(join_command(&[3])).expect("a new group");
    let count = |gid| joined.shards.iter().filter(|&&owner| owner == gid).count();
    assert_eq!([count(1), count(2), count(3)], [4, 3, 3]);
}

#[test]
fn reusing_a_gid_leaves_earlier_configurations_unchanged() {
    let mut ctrler = controller_with_two_groups();
    let first = newest_config(&mut ctrler);
    ctrler.apply(leave_command(&[1])).expect("group 1 is there");
    let servers = BTreeMap::from([(1, vec!["elsewhere".to_owned()])]);
    let again = ctrler.apply(Command::Join { servers }).expect("group 1 is not there");
    assert_eq!(again.groups[&1], ["elsewhere"]);
    assert_eq!(ctrler.apply(Command::Query { num: 1 }), Ok(first));
}

#[test]
fn config_numbers_are_consecutive_and_a_future_number_selects_the_newest_config() {
    let mut ctrler = controller_with_two_groups();
    ctrler.apply(Command::Move { shard: 0, gid: 1 }).expect("a good move");
    assert_eq!(ctrler.apply(join_command(&[1])), Err(Refusal::Present(1)));
    ctrler.apply(leave_command(&[2])).expect("group 2 is there");
    for num in 0..=3 {
        assert_eq!(ctrler.apply(Command::Query { num }).map(|config| config.num), Ok(num));
    }
    for num in [4, 1000, NEWEST - 1, NEWEST] {
        assert_eq!(ctrler.apply(Command::Query { num }).map(|config| config.num), Ok(3));
    }
    assert_eq!(ctrler.configs().len(), 4);
}

#[test]
fn a_snapshot_holds_all_configurations() {
    let mut ctrler = controller_with_two_groups();
    ctrler.apply(Command::Move { shard: 0, gid: 2 }).expect("a good move");
    let mut snapshot = Vec::new();
    ctrler.snapshot(&mut snapshot);
    let mut restored = ShardCtrler::default();
    restored.apply(join_command(&[99])).expect("a new group");
    let mut decoder = Decoder::new(&snapshot);
    restored.restore(&mut decoder).expect("its own snapshot");
    decoder.finish().expect("nothing is left over");
    assert_eq!(restored, ctrler);
    assert_eq!(
        restored.apply(join_command(&[3])),
        ctrler.apply(join_command(&[3])),
        "the restored controller must handle a Join exactly like the original"
    );
}

#[test]
fn a_config_lists_the_servers_of_the_group_that_owns_a_shard() {
    let mut ctrler = controller_with_two_groups();
    let config = newest_config(&mut ctrler);
    assert_eq!(config.servers_of(0), Some(&["1a".to_owned(), "1b".to_owned()][..]));
    assert_eq!(Config::default().servers_of(0), None);
}
