//! An event as the checks see it.

use super::tables::Table;
use crate::{EventKind, Fields, Name};

/// Identifies a server by numbers instead of its name, so that the checks need not compare strings
/// for every event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NumericServerId {
    pub(super) server: usize,
    /// The server's group, which consists of the servers whose names differ only in the final
    /// number.
    pub(super) group: usize,
    /// The final number in the server's name.
    pub(super) place: u64,
}

/// All server names seen so far.
#[derive(Default)]
pub(super) struct ServerNames {
    servers: Table<String, NumericServerId>,
    groups: Table<String, usize>,
    /// How many servers and groups have been seen, including those that were forgotten.
    server_count: usize,
    group_count: usize,
}

impl ServerNames {
    /// Returns the numbers that identify this server, and assigns them if the name is new.
    pub(super) fn get_or_assign_id(&mut self, server: &str) -> NumericServerId {
        if let Some(known) = self.servers.get(server) {
            return *known;
        }
        let group = server.trim_end_matches(|c: char| c.is_ascii_digit());
        let place = server[group.len()..].parse().unwrap_or(0);
        let group = *self.groups.entry(group.to_owned()).or_insert(self.group_count);
        let who = NumericServerId { server: self.server_count, group, place };
        self.server_count += 1;
        self.group_count = self.group_count.max(group + 1);
        self.servers.insert(server.to_owned(), who);
        who
    }

    /// Forgets a server and its group, so that from now on their names refer to a new server and a
    /// new group.
    pub(super) fn forget(&mut self, server: &str) {
        self.servers.remove(server);
        self.groups.remove(server.trim_end_matches(|c: char| c.is_ascii_digit()));
    }
}

/// A server's state after one of `raft`'s events, as that event reports it.
pub(super) struct ReportedState<'a> {
    pub(super) who: NumericServerId,
    pub(super) server: &'a str,
    pub(super) topic: &'a str,
    pub(super) what: EventKind<'a>,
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

impl<'a> ReportedState<'a> {
    /// Extracts the state from an event. Returns `None` if the event lacks a server, topic, term or
    /// commit index.
    pub(super) fn from_event(names: &mut ServerNames, event: &'a dyn Fields) -> Option<Self> {
        let server = event.text(Name::Server)?;
        Some(ReportedState {
            who: names.get_or_assign_id(server),
            server,
            topic: event.text(Name::Topic)?,
            what: EventKind::from_event(event),
            incarnation: event.number(Name::Incarnation),
            term: event.number(Name::Term)?,
            is_leader: event.text(Name::Role) == Some("leader"),
            voted_for: event.number(Name::VotedFor),
            commit: event.number(Name::Commit)?,
            log: event.text(Name::Log).unwrap_or_default(),
            last_log_index: event.number(Name::LastLogIndex),
        })
    }

    /// Returns the name of the server with this number in the same group.
    pub(super) fn peer_name(&self, place: u64) -> String {
        format!("{}{place}", self.server.trim_end_matches(|c: char| c.is_ascii_digit()))
    }

    /// Returns the index and term of the last log entries. They are parsed on demand, because most
    /// events do not need them.
    pub(super) fn log_tail(&self) -> impl Iterator<Item = (u64, u64)> + 'a {
        self.log.split(' ').filter_map(parse_log_entry)
    }

    /// Like `log_tail`, starting at index `first`. New entries are at the end, so the rest need not
    /// be parsed.
    pub(super) fn log_tail_from(&self, first: u64) -> impl Iterator<Item = (u64, u64)> + 'a {
        let last =
            self.log.rsplit(' ').next().and_then(parse_log_entry).map_or(0, |(index, _)| index);
        let start = last.checked_sub(first).map_or(self.log.len(), |later| {
            self.log.rmatch_indices(' ').nth(later as usize).map_or(0, |(at, _)| at + 1)
        });
        self.log[start..].split(' ').filter_map(parse_log_entry)
    }

    /// Returns the last log index. If the whole log is in a snapshot, this is the commit index.
    pub(super) fn last_index(&self) -> u64 {
        let last_shown =
            || self.log.rsplit(' ').next().and_then(parse_log_entry).map(|(index, _)| index);
        self.last_log_index.or_else(last_shown).unwrap_or(self.commit)
    }
}

/// Parses a log entry of the form `index:term`.
fn parse_log_entry(text: &str) -> Option<(u64, u64)> {
    let (index, term) = text.split_once(':')?;
    Some((index.parse().ok()?, term.parse().ok()?))
}
