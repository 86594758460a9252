//! Three implementations of a store for numbered records and a header.

use std::{ops::Range, path::Path};

use bytes::Bytes;
use fjall::{Database as FjallDatabase, Keyspace, KeyspaceCreateOptions, PersistMode};
use raft_disk::Storage;
use raft_storage::persister::Change;
use redb::{Database, ReadableTable, TableDefinition};

/// The operations that Raft needs from its storage.
pub(crate) trait Store {
    /// Saves a header and these records, which all have the same contents, and makes them durable.
    fn save(&mut self, numbers: Range<u64>, record: &[u8]) -> anyhow::Result<()>;
    /// Discards the records before number `first`.
    fn discard_records_before(&mut self, first: u64) -> anyhow::Result<()>;
}

/// Placeholder contents for the header that every save writes.
const PLACEHOLDER_HEADER: &[u8] = b"a term, a vote, and where the log begins";

/// The storage that the labs' Raft uses.
pub(crate) struct PersisterStore {
    persister: Storage,
    first: u64,
}

impl PersisterStore {
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        Ok(PersisterStore { persister: Storage::open(path, "bench")?, first: 1 })
    }

    /// Returns a change that keeps the records from `self.first` up to but excluding `end`, and
    /// adds the records in `append` after them.
    fn change(&self, end: u64, append: Vec<Bytes>) -> Change {
        Change {
            head: Bytes::from_static(PLACEHOLDER_HEADER),
            keep: self.first..end,
            append,
            snapshot: None,
        }
    }
}

impl Store for PersisterStore {
    fn save(&mut self, numbers: Range<u64>, record: &[u8]) -> anyhow::Result<()> {
        let records = numbers.clone().map(|_| Bytes::copy_from_slice(record)).collect();
        self.persister.save(self.change(numbers.start, records));
        Ok(())
    }

    fn discard_records_before(&mut self, first: u64) -> anyhow::Result<()> {
        let state = self.persister.raft_state();
        self.first = first;
        self.persister.save(self.change(state.first + state.records.len() as u64, Vec::new()));
        Ok(())
    }
}

/// A store built on redb, which is a B-tree.
pub(crate) struct Redb(Database);

const RECORDS_TABLE: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("records");

impl Redb {
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        Ok(Redb(Database::create(path)?))
    }
}

impl Store for Redb {
    fn save(&mut self, numbers: Range<u64>, record: &[u8]) -> anyhow::Result<()> {
        let change = self.0.begin_write()?;
        {
            let mut table = change.open_table(RECORDS_TABLE)?;
            table.insert(0, PLACEHOLDER_HEADER)?;
            for number in numbers {
                table.insert(number, record)?;
            }
        }
        Ok(change.commit()?)
    }

    fn discard_records_before(&mut self, first: u64) -> anyhow::Result<()> {
        let change = self.0.begin_write()?;
        {
            let mut table = change.open_table(RECORDS_TABLE)?;
            let old: Vec<u64> = table
                .range(1..first)?
                .map(|entry| Ok(entry?.0.value()))
                .collect::<anyhow::Result<_>>()?;
            for number in old {
                table.remove(number)?;
            }
        }
        Ok(change.commit()?)
    }
}

/// A store built on fjall, which is a log-structured merge tree.
pub(crate) struct Fjall {
    database: FjallDatabase,
    records: Keyspace,
    first: u64,
}

impl Fjall {
    pub(crate) fn open(path: &Path) -> anyhow::Result<Self> {
        let database = FjallDatabase::builder(path).open()?;
        let records = database.keyspace("records", KeyspaceCreateOptions::default)?;
        Ok(Fjall { database, records, first: 1 })
    }
}

impl Store for Fjall {
    fn save(&mut self, numbers: Range<u64>, record: &[u8]) -> anyhow::Result<()> {
        let mut change = self.database.batch();
        change.insert(&self.records, 0_u64.to_be_bytes(), PLACEHOLDER_HEADER);
        for number in numbers {
            change.insert(&self.records, number.to_be_bytes(), record);
        }
        change.commit()?;
        Ok(self.database.persist(PersistMode::SyncData)?)
    }

    fn discard_records_before(&mut self, first: u64) -> anyhow::Result<()> {
        let mut change = self.database.batch();
        for number in self.first..first {
            change.remove(&self.records, number.to_be_bytes());
        }
        self.first = self.first.max(first);
        change.commit()?;
        Ok(self.database.persist(PersistMode::SyncData)?)
    }
}
