//! The files in the working directory that are in the way of a job. The job refuses to start while
//! there are any, unless it is told to overwrite them.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};

use crate::{Input, input::shown};

/// A file name that a job could have chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Name {
    /// An output file, such as `mr-out-7`.
    Result { reduce: u32 },
    /// An intermediate file, such as `mr-3-7`.
    Intermediate { map: u32, reduce: u32 },
}

impl Name {
    /// Returns `None` for names such as `mr-out-final`, `mr-out-07` and `mr-2024-12-notes`.
    fn parse(name: &str) -> Option<Self> {
        let number = |text: &str| text.parse().ok().filter(|it: &u32| it.to_string() == text);
        match name.strip_prefix("mr-")?.split_once('-')? {
            ("out", reduce) => Some(Self::Result { reduce: number(reduce)? }),
            (map, reduce) => {
                Some(Self::Intermediate { map: number(map)?, reduce: number(reduce)? })
            }
        }
    }
}

/// Returns the files in the working directory that have a [`Name`] and satisfy `is_wanted`.
pub(crate) fn find(is_wanted: impl Fn(&Path, Name) -> bool) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(".").context("cannot list the working directory")? {
        let file = PathBuf::from(entry?.file_name());
        let name = file.to_str().and_then(Name::parse).filter(|name| is_wanted(&file, *name));
        found.extend(name.map(|name| (name, file)));
    }
    found.sort_unstable();
    Ok(found.into_iter().map(|(_, file)| file).collect())
}

/// Checks that a job may remove the `files` that are in its way.
///
/// # Errors
/// Fails if there are such files and `overwrite` is false, or if one is a directory or an input.
pub(crate) fn check_removable(files: &[PathBuf], inputs: &[Input], overwrite: bool) -> Result<()> {
    let Some(first) = files.first() else { return Ok(()) };
    // Compare canonical paths, because an input may be a link or be written as `./mr-out-0`.
    let canonical: Vec<PathBuf> = files.iter().filter_map(|it| it.canonicalize().ok()).collect();
    for Input { file, .. } in inputs {
        let from_next: PathBuf = Path::new("..").join(file).components().collect();
        ensure!(
            !canonical.contains(&file.canonicalize()?),
            "the input {} is a file of an earlier job, and the new job would overwrite or remove \
             it. Start the new job in another directory: run `mkdir next; cd next` first, and then \
             pass {} as the input path",
            shown(file),
            shown(&from_next)
        );
    }
    for file in files {
        let is_directory = file.symlink_metadata().is_ok_and(|found| found.is_dir());
        ensure!(!is_directory, "the directory {} is in the way; rename it", file.display());
    }
    let (others, them) = match files.len() {
        1 => ("already exists".to_owned(), "it"),
        2 => (format!("and {} already exist", files[1].display()), "them"),
        count => (format!("and {} more files of this kind already exist", count - 1), "them"),
    };
    ensure!(
        overwrite,
        "{} {others}. Move {them} elsewhere, or pass --overwrite to delete {them}",
        first.display()
    );
    Ok(())
}

/// Removes the files.
pub(crate) fn remove(files: &[PathBuf]) -> Result<()> {
    files.iter().try_for_each(|file| {
        fs::remove_file(file).with_context(|| format!("cannot remove {}", file.display()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_a_job_could_write_are_parsed() {
        assert_eq!(
            ["mr-out-12", "mr-3-0"].map(Name::parse),
            [Some(Name::Result { reduce: 12 }), Some(Name::Intermediate { map: 3, reduce: 0 })]
        );
        let others = [
            "mr-out-final",
            "mr-out-",
            "mr-out-07",
            "mr-out-1~",
            "mr-1-",
            "mr-1-2-3",
            "mr-1-+2",
            "mr-worker-map-7",
            "mr-socket",
        ];
        for name in others {
            assert_eq!(Name::parse(name), None, "{name}");
        }
    }
}
