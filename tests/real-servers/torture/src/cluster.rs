//! The groups of servers that a lab has, and how clients reach them.

use std::{collections::HashMap, path::Path, sync::Arc, time::Instant};

use kvraft::KvClerk;
use labrpc::End;
use shardctrler::Gid;
use shardkv::real_server::AnyClerk;
use torture::{
    cables::Cables,
    servers::{Servers, free_address},
};

use crate::{clients::Seen, clock, nemesis::Nemesis};

/// As many as the labs have.
const SERVERS: usize = 3;
/// Short, so that there are snapshots all the time.
const LOG_BYTES_MAX: usize = 30_000;
/// Lab 4's groups with shards.
pub(crate) const GIDS: [Gid; 2] = [1, 2];

/// Places for all servers of a lab: one group, or the controller and then those of [`GIDS`].
pub(crate) async fn groups(
    lab: u8,
    programs: &Path,
    out: &Path,
    (seed, seen, since): (u64, &Arc<Seen>, Instant),
) -> anyhow::Result<Vec<Nemesis>> {
    let group = async |name: &str, program: &str, arguments: Vec<String>| {
        let cables = Cables::new(SERVERS);
        let mut servers =
            Servers::new(name, &programs.join(program), out, SERVERS, Some(&cables)).await?;
        servers.arguments = arguments;
        if program != "ctrlerd" {
            servers.redis = (0..SERVERS).map(|_| free_address()).collect::<anyhow::Result<_>>()?;
        }
        let (seen, clocks) = (seen.clone(), clock::library());
        anyhow::Ok(Nemesis {
            servers,
            cables,
            seen,
            since,
            done: Vec::new(),
            clocks,
            pids: Vec::new(),
            seed,
        })
    };
    let log = format!("--log-bytes-max={LOG_BYTES_MAX}");
    if lab == 3 {
        return Ok(vec![group("kv", "kvserver", vec![log]).await?]);
    }
    let mut groups = vec![group("controller", "ctrlerd", Vec::new()).await?];
    let controller = format!("--controller={}", groups[0].servers.doors.join(","));
    for gid in GIDS {
        let arguments = vec![format!("--gid={gid}"), controller.clone(), log.clone()];
        let mut nemesis = group(&format!("group-{gid}"), "shardserver", arguments).await?;
        // Each group has a schedule of its own.
        nemesis.seed = seed.wrapping_add(gid);
        groups.push(nemesis);
    }
    Ok(groups)
}

/// How a client reaches the servers: straight, whatever is wrong between them. A leader that is cut off from its group is asked all the same.
#[derive(Clone)]
pub(crate) enum Reach {
    /// The one group.
    Lab3(Vec<End>),
    /// The controller, and all others by the addresses that configurations have for them.
    Lab4(Vec<End>, Arc<HashMap<String, End>>),
}

impl Reach {
    /// With new connections.
    pub(crate) fn new(groups: &[Nemesis]) -> Reach {
        let ends = |group: &Nemesis| group.servers.ends();
        match groups {
            [group] => Reach::Lab3(ends(group)),
            [controller, groups @ ..] => {
                let known = groups
                    .iter()
                    .flat_map(|group| group.servers.doors.iter().cloned().zip(ends(group)));
                Reach::Lab4(ends(controller), Arc::new(known.collect()))
            }
            [] => unreachable!("every lab has a group"),
        }
    }

    /// Somebody who has never been there.
    pub(crate) fn clerk(&self) -> AnyClerk {
        match self {
            Reach::Lab3(ends) => AnyClerk::Lab3(KvClerk::new(ends)),
            Reach::Lab4(controller, known) => {
                let known = known.clone();
                let make_end = Arc::new(move |address: &str| known[address].clone());
                AnyClerk::Lab4(Box::new(shardkv::Clerk::new(controller, make_end)))
            }
        }
    }
}
