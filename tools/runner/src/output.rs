//! Terminal output: notes go to standard error, and results to standard output.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
};

pub use xtask::text::{TERMINAL_COLUMNS, wrap};

use crate::{
    exit::{BROKEN_PIPE, HARNESS_FAULT},
    machine::describe_resource_shortage,
};

/// Writes a line to standard error. Errors are ignored, because there is nowhere to report them.
pub fn print_note(line: &str) {
    writeln!(io::stderr(), "{line}").ok();
}

/// Writes a line to standard output and flushes it.
pub fn print_line(text: &str) -> io::Result<()> {
    let mut out = io::stdout();
    writeln!(out, "{text}")?;
    out.flush()
}

/// Returns `text` with every line indented by `width` spaces and ended by a line break.
pub fn indented(text: &str, width: usize) -> String {
    text.lines().fold(String::new(), |mut out, line| {
        writeln!(out, "{:width$}{line}", "").expect("writing to a String cannot fail");
        out
    })
}

/// Prints an I/O error and returns the exit code for it, which differs from the code of a failed
/// test. For a broken pipe nothing is printed, as is usual on Unix.
pub fn report_io_error(error: &io::Error) -> u8 {
    if error.kind() == io::ErrorKind::BrokenPipe {
        return BROKEN_PIPE;
    }
    print_note(&format!(
        "error: {}",
        describe_resource_shortage(error).unwrap_or_else(|| error.to_string())
    ));
    HARNESS_FAULT
}

#[cfg(test)]
mod tests {
    use super::indented;

    #[test]
    fn every_line_is_indented() {
        assert_eq!(indented("a\nb", 4), "    a\n    b\n");
        assert_eq!(indented("", 4), "");
    }
}
