//! What a check sees of an event.

use super::tables::Table;
use crate::{Fields, Name, What};

/// Who: numbers instead of names, since there are many events and few servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Who {
    pub(super) server: usize,
    /// The servers whose names differ in the number at the end only.
    pub(super) group: usize,
    /// That number.
    pub(super) place: u64,
}

/// All names so far.
#[derive(Default)]
pub(super) struct Names {
    servers: Table<String, Who>,
    groups: Table<String, usize>,
}

impl Names {
    pub(super) fn of(&mut self, server: &str) -> Who {
        if let Some(known) = self.servers.get(server) {
            return *known;
        }
        let group = server.trim_end_matches(|c: char| c.is_ascii_digit());
        let place = server[group.len()..].parse().unwrap_or(0);
        let next = self.groups.len();
        let group = *self.groups.entry(group.to_owned()).or_insert(next);
        let who = Who { server: self.servers.len(), group, place };
        self.servers.insert(server.to_owned(), who);
        who
    }
}

/// What an event of `raft` says about its server: the state after the event.
pub(super) struct State<'a> {
    pub(super) who: Who,
    pub(super) server: &'a str,
    pub(super) topic: &'a str,
    pub(super) what: What<'a>,
    /// Which incarnation of the server this is, if the event says so.
    pub(super) incarnation: Option<u64>,
    pub(super) term: u64,
    pub(super) is_leader: bool,
    pub(super) voted_for: Option<u64>,
    pub(super) commit: u64,
    /// The last entries of the log, as `index:term index:term …`
    log: &'a str,
    last_log_index: Option<u64>,
}

impl<'a> State<'a> {
    pub(super) fn read(names: &mut Names, event: &'a dyn Fields) -> Option<Self> {
        let server = event.text(Name::Server)?;
        Some(State {
            who: names.of(server),
            server,
            topic: event.text(Name::Topic)?,
            what: What::of(event),
            incarnation: event.number(Name::Incarnation),
            term: event.number(Name::Term)?,
            is_leader: event.text(Name::Role) == Some("leader"),
            voted_for: event.number(Name::VotedFor),
            commit: event.number(Name::Commit)?,
            log: event.text(Name::Log).unwrap_or_default(),
            last_log_index: event.number(Name::LastLogIndex),
        })
    }

    /// The name of the server with this number in the same group.
    pub(super) fn peer(&self, place: u64) -> String {
        format!("{}{place}", self.server.trim_end_matches(|c: char| c.is_ascii_digit()))
    }

    /// The last entries of the log: index and term. Read when it is asked for: most events are not.
    pub(super) fn tail(&self) -> impl Iterator<Item = (u64, u64)> + 'a {
        self.log.split(' ').filter_map(entry)
    }

    /// The same from this index on: what is new is at the end, and the rest need not be read.
    pub(super) fn tail_from(&self, first: u64) -> impl Iterator<Item = (u64, u64)> + 'a {
        let last = self.log.rsplit(' ').next().and_then(entry).map_or(0, |(index, _)| index);
        let start = match (last + 1).saturating_sub(first) {
            0 => self.log.len(),
            count => self.log.rmatch_indices(' ').nth(count as usize - 1).map_or(0, |(at, _)| at + 1),
        };
        self.log[start..].split(' ').filter_map(entry)
    }

    /// The last index of the log. If all of it has gone into a snapshot, that is committed.
    pub(super) fn last_index(&self) -> u64 {
        let last_shown = || self.log.rsplit(' ').next().and_then(entry).map(|(index, _)| index);
        self.last_log_index.or_else(last_shown).unwrap_or(self.commit)
    }
}

fn entry(text: &str) -> Option<(u64, u64)> {
    let (index, term) = text.split_once(':')?;
    Some((index.parse().ok()?, term.parse().ok()?))
}
