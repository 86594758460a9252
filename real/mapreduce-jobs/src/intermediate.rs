//! Intermediate files `mr-X-Y`: a header, then blocks of sorted records, all encoded by labgob.
//!
//! A block stores its records as one string and one list of lengths. A record therefore costs its
//! bytes plus two small integers, and reading takes two allocations per block instead of two per
//! record.

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    fs::{File, Metadata},
    io::{BufReader, BufWriter, ErrorKind, Read, Write},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail, ensure};
use labgob::Tag;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{Values, collect::Group};

pub(crate) mod rounds;

/// A block is written when its text reaches this many bytes.
const BLOCK_BYTES: usize = 64 << 10;
/// No block exceeds labgob's size limit, so a larger length means that the file is corrupt.
const FRAME_BYTES_MAX: u32 = labgob::ENCODED_BYTES_MAX as u32;

/// The tags of the header and the blocks. They must never change, or a job could not be resumed
/// after an upgrade.
const HEADER: Tag = Tag::new("(mapreduce::intermediate::Header, u64)");
const BLOCK: Tag = Tag::new("mapreduce::intermediate::Block");

/// Identifies an intermediate file, so that a file that another job left behind or wrote late is
/// never mistaken for this job's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) job: u64,
    pub(crate) map: u32,
    pub(crate) reduce: u32,
}

/// Consecutive records: key, value, key, value, …
#[derive(Default, Serialize, Deserialize)]
struct Block {
    text: String,
    lengths: Vec<u32>,
}

/// Writes one file: the header, then one record per value, in the order given. Returns the number
/// of bytes written.
pub(crate) fn write(file: &mut File, header: Header, groups: &[Group<'_>]) -> Result<u64> {
    let records = groups.iter().map(|(_, values)| values.len() as u64).sum();
    let mut out = Output::begin(file, header, records)?;
    for (key, values) in groups {
        values.iter().try_for_each(|value| out.record(key, value))?;
    }
    out.finish()
}

/// A file that is being written, block by block.
struct Output<'f> {
    file: BufWriter<&'f mut File>,
    block: Block,
    bytes: u64,
}

impl<'f> Output<'f> {
    /// Starts a file that will contain `records` records.
    fn begin(file: &'f mut File, header: Header, records: u64) -> Result<Self> {
        let file = BufWriter::with_capacity(2 * BLOCK_BYTES, file);
        let mut out = Self { file, block: Block::default(), bytes: 0 };
        out.write_frame(HEADER, &(header, records))?;
        Ok(out)
    }

    /// Appends a record.
    fn record(&mut self, key: &str, value: &str) -> Result<()> {
        self.block.text.push_str(key);
        self.block.text.push_str(value);
        let length = |text: &str| u32::try_from(text.len()).expect("a record is below 4 GiB");
        self.block.lengths.extend([length(key), length(value)]);
        if self.block.text.len() >= BLOCK_BYTES { self.end_block() } else { Ok(()) }
    }

    /// Writes the block and begins the next one.
    fn end_block(&mut self) -> Result<()> {
        let mut block = std::mem::take(&mut self.block);
        self.write_frame(BLOCK, &block)?;
        block.text.clear();
        block.lengths.clear();
        self.block = block;
        Ok(())
    }

    /// Writes the remaining records and returns the size of the file in bytes.
    fn finish(mut self) -> Result<u64> {
        if !self.block.lengths.is_empty() {
            self.end_block()?;
        }
        self.file.flush()?;
        Ok(self.bytes)
    }

    /// Writes one frame: a length, followed by the labgob encoding of `value`.
    fn write_frame<T: Serialize>(&mut self, tag: Tag, value: &T) -> Result<()> {
        let bytes = tag.encode(value)?;
        let length = u32::try_from(bytes.len())?;
        self.file.write_all(&length.to_le_bytes())?;
        self.file.write_all(&bytes)?;
        self.bytes += 4 + u64::from(length);
        Ok(())
    }
}

/// Returns the ID of the job that wrote `path`, or `None` if it is not an intermediate file.
pub(crate) fn job_of(path: &Path) -> Option<u64> {
    // The type is checked first, because opening a named pipe blocks.
    path.symlink_metadata().ok().filter(Metadata::is_file)?;
    Reader::open_any(path).ok().map(|(_, header)| header.job)
}

/// Reads one file record by record, keeping at most one block in memory.
pub(crate) struct Reader {
    path: PathBuf,
    file: BufReader<File>,
    frame: Vec<u8>,
    block: Block,
    /// The position in `block.lengths` of the next record's key length and value length.
    next: usize,
    /// Where the current record's key and value begin, and where the value ends.
    start: usize,
    middle: usize,
    end: usize,
    left: u64,
}

impl Reader {
    /// Opens a file and checks that it is the file that `header` describes.
    pub(crate) fn open(path: &Path, header: Header) -> Result<Self> {
        let (reader, found) = Self::open_any(path)?;
        ensure!(
            found == header,
            "{} belongs to another job or task: its header is {found:?}",
            path.display()
        );
        Ok(reader)
    }

    /// Opens a file of any job, and returns its header too.
    fn open_any(path: &Path) -> Result<(Self, Header)> {
        let file = File::open(path)
            .with_context(|| format!("cannot open intermediate file {}", path.display()))?;
        let mut reader = Self {
            path: path.to_owned(),
            file: BufReader::new(file),
            frame: Vec::new(),
            block: Block::default(),
            next: 0,
            start: 0,
            middle: 0,
            end: 0,
            left: 0,
        };
        let (header, records): (Header, u64) = reader.read_frame(HEADER)?;
        reader.left = records;
        Ok((reader, header))
    }

    /// Moves to the next record, which [`Reader::key`] and [`Reader::value`] then return. Returns
    /// false if there are no more records. A truncated file is an error.
    pub(crate) fn advance(&mut self) -> Result<bool> {
        if self.left == 0 {
            return Ok(false);
        }
        if self.next == self.block.lengths.len() {
            self.block = self.read_frame(BLOCK)?;
            (self.next, self.end) = (0, 0);
        }
        let &[key, value] = self.block.lengths.get(self.next..self.next + 2).unwrap_or_default()
        else {
            bail!("{} is damaged: a block without records", self.path.display());
        };
        self.start = self.end;
        self.middle = self.start + key as usize;
        self.end = self.middle + value as usize;
        let text = &self.block.text;
        let whole = self.end <= text.len()
            && text.is_char_boundary(self.middle)
            && text.is_char_boundary(self.end);
        ensure!(
            whole,
            "{} is damaged: the lengths of a block's records do not match its text",
            self.path.display()
        );
        self.next += 2;
        self.left -= 1;
        Ok(true)
    }

    /// Appends all values of `key` to `values`. Returns false if no more records follow.
    fn read_values_of_key(&mut self, key: &str, values: &mut Values) -> Result<bool> {
        while self.key() == key {
            values.push(self.value());
            if !self.advance()? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(crate) fn key(&self) -> &str {
        &self.block.text[self.start..self.middle]
    }

    pub(crate) fn value(&self) -> &str {
        &self.block.text[self.middle..self.end]
    }

    /// Reads a frame that `write_frame` wrote.
    fn read_frame<T: DeserializeOwned>(&mut self, tag: Tag) -> Result<T> {
        let mut read = || -> Result<T> {
            let mut length = [0; 4];
            self.file.read_exact(&mut length)?;
            let length = u32::from_le_bytes(length);
            ensure!(length <= FRAME_BYTES_MAX, "a block of {length} bytes");
            self.frame.clear();
            // Use `take`, so that memory grows with the actual data and not with the claimed
            // length.
            self.file.by_ref().take(u64::from(length)).read_to_end(&mut self.frame)?;
            ensure!(
                self.frame.len() == length as usize,
                std::io::Error::from(ErrorKind::UnexpectedEof)
            );
            Ok(tag.decode(&self.frame)?)
        };
        read().with_context(|| format!("{} is damaged", self.path.display()))
    }
}

/// Calls `each` once for every key of all files, in byte order, with all its values (§3.1, step 5).
///
/// The files are sorted already, so a merge is enough, and memory is bounded by the values of one
/// key.
pub(crate) fn merge(
    mut readers: Vec<Reader>,
    mut each: impl FnMut(&str, &Values) -> Result<()>,
) -> Result<()> {
    // The next key of each file, smallest first.
    let mut heads = BinaryHeap::new();
    for (index, reader) in readers.iter_mut().enumerate() {
        if reader.advance()? {
            heads.push(Reverse((reader.key().to_owned(), index)));
        }
    }
    let mut values = Values::default();
    while let Some(Reverse((key, first))) = heads.pop() {
        values.clear();
        let mut same = Some((String::new(), first));
        while let Some((mut head, index)) = same {
            if readers[index].read_values_of_key(&key, &mut values)? {
                head.clear();
                head.push_str(readers[index].key());
                heads.push(Reverse((head, index)));
            }
            let is_same = heads.peek().is_some_and(|Reverse((head, _))| *head == key);
            same = if is_same { heads.pop().map(|Reverse(head)| head) } else { None };
        }
        each(&key, &values)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
