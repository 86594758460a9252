//! Turns the directories of a group, or copies of them, into those of a new group. This is the only
//! way in which a group goes back in time, and [`recovery`](super::recovery) explains why.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use labgob::{DecodeError, Tag};
use raft::{Index, ServerId, Term, log::Entry, ready::Head};
use raft_disk::{DirectoryContents, Reason, Storage};

use super::{
    directories::Directories,
    note::Note,
    record::{Identity, Membership, Origin, Record},
    recovery::LogEnd,
};

/// The tags with which the lab's Raft stores its state.
const HEAD_TAG: Tag = Tag::new("raft::ready::Head");
const ENTRY_TAG: Tag = Tag::new("raft::log::Entry");

/// What [`restore`] has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoreReport {
    /// The input with the most up-to-date log, whose data the new directories have.
    pub source: PathBuf,
    /// The index of the last entry in that log.
    pub last_index: Index,
    /// The number of new directories, which is the size of the group.
    pub servers: usize,
    /// Whether an input records that size. Data format 1 does not, so the group is then taken to
    /// have one server for each input.
    pub is_size_recorded: bool,
    /// The number of different servers whose input had lost nothing when it was stopped or copied.
    /// Servers that have the same owner count as one.
    pub intact_servers: usize,
}

impl RestoreReport {
    /// Returns whether the result is certain to have every write that was acknowledged before the
    /// first of the inputs was stopped or copied. Each such write is on a majority of the servers.
    /// Unless the group's size [is recorded](Self::is_size_recorded), this assumes that size.
    pub fn is_complete(&self) -> bool {
        2 * self.intact_servers > self.servers
    }
}

/// The reason why [`restore`] has failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// A directory is in use, or cannot be read or written.
    #[error("{0}")]
    Storage(raft_disk::OpenError),
    /// An input is damaged.
    #[error("{0}. To restore the group, name an empty directory in its place")]
    Damaged(raft_disk::OpenError),
    /// A directory passes its checksums, but its state is not that of this Raft.
    #[error("{}: cannot decode the stored state: {}", .0.display(), .1)]
    Undecodable(PathBuf, DecodeError),
    /// The output exists, and is not an empty folder.
    #[error("{} is not an empty folder, so choose a new one", .0.display())]
    OutputExists(PathBuf),
    /// All inputs are empty.
    #[error("none of the directories has any data. Name the data directory of each server")]
    NoData,
    /// Two inputs have different group ids or sizes, or come from different restores.
    #[error(
        "{} and {} belong to different groups, or one is from before a restore and the other from \
         after it. Name only directories of one group",
        .0.display(), .1.display()
    )]
    DifferentGroups(PathBuf, PathBuf),
    /// An input's owner is not the owner of any of the new directories.
    #[error(
        "{} is the data of {owner}, but the group consists of: {}. Name only directories of one \
         group. If they have data format 1, name one for each server, even if it is empty",
        directory.display(), owners.join(", ")
    )]
    Foreign {
        /// The input.
        directory: PathBuf,
        /// The owner that it records.
        owner: String,
        /// The owners of the new directories.
        owners: Vec<String>,
    },
}

impl From<raft_disk::OpenError> for RestoreError {
    fn from(error: raft_disk::OpenError) -> Self {
        match error.reason {
            Reason::Damaged { .. } | Reason::MissingLog { .. } => RestoreError::Damaged(error),
            _ => RestoreError::Storage(error),
        }
    }
}

/// The facts about one input that decide the result.
#[derive(Clone, Debug)]
pub(super) struct Input {
    pub(super) server: ServerId,
    pub(super) note: Note,
    pub(super) term: Term,
    pub(super) log_end: LogEnd,
}

/// The state that all new directories get, apart from the log.
pub(super) struct Plan {
    /// The position of the input whose log is taken.
    pub(super) source: usize,
    pub(super) term: Term,
    pub(super) note: Note,
    pub(super) intact_servers: usize,
}

impl Plan {
    /// Plans the restore of at least one input. `mark` is a random number.
    pub(super) fn new(inputs: &[Input], servers: usize, mark: u64) -> Plan {
        let source = (0..inputs.len()).rev().max_by_key(|&input| inputs[input].log_end);
        let term = inputs.iter().map(|input| input.term).max().unwrap_or(0);
        let (mut former_ids, mut directories) = (BTreeSet::new(), Directories::default());
        for Input { note, .. } in inputs {
            former_ids.extend(note.former_ids.iter().copied().chain(note.record.saved_group_id()));
            directories.merge(note.directories.clone());
        }
        let is_intact = |Input { server, note, .. }: &&Input| {
            note.is_intact() && !directories.is_replaced(*server, note.record.directory)
        };
        let intact: BTreeSet<_> = inputs.iter().filter(is_intact).map(|it| it.server).collect();
        let origin = Some(Origin::Restore { mark, term });
        let identity = Identity { group: None, servers, origin };
        let record = Record { identity, ..Record::new(Membership::Empty, servers) };
        Plan {
            source: source.expect("there is an input"),
            term,
            note: Note { former_ids, ..record.into() },
            intact_servers: intact.len(),
        }
    }
}

/// An input directory that has data.
struct OpenInput<'a> {
    path: &'a Path,
    contents: DirectoryContents,
    head: Head,
    log_end: LogEnd,
    /// `None` in data format 1.
    note: Option<Note>,
}

impl<'a> OpenInput<'a> {
    /// Reads a directory. Returns `None` if its server has never belonged to a group.
    fn read(path: &'a Path) -> Result<Option<Self>, RestoreError> {
        let contents = DirectoryContents::read(path)?;
        let input = contents.map(|contents| OpenInput::decode(path, contents)).transpose();
        let input = input.map_err(|error| RestoreError::Undecodable(path.into(), error))?;
        Ok(input.filter(|input| match &input.note {
            Some(note) => note.record.identity.origin.is_some(),
            None => !input.contents.state.head.is_empty(),
        }))
    }

    fn decode(path: &'a Path, contents: DirectoryContents) -> Result<Self, DecodeError> {
        let DirectoryContents { state, note, .. } = &contents;
        let head: Head =
            if state.head.is_empty() { Head::default() } else { HEAD_TAG.decode(&state.head)? };
        let last = state.records.back().map(|record| ENTRY_TAG.decode::<Entry>(record));
        let last_term = last.transpose()?.map_or(head.last_included_term, |entry| entry.term);
        let log_end = (last_term, head.last_included_index + state.records.len() as Index);
        let note = (!note.is_empty()).then(|| Note::decode(note)).transpose()?;
        Ok(OpenInput { path, contents, head, log_end, note })
    }

    /// Returns the facts about this directory, which must belong to one of `owners`.
    fn describe(&self, owners: &[String]) -> Result<Input, RestoreError> {
        let DirectoryContents { owner, is_shortened, .. } = &self.contents;
        let Some(server) = owners.iter().position(|known| known == owner) else {
            let (directory, owner, owners) = (self.path.into(), owner.clone(), owners.into());
            return Err(RestoreError::Foreign { directory, owner, owners });
        };
        let note = self.note.clone().unwrap_or_else(|| Note::implied(true, owners.len()));
        let note = if *is_shortened { note.marked_as_recovering() } else { note };
        Ok(Input { server, note, term: self.head.current_term, log_end: self.log_end })
    }
}

/// Reads data directories of one group, or copies of them, and writes the most up-to-date log to
/// the new directories `out/0`, `out/1` and so on. Servers that start on those form a group with a
/// new id, without [`allow_founding`](crate::DurableRaft::allow_founding), and refuse every
/// directory of the old group.
///
/// `owner` returns the [owner](crate::ServerConfig::owner) of each server's directory. The inputs
/// may be empty or have any data format, and are not changed.
///
/// # Errors
/// See [`RestoreError`]. Unless writing has failed, nothing was written.
pub fn restore(
    out: &Path,
    inputs: &[impl AsRef<Path>],
    owner: impl Fn(ServerId) -> String,
) -> Result<RestoreReport, RestoreError> {
    let is_unused = match fs::read_dir(out) {
        Ok(mut files) => files.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    };
    if !is_unused {
        return Err(RestoreError::OutputExists(out.into()));
    }
    let opened = inputs.iter().filter_map(|path| OpenInput::read(path.as_ref()).transpose());
    let mut opened = opened.collect::<Result<Vec<_>, _>>()?;
    if opened.is_empty() {
        return Err(RestoreError::NoData);
    }
    let recorded_size =
        opened.iter().find_map(|it| Some(it.note.as_ref()?.record.identity.servers));
    let servers = recorded_size.unwrap_or(inputs.len());
    let owners: Vec<String> = (0..servers).map(owner).collect();
    let facts =
        opened.iter().map(|input| input.describe(&owners)).collect::<Result<Vec<_>, _>>()?;
    for (later, input) in facts.iter().enumerate() {
        let conflicts = |other: &Input| other.note.record.conflicts_with(&input.note.record);
        if let Some(earlier) = facts[..later].iter().position(conflicts) {
            let [earlier, later] = [earlier, later].map(|input| opened[input].path.into());
            return Err(RestoreError::DifferentGroups(earlier, later));
        }
    }
    let Plan { source, term, note, intact_servers } = Plan::new(&facts, servers, rand::random());
    let OpenInput { path, mut contents, head, log_end, .. } = opened.swap_remove(source);
    let head = Head { current_term: term, voted_for: None, ..head };
    contents.state.head = HEAD_TAG.encode(&head).expect("a head can be encoded").into();
    contents.note = note.encode().into();
    for (server, owner) in owners.into_iter().enumerate() {
        contents.owner = owner;
        contents.write(&out.join(server.to_string()))?;
    }
    Ok(RestoreReport {
        source: path.into(),
        last_index: log_end.1,
        servers,
        is_size_recorded: recorded_size.is_some(),
        intact_servers,
    })
}

/// Returns whether `directory` is a copy of a server's directory, on which no server has recovered
/// since. If that holds for most directories of a group, the group needs a [`restore`].
pub fn is_unrecovered_copy(directory: &Path) -> bool {
    let note = Storage::note_in(directory).and_then(|note| Note::decode(&note).ok());
    note.is_some_and(|note| {
        let is_used = note.record.membership != Membership::Empty;
        note.is_intact_copy || is_used && Storage::has_copied_files(directory)
    })
}
