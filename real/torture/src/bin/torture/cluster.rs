//! Sets up the groups of servers for a lab, and the clients' connections to them.

use std::{collections::HashMap, path::Path, sync::Arc, time::Instant};

use kv_cluster::{AnyClerk, KvClerk, ShardClerk};
use labrpc::End;
use shardctrler::Gid;
use torture::{ports::reserve_address, proxies::Proxies, servers::ServerGroup};

use crate::{clients::HistoryRecorder, clock, nemesis::Nemesis};

/// The number of servers in a group.
const SERVERS_PER_GROUP: usize = 3;
/// The log size at which a server takes a snapshot. It is small, so that snapshots are frequent.
const LOG_BYTES_MAX: usize = 30_000;
/// The IDs of Lab 4's groups.
pub(crate) const GIDS: [Gid; 2] = [1, 2];

/// Prepares the groups of a lab without starting them. Lab 3 has one group. Lab 4 has the
/// controller, followed by the groups in [`GIDS`].
pub(crate) async fn prepare_groups(
    lab: u8,
    programs: &Path,
    out: &Path,
    (seed, recorder, since): (u64, &Arc<HistoryRecorder>, Instant),
) -> anyhow::Result<Vec<Nemesis>> {
    let group = async |name: &str, program: &str, arguments: Vec<String>| {
        let proxies = Proxies::new(SERVERS_PER_GROUP);
        let mut servers =
            ServerGroup::new(name, &programs.join(program), out, SERVERS_PER_GROUP, Some(&proxies))
                .await?;
        servers.arguments = arguments;
        if program != "ctrlerd" {
            servers.redis =
                (0..SERVERS_PER_GROUP).map(|_| reserve_address()).collect::<anyhow::Result<_>>()?;
        }
        let (recorder, faketime) = (recorder.clone(), clock::find_libfaketime());
        anyhow::Ok(Nemesis {
            servers,
            proxies,
            recorder,
            since,
            done: Vec::new(),
            faketime,
            pids: Vec::new(),
            seed,
        })
    };
    let log = format!("--log-bytes-max={LOG_BYTES_MAX}");
    if lab == 3 {
        return Ok(vec![group("kv", "kvserver", vec![log]).await?]);
    }
    let mut groups = vec![group("controller", "ctrlerd", Vec::new()).await?];
    let controller = format!("--controller={}", groups[0].servers.external_addresses.join(","));
    for gid in GIDS {
        let arguments = vec![format!("--gid={gid}"), controller.clone(), log.clone()];
        let mut nemesis = group(&format!("group-{gid}"), "shardserver", arguments).await?;
        // Each group gets its own schedule of faults.
        nemesis.seed = seed.wrapping_add(gid);
        groups.push(nemesis);
    }
    Ok(groups)
}

/// A client's connections to the servers. They bypass the proxies, so a client can still reach a
/// leader that is cut off from its group.
#[derive(Clone)]
pub(crate) enum Connections {
    /// The servers of the only group.
    Lab3(Vec<End>),
    /// The controller's servers, and a map from the address that a configuration lists for a
    /// group's server to the endpoint for that server.
    Lab4(Vec<End>, Arc<HashMap<String, End>>),
}

impl Connections {
    /// Opens new connections.
    pub(crate) fn new(groups: &[Nemesis]) -> Connections {
        let ends = |group: &Nemesis| group.servers.open_connections();
        match groups {
            [group] => Connections::Lab3(ends(group)),
            [controller, groups @ ..] => {
                let known = groups.iter().flat_map(|group| {
                    group.servers.external_addresses.iter().cloned().zip(ends(group))
                });
                Connections::Lab4(ends(controller), Arc::new(known.collect()))
            }
            [] => unreachable!("every lab has a group"),
        }
    }

    /// Creates a clerk with a new identity.
    pub(crate) fn create_clerk(&self) -> AnyClerk {
        match self {
            Connections::Lab3(ends) => AnyClerk::Lab3(KvClerk::new(ends)),
            Connections::Lab4(controller, known) => {
                let known = known.clone();
                let make_end = Arc::new(move |address: &str| known[address].clone());
                AnyClerk::Lab4(Box::new(ShardClerk::new(controller, make_end)))
            }
        }
    }
}
