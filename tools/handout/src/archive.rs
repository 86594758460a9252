//! Packs a second copy of the handout into an archive. `make hand-in` uses it to grade as the
//! course will, however the student has changed the files.

use std::io;

use flate2::{Compression, write::GzEncoder};
use tar::{Builder, Header};

use crate::Files;

/// The path, within a handout, of the archive that contains the handout's original files.
pub const ORIGINAL_FILES_ARCHIVE: &str = "tools/grading/given.tar.gz";

/// Builds the archive. The documentation is omitted, because it does not affect grading.
pub(crate) fn pack(files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
    for (path, bytes) in files.iter().filter(|(path, _)| !path.starts_with("docs")) {
        let mut header = Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, bytes.as_slice())?;
    }
    archive.into_inner()?.finish()
}
