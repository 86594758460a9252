//! Checks that a value is unchanged after it has been encoded and decoded.
//!
//! The course's labgob inspects a type and warns about private fields, because Go does not send
//! them. Rust's derives encode every field, and Rust has no reflection for inspecting a type. But
//! an attribute (`skip`, `default`) or a hand-written `Serialize` can still lose data, and the best
//! way to find out is to try it on a value.

use std::any::type_name;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use serde::Serialize;
use serde::de::DeserializeOwned;

static WARNINGS: AtomicU64 = AtomicU64::new(0);

/// The names of the types that have been reported. The same bug affects every message, but is
/// reported only once.
static REPORTED: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

/// Returns whether `value` is unchanged after being encoded and decoded.
///
/// If it is not, or if encoding or decoding fails, this prints one line to standard error and
/// increments [`warnings`]. Each type is reported only once per process, but the result is `false`
/// every time.
///
/// Call this in debug builds on everything that you persist, and in tests on one value of each RPC
/// type. Use a value whose fields do *not* have their default values, or a skipped field goes
/// unnoticed. A value that is not equal to itself, such as NaN, is reported too.
pub fn check_round_trip<T>(value: &T) -> bool
where
    T: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let complaint = match encode_and_decode(value) {
        Ok(back) if back == *value => return true,
        Ok(back) => format!("{value:?} came back as {back:?}"),
        Err(reason) => reason,
    };
    warn_once(type_name::<T>(), &complaint);
    false
}

/// Encodes `value` and decodes it again. Returns the decoded value, or the error's message.
fn encode_and_decode<T: Serialize + DeserializeOwned>(value: &T) -> Result<T, String> {
    let bytes = crate::encode(value).map_err(|error| error.to_string())?;
    crate::decode(&bytes).map_err(|error| error.to_string())
}

fn warn_once(name: &'static str, complaint: &str) {
    // The set cannot be left inconsistent, so it is safe to use even if the lock is poisoned.
    let is_new = REPORTED.lock().unwrap_or_else(PoisonError::into_inner).insert(name);
    if is_new {
        WARNINGS.fetch_add(1, Ordering::Relaxed);
        eprintln!("labgob warning: {name} does not survive a round trip: {complaint}");
    }
}

/// Returns the number of warnings so far in all threads of this process. It never decreases.
///
/// A test reads it before and after an operation, and checks the difference.
pub fn warnings() -> u64 {
    WARNINGS.load(Ordering::Relaxed)
}
