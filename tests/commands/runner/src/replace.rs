//! Files that people name for results: what is there already is replaced only if it is an earlier result.

use std::{fs::File, io::Read, path::Path};

/// What the first line of a trace begins with.
pub const TRACE: &str = "{\"trace\":";
/// The text near the top of a page of `lab view`.
pub const VIEW_PAGE: &str = "<link rel=\"icon\" href=\"data:,\">\n<title>Trace</title>";
/// The text near the top of a page about a history.
pub const HISTORY_PAGE: &str = "<link rel=\"icon\" href=\"data:,\">\n<title>Linearizability</title>";

/// The mark of a result stands within so many bytes.
const TOP_BYTES: u64 = 1024;

/// Whether a result may be written to `file`: nothing is there, or it is empty, or no regular file (`/dev/null`), or has `mark` near its top.
///
/// # Errors
/// Why not, in a sentence that names the file.
pub fn may_replace(file: &Path, mark: &str) -> Result<(), String> {
    let cannot = |error| format!("{} cannot be looked at: {error}", file.display());
    let is_regular = match file.metadata() {
        // The code that writes it says what is wrong.
        Err(_) => return Ok(()),
        Ok(found) => found.is_file(),
    };
    if !is_regular {
        return Ok(());
    }
    let mut top = Vec::new();
    File::open(file).and_then(|file| file.take(TOP_BYTES).read_to_end(&mut top)).map_err(cannot)?;
    if top.is_empty() || top.windows(mark.len()).any(|part| part == mark.as_bytes()) {
        return Ok(());
    }
    Err(format!(
        "{} is there already, and is no earlier result: it is not overwritten; name another file",
        file.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_earlier_results_are_replaced() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let file = folder.path().join("file");
        assert_eq!(may_replace(&file, TRACE), Ok(()));
        assert_eq!(may_replace(Path::new("/dev/null"), TRACE), Ok(()));
        for (text, is_free) in [("", true), ("{\"trace\":1,", true), ("my notes", false), (VIEW_PAGE, false)]
        {
            std::fs::write(&file, text).expect("it can be written");
            assert_eq!(may_replace(&file, TRACE).is_ok(), is_free, "{text}");
        }
    }
}
