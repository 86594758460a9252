//! Input files, and how they are cut into map tasks.

use std::{
    fs::{self, File},
    num::NonZeroU64,
    os::unix::{ffi::OsStrExt, fs::FileExt},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};

/// The size above which a file is worth cutting, and the largest piece size that is suggested.
const SUGGESTED_PIECE_BYTES: u64 = 16_000_000;
/// A number of pieces that divides evenly among 2, 3, 4 or 6 workers, as do its multiples.
const PIECE_COUNT_MULTIPLE: u64 = 12;
/// The maximum input size of a map task, which holds its input in memory.
pub(crate) const TASK_BYTES_MAX: u64 = 4_000_000_000;

/// Serializes a file name as bytes in messages and checkpoints, because it may not be UTF-8.
mod name {
    use std::{
        ffi::OsString,
        os::unix::ffi::{OsStrExt, OsStringExt},
        path::{Path, PathBuf},
    };

    use bytes::Bytes;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(file: &Path, serializer: S) -> Result<S::Ok, S::Error> {
        Bytes::copy_from_slice(file.as_os_str().as_bytes()).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<PathBuf, D::Error> {
        Ok(OsString::from_vec(Bytes::deserialize(deserializer)?.into()).into())
    }
}

/// Returns the name of an input file as applications see it. Invalid UTF-8 bytes are escaped like
/// `\xFF`, so that different names stay different.
pub(crate) fn shown(file: &Path) -> String {
    let mut text = String::new();
    for chunk in file.as_os_str().as_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        chunk.invalid().iter().for_each(|byte| text += &format!("\\x{byte:02X}"));
    }
    text
}

/// The input of one map task: a file or a piece of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Split {
    /// The file, as named on the command line.
    #[serde(with = "name")]
    pub file: PathBuf,
    /// The start and end offsets in bytes, or `None` for the whole file.
    pub range: Option<(u64, u64)>,
}

/// An input file, as it was when the job began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// The file's name, as given on the command line.
    #[serde(with = "name")]
    pub file: PathBuf,
    /// The file's size in bytes.
    pub bytes: u64,
    /// The file's modification time, in nanoseconds since 1970.
    pub changed: u128,
}

impl Input {
    /// Reads the size and modification time of `file`.
    ///
    /// # Errors
    /// Fails if it cannot be read or is not a regular file.
    pub fn look(file: &Path) -> Result<Self> {
        let name = shown(file);
        let cannot = || format!("cannot read {name}");
        // The type is checked first, because opening a named pipe blocks.
        let metadata = fs::metadata(file).with_context(cannot)?;
        ensure!(!metadata.is_dir(), "cannot read {name}: it is a directory");
        ensure!(metadata.is_file(), "cannot read {name}: it is not a regular file");
        File::open(file).with_context(cannot)?;
        let changed = metadata
            .modified()
            .ok()
            .and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        let changed = changed.map_or(0, |since| since.as_nanos());
        Ok(Self { file: file.to_owned(), bytes: metadata.len(), changed })
    }

    /// Checks that other processes can read the same contents under this name.
    ///
    /// # Errors
    /// Fails if the name refers to a different file in each process, or if the contents are
    /// generated on each read.
    pub(crate) fn check_shareable(&self) -> Result<()> {
        let name = shown(&self.file);
        if depends_on_process(&self.file) {
            bail!(
                "{name} names a different file in each process, so workers cannot read it; pass the path of \
                 the file itself"
            );
        }
        // Files in /proc and /sys report a size that is unrelated to their contents.
        let at_end = File::open(&self.file)
            .and_then(|file| file.read_at(&mut [0; 2], self.bytes.saturating_sub(1)));
        ensure!(
            at_end.with_context(|| format!("cannot read {name}"))? as u64 == self.bytes.min(1),
            "{name} does not have the size that the file system reports, so the file is still \
             being written or is generated on each read; pass a copy of it"
        );
        Ok(())
    }

    /// Returns the number of map tasks for this file.
    ///
    /// # Errors
    /// Fails if a task would be too large.
    pub(crate) fn count(&self, split_bytes: Option<NonZeroU64>) -> Result<u64> {
        let largest = split_bytes.map_or(self.bytes, |step| self.bytes.min(step.get()));
        ensure!(
            largest <= TASK_BYTES_MAX,
            "{} has {} MB, but a map task can take {} MB at most; cut the file with \
             --split-bytes={SUGGESTED_PIECE_BYTES}, if the application can work on pieces of a file",
            shown(&self.file),
            self.bytes / 1_000_000,
            TASK_BYTES_MAX / 1_000_000
        );
        Ok(split_bytes.map_or(1, |step| self.bytes.div_ceil(step.get()).max(1)))
    }

    /// Returns the file's splits. There is one unless the file is larger than `split_bytes`. A
    /// larger file is cut into as few equal pieces as possible, because with a small remainder one
    /// worker would finish early and wait for the large pieces.
    pub(crate) fn splits(&self, split_bytes: Option<NonZeroU64>) -> Vec<Split> {
        let file = &self.file;
        let Some(step) = split_bytes else {
            return vec![Split { file: file.clone(), range: None }];
        };
        let count = self.bytes.div_ceil(step.get()).max(1);
        // Use `u128` so that the product cannot overflow.
        let border =
            |number: u64| (u128::from(self.bytes) * u128::from(number) / u128::from(count)) as u64;
        let range = |number| Some((border(number), border(number + 1)));
        (0..count).map(|number| Split { file: file.clone(), range: range(number) }).collect()
    }
}

/// Returns whether `path` leads through a directory whose contents differ for each process, as
/// `/dev/stdin` does. The path must exist, which guarantees that its links do not form a cycle.
fn depends_on_process(path: &Path) -> bool {
    const PER_PROCESS_DIRECTORIES: [&str; 3] = ["/dev/fd", "/proc/self", "/proc/thread-self"];
    let is_per_process =
        |path: &Path| PER_PROCESS_DIRECTORIES.iter().any(|directory| path.starts_with(directory));
    let link_depends = |link: &Path| {
        let target = fs::read_link(link).ok()?;
        let directory = crate::files::parent_of(link).canonicalize().ok()?;
        Some(
            is_per_process(&directory.join(link.file_name()?))
                || depends_on_process(&directory.join(target)),
        )
    };
    is_per_process(path) || path.ancestors().any(|link| link_depends(link) == Some(true))
}

/// Returns a note that suggests `--split-bytes` if the option would help substantially, that is, if
/// the largest input is large and makes up more than a twelfth of all the input.
pub(crate) fn advice(inputs: &[Input]) -> Option<String> {
    let total: u64 = inputs.iter().map(|input| input.bytes).sum();
    let largest = inputs.iter().max_by_key(|input| input.bytes)?;
    if largest.bytes <= SUGGESTED_PIECE_BYTES || total / largest.bytes >= PIECE_COUNT_MULTIPLE {
        return None;
    }
    let pieces =
        largest.bytes.div_ceil(SUGGESTED_PIECE_BYTES).next_multiple_of(PIECE_COUNT_MULTIPLE);
    let (name, megabytes) = (shown(&largest.file), largest.bytes / 1_000_000);
    Some(format!(
        "{name} ({megabytes} MB) is one map task, so a single thread works on it; --split-bytes={} would make it {pieces} \
         map tasks, if the application can work on pieces of a file",
        largest.bytes.div_ceil(pieces)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_are_not_utf8_stay_distinct() {
        let names: [&[u8]; 3] = [b"a\xff.txt", b"a\xfe.txt", "naïve".as_bytes()];
        let names = names.map(|name| PathBuf::from(std::ffi::OsStr::from_bytes(name)));
        assert_eq!(names.each_ref().map(|name| shown(name)), ["a\\xFF.txt", "a\\xFE.txt", "naïve"]);
        for file in names {
            let split = Split { file, range: Some((1, 2)) };
            let bytes = labgob::encode(&split).unwrap();
            assert_eq!(labgob::decode::<Split>(&bytes).unwrap(), split);
        }
    }

    #[test]
    fn a_change_within_the_same_second_is_detected() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let seen = [1, 2].map(|millis| {
            let time = std::time::UNIX_EPOCH
                + std::time::Duration::from_millis(1_600_000_000_000 + millis);
            file.as_file().set_modified(time).unwrap();
            Input::look(file.path()).unwrap()
        });
        assert_ne!(seen[0], seen[1]);
    }

    #[test]
    fn pieces_are_of_the_same_size() {
        for (bytes, step) in [(100, 30), (101, 100), (1, 5), (u64::MAX, u64::MAX / 7)] {
            let input = Input { file: "f".into(), bytes, changed: 0 };
            let splits = input.splits(NonZeroU64::new(step));
            let sizes: Vec<u64> = splits
                .iter()
                .filter_map(|split| split.range)
                .map(|(start, end)| end - start)
                .collect();
            let (least, most) = (sizes.iter().min().unwrap(), sizes.iter().max().unwrap());
            assert!(most - least <= 1 && *most <= step, "{bytes} in pieces of {step}: {sizes:?}");
            assert_eq!(sizes.iter().sum::<u64>(), bytes);
        }
    }

    #[test]
    fn splitting_is_suggested_for_large_files_with_the_right_piece_count() {
        let inputs = |sizes: &[u64]| -> Vec<Input> {
            sizes
                .iter()
                .map(|bytes| Input { file: "f".into(), bytes: *bytes, changed: 0 })
                .collect()
        };
        for sizes in [&[][..], &[SUGGESTED_PIECE_BYTES], &[20_000_000; 12]] {
            assert_eq!(advice(&inputs(sizes)), None, "{sizes:?}");
        }
        let inputs = inputs(&[5, 198_000_001, 6]);
        let text = advice(&inputs).unwrap();
        assert!(
            text.starts_with("f (198 MB)")
                && text.contains("--split-bytes=8250001 would make it 24 map tasks,"),
            "{text}"
        );
        assert_eq!(inputs[1].splits(NonZeroU64::new(8_250_001)).len(), 24);
    }

    #[test]
    fn no_task_is_too_large() {
        let input = Input { file: "f".into(), bytes: TASK_BYTES_MAX + 1, changed: 0 };
        let count = |step| input.count(NonZeroU64::new(step)).ok();
        assert_eq!([0, TASK_BYTES_MAX + 1, TASK_BYTES_MAX].map(count), [None, None, Some(2)]);
    }

    #[test]
    fn whole_files_are_one_task() {
        let input = Input { file: "f".into(), bytes: 10, changed: 0 };
        assert_eq!(input.splits(None), [Split { file: "f".into(), range: None }]);
        assert_eq!(input.splits(NonZeroU64::new(4)).len(), 3);
        assert_eq!(Input { bytes: 0, ..input }.splits(NonZeroU64::new(4)).len(), 1);
    }
}
