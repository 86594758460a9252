//! The global variables that the tests in `spring_2026.rs` add to a submission's `kvsrv1`.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, LazyLock, Mutex,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use crate::Table;

pub static TABLE: LazyLock<Arc<tokio::sync::Mutex<Table>>> = LazyLock::new(Arc::default);
static STASHED: Mutex<BTreeMap<u64, Table>> = Mutex::new(BTreeMap::new());
static NEXT_ID: AtomicU64 = AtomicU64::new(0);

pub fn new_id() -> u64 {
    NEXT_ID.fetch_add(1, Relaxed)
}

pub fn stash(id: u64, table: &Table) -> u64 {
    STASHED.lock().unwrap().insert(id, table.clone());
    id
}

pub fn unstash(id: u64) -> Table {
    STASHED.lock().unwrap().get(&id).cloned().unwrap_or_default()
}
