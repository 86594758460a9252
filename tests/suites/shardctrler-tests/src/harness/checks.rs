//! The official tests' checks of configurations, with the course's error messages.

use simulator::{Sim, finding};

use super::common::{Config, Gid, N_SHARDS};

/// Checks that exactly these groups exist, that every shard belongs to one of them, and that their
/// shard counts differ by at most one. If `groups` is empty, only the absence of groups is checked,
/// as in the original.
#[track_caller]
pub fn check_groups_and_balance(sim: &Sim, groups: &[Gid], config: &Config) {
    let (wanted, got) = (groups.len(), config.groups.len());
    let whole = || {
        format!("the configuration should have exactly the groups {groups:?}, but it is {config:?}")
    };
    sim.check(got == wanted, format!("wanted {wanted} groups, got {got}\n{}", whole()));
    for gid in groups {
        sim.check(config.groups.contains_key(gid), format!("missing group {gid}\n{}", whole()));
    }
    if groups.is_empty() {
        return;
    }
    for (shard, gid) in config.shards.iter().enumerate() {
        let valid = config.groups.contains_key(gid);
        sim.check(valid, format!("shard {shard} -> invalid group {gid}\n{}", whole()));
    }
    let counts = || config.groups.keys().map(|gid| shard_count(config, *gid));
    let (max, min) = (counts().max().unwrap_or(0), counts().min().unwrap_or(257));
    let shares: Vec<String> = config
        .groups
        .keys()
        .map(|gid| format!("group {gid} has {}", shard_count(config, *gid)))
        .collect();
    let shares = shares.join(", ");
    sim.check(
        max <= min + 1,
        format!(
            "max {max} too much larger than min {min}\nshards: {shares}\n\
             the groups' numbers of shards may differ by at most one"
        ),
    );
}

/// How many shards a group has.
fn shard_count(config: &Config, gid: Gid) -> usize {
    config.shards.iter().filter(|&&owner| owner == gid).count()
}

/// Checks that two configurations are equal.
#[track_caller]
pub fn check_same_config(sim: &Sim, one: &Config, other: &Config) {
    let seen = || {
        format!(
            ": two queries for the same configuration returned different answers\n  {one:?}\n  {other:?}"
        )
    };
    let older = if one.num < other.num {
        finding!(
            "\n  a Query returned an older configuration than an earlier call did.",
            remedy: "Does a Query go through the log?"
        )
    } else {
        ""
    };
    sim.check(one.num == other.num, format!("Num wrong{}{older}", seen()));
    let all = finding!(
        "\n  all servers must assign shards in the same way.",
        remedy: "The result may depend only on the log, not on the order of a hash map"
    );
    sim.check(one.shards == other.shards, format!("Shards wrong{}{all}", seen()));
    sim.check(
        one.groups.len() == other.groups.len(),
        format!("number of Groups is wrong{}", seen()),
    );
    for (gid, servers) in &one.groups {
        let others = other.groups.get(gid).map(Vec::as_slice).unwrap_or_default();
        sim.check(servers.len() == others.len(), format!("len(Groups) wrong{}", seen()));
        sim.check(servers == others, format!("Groups wrong{}", seen()));
    }
}

/// Checks that a group has exactly these servers, in this order.
#[track_caller]
pub fn check_servers(sim: &Sim, config: &Config, gid: Gid, wanted: &[&str]) {
    let servers = config.groups.get(&gid).map(Vec::as_slice).unwrap_or_default();
    sim.check(
        servers == wanted,
        format!("wrong servers for gid {gid}: {servers:?}\nit joined with {wanted:?}"),
    );
}

/// Checks that every shard that one of the groups 1 to 10 owns in `two` was already its shard in
/// `one`.
///
/// **This check cannot fail**, because none of those groups exists when the official tests call it.
/// Their groups are 100 to 190, or 1000 to 1009, and 11 to 15. It is kept as in the course.
/// `TestMinimalTransfersStrict4A` checks the groups that do exist.
#[track_caller]
pub(crate) fn check_groups_1_to_10_gained_no_shards(
    sim: &Sim,
    one: &Config,
    two: &Config,
    message: &str,
) {
    for gid in 1..=10 {
        for shard in 0..N_SHARDS {
            sim.check(two.shards[shard] != gid || one.shards[shard] == gid, message);
        }
    }
}
