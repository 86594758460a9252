//! Protects users' files from being overwritten by output. An existing file is overwritten only if
//! it is earlier output of the same kind, such as a trace.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

/// What the first line of a trace begins with.
pub const TRACE_MARKER: &str = "{\"trace\":";
/// The text that identifies an HTML page written by `lab view`.
pub const VIEW_PAGE_MARKER: &str = "<link rel=\"icon\" href=\"data:,\">\n<title>Trace</title>";
/// The text that identifies an HTML page written by the linearizability checker.
pub const HISTORY_PAGE_MARKER: &str =
    "<link rel=\"icon\" href=\"data:,\">\n<title>Linearizability</title>";

/// How many bytes at the start of a file are searched for the text that identifies it as earlier
/// output.
const MARKER_SEARCH_BYTES: u64 = 1024;

/// Checks that a result may be written to `file`. That is the case if the file does not exist, is
/// empty, is not a regular file (`/dev/null`), or has `mark` near its start.
///
/// # Errors
/// Fails if the file has other contents or cannot be read. The message names the file.
pub fn check_may_overwrite(file: &Path, mark: &str) -> io::Result<()> {
    let cannot = |error| io::Error::other(format!("cannot read {}: {error}", file.display()));
    let is_regular = match file.metadata() {
        // If something is wrong with the path, the code that writes the file will report it.
        Err(_) => return Ok(()),
        Ok(found) => found.is_file(),
    };
    if !is_regular {
        return Ok(());
    }
    let mut top = Vec::new();
    File::open(file)
        .and_then(|file| file.take(MARKER_SEARCH_BYTES).read_to_end(&mut top))
        .map_err(cannot)?;
    if top.is_empty() || top.windows(mark.len()).any(|part| part == mark.as_bytes()) {
        return Ok(());
    }
    let message = format!(
        "{} already exists and does not look like earlier output of this command, so it is not overwritten; choose another \
         file",
        file.display()
    );
    Err(io::Error::new(io::ErrorKind::AlreadyExists, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_non_empty_file_is_overwritten_only_if_it_holds_earlier_output() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("file");
        assert!(check_may_overwrite(&file, TRACE_MARKER).is_ok());
        assert!(check_may_overwrite(Path::new("/dev/null"), TRACE_MARKER).is_ok());
        for (text, is_free) in
            [("", true), ("{\"trace\":1,", true), ("my notes", false), (VIEW_PAGE_MARKER, false)]
        {
            std::fs::write(&file, text).expect("it can be written");
            assert_eq!(check_may_overwrite(&file, TRACE_MARKER).is_ok(), is_free, "{text}");
        }
    }
}
