//! The file with a process's prints. Its size is limited, so that a loop cannot fill the disk.

use std::{fs::File, io, os::unix::fs::FileExt, path::Path};

/// A log that grows beyond this size loses its middle.
const LOG_BYTES_MAX: u64 = 2_000_000;
/// The number of bytes that are kept of the beginning of such a log.
const BEGINNING_BYTES: u64 = 1_000_000;
/// The number of bytes that are kept of its end.
const END_BYTES: usize = 100_000;
/// The line that takes the place of the middle.
const GAP: &str = "\n[the process printed more than 2 MB, so lines are left out here]\n";

/// A log that is being written.
pub(crate) struct LogFile {
    file: File,
    length: u64,
}

impl LogFile {
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        let file = File::options().read(true).write(true).create(true).truncate(true).open(path)?;
        Ok(Self { file, length: 0 })
    }

    pub(crate) fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, self.length)?;
        self.length += bytes.len() as u64;
        Ok(())
    }

    pub(crate) fn is_too_long(&self) -> bool {
        self.length > LOG_BYTES_MAX
    }

    /// Shortens a log that is too long. Its end is kept, because a process's error comes last.
    pub(crate) fn remove_middle(&mut self) -> io::Result<()> {
        let mut end = vec![0; END_BYTES];
        self.file.read_exact_at(&mut end, self.length - END_BYTES as u64)?;
        let first_line = end.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        self.length = BEGINNING_BYTES;
        self.file.set_len(self.length)?;
        self.append(GAP.as_bytes())?;
        self.append(&end[first_line..])
    }
}

/// Returns what follows the gap in the text of a log, or `None` if nothing is left out.
pub(crate) fn end_after_gap(text: &str) -> Option<&str> {
    text.split_once(GAP).map(|(_, end)| end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_keeps_its_beginning_and_the_whole_lines_of_its_end() {
        let path = tempfile::NamedTempFile::new().unwrap();
        let mut log = LogFile::create(path.path()).unwrap();
        for number in 0..5000 {
            log.append(format!("{number:<999}|\n").as_bytes()).unwrap();
            if log.is_too_long() {
                log.remove_middle().unwrap();
            }
        }
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.len() as u64 <= LOG_BYTES_MAX && text.starts_with("0 "), "{}", text.len());
        let lines = end_after_gap(&text).unwrap().lines();
        let numbers: Vec<u32> = lines.map(|line| line[..999].trim().parse().unwrap()).collect();
        assert_eq!(numbers, Vec::from_iter(numbers[0]..5000));
    }
}
