//! Keeps private files out of the folders that every run may read.

use std::{
    env, io,
    path::{self, Component, Path, PathBuf},
};

use anyhow::{Result, bail};

use crate::{grader::corpus_folder, sandbox::READABLE_SYSTEM_PATHS};

/// Returns the absolute form of a path, without symbolic links. The path need not exist.
pub(crate) fn resolve(path: &Path) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::new();
    for component in path::absolute(path)?.components() {
        match component {
            Component::ParentDir => drop(resolved.pop()),
            other => resolved.push(other),
        }
        resolved = resolved.canonicalize().unwrap_or(resolved);
    }
    Ok(resolved)
}

/// Returns the folder, if any, through which every run can read `path`.
pub(crate) fn exposing_folder(path: &Path) -> Option<PathBuf> {
    let path = resolve(path).ok()?;
    let readable = READABLE_SYSTEM_PATHS.into_iter().map(PathBuf::from).chain(corpus_folder());
    let readable = readable.filter_map(|folder| resolve(&folder).ok());
    // Several of these folders may be links into `/usr`, which is then the better name.
    readable.filter(|folder| path.starts_with(folder)).min()
}

/// Fails if submissions could read one of these paths, or the temporary folder, in which they are
/// unpacked. Each path comes with the name of the argument that sets it.
pub(crate) fn reject_exposed_paths<'a>(
    paths: impl IntoIterator<Item = (&'a str, &'a Path)>,
) -> Result<()> {
    let check = |(argument, path): (&str, &Path)| match exposing_folder(path) {
        Some(folder) => bail!(
            "{argument} {}: this is not private, because every submission may read {}; give a \
             place outside that folder, such as one in your home folder",
            path.display(),
            folder.display()
        ),
        None => Ok(()),
    };
    paths.into_iter().try_for_each(check)?;
    check(("TMPDIR", &env::temp_dir()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_path_is_judged_by_where_it_leads() {
        let folder = tempfile::tempdir().expect("a folder");
        symlink("/usr/share", folder.path().join("link")).expect("a link");
        for (path, is_exposed) in [
            ("/usr/missing/grades", true),
            ("link/missing", true),
            ("missing/../link/../missing", true),
            ("missing/grades", false),
            ("/usr-course", false),
        ] {
            let expected = is_exposed.then(|| PathBuf::from("/usr"));
            assert_eq!(exposing_folder(&folder.path().join(path)), expected, "{path}");
        }
    }
}
