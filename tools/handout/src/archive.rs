//! Packs a second copy of the handout into an archive. `make hand-in` uses it to grade as the
//! course will, however the student has changed the files. `make update` uses it to tell which files
//! the student has changed.

use std::{
    io::{self, Read},
    path::Component,
};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use tar::{Archive, Builder, Header};

use crate::{Files, chapters::IMAGES_FOLDER};

pub use xtask::original_files::ORIGINAL_FILES_ARCHIVE;

/// Builds the archive. Pictures are omitted, because they are large and nobody edits them.
pub(crate) fn pack(files: &Files) -> io::Result<Vec<u8>> {
    let mut archive = Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (path, bytes) in files.iter().filter(|(path, _)| !path.starts_with(IMAGES_FOLDER)) {
        let mut header = Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, bytes.as_slice())?;
    }
    archive.into_inner()?.finish()
}

/// Returns the files in an archive that [`pack`] has built.
pub(crate) fn unpack(packed: &[u8]) -> io::Result<Files> {
    let mut files = Files::new();
    for entry in Archive::new(GzDecoder::new(packed)).entries()? {
        let (mut entry, mut bytes) = (entry?, Vec::new());
        entry.read_to_end(&mut bytes)?;
        let path = entry.path()?.into_owned();
        if !path.components().all(|part| matches!(part, Component::Normal(name) if name != ".git"))
        {
            return Err(io::Error::other(format!("{} is not a file of a handout", path.display())));
        }
        files.insert(path, bytes);
    }
    Ok(files)
}
