//! Detects a program that is older than its sources.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns a source file that is newer than `program`, according to Cargo's dep-info file next to
/// it.
pub(crate) fn source_file_newer_than(program: &Path) -> Option<PathBuf> {
    let built = fs::metadata(program).and_then(|file| file.modified()).ok()?;
    let list = fs::read_to_string(program.with_extension("d")).ok()?;
    let is_newer = |source: &PathBuf| {
        fs::metadata(source).and_then(|file| file.modified()).is_ok_and(|changed| changed > built)
    };
    parse_dep_info_sources(&list).into_iter().find(is_newer)
}

/// Returns the source files that a dep-info file (`program: a.rs b.rs`) lists. Spaces in names are
/// escaped with a backslash.
fn parse_dep_info_sources(list: &str) -> Vec<PathBuf> {
    let Some((_, files)) = list.lines().next().and_then(|line| line.split_once(": ")) else {
        return Vec::new();
    };
    let (mut found, mut file) = (Vec::new(), String::new());
    let mut rest = files.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' if rest.peek() == Some(&' ') => file.extend(rest.next()),
            ' ' => found.push(std::mem::take(&mut file).into()),
            other => file.push(other),
        }
    }
    found.push(file.into());
    found
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn paths_in_a_dep_info_file_may_contain_spaces() {
        let list = "/t/x-suite: /a/b.rs /c\\ d/e.rs\n";
        assert_eq!(
            parse_dep_info_sources(list),
            [PathBuf::from("/a/b.rs"), PathBuf::from("/c d/e.rs")]
        );
        assert!(parse_dep_info_sources("").is_empty());
    }

    #[test]
    fn a_source_that_is_newer_than_the_program_is_found() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let (program, source) = (dir.path().join("x-suite"), dir.path().join("a.rs"));
        for file in [&program, &source] {
            fs::write(file, "").expect("it can be written");
        }
        fs::write(
            dir.path().join("x-suite.d"),
            format!("{}: {}\n", program.display(), source.display()),
        )
        .expect("it can be written");
        let date = |path: &Path, time| {
            let file = fs::File::options().append(true).open(path).expect("it is there");
            file.set_modified(time).expect("it can be dated");
        };
        let now = SystemTime::now();
        date(&program, now);
        date(&source, now - Duration::from_secs(5));
        assert_eq!(source_file_newer_than(&program), None);
        date(&source, now + Duration::from_secs(5));
        assert_eq!(source_file_newer_than(&program), Some(source));
    }
}
