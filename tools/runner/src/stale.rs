//! Detects a program that is older than its sources.

use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// Returns a source file that is newer than `program`, according to Cargo's dep-info file next to
/// it.
pub(crate) fn source_file_newer_than(program: &Path) -> Option<PathBuf> {
    let built = fs::metadata(program).and_then(|file| file.modified()).ok()?;
    // A time in the future proves nothing, because the clock has been set back since.
    let is_later = |changed| changed > built && changed <= SystemTime::now();
    let is_newer = |source: &PathBuf| {
        fs::metadata(source).and_then(|file| file.modified()).is_ok_and(is_later)
    };
    progress::sources_of_program(program)?.into_iter().find(is_newer)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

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
        let minute = Duration::from_secs(60);
        date(&program, now - minute);
        for (time, is_found) in [(now - 2 * minute, false), (now, true), (now + 60 * minute, false)]
        {
            date(&source, time);
            assert_eq!(source_file_newer_than(&program), is_found.then(|| source.clone()));
        }
    }
}
