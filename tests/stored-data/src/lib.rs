//! Files that earlier releases have written. Every later release must read them without loss, as
//! `docs/src/compatibility.md` promises. `data/README.md` describes each file, and names its test.
//!
//! The tests in this crate open the files of the tools, and check the labs' type tags. Those of data
//! directories and of the real store's tags are in `real/torture/tests/programs`, and that of the
//! checkpoints is in `real/mapreduce-jobs`.

use std::{
    fs::File,
    path::{Path, PathBuf},
};

use flate2::read::GzDecoder;
use tempfile::TempDir;

/// Returns the path of a file in the folder `data`.
pub fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(name)
}

/// Unpacks the archive `data/NAME.tar.gz` into a temporary folder.
///
/// # Panics
/// Panics if the archive does not exist or cannot be unpacked.
pub fn unpack(name: &str) -> TempDir {
    let archive = File::open(path(&format!("{name}.tar.gz"))).expect("the archive exists");
    let folder = tempfile::tempdir().expect("a folder");
    tar::Archive::new(GzDecoder::new(archive)).unpack(folder.path()).expect("it can be unpacked");
    folder
}

/// Returns the tag in the first four bytes of `bytes`.
///
/// # Panics
/// Panics if there are fewer than four bytes.
pub fn leading_tag(bytes: &[u8]) -> u32 {
    u32::from_le_bytes(*bytes.first_chunk().expect("a tag"))
}
