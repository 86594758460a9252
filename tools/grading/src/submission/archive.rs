//! Unpacks uploaded archives. Only files with safe paths are extracted, up to limits on their
//! number and size.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, Read},
    path::{Component, Path, PathBuf},
};

use anyhow::{Result, anyhow};
use flate2::read::GzDecoder;
use tempfile::TempDir;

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
/// The maximum number of files in an archive.
const FILES_MAX: usize = 20_000;
/// The limit on the total size of an archive's files after unpacking.
const BYTES_MAX: u64 = 64 << 20;
/// The limit on all entries of a tar archive, because even skipped entries must be decompressed.
const TAR_BYTES_MAX: u64 = 8 << 30;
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

/// Unpacks an archive into a temporary folder that is deleted on drop.
///
/// # Errors
/// Fails with a message for the student if the archive cannot be used.
pub(crate) fn unpack(archive: &Path) -> Result<TempDir> {
    let folder = tempfile::tempdir()
        .map_err(|error| anyhow!("cannot create a temporary folder: {error}"))?;
    let mut unpacked = Extractor { folder: folder.path(), files: 0, bytes: 0 };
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
    Ok(folder)
}

/// The folder that an archive is being unpacked into, and how much has been unpacked so far.
struct Extractor<'a> {
    folder: &'a Path,
    files: usize,
    bytes: u64,
}

impl Extractor<'_> {
    fn extract_zip(&mut self, file: File) -> io::Result<()> {
        let mut archive = zip::ZipArchive::new(file)?;
        for index in 0..archive.len() {
            let mut entry = archive.by_index(index)?;
            let name = entry.name()?.into_owned();
            if entry.is_file() && !entry.is_symlink() {
                self.extract_file(&name, &mut entry)?;
            }
        }
        Ok(())
    }

    fn extract_tar(&mut self, file: impl Read) -> io::Result<()> {
        let mut bytes_left = TAR_BYTES_MAX;
        for entry in tar::Archive::new(file).entries()? {
            let mut entry = entry?;
            bytes_left = bytes_left.checked_sub(entry.size()).ok_or_else(|| {
                let most = TAR_BYTES_MAX >> 30;
                io::Error::other(format!(
                    "it contains more than {most} GB; hand in your own sources only"
                ))
            })?;
            let name = entry.path()?.to_string_lossy().into_owned();
            if entry.header().entry_type().is_file() {
                self.extract_file(&name, &mut entry)?;
            }
        }
        Ok(())
    }

    /// Writes one file of the archive into the folder, unless its path is unsafe or the file is
    /// generated. Fails if the archive has too many files or bytes.
    fn extract_file(&mut self, name: &str, text: &mut impl Read) -> io::Result<()> {
        let Some(path) = safe_path(name).filter(|path| !is_generated(path)) else { return Ok(()) };
        self.files += 1;
        let place = self.folder.join(path);
        place.parent().map_or(Ok(()), fs::create_dir_all)?;
        // Count the actual bytes, because the sizes that an archive declares may be false.
        let left = BYTES_MAX - self.bytes;
        self.bytes += io::copy(&mut text.take(left + 1), &mut File::create(place)?)?;
        if self.files > FILES_MAX || self.bytes > BYTES_MAX {
            let most = BYTES_MAX >> 20;
            return Err(io::Error::other(format!(
                "the archive contains more than {FILES_MAX} files or more than {most} MB; hand in your own sources only"
            )));
        }
        Ok(())
    }
}

/// Returns whether a file belongs to Git or to Cargo's build output. Such files would make a packed
/// workspace exceed the limits. Inside `src`, a folder `target` is one of the student's modules.
fn is_generated(path: &Path) -> bool {
    path.iter().take_while(|part| *part != "src").any(|part| part == "target" || part == ".git")
}

/// Returns an entry's relative path, or `None` if it escapes the folder or is system metadata.
fn safe_path(name: &str) -> Option<PathBuf> {
    // Some Windows programs write paths with backslashes.
    let name = name.replace('\\', "/");
    let mut path = PathBuf::new();
    for component in Path::new(&name).components() {
        match component {
            Component::Normal(part) if part != MACOS_METADATA => path.push(part),
            Component::CurDir => {}
            _ => return None,
        }
    }
    Some(path).filter(|path| !path.as_os_str().is_empty())
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::{Compression, write::GzEncoder};
    use zip::write::SimpleFileOptions;

    use super::*;

    /// Normal entries, and entries that a malicious or unlucky student might submit.
    const SAFE_AND_UNSAFE_PATHS: [&str; 6] = [
        "ada/raft/src/lib.rs",
        "ada\\raft\\src\\log.rs",
        "../../out.rs",
        "/etc/out.rs",
        "__MACOSX/ada/._lib.rs",
        "./b.rs",
    ];

    fn file_paths_below(folder: &Path) -> Vec<String> {
        let mut names = Vec::new();
        let mut left = vec![folder.to_owned()];
        while let Some(next) = left.pop() {
            for entry in fs::read_dir(next).expect("a folder") {
                let path = entry.expect("an entry").path();
                if path.is_dir() {
                    left.push(path);
                } else {
                    names.push(path.strip_prefix(folder).expect("below it").display().to_string());
                }
            }
        }
        names.sort();
        names
    }

    fn build_zip(entries: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(io::Cursor::new(Vec::new()));
        for (name, text) in entries {
            archive.start_file(*name, SimpleFileOptions::default()).expect("a name");
            archive.write_all(text).expect("memory");
        }
        archive.finish().expect("memory").into_inner()
    }

    fn build_tar(entries: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = tar::Builder::new(Vec::new());
        for (name, text) in entries {
            let mut header = tar::Header::new_gnu();
            header.set_size(text.len() as u64);
            // Set the name by hand, because the library refuses paths that escape the folder.
            header.as_gnu_mut().expect("the header is a GNU header").name[..name.len()]
                .copy_from_slice(name.as_bytes());
            header.set_cksum();
            archive.append(&header, *text).expect("memory");
        }
        archive.into_inner().expect("memory")
    }

    /// Unpacks an archive with this file name and these bytes, and returns the paths of its files.
    fn unpack_and_list_files(name: &str, bytes: &[u8]) -> Result<Vec<String>> {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join(name);
        fs::write(&file, bytes).expect("written");
        unpack(&file).map(|folder| file_paths_below(folder.path()))
    }

    #[test]
    fn no_file_is_unpacked_outside_the_folder() {
        let entries = SAFE_AND_UNSAFE_PATHS.map(|name| (name, &b"fn"[..]));
        let expected = ["ada/raft/src/lib.rs", "ada/raft/src/log.rs", "b.rs"].map(str::to_owned);
        assert_eq!(
            unpack_and_list_files("a.zip", &build_zip(&entries)).ok().as_deref(),
            Some(&expected[..])
        );
        assert_eq!(
            unpack_and_list_files("a.tar", &build_tar(&entries)).ok().as_deref(),
            Some(&expected[..])
        );
        let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
        packed.write_all(&build_tar(&entries)).expect("memory");
        assert_eq!(
            unpack_and_list_files("a.TGZ", &packed.finish().expect("memory")).ok().as_deref(),
            Some(&expected[..])
        );
    }

    #[test]
    fn oversized_and_corrupt_archives_are_refused() {
        let huge = vec![0; (BYTES_MAX + 1) as usize];
        let bomb = build_zip(&[("a.rs", &huge)]);
        assert!(bomb.len() < 1 << 20);
        assert!(
            unpack_and_list_files("a.zip", &bomb)
                .is_err_and(|why| why.to_string().contains("more than"))
        );
        assert!(unpack_and_list_files("a.zip", b"no archive").is_err());
        assert!(unpack_and_list_files("a.tar.gz", b"no archive").is_err());
    }

    #[test]
    fn build_output_is_left_out_and_a_wrong_extension_does_not_matter() {
        let kept = "lab/raft/src/target/mod.rs";
        let entries =
            ["lab/target/debug/lab", "lab/.git/index", kept].map(|name| (name, &b"fn"[..]));
        for bytes in [build_zip(&entries), build_tar(&entries)] {
            for name in ["a.zip", "a.tar", "a.tar.gz"] {
                assert_eq!(unpack_and_list_files(name, &bytes).expect(name), [kept]);
            }
        }
    }

    #[test]
    fn archives_are_recognized_by_their_contents() {
        let gzip = |bytes: &[u8]| {
            let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
            packed.write_all(bytes).expect("memory");
            packed.finish().expect("memory")
        };
        let entries = [("lib.rs", &b"fn"[..])];
        let folder = tempfile::tempdir().expect("a folder");
        for (name, bytes, expected) in [
            // Canvas numbers a second upload before the last extension.
            ("archerada_501_9001_lab.tar-1.gz", gzip(&build_tar(&entries)), Support::Readable),
            ("lab.tar (1).gz", build_tar(&entries), Support::Readable),
            ("lab.zip.txt", build_zip(&entries), Support::Readable),
            ("lab.rar", build_zip(&entries), Support::Readable),
            ("lab", gzip(&build_tar(&entries)), Support::Readable),
            ("lab.zip", b"Rar!\x1a\x07\x01\0".to_vec(), Support::Unreadable),
            ("log.txt.gz", gzip(b"text"), Support::Unreadable),
            ("report.docx", build_zip(&entries), Support::NoArchive),
            ("notes.txt", b"PK".to_vec(), Support::NoArchive),
        ] {
            fs::write(folder.path().join(name), &bytes).expect("written");
            assert_eq!(support_for(&folder.path().join(name)), expected, "{name}");
            if expected == Support::Readable {
                assert_eq!(unpack_and_list_files(name, &bytes).expect(name), ["lib.rs"]);
            }
        }
    }

    #[test]
    fn a_submission_is_named_without_the_extension_of_its_archive() {
        let names = ["Ada L.ZIP", "ada.v2.tar.gz", "ada.tar.xz", ".zip", "notes.txt"];
        let expected = [Some("Ada L"), Some("ada.v2"), Some("ada"), None, None];
        assert_eq!(names.map(strip_any_archive_extension), expected);
    }
}
