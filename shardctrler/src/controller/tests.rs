//! The unit tests of the milestones, for the controller's state machine.

use std::{collections::BTreeMap, panic};

use kvraft::StateMachine;

use super::{Command, NEWEST, Refusal, ShardCtrler};
use crate::{Config, Gid, N_SHARDS, NO_GROUP};

const HALVES: [Gid; N_SHARDS] = [1, 1, 1, 1, 1, 2, 2, 2, 2, 2];
const TWO_GROUPS: &str = "groups 1 and 2 own five shards each in configuration 2";

/// Returns groups that have one server each.
fn groups(gids: &[Gid]) -> BTreeMap<Gid, Vec<String>> {
    gids.iter().map(|&gid| (gid, vec![format!("s{gid}")])).collect()
}

/// Returns a controller that groups 1 and 2 have joined, one after the other.
fn two_groups() -> ShardCtrler {
    let mut ctrler = ShardCtrler::default();
    ctrler.configs.push(Config { num: 1, shards: [1; N_SHARDS], groups: groups(&[1]) });
    ctrler.configs.push(Config { num: 2, shards: HALVES, groups: groups(&[1, 2]) });
    ctrler
}

/// Checks that a change is accepted, and that its configuration has this number and these groups.
#[track_caller]
fn check_config(result: Result<Config, Refusal>, num: u64, gids: &[Gid]) -> Config {
    let config =
        result.unwrap_or_else(|it| panic!("the result\nexpected: Ok\nactual: Err({it:?})"));
    assert_eq!(config.num, num, "the configuration's number");
    assert_eq!(config.groups, groups(gids), "the groups");
    config
}

/// Checks the groups' shard counts, from the largest to the smallest.
#[track_caller]
fn check_shares(config: &Config, expected: &[usize]) {
    let share = |gid| config.shards.iter().filter(|&owner| owner == gid).count();
    let mut shares: Vec<usize> = config.groups.keys().map(share).collect();
    shares.sort_by(|a, b| b.cmp(a));
    assert_eq!(shares, expected, "the groups' shard counts, largest first");
}

/// Checks that `apply` appends one configuration with these groups, and returns it.
#[track_caller]
fn check_appended(mut ctrler: ShardCtrler, command: Command, gids: &[Gid]) {
    let (before, num) = (ctrler.configs.clone(), ctrler.configs.len() as u64);
    let returned = check_config(ctrler.apply(command), num, gids);
    let stored: Vec<u64> = ctrler.configs.iter().map(|config| config.num).collect();
    assert_eq!(stored, Vec::from_iter(0..=num), "the numbers of the stored configurations");
    for (stored, expected) in ctrler.configs.iter().zip(before.iter().chain([&returned])) {
        assert_eq!(stored, expected, "a stored configuration");
    }
}

// milestone: 4A the-first-group-joins: apply
/// A Query returns the configuration with its number, or else the newest, and changes nothing.
#[test]
fn a_query_returns_a_configuration() {
    for (num, expected) in [(0, 0), (1, 1), (2, 2), (3, 2), (NEWEST, 2)] {
        println!("input: Query {{ num: {num} }}, when configurations 0 to 2 exist");
        let mut ctrler = two_groups();
        let result = ctrler.apply(Command::Query { num });
        assert_eq!(result.as_ref().map(|it| it.num), Ok(expected), "the configuration's number");
        assert_eq!(result.as_ref(), Ok(two_groups().config(num)), "the configuration");
        assert_eq!(ctrler.configs.len(), 3, "the number of stored configurations");
    }
}

// milestone: 4A the-first-group-joins: config_after_join, rebalance
/// After the first Join, its group owns all shards in configuration 1.
#[test]
fn the_first_group_owns_all_shards() {
    println!("input: group 1, with the server s1, joins configuration 0");
    let config = check_config(ShardCtrler::default().config_after_join(groups(&[1])), 1, &[1]);
    assert_eq!(config.shards, [1; N_SHARDS], "the owners");
}

// milestone: 4A the-first-group-joins: apply, config_after_join, rebalance
/// A Join appends the next configuration to the list, and returns it.
#[test]
fn a_join_is_stored() {
    println!("input: a Join of group 1, when only configuration 0 exists");
    check_appended(ShardCtrler::default(), Command::Join { servers: groups(&[1]) }, &[1]);
}

// milestone: 4A join-and-leave-balance-the-shards: config_after_join, rebalance
/// After a Join, the group is added and the shards are rebalanced.
#[test]
fn a_join_rebalances() {
    println!("input: {TWO_GROUPS}, and group 3 joins");
    let config = check_config(two_groups().config_after_join(groups(&[3])), 3, &[1, 2, 3]);
    check_shares(&config, &[4, 3, 3]);
}

// milestone: 4A join-and-leave-balance-the-shards: config_after_leave, rebalance
/// After a Leave, the group is removed and the shards are rebalanced.
#[test]
fn a_leave_rebalances() {
    println!("input: {TWO_GROUPS}, and group 1 leaves");
    let mut ctrler = two_groups();
    let config = check_config(ctrler.config_after_leave(&[1]), 3, &[2]);
    assert_eq!(config.shards, [2; N_SHARDS], "the owners");

    println!("input: group 2 is the only group in configuration 3, and leaves");
    ctrler.configs.push(config);
    let config = check_config(ctrler.config_after_leave(&[2]), 4, &[]);
    assert_eq!(config.shards, [NO_GROUP; N_SHARDS], "the owners");
}

// milestone: 4A join-and-leave-balance-the-shards: apply, config_after_leave, rebalance
/// A Leave appends the next configuration to the list, and returns it.
#[test]
fn a_leave_is_stored() {
    println!("input: {TWO_GROUPS}, and group 1 leaves");
    check_appended(two_groups(), Command::Leave { gids: vec![1] }, &[2]);
}

// milestone: 4A each-change-creates-one-configuration: config_after_move
/// After a Move, the next configuration gives the shard to the group, and nothing else has changed.
#[test]
fn a_move_changes_one_shard() {
    for (shard, gid) in [(0, 2), (9, 1), (3, 1)] {
        println!(
            "input: configuration 2 has the owners {HALVES:?}, and shard {shard} moves to {gid}"
        );
        let config = check_config(two_groups().config_after_move(shard, gid), 3, &[1, 2]);
        let mut expected = HALVES;
        expected[shard] = gid;
        assert_eq!(config.shards, expected, "the owners");
    }
}

// milestone: 4A each-change-creates-one-configuration: apply, config_after_move
/// A Move appends the next configuration to the list, even if the group already owns the shard.
#[test]
fn a_move_is_stored() {
    for gid in [2, 1] {
        println!("input: group 1 owns shard 0 in configuration 2, and a Move gives it to {gid}");
        check_appended(two_groups(), Command::Move { shard: 0, gid }, &[1, 2]);
    }
}

// milestone: 4A every-server-gives-the-same-answers: config_after_join, rebalance
/// A Join of several groups adds them all in one configuration.
#[test]
fn several_groups_join_at_once() {
    println!("input: {TWO_GROUPS}, and groups 3 and 4 join");
    let config = check_config(two_groups().config_after_join(groups(&[3, 4])), 3, &[1, 2, 3, 4]);
    check_shares(&config, &[3, 3, 2, 2]);
}

// milestone: 4A every-server-gives-the-same-answers: config_after_leave, rebalance
/// A Leave of several groups removes them all in one configuration.
#[test]
fn several_groups_leave_at_once() {
    println!("input: configuration 3 has groups 1 to 4, and groups 1 and 3 leave");
    let (mut ctrler, shards) = (two_groups(), [1, 1, 1, 3, 3, 2, 2, 2, 4, 4]);
    ctrler.configs.push(Config { num: 3, shards, groups: groups(&[1, 2, 3, 4]) });
    check_shares(&check_config(ctrler.config_after_leave(&[1, 3]), 4, &[2, 4]), &[5, 5]);
}

// milestone: 4A every-server-gives-the-same-answers: config_after_join
/// A Join rejects an empty list, gid 0, a group without servers, and a group that is present.
#[test]
fn an_invalid_join_is_rejected() {
    let without_servers = BTreeMap::from([(3, vec!["s3".into()]), (4, Vec::new())]);
    for (servers, refusal) in [
        (groups(&[]), Refusal::Nothing),
        (groups(&[0]), Refusal::NoGroup),
        (groups(&[0, 3]), Refusal::NoGroup),
        (without_servers, Refusal::NoServers(4)),
        (groups(&[2]), Refusal::Present(2)),
        (groups(&[1, 3]), Refusal::Present(1)),
    ] {
        println!("input: groups 1 and 2 are present, and the Join has the groups {servers:?}");
        assert_eq!(
            two_groups().config_after_join(servers).err(),
            Some(refusal),
            "the refusal, if there is one"
        );
    }
}

// milestone: 4A every-server-gives-the-same-answers: config_after_leave
/// A Leave rejects an empty list, gid 0, and a group that is absent or listed twice.
#[test]
fn an_invalid_leave_is_rejected() {
    for (gids, refusal) in [
        (&[][..], Refusal::Nothing),
        (&[0], Refusal::NoGroup),
        (&[3], Refusal::Absent(3)),
        (&[1, 3], Refusal::Absent(3)),
        (&[1, 1], Refusal::Absent(1)),
    ] {
        println!("input: groups 1 and 2 are present, and the Leave has the gids {gids:?}");
        assert_eq!(
            two_groups().config_after_leave(gids).err(),
            Some(refusal),
            "the refusal, if there is one"
        );
    }
}

// milestone: 4A every-server-gives-the-same-answers: config_after_move
/// A Move rejects gid 0, a group that is absent, and a shard that does not exist.
#[test]
fn an_invalid_move_is_rejected() {
    for (shard, gid, refusal) in [
        (0, NO_GROUP, Refusal::NoGroup),
        (0, 3, Refusal::Absent(3)),
        (N_SHARDS, 1, Refusal::NoSuchShard(N_SHARDS)),
        (usize::MAX, 1, Refusal::NoSuchShard(usize::MAX)),
    ] {
        println!("input: groups 1 and 2 are present, and shard {shard} moves to group {gid}");
        assert_eq!(
            two_groups().config_after_move(shard, gid).err(),
            Some(refusal),
            "the refusal, if there is one"
        );
    }
}
