//! Persisted before answered: term, vote and log are on stable storage before a server answers an RPC. And what a majority is: who is
//! elected or commits has more than half of the servers behind it.
//!
//! From events, with the storage itself as a witness: a save that is announced counts when the storage has seen it. When a majority is
//! said to have voted or to have stored an entry, it must be a majority by what is saved. If it is none even by what the servers say of
//! themselves, saving has nothing to do with it.
//!
//! Of a solution that announces nothing, one thing is seen all the same: whether a server that has taken part in a term, and crashes, has ever
//! saved anything. What survives a crash in another way than through storage would not survive a real one.

use std::collections::VecDeque;

use super::{
    Saves, Violation,
    event::{State, Who},
    tables::PerServer,
    violation,
};
use crate::What;

const RULE: &str = "Persisted before answered (Figure 2, §5.1)";
const MAJORITY: &str = "A majority decides (§5.2, §5.3)";

/// What a save holds.
#[derive(Clone, Copy, Default)]
pub(super) struct Saved {
    pub(super) term: u64,
    pub(super) voted_for: Option<u64>,
    last_index: u64,
}

struct Storage {
    group: usize,
    saves: Saves,
    /// Announced, with the number of saves that the storage had seen by then.
    announced: VecDeque<(u64, Saved)>,
    durable: Saved,
    /// What was durable on a disk that has been replaced since. A leader that was elected by it, or has committed by it, has done so rightly.
    replaced: Option<Saved>,
    /// What was being written when the power failed: it may be on the disk.
    left: Vec<Saved>,
    /// The server has crashed on threads: what is stored is known again when it comes up.
    is_unknown: bool,
    /// What the server itself has, saved or not.
    held: Saved,
}

impl Storage {
    /// What would survive a crash now.
    fn durable(&mut self) -> Saved {
        let seen = (self.saves)();
        while let Some((before, saved)) = self.announced.front().copied()
            && before < seen.durable.unwrap_or(seen.saves)
        {
            self.durable = saved;
            self.announced.pop_front();
        }
        self.durable
    }
}

#[derive(Default)]
pub(super) struct Persisted {
    storages: PerServer<Storage>,
    /// No storage is there to be a witness: what is announced is believed.
    is_recorded: bool,
}

impl Persisted {
    /// The storage of a server, or a copy of it that takes its place.
    pub(super) fn storage(&mut self, who: &Who, saves: Saves) {
        match self.storages.get_mut(who.server) {
            Some(storage) => {
                // What the old one has not seen is lost.
                storage.durable();
                let seen = (storage.saves)().saves;
                let left = storage.announced.drain(..).filter(|(before, _)| *before < seen);
                storage.left.extend(left.map(|(_, saved)| saved));
                storage.saves = saves;
            }
            None => {
                let (group, announced, durable) = (who.group, VecDeque::new(), Saved::default());
                let (held, left, replaced) = (durable, Vec::new(), None);
                let storage =
                    Storage { group, saves, announced, durable, replaced, left, is_unknown: false, held };
                self.storages.insert(who.server, storage);
            }
        }
    }

    /// There is a new disk in place of the old one.
    pub(super) fn emptied(&mut self, who: &Who) {
        if let Some(storage) = self.storages.get_mut(who.server) {
            storage.replaced = Some(storage.durable());
            storage.announced.clear();
            storage.left.clear();
            (storage.durable, storage.held) = (Saved::default(), Saved::default());
        }
    }

    /// What would survive a power failure now. `None` if the storage is memory.
    pub(super) fn on_disk(&mut self, who: &Who) -> Option<Saved> {
        let storage = self.storages.get_mut(who.server)?;
        (storage.saves)().durable?;
        Some(storage.durable())
    }

    /// A server crashes while it runs on another thread: it may be between an event and its save, and may save more before it loses its storage.
    /// Returns what is stored for certain.
    pub(super) fn interrupted(&mut self, who: &Who) -> Saved {
        let Some(storage) = self.storages.get_mut(who.server) else { return Saved::default() };
        storage.is_unknown = true;
        storage.durable()
    }

    /// The run is over: from now on, storages are made up.
    pub(super) fn recorded(&mut self) {
        self.is_recorded = true;
    }

    pub(super) fn observe(&mut self, state: &State<'_>) -> Option<Violation> {
        if let Some(storage) = self.storages.get_mut(state.who.server) {
            let State { term, voted_for, .. } = *state;
            storage.held = Saved { term, voted_for, last_index: state.last_index() };
            if state.topic == "PERSIST" {
                // Brings up to date what is durable, so that this list stays short.
                storage.durable();
                storage.announced.push_back(((storage.saves)().saves, storage.held));
            }
        }
        match state.what {
            // A crash may have come between the word and the save.
            What::ComesUp if !self.is_recorded => self.comes_up(state),
            What::Leads { .. } => self.elected(state),
            What::Commits { index, .. } => self.committed(state, index),
            _ => None,
        }
    }

    /// A server that was in `term` has crashed.
    pub(super) fn crashed(&mut self, who: &Who, server: &str, term: u64) -> Option<Violation> {
        let seen = (self.storages.get(who.server)?.saves)();
        if seen.saves > 0 || term == 0 {
            return None;
        }
        violation!("server {server} crashes in term {term}, and has never saved anything")
    }

    /// A server starts with what its last incarnation has saved.
    fn comes_up(&mut self, state: &State<'_>) -> Option<Violation> {
        let storage = self.storages.get_mut(state.who.server)?;
        let (saved, left) = (storage.durable(), std::mem::take(&mut storage.left));
        let State { server, term, voted_for, .. } = *state;
        let last = state.tail().last().map(|(index, _)| index);
        let is_it = |saved: &Saved| {
            (term, voted_for, last.unwrap_or(saved.last_index))
                == (saved.term, saved.voted_for, saved.last_index)
        };
        if std::mem::take(&mut storage.is_unknown) {
            storage.durable = storage.held;
            return None;
        }
        if let Some(kept) = left.into_iter().find(is_it) {
            storage.durable = kept;
            return None;
        }
        // Of one that never announces a save nothing is known.
        if saved.term == 0 || is_it(&saved) {
            return None;
        }
        let last = last.unwrap_or(saved.last_index);
        let vote = |vote: Option<u64>| vote.map_or("nobody".to_owned(), |server| server.to_string());
        let (voted_for, saved_vote) = (vote(voted_for), vote(saved.voted_for));
        violation!(
            "server {server} comes up in term {term}, voted for {voted_for}, with a log up to {last}; it had saved term {}, vote for \
             {saved_vote}, a log up to {}",
            saved.term,
            saved.last_index
        )
    }

    fn elected(&mut self, state: &State<'_>) -> Option<Violation> {
        let (server, term) = (state.server, state.term);
        let support = self.support(&state.who, |saved| {
            saved.term > term || (saved.term == term && saved.voted_for == Some(state.who.place))
        })?;
        let Support { servers, held, durable, .. } = support;
        let what = format!("server {server} leads term {term} with {held} of {servers} votes");
        judged(what, support, format!("{durable} of them are in storage, and would survive a crash"))
    }

    fn committed(&mut self, state: &State<'_>, index: u64) -> Option<Violation> {
        let server = state.server;
        let support = self.support(&state.who, |saved| saved.last_index >= index)?;
        let Support { servers, held, durable, .. } = support;
        let what = format!("server {server} commits entry {index}, which {held} of {servers} servers have");
        judged(what, support, format!("{durable} of them have it in storage, where it would survive a crash"))
    }

    /// How many of the group have what is asked for, the server itself included. `None` if nothing is known of storage.
    fn support(&mut self, who: &Who, holds: impl Fn(Saved) -> bool) -> Option<Support> {
        let group = self.storages.iter_mut().filter(|(_, storage)| storage.group == who.group);
        let (mut support, mut has_saved) = (Support { servers: 0, held: 0, durable: 0, majority: 0 }, false);
        for (server, storage) in group {
            // Before Lab 2C nobody saves anything.
            let seen = (storage.saves)();
            has_saved |= seen.saves > 0;
            let is_itself = server == who.server;
            support.servers += 1;
            let was_there = storage.replaced.is_some_and(&holds);
            support.held += usize::from(is_itself || was_there || holds(storage.held));
            // In memory, its own save comes in the same moment.
            let is_saved = is_itself && seen.durable.is_none();
            support.durable += usize::from(is_saved || was_there || holds(storage.durable()));
        }
        support.majority = support.servers / 2 + 1;
        (has_saved && support.servers > 0).then_some(support)
    }
}

/// Servers of a group that have voted for a leader, or have an entry.
#[derive(Clone, Copy)]
struct Support {
    servers: usize,
    /// By what they say of themselves.
    held: usize,
    /// By what they have saved.
    durable: usize,
    majority: usize,
}

/// `what` needs a majority; `saved` says who has saved it.
fn judged(what: String, support: Support, saved: String) -> Option<Violation> {
    let Support { held, durable, majority, .. } = support;
    if durable >= majority {
        return None;
    }
    let (rule, why) = if held < majority {
        (MAJORITY, format!("{what}: a majority is {majority}"))
    } else {
        (RULE, format!("{what}, but only {saved}: a majority is {majority}"))
    };
    Some(Violation { rule, why })
}
