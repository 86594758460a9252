//! The public and hidden seeds of a policy.

use std::path::Path;

use anyhow::{Result, anyhow, bail};

use super::{HIDDEN_SEEDS_ENV_VAR, PolicySource, file};
use crate::private_paths::exposing_folder;

/// The size limit of the seed file, enough for over a million seeds.
const BYTES_MAX: u64 = 16_000_000;

/// The seeds of a policy.
pub(super) struct Seeds {
    first: u64,
    listed: Option<(usize, Vec<u64>)>,
    pub(super) hidden: Vec<u64>,
    pub(super) reveal: bool,
}

impl Seeds {
    /// Reads hidden seeds from the environment, or else from their file.
    pub(super) fn read(source: &PolicySource, seeds: &file::SeedsSection) -> Result<Self> {
        let hidden = match (&source.hidden, &seeds.hidden_file) {
            (Some(text), _) => {
                parse_seeds(text).map_err(|why| anyhow!("{HIDDEN_SEEDS_ENV_VAR}: {why}"))?
            }
            (None, Some(name)) => {
                let path = source.folder.join(name.get_ref());
                let error_at =
                    |why| source.error_at(name.span().start, &format!("{}: {why}", path.display()));
                read_hidden_seeds_file(&path).map_err(error_at)?
            }
            (None, None) => Vec::new(),
        };
        let listed = seeds.public.as_ref().map(|list| (list.span().start, list.get_ref().clone()));
        let first = seeds.first.as_ref().map_or(1, |first| *first.get_ref());
        let reveal = seeds.reveal_hidden.as_ref().is_some_and(|reveal| *reveal.get_ref());
        Ok(Self { first, listed, hidden, reveal })
    }

    /// Returns the first `count` public seeds.
    pub(super) fn first_public_seeds(&self, source: &PolicySource, count: u64) -> Result<Vec<u64>> {
        let Some((at, listed)) = &self.listed else {
            return Ok((0..count).map(|index| self.first.wrapping_add(index)).collect());
        };
        let message = format!(
            "a test needs {count} public seeds, one per run, but only {} are listed",
            listed.len()
        );
        listed
            .get(..count as usize)
            .map(<[u64]>::to_vec)
            .ok_or_else(|| source.error_at(*at, &message))
    }
}

/// Reads the hidden seeds from a file. Fails if the file is in a folder that submissions can read.
fn read_hidden_seeds_file(path: &Path) -> Result<Vec<u64>> {
    if let Some(folder) = exposing_folder(path) {
        let folder = folder.display();
        let advice = "move the seeds elsewhere, such as into a folder of your own";
        bail!(
            "the file with the hidden seeds is not secret, because every submission may read \
             {folder}; {advice}"
        );
    }
    parse_seeds(&plain_text::read(path, BYTES_MAX)?)
}

/// Parses numbers separated by anything except letters. Errors do not quote the text, because it is
/// secret.
fn parse_seeds(text: &str) -> Result<Vec<u64>> {
    let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words
        .map(|word| {
            word.parse()
                .map_err(|_| anyhow!("the list of hidden seeds may contain only whole numbers"))
        })
        .collect()
}
