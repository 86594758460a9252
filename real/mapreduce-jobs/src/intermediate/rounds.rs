//! Merging more sorted files than may be open at the same time.

use std::{collections::VecDeque, path::PathBuf};

use anyhow::Result;
use tempfile::{NamedTempFile, TempPath};

use super::{Header, Output, Reader, merge};
use crate::{Values, workplace::Workplace};

/// A sorted file that is waiting to be merged. If the file is the temporary result of an earlier
/// merge, dropping this value removes it.
pub(crate) struct Source {
    path: PathBuf,
    header: Header,
    /// Removes the temporary file when dropped.
    _temporary: Option<TempPath>,
}

impl Source {
    /// Refers to the file that map task `header.map` wrote for reduce task `header.reduce`.
    pub(crate) fn new(header: Header, place: &Workplace) -> Self {
        Self { path: place.intermediate(header.map, header.reduce), header, _temporary: None }
    }
}

/// Works like [`merge`], but reads at most `open_max` files at a time, and has at most one more
/// open for writing. If there are more files, it works in rounds, each of which merges several
/// sorted files into one.
pub(crate) fn merge_in_rounds(
    mut sources: VecDeque<Source>,
    open_max: usize,
    place: &Workplace,
    each: impl FnMut(&str, &Values) -> Result<()>,
) -> Result<()> {
    while sources.len() > open_max {
        merge_oldest_sources(&mut sources, open_max, place)?;
    }
    merge(open_readers(&Vec::from(sources))?, each)
}

/// Replaces several of the `sources` with one merged file. It merges no more files than necessary
/// and takes the oldest first, so that no record is copied much more often than another.
fn merge_oldest_sources(
    sources: &mut VecDeque<Source>,
    open_max: usize,
    place: &Workplace,
) -> Result<()> {
    let count = open_max.min(sources.len() - open_max + 1);
    let batch = sources.drain(..count).collect();
    sources.push_back(merge_into_file(batch, place)?);
    Ok(())
}

/// Merges sorted files into one file of the same format.
fn merge_into_file(sources: Vec<Source>, place: &Workplace) -> Result<Source> {
    let header = sources[0].header;
    let readers = open_readers(&sources)?;
    let records = readers.iter().map(|reader| reader.left).sum();
    let mut file = NamedTempFile::new_in(place.own())?;
    let mut out = Output::begin(file.as_file_mut(), header, records)?;
    merge(readers, |key, values| values.iter().try_for_each(|value| out.record(key, value)))?;
    out.finish()?;
    Ok(Source { path: file.path().to_owned(), header, _temporary: Some(file.into_temp_path()) })
}

/// Opens a reader for each source.
fn open_readers(sources: &[Source]) -> Result<Vec<Reader>> {
    sources.iter().map(|source| Reader::open(&source.path, source.header)).collect()
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::{super::write, *};

    const HEADER: Header = Header { job: 7, map: 0, reduce: 2 };

    #[test]
    fn the_oldest_files_are_merged_first() {
        let folder = tempfile::tempdir().unwrap();
        let place = Workplace::of(folder.path(), HEADER.job);
        std::fs::create_dir(place.own()).unwrap();
        let values = Values::from_iter(["1"]);
        let source = |map| {
            let header = Header { map, ..HEADER };
            let mut file = File::create(place.intermediate(map, header.reduce)).unwrap();
            write(&mut file, header, &[("a", &values)]).unwrap();
            Source::new(header, &place)
        };
        let mut sources: VecDeque<Source> = (0..9).map(source).collect();
        while sources.len() > 3 {
            merge_oldest_sources(&mut sources, 3, &place).unwrap();
            assert!(
                sources.iter().map(|source| source._temporary.is_some()).is_sorted(),
                "a merged file is queued before an original file"
            );
        }
        let mut found = 0;
        merge_in_rounds(sources, 3, &place, |_, values| {
            found += values.len();
            Ok(())
        })
        .unwrap();
        assert_eq!(found, 9);
    }
}
