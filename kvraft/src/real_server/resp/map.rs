//! Who keeps which keys, in the words of Redis Cluster: slots, and the addresses of those who have them.

use std::{fmt::Write, time::Duration};

use tokio::time::{Instant, sleep, timeout_at};

use super::{Part, SLOTS, Store};
use crate::real_server::{
    answer::Answer,
    status::{self, SILENT, ServerStatus},
    text,
};

const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// The slot of a key: of the part in braces, if there is one.
pub fn slot(key: &str) -> u16 {
    redis_protocol::redis_keyslot(&text::to_bytes(key))
}

/// Tells a client where to ask instead. If nobody leads, the next leader is waited for until `end`.
pub(super) async fn moved<S: Store>(store: &S, slot: u16, end: Instant) -> Answer {
    let has_slot = |part: &Part| part.slots.iter().any(|slots| slots.contains(&slot));
    let parts = led_parts(store, has_slot, end).await;
    let leader = parts.iter().find(|part| has_slot(part)).and_then(|part| place(leader(part)?));
    Answer::Error(match leader {
        Some((host, port)) => format!("MOVED {slot} {host}:{port}"),
        None => "CLUSTERDOWN nobody leads the servers of this key: nothing was done".into(),
    })
}

/// Who keeps which keys, as soon as somebody leads each part that counts; at `end` as it is then. During an election,
/// clients would learn of no leader, and some never ask again.
pub(super) async fn led_parts<S: Store>(
    store: &S,
    counts: impl Fn(&Part) -> bool,
    end: Instant,
) -> Vec<Part> {
    let are_led = |parts: &[Part]| {
        let mut counted = parts.iter().filter(|part| counts(part)).peekable();
        counted.peek().is_some() && counted.all(|part| leader(part).is_some())
    };
    let mut parts = store.parts().await;
    let look_again = async || {
        sleep(LOOK_INTERVAL).await;
        store.parts().await
    };
    while !are_led(&parts)
        && let Ok(newer) = timeout_at(end, look_again()).await
    {
        parts = newer;
    }
    parts
}

/// `CLUSTER SLOTS`: for each range its first and last slot, and then its servers, the leader first.
pub(super) fn slots(parts: &[Part]) -> Answer {
    let ranges = parts.iter().flat_map(|part| {
        let servers = || {
            in_order(part).filter_map(|server| {
                let (host, port) = place(server)?;
                Some(Answer::List(vec![
                    Answer::text(host),
                    Answer::Number(port),
                    Answer::text(server.name.clone()),
                ]))
            })
        };
        part.slots.iter().map(move |slots| {
            let ends = [slots.start(), slots.end()].map(|&slot| Answer::Number(slot.into()));
            Answer::List(ends.into_iter().chain(servers()).collect())
        })
    });
    Answer::List(ranges.collect())
}

/// `CLUSTER SHARDS`: for each group its slots, and what is to be known of its servers.
pub(super) fn shards(parts: &[Part]) -> Answer {
    let groups = parts.iter().map(|part| {
        let ends = part.slots.iter().flat_map(|slots| [*slots.start(), *slots.end()]);
        let ends = ends.map(|slot| Answer::Number(slot.into())).collect();
        let servers = in_order(part).enumerate();
        let servers = servers.filter_map(|(place, answer)| server(answer, place == 0)).collect();
        Answer::map([("slots", Answer::List(ends)), ("nodes", Answer::List(servers))])
    });
    Answer::List(groups.collect())
}

/// `CLUSTER NODES`: a line for each server. `own`: the name of the one that tells.
pub(super) fn nodes(parts: &[Part], own: &str) -> Answer {
    let mut lines = String::new();
    for part in parts {
        for server in &part.servers {
            let Some((host, port)) = place(server) else { continue };
            let (name, term) = (&server.name, server.term);
            let myself = if name == own { "myself," } else { "" };
            let master = master(part).map_or("-", |master| &master.name);
            let (role, of) = if name == master { ("master", "-") } else { ("slave", master) };
            let link = if server.role == SILENT { "disconnected" } else { "connected" };
            write!(lines, "{name} {host}:{port}@{port} {myself}{role} {of} 0 0 {term} {link}")
                .expect("it grows");
            for slots in part.slots.iter().filter(|_| role == "master") {
                write!(lines, " {}-{}", slots.start(), slots.end()).expect("it grows");
            }
            lines.push('\n');
        }
    }
    Answer::Text(lines)
}

/// `CLUSTER INFO`: whether all slots are served.
pub(super) fn info(parts: &[Part]) -> Answer {
    let served = parts.iter().filter(|part| leader(part).is_some()).flat_map(|part| &part.slots);
    let served: usize = served.map(ExactSizeIterator::len).sum();
    let state = if served == usize::from(SLOTS) { "ok" } else { "fail" };
    let servers: usize = parts.iter().map(|part| part.servers.len()).sum();
    let groups = parts.iter().filter(|part| !part.slots.is_empty()).count();
    let term = parts.iter().filter_map(|part| Some(leader(part)?.term)).max().unwrap_or(0);
    Answer::Text(format!(
        "cluster_state:{state}\r\ncluster_slots_assigned:{served}\r\ncluster_slots_ok:{served}\r\n\
         cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{servers}\r\ncluster_size:{groups}\r\n\
         cluster_current_epoch:{term}\r\ncluster_my_epoch:{term}\r\n"
    ))
}

fn server(server: &ServerStatus, is_master: bool) -> Option<Answer> {
    let (host, port) = place(server)?;
    let role = if is_master { "master" } else { "replica" };
    let facts = [
        ("id", Answer::text(server.name.clone())),
        ("port", Answer::Number(port)),
        ("ip", Answer::text(host.clone())),
        ("endpoint", Answer::text(host)),
        ("role", Answer::text(role)),
        ("replication-offset", Answer::Number(server.last_applied as i64)),
        ("health", Answer::text(if server.role == SILENT { "fail" } else { "online" })),
    ];
    Some(Answer::map(facts))
}

fn leader(part: &Part) -> Option<&ServerStatus> {
    status::leader(part.servers.iter())
}

/// The leader. As long as there is none, the last one, as in Redis: clients that read of no master give up.
fn master(part: &Part) -> Option<&ServerStatus> {
    leader(part).or(part.servers.first())
}

/// The master first.
fn in_order(part: &Part) -> impl Iterator<Item = &ServerStatus> {
    let master = master(part);
    let is_master =
        move |server: &&ServerStatus| master.is_some_and(|master| master.name == server.name);
    master.into_iter().chain(part.servers.iter().filter(move |server| !is_master(server)))
}

fn place(server: &ServerStatus) -> Option<(String, i64)> {
    parted(server.redis.as_deref()?)
}

/// Host and port, as clients expect them: an IPv6 address without brackets.
fn parted(address: &str) -> Option<(String, i64)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((host.trim_matches(['[', ']']).to_owned(), port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_no_brackets() {
        assert_eq!(parted("[fd00::7]:6379"), Some(("fd00::7".into(), 6379)));
        assert_eq!(parted("kv-0.example:6379"), Some(("kv-0.example".into(), 6379)));
    }

    fn server(name: &str, role: &str) -> ServerStatus {
        ServerStatus { redis: Some("10.0.0.7:6379".into()), ..status::tests::server(name, role, 3) }
    }

    /// Goal: clients and people learn which keys nobody serves, and which server is down.
    #[test]
    fn a_group_without_a_leader_fails() {
        let parts = [(0..=9999, "leader"), (10000..=SLOTS - 1, "follower")].map(|(slots, role)| {
            let servers = vec![server("a", role), server("b", SILENT)];
            Part { slots: vec![slots], servers }
        });
        let Answer::Text(answer) = info(&parts) else { panic!("it is text") };
        assert!(answer.contains("state:fail") && answer.contains("slots_ok:10000"), "{answer}");
        let Answer::Text(answer) = info(&parts[..1]) else { panic!("it is text") };
        assert!(answer.contains("state:fail"), "some slots belong to nobody: {answer}");
        assert!(answer.contains("cluster_size:1"), "{answer}");
        let answer = format!("{:?}", shards(&parts[..1]));
        let health = answer.split("Text(\"health\"), Text(\"").skip(1);
        let health: Vec<_> = health.filter_map(|rest| rest.split('"').next()).collect();
        assert_eq!(health, ["online", "fail"], "the leader comes first: {answer}");
    }

    /// Goal: clients send the commands for a slot to the one server that may carry them out.
    #[test]
    fn only_the_leader_has_slots() {
        let part = |servers: [(&str, &str); 3]| {
            let servers = servers.map(|(name, role)| server(name, role)).into();
            Part { slots: vec![0..=99], servers }
        };
        // During an election, the last leader, which comes first.
        let Answer::Text(answer) =
            nodes(&[part([("b", SILENT), ("a", "candidate"), ("c", "follower")])], "a")
        else {
            panic!("it is text")
        };
        assert!(
            answer.contains("b 10.0.0.7:6379@6379 master - 0 0 3 disconnected 0-99\n"),
            "{answer}"
        );
        let part = part([("a", "follower"), ("b", "leader"), ("c", SILENT)]);
        let answer = format!("{:?}", slots(std::slice::from_ref(&part)));
        let names: Vec<_> =
            ["b", "a", "c"].iter().filter_map(|name| answer.find(&format!("{name:?}"))).collect();
        assert!(
            names.len() == 3 && names.is_sorted(),
            "the first one is taken for the leader: {answer}"
        );
        let Answer::Text(answer) = nodes(&[part], "a") else { panic!("it is text") };
        let lines = [
            "a 10.0.0.7:6379@6379 myself,slave b 0 0 3 connected",
            "b 10.0.0.7:6379@6379 master - 0 0 3 connected 0-99",
            "c 10.0.0.7:6379@6379 slave b 0 0 3 disconnected",
        ];
        assert!(answer.lines().eq(lines), "{answer}");
    }
}
