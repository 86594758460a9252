//! Ties programs to the sources from which they were built.
//!
//! After a build, cargo's dep-info file lists the sources of each program. If none of them has
//! changed since the build began, the compiler has read their present contents, and we record their
//! hashes. Otherwise nobody knows what it has read, so the program gets no record.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt, fs,
    hash::{DefaultHasher, Hash, Hasher},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use course::{LABS, Lab};
use milestones::UNIT_TEST_MARK;

use crate::folder;

/// The files that affect a build although dep-info files omit them. They count in the folder of
/// each source and in all folders above it.
const BUILD_SETTINGS: [&str; 2] = ["Cargo.toml", "build.rs"];
/// Further such files, which count in the root of the workspace.
const WORKSPACE_SETTINGS: [&str; 3] = [LOCK_FILE, "rust-toolchain.toml", ".cargo/config.toml"];
/// Cargo itself updates this file at the start of a build.
const LOCK_FILE: &str = "Cargo.lock";

/// A time in nanoseconds since 1970.
type Time = i128;

/// Identifies the contents of everything from which the programs that test a lab are built.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CodeVersion(pub(crate) u64);

impl CodeVersion {
    /// Returns the version of the present sources, or `None` if no build of `lab` is recorded.
    ///
    /// It examines only the files of the latest build. That is enough, because a further file
    /// becomes part of a program only through a change in one of them.
    pub fn of_sources(root: &Path, lab: &Lab) -> Option<Self> {
        let mut sources = BTreeMap::new();
        for name in programs_of(lab) {
            sources.extend(Record::read(root, name)?.sources);
        }
        for (path, source) in &mut sources {
            *source = Source::read(&root.join(path), Some(source));
        }
        Some(Self::of(&sources))
    }

    fn of(sources: &BTreeMap<String, Source>) -> Self {
        Self(hash_of(&sources.iter().map(|(path, file)| (path, file.content)).collect::<Vec<_>>()))
    }
}

/// The programs that test a lab, as they were recorded after their build.
#[derive(Debug)]
pub struct Build {
    /// The version of their sources.
    pub code: CodeVersion,
    programs: Vec<(PathBuf, Stamp)>,
}

impl Build {
    /// Identifies the programs in `folder`. Returns `None` unless all of them are recorded, and
    /// agree on the contents of the sources that they share.
    pub fn identify(root: &Path, lab: &Lab, folder: &Path) -> Option<Self> {
        let (mut sources, mut programs) = (BTreeMap::new(), Vec::new());
        for name in programs_of(lab) {
            let record = Record::read(root, name)?;
            programs.push((folder.join(name), record.program));
            for (path, source) in record.sources {
                if sources.insert(path, source).is_some_and(|other| other.content != source.content)
                {
                    return None;
                }
            }
        }
        Some(Self { code: CodeVersion::of(&sources), programs }).filter(Self::is_in_place)
    }

    /// Returns whether no later build has replaced one of the programs.
    pub fn is_in_place(&self) -> bool {
        self.programs.iter().all(|(path, stamp)| Stamp::of_program(path) == *stamp)
    }
}

/// The moment before cargo starts.
#[derive(Debug)]
pub struct BuildStart {
    root: PathBuf,
    time: Time,
}

impl BuildStart {
    /// Reads the time from the workspace's file system, whose clock may not be ours.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn now(root: &Path) -> io::Result<Self> {
        let file = folder::of_builds(root).join("last-start");
        folder::write(&file, "")?;
        Ok(Self { root: root.to_owned(), time: Stamp::of(&file).changed })
    }

    /// Records those of the programs `names` in `folder` that test a lab. Call it after their build
    /// has succeeded. Returns a source that has changed during the build, if there is one.
    pub fn record(&self, folder: &Path, names: &[&str]) -> Option<PathBuf> {
        let mut changed = None;
        for name in names {
            if LABS.iter().flat_map(programs_of).any(|program| program == *name) {
                changed = self.record_program(folder, name).err().or(changed);
            }
        }
        changed
    }

    /// Returns whether `time` is between the start of the build and now. A time in the future is
    /// from before the clock was set back.
    fn is_during_build(&self, time: Time) -> bool {
        time > self.time && Self::now(&self.root).ok().is_none_or(|now| time <= now.time)
    }

    /// Fails with the path of a source that has changed during the build.
    fn record_program(&self, folder: &Path, name: &str) -> Result<(), PathBuf> {
        let program = Stamp::of_program(&folder.join(name));
        let Some(listed) = sources_of_program(&folder.join(name)) else { return Ok(()) };
        // With cargo's setting `build.dep-info-basedir`, the paths are relative to another folder.
        let has_sources = |base: &&Path| listed.iter().all(|file| base.join(file).exists());
        let Some(base) = self.root.ancestors().find(has_sources) else { return Ok(()) };
        let relative = |file: PathBuf| file.strip_prefix(&self.root).unwrap_or(&file).to_owned();
        let mut files: Vec<PathBuf> = listed.iter().map(|file| relative(base.join(file))).collect();
        let parents: BTreeSet<&Path> = files.iter().filter_map(|file| file.parent()).collect();
        let folders: BTreeSet<PathBuf> =
            parents.into_iter().flat_map(Path::ancestors).map(Path::to_owned).collect();
        files.extend(folders.iter().flat_map(|path| BUILD_SETTINGS.map(|name| path.join(name))));
        files.extend(WORKSPACE_SETTINGS.map(PathBuf::from));

        let known = Record::read(&self.root, name).map(|old| old.sources).unwrap_or_default();
        if let Some(lab) = LABS.iter().find(|lab| lab.suite == name) {
            files.extend(unit_test_files(&self.root, lab, &files, &known));
        }
        let mut text = format!("{program}\n");
        for file in files {
            let path = file.to_string_lossy();
            let source = Source::read(&self.root.join(&file), known.get(&*path));
            if self.is_during_build(source.stamp.changed) && path != LOCK_FILE {
                return Err(file);
            }
            text += &format!("{} {} {path}\n", source.stamp, source.content);
        }
        // Moving a folder changes none of its files, and only the second of its own times.
        let was_moved = |path: &PathBuf| {
            let Stamp { modified, changed, .. } = Stamp::of(&self.root.join(path));
            path.is_relative() && changed > modified && self.is_during_build(changed)
        };
        if let Some(moved) = folders.into_iter().find(was_moved) {
            return Err(moved);
        }
        // Without the record, the program's results are not saved, which must not fail the build.
        folder::write(&folder::of_builds(&self.root).join(name), &text).ok();
        Ok(())
    }
}

/// Returns the programs that decide the results of a lab's tests.
fn programs_of(lab: &Lab) -> impl Iterator<Item = &'static str> + use<> {
    ["lab", lab.suite].into_iter().chain(lab.programs.iter().copied())
}

/// Returns the files with the unit tests of a guided lab's milestones. They are not among the
/// `sources` of its suite, but they decide its ticks too. A file that is `known` from the last build
/// stays in the list after it is deleted, so that its return is noticed.
fn unit_test_files(
    root: &Path,
    lab: &Lab,
    sources: &[PathBuf],
    known: &BTreeMap<String, Source>,
) -> BTreeSet<PathBuf> {
    let folder = Path::new(lab.solution_folder).join("tests/milestones");
    let entries = fs::read_dir(root.join(&folder)).into_iter().flatten().flatten();
    let in_folder = entries.map(|entry| folder.join(entry.file_name()));
    let is_marked = |file: &PathBuf| {
        known.contains_key(&*file.to_string_lossy())
            || fs::read_to_string(root.join(file)).is_ok_and(|text| text.contains(UNIT_TEST_MARK))
    };
    let modules = sources.iter().filter(|file| file.starts_with(lab.solution_folder));
    let beside_code =
        modules.map(|file| file.with_extension("").join("tests.rs")).filter(is_marked);
    let earlier = known.keys().map(PathBuf::from).filter(|file| file.starts_with(&folder));
    let is_source = |file: &PathBuf| file.extension().is_some_and(|kind| kind == "rs");
    in_folder.chain(earlier).chain(beside_code).filter(is_source).collect()
}

/// A program, and its sources by their paths from the root of the workspace.
struct Record {
    program: Stamp,
    sources: BTreeMap<String, Source>,
}

impl Record {
    fn read(root: &Path, name: &str) -> Option<Self> {
        let text = fs::read_to_string(folder::of_builds(root).join(name)).ok()?;
        let mut lines = text.lines().map(|line| line.splitn(5, ' '));
        let (program, mut sources) = (Stamp::parse(&mut lines.next()?)?, BTreeMap::new());
        for mut fields in lines {
            let source =
                Source { stamp: Stamp::parse(&mut fields)?, content: fields.next()?.parse().ok()? };
            sources.insert(fields.next()?.to_owned(), source);
        }
        Some(Self { program, sources })
    }
}

/// One version of a source file, which may be missing.
#[derive(Clone, Copy)]
struct Source {
    stamp: Stamp,
    /// A hash of the file's content.
    content: u64,
}

impl Source {
    /// Reads the file, unless it is still the `known` version. The stamp is taken last, so that it
    /// shows a change during the reading.
    fn read(file: &Path, known: Option<&Self>) -> Self {
        known.copied().filter(|known| known.stamp == Stamp::of(file)).unwrap_or_else(|| {
            let content = hash_of(&fs::read(file).ok());
            Self { content, stamp: Stamp::of(file) }
        })
    }
}

/// The size and the times of a file. All are zero if it is missing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Stamp {
    bytes: u64,
    modified: Time,
    /// The inode change time, which programs cannot set.
    changed: Time,
}

impl Stamp {
    fn of(file: &Path) -> Self {
        let time = |seconds, nanos| Time::from(seconds) * 1_000_000_000 + Time::from(nanos);
        fs::metadata(file).map_or_else(
            |_| Self::default(),
            |file| Self {
                bytes: file.len(),
                modified: time(file.mtime(), file.mtime_nsec()),
                changed: time(file.ctime(), file.ctime_nsec()),
            },
        )
    }

    /// Leaves out the inode change time, because cargo may link or copy an unchanged program again.
    fn of_program(file: &Path) -> Self {
        Self { changed: 0, ..Self::of(file) }
    }

    fn parse<'a>(fields: &mut impl Iterator<Item = &'a str>) -> Option<Self> {
        Some(Self {
            bytes: fields.next()?.parse().ok()?,
            modified: fields.next()?.parse().ok()?,
            changed: fields.next()?.parse().ok()?,
        })
    }
}

impl fmt::Display for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.bytes, self.modified, self.changed)
    }
}

/// Returns a hash of `value`. It may change with the version of Rust, which outdates all results.
fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Returns the sources of a program, according to cargo's dep-info file next to it.
pub fn sources_of_program(program: &Path) -> Option<Vec<PathBuf>> {
    parse_dep_info(&fs::read_to_string(program.with_extension("d")).ok()?)
}

/// Parses `program: a.rs b.rs`. Spaces in names are escaped with a backslash.
fn parse_dep_info(text: &str) -> Option<Vec<PathBuf>> {
    let (_, files) = text.lines().next()?.split_once(": ")?;
    Some(files.replace("\\ ", "\0").split(' ').map(|file| file.replace('\0', " ").into()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_in_a_dep_info_file_may_contain_spaces() {
        let files = parse_dep_info("/t/x-suite: /a/b.rs /c\\ d/e.rs\n");
        assert_eq!(files, Some(vec!["/a/b.rs".into(), "/c d/e.rs".into()]));
        assert_eq!(parse_dep_info(""), None);
    }
}
