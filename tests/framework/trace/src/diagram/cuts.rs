//! The periods in which links are cut, and in which a server is cut off or in a minority.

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

/// Returns the periods of the cut links, and the spans of the servers that are cut off or in a
/// minority.
pub(super) fn find_cuts_and_their_spans(
    events: &[&Event],
    lanes: &Lanes,
) -> (Vec<LinkCut>, Vec<Span>) {
    let servers: Vec<(usize, &Lane)> = lanes.server_lanes().collect();
    let is_one_group = servers.windows(2).all(|pair| pair[0].1.group == pair[1].1.group);
    let numbered: Vec<&str> =
        servers.iter().filter(|_| is_one_group).map(|(_, lane)| &*lane.name).collect();
    let (mut links, mut cuts, mut spans) =
        (CutLinks::new(&numbered), Periods::new(), Periods::new());
    for (at, event) in events.iter().enumerate() {
        let is_of_harness = matches!(event.topic(), "NET" | "CRASH") && !event.is_message_step();
        if !is_of_harness || !links.observe(event) {
            continue;
        }
        let (mut cut_links, mut kinds) = (Vec::new(), Vec::new());
        for &(lane, server) in &servers {
            let group = || servers.iter().filter(|(_, peer)| peer.group == server.group);
            let is_cut = |peer: &Lane| links.is_cut(&server.name, &peer.name);
            cut_links.extend(group().filter(|(_, peer)| is_cut(peer)).map(|(to, _)| (lane, *to)));
            // A link in either direction carries both requests and replies.
            let is_apart = |peer: &Lane| is_cut(peer) && links.is_cut(&peer.name, &server.name);
            if links.is_cut_off(&server.name) {
                kinds.push(("cut", lane));
            } else if 2 * group().filter(|(_, peer)| is_apart(peer)).count() >= group().count() {
                kinds.push(("minority", lane));
            }
        }
        cuts.update(at, cut_links.into_iter());
        spans.update(at, kinds.into_iter());
    }
    let cut = |((sender, receiver), from, to)| LinkCut { sender, receiver, from, to };
    let span = |((kind, lane), from, to)| Span { kind, lane, from, to, term: 0 };
    (cuts.list.into_iter().map(cut).collect(), spans.list.into_iter().map(span).collect())
}
