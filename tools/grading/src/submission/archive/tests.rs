//! Tests of how archives are recognised, unpacked and refused.

use std::io::Write;

use flate2::{Compression, write::GzEncoder};
use itertools::Itertools;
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
    let entries = walkdir::WalkDir::new(folder).into_iter().map(|entry| entry.expect("an entry"));
    let files = entries.map(walkdir::DirEntry::into_path).filter(|path| !path.is_dir());
    let name = |path: &Path| path.strip_prefix(folder).expect("below it").display().to_string();
    files.map(|path| name(&path)).sorted().collect()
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
fn a_note_lists_unsafe_paths_and_links() {
    let entries = SAFE_AND_UNSAFE_PATHS.map(|name| (name, &b"fn"[..]));
    let mut link = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(tar::EntryType::Symlink);
    header.set_size(0);
    for name in ["target/link", "src/link.rs"] {
        link.append_link(&mut header, name, "lib.rs").expect("memory");
    }
    for (bytes, expected) in [
        (build_zip(&entries), "../../out.rs, /etc/out.rs: ignored"),
        (build_tar(&entries), "../../out.rs, /etc/out.rs: ignored"),
        (build_tar(&[("/a", &b""[..]); 12]), &(["/a"; 10].join(", ") + " and 2 more: ignored")),
        (link.into_inner().expect("memory"), "src/link.rs: ignored"),
    ] {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, bytes).expect("written");
        let notes = unpack(file.path()).expect("it is valid").notes;
        assert!(matches!(&notes[..], [note] if note.starts_with(expected)), "{notes:?}");
    }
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

/// Returns a tar archive in which a header of this type and size precedes a file.
fn tar_with_extension(kind: tar::EntryType, bytes: usize) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(kind);
    header.set_size(bytes as u64);
    header.set_cksum();
    let mut text = b"long.rs".to_vec();
    text.resize(bytes, b'a');
    text.resize(bytes.next_multiple_of(512), 0);
    [header.as_bytes(), &text[..], &build_tar(&[("a.rs", b"fn")])].concat()
}

/// Returns the start of a sparse file whose list of holes takes this many bytes.
fn tar_with_sparse_file(bytes: usize) -> Vec<u8> {
    let (mut header, mut holes) = (tar::Header::new_gnu(), tar::GnuExtSparseHeader::new());
    header.set_entry_type(tar::EntryType::GNUSparse);
    header.set_size(0);
    header.as_gnu_mut().expect("it is a GNU header").set_is_extended(true);
    header.set_cksum();
    holes.set_is_extended(true);
    [header.as_bytes(), &holes.as_bytes().repeat(bytes / 512)[..]].concat()
}

#[track_caller]
fn assert_refused(name: &str, bytes: &[u8], reason: &str) {
    let result = unpack_and_list_files(name, bytes).map_err(|why| why.to_string());
    assert!(result.as_ref().is_err_and(|why| why.contains(reason)), "{result:?}");
}

/// Each oversized header follows a skipped file, whose size must not count for or against it.
#[test]
fn every_kind_of_tar_header_is_limited() {
    use tar::EntryType::{GNULongLink, GNULongName, XHeader};
    let skipped = build_tar(&[("target/lab", &vec![0; 4 << 20])]);
    let after_skipped = |rest: &[u8]| [&skipped[..skipped.len() - 1024], rest].concat();
    let extensions = [GNULongName, GNULongLink, XHeader];
    let archives = extensions.map(|kind| tar_with_extension(kind, 2 << 20));
    for archive in archives.into_iter().chain([tar_with_sparse_file(2 << 20)]) {
        assert_refused("a.tar", &after_skipped(&archive), "header of more than 1 MB");
    }
    let ordinary = after_skipped(&tar_with_extension(GNULongName, 7));
    assert_eq!(unpack_and_list_files("a.tar", &ordinary).expect("valid"), ["long.rs"]);
    assert!(unpack_and_list_files("a.tar", &skipped[..1 << 20]).is_err(), "it is cut short");
}

#[test]
fn the_directory_of_a_zip_archive_is_limited() {
    let mut archive = zip::ZipWriter::new(io::Cursor::new(Vec::new()));
    let options = zip::write::FullFileOptions::default().with_file_comment("a".repeat(60_000));
    for number in 0..600 {
        archive.add_directory(number.to_string(), options.clone()).expect("memory");
    }
    let bytes = archive.finish().expect("memory").into_inner();
    assert_refused("a.zip", &bytes, "more than 32 MB of headers");
}

#[test]
fn paths_are_limited() {
    assert_refused("a.zip", &build_zip(&[(&("a/".repeat(65) + "b"), b"")]), "64 levels");
    assert_refused("a.tar", &tar_with_extension(tar::EntryType::GNULongName, 5000), "4096");
}

#[test]
fn build_output_is_left_out_and_a_wrong_extension_does_not_matter() {
    let kept = "lab/raft/src/target/mod.rs";
    let entries = ["lab/target/debug/lab", "lab/.git/index", kept].map(|name| (name, &b"fn"[..]));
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
