//! Describes the servers in Redis Cluster's terms: slots, and the addresses of their owners.

use std::{fmt::Write, time::Duration};

use tokio::time::{Instant, sleep, timeout_at};

use crate::{Frame, Group, NodeStatus, Store, text};

/// The number of slots into which Redis Cluster divides all keys.
pub const SLOTS: u16 = 16384;

/// How often to check whether a leader has been elected.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Returns the Redis Cluster slot of a key. If the key has a `{hash tag}`, only the tag counts.
pub fn slot(key: &str) -> u16 {
    redis_protocol::redis_keyslot(&text::to_bytes(key))
}

/// Returns a `MOVED` redirect to the slot's leader. Waits until `deadline` for one to be elected.
///
/// # Errors
/// Returns the error reply for the client if the store refuses the slot, or no leader is known.
pub(crate) async fn redirect_to_leader<S: Store>(
    store: &S,
    slot: u16,
    deadline: Instant,
) -> Result<Frame, Frame> {
    if let Ok(Some(reason)) = timeout_at(deadline, store.refusal(S::shard(slot))).await {
        return Err(Frame::unavailable(&reason));
    }
    let has_slot = |group: &Group| group.slots.iter().any(|slots| slots.contains(&slot));
    let groups = groups_with_leaders(store, has_slot, deadline).await;
    let refuse = |reason| Frame::unavailable(&format!("{reason}; the command was not executed"));
    let group = groups.iter().find(|group| has_slot(group));
    let group = group.ok_or_else(|| refuse("this server knows no group that owns this key"))?;
    let address = leader(group).and_then(redis_address);
    let (host, port) = address.ok_or_else(|| refuse("the group of this key has no leader"))?;
    Ok(Frame::Error(format!("MOVED {slot} {host}:{port}")))
}

/// Returns the groups once every relevant group has a leader, or as they are at `deadline`. Some
/// clients never ask again after a reply without a leader, so it is better to wait for the
/// election.
pub(crate) async fn groups_with_leaders<S: Store>(
    store: &S,
    is_relevant: impl Fn(&Group) -> bool,
    deadline: Instant,
) -> Vec<Group> {
    let have_leaders = |groups: &[Group]| {
        let mut relevant = groups.iter().filter(|group| is_relevant(group)).peekable();
        relevant.peek().is_some() && relevant.all(|group| leader(group).is_some())
    };
    let mut groups = store.groups().await;
    let poll_again = async || {
        sleep(POLL_INTERVAL).await;
        store.groups().await
    };
    while !have_leaders(&groups)
        && let Ok(newer) = timeout_at(deadline, poll_again()).await
    {
        groups = newer;
    }
    groups
}

/// Answers `CLUSTER SLOTS`: each range's first and last slot, and its servers with the leader
/// first.
pub(crate) fn cluster_slots_reply(groups: &[Group]) -> Frame {
    let ranges = groups.iter().flat_map(|group| {
        let servers = || {
            servers_with_master_first(group).filter_map(|server| {
                let (host, port) = redis_address(server)?;
                Some(Frame::Array(vec![
                    Frame::bulk(host),
                    Frame::Integer(port),
                    Frame::bulk(server.name.clone()),
                ]))
            })
        };
        group.slots.iter().map(move |slots| {
            let bounds = [slots.start(), slots.end()].map(|&slot| Frame::Integer(slot.into()));
            Frame::Array(bounds.into_iter().chain(servers()).collect())
        })
    });
    Frame::Array(ranges.collect())
}

/// Answers `CLUSTER SHARDS`: each group's slots, and a description of its servers.
pub(crate) fn cluster_shards_reply(groups: &[Group]) -> Frame {
    let groups = groups.iter().map(|group| {
        let bounds = group.slots.iter().flat_map(|slots| [*slots.start(), *slots.end()]);
        let bounds = bounds.map(|slot| Frame::Integer(slot.into())).collect();
        let servers = servers_with_master_first(group).enumerate();
        let servers =
            servers.filter_map(|(position, node)| describe_server(node, position == 0)).collect();
        Frame::map([("slots", Frame::Array(bounds)), ("nodes", Frame::Array(servers))])
    });
    Frame::Array(groups.collect())
}

/// Answers `CLUSTER NODES` with one line per server. `own` is the status of this server. Clients
/// require a line for it, so if its group is not in the cluster, it is a master without slots.
pub(crate) fn cluster_nodes_reply(groups: &[Group], own: &NodeStatus) -> Frame {
    let is_listed =
        groups.iter().flat_map(|group| &group.servers).any(|server| server.name == own.name);
    let alone = (!is_listed).then(|| Group { slots: Vec::new(), servers: vec![own.clone()] });
    let mut lines = String::new();
    for group in groups.iter().chain(&alone) {
        for server in &group.servers {
            let Some((host, port)) = redis_address(server) else { continue };
            let (name, term) = (&server.name, server.term);
            let myself = if *name == own.name { "myself," } else { "" };
            let master = leader_or_previous_leader(group).map_or("-", |master| &master.name);
            let (role, master_name) =
                if name == master { ("master", "-") } else { ("slave", master) };
            let link = if server.is_down { "disconnected" } else { "connected" };
            write!(
                lines,
                "{name} {host}:{port}@{port} {myself}{role} {master_name} 0 0 {term} {link}"
            )
            .expect("writing to memory cannot fail");
            for slots in group.slots.iter().filter(|_| role == "master") {
                write!(lines, " {}-{}", slots.start(), slots.end())
                    .expect("writing to memory cannot fail");
            }
            lines.push('\n');
        }
    }
    Frame::Bulk(lines)
}

/// Answers `CLUSTER INFO`, which reports whether all slots are served.
pub(crate) fn cluster_info_reply(groups: &[Group]) -> Frame {
    let served =
        groups.iter().filter(|group| leader(group).is_some()).flat_map(|group| &group.slots);
    let served: usize = served.map(ExactSizeIterator::len).sum();
    let state = if served == usize::from(SLOTS) { "ok" } else { "fail" };
    let servers: usize = groups.iter().map(|group| group.servers.len()).sum();
    let size = groups.iter().filter(|group| !group.slots.is_empty()).count();
    let term = groups.iter().filter_map(|group| Some(leader(group)?.term)).max().unwrap_or(0);
    Frame::Bulk(format!(
        "cluster_state:{state}\r\ncluster_slots_assigned:{served}\r\ncluster_slots_ok:{served}\r\n\
         cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{servers}\r\ncluster_size:{size}\r\n\
         cluster_current_epoch:{term}\r\ncluster_my_epoch:{term}\r\n"
    ))
}

/// Returns a server's entry in `CLUSTER SHARDS`, or `None` if it has no valid Redis address.
fn describe_server(server: &NodeStatus, is_master: bool) -> Option<Frame> {
    let (host, port) = redis_address(server)?;
    let role = if is_master { "master" } else { "replica" };
    let fields = [
        ("id", Frame::bulk(server.name.clone())),
        ("port", Frame::Integer(port)),
        ("ip", Frame::bulk(host.clone())),
        ("endpoint", Frame::bulk(host)),
        ("role", Frame::bulk(role)),
        ("replication-offset", Frame::Integer(server.last_applied as i64)),
        ("health", Frame::bulk(if server.is_down { "fail" } else { "online" })),
    ];
    Some(Frame::map(fields))
}

fn leader(group: &Group) -> Option<&NodeStatus> {
    group.servers.iter().filter(|server| server.is_leader()).max_by_key(|server| server.term)
}

/// Returns the leader or, during an election, the previous one. Redis does the same, and some
/// clients give up if a group has no master.
fn leader_or_previous_leader(group: &Group) -> Option<&NodeStatus> {
    leader(group).or(group.servers.first())
}

/// Returns the group's servers, with the master first.
fn servers_with_master_first(group: &Group) -> impl Iterator<Item = &NodeStatus> {
    let master = leader_or_previous_leader(group);
    let is_master =
        move |server: &&NodeStatus| master.is_some_and(|master| master.name == server.name);
    master.into_iter().chain(group.servers.iter().filter(move |server| !is_master(server)))
}

fn redis_address(server: &NodeStatus) -> Option<(String, i64)> {
    split_address(server.address.as_deref()?)
}

/// Splits an address into host and port. Clients expect an IPv6 address without brackets.
fn split_address(address: &str) -> Option<(String, i64)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn split_address_removes_ipv6_brackets() {
        assert_eq!(split_address("[fd00::7]:6379"), Some(("fd00::7".into(), 6379)));
        assert_eq!(split_address("kv-0.example:6379"), Some(("kv-0.example".into(), 6379)));
    }

    fn server_status(name: &str, role: &str) -> NodeStatus {
        NodeStatus::for_test(name, role, "10.0.0.7:6379")
    }

    /// The replies show which slots are not served, and which server is down.
    #[test]
    fn a_group_without_a_leader_is_reported_as_failed() {
        let groups =
            [(0..=9999, "leader"), (10000..=SLOTS - 1, "follower")].map(|(slots, role)| {
                let servers = vec![server_status("a", role), server_status("b", "down")];
                Group { slots: vec![slots], servers }
            });
        let Frame::Bulk(answer) = cluster_info_reply(&groups) else {
            panic!("expected a bulk string")
        };
        assert!(answer.contains("state:fail") && answer.contains("slots_ok:10000"), "{answer}");
        let Frame::Bulk(answer) = cluster_info_reply(&groups[..1]) else {
            panic!("expected a bulk string")
        };
        assert!(answer.contains("state:fail"), "some slots have no owner: {answer}");
        assert!(answer.contains("cluster_size:1"), "{answer}");
        let answer = format!("{:?}", cluster_shards_reply(&groups[..1]));
        let health = answer.split("Bulk(\"health\"), Bulk(\"").skip(1);
        let health: Vec<_> = health.filter_map(|rest| rest.split('"').next()).collect();
        assert_eq!(health, ["online", "fail"], "the leader comes first: {answer}");
    }

    /// Clients must send the commands for a slot to its leader only.
    #[test]
    fn cluster_nodes_assigns_slots_only_to_the_leader() {
        let group = |servers: [(&str, &str); 3]| {
            let servers = servers.map(|(name, role)| server_status(name, role)).into();
            Group { slots: vec![0..=99], servers }
        };
        // During an election, the previous leader is reported as the master.
        let Frame::Bulk(answer) = cluster_nodes_reply(
            &[group([("b", "down"), ("a", "candidate"), ("c", "follower")])],
            &server_status("a", "candidate"),
        ) else {
            panic!("expected a bulk string")
        };
        assert!(
            answer.contains("b 10.0.0.7:6379@6379 master - 0 0 3 disconnected 0-99\n"),
            "{answer}"
        );
        let group = group([("a", "follower"), ("b", "leader"), ("c", "down")]);
        let answer = format!("{:?}", cluster_slots_reply(std::slice::from_ref(&group)));
        let names: Vec<_> =
            ["b", "a", "c"].iter().filter_map(|name| answer.find(&format!("{name:?}"))).collect();
        assert!(
            names.len() == 3 && names.is_sorted(),
            "clients treat the first server as the leader: {answer}"
        );
        let groups = [group];
        let Frame::Bulk(answer) = cluster_nodes_reply(&groups, &groups[0].servers[0]) else {
            panic!("expected a bulk string")
        };
        let lines = [
            "a 10.0.0.7:6379@6379 myself,slave b 0 0 3 connected",
            "b 10.0.0.7:6379@6379 master - 0 0 3 connected 0-99",
            "c 10.0.0.7:6379@6379 slave b 0 0 3 disconnected",
        ];
        assert!(answer.lines().eq(lines), "{answer}");
        // The group of this server has left.
        assert_eq!(
            cluster_nodes_reply(&groups, &server_status("d", "follower")),
            Frame::Bulk(
                answer.replace("myself,", "")
                    + "d 10.0.0.7:6379@6379 myself,master - 0 0 3 connected\n"
            )
        );
    }
}
