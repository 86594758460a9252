//! Unpacks uploaded archives. Only files with safe paths are extracted, up to limits on their
//! number and size.

mod readers;

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read},
    path::{Component, Path, PathBuf},
};

use anyhow::{Result, anyhow};
use flate2::read::GzDecoder;
use readers::{ForwardReader, LimitedReader, ReadBudget};
use tempfile::TempDir;

use crate::text::strip_control_characters;

/// The extensions of supported archives.
const SUPPORTED_EXTENSIONS: [&str; 4] = [".zip", ".tar", ".tar.gz", ".tgz"];
/// The extensions of unsupported archives.
const UNSUPPORTED_EXTENSIONS: [&str; 12] = [
    ".rar", ".7z", ".tar.xz", ".txz", ".xz", ".tar.bz2", ".tbz2", ".bz2", ".tar.zst", ".zst",
    ".gz", ".z",
];
/// The extensions of documents and programs that are zip archives inside.
const DOCUMENT_EXTENSIONS: [&str; 11] = [
    ".docx", ".pptx", ".xlsx", ".odt", ".odp", ".ods", ".pages", ".key", ".numbers", ".epub",
    ".jar",
];
/// The first bytes of unsupported archives: rar, 7z, xz, bzip2 and Zstandard.
const UNSUPPORTED_SIGNATURES: [&[u8]; 5] =
    [b"Rar!\x1a\x07", b"7z\xbc\xaf\x27\x1c", b"\xfd7zXZ\0", b"BZh91AY", b"\x28\xb5\x2f\xfd"];
/// The maximum number of files in an archive, and also of folders.
const FILES_MAX: usize = 20_000;
/// The limit on the total size of an archive's files after unpacking.
const BYTES_MAX: u64 = 64 << 20;
/// The limit on all entries of a tar archive, because even skipped entries must be decompressed.
const TAR_BYTES_MAX: u64 = 8 << 30;
/// The limit on the headers of one entry in a tar archive, such as its long name or its attributes.
const TAR_HEADER_BYTES_MAX: u64 = 1 << 20;
/// The limit on all headers of a tar archive. Each entry takes at least 512 bytes.
const TAR_HEADERS_BYTES_MAX: u64 = 256 << 20;
/// The limit on all headers of a zip archive, which are in memory together.
const ZIP_HEADERS_BYTES_MAX: u64 = 32 << 20;
/// The limit on the compressed data that is read from a zip archive. `BYTES_MAX` is not enough,
/// because any number of files can share data that expands to nothing.
const PACKED_BYTES_MAX: u64 = 2 * BYTES_MAX;
/// The limit on the length of an entry's path.
const PATH_BYTES_MAX: usize = 4096;
/// The limit on the number of components in the path of an unpacked file.
const PATH_LEVELS_MAX: usize = 64;
/// The maximum number of omitted entries that a note names.
const LISTED_ENTRIES_MAX: usize = 10;
/// The folder of metadata that macOS adds to archives.
pub(crate) const MACOS_METADATA: &str = "__MACOSX";

/// Whether a file is an archive, and whether it can be unpacked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// A zip, tar or tar.gz archive, which may still be damaged.
    Readable,
    /// An archive in another format.
    Unreadable,
    NoArchive,
}

/// The formats that can be unpacked.
#[derive(Clone, Copy)]
enum Format {
    Zip,
    Tar,
    CompressedTar,
}

/// Recognises an archive by its contents, because platforms rename files and students choose wrong
/// extensions. The name decides only if the contents do not, so that damaged archives are reported.
pub(crate) fn support_for(file: &Path) -> Support {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let has_extension = |all: &[&str]| strip_any_suffix(all, &name).is_some();
    let start = first_block(File::open(file));
    if has_extension(&DOCUMENT_EXTENSIONS) {
        Support::NoArchive
    } else if format_of(file).is_some() {
        Support::Readable
    } else if UNSUPPORTED_SIGNATURES.iter().any(|signature| start.starts_with(signature)) {
        Support::Unreadable
    } else if has_extension(&SUPPORTED_EXTENSIONS) {
        Support::Readable
    } else if has_extension(&UNSUPPORTED_EXTENSIONS) {
        Support::Unreadable
    } else {
        Support::NoArchive
    }
}

/// Returns the format that the first bytes of a file show.
fn format_of(file: &Path) -> Option<Format> {
    let is_tar = |block: &[u8]| block.get(257..262) == Some(b"ustar");
    match first_block(File::open(file)) {
        start if start.starts_with(b"PK\x03\x04") => Some(Format::Zip),
        start if is_tar(&start) => Some(Format::Tar),
        _ => is_tar(&first_block(File::open(file).map(GzDecoder::new)))
            .then_some(Format::CompressedTar),
    }
}

/// Returns the first 512 bytes, or as many of them as can be read.
fn first_block(reader: io::Result<impl Read>) -> Vec<u8> {
    let mut block = Vec::new();
    reader.and_then(|reader| reader.take(512).read_to_end(&mut block)).ok();
    block
}

/// Returns the name without its extension, if that is the extension of an archive in any format.
pub(crate) fn strip_any_archive_extension(name: &str) -> Option<&str> {
    strip_any_suffix(&SUPPORTED_EXTENSIONS, name)
        .or_else(|| strip_any_suffix(&UNSUPPORTED_EXTENSIONS, name))
}

/// Returns `name` without the first of `endings` that it ends with, ignoring case. Returns `None`
/// if none matches.
fn strip_any_suffix<'a>(endings: &[&str], name: &'a str) -> Option<&'a str> {
    let small = name.to_ascii_lowercase();
    let ending =
        endings.iter().find(|ending| small.ends_with(**ending) && small.len() > ending.len())?;
    Some(&name[..name.len() - ending.len()])
}

/// The files of an archive, in a temporary folder that is deleted on drop.
pub(crate) struct UnpackedArchive {
    pub(crate) folder: TempDir,
    /// Notes for the report about the entries that were left out.
    pub(crate) notes: Vec<String>,
    /// A note for each archive beside this one that cannot be opened, and for each source file.
    pub(crate) unopened_neighbours: Vec<String>,
}

impl UnpackedArchive {
    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
}

/// Unpacks an archive into a temporary folder.
///
/// # Errors
/// Fails with a message for the student if the archive cannot be used.
pub(crate) fn unpack(archive: &Path) -> Result<UnpackedArchive> {
    let folder = tempfile::tempdir()
        .map_err(|error| anyhow!("cannot create a temporary folder: {error}"))?;
    let mut unpacked = Extractor::new(folder.path());
    let name = archive.file_name().unwrap_or_default().to_string_lossy().to_ascii_lowercase();
    let mut file = BufReader::new(File::open(archive)?);
    // An old tar archive has no signature, and a damaged archive may have lost its own.
    let likely = match file.fill_buf()? {
        [0x1f, 0x8b, ..] => Format::CompressedTar,
        _ if name.ends_with(".zip") => Format::Zip,
        _ => Format::Tar,
    };
    let result = match format_of(archive).unwrap_or(likely) {
        Format::Zip => unpacked.extract_zip(file.into_inner()),
        Format::Tar => unpacked.extract_tar(file),
        Format::CompressedTar => unpacked.extract_tar(GzDecoder::new(file)),
    };
    result.map_err(|error| anyhow!("the archive cannot be unpacked: {error}"))?;
    let notes = Vec::from_iter(unpacked.describe_omitted_entries());
    Ok(UnpackedArchive { folder, notes, unopened_neighbours: Vec::new() })
}

/// Returns the error for an archive that exceeds a limit.
fn too_large(contents: &str) -> io::Error {
    io::Error::other(format!("it contains {contents}; hand in your own sources only"))
}

fn too_many_headers(bytes_max: u64) -> io::Error {
    too_large(&format!("more than {} MB of headers", bytes_max >> 20))
}

fn too_many_files_or_bytes() -> io::Error {
    too_large(&format!(
        "more than {FILES_MAX} files or folders, or more than {} MB",
        BYTES_MAX >> 20
    ))
}

/// The folder that an archive is being unpacked into, and how much has been unpacked so far.
struct Extractor<'a> {
    folder: &'a Path,
    files: usize,
    folders: usize,
    bytes: u64,
    /// The number of entries that were left out because they are unsafe.
    omitted: usize,
    /// The names of the first of those entries.
    omitted_names: Vec<String>,
}

impl<'a> Extractor<'a> {
    fn new(folder: &'a Path) -> Self {
        Self { folder, files: 0, folders: 0, bytes: 0, omitted: 0, omitted_names: Vec::new() }
    }

    fn extract_zip(&mut self, file: File) -> io::Result<()> {
        let budget = &ReadBudget::default();
        let open = || Ok(zip::ZipArchive::new(LimitedReader { inner: file, budget })?);
        let (mut archive, _) = budget
            .spend(ZIP_HEADERS_BYTES_MAX, open, || too_many_headers(ZIP_HEADERS_BYTES_MAX))?;
        let extract = || {
            for index in 0..archive.len() {
                let mut entry = archive.by_index(index)?;
                let name = entry.name()?.into_owned();
                if !entry.is_dir() {
                    self.extract_entry(&name, !entry.is_symlink(), &mut entry)?;
                }
            }
            Ok(())
        };
        budget.spend(PACKED_BYTES_MAX, extract, too_many_files_or_bytes).map(drop)
    }

    fn extract_tar(&mut self, file: impl Read) -> io::Result<()> {
        let (budget, inner) = (&ReadBudget::default(), ForwardReader::new(file, TAR_BYTES_MAX));
        let mut archive = tar::Archive::new(LimitedReader { inner, budget });
        // The library then seeks over the contents of skipped files, and reads only headers.
        let mut entries = archive.entries_with_seek()?;
        let too_long =
            || too_large(&format!("a header of more than {} MB", TAR_HEADER_BYTES_MAX >> 20));
        let mut header_bytes = 0;
        while header_bytes <= TAR_HEADERS_BYTES_MAX {
            let (entry, bytes) =
                budget.spend(TAR_HEADER_BYTES_MAX, || entries.next().transpose(), too_long)?;
            let Some(mut entry) = entry else { return Ok(()) };
            header_bytes += bytes;
            let name = entry.path()?.to_string_lossy().into_owned();
            let kind = entry.header().entry_type();
            if !kind.is_dir() && !kind.is_pax_global_extensions() {
                let extract = || self.extract_entry(&name, kind.is_file(), &mut entry);
                budget.spend(BYTES_MAX, extract, too_many_files_or_bytes)?;
            }
        }
        Err(too_many_headers(TAR_HEADERS_BYTES_MAX))
    }

    /// Writes an entry that is not a folder, unless it is unsafe or generated.
    fn extract_entry(&mut self, name: &str, is_file: bool, text: &mut impl Read) -> io::Result<()> {
        if name.len() > PATH_BYTES_MAX {
            return Err(too_large(&format!("a path of more than {PATH_BYTES_MAX} bytes")));
        }
        match safe_path(name) {
            Some(path) if is_generated(&path) => {}
            Some(path) if is_file => self.extract_file(&path, text)?,
            _ => {
                self.omitted += 1;
                if self.omitted <= LISTED_ENTRIES_MAX {
                    self.omitted_names.push(name.replace(['\n', '\t'], " "));
                }
            }
        }
        Ok(())
    }

    /// Writes one file into the folder. Fails if the archive has too many files or bytes.
    fn extract_file(&mut self, path: &Path, text: &mut impl Read) -> io::Result<()> {
        if path.iter().count() > PATH_LEVELS_MAX {
            return Err(too_large(&format!("a path of more than {PATH_LEVELS_MAX} levels")));
        }
        let place = self.folder.join(path);
        self.files += 1;
        self.folders += place.ancestors().skip(1).take_while(|folder| !folder.exists()).count();
        place.parent().map_or(Ok(()), fs::create_dir_all)?;
        // Count the actual bytes, because the sizes that an archive declares may be false.
        let left = BYTES_MAX - self.bytes;
        self.bytes += io::copy(&mut text.take(left + 1), &mut File::create(place)?)?;
        if self.files.max(self.folders) > FILES_MAX || self.bytes > BYTES_MAX {
            return Err(too_many_files_or_bytes());
        }
        Ok(())
    }

    fn describe_omitted_entries(&self) -> Option<String> {
        let more = match self.omitted - self.omitted_names.len() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let names = strip_control_characters(&self.omitted_names.join(", "));
        (self.omitted > 0).then(|| {
            format!(
                "{names}{more}: ignored, because only regular files are unpacked, and only if \
                 their path is relative and has no `..`"
            )
        })
    }
}

/// Returns whether a file is metadata of macOS, or belongs to Git or to Cargo's build output. Such
/// files would make a packed workspace exceed the limits. Inside `src`, a folder `target` is one of
/// the student's modules.
fn is_generated(path: &Path) -> bool {
    let mut outside_src = path.iter().take_while(|part| *part != "src");
    outside_src.any(|part| part == "target" || part == ".git")
        || path.iter().any(|part| part == MACOS_METADATA)
}

/// Returns an entry's relative path, or `None` if it escapes the folder.
fn safe_path(name: &str) -> Option<PathBuf> {
    // Some Windows programs write paths with backslashes.
    let name = name.replace('\\', "/");
    let mut path = PathBuf::new();
    for component in Path::new(&name).components() {
        match component {
            Component::Normal(part) => path.push(part),
            Component::CurDir => {}
            _ => return None,
        }
    }
    Some(path).filter(|path| !path.as_os_str().is_empty())
}

#[cfg(test)]
mod tests;
