//! Replaces the controller with a list of configurations, so that Lab 4B can be tested without Lab
//! 4A.
//!
//! Servers and clerks see no difference. They query as usual and are answered from the list, with
//! no Raft, log or rebalancing involved. A configuration is written as one character per shard: the
//! group's index in the harness (`0`, `1`, `2`), or `.` for an unassigned shard.

use std::sync::Arc;

use labrpc::Server;
use shardctrler_tests::common::{Config as Configuration, ConfigNum, Gid, N_SHARDS, NO_GROUP};
use simulator::{Lock, Sim};

use super::{
    config::Config,
    group::{Group, SERVERS_PER_GROUP},
    settings::Settings,
    solution::adapter,
};

/// The name prefix of the servers that answer from the list.
const SCRIPTED_CONTROLLER_PREFIX: &str = "script";

/// The reason for skipping a test whose script the controller's clerks could not query.
const OTHER_CONTROLLER_SKIP_REASON: &str = "this test imitates the reference controller's protocol, so it cannot run with any other controller";

/// An append-only list of configurations, which a test writes and which the groups query in place
/// of the real controller.
#[derive(Clone)]
pub struct ScriptedController {
    list: Arc<Lock<Vec<Configuration>>>,
}

impl ScriptedController {
    /// Starts all groups and prints the test's title. The list holds only configuration 0, in which
    /// all shards are unassigned. There may be up to ten groups.
    pub fn start_with(sim: &Sim, settings: Settings) -> (Config, Self) {
        let cfg = Config::new_querying(sim, SCRIPTED_CONTROLLER_PREFIX, settings);
        let script = Self { list: Arc::new(Lock::new(vec![Configuration::default()])) };
        for i in 0..SERVERS_PER_GROUP {
            let list = script.clone();
            let service = adapter()
                .query_service(Box::new(move |num| list.configuration_or_newest(num)))
                .unwrap_or_else(|| sim.skip_for_design(OTHER_CONTROLLER_SKIP_REASON));
            cfg.net().add_server(
                format!("{SCRIPTED_CONTROLLER_PREFIX}{i}"),
                Server::new().with(service),
            );
        }
        (cfg.begin_with_test_title(), script)
    }

    /// Returns configuration `num`, or the newest one if `num` is too large.
    fn configuration_or_newest(&self, num: ConfigNum) -> Configuration {
        let list = self.list.lock();
        let newest = list.last().expect("configuration 0 is always there");
        usize::try_from(num).ok().and_then(|num| list.get(num)).unwrap_or(newest).clone()
    }

    /// Appends a configuration to the list, and returns it.
    pub fn add_configuration(&self, cfg: &Config, shards: &str) -> Configuration {
        let mut list = self.list.lock();
        let next = parse_configuration(cfg, list.len(), shards)
            .unwrap_or_else(|reason| cfg.sim().fail(reason));
        list.push(next.clone());
        cfg.shared.sight.record_configuration(&next);
        next
    }
}

/// Parses one configuration.
fn parse_configuration(cfg: &Config, num: usize, text: &str) -> Result<Configuration, String> {
    let all = cfg.all_group_indices();
    let names: Vec<String> = all.iter().map(usize::to_string).collect();
    let names = names.join(", ");
    let wrong = || {
        format!(
            "`{text}` is not a configuration: it needs {N_SHARDS} characters, and each must be \
             the index of a group ({names}) or `.` for an unassigned shard"
        )
    };
    let groups: Vec<&Group> = all.iter().map(|&group| cfg.group(group)).collect();
    let gid = |character: char| match character {
        '.' => Ok(NO_GROUP),
        _ => {
            let group = character.to_digit(10).and_then(|digit| groups.get(digit as usize));
            group.map(|group| group.gid).ok_or_else(wrong)
        }
    };
    let shards: Vec<_> = text.chars().map(gid).collect::<Result<_, _>>()?;
    let shards = shards.try_into().map_err(|_| wrong())?;
    let has_any = |group: &&Group| -> bool {
        let shards: &[Gid; N_SHARDS] = &shards;
        shards.contains(&group.gid)
    };
    let named = groups
        .iter()
        .copied()
        .filter(has_any)
        .map(|group| (group.gid, group.server_names()))
        .collect();
    Ok(Configuration { num: num as u64, shards, groups: named })
}
