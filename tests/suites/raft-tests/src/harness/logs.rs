//! The tester's record of what every server has delivered. It survives crashes.

use std::{collections::BTreeMap, fmt};

use bytes::Bytes;
use raft_storage::{Index, Term};
use serde::{Deserialize, Serialize};
use trace::invariants::STATE_MACHINE_SAFETY;

/// A command that a test submits to Raft.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Value {
    /// A non-negative integer up to 2^63 - 1.
    Int(u64),
    /// A string.
    Text(String),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Int(n) => write!(f, "{n}"),
            Value::Text(text) if text.len() > 20 => write!(f, "{:?}…", &text[..20]),
            Value::Text(text) => write!(f, "{text:?}"),
        }
    }
}

impl From<u64> for Value {
    fn from(n: u64) -> Self {
        Value::Int(n)
    }
}

/// The commands that each server has delivered. They survive a restart, so that a restarted server
/// is compared with its own past.
#[derive(Debug)]
pub struct DeliveredCommands {
    /// The commands that each server has delivered, as `delivered[server][index]`. Index 0 is never
    /// used.
    delivered: Vec<Vec<Option<Value>>>,
    /// The last index that each server delivered in order. It is kept per server ID, not per
    /// instance.
    pub last_applied: Vec<Index>,
    /// The index of the last snapshot that each server has delivered, or 0.
    pub(crate) last_installed: Vec<Index>,
    /// Whether any instance of each server has started with a snapshot in its storage.
    pub has_started_with_snapshot: Vec<bool>,
    /// Every snapshot that a service has taken or received, by index, with its term once that is
    /// known.
    snapshots: BTreeMap<Index, (Bytes, Option<Term>)>,
    max_index: Index,
}

impl DeliveredCommands {
    /// Creates logs in which nothing has been delivered.
    pub fn new(servers: usize) -> Self {
        DeliveredCommands {
            delivered: vec![Vec::new(); servers],
            last_applied: vec![0; servers],
            last_installed: vec![0; servers],
            has_started_with_snapshot: vec![false; servers],
            snapshots: BTreeMap::new(),
            max_index: 0,
        }
    }

    /// Returns the highest index that any server has delivered.
    pub fn max_index(&self) -> Index {
        self.max_index
    }

    /// Returns the command that `server` has delivered at `index`, if any.
    fn get(&self, server: usize, index: Index) -> Option<&Value> {
        self.delivered[server].get(index as usize)?.as_ref()
    }

    /// Checks and records that `server` delivers `value` at `index`.
    ///
    /// # Errors
    /// If any server has delivered a different command there, or `server` has never delivered the
    /// previous index.
    pub fn record_delivery(
        &mut self,
        server: usize,
        index: Index,
        value: Value,
    ) -> Result<(), String> {
        self.check_no_conflicting_command(server, index, &value)?;
        let has_previous = index <= 1 || self.get(server, index - 1).is_some();
        let log = &mut self.delivered[server];
        if log.len() <= index as usize {
            log.resize(index as usize + 1, None);
        }
        log[index as usize] = Some(value);
        self.max_index = self.max_index.max(index);
        if has_previous {
            return Ok(());
        }
        let expected = (1..index).find(|&index| self.get(server, index).is_none()).unwrap_or(index);
        Err(format!(
            "server {server} apply out of order {index}: expected index {expected}, got {index}"
        ))
    }

    /// Returns an error if any server has delivered a command other than `value` at `index`.
    fn check_no_conflicting_command(
        &self,
        server: usize,
        index: Index,
        value: &Value,
    ) -> Result<(), String> {
        for other in 0..self.delivered.len() {
            if let Some(there) = self.get(other, index).filter(|&there| there != value) {
                return Err(format!(
                    "{STATE_MACHINE_SAFETY}: commit index={index} server={server} {value} != server={other} {there}: \
                     different values committed at the index"
                ));
            }
        }
        Ok(())
    }

    /// Returns the commands of `server` at 0..=`index`, with `None` for missing ones. This is the
    /// content of a snapshot.
    pub fn commands_up_to(&self, server: usize, index: Index) -> Vec<Option<Value>> {
        (0..=index).map(|at| self.get(server, at).cloned()).collect()
    }

    /// Records that a server has started and applied nothing yet. A snapshot may follow.
    pub fn record_server_start(&mut self, server: usize) {
        self.last_applied[server] = 0;
    }

    /// Replaces what `server` has delivered by the snapshot that it was started with.
    pub fn restore_from_snapshot(&mut self, server: usize, content: Vec<Option<Value>>) {
        self.replace_with_snapshot_content(server, content);
    }

    /// Replaces what `server` has delivered by the content of a snapshot that Raft has delivered.
    ///
    /// # Errors
    /// If the snapshot differs at some index from a command that a server has delivered.
    pub fn install_snapshot(
        &mut self,
        server: usize,
        index: Index,
        content: Vec<Option<Value>>,
    ) -> Result<(), String> {
        for (at, value) in (0..=index).zip(&content) {
            if let Some(value) = value {
                self.check_no_conflicting_command(server, at, value)?;
            }
        }
        self.replace_with_snapshot_content(server, content);
        self.last_installed[server] = index;
        Ok(())
    }

    /// Records a snapshot that a service has taken or received. All snapshots of the same index
    /// must be equal (§7).
    ///
    /// # Errors
    /// If two differ in their bytes, or in the term of the last entry in them.
    pub fn record_snapshot(
        &mut self,
        server: usize,
        index: Index,
        term: Option<Term>,
        bytes: &Bytes,
    ) -> Result<(), String> {
        let (known, known_term) =
            self.snapshots.entry(index).or_insert_with(|| (bytes.clone(), term));
        if known != bytes {
            let (one, other) = (known.len(), bytes.len());
            return Err(format!(
                "server {server}: its snapshot up to index {index} ({other} bytes) differs from an \
                 earlier snapshot up to the same index ({one} bytes)"
            ));
        }
        if let (Some(one), Some(other)) = (*known_term, term)
            && one != other
        {
            return Err(format!(
                "server {server}: the snapshot up to index {index} has term {other}, but an earlier \
                 snapshot up to the same index had term {one}"
            ));
        }
        *known_term = known_term.or(term);
        Ok(())
    }

    /// Replaces the commands that `server` has delivered with the content of a snapshot.
    fn replace_with_snapshot_content(&mut self, server: usize, content: Vec<Option<Value>>) {
        self.last_applied[server] = (content.len() as Index).saturating_sub(1);
        self.delivered[server] = content;
    }

    /// Returns how many servers have delivered `index`, and the command.
    ///
    /// # Errors
    /// If two of them differ.
    pub fn commit_count_and_command(&self, index: Index) -> Result<(usize, Option<Value>), String> {
        let mut found: Option<&Value> = None;
        let mut count = 0;
        for value in (0..self.delivered.len()).filter_map(|server| self.get(server, index)) {
            if let Some(other) = found.filter(|&other| other != value) {
                let details = self.describe_deliveries_at(index);
                return Err(format!(
                    "committed values do not match: index {index}, {other}, {value}\nservers have delivered two different commands at this index; {details}"
                ));
            }
            found = Some(value);
            count += 1;
        }
        Ok((count, found.cloned()))
    }

    /// Describes which servers have delivered which command at `index`.
    pub fn describe_deliveries_at(&self, index: Index) -> String {
        let delivered: Vec<String> = (0..self.delivered.len())
            .filter_map(|server| {
                Some(format!("server {server} has delivered {}", self.get(server, index)?))
            })
            .collect();
        match delivered.is_empty() {
            true => format!("no server has delivered index {index}"),
            false => format!("index {index}: {}", delivered.join(", ")),
        }
    }

    /// Describes at which indices `value` has been delivered, and by which servers.
    pub fn describe_deliveries_of(&self, value: &Value) -> String {
        let places: Vec<String> = (1..=self.max_index)
            .filter_map(|index| {
                let has = |&server: &usize| self.get(server, index) == Some(value);
                let servers: Vec<usize> = (0..self.delivered.len()).filter(has).collect();
                (!servers.is_empty()).then(|| format!("at index {index} by servers {servers:?}"))
            })
            .collect();
        if places.is_empty() { "by nobody".to_owned() } else { places.join(", ") }
    }
}
