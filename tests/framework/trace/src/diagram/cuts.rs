//! The periods in which links are cut, and in which that leaves a server without a majority.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{
    lanes::{Lane, Lanes},
    spans::Span,
};
use crate::{Event, links::CutLinks};

/// A period in which the link from one lane to another is cut. `to` is `None` if it lasts until the
/// end of the trace.
#[derive(Debug, Serialize)]
pub(super) struct LinkCut {
    sender: usize,
    receiver: usize,
    from: usize,
    to: Option<usize>,
}

/// The periods during which each key belongs to a set that changes over time.
struct Periods<K> {
    /// Each period's key, with its first event and the event that ends it.
    list: Vec<(K, usize, Option<usize>)>,
    /// The index in `list` of each period that has not ended.
    open: BTreeMap<K, usize>,
}

impl<K: Copy + Ord> Periods<K> {
    fn new() -> Self {
        Periods { list: Vec::new(), open: BTreeMap::new() }
    }

    /// Records that the set has exactly these keys as of the event `at`.
    fn update(&mut self, at: usize, keys: impl Iterator<Item = K>) {
        let mut ended = std::mem::take(&mut self.open);
        for key in keys {
            let period = ended.remove(&key).unwrap_or_else(|| {
                self.list.push((key, at, None));
                self.list.len() - 1
            });
            self.open.insert(key, period);
        }
        ended.into_values().for_each(|period| self.list[period].2 = Some(at));
    }
}

/// Returns the periods of the cut links, and the spans of the servers that they leave in a minority.
pub(super) fn find_cuts_and_minorities(
    events: &[&Event],
    lanes: &Lanes,
) -> (Vec<LinkCut>, Vec<Span>) {
    let servers: Vec<(usize, &Lane)> = lanes.server_lanes().collect();
    let is_one_group = servers.windows(2).all(|pair| pair[0].1.group == pair[1].1.group);
    let numbered: Vec<&str> =
        servers.iter().filter(|_| is_one_group).map(|(_, lane)| &*lane.name).collect();
    let (mut links, mut cuts, mut minorities) =
        (CutLinks::new(&numbered), Periods::new(), Periods::new());
    for (at, event) in events.iter().enumerate() {
        if event.topic() != "NET" || event.is_message_step() || !links.observe(event) {
            continue;
        }
        let lanes_of =
            |(from, to): &(&str, &str)| lanes.lane_of_server(from).zip(lanes.lane_of_server(to));
        cuts.update(at, links.cut.iter().filter_map(lanes_of));
        let is_in_minority = |(_, server): &&(usize, &Lane)| {
            let group = || servers.iter().filter(|(_, peer)| peer.group == server.group);
            let linked = group().filter(|(_, peer)| links.are_linked(&server.name, &peer.name));
            2 * linked.count() <= group().count()
        };
        minorities.update(at, servers.iter().filter(is_in_minority).map(|(lane, _)| *lane));
    }
    let cut = |((sender, receiver), from, to)| LinkCut { sender, receiver, from, to };
    let span = |(lane, from, to)| Span { kind: "minority", lane, from, to, term: 0 };
    (cuts.list.into_iter().map(cut).collect(), minorities.list.into_iter().map(span).collect())
}
